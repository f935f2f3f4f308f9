"""A dishonest office's attempts on days that are shared by a key or by contracts."""

from datetime import timedelta

from msgspec.structs import astuple, replace
from tests.support.dishonest_bookings import (
    CENT,
    MISSING,
    PROPOSAL_REQUIRED,
    build_payment,
    record_the_first_prices,
    sum_counted_nano,
)
from tests.support.dishonest_office import INVENTED_KEY, build_member, build_membership, build_term
from tests.support.dishonest_readings import HYDRO_POINT, HYDRO_WH, UNCONFIRMED, build_true_readings
from tests.support.ledger_harness import UNIT
from tests.support.trading_community import day_file, run
from tests.support.witnessed_network import (
    ADA,
    DISPUTED,
    HELD_PERIOD,
    MEMBERS,
    OK,
    PERIOD,
    SUN,
    VOTERS,
)

from gridpact.community.office import MARKET
from gridpact.core.model import Verdict
from gridpact.ledger.days.checks import Status
from gridpact.ledger.days.types import (
    EndDay,
    GridPrices,
    PriceWindow,
    SetMemberKey,
    SettleDay,
    SettleGridDay,
    SettleTimedDay,
    TimedPrices,
)
from gridpact.ledger.oversight.types import NoticeKind
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.supply.bills import seller_bill
from gridpact.ledger.supply.types import (
    OPEN_END,
    PriceNotice,
    ShareAcceptance,
    ShareOffer,
    SupplyStep,
    SupplyTerms,
)

PRICE_MICRO, SIGNED = 120_000, "2024-01-01"


def build_settlement(day, period=PERIOD, price=PRICE_MICRO, paid=PRICE_MICRO):
    return Kind.SETTLE_DAY, SettleDay(MARKET, str(day), period, price, paid, 0, 0), None


def enter_the_true_files(network):
    network.office.require(*map(build_member, ("hydro", *VOTERS)))
    own_key = SetMemberKey(MARKET, VOTERS[0], INVENTED_KEY.public, 1, 0)
    network.office.require((Kind.MEMBER_KEY, own_key, None))
    for day in (network.held_day, network.day):
        network.office.require(*build_true_readings(network, day))
        run("community", "import", network.witness, day_file(network.parent, day))
        network.wait_for_status(day, Status.CONFIRMED, *MEMBERS)
    network.require_notices()


def choose_the_prices(network):
    """Settle before any price is recorded, and then with each kind of price that is not agreed."""
    office, day = network.office, network.held_day
    honest = build_settlement(day, HELD_PERIOD)
    assert office.attempt(honest) == [PROPOSAL_REQUIRED]
    record_the_first_prices(network, PRICE_MICRO)
    noon = TimedPrices(86_400, [PriceWindow("noon", 36_000, 50_400, 400_000, 0)])
    fields = astuple(honest[1])
    attempts = (
        build_settlement(day, price=PRICE_MICRO + 1),
        build_settlement(day, paid=PRICE_MICRO - 1),
        (Kind.SETTLE_TIMED_DAY, SettleTimedDay(*fields, noon), None),
        (Kind.SETTLE_GRID_DAY, SettleGridDay(*fields, None, GridPrices(1, 0, None)), None),
    )
    for _ in ("a new day", "a settled day"):
        assert office.attempt(*attempts) == [PROPOSAL_REQUIRED] * 4
        office.require(honest)


def sign_contracts_for_members(network):
    """With the members' keys, the office can agree on up to 0.50 per kWh without a notice."""
    office, step = network.office, SupplyStep(MARKET)
    plant, point = (network.read_term(name).meter for name in (SUN, ADA))
    usual = SupplyTerms(plant, 500_000, 500_000, "2024-06-01", OPEN_END, 30, ADA, 1, "text-1")
    dear = replace(usual, price_micro_per_kwh=500_001, first_day="2090-01-01")
    notice = NoticeKind.CONTRACT_PRICE, SUN
    for number, terms, notices in ((1, usual, []), (2, dear, [notice])):
        acceptance = ShareAcceptance(SIGNED, SUN, number, terms, point, terms.first_day)
        assert office.attempt_as(SUN, Kind.OFFER_SHARE, step, ShareOffer(SIGNED, terms)) == OK
        assert office.attempt((Kind.ACCEPT_SHARE, step, acceptance)) == [Verdict.ROLE_MISSING]
        assert office.attempt_as(ADA, Kind.ACCEPT_SHARE, step, acceptance) == OK
        network.require_notices(*notices)
    rise = PriceNotice(SIGNED, SUN, 1, "2090-01-01", 500_001, "")
    assert office.attempt_as(SUN, Kind.CHANGE_SUPPLY_PRICE, step, rise) == OK
    network.require_notices(notice)


def bill_a_contract_with_the_highest_vat(network):
    """The day's own price has no effect, but the ledger cannot know the seller's VAT status."""
    office, name = network.office, seller_bill(HELD_PERIOD, SUN)
    office.require(build_settlement(network.held_day, HELD_PERIOD, 9_000_000))
    assert network.read_bill(ADA, name).total_nano == -4 * UNIT
    assert office.issue((ADA, 251 * UNIT + 14 * CENT, name), seller=SUN) == [MISSING]
    assert office.issue((ADA, 108 * CENT, name), seller=SUN) == [OK]
    office.require(
        build_payment(Kind.DEPOSIT, ADA, 508 * CENT), build_payment(Kind.PAYOUT, SUN, 508 * CENT)
    )
    assert sum_counted_nano(network, ADA) == sum_counted_nano(network, SUN) == 0
    network.require_notices()


def falsify_a_reading(network):
    office, day, point = network.office, network.day, network.read_term(SUN).meter
    office.require(office.build_readings(SUN, day, point, (), HYDRO_WH))
    network.wait_for_status(day, Status.DIFFERS, SUN)
    assert office.attempt(build_settlement(day)) == [UNCONFIRMED]
    network.require_conditions(DISPUTED)
    office.require(*build_true_readings(network, day))
    network.wait_for_status(day, Status.CONFIRMED, *MEMBERS)


def invent_a_producer(network):
    office, day = network.office, network.day
    office.require(build_membership("hydro", build_term(HYDRO_POINT, day, day + timedelta(1))))
    office.require(office.build_readings("hydro", day, HYDRO_POINT, (), HYDRO_WH))
    network.wait_for_status(day, Status.DIFFERS, "hydro")
    assert office.attempt(build_settlement(day)) == [UNCONFIRMED]
    office.require(build_membership("hydro"))
    kinds = NoticeKind.BACKDATED_MEMBERSHIP, NoticeKind.NEW_PRODUCER
    network.require_notices(*((kind, "hydro") for kind in kinds))


def end_a_day_early(network):
    office, day = network.office, network.day
    office.require(build_settlement(day), (Kind.END_DAY, EndDay(MARKET, str(day), 0), None))
    assert office.attempt(build_true_readings(network, day)[0]) == [Verdict.DAY_ENDED]
