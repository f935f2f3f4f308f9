"""Readings arrive from a real IMAP server, whatever fails on the way."""

import json
import os
import shutil
import signal
from dataclasses import replace
from datetime import date, timedelta
from itertools import count
from multiprocessing import get_context

import pytest
from tests.support.community_folder import new_office
from tests.support.imap_server import PASSWORD, run_imap_server
from tests.support.mailbox_cases import OPERATOR, SENT, build_mail, set_mailbox
from tests.support.operator_messages import list_deliveries, list_starts, mscons, write_clean_table
from tests.support.waiting import extend_deadlines
from typer.testing import CliRunner

from gridpact import Community
from gridpact.apps.cli import app
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.mail.mailbox import PASSWORD_VARIABLE, FetchMail
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.mail.mailbox import download, imap
from gridpact.community.office import Office
from gridpact.community.readings.deliveries import ARCHIVE
from gridpact.community.readings.inbox import list_held, reject_file
from gridpact.ledger.days.types import DayEnergy

FORKS = get_context("forkserver")
POINTS = {f"AT{number:031}": number % 7 == 6 for number in range(1, 21)}
"""Whether each metering point feeds in."""
LATE_POINTS = dict(list(POINTS.items())[-2:])
DAYS = [date(2025, 10, number) for number in range(1, 32)]
"""A month in which the clocks go back."""
TABLE = "Name;Zählpunkt;Richtung;von\n" + "".join(
    f"Member {point[-2:]};{point};{'Erzeugung' if feeds_in else 'Verbrauch'};01.10.2025\n"
    for point, feeds_in in POINTS.items()
)


@pytest.fixture(scope="module")
def running_server():
    with run_imap_server("month", "failures", "names", "renumbered", "skipped") as server:
        yield server


@pytest.fixture
def server(running_server, monkeypatch):
    monkeypatch.setenv("SSL_CERT_FILE", str(running_server.certificate))
    monkeypatch.setenv(PASSWORD_VARIABLE, PASSWORD)
    with extend_deadlines((imap, "TIMEOUT_S")):
        yield running_server


def make_folder(parent, server, user, **settings):
    folder = new_office(parent).folder
    set_mailbox(folder, port=server.port, user=user, **settings)
    return folder


def run(*arguments):
    result = CliRunner().invoke(app, ["community", *map(str, arguments)], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.stdout


def fetch(folder, password=""):
    receipt = Community(folder).apply(FetchMail(password))
    return receipt.result.files, [finding.code for finding in receipt.findings]


def build_mails(files):
    """Return e-mails with several messages each. The operator repeats the files' names."""
    return [
        build_mail(*((f"{n}.dat", data) for n, (_, data) in enumerate(files[first : first + 20])))
        for first in range(0, len(files), 20)
    ]


def run_until_killed(folder, environment, target, number):
    """Run `inbox`, and die just after it has moved its `number`th file into the folder `target`."""
    os.environ.update(environment)
    counter, move = count(1), os.replace

    def move_and_die(source, destination):
        move(source, destination)
        if destination.parent.name == target and next(counter) == number:
            os.kill(os.getpid(), signal.SIGKILL)

    os.replace, download.BATCH, imap.TIMEOUT_S = move_and_die, 2, None
    run("inbox", folder, "--min-age", 0)


def read_invoices(folder):
    Community(folder).apply(ClosePeriod("2025-10", date(2025, 11, 5)))
    return [replace(row.document, check_code="") for row in issued_documents(Office.open(folder))]


def test_a_month_of_mail_with_two_kills_gives_the_invoices_of_one_file(
    server, tmp_path, monkeypatch
):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    # Hourly values take a quarter of the time to send and to read.
    monkeypatch.setattr("tests.support.operator_messages.STEP", timedelta(hours=1))
    clean = new_office(tmp_path, TABLE).folder
    folder = shutil.copytree(clean, tmp_path / "by-mail")
    Community(clean).apply(ImportReadings([write_clean_table(tmp_path / "all.csv", POINTS, DAYS)]))
    set_mailbox(folder, port=server.port, user="month")
    late = list_deliveries(LATE_POINTS, DAYS)
    files = list_deliveries({p: POINTS[p] for p in POINTS if p not in LATE_POINTS}, DAYS)
    early = build_mails(files[:120])
    wrong = mscons(next(iter(POINTS)), dict.fromkeys(list_starts(DAYS[0]), 99), SENT)
    server.deliver("month", [*early, build_mail(("0.dat", wrong), sender="data@other.example")])
    # One kill comes during the fetch, and one between the ledger and the log of imported files.
    for target, number in (("inbox", 50), (ARCHIVE, 7)):
        process = FORKS.Process(
            target=run_until_killed, args=(folder, dict(os.environ), target, number)
        )
        process.start()
        process.join()
        assert process.exitcode == -signal.SIGKILL
    for mails, settled in (
        (early[:1], []),
        (build_mails(files[120:]), []),
        ([*build_mails(late), early[1]], DAYS),
    ):
        server.deliver("month", mails)
        assert json.loads(run("inbox", folder, "--min-age", 0, "--json"))["held"] == []
        assert list(Office.open(folder).entries.days) == settled
    assert list(folder.glob("inbox/*.*")) == []
    stored = Office.open(folder).entries.select("energy", DayEnergy).values()
    assert max(energy.version for energy in stored) > 1  # Outdated values were on the ledger.
    invoices = read_invoices(folder)
    assert (len(invoices), invoices) == (len(POINTS), read_invoices(clean))


def test_failures_are_reported_until_a_fetch_succeeds(server, tmp_path, monkeypatch):
    folder = make_folder(tmp_path, server, "failures")
    set_mailbox(folder, port=server.port, user="failures", folder="Zähler & Co")
    assert fetch(folder) == ([], ["mailbox_folder_missing"])
    server.deliver("failures", [build_mail(("a.csv", b"1"))], '"Z&AOQ-hler &- Co"')
    assert fetch(folder, "wrong") == ([], ["mailbox_login_failed"])
    for variable, code in (("SSL_CERT_FILE", "untrusted"), (PASSWORD_VARIABLE, "no_password")):
        with monkeypatch.context() as patch:
            patch.delenv(variable)
            assert fetch(folder) == ([], [f"mailbox_{code}"])
    server.stop()
    try:
        printed = json.loads(run("inbox", folder, "--json"))
    finally:
        server.start()
    (finding,) = printed["findings"]
    assert finding["code"] == "mailbox_unreachable"
    assert finding["message"] in run("status", folder)
    # A fetched file is whole, so the command reads it without waiting.
    printed = json.loads(run("inbox", folder, "--json"))
    assert (printed["fetched"], printed["arriving"], printed["findings"]) == (["a.csv"], [], [])
    assert finding["message"] not in run("status", folder)
    set_mailbox(folder, server="localhost", port=server.port)  # The certificate lacks this name.
    assert fetch(folder) == ([], ["mailbox_untrusted"])


def test_every_attachment_gets_a_file_of_its_own_inside_the_inbox(server, tmp_path):
    folder = make_folder(tmp_path, server, "names")
    names = ["a.csv", "a.csv", "../a.csv", "C:\\x\\b.csv", "..", "imported", "ä" * 300, "c.tmp"]
    files = [(name, b"%d" % number) for number, name in enumerate(names)]
    server.deliver("names", [build_mail(*files, ("logo.png", b"picture"))])
    fetched, _ = fetch(folder)
    contents = [(folder / "inbox" / name).read_bytes() for name in fetched]
    assert contents == [data for _, data in files]
    run("inbox", folder, "--min-age", 0)
    assert sorted(held.name for held in list_held(folder)) == sorted(fetched)
    with server.sign_in("names") as client:
        client.select(readonly=True)
        assert client.search(None, "UNSEEN")[1] == [b"1"]


def test_a_renumbered_folder_or_a_new_sender_brings_only_new_files(server, tmp_path):
    folder = make_folder(tmp_path, server, "renumbered")
    set_mailbox(folder, port=server.port, user="renumbered", folder="Readings")
    old, new = build_mail(("old.csv", b"1")), build_mail(("new.csv", b"2"))
    other = build_mail(("other.csv", b"3"), sender=f'"{OPERATOR}" <eda@other.example>')
    server.deliver("renumbered", [old, other], "Readings")
    assert fetch(folder) == (["old.csv"], ["sender_not_listed"])
    assert fetch(folder) == ([], [])
    reject_file(folder, "old.csv")
    with server.sign_in("renumbered") as client:
        assert client.delete("Readings")[0] == "OK"
    server.deliver("renumbered", [new, other, old], "Readings")
    assert fetch(folder) == (["new.csv"], ["sender_not_listed"])
    set_mailbox(folder, user="renumbered", senders=[OPERATOR, "@Other.example"])
    assert fetch(folder) == (["other.csv"], [])


def test_a_skipped_mail_stops_no_other_and_is_named_until_it_is_removed(
    server, tmp_path, monkeypatch
):
    folder = make_folder(tmp_path, server, "skipped")
    monkeypatch.setattr(download, "MESSAGE_MAX_MB", 0.01)
    large, cut = build_mail(("large.csv", bytes(10_000))), build_mail(("cut.csv", bytes(999)))[:-99]
    server.deliver("skipped", [large, cut, build_mail(("a.csv", b"1"))])
    assert fetch(folder) == (["a.csv"], ["mail_skipped"] * 2)
    assert fetch(folder) == ([], ["mail_skipped"] * 2)
    with server.sign_in("skipped") as client:
        client.select()
        client.store("1:2", "+FLAGS", r"\Deleted")
        client.expunge()
    assert fetch(folder) == ([], [])
