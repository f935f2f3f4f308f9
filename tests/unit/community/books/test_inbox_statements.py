"""The inbox books ordinary bank statements once, and holds the others.

Ben owes 215.47 on invoice 2025-0006, and today is 1 February 2025.
"""

from datetime import UTC, date, datetime

import pytest
from tests.support.mailbox_cases import OPERATOR, MemoryFolder, build_mail, set_mailbox
from tests.unit.community.banking.test_recognition import pack

from gridpact.community.actions import bookings
from gridpact.community.actions.imports import inbox
from gridpact.community.actions.mailbox import PASSWORD_VARIABLE
from gridpact.community.json_lists import write_list
from gridpact.community.membership.directory import read_people
from gridpact.community.office import Office
from gridpact.community.payments import reconciliation
from gridpact.community.payments.balances import entries_of
from gridpact.community.payments.statement_balances import list_discrepancies
from gridpact.community.readings.copies import erase_copies, list_remaining
from gridpact.community.readings.import_log import hash_file
from gridpact.community.readings.inbox import HELD, HeldFile, Reason, describe_held_days
from gridpact.community.restore import mark_as_backup
from gridpact.core.text.translation import DayRange

OWN, BANK = "AT611904300234573201", "statements@bank.example"


def build_statement(day, opening, cents=100, text="Spende", account=OWN):
    """Return an MT940 statement of a day in January with one incoming payment."""
    amounts = (f"{c / 100:.2f}".replace(".", ",") for c in (opening, cents, opening + cents))
    return (
        (
            ":20:X\n:25:{account}\n:28C:1\n:60F:C2501{day}EUR{}\n:61:2501{day}C{}NTRFNONREF\n"
            ":86:{text}\n:62F:C2501{day}EUR{}\n-\n"
        )
        .format(*amounts, account=account, day=day, text=text)
        .encode()
    )


PAYMENT = build_statement(15, 5000, 21547, "Rechnung 2025-0006")
BALANCE = 26547


def process(community, **files):
    (community.folder / "inbox").mkdir(exist_ok=True)
    for name, data in files.items():
        (community.folder / "inbox" / name).write_bytes(data)
    return community.json("inbox", "--min-age", "0")


def list_reasons(report):
    return {held["name"]: held["reason"] for held in report["held"]}


def list_new_entries(community):
    entries = list(entries_of(Office.open(community.folder)).values())[4:]
    return [(entry.row.cents, entry.state) for entry in entries]


def test_a_statement_is_booked_once_in_whatever_form_it_comes_again(community):
    report = process(community, a=pack(PAYMENT, b"%PDF"), b=build_statement(16, BALANCE))
    assert report["statements"] == [
        {"name": "a", "booked": 1, "unmatched": 0},
        {"name": "b", "booked": 0, "unmatched": 1},
    ]
    table = b"Buchungstag;Text;Betrag\n15.01.2025;Rechnung 2025-0006;215,47\n"
    report = process(community, c=PAYMENT, d=table, e=build_statement(16, BALANCE))
    assert (sorted(report["repeated"]), report["held"]) == (["c", "d", "e"], [])
    assert list_new_entries(community) == [(21547, "booked"), (100, "unmatched")]
    assert [path.name for path in (community.folder / "inbox").iterdir()] == ["statements"]


def test_rows_that_were_uploaded_by_hand_are_not_booked_again(community):
    community.import_statement("15.01.2025;Rechnung 2025-0006;215,47")
    assert not process(community, a=PAYMENT + build_statement(16, BALANCE))["held"]
    assert list_new_entries(community) == [(21547, "booked"), (100, "unmatched")]
    assert list_discrepancies(Office.open(community.folder)) == []


@pytest.mark.parametrize(
    ("module", "step"),
    [
        (reconciliation, "follow_booking"),
        (bookings, "record_imported"),
        (inbox, "move_file"),
    ],
)
def test_the_next_pass_completes_an_interrupted_booking(community, monkeypatch, module, step):
    def stop(*_, **__):
        raise SystemExit(9)

    (community.folder / "inbox").mkdir()
    (community.folder / "inbox/a").write_bytes(PAYMENT)
    with monkeypatch.context() as patch:
        patch.setattr(module, step, stop)
        assert community.call("inbox", "--min-age", "0").code == 9
    assert not process(community)["held"]
    assert list_new_entries(community) == [(21547, "booked")]
    assert (community.folder / "inbox/statements/a").exists()
    written = Office.open(community.folder).entries
    community.run("pay", community.folder / "inbox/statements/a")  # It finds nothing to add.
    assert Office.open(community.folder).entries == written


def test_a_statement_after_a_gap_follows_the_missing_one(community):
    report = process(community, a=PAYMENT, b=build_statement(28, BALANCE + 300))
    assert list_reasons(report) == {"b": "statement_gap"}
    assert list_new_entries(community) == [(21547, "booked")]
    report = process(community, c=build_statement(21, BALANCE, 300))
    assert ([item["name"] for item in report["statements"]], report["held"]) == (["c", "b"], [])


def test_a_gap_that_a_person_has_accepted_holds_no_later_statement(community):
    process(community, a=PAYMENT, b=build_statement(21, 30000))
    community.run("pay", community.folder / "inbox/b")
    report = process(community, c=build_statement(28, 30100, 200))
    assert (report["repeated"], report["held"], len(report["statements"])) == (["b"], [], 1)


def test_unusual_statements_are_held_and_are_no_readings(community):
    process(community, a=PAYMENT)
    report = process(
        community,
        account=build_statement(16, BALANCE, account="AT483200000012345864"),
        balance=build_statement(15, 5000, 700),
        layout=b"16.01.2025;Ada;-1,00;EUR\n",
        question=b"Booking date;Description;Amount\n01/02/2025;Ada;-1.00\n",
    )
    names = ("account", "balance", "layout", "question")
    assert list_reasons(report) == {name: f"statement_{name}" for name in names}
    assert list_new_entries(community) == [(21547, "booked")]
    assert not list(describe_held_days(community.folder, DayRange(date.min, date.max)))
    assert f"community bank import {community.folder}" in community.run("status")


def test_an_unconfirmed_backup_books_nothing(community):
    mark_as_backup(community.folder, datetime(2025, 1, 11, tzinfo=UTC))
    assert list_reasons(process(community, a=PAYMENT)) == {"a": "statement_restore"}


@pytest.fixture
def remote(community, monkeypatch):
    monkeypatch.setenv(PASSWORD_VARIABLE, "secret")
    set_mailbox(community.folder, statement_senders=[BANK])
    return MemoryFolder(monkeypatch)


def test_only_a_sender_of_statements_gets_them_booked(community, remote):
    remote.mails += [build_mail(("a", PAYMENT)), build_mail(("b", PAYMENT), sender="x@y.example")]
    assert list_reasons(process(community)) == {"a": "statement_sender"}
    (community.folder / "inbox/a").rename(community.folder / "inbox/renamed")
    assert list_reasons(process(community)) == {"renamed": "statement_sender"}
    assert list_new_entries(community) == []
    set_mailbox(community.folder, statement_senders=[OPERATOR])
    assert len(process(community)["statements"]) == 1


def test_an_e_mailed_statement_must_know_the_balance(community, remote):
    table = b"Buchungstag;Text;Betrag\n17.01.2025;Rechnung 2025-0005;108,34\n"
    files = ("a.zip", pack(PAYMENT)), ("b", build_statement(16, BALANCE)), ("c", table)
    remote.mails += [build_mail(file, sender=BANK) for file in files]
    assert list_reasons(process(community)) == {"c": "statement_unlinked"}
    assert list_new_entries(community) == [(21547, "booked"), (100, "unmatched")]


def test_a_sender_of_statements_delivers_no_readings(community, remote):
    remote.mails.append(build_mail(("a.csv", b"Zeit;kWh\n"), sender=BANK))
    report = process(community)
    assert (report["fetched"], [item["code"] for item in report["findings"]]) == (
        [],
        ["mail_skipped"],
    )


def test_a_statement_that_an_earlier_version_has_fetched_is_not_trusted(community, remote):
    path = community.folder / "inbox/a"
    path.parent.mkdir()
    path.write_bytes(PAYMENT)
    write_list(community.folder / HELD, [HeldFile("a", hash_file(path), Reason.UNREADABLE, [])])
    for _ in range(2):
        assert list_reasons(process(community)) == {"a": "statement_sender"}


def test_erasure_keeps_booked_statements_as_bank_records(community):
    process(community, a=pack(PAYMENT))
    people = read_people(community.folder)
    erase_copies(Office.open(community.folder), people[1], people)
    assert list_remaining(community.folder) == []
    assert (community.folder / "inbox/statements/a").exists()
