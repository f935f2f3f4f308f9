"""Invitations and the removal of accounts."""

from threading import Thread

import pytest
from tests.support.community_folder import set_email
from tests.support.mail_server import MailServer
from tests.unit.apps.web.conftest import PASSWORD
from tests.unit.apps.web.members.conftest import change_settings, list_invalid_fields, submit
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import Role


def read_token(page):
    return page.text.partition("/invitation/")[2].partition("<")[0]


@pytest.fixture
def mail(own):
    server = MailServer()
    change_settings(own, 'email = ""', 'email = "o@example.org"')
    change_settings(own, 'server = ""', 'server = "127.0.0.1"')
    change_settings(own, "port = 587", f"port = {server.server_address[1]}")
    set_email(own, "m1", "ada@example.org")
    Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


def test_an_invitation_is_for_one_member(office):
    page = submit(office, office.get("/office/members/m1"), "Create invitation link")
    office.cookies.clear()
    assert (
        "Ada Moser"
        in office.post(f"/invitation/{read_token(page)}", data={"password": PASSWORD}).text
    )


def test_a_members_access_is_removed(office):
    accounts = office.app.state.site.accounts
    token = read_token(office.post("/office/members/m1/invitation"))
    page = submit(office, office.get("/office/members/m1"), "Remove access")
    assert "has not been invited" in words_of(page)
    assert passwords.find_invited(accounts, token, 0) is None


def test_staff_are_invited_and_removed(office):
    accounts, page = office.app.state.site.accounts, office.get("/office/members/access")
    token = read_token(submit(office, page, "Invite", {"name": "anna", "role": Role.AUDITOR.value}))
    anna = passwords.find_invited(accounts, token, 0)
    assert anna.role is Role.AUDITOR
    office.post("/office/members/m1/invitation")
    before = accounts.list_all()
    for name in ("ada moser", " ", "anna"):
        assert list_invalid_fields(submit(office, page, "Invite", {"name": name})) == ["name"]
    own = next(account for account in before if account.role is Role.OPERATOR)
    assert (
        office.post(f"/office/members/access/{own.id}/remove", data={"name": "o"}).status_code
        == 422
    )
    office.post(f"/office/members/access/{anna.id}/remove", data={"name": "somebody else"})
    assert accounts.list_all() == before
    session = accounts.begin_session(anna, 0)
    submit(office, office.get(f"/office/members/access/{anna.id}"), "Remove access")
    assert (accounts.session(session, 0), passwords.find_invited(accounts, token, 0)) == (
        None,
        None,
    )
    assert (
        passwords.find_invited(
            accounts, read_token(submit(office, page, "Invite", {"name": "eva"})), 0
        ).role
        is Role.OPERATOR
    )


def test_links_are_mailed_only_if_others_can_open_them(own, mail):
    with clicking(own, host="127.0.0.1") as office:
        page = office.post("/office/members/m1/invitation")
        assert "Others cannot open this link" in words_of(page)
        assert "Send a new link" not in page.text
        assert (office.post("/office/members/m1/letter").status_code, mail.taken) == (422, [])
        office.app.state.address = "https://energie.example.org"
        page = office.post("/office/members/m1/invitation")
        assert "https://energie.example.org/invitation/" in page.text
        assert "sent to ada@example.org" in submit(office, page, "Send a new link by e-mail").text
        assert office.post("/office/members/m2/letter").status_code == 422
        fields = {"name": "eva@example.org", "by_mail": "on"}
        submit(office, office.get("/office/members/access"), "Invite", fields)
    assert [b"/invitation/" in message for message in mail.taken] == [True, True]
