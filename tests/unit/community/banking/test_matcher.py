"""The matcher's evidence, allocations and suggestions, at their limits."""

from dataclasses import replace
from datetime import date

import pytest
from tests.unit.community.banking.books import COMMUNITY, IBANS, document, member

from gridpact.community.banking.items import BankRow, Batch, BatchItem, Payment, open_items
from gridpact.community.banking.matching import Evidence, Matcher, Similarity, StoredItems

DAY = date(2026, 6, 15)
OLD, NEW, OTHER, CREDIT = "R-102", "R-101", "R-201", "G-301"
DOCUMENTS = [
    document(NEW, member(1), 2000, due=date(2026, 7, 15)),
    document(OLD, member(1), 1000),
    document(OTHER, member(2), 1000),
    document(CREDIT, member(3), 5000, kind="self_billed"),
]
DEBITS = Batch("B-ONE", DAY, (BatchItem(OLD, 1000, "M-1"), BatchItem(OTHER, 1000, "M-2")))


def row(cents, text="", **fields):
    return BankRow(DAY, cents, text, **fields)


def pay(reference, cents, **fields):
    return Payment(row(cents, **fields), ((reference, cents),))


def make_matcher(*payments, batches=()):
    return Matcher(DOCUMENTS, payments, batches)


def accept_all(_):
    return True


def get_parts(payment):
    return payment and dict(payment.parts)


@pytest.mark.parametrize(
    ("paid", "bank_row", "parts", "facts"),
    [
        ([], row(1000, f"{OLD} {IBANS[0]}"), {OLD: 1000}, "reference iban amount"),
        ([], row(1, f"{OLD} {IBANS[1]}"), {OLD: 1}, "reference contradicted"),
        ([], row(3000, f"{OLD} {NEW}"), {OLD: 1000, NEW: 2000}, "reference amount"),
        ([], row(2999, f"{OLD} {NEW}"), None, ""),
        ([], row(2000, IBANS[0]), {NEW: 2000}, "iban amount"),
        ([], row(3000, IBANS[0]), {OLD: 1000, NEW: 2000}, "iban amount"),
        ([], row(1000, f"{IBANS[0]} {IBANS[1]}"), None, ""),
        ([], row(950, OLD, charge_cents=-50), {OLD: 1000}, "reference amount"),
        ([], row(-1000, OLD), None, ""),
        ([], row(-4000, CREDIT), {CREDIT: -4000}, "reference"),
        ([], row(-5001, CREDIT), {CREDIT: -5001}, "reference contradicted"),
        ([], row(5000, CREDIT), None, ""),
        ([], row(5000, CREDIT, reason="AC04"), {CREDIT: 5000}, "reference"),
        ([pay(CREDIT, -5000)], row(5000, CREDIT), {CREDIT: 5000}, "reference amount"),
        ([pay(CREDIT, -1000)], row(4000, CREDIT), None, ""),
        ([pay(OLD, 400)], row(600, OLD), {OLD: 600}, "reference amount"),
        ([pay(OLD, 400)], row(1000, OLD), {OLD: 1000}, "reference amount"),
        ([pay(OLD, 1000)], row(-300, OLD), {OLD: -300}, "reference"),
        ([pay(OLD, 1000)], row(-2500, OLD), {OLD: -1000}, "reference"),
        ([pay(OLD, 1000)], row(-2501, OLD), {OLD: -1000}, "reference contradicted"),
        ([pay(OLD, 1000)], row(-2500, OLD, reason="AM04"), {OLD: -1000}, "reference amount"),
        (
            [pay(OLD, 1000)],
            row(-2501, OLD, reason="AM04"),
            {OLD: -1000},
            "reference contradicted",
        ),
        ([pay(OLD, 1000)], row(-1000, IBANS[0], reason="AM04"), {OLD: -1000}, "iban amount"),
        ([pay(OLD, 1000), pay(NEW, 1000)], row(-1000, IBANS[0], reason="AM04"), None, ""),
    ],
)
def test_the_evidence_for_a_booking(paid, bank_row, parts, facts):
    seen = []
    payment = make_matcher(*paid).match(bank_row, lambda evidence: not seen.append(evidence))
    assert get_parts(payment) == parts
    if parts:
        assert payment.row == bank_row
        assert seen == [Evidence(*(name in facts.split() for name in Evidence._fields))]


def test_an_ordered_refund_without_its_sign_is_no_further_payment():
    refund = Batch("B-TWO", DAY, (BatchItem(OLD, -500, IBANS[0]),))
    matcher = make_matcher(pay(OLD, 1500), batches=[refund])
    assert not matcher.match(row(500, f"{OLD} {IBANS[0]}"), lambda facts: not facts.contradicted)


def test_an_amount_alone_pays_the_invoice_that_is_due_first():
    matcher = make_matcher(pay(NEW, 1000))
    assert get_parts(matcher.match(row(1000, IBANS[0]), accept_all)) == {OLD: 1000}


def test_the_communitys_own_iban_names_no_member():
    ibans = [(COMMUNITY.iban, "m1"), ("XY12345", "m2")]
    matcher = Matcher(DOCUMENTS, (), (), StoredItems(open_items(DOCUMENTS), {}, ibans, ""))
    assert matcher.scanner.scan(row(1, f"{COMMUNITY.iban} XY12345")).members == {"m2"}


@pytest.mark.parametrize(
    ("cents", "targets", "parts"),
    [
        (2000, ["B-ONE"], {OLD: 1000, OTHER: 1000}),
        (1999, ["B-ONE"], None),
        (3000, [OLD, NEW], {OLD: 1000, NEW: 2000}),
        (3001, [OLD, NEW], None),
        (7, [OLD], {OLD: 7}),
        (-999, [OLD], {OLD: -999}),
        (-2500, [OLD], {OLD: -1000}),
        (-2501, [OLD], {OLD: -2501}),
    ],
)
def test_a_person_allocates_a_row(cents, targets, parts):
    assert get_parts(make_matcher(batches=[DEBITS]).allocate(row(cents), targets)) == parts


def test_a_batch_is_open_until_it_is_booked_and_again_after_a_reversal():
    matcher, total = make_matcher(batches=[DEBITS]), row(2000)
    payment = matcher.allocate(total, [OTHER, OLD])
    assert payment == Payment(total, ((OLD, 1000), (OTHER, 1000)), "B-ONE")
    matcher.book(payment)
    assert (matcher.list_open_batches(total), matcher.match(total, accept_all)) == ([], None)
    assert (matcher.items[OLD].open_cents, matcher.sum_returnable(OLD)) == (0, 1000)
    matcher.reverse(payment)
    assert matcher.list_open_batches(total) == [DEBITS]
    assert (matcher.items[OLD].open_cents, matcher.sum_returnable(OLD)) == (1000, 0)


@pytest.mark.parametrize(
    ("cents", "references", "parts"),
    [
        (1, [NEW, OLD], {OLD: 1}),
        (1001, [NEW, OLD], {OLD: 1000, NEW: 1}),
        (3500, [OLD, NEW], {OLD: 1000, NEW: 2500}),
        (0, [OLD, NEW], None),
        (100, [OLD, OTHER], None),
        (100, [OLD, "R-999"], None),
        (100, [CREDIT], None),
    ],
)
def test_a_payment_is_divided_oldest_first(cents, references, parts):
    payment = make_matcher().allocate_oldest_first(row(cents), references)
    assert payment == (parts and Payment(row(cents), tuple(parts.items())))


@pytest.mark.parametrize(("paid", "parts"), [(999, {OLD: 1, NEW: 4}), (1000, None)])
def test_only_unpaid_invoices_share_a_payment(paid, parts):
    matcher = make_matcher(pay(OLD, paid))
    assert get_parts(matcher.allocate_oldest_first(row(5), [OLD, NEW])) == parts


@pytest.mark.parametrize(
    ("paid", "returned", "cents"),
    [
        ([], pay(OLD, 1), 1),
        ([], pay(OLD, -1), None),
        ([], pay(CREDIT, -9000), -9000),
        ([], pay(CREDIT, -100, reason="AM04"), None),
        ([1], pay(OLD, -1), -1),
        ([1000], pay(OLD, -2500), -1000),
        ([1000], pay(OLD, -2501), None),
        ([400, 600], pay(OLD, -700), -700),
        ([400, 600], pay(OLD, -700, reason="AM04"), -600),
        ([400, 600], pay(OLD, -600, reason="AM04"), -600),
        ([400, 600], pay(OLD, -300, reason="AM04"), -300),
        ([400, 600], pay(OLD, -2100, reason="AM04"), -600),
        ([400, 600], pay(OLD, -2101, reason="AM04"), -1000),
        ([1, 999], pay(OLD, -5, reason="AM04"), -1),
        ([1000, -600], pay(OLD, -1000), -400),
        ([4000, -3000], pay(OLD, -4000), -4000),
        ([4000, -3000], pay(OLD, -4000, reason="AM04"), -4000),
    ],
)
def test_a_return_is_limited_to_the_payment_that_it_takes_back(paid, returned, cents):
    limited = make_matcher(*(pay(OLD, amount) for amount in paid)).limit_return(returned)
    ((reference, _),) = returned.parts
    assert limited == (cents and Payment(returned.row, ((reference, cents),)))


def test_batches_and_refunds_that_were_ordered_are_not_returns():
    matcher = make_matcher(batches=[Batch("B-TWO", DAY, (BatchItem(OLD, -70, ""),))])
    whole, several = replace(pay(NEW, -5), batch="B"), Payment(row(-2), ((OLD, -1), (NEW, -1)))
    for payment in (pay(OLD, -70), whole, several):
        assert matcher.limit_return(payment) == payment


@pytest.mark.parametrize(
    ("bank_row", "references"),
    [
        (row(1000), [OLD, OTHER]),
        (row(1000, "Lovelace"), [OTHER, OLD]),
        (row(1600, IBANS[0]), [NEW, OLD]),
        (row(1400, "Jörg"), [OLD, NEW]),
        (row(1000, f"{CREDIT} {IBANS[0]}"), [OLD, NEW, CREDIT]),
        (row(-1, "Jörg Huber"), [CREDIT]),
        (row(7), []),
    ],
)
def test_suggestions_are_ranked_by_evidence_and_then_by_amount(bank_row, references):
    assert [item.reference for item in make_matcher().suggest(bank_row)] == references


def test_suggestions_follow_the_bookings():
    matcher = make_matcher()
    assert matcher.suggest(row(600)) == ()
    matcher.book(pay(OLD, 400))
    assert matcher.suggest(row(600)) == (matcher.items[OLD],)


def test_reference_and_iban_weigh_more_than_amount_and_name():
    matcher = make_matcher()
    rows = row(1, OLD), row(1, IBANS[0]), row(1000), row(1, "Groß"), row(1, "Jörg Groß")
    assert [matcher.score(it, matcher.items[OLD]) for it in rows] == [4, 4, 2, 0.5, 1]
    assert matcher.compare(rows[0], matcher.items[OLD]) == Similarity(True, False, False, 0)
