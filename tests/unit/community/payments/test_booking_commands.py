"""The reports of bookings, write-offs and refunds, and what these write to the ledger."""

from datetime import date

import pytest
from tests.support.sepa_office import ADA_IBAN, Run
from tests.unit.community.payments.test_reconciliation import (
    ADA_JULY,
    ADA_JUNE,
    BEN_JULY,
    BEN_JUNE,
    JUNE_DEBITS,
    SUN_JUNE,
    add,
    key_of,
    list_bookings,
    reject,
    row,
    store_payments,
)

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.payments.bookings import (
    Question,
    book,
    confirm_refunds,
    draft_booking,
    list_questions,
    list_unmatched,
    undo,
)
from gridpact.community.banking import BankRow, Payment
from gridpact.community.database.bank import WRITTEN_OFF, Entry, State, select_refunds
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.opening_balances import (
    OPENING_BALANCE,
    post_opening_balance,
)
from gridpact.community.office import Office
from gridpact.community.payments.balances import account_items, dues, entries_of
from gridpact.community.payments.cash import record_cash_payment
from gridpact.community.payments.ledger_balances import BY_BANK, IN_CASH, update_ledger_balances
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.write_offs import list_write_offs, write_off
from gridpact.core.errors import InputError
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.rules.transactions import Kind

TODAY = date(2026, 8, 20)


@pytest.fixture
def write_table(tmp_path):
    def write(name, *rows, day="20.08.2026"):
        """Write a statement from rows of the form `text;amount`."""
        path = tmp_path / name
        lines = ["Buchungstag;Verwendungszweck;Betrag", *(f"{day};{line}" for line in rows)]
        path.write_text("\n".join(lines), "utf-8")
        return path

    return write


def write_camt(path, account, *entries):
    """Write a statement of 20 August with balances, from pairs of credited euros and a text."""

    def credit(euros):
        return f'<Amt Ccy="EUR">{euros}</Amt><CdtDbtInd>CRDT</CdtDbtInd>'

    day = f"<Dt>{TODAY}</Dt>"
    xml = f"<Acct><Id><IBAN>{account}</IBAN></Id></Acct>"
    for code, euros in (("OPBD", 0), ("CLBD", sum(euros for euros, _ in entries))):
        xml += f"<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>{credit(euros)}"
        xml += f"<Dt>{day}</Dt></Bal>"
    for euros, text in entries:
        xml += f"<Ntry>{credit(euros)}<Sts><Cd>BOOK</Cd></Sts><BookgDt>{day}</BookgDt>"
        xml += f"<AddtlNtryInf>{text}</AddtlNtryInf></Ntry>\n"
    path.write_text(
        '<Document xmlns="urn:iso:std:iso:20022:tech:xsd:camt.053.001.08"><BkToCstmrStmt><Stmt>\n'
        f"{xml}</Stmt></BkToCstmrStmt></Document>"
    )
    return path


def summarize(report):
    """Return the counts, the changed entries with their states, the questions and the new ids."""
    changes = [(new.id, old and old.state, new.state) for old, new in report.changes]
    return dict(report.counts), changes, [q.entry.id for q in report.unmatched], list(report.added)


def test_a_report_counts_every_row_and_lists_what_the_command_decided(july, write_table):
    rows = [f"{ADA_JUNE};0,96", "Zinsen;0,07", "Kopie;0,08", "Strom;0,50", "Ben Kern;0,40"]
    path = write_table("a.csv", *rows, "Spende;5,00", "Miete;-9,00", "Abschluss;0,00")
    decisions = [ADA_JUNE, BEN_JUNE], ["a.csv:3"], {"a.csv:5": ADA_JULY}
    draft = draft_booking(july, [path], TODAY, *decisions, duplicates=["a.csv:4"])
    assert (draft.has_news, entries_of(july)) == (True, {})
    report = book(july, [path], key_of(july), TODAY, *decisions, duplicates=["a.csv:4"])
    assert report == draft.preview()
    states = [State.BOOKED, State.IGNORED, State.DUPLICATE, State.BOOKED, State.BOOKED]
    assert summarize(report) == (
        {"booked": 3, "ignored": 1, "known": 1, "unmatched": 2, "no_transaction": 1},
        [(entry_id, None, state) for entry_id, state in enumerate(states, 1)],
        [6, 7],
        [1, 2, 3, 4, 5, 6, 7],
    )
    assert (report.kept, [item.name for item in report.statements]) == ((ADA_JUNE,), ["a.csv"])
    assert list_unmatched(july) == report.unmatched
    assert not draft_booking(july, [path], TODAY).has_news

    # A statement's report leaves out the questions about other statements.
    later = write_table("b.csv", "Spende;5,00", "Porto;-1,00")
    report = draft_booking(july, [later], TODAY).preview()
    assert (*summarize(report), report.kept) == ({"unmatched": 2}, [], [8, 9], [8, 9], ())
    report = draft_booking(july, [], TODAY, ignored=["E6"], paid={"E4": BEN_JULY}).preview()
    moved = [(4, State.BOOKED, State.BOOKED), (6, State.UNMATCHED, State.IGNORED)]
    assert summarize(report) == ({}, moved, [7], [])
    # Without its file, an entry is not taken for an invoice that nothing suggests.
    question = reject(draft_booking, july, [], TODAY, [BEN_JULY])
    assert question == (BEN_JULY, {"entry": "E6", "reference": BEN_JULY})


def test_a_stored_entry_is_matched_again_only_with_its_file(july, write_table):
    books = Reconciliation(july)
    path = write_table("a.csv", f"{ADA_JUNE};0,96")
    books.read(draft_booking(july, [path], TODAY).statements[0].rows)
    books.commit(key_of(july))
    assert list_bookings(draft_booking(july, [], TODAY).books) == [(State.UNMATCHED, {})]
    assert list_bookings(draft_booking(july, [path], TODAY).books) == [
        (State.BOOKED, {ADA_JUNE: 96})
    ]


def test_an_entry_with_a_decision_is_not_matched_or_chosen_otherwise(shared_july, write_table):
    path = write_table("a.csv", "Retour;-0,01", "Strom;0,01", "Energie;0,30")
    paid = {"a.csv:2": ADA_JUNE, "a.csv:3": ADA_JUNE}
    draft = draft_booking(shared_july, [path], TODAY, [BEN_JUNE], paid=paid)
    parts = [parts for _, parts in list_bookings(draft.books)]
    assert parts == [{ADA_JUNE: -1}, {ADA_JUNE: 1}, {BEN_JUNE: 30}]


def test_only_entries_with_two_decisions_are_rejected(shared_july, write_table):
    path = write_table("a.csv", "Zinsen;0,07", "Spende;5,00")
    with pytest.raises(InputError) as error:
        draft_booking(
            shared_july, [path], TODAY, ignored=["a.csv:2", "a.csv:3", "a.csv:3"], duplicates=["E1"]
        )
    assert [problem.where for problem in error.value.problems] == ["a.csv:2", "E1"]


def test_a_row_of_tomorrow_is_rejected_in_the_date_order_that_was_given(july, write_table):
    path, today = write_table("a.csv", "Zinsen;0,07", day="08/09/2026"), date(2026, 9, 7)
    problem = reject(book, july, [path], key_of(july), today, date_order="dmy")
    assert problem == ("a.csv:2", {"day": date(2026, 9, 8)})
    book(july, [path], key_of(july), today, date_order="mdy")
    assert entries_of(july)[1].row.day == date(2026, 8, 9)


def test_new_balances_are_news_and_another_account_is_rejected(july, write_table, tmp_path):
    book(july, [write_table("a.csv", "Spende;5,00")], key_of(july), TODAY)
    path = write_camt(tmp_path / "a.xml", july.settings.sender.iban, (5, "Spende"))
    draft = draft_booking(july, [path], TODAY)
    assert (draft.has_news, draft.books.entries) == (True, entries_of(july))
    draft.commit(key_of(july))
    assert not draft_booking(july, [path], TODAY).has_news
    _, parameters = reject(draft_booking, july, [write_camt(path, ADA_IBAN)], TODAY)
    assert parameters["account"] == ADA_IBAN


def test_a_question_offers_open_items_and_batches_or_the_similar_entry(shared_july):
    books = Reconciliation(shared_july, [JUNE_DEBITS])
    original = add(books, State.IGNORED, row(-5))
    double = add(books, State.POSSIBLE_DUPLICATE, row(-5), similar_id=1)
    total = add(books, State.UNDONE, row(192, "Ben Kern"), similar_id=1)
    questions = list_questions(books, [1, 2, 3])
    assert questions[0] == Question(double, (), (), original)
    assert questions[1]._replace(candidates=(), guesses=()) == Question(
        total, (), (JUNE_DEBITS,), None
    )
    assert {item.reference for item in questions[1].candidates} == {BEN_JUNE, BEN_JULY}


def test_a_write_off_takes_what_is_open_and_undoing_returns_the_earlier_entries(july):
    key = key_of(july)
    store_payments(july, (ADA_JUNE, 96), (BEN_JUNE, 90))
    entries = write_off(july, [ADA_JUNE, "2026-0003", BEN_JUNE, SUN_JUNE], key, TODAY)
    assert entries == [
        Entry(
            number, State.WRITE_OFF, Payment(BankRow(TODAY, cents, WRITTEN_OFF), ((name, cents),))
        )
        for number, name, cents in ((3, BEN_JUNE, 6), (4, SUN_JUNE, -160))
    ]
    before = entries_of(july)
    assert reject(undo, july, ["E1", "E5"], key, TODAY) == ("E5", {})
    assert undo(july, ["E1", "E3", "E1", "E3"], key, TODAY) == [before[1], before[3]]
    states = [entry.state for entry in entries_of(july).values()]
    assert states == [State.UNDONE, State.BOOKED, State.VOID, State.WRITE_OFF]


def test_only_a_remainder_of_a_cancelled_invoice_and_nothing_at_the_bank_is_written_off(
    june, monkeypatch
):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    store_payments(june, (ADA_JUNE, 100), (BEN_JUNE, 101), (SUN_JUNE, -100))
    for reference in (ADA_JUNE, BEN_JUNE):
        cancel(june, reference, key_of(june), date(2026, 7, 18))
    run = Run(june, 7, 20)
    books = Reconciliation(june)
    assert [item.open_cents for item in list_write_offs(books, [ADA_JUNE])] == [-100]
    assert reject(list_write_offs, books, ["2026-0003"]) == ("2026-0003", {"period": "2026-06"})
    assert reject(list_write_offs, books, ["2026-0002"]) == (
        "2026-0002",
        {"day": date(2026, 7, 20)},
    )
    assert [cents for cents, _, _ in run.entries("payout")] == [-60]


def test_refunds_from_one_cent_are_confirmed_all_or_none(july):
    def read_refunds():
        with read_database(july.folder) as db:
            return select_refunds(db)

    store_payments(july, (ADA_JUNE, 193))
    assert reject(confirm_refunds, july, [ADA_JUNE, "2026-0003"]) == ("2026-0003", {})
    assert read_refunds() == {}
    (item,) = confirm_refunds(july, ["2026-0001"])
    assert (item.reference, item.open_cents, read_refunds()) == (ADA_JUNE, -1, {ADA_JUNE: 1})


def test_the_ledger_gets_each_change_once_with_the_way_it_was_paid(july, monkeypatch):
    write, tasks, key = Office.write, [], key_of(july)

    def record(office, new_tasks, *arguments):
        tasks.extend(new_tasks)
        write(office, new_tasks, *arguments)

    monkeypatch.setattr(Office, "write", record)
    store_payments(july, (ADA_JUNE, 50), (SUN_JUNE, -160))
    record_cash_payment(july, ADA_JUNE, 40, TODAY, "", key)
    write_off(july, [ADA_JUNE], key, TODAY)
    undo(july, ["E2"], key, TODAY)
    with write_database(july.folder) as db:
        post_opening_balance(db, "m3", 700, TODAY)
    for _ in range(2):
        update_ledger_balances(july, key)
    assert [
        (task.kind, task.payload.amount_nano, task.payload.reference.split(",")[0])
        for task in tasks
    ] == [
        (Kind.DEPOSIT, 50 * NANO_PER_CENT, BY_BANK),
        (Kind.PAYOUT, 160 * NANO_PER_CENT, BY_BANK),
        (Kind.DEPOSIT, 40 * NANO_PER_CENT, IN_CASH),
        (Kind.DEPOSIT, 6 * NANO_PER_CENT, WRITTEN_OFF),
        (Kind.DEPOSIT, 160 * NANO_PER_CENT, BY_BANK),
        (Kind.PAYOUT, 700 * NANO_PER_CENT, OPENING_BALANCE),
    ]


def test_an_opening_balance_is_due_at_once_and_only_a_debt_is_carried_forward(june):
    day = date(2026, 5, 31)
    with write_database(june.folder) as db:
        for member, cents in (("m1", 1), ("m2", -250), ("m3", 5), ("m3", -5)):
            post_opening_balance(db, member, cents, day)
    items = [item for item in account_items(june) if item.balance_type == "opening_balance"]
    assert [(item.member.name, item.owed_cents, item.due) for item in items] == [
        ("Ada Moser", 1, day),
        ("Sun GmbH", -250, day),
        ("Ben Kern", 0, day),
    ]
    assert [due.item for due in dues(june) if due.carried_from] == items[:1]
    assert Reconciliation(june).find_reference("opening-m2") == items[1].reference
