"""Rows without ids that pay an invoice after its debit was written, and before it is due."""

import re
import shlex
from datetime import date

import pytest
from tests.support.clock import move_clock
from tests.support.sepa_office import ADA_IBAN, BEN_IBAN, Run, book_entries, close_month, configure
from tests.support.trading_community import run

from gridpact.community.actions.payments.bookings import book, undo
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY
from gridpact.community.payments.balances import (
    account_items,
    entries_of,
    read_attempts,
    unconfirmed_refunds,
)
from gridpact.community.payments.batches import take_back
from gridpact.community.views.billing.monthly_run import check_bank_records
from gridpact.community.views.payments.bank_files import check_files
from gridpact.node.signer.keyfile import unlock

TODAY = date(2026, 8, 3)
ADA, BEN = "2026-0001", "2026-0003"
PAYERS = {ADA: f"Ada Moser;{ADA_IBAN}", BEN: f"Ben Kern;{BEN_IBAN}"}


@pytest.fixture
def office(june):
    return configure(june, payout_after_collection="true")


@pytest.fixture(autouse=True)
def debits(office):
    """Two debits of 0.96 EUR, written on 3 July and due on 17 July."""
    return Run(office, 7, 3)


def book_table(office, day, *numbers, text="Strom", amount="0,96", kind="Gutschrift", mandate=""):
    lines = ["Buchungsdatum;Betrag;Verwendungszweck;Partnername;IBAN;Buchungstext;Mandatsreferenz"]
    lines += (
        f"{day:02}.07.2026;{amount};{text} {number};{PAYERS[number]};{kind};{mandate}"
        for number in numbers
    )
    path = office.folder.parent / "bank.csv"
    path.write_text("\n".join(lines), "utf-8")
    assert not book(office, [path], unlock(office.folder / KEY), TODAY).unmatched


def list_executed(office):
    attempts = read_attempts(office)
    return [
        item.valid_number
        for item in account_items(office)
        if any(attempt.is_booked for attempt in attempts.get(item.reference, ()))
    ]


def read_open_cents(office):
    items = {item.valid_number: item for item in account_items(office)}
    return [items[number].open_cents for number in (ADA, BEN)]


def list_stated_credits(office):
    close_month(office, 7)
    documents = [item for period, _, item in issued_documents(office) if period == "2026-07"]
    assert len(documents) == 3
    return [item.earlier_cents for item in documents if item.earlier_cents]


@pytest.mark.parametrize("day", [3, 6])
def test_a_table_with_all_debits_executes_the_file_once(office, day):
    for _ in range(2):
        book_table(office, day, ADA, BEN)
    assert len(entries_of(office)) == 2
    assert (list_executed(office), read_open_cents(office)) == ([ADA, BEN], [0, 0])
    assert not check_files(office)
    assert Run(office, 7, 7).texts("InstdAmt", "payout") == ["1.60"]
    assert list_stated_credits(office) == []


@pytest.mark.parametrize(
    ("fields", "executed"),
    [
        ({}, []),
        ({"text": "nach Rücklastschrift"}, []),
        ({"text": "statt Lastschrift", "kind": "Überweisung"}, []),
        ({"kind": "SEPA-Basislastschrift"}, [ADA]),
        ({"mandate": "M-1"}, [ADA]),
    ],
)
def test_a_single_row_needs_evidence_of_its_own(office, fields, executed):
    book_table(office, 6, ADA, **fields)
    assert list_executed(office) == executed
    assert not Run(office, 7, 7).written  # Ben's debit is still awaited.


def test_the_rest_of_a_table_completes_the_file_until_it_is_undone(office):
    book_table(office, 6, ADA)
    book_table(office, 6, BEN)
    assert list_executed(office) == [ADA, BEN]
    undo(office, ["E2"], unlock(office.folder / KEY), TODAY)
    assert (list_executed(office), read_open_cents(office)) == ([], [0, 96])


def pay_on_two_days(office):
    book_table(office, 6, ADA)
    book_table(office, 7, BEN)


def pay_before_the_file(office):
    book_table(office, 2, ADA, BEN)


def pay_by_marked_transfers(office):
    book_table(office, 6, ADA, BEN, kind="Überweisung")


@pytest.mark.parametrize("pay", [pay_on_two_days, pay_before_the_file, pay_by_marked_transfers])
def test_own_payments_leave_the_debits_pending_but_hold_nothing_up(office, debits, pay):
    pay(office)
    assert list_executed(office) == []
    assert list(check_files(office)) == [debits.paths["collection"].name]
    assert list(Run(office, 7, 8).roots) == ["payout"]
    assert not list(check_bank_records(office, TODAY))
    assert list_stated_credits(office) == []


def test_a_file_can_be_withdrawn_after_one_members_transfer(office, debits):
    book_table(office, 6, ADA)
    take_back(office, debits.paths["collection"].name)
    assert [(cents, iban) for cents, _, iban in Run(office, 7, 7).entries()] == [(96, BEN_IBAN)]


@pytest.mark.parametrize(("payers", "overpaid"), [([ADA], [-96, 0]), ([ADA, BEN], [-96, -96])])
def test_a_debit_after_a_transfer_is_an_overpayment(office, payers, overpaid):
    book_table(office, 6, *payers)
    book_table(office, 17, ADA, BEN, text="Lastschrift")
    assert (list_executed(office), read_open_cents(office)) == ([ADA, BEN], overpaid)
    assert list(unconfirmed_refunds(office).values()) == [96] * len(payers)


def test_a_returned_early_debit_is_collected_once_more(office, debits):
    book_table(office, 6, ADA, BEN)
    book_entries(office, "2026-07-08", debits.entries()[:1], reason="AM04")
    retry = Run(office, 7, 9)
    assert [(cents, iban) for cents, _, iban in retry.entries()] == [(96, ADA_IBAN)]
    assert not Run(office, 7, 10).written
    book_table(office, 17, ADA)
    attempts = next(own for own in read_attempts(office).values() if len(own) == 2)
    assert [(item.is_booked, bool(item.returned)) for item in attempts] == [
        (True, True),
        (True, False),
    ]
    assert read_open_cents(office) == [0, 0]


def test_rows_that_an_earlier_release_booked_execute_the_file_with_the_next_change(
    office, monkeypatch
):
    with monkeypatch.context() as patch:  # Release 0.6.0 stored these debits as pending.
        patch.setattr("gridpact.community.banking.attempts.find_early_debits", lambda *_: {})
        book_table(office, 6, ADA, BEN)
    assert list_executed(office) == []
    assert list(Run(office, 7, 7).roots) == ["payout"]
    assert (list_executed(office), read_open_cents(office)) == ([ADA, BEN], [0, 0])


def write_sum(office, day, text, kind="Gutschrift"):
    path = office.folder.parent / "sum.csv"
    header = "Buchungsdatum;Betrag;Verwendungszweck;Buchungstext"
    path.write_text(f"{header}\n{day:02}.07.2026;1,92;{text};{kind}", "utf-8")
    return path


@pytest.mark.parametrize(
    ("day", "text", "kind", "executed"),
    [
        (3, "SEPA-Lastschrift Sammler 2 Posten", "Gutschrift", [ADA, BEN]),
        (6, "2 Posten", "Sammellastschrift", [ADA, BEN]),
        (2, "SEPA-Lastschrift Sammler 2 Posten", "Gutschrift", []),
        (6, "Spende", "Gutschrift", []),
        (6, "statt Lastschrift", "Überweisung", []),
    ],
)
def test_an_early_sum_executes_the_file_if_it_is_called_a_debit(office, day, text, kind, executed):
    book(office, [write_sum(office, day, text, kind)], unlock(office.folder / KEY), TODAY)
    assert list_executed(office) == executed
    assert list(Run(office, 7, 7).roots) == (["payout"] if executed else [])


def test_an_early_sum_that_comes_again_on_the_due_date_is_booked_once(office):
    for day in (6, 17):
        book(office, [write_sum(office, day, "Lastschrift")], unlock(office.folder / KEY), TODAY)
        assert read_open_cents(office) == [0, 0]


def test_the_advised_commands_book_a_sum_and_write_the_waiting_payouts(office):
    move_clock(date(2026, 7, 7))
    (sepa,) = re.findall("`gridpact (.*?)`", Run(office, 7, 7).problems)
    report = run("community", "bank", "import", office.folder, write_sum(office, 6, "Sammler"))
    run(*shlex.split(re.findall("gridpact (.* assign .*)", report)[0]))
    assert list_executed(office) == [ADA, BEN]
    run(*shlex.split(sepa))
    assert len(list(office.folder.glob("payments/*-payout.xml"))) == 1
