"""The mailbox's settings page, and the server's fetches."""

import pytest
from tests.support.mailbox_cases import OPERATOR, MemoryFolder, build_mail, set_mailbox
from tests.support.web_forms import read_errors, submit
from tests.unit.apps.web.readings.test_import import LATER_S, create_watcher

from gridpact import Community
from gridpact.apps.web.office.readings.watcher import FETCH_S
from gridpact.community.actions.backups.office_key import replace_key
from gridpact.community.actions.mail.mailbox import PASSWORD_VARIABLE, FetchMail
from gridpact.community.office import KEY, Office
from gridpact.node.signer.keyfile import unlock

PATH, SECRET = "/office/settings/mailbox", "nur-für-den-Test§"
pytestmark = pytest.mark.usefixtures("quick_keys")


def test_the_password_is_sealed_and_goes_only_to_its_own_server(own, office, monkeypatch):
    remote = MemoryFolder(monkeypatch, build_mail(("a.csv", b"1")))
    page = submit(office, office.get(PATH), "Save", server="imap.example", senders="netz.example")
    assert set(read_errors(page)) == {"senders", "user", "password"}
    page = submit(office, page, "Save", senders=OPERATOR, user="office", password=SECRET)
    submit(office, page, "Fetch now")
    assert (own / "inbox/a.csv").read_bytes() == b"1"
    assert not any(SECRET.encode() in path.read_bytes() for path in own.glob("*.*"))
    replace_key(Office.open(own), unlock(own / KEY), b"new passphrase")
    community = Community(own, "new passphrase")
    community.apply(FetchMail())
    set_mailbox(own, server="other.example")
    assert [item.code for item in community.apply(FetchMail()).findings] == ["mailbox_no_password"]
    assert remote.passwords == [SECRET] * 2
    assert 'data-finding="mailbox_no_password"' in office.get(PATH).text
    assert PATH in office.get("/office").text


def test_the_server_fetches_at_intervals(own, monkeypatch):
    remote = MemoryFolder(monkeypatch, build_mail(("a.csv", b"1")))
    monkeypatch.setenv(PASSWORD_VARIABLE, SECRET)
    watcher = create_watcher(own)
    watcher.fetch_mail(LATER_S)
    set_mailbox(own)
    for after_s, fetches in ((0, 1), (FETCH_S - 1, 1), (FETCH_S, 2)):
        watcher.fetch_mail(LATER_S + after_s)
        assert len(remote.passwords) == fetches
    assert [path.name for path in (own / "inbox").iterdir()] == ["a.csv"]
