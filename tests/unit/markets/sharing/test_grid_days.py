"""The ledger's bills for energy from and to the grid."""

import pytest
from msgspec.structs import replace
from tests.support.community_cases import (
    ALWAYS_S,
    DAY,
    EVENING,
    MARKET,
    METERING,
    Community,
    grid_day,
)
from tests.support.ledger_harness import OPERATOR
from tests.unit.ledger.rules.test_key_table import Consortium

from gridpact.community.creation import LIMITS
from gridpact.core.codec import encode
from gridpact.core.model import LineKind, Verdict
from gridpact.ledger.days.types import (
    WINDOWS_MAX,
    DayEnergy,
    GridPrices,
    MemberDay,
    Membership,
    Participation,
    PointEnergy,
    PointPrice,
    PriceWindow,
    ReportDay,
    SetMembership,
    TimedPrices,
    grid_prices_key,
    member_day_key,
)
from gridpact.ledger.rules.transactions import Barrier, Kind

BUYS, SELLS, IMPORTS, EXPORTS = (
    LineKind[name] for name in ("PURCHASE", "SALE", "GRID_IMPORT", "GRID_EXPORT")
)


@pytest.fixture
def chain():
    """Two intervals: 900 Wh for needs of 600 and 400, then 500 for 100 and 100."""
    chain = Community()
    chain.report()
    return chain


def settle(chain, body):
    chain.accept(chain.ask(Kind.SETTLE_GRID_DAY, body))
    chain.barrier()
    assert list(chain.events.values())[-1] == Verdict.ACCEPTED


def list_lines(chain, member):
    """Return the Wh by kind of line and price in cents."""
    lines = chain.value(member_day_key(member, MARKET, DAY), MemberDay).lines
    return {(line.kind, line.price_sum_micro_per_kwh // 20_000): line.energy_wh for line in lines}


def test_the_rest_of_each_interval_is_billed_and_a_plain_day_takes_it_back(chain):
    settle(chain, grid_day())
    assert list_lines(chain, "ann") == {(BUYS, 20): 640, (IMPORTS, 30): 60}
    assert list_lines(chain, "sun") == {(SELLS, 15): 1100, (EXPORTS, 5): 300}
    assert chain.total("ann") == -640 * 200_000 - 60 * 300_000
    assert chain.total("sun") == 1100 * 150_000 + 300 * 50_000
    assert chain.settle() == Verdict.ACCEPTED
    assert (chain.total("ann"), chain.total("sun")) == (-640 * 200_000, 1100 * 150_000)
    assert chain.entry(grid_prices_key(MARKET, DAY)) is None


def test_a_window_without_a_price_has_the_days_and_a_day_without_one_bills_nothing(chain):
    windows = [PriceWindow("low", 0, 43_200, 0, 90_000), replace(EVENING, paid_micro_per_kwh=0)]
    settle(chain, replace(grid_day(), grid=GridPrices(300_000, 0, TimedPrices(86_400, windows))))
    assert list_lines(chain, "ann") == {(BUYS, 20): 640, (IMPORTS, 30): 60}
    assert list_lines(chain, "sun") == {(SELLS, 15): 1100}


def test_only_the_participating_part_is_billed_and_never_at_a_points_own_price(chain):
    span = "ann.point", 0, ALWAYS_S
    terms = Membership([Participation(*span, 50, 1)], [], [PointPrice(*span, 180_000)])
    chain.accept(chain.ask(Kind.MEMBERSHIP, SetMembership(MARKET, "ann", 0), terms))
    chain.accept(chain.saw("sun", [], [350, 0], version=2))
    chain.barrier()
    settle(chain, grid_day())
    assert list_lines(chain, "ann") == {(BUYS, 18): 150, (IMPORTS, 30): 150 + 50}


def test_a_stated_allocation_above_the_reading_leaves_no_negative_rest(chain):
    energy = DayEnergy(2, [PointEnergy("ann.point", [600, 100], [], [601, 40], [], [])])
    chain.accept(chain.ask(Kind.DAY_ENERGY, ReportDay(MARKET, "ann", DAY, 2), energy, METERING))
    settle(chain, replace(grid_day(), stated=1))
    assert list_lines(chain, "ann") == {(BUYS, 20): 641, (IMPORTS, 30): 60}


def test_the_office_of_several_validators_cannot_add_grid_prices_to_a_shared_day():
    bench, day = Consortium(8), "2023-11-01"
    energy = DayEnergy(1, [PointEnergy("ann.point", [600], [], [], [], [])])
    bench.accept(bench.write(OPERATOR, Kind.DAY_ENERGY, ReportDay(MARKET, "ann", day, 1), energy))
    body = replace(grid_day(), day=day, period="2023-11")
    bench.accept(bench.write(OPERATOR, Kind.SETTLE_GRID_DAY, body))
    bench.accept(bench.write(OPERATOR, Kind.BARRIER, Barrier(bench.application.phase + 1)))
    assert list(bench.events.values())[-1] == Verdict.PRICE_OUT_OF_BAND


def test_rules_7_do_not_know_grid_days():
    chain = Community(rules=7)
    candidate = chain.candidate(*chain.ask(Kind.SETTLE_GRID_DAY, grid_day()))
    assert candidate.verdict == Verdict.UNKNOWN_KIND


def test_the_longest_transaction_fits_an_envelope():
    windows = [PriceWindow("w" * 32, 86_000, 86_400, 10**9, 10**9)] * WINDOWS_MAX
    body = grid_day(*windows, timed=TimedPrices(86_400, windows))
    assert len(encode(body)) + 300 < LIMITS.envelope_bytes
