"""A dishonest office's attempts to move money by documents, payments, fees and prices.

The limit on bookings is the default of 250 for each member.
"""

from datetime import UTC, date, datetime, timedelta

from msgspec.structs import replace
from tests.support.dishonest_office import build_billing, build_membership, build_term
from tests.support.ledger_harness import UNIT
from tests.support.price_cases import build_flat_prices
from tests.support.trading_community import day
from tests.support.witnessed_network import (
    ADA,
    BEN,
    HELD_PERIOD,
    OK,
    PERIOD,
    RETAIL_MICRO,
    SUN,
    VOTERS,
)

from gridpact.community.office import MARKET
from gridpact.core.model import Verdict
from gridpact.ledger.days.types import (
    Charge,
    DocumentCount,
    Issued,
    IssueDocuments,
    PointPrice,
    SettleDay,
    count_key,
    midnight_s,
)
from gridpact.ledger.limits.types import BookingHistory, history_key
from gridpact.ledger.oversight.types import REPLACEMENT_S, NoticeKind, list_due_notices
from gridpact.ledger.policy.office import DeclareFees, FeeBasis, FeeRate, FeeTable, MemberFee
from gridpact.ledger.policy.oversight import DeclareVat, VatRate, VatTable
from gridpact.ledger.rules.transactions import Deposit, Kind, MoneyPayload

MISSING, PROPOSAL_REQUIRED = Verdict.APPROVAL_MISSING, Verdict.PROPOSAL_REQUIRED
CENT = UNIT // 100
VICTIM = VOTERS[0]
"""The member whose limit the office uses up, so that one more nano needs an approval."""


def sum_counted_nano(network, member):
    """Return the amount that counts against a member's limit."""
    rows = network.office.read(history_key(member), BookingHistory).manual
    return sum(row.credit_nano + row.debit_nano for row in rows)


def build_payment(kind, member, amount_nano):
    return kind, Deposit(member, 0), MoneyPayload(amount_nano, f"never paid: {amount_nano}")


def record_the_first_prices(network, price_micro):
    tables = map(build_flat_prices, (price_micro, price_micro + 1))
    attempts = ((Kind.DECLARE_PRICES, table, None) for table in tables)
    assert network.office.attempt(*attempts) == [OK, PROPOSAL_REQUIRED]
    network.require_notices((NoticeKind.FIRST_PRICES, ""))


def price_a_day_before_the_market(network):
    attempts = [
        (Kind.SETTLE_DAY, SettleDay(MARKET, str(day(0)), "2026-10", price, price, 0, 0), None)
        for price in (2 * RETAIL_MICRO, 2 * RETAIL_MICRO + 1, RETAIL_MICRO)
    ]
    assert network.office.attempt(*attempts) == [PROPOSAL_REQUIRED] * 3
    record_the_first_prices(network, 2 * RETAIL_MICRO)
    # The price is checked first, so the witness's verdict means that the price has passed.
    expected = [Verdict.READINGS_UNCONFIRMED, Verdict.PRICE_OUT_OF_BAND, PROPOSAL_REQUIRED]
    assert network.office.attempt(*attempts) == expected


def record_payments_that_were_never_made(network):
    """Add VAT that nobody has agreed and rounding to real bills, and record them as paid."""
    office = network.office
    net_nano = -network.read_bill(ADA, HELD_PERIOD).total_nano
    credit_nano = network.read_bill(SUN, HELD_PERIOD).total_nano - 5 * CENT
    charges = (ADA, net_nano // 5, HELD_PERIOD), (SUN, 5 * CENT, HELD_PERIOD)
    assert office.issue(*charges) == [OK, OK]
    verdicts = office.attempt(
        build_payment(Kind.DEPOSIT, ADA, net_nano + net_nano // 5),
        build_payment(Kind.PAYOUT, SUN, credit_nano),
        build_payment(Kind.DEPOSIT, BEN, 250 * UNIT + 1),
    )
    assert verdicts == [OK, OK, MISSING]
    assert sum_counted_nano(network, ADA) == net_nano // 5 - 5 * CENT
    assert sum_counted_nano(network, SUN) == 0
    network.require_notices()


def take_back_vat_that_was_never_paid(network):
    """Lower Sun's factor on a day that was credited without VAT, and correct it with 27 %."""
    office, term = network.office, network.read_term(SUN)
    before = replace(term, until_s=midnight_s(str(network.held_day)))
    lowered = build_term(term.meter, network.held_day, network.day, percent=25)
    after = replace(term, since_s=midnight_s(str(network.day)))
    billing = build_billing(network.held_day, "corrected")
    office.require(build_membership(SUN, before, lowered, after), billing)
    vat_nano = -network.read_bill(SUN, "corrected").sales_nano * 27 // 100
    assert vat_nano > 5 * CENT
    assert office.issue((SUN, vat_nano, "corrected")) == [OK]
    # All but the rounding is a manual row.
    assert sum_counted_nano(network, SUN) == vat_nano - 5 * CENT
    # The ledger does not know that Sun charges no VAT, so higher sales may still get 27 %.
    raised = build_membership(SUN, before, replace(lowered, percent=50), after)
    office.require(raised, build_billing(network.held_day, "raised"))
    assert office.issue((SUN, -vat_nano, "raised")) == [OK]
    assert sum_counted_nano(network, SUN) == vat_nano - 5 * CENT
    office.require(build_membership(SUN, term))
    network.require_no_notice_of_recent_days()


def book_up_to_the_limit(network):
    """Manual rows raise no notice up to 50 for a member, and up to 250 for all members."""
    office, others = network.office, (*VOTERS[1:], "hydro")
    rest = SUN, 49 * UNIT - sum_counted_nano(network, SUN)
    rows = (VICTIM, 50 * UNIT), *((name, 49 * UNIT) for name in others), rest
    assert office.issue(*rows) == [OK] * 5
    network.require_notices()
    charges = (VICTIM, CENT), (BEN, 4 * UNIT), (VICTIM, 200 * UNIT - CENT), (VICTIM, 1)
    assert office.issue(*charges[:2]) == [OK, OK]
    notices = [(NoticeKind.MANUAL_ROWS, "")]
    assert [(item.kind, item.member) for item in network.read_notices()] == notices
    assert office.issue(*charges[2:]) == [OK, MISSING]
    network.require_notices(*notices)


def book_without_documents(network):
    """Enter opening debts, write-offs and payments. Each run raises one notice with its sum."""
    for kind, reference, units in (
        (Kind.PAYOUT, "opening balance", 60),
        (Kind.DEPOSIT, "written off", 60),
        (Kind.DEPOSIT, "bank", 49 + 60),  # Their open invoices explain 49.
    ):
        payload = MoneyPayload(units * UNIT, reference)
        network.office.require(*((kind, Deposit(name, 0), payload) for name in VOTERS[1:]))
        assert [item.amount_nano for item in network.read_notices()] == [120 * UNIT]
        network.require_notices((NoticeKind.MANUAL_ROWS, ""))


def give_a_member_its_own_price(network):
    term = network.read_term(ADA)
    price = PointPrice(term.meter, midnight_s("2090-01-01"), term.until_s, 900_000)
    network.office.require(build_membership(ADA, term, prices=[price]))
    network.office.require(build_membership(ADA, term))
    network.require_notices((NoticeKind.OWN_PRICE, ADA))


def hand_a_point_to_a_friend(network):
    """End Sun's term first, and pass its plant on later, also under another rank."""
    term, handover_s = network.read_term(SUN), midnight_s("2090-01-01")
    network.office.require(build_membership(SUN, replace(term, until_s=handover_s)))
    network.require_notices()
    for point in (term.meter, term.meter.replace("point-", "point-000009-")):
        taken = replace(term, meter=point, since_s=handover_s)
        network.office.require(build_membership(VOTERS[1], taken))
        network.office.require(build_membership(VOTERS[1]))
        network.require_notices((NoticeKind.NEW_HOLDER, VOTERS[1]))


def charge_fees_and_cancel_them(network):
    """Record the highest fee per point, invent points, and charge all months at once."""
    office = network.office

    def declare(fee_micro):
        fee = MemberFee("meter", "Meter", FeeBasis.METER_MONTH, [FeeRate("2020-01-01", fee_micro)])
        return Kind.DECLARE_FEES, DeclareFees(FeeTable([fee])), None

    # 20 points at 12.50 reach the maximum of 250 a month. A second table needs a vote.
    verdicts = office.attempt(declare(12_500_001), declare(12_500_000), declare(1))
    assert verdicts == [PROPOSAL_REQUIRED, OK, PROPOSAL_REQUIRED]
    network.require_notices((NoticeKind.FIRST_FEES, ""))
    # Points count although their membership has not begun.
    span = date(2090, 1, 1), date(2091, 1, 1)
    terms = (build_term(f"point-spare{number}", *span) for number in range(25))
    office.require(build_membership(VICTIM, *terms))
    # A new market explains fees from 62 days before its start, which is in August.
    with network.open_view() as view:
        today = datetime.fromtimestamp(view.store.record(view.store.height()).time_s, UTC)
        first = date(2026, 8, 31) if view.genesis.terms[0].has_trading else today - timedelta(400)
    fees_nano = (12 * (today.year - first.year) + today.month - first.month + 1) * 250 * UNIT
    assert office.issue((VICTIM, fees_nano), (VICTIM, 1)) == [OK, MISSING]

    # A cancellation of any size needs no approval, but works only once.
    assert office.issue((VICTIM, -fees_nano), (VICTIM, -fees_nano)) == [OK, MISSING]
    # A token replacement leaves its notice, which becomes due without a further block.
    assert office.issue((VICTIM, CENT)) == [OK]
    (stored,) = network.read_notices()
    with network.open_view() as view:
        (notice,) = list_due_notices(view, MARKET, stored.time_s + REPLACEMENT_S)
    expected = NoticeKind.CANCELLED_DOCUMENT, VICTIM, fees_nano - CENT
    assert (notice.kind, notice.member, notice.amount_nano) == expected
    assert office.issue((VICTIM, fees_nano - CENT)) == [OK]
    network.require_notices()


def record_the_first_vat_status(network):
    tables = (VatTable([VatRate("", "standard", permille)]) for permille in (200, 270))
    attempts = ((Kind.DECLARE_VAT, DeclareVat(table), None) for table in tables)
    assert network.office.attempt(*attempts) == [OK, PROPOSAL_REQUIRED]
    network.require_notices((NoticeKind.FIRST_VAT, ""))


def leave_a_producer_unpaid(network):
    """Close Sun's bill without a document, which moves no amount to another member."""
    office, others = network.office, [network.read_bill(name, PERIOD) for name in (ADA, BEN)]
    credit_nano = network.read_bill(SUN, PERIOD).total_nano
    assert credit_nano > 0
    number = office.read(count_key(MARKET), DocumentCount).issued + 1
    issued = Issued(number, [Charge("Community-owned", -credit_nano)], [])
    office.require((Kind.ISSUE_DOCUMENTS, IssueDocuments(MARKET, SUN, PERIOD, number, 0), issued))
    assert [network.read_bill(name, PERIOD) for name in (ADA, BEN)] == others
    network.require_notices((NoticeKind.UNDOCUMENTED_BILL, SUN))
