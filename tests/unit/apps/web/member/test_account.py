"""The account page, and the password reset against a local mail server."""

import re
import shutil
from dataclasses import replace
from email import message_from_bytes, policy
from threading import Thread

import pytest
from tests.support.community_folder import SUN, set_email
from tests.support.mail_server import USER, MailServer
from tests.support.site_client import connect
from tests.unit.apps.web.conftest import PASSWORD, join, sign_in
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials.accounts import FILE, Role
from gridpact.apps.web.credentials.passwords import RESET_S
from gridpact.community.office import SETTINGS

ADDRESS, MAIL_PASSWORD, NEW = "https://energie.example.org", "nur-für-den-Test§", "apple tree 2026"


@pytest.fixture(scope="module")
def mail():
    with MailServer() as server:
        server.password = MAIL_PASSWORD
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def clock():
    return [1_796_000_000]


@pytest.fixture
def client(folder, tmp_path, mail, clock):
    """A visitor of a community with a mail server. Ada signs in as `ada`, and Sun has no e-mail."""
    own = shutil.copytree(folder, tmp_path / "c", ignore=shutil.ignore_patterns(f"{FILE}*"))
    section = f'[mail]\nserver = "127.0.0.1"\nport = {mail.server_address[1]}\nuser = "{USER}"\n'
    text = re.sub(r"(?ms)^\[mail\].*?(?=^\[|\Z)", "", (own / SETTINGS).read_text("utf-8"))
    (own / SETTINGS).write_text(f'{text}\n{section}sender = "office@example.org"\n', "utf-8")
    set_email(own, "m1", "ada@example.org")
    site = replace(open_site(own, mail_password=MAIL_PASSWORD), now_s=lambda: clock[0])
    join(site.accounts, "ada", Role.MEMBER, "m1")
    join(site.accounts, "sun", Role.MEMBER, "m2")
    mail.taken.clear()
    with connect(site, address=ADDRESS) as client:
        client.headers["accept-language"] = "en"
        yield client
    site.accounts.close()


def read_link(mail):
    message = message_from_bytes(mail.taken[-1], policy=policy.default)
    assert message["To"] == "Ada Moser <ada@example.org>"
    return re.search(rf"{ADDRESS}(/\S+)", message.get_content())[1]


@pytest.mark.parametrize("name", ["Ada", "ADA@example.org"])
def test_a_reset_link_works_once_and_only_then_ends_the_old_password(client, mail, name):
    client.post("/password", data={"name": name})
    link = read_link(mail)
    assert sign_in(client, "ada").status_code == 303
    session = client.cookies["session"]
    assert client.post(link, data={"password": NEW}).url.path == "/me"
    assert client.post(link, data={"password": PASSWORD}).status_code == 404
    assert [sign_in(client, "ada", text).status_code for text in (PASSWORD, NEW)] == [403, 303]
    assert client.app.state.site.accounts.session(session, 0) is None


def test_a_reset_link_expires(client, mail, clock):
    client.post("/password", data={"name": "ada"})
    clock[0] += RESET_S + 1
    assert client.post(read_link(mail), data={"password": NEW}).status_code == 404
    assert sign_in(client, "ada").status_code == 303


def test_the_response_is_the_same_for_every_name_and_if_mail_fails(client, mail, monkeypatch):
    pages = [client.post("/password", data={"name": name}) for name in ("ada", "sun", "nobody")]
    monkeypatch.setattr(mail, "relays", False)
    pages.append(client.post("/password", data={"name": "ada"}))
    assert len({(page.status_code, page.text) for page in pages}) == 1
    assert len(mail.taken) == 1


def test_resets_are_limited_without_blocking_the_sign_in(client, mail):
    for name in ("ada", "nobody"):
        statuses = [client.post("/password", data={"name": name}).status_code for _ in range(6)]
        assert statuses == [200] * 5 + [429]
    assert len(mail.taken) == 5
    assert sign_in(client, "ada").status_code == 303


def test_without_a_public_address_the_page_refers_to_the_office(client, mail):
    client.app.state.address = ""
    assert 'href="/password"' in client.get("/sign-in").text
    assert "Ask the office" in client.get("/password").text
    assert "Ask the office" in client.post("/password", data={"name": "ada"}).text
    assert not mail.taken


def test_changing_the_password_needs_the_current_one_and_ends_other_sessions(client, mail):
    sign_in(client, "ada")
    session = client.cookies["session"]
    client.post("/password", data={"name": "ada"})
    for current, new in (("a wrong guess", NEW), (PASSWORD, "short")):
        page = client.post("/account/password", data={"current": current, "password": new})
        assert (page.status_code, 'aria-invalid="true"' in page.text) == (422, True)
    page = client.post("/account/password", data={"current": PASSWORD, "password": NEW})
    assert (page.url.path, "Your password is changed." in page.text) == ("/account", True)
    assert client.app.state.site.accounts.session(session, 0) is None
    assert client.get(read_link(mail)).status_code == 404
    assert [sign_in(client, "ada", text).status_code for text in (PASSWORD, NEW)] == [403, 303]


def test_a_session_cannot_guess_the_password(client):
    sign_in(client, "ada")
    for current in ["a wrong guess"] * 5 + [PASSWORD]:
        page = client.post("/account/password", data={"current": current, "password": NEW})
    assert "Too many attempts" in page.text


def test_a_token_is_shown_once_and_can_be_revoked(client):
    sign_in(client, "ada")
    token = re.search(r'id="token">([^<]+)', client.post("/account/token").text)[1]
    headers = {"authorization": f"Bearer {token}"}
    assert client.get("/api/household", headers=headers).status_code == 200
    page = client.get("/account")
    assert ("Token created on" in page.text, token in page.text) == (True, False)
    client.post("/account/token/revoke")
    assert client.get("/api/household", headers=headers).status_code == 401


def test_the_account_and_the_export_have_only_the_own_data(client):
    sign_in(client, "ada")
    assert "Name Ada Moser E-mail ada@example.org" in words_of(client.get("/account"))
    response = client.get("/me/export")
    data = response.json()
    assert [document["number"] for document in data["documents"]] == ["2026-0001"]
    assert data["ledger"]["bills"][0]["key"] == "bill/m1/2026-11"
    assert not re.search(f'Sun GmbH|{SUN}|"m2"|/m2/', response.text)


def test_the_office_has_an_account_page_without_member_data(visitor):
    sign_in(visitor, "office")
    page = visitor.get("/account")
    assert ("Change password" in page.text, "/me/export" in page.text) == (True, False)
    assert visitor.post("/account/token").status_code == 403
