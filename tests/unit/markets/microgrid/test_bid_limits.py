"""A microgrid's bid stays within the limits of its plant and its connection."""

from itertools import product

from msgspec.structs import replace
from tests.support.bargain_harness import RULES, bid_of, genesis_of
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    SLOT,
    UNIT,
    Bench,
    with_one_seat,
)
from tests.unit.ledger.rules.test_order_limits import BEYOND, RATING, rate

from gridpact.core.model import AccountMode, Side
from gridpact.ledger.rules.device_limits import rating_key
from gridpact.ledger.rules.grid_limits import (
    Cause,
    GridRules,
    Limit,
    MemberLimits,
    grid_rules_key,
    limits_key,
)
from gridpact.markets.microgrid.bid_limits import FirstPeriod, fit_period
from gridpact.markets.microgrid.settings import NO_STORAGE
from gridpact.node import SimulatedKeys


def open_microgrid():
    keys = SimulatedKeys(7)
    bench = Bench(with_one_seat(genesis_of(keys, RULES)), keys, 7)
    bench.join("sun", mode=AccountMode.POSTPAID, limit_nano=1_000 * UNIT)
    bench.open()
    return bench


def test_a_microgrid_bids_at_most_its_generation_and_battery():
    bench = open_microgrid()
    rate(bench, "sun")
    storage = replace(NO_STORAGE, energy_max_wh=250)
    bench.refuse(bench.microgrid("sun", bid_of([9_000], [0], [751], storage=storage)), BEYOND)
    bench.accept(bench.microgrid("sun", bid_of([9_000], [0], [750], storage=storage)))


def test_a_fitted_bid_keeps_the_connection_within_its_limits_under_any_dispatch():
    bench = open_microgrid()
    state = bench.application.state.draft(bench.application.phase)
    limits = [Limit(SLOT, SLOT + LENGTH_S, side, 2_000, Cause.LINE) for side in Side]
    state.put(grid_rules_key(MARKET), GridRules(1, 100, 100, 500))
    state.put(limits_key("sun", MARKET, DAY), MemberLimits(limits))
    state.put(rating_key("sun"), RATING)
    where = state, bench.genesis.markets[0], "sun", SLOT
    for energies in product((0, 300, 900, 3_000), repeat=4):
        load, renewable, storage, turbine = fitted = fit_period(*where, FirstPeriod(*energies))
        assert renewable + storage <= 1_000
        assert renewable + storage + min(turbine, load) - load <= 500
        assert load + storage - renewable <= 500
        assert fit_period(*where, fitted) == fitted
        if renewable < min(energies[1], 1_000):  # A member with a hidden surplus must not buy.
            assert renewable >= load + storage
    assert fit_period(*where, FirstPeriod(400, 600, 200, 0)) == (400, 600, 200, 0)
