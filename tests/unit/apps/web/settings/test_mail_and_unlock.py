"""The stored mail password, the test message, and unlocking a server in the browser."""

from threading import Thread

import pytest
from tests.support.mail_server import MailServer
from tests.support.web_forms import read_errors, submit
from tests.unit.apps.web.office_client import clicking, words_of

from gridpact.apps.web.duties import build_roster
from gridpact.community.actions.backups.office_key import replace_key
from gridpact.community.mail.password import read_mail_password
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.settings import Mail
from gridpact.node.signer import keyfile
from gridpact.operations.view import read_ledger

MAIL, SECRET = "/office/settings/mail", "nur-für-den-Test§"
pytestmark = pytest.mark.usefixtures("quick_keys")


@pytest.fixture
def server():
    with MailServer() as server:
        server.password = SECRET
        Thread(target=server.serve_forever, args=[0.01], daemon=True).start()
        yield server
        server.shutdown()


def test_the_password_is_sealed_and_sends_a_test_message(own, office, server):
    account = {"server": "127.0.0.1", "port": str(server.server_address[1]), "user": "kasse"}
    account["sender"] = "kasse@a.example"
    page = submit(office, office.get(MAIL), "Save", **account)
    assert list(read_errors(page)) == ["password"]
    page = submit(office, page, "Save", password="wrong")  # noqa: S106
    page = submit(office, page, "Send test message", recipient="ada@a.example")
    assert "535" in read_errors(page)["recipient"]
    page = submit(office, page, "Save", password=SECRET)
    page = submit(office, page, "Send test message", recipient="ada@a.example")
    assert "accepted a message to ada@a.example" in page.text
    assert len(server.taken) == 1
    assert SECRET not in page.text
    assert not any(SECRET.encode() in path.read_bytes() for path in own.glob("*.*"))

    mail = Office.open(own).settings.mail
    replace_key(Office.open(own), keyfile.unlock(own / KEY), b"new passphrase")
    key = keyfile.unlock(own / KEY, b"new passphrase")
    assert read_mail_password(own, mail, key) == SECRET
    assert read_mail_password(own, Mail("other.example", user="kasse"), key) == ""


def test_the_office_unlocks_a_server_with_the_passphrase(own):
    keyfile.change_passphrase(own / KEY, None, SECRET.encode())
    with clicking(own, can_write=False) as office:
        form = office.get("/office/settings/sender")
        assert 'href="/office/unlock"' in form.text
        assert "without the passphrase" in words_of(submit(office, form, "Save", town="Wels"))
        page = submit(office, office.get("/office/unlock"), "Unlock", passphrase="wrong")  # noqa: S106
        assert list(read_errors(page)) == ["passphrase"]
        assert Office.open(own).settings.sender.town == "Linz"
        submit(office, page, "Unlock", passphrase=SECRET)
        submit(office, form, "Save", town="Wels")
    assert Office.open(own).settings.sender.town == "Wels"


def test_the_agents_start_when_the_server_is_unlocked(trading):
    with clicking(trading, can_write=False) as office, read_ledger(trading / LEDGER) as view:
        roster = build_roster(office.app.state.site.folder.community)
        assert not roster(view)
        office.post("/office/unlock", data={"passphrase": SECRET})
        assert len(roster(view)) == 3


def test_guessing_the_passphrase_is_delayed(own):
    keyfile.change_passphrase(own / KEY, None, SECRET.encode())
    with clicking(own, can_write=False) as office:
        for guess in (*"12345", SECRET):
            page = office.post("/office/unlock", data={"passphrase": guess})
    assert "Too many attempts" in read_errors(page)["passphrase"]
