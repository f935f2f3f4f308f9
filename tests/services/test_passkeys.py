"""Browser test of passkey sign-in with a virtual authenticator."""

from pathlib import Path

import pytest
from playwright.sync_api import Browser
from tests.support.community_folder import new_office
from tests.support.served_site import serving

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.credentials.passkeys import list_passkeys

DEVICE = {
    "protocol": "ctap2",
    "transport": "internal",
    "hasResidentKey": True,
    "hasUserVerification": True,
    "isUserVerified": True,
}


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return new_office(tmp_path_factory.mktemp("served")).folder


def test_a_member_signs_in_with_a_passkey(folder: Path, browser: Browser) -> None:
    site = open_site(folder)
    invitation = site.accounts.invite("ada@example.org", Role.MEMBER, "m1", site.now_s())
    phone = browser.new_context(locale="en-GB", viewport={"width": 390, "height": 844}).new_page()
    tools = phone.context.new_cdp_session(phone)
    tools.send("WebAuthn.enable")
    device = tools.send("WebAuthn.addVirtualAuthenticator", {"options": DEVICE})
    with serving(site) as served:
        address = served.address.replace("127.0.0.1", "localhost")
        phone.goto(f"{address}/invitation/{invitation}")
        phone.get_by_label("New password").fill("sonnenblume 17")
        phone.keyboard.press("Enter")
        phone.get_by_role("link", name="Account").click()
        phone.get_by_role("link", name="Passkeys and authenticator app").click()
        phone.get_by_role("button", name="Add a passkey").click()
        phone.get_by_text("1 passkey").wait_for()
        phone.get_by_role("link", name="Account").click()
        phone.get_by_role("button", name="Sign out", exact=True).click()

        phone.goto(f"{address}/sign-in?back=%2Faccount")
        with phone.expect_request("**/sign-in/passkey?back=%2Faccount") as sign_in_request:
            phone.get_by_role("button", name="Sign in with a passkey").click()
        phone.wait_for_url("**/account")
        replay = {"data": sign_in_request.value.post_data_json, "headers": {"origin": address}}
        assert phone.request.post(sign_in_request.value.url, **replay).status == 403
        (passkey,) = list_passkeys(site.accounts.file, site.accounts.list_all()[0].id)
        assert passkey.uses > 1

        changed = {**device, "isUserVerified": False}
        tools.send("WebAuthn.setUserVerified", changed)  # user verification now fails
        phone.get_by_role("button", name="Sign out", exact=True).click()
        phone.goto(f"{address}/sign-in")
        phone.get_by_role("button", name="Sign in with a passkey").click()
        phone.get_by_text("The passkey did not work.").wait_for()

        phone.goto(f"{served.address}/sign-in")  # passkeys need a host name
        assert not phone.get_by_role("button", name="Sign in with a passkey").is_visible()
    phone.context.close()
    site.accounts.close()
