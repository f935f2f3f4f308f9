"""The manifest and icons with which browsers install the app on a home screen."""

import struct

import pytest
from lxml import html
from tests.unit.apps.web.conftest import sign_in


def read_png_size(response):
    assert response.headers["content-type"] == "image/png"
    assert response.content.startswith(b"\x89PNG")
    return "{}x{}".format(*struct.unpack(">II", response.content[16:24]))


def test_pages_link_to_a_manifest_with_the_name_and_icons_of_the_stated_sizes(visitor, site):
    response = visitor.get("/sign-in")
    assert "manifest-src 'self'" in response.headers["content-security-policy"]
    links = {link.get("rel"): link.get("href") for link in html.fromstring(response.text).head}
    manifest = visitor.get(links["manifest"]).json()
    assert manifest["name"] == site.name
    assert {(icon["sizes"], icon["purpose"]) for icon in manifest["icons"]} == {
        ("192x192", "any"),
        ("512x512", "any"),
        ("512x512", "maskable"),
    }
    for icon in manifest["icons"]:
        assert read_png_size(visitor.get(icon["src"])) == icon["sizes"]
    assert read_png_size(visitor.get(links["apple-touch-icon"])) == "180x180"


@pytest.mark.parametrize(
    ("user", "page"), [("", "/sign-in"), ("ada@example.org", "/me"), ("office", "/office")]
)
def test_the_app_starts_on_the_users_own_page_which_the_device_does_not_store(visitor, user, page):
    if user:
        sign_in(visitor, user)
    response = visitor.get(visitor.get("/manifest.webmanifest").json()["start_url"])
    assert response.url.path == page
    assert {step.headers["cache-control"] for step in (*response.history, response)} == {"no-store"}
