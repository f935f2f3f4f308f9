"""The inbox books ordinary bank statements once, and holds the others.

Ben owes 215.47 on invoice 2025-0006, and today is 1 February 2025.
"""

from datetime import UTC, date, datetime

import pytest
from tests.support.mailbox_cases import OPERATOR, MemoryFolder, build_mail, set_mailbox
from tests.unit.community.banking.test_recognition import pack

from gridpact.community.actions.mail.mailbox import PASSWORD_VARIABLE
from gridpact.community.actions.payments import bookings
from gridpact.community.actions.readings.imports import inbox
from gridpact.community.backups.restore import mark_as_backup
from gridpact.community.json_lists import write_list
from gridpact.community.mail.mailbox.state import read_state
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.payments import reconciliation
from gridpact.community.payments.balances import entries_of
from gridpact.community.payments.statement_balances import list_discrepancies
from gridpact.community.readings.copies import erase_copies, list_remaining
from gridpact.community.readings.import_log import hash_file
from gridpact.community.readings.inbox import HELD, HeldFile, Reason, describe_held_days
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
    community.run(
        "bank import", community.folder / "inbox/statements/a"
    )  # It finds nothing to add.
    assert Office.open(community.folder).entries == written


def test_a_statement_after_a_gap_follows_the_missing_one(community):
    report = process(community, a=PAYMENT, b=build_statement(28, BALANCE + 300))
    assert list_reasons(report) == {"b": "statement_gap"}
    assert list_new_entries(community) == [(21547, "booked")]
    report = process(community, c=build_statement(21, BALANCE, 300))
    assert ([item["name"] for item in report["statements"]], report["held"]) == (["c", "b"], [])


def test_a_gap_that_a_person_has_accepted_holds_no_later_statement(community):
    process(community, a=PAYMENT, b=build_statement(21, 30000))
    community.run("bank import", community.folder / "inbox/b")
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


def test_files_that_are_not_fetched_are_noted_until_their_e_mail_is_gone(community, remote):
    remote.mails += [
        build_mail(("a", PAYMENT), ("b.csv", b"Zeit;kWh\n"), sender=BANK),
        build_mail(("Ada Moser.pdf", b"%PDF"), ("winmail.dat", b"\x78\x9f\x3e\x22\0\0")),
        build_mail(),
        build_mail(("c.csv", b"1"), sender="stranger@a.example"),
    ]
    report = process(community)
    codes = ["attachments_ignored", "mail_without_files", "sender_not_listed"]
    assert [item["code"] for item in report["findings"]][:3] == codes
    assert "(.csv, .pdf)" in report["findings"][0]["message"]
    (held,) = report["held"]
    assert (held["name"], "Outlook" in str(held)) == ("winmail.dat", True)
    assert "Moser" not in (community.folder / "mailbox.json").read_text("utf-8")
    mailbox = Office.open(community.folder).settings.mailbox
    state = read_state(community.folder, mailbox)
    assert ([item.uid for item in state.ignored], state.unlisted) == ([1, 2, 3], [4])
    del remote.mails[1:]
    process(community)
    state = read_state(community.folder, mailbox)
    assert ([item.uid for item in state.ignored], state.unlisted) == ([1], [])


@pytest.mark.parametrize(
    ("limit", "content"),
    [("community.banking.statements", PAYMENT), ("energy.tables.limits", b"Zeit;kWh\n")],
    ids=["statements", "others"],
)
def test_an_archive_with_too_many_files_is_held_for_that_reason(
    community, monkeypatch, limit, content
):
    monkeypatch.setattr(f"gridpact.{limit}.ARCHIVE_FILES_MAX", 2)
    (held,) = process(community, many=pack(*[content] * 3))["held"]
    assert "limit" in str(held)
    assert "workbook" not in str(held)


def test_a_table_is_booked_unattended_once_its_columns_are_mapped(community, tmp_path):
    header = "Zqa;Zqb;Zqc (EUR);Zqd (EUR)\n"
    first = f"{header}15.01.2025;Rechnung 2025-0006;;215,47\n16.01.2025;Porto;2,00;\n".encode()
    assert list_reasons(process(community, a=first)) == {"a": Reason.STATEMENT_LAYOUT}
    path, other = community.folder / "inbox/a", tmp_path / "other.csv"
    other.write_bytes(first.replace(b"Zqa", b"Zqx"))
    columns = "--column", "3=debit", "--column", "zqd (eur)=credit"
    assert (
        community.call("bank import", path).code
        == community.call("bank import", path, other, *columns).code
        != 0
    )
    assert list_new_entries(community) == []
    community.run("bank import", path, *columns)
    assert not process(community, b=f"{header}20.01.2025;Miete;9,00;\n".encode())["held"]
    assert [cents for cents, _ in list_new_entries(community)] == [21547, -200, -900]


def test_the_parts_of_totals_that_are_in_the_books_are_not_counted_again(community):
    totals = "15.01.2025;Sammlung A;;5,00\n", "15.01.2025;Sammlung B;;8,00\n"
    header = "Buchungstag;Text;Zq;Betrag\n"
    process(community, a=(header + "".join(totals)).encode())
    parts = f"{totals[0]};Eins;2,00;\n;Zwei;3,00;\n{totals[1]};Drei;1,00;\n;Vier;7,00;\n"
    process(community, b=(header + parts).encode())
    states = [state for _, state in list_new_entries(community)]
    assert states == ["possible_duplicate"] * 2 + ["unmatched"] * 4
