"""The exact debits and payouts of the next files, and the reason for each that is left out."""

import hashlib
from dataclasses import replace
from datetime import UTC, date, datetime

import pytest
from lxml import etree
from tests.support.sepa_office import (
    ADA_IBAN,
    BEN_IBAN,
    NEW_IBAN,
    SUN_IBAN,
    Run,
    book_entries,
    close_month,
    configure,
    edit_members,
)
from tests.unit.community.payments.test_orders import TURKISH_IBAN, change_ada
from tests.unit.community.payments.test_reassignment import euros
from tests.unit.community.payments.test_reconciliation import (
    ADA_JULY,
    ADA_JUNE,
    BEN_JULY,
    BEN_JUNE,
    JUNE_DEBITS,
    SUN_JULY,
    SUN_JUNE,
    add,
    key_of,
    row,
    store_payments,
)

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.payments.bookings import confirm_refunds
from gridpact.community.banking import Batch, BatchItem, Payment
from gridpact.community.database.bank import State, import_payments
from gridpact.community.database.batches import delete_batches, insert_batch
from gridpact.community.database.connection import write_database
from gridpact.community.database.opening_balances import post_opening_balance
from gridpact.community.invoicing import Mandate
from gridpact.community.payments.orders import plan_files
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.write_offs import write_off

JUNE_DUE = date(2026, 7, 17)
NOW = datetime(2026, 8, 3, 9, tzinfo=UTC)


@pytest.fixture(autouse=True)
def no_pdfs(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")


def plan_after(office, sent, now=NOW, **options):
    """Plan the files while some batches are with the bank."""
    with write_database(office.folder) as db:
        for batch in sent:
            insert_batch(db, batch, "pending")
    files = plan_files(office, sent, now, **options)
    with write_database(office.folder) as db:
        delete_batches(db, sent)
    return files


def plan(office, *sent, now=NOW, **options):
    """Return the cents by end-to-end id, and the location and parameters of each problem."""
    files = (
        plan_after(office, sent, now, **options) if sent else plan_files(office, (), now, **options)
    )
    cents = {item.end_to_end_id: item.cents for batch in files.batches for item in batch.items}
    texts = [(p.where, p.message_source) for p in files.left_out]
    # The terminal's wording wraps the message to add a command.
    return cents, [(where, (text.browser_variant or text).parameters) for where, text in texts]


def read_debits(office, tag, *sent):
    root = etree.fromstring(plan_after(office, sent).collection)
    return [element.text for element in root.iterfind(f".//{{*}}{tag}")]


def test_batches_are_grouped_by_due_date_and_keep_their_ids_in_every_release(shared_july):
    def make_id(prefix, reference):
        digest = hashlib.sha256(shared_july.genesis_hash + reference.encode()).hexdigest()
        return f"{prefix}-{digest[:20]}"

    batches = plan_files(shared_july, (), NOW).batches
    assert [(b.id, b.day.day, [item.reference for item in b.items]) for b in batches] == [
        (make_id("CT", SUN_JUNE), 3, [SUN_JUNE]),
        (make_id("DD", ADA_JUNE), 10, [ADA_JUNE, BEN_JUNE]),
        (make_id("CT", SUN_JULY), 17, [SUN_JULY]),
        (make_id("DD", ADA_JULY), 17, [ADA_JULY, BEN_JULY]),
    ]


def test_early_debits_are_counted_by_day_and_no_payout_waits_for_its_day(shared_july):
    cents, problems = plan(shared_july, now=NOW.replace(month=7, day=2))
    assert cents == {SUN_JUNE: -160, SUN_JULY: -160}
    assert problems == [
        ("Due on 17\xa0July 2026", {"count": 2, "day": date(2026, 7, 3)}),
        ("Due on 17\xa0August 2026", {"count": 2, "day": date(2026, 8, 3)}),
    ]


def test_one_cent_more_than_the_invoice_stops_only_that_debit(june):
    with write_database(june.folder) as db:
        import_payments(db, [Payment(row(-1), ((ADA_JUNE, -1),))])
    assert plan(june) == ({SUN_JUNE: -160, BEN_JUNE: 96}, [(f"Ada Moser, {ADA_JUNE}", {})])


def test_members_share_a_mandate_reference_only_with_their_account(july):
    store_payments(july, (BEN_JUNE, 95))
    change_ada(july, mandate=Mandate("M-3", date(2026, 1, 10)))
    assert plan(july) == (
        {ADA_JUNE: 96, SUN_JUNE: -160, ADA_JULY: 96, SUN_JULY: -160},
        [(f"Ben Kern, {name}", {"reference": "M-3"}) for name in (BEN_JUNE, BEN_JULY)],
    )
    edit_members(july, (BEN_IBAN, ADA_IBAN))
    change_ada(july, mandate=Mandate("M-3", date(2026, 1, 10)))
    cents, problems = plan(july)
    assert (cents[BEN_JUNE], cents[BEN_JULY], problems) == (1, 96, [])


@pytest.mark.parametrize(
    ("route", "signed", "sequences"),
    [
        ("M-1", None, ["RCUR"]),
        ("M-0", None, ["FRST"]),
        ("M-0", date(2026, 1, 10), ["RCUR"]),
        ("M-0", date(2025, 1, 10), ["FRST"]),
    ],
)
def test_an_earlier_debit_belongs_to_a_mandate_by_its_signature_or_else_its_reference(
    july, route, signed, sequences
):
    ada = BatchItem(ADA_JUNE, 96, route, signed=signed)
    bens = [BatchItem(name, 96, "M-3") for name in (BEN_JUNE, BEN_JULY)]
    assert read_debits(july, "SeqTp", Batch("DD-1", JUNE_DUE, (ada, *bens))) == sequences


def test_a_use_before_gridpact_counts_from_the_signature_with_its_first_reference(june):
    store_payments(june, (BEN_JUNE, 96))
    signed = date(2026, 3, 2)
    for reference in ("M-7", "M-8"):
        change_ada(june, mandate=Mandate(reference, signed), mandate_last_used=signed)
    tags = ("SeqTp", "MndtId", "OrgnlMndtId", "OrgnlDbtrAcct")
    assert [read_debits(june, tag) for tag in tags] == [["RCUR"], ["M-8"], ["M-7"], []]
    change_ada(june, mandate_last_used=date(2026, 3, 1))
    assert [read_debits(june, tag) for tag in tags] == [["FRST"], ["M-8"], [], []]


def test_returned_payouts_and_refunds_are_not_repeated_even_on_their_due_date(june):
    store_payments(june, (ADA_JUNE, 100), (BEN_JUNE, 96))
    confirm_refunds(june, [ADA_JUNE])
    payouts = Run(june, 7, 3).entries("payout")
    assert payouts == [(-4, ADA_JUNE, ADA_IBAN), (-160, SUN_JUNE, SUN_IBAN)]
    book_entries(june, JUNE_DUE, payouts)
    book_entries(june, JUNE_DUE, payouts, "AC06")
    confirm_refunds(june, [ADA_JUNE])
    run = Run(june, 7, 20)
    assert (run.written, run.problems.count("(AC06)")) == ({}, 2)


def test_a_cancelled_document_is_reported_only_if_money_has_moved(june):
    for reference in (ADA_JUNE, BEN_JUNE):
        cancel(june, reference, key_of(june), date(2026, 7, 18))
    assert plan(june) == ({SUN_JUNE: -160}, [])
    sent = replace(JUNE_DEBITS, items=JUNE_DEBITS.items[1:])
    assert plan(june, sent) == (
        {SUN_JUNE: -160},
        [(f"Ben Kern, {BEN_JUNE}", {"period": "2026-06"})],
    )


def test_the_list_to_pay_by_hand_has_each_amount_holder_day_and_account(june):
    office = configure(june, iban=f'"{TURKISH_IBAN}"')
    store_payments(office, (ADA_JUNE, 100), (BEN_JUNE, 95))
    confirm_refunds(office, [ADA_JUNE])
    edit_members(office, (ADA_IBAN, NEW_IBAN), (SUN_IBAN, ""))
    change_ada(office, account_holder="Josef Brandl")
    files = plan_files(office, (), NOW)
    assert (files.collection, files.payout, files.batches) == (b"", b"", ())
    assert (files.left_out[0].where, "SEPA area" in files.left_out[0].message) == ("", True)
    ada, sun, ben = plan(office)[1][1:]
    transfer = {"amount": euros(4), "holder": "Josef Brandl", "day": JUNE_DUE, "iban": NEW_IBAN}
    assert ada == (f"Ada Moser, {ADA_JUNE}", transfer)
    assert (sun[1]["holder"], str(sun[1]["iban"])) == ("Sun GmbH", "unknown")
    assert ben == (f"Ben Kern, {BEN_JUNE}", {"amount": euros(1)})
    store_payments(office, (ADA_JUNE, -4), (SUN_JUNE, -160), (BEN_JUNE, 1))
    assert plan(office) == ({}, [])


def test_members_in_arrears_or_with_an_unmatched_entry_are_held_with_and_without_sepa(june):
    with write_database(june.folder) as db:
        post_opening_balance(db, "m2", 500, date(2026, 5, 31))
    write_off(june, ["opening-m2"], key_of(june), JUNE_DUE)
    close_month(june, 7)
    books = Reconciliation(june)
    add(books, State.UNMATCHED, row(5, iban=ADA_IBAN))
    books.commit(key_of(june))
    bens = {BEN_JUNE: 96, BEN_JULY: 96}
    assert plan(june)[0] == bens
    assert plan(june, with_held=True) == (bens | {ADA_JUNE: 96, ADA_JULY: 96, SUN_JULY: -160}, [])
    held = ["member_has_unmatched_entry"] * 2 + ["payout_held"]
    assert [problem.code for problem in plan_files(june, (), NOW).left_out] == held
    by_hand = plan_files(configure(june, iban=f'"{TURKISH_IBAN}"'), (), NOW).left_out
    assert [problem.code for problem in by_hand] == [""] * 3 + held


def test_payouts_wait_for_the_earliest_first_debit_that_has_no_outcome(july):
    def plan_payouts(*sent):
        cents, problems = plan(office, *sent)
        return [name for name in cents if cents[name] < 0], [values for _, values in problems]

    def send(reference, cents, route):
        return Batch(f"{reference}/{cents}", JUNE_DUE, (BatchItem(reference, cents, route),))

    office = configure(july, payout_after_collection="true")
    assert plan_payouts() == ([], [{"count": 2, "item": "Ada Moser, 2026-0001"}])
    store_payments(office, (ADA_JUNE, 96), (BEN_JUNE, 95), (ADA_JULY, 96))
    assert plan_payouts(send(BEN_JUNE, 1, "M-3")) == (
        [],
        [{"count": 2, "item": "Ben Kern, 2026-0003"}],
    )
    # Neither a second debit for June nor a payout at the bank is awaited.
    sent = [send(BEN_JUNE, 95, "M-3"), send(BEN_JUNE, 1, "M-3"), send(SUN_JUNE, -60, SUN_IBAN)]
    july_debit = [{"count": 1, "item": "Ben Kern, 2026-0006"}]
    assert plan_payouts(*sent) == ([f"{SUN_JUNE}-R2"], july_debit)
    assert plan_payouts(*sent, send(SUN_JULY, -160, SUN_IBAN)) == ([f"{SUN_JUNE}-R2"], [])
    store_payments(office, (BEN_JULY, 96))
    assert plan_payouts(*sent) == ([f"{SUN_JUNE}-R2", SUN_JULY], [])
