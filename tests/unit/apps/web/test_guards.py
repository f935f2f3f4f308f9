"""Headers of every response, and requests that must be rejected."""

import re
from dataclasses import replace

import pytest
from structlog.testing import capture_logs
from tests.support.community_folder import ADA, SUNS, join, new_office
from tests.support.site_client import connect
from tests.unit.apps.web.conftest import NAMES, sign_in

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.app import BODY_BYTES_MAX
from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role

MARKUP = "<script>alert(1)</script>"


@pytest.mark.parametrize("path", ["/", "/nowhere", "/me", "/office", "/api/market", "/api/nowhere"])
def test_all_responses_have_security_headers(visitor, path):
    answer = visitor.get(path, follow_redirects=False)
    assert answer.headers["content-security-policy"].startswith("default-src 'none'")
    assert answer.headers["cache-control"] == "no-store"
    assert answer.headers["x-content-type-options"] == "nosniff"


@pytest.mark.parametrize("path", ["/", "/nowhere", "/me", "/check"])
def test_head_responds_like_get(visitor, path):
    head, whole = (ask(path, follow_redirects=False) for ask in (visitor.head, visitor.get))
    assert (head.status_code, head.headers) == (whole.status_code, whole.headers)


@pytest.mark.parametrize(
    ("sent", "where", "message"),
    [
        (b"", "data", "is empty; send JSON"),
        (b"[", "request", "truncated"),
        (b'{"keys": ["party/a", 1]}', "keys[1]", "Expected `str`, got `int`"),
        (b'{"keys": ["readings/a"]}', "keys[0]", "is not public"),
    ],
)
def test_api_errors_name_the_invalid_field(visitor, sent, where, message):
    (problem,) = visitor.post("/api/ledger/values", content=sent).json()["problems"]
    assert problem["where"] == where
    assert message in problem["message"]


def test_large_requests_are_rejected_before_they_are_read(visitor, ada):
    for path in ("/sign-in", "/api/ledger/values"):
        size = {"content-length": f"{BODY_BYTES_MAX + 1}"}
        assert visitor.post(path, content=b"", headers=size).status_code == 413
    assert ada.post("/office/readings", files={"files": b"x"}).status_code == 403


def test_a_page_says_when_files_cannot_be_read(tmp_path):
    office = new_office(tmp_path)
    site = open_site(office.folder)
    with connect(site) as client:
        (office.folder / "community.toml").write_text("[", "utf-8")
        answer = client.get("/", headers={"accept-language": "en"})
    site.accounts.close()
    assert answer.status_code == 500
    assert "files could not be read" in answer.text


def test_names_with_markup_are_text_on_all_pages(tmp_path):
    office = new_office(tmp_path)
    join(office, f"Name;Zählpunkt;Richtung;von\n{MARKUP};{ADA};Verbrauch;\n{SUNS}")
    site = replace(open_site(office.folder), name=MARKUP)
    seen = 0
    with connect(site) as client:
        for role, member, first in ((Role.MEMBER, "m1", "/me"), (Role.OPERATOR, "", "/office")):
            name = f"{MARKUP}{role}"
            account = passwords.find_invited(
                site.accounts, site.accounts.invite(name, role, member, 0), 0
            )
            client.cookies["session"] = site.accounts.begin_session(account, site.now_s())
            paths = [first, "/account", f"/sign-in?back=%22%3E{MARKUP}", f"/{MARKUP}"]
            for path in paths:  # grows by the links of each page
                response = client.get(path)
                if not response.headers["content-type"].startswith("text/html"):
                    continue
                page = response.text
                assert "<script>alert" not in page
                seen += "&lt;script&gt;alert" in page
                links = re.findall(r'href="(/[^"]*)"', page)
                paths += [link for link in links if link not in paths and "/language/" not in link]
    site.accounts.close()
    assert seen > 15


def test_nobody_reads_others_documents(ada, visitor, folder):
    numbers = [path.stem for path in folder.glob("documents/*/*.pdf")]
    answers = {number: ada.get(f"/documents/{number}.pdf").status_code for number in numbers}
    assert sorted(answers.values()) == [200, 404]
    (others,) = (number for number, status in answers.items() if status == 404)
    for path in (f"..%2F{others}", f"2026-11%2F{others}.pdf", f"{others}.PDF", f"{others}%00.pdf"):
        assert ada.get(f"/documents/{path}").status_code == 404
    for path in ("/office", "/record", "/record/ledger.zip", "/office/members"):
        assert ada.get(path).status_code == 403
    sign_in(visitor, NAMES["m2"])
    assert visitor.get(f"/documents/{others}.pdf").status_code == 200


def test_the_log_has_no_token_of_an_invitation(visitor, site, monkeypatch):
    monkeypatch.setattr(passwords, "find_invited", lambda *_: 1 / 0)
    with capture_logs() as logs:
        assert visitor.get("/invitation/made-up-token").status_code == 500
    assert "ZeroDivisionError" in repr(logs)
    assert "made-up-token" not in repr(logs)
