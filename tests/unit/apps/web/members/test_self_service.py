"""A member's page with details and requests, and the office's queue."""

from contextlib import contextmanager
from datetime import date
from email import message_from_bytes, policy
from shutil import copytree
from threading import Thread

import pytest
from lxml import html
from tests.support import sepa_office
from tests.support.community_folder import set_email
from tests.support.mail_server import MailServer
from tests.support.sepa_office import ADA_IBAN, NEW_IBAN, Run
from tests.unit.apps.web.members.conftest import change_settings, list_invalid_fields, submit
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.sign_in.auth import FRESH_S
from gridpact.community.members.change_requests import list_own_requests
from gridpact.community.members.directory import read_people
from gridpact.community.members.preferences import Preferences, read_preferences
from gridpact.community.office import Office

TABLE = f"{sepa_office.TABLE}\n1;Ada Moser;AT5;Verbrauch;01.08.2026;;{ADA_IBAN};M-1;10.01.2026"
"""Ada stays a member, without July needing more readings."""
TODAY = date(2026, 7, 20)
BANK = {"iban": NEW_IBAN.lower(), "consent": "on"}
REVIEW = "/office/members/changes/1"


@pytest.fixture(scope="module")
def debited(tmp_path_factory):
    """June is invoiced and collected."""
    office = sepa_office.build_office(tmp_path_factory.mktemp("self-service"), TABLE)
    sepa_office.close_month(office, 6)
    sepa_office.book_entries(office, "2026-07-17", Run(office, 7, 10).entries(), today=TODAY)
    set_email(office.folder, "m1", "ada@example.org")
    return office.folder


@pytest.fixture
def own(debited, tmp_path):
    return copytree(debited, tmp_path / "c")


@pytest.fixture
def mail(own):
    server = MailServer()
    change_settings(own, 'email = ""', 'email = "o@example.org"')
    change_settings(own, 'server = ""', 'server = "127.0.0.1"')
    change_settings(own, "port = 587", f"port = {server.server_address[1]}")
    Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
    yield server
    server.shutdown()
    server.server_close()


@pytest.fixture
def client(own):
    with clicking(own, today=TODAY) as office:
        yield office


@contextmanager
def as_member(client, member="m1", age_s=0):
    site, office_session = client.app.state.site, client.cookies["session"]
    account = site.accounts.guest(member, Role.MEMBER, member)
    client.cookies["session"] = site.accounts.begin_session(account, site.now_s() - age_s)
    yield
    client.cookies["session"] = office_session


def send(client, kind, fields):
    button = "Send notice" if kind == "notice" else "Send request"
    return submit(client, client.get(f"/me/details/{kind}"), button, fields)


def list_findings(page):
    return set(html.fromstring(page.text).xpath("//@data-finding"))


def test_a_new_iban_is_reported_approved_and_debited_with_an_amendment(own, mail, client):
    with as_member(client):
        assert list_invalid_fields(send(client, "bank", BANK | {"consent": ""})) == ["consent"]
        assert "Withdraw request" in words_of(send(client, "bank", BANK))
    assert read_people(own)[0].member.party.iban == ADA_IBAN
    for path in ("/office", "/office/members/applications", "/office/members/m1"):
        assert f'href="{REVIEW}"' in client.get(path).text
    review = client.get(REVIEW)
    assert "AT48 3200 0000 1234 5864 DE89 3704 0044 0532 0130 00" in words_of(review)
    assert list_findings(review) == {"mandate_amended", "bank_account_changed"}
    for _ in range(2):
        assert submit(client, review, "Approve").url.path == "/office/members/applications"
    messages = [message_from_bytes(data, policy=policy.default) for data in mail.taken]
    assert [message["To"].addresses[0].addr_spec for message in messages] == ["ada@example.org"] * 2
    for text in (message.get_content() for message in messages):
        assert [iban[-4:] in text and iban not in text for iban in (ADA_IBAN, NEW_IBAN)] == [
            True
        ] * 2
    assert f"for the account {NEW_IBAN}" in words_of(client.get("/office/members/m1"))
    office = Office.open(own)
    sepa_office.close_month(office, 7)
    files = Run(office, 8, 10)
    assert NEW_IBAN in files.texts("DbtrAcct/Id/IBAN")
    assert sorted(files.texts("MndtId")) == ["M-1", "M-3"]
    assert (files.texts("AmdmntInd"), files.texts("OrgnlDbtrAcct/Id/Othr/Id")) == (
        ["true"],
        ["SMNDA"],
    )


def test_bank_account_and_e_mail_address_need_a_fresh_sign_in(own, client):
    with as_member(client):
        forms = {kind: client.get(f"/me/details/{kind}") for kind in ("bank", "email")}
    with as_member(client, age_s=FRESH_S + 1):
        for kind, form in forms.items():
            assert client.get(f"/me/details/{kind}").url.path == "/sign-in"
            page = submit(client, form, "Send request", BANK | {"email": "new@example.org"})
            assert page.url.path == "/sign-in"
        assert not list_own_requests(own, "m1")
        assert send(client, "notice", {"to": "2026-07-31"}).url.path == "/me/details"


def test_the_office_sees_a_report_that_failed_and_sends_it_again(mail, client):
    mail.relays = False
    with as_member(client):
        assert send(client, "email", {"email": "new@example.org"}).url.path == "/me/details"
    review = client.get(REVIEW)
    assert "request_not_reported" in list_findings(review)
    assert "Relay access denied" in words_of(submit(client, review, "Send the e-mail again"))
    mail.relays = True
    review = submit(client, client.get(REVIEW), "Send the e-mail again")
    assert "request_not_reported" not in list_findings(review)
    mail.relays = False
    assert "could not be told" in words_of(submit(client, review, "Approve"))
    (message,) = (message_from_bytes(data, policy=policy.default) for data in mail.taken)
    assert message["To"].addresses[0].addr_spec == "ada@example.org"


def test_a_member_withdraws_a_request_and_reads_the_reason_of_a_rejection(own, client):
    with as_member(client):
        page = send(client, "notice", {"to": "2026-07-31"})
    with as_member(client, "m2"):
        assert submit(client, page, "Withdraw request").status_code == 422
    with as_member(client):
        submit(client, page, "Withdraw request")
        send(client, "notice", {"to": "2026-08-31"})
    review = client.get("/office/members/changes/2")
    assert client.post("/office/members/changes/2").url == review.url  # nothing was confirmed
    assert list_invalid_fields(submit(client, review, "Reject", {"reason": " "})) == ["reason"]
    submit(client, review, "Reject", {"reason": "Only <b>in December"})
    assert [item.state for item in list_own_requests(own, "m1")] == ["withdrawn", "rejected"]
    with as_member(client):
        assert "Only <b>in December" in words_of(client.get("/me/details"))
    with as_member(client, "m2"):
        assert "December" not in words_of(client.get("/me/details"))


def test_a_member_chooses_e_mails_unless_the_server_is_locked(own):
    for can_write, status in ((False, 422), (True, 200)):
        with clicking(own, today=TODAY, can_write=can_write) as client, as_member(client):
            page = submit(client, client.get("/me/details"), "Save", {"invoices_by_email": ""})
        assert page.status_code == status
        assert read_preferences(own, "m1") == Preferences(invoices_by_email=not can_write)
