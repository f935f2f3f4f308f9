"""A member's own prices: their record, the remainder, and the end of their days."""

import pytest
from msgspec.structs import replace
from tests.support.ledger_harness import DAY, LENGTH_S, MARKET, SLOT, TARIFF, Bench
from tests.support.own_price_cases import (
    EVERY_DAY,
    PRICES,
    RUN,
    OwnPriceBench,
    send_own_prices,
)
from tests.support.real_market import NEXT_PERIOD, slot_start

from gridpact.core.model import Phase, Side, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.days.own_tariffs import allocated_key
from gridpact.ledger.days.types import EndDay
from gridpact.ledger.rules.kinds import Kind
from gridpact.ledger.rules.own_prices import (
    OwnPriceDay,
    SetOwnPrices,
    get_own_tariff,
    own_price_day_key,
    own_prices_key,
)
from gridpact.ledger.rules.time_of_day import Window
from gridpact.ledger.rules.transactions import CloseAccount
from gridpact.ledger.succession.carry_over import select_entries

MEMBERS = ("ada", "ben", "sun")
METERED = {"ada": [-1_000], "ben": [-1_000], "sun": [1_000]}
MIDDLE = 180_000
CHEAP = {"ada": (190_000,)}
"""Ada's supplier takes 19 cents, and the remainder costs 18 cents and a network fee of 2."""
CORRECTED = {"ada": [-3_000], "ben": [-1_000], "sun": [2_000]}


def list_shared_wh(bench):
    """Return the energy that each member has bought or sold in the remainder."""
    assert bench.bill_day() == Verdict.ACCEPTED
    return [
        sum(wh for part, (wh, _) in bench.summarize(name).items() if part.endswith("shared"))
        for name in MEMBERS
    ]


def read_retail(bench, member, start_s):
    state = bench.application.state.draft(0)
    return get_own_tariff(state, MARKET, member, start_s, TARIFF).retail_micro_per_kwh


@pytest.mark.parametrize(
    ("prices", "options", "shared_wh"),
    [
        ({"ada": (199_999,)}, {}, [0, 1_000, 1_000]),
        ({"ada": (200_000,)}, {}, [500, 500, 1_000]),
        ({"ada": (None, 250_000)}, {}, [500, 500, 1_000]),
        ({"sun": (None, MIDDLE + 1)}, {}, [0, 0, 0]),
        ({"sun": (10_000, MIDDLE)}, {}, [500, 500, 1_000]),
        (CHEAP, {"binds": 0}, [500, 500, 1_000]),
        (CHEAP, {"own_supplier": 0}, [500, 500, 1_000]),
    ],
)
def test_a_member_stays_out_only_if_its_binding_price_is_better(prices, options, shared_wh):
    bench = OwnPriceBench(*MEMBERS, prices=prices, **options)
    bench.deliver(METERED)
    assert list_shared_wh(bench) == shared_wh


def test_staying_out_moves_no_price_and_nobody_else_is_corrected():
    bench = OwnPriceBench(*MEMBERS, prices={"ada": (150_000,)})
    bench.accept(
        bench.order("ben", Side.BID, 100_000, 1_000), bench.order("sun", Side.OFFER, 100_000, 1_000)
    )
    bench.deliver({"ada": [-6_000], "ben": [-2_000], "sun": [4_000]})
    assert list_shared_wh(bench) == [0, 1_000, 1_000]
    price = (100_000 * 1_000 + MIDDLE * 3_000) // 4_000
    assert bench.summarize("ben")["purchase shared"] == (1_000, -1_000 * price)
    bench.import_file({"ada": [-7_000]})
    assert bench.bill_day(NEXT_PERIOD) == Verdict.ACCEPTED
    assert bench.list_lines("ben", NEXT_PERIOD) == []


def test_a_new_record_holds_only_for_slots_that_have_not_opened():
    bench = OwnPriceBench(*MEMBERS, prices=CHEAP)
    send_own_prices(bench, "ada", 290_000)
    send_own_prices(bench, "ben", 100_000)
    assert [read_retail(bench, name, SLOT) for name in MEMBERS] == [190_000, 300_000, 300_000]
    later_s = SLOT + SECONDS_PER_DAY
    assert [read_retail(bench, name, later_s) for name in MEMBERS] == [290_000, 100_000, 300_000]
    bench.deliver(METERED)
    send_own_prices(bench, "ada")
    assert bench.entry(own_prices_key("ada", MARKET)) is None
    bench.import_file(CORRECTED)
    assert list_shared_wh(bench) == [0, 1_000, 1_000]


def test_a_day_stores_one_run_for_each_change_of_price():
    clock_s = slot_start(2) % SECONDS_PER_DAY
    window = Window(clock_s, clock_s + 2 * LENGTH_S, *EVERY_DAY, 410_000, None, None)
    bench = OwnPriceBench(*MEMBERS, prices={"ada": (None, 50_000, [window])}, slots=5)
    retail = [read_retail(bench, "ada", slot_start(index)) for index in range(5)]
    assert retail == [300_000, 300_000, 410_000, 410_000, 300_000]
    assert len(bench.value(own_price_day_key("ada", MARKET, DAY), OwnPriceDay).runs) == 3


@pytest.mark.parametrize("last", [Phase.DELIVERED, Phase.SETTLED, Phase.FINAL])
def test_nobody_stays_out_of_an_allocation_until_it_is_withdrawn(last):
    bench = OwnPriceBench(*MEMBERS, prices=CHEAP)
    metered = {"ada": [-1_000], "ben": [-1_000], "sun": [2_000]}
    bench.deliver(metered, last=last)
    bench.import_file(metered, metered)  # It changes no energy.
    bench.advance(*(phase for phase in (Phase.METERED, Phase.SETTLED, Phase.FINAL) if phase > last))
    assert list_shared_wh(bench) == [1_000, 1_000, 2_000]
    assert bench.account("ada")[0] == -1_000 * MIDDLE
    bench.import_file(metered)
    assert list_shared_wh(bench) == [0, 1_000, 1_000]
    assert bench.account("ada")[0] == 0


def test_a_successor_with_another_market_gets_all_that_corrections_need():
    bench = OwnPriceBench(*MEMBERS, prices=CHEAP)
    bench.import_file(METERED, METERED)
    bench.deliver(METERED)
    entries = bench.application.state.entries
    carried, obstacles = select_entries(bench.genesis, entries, LEAVES, keeps_market=False)
    assert obstacles == []
    day_key = own_price_day_key("ada", MARKET, DAY)
    assert {own_prices_key("ada", MARKET), day_key, allocated_key(MARKET, DAY)} <= set(carried)


def test_a_day_takes_its_prices_along_and_an_account_its_record():
    bench = OwnPriceBench(*MEMBERS, prices={"ada": (190_000,)})
    stated = {"ada": [0], "ben": [-1_000], "sun": [1_000]}
    bench.import_file(METERED, stated)
    bench.deliver(METERED)
    assert bench.bill_day() == Verdict.ACCEPTED
    keys = own_price_day_key("ada", MARKET, DAY), own_prices_key("ada", MARKET)
    assert all(bench.entry(key).salt for key in keys)
    assert bench.apply(Kind.END_DAY, EndDay(MARKET, DAY, 0)) == Verdict.ACCEPTED
    assert [bench.entry(key) is None for key in keys] == [True, False]
    assert bench.entry(allocated_key(MARKET, DAY)) is None
    assert bench.apply(Kind.CLOSE_ACCOUNT, CloseAccount("ada", 0)) == Verdict.ACCEPTED
    assert bench.entry(keys[1]) is None


def test_only_a_simulated_market_takes_a_series():
    prices = replace(PRICES, series=(replace(RUN, retail_micro_per_kwh=-5_000),))
    real = OwnPriceBench(*MEMBERS, prices={})
    written = real.write("ada", Kind.OWN_PRICES, SetOwnPrices(MARKET), prices)
    real.refuse(written, Verdict.TARIFF_WRONG)
    simulated = Bench(rules=10)
    simulated.join("ada")
    simulated.open(first_s=SLOT - LENGTH_S)
    send_own_prices(simulated, "ada", 190_000, series=prices.series)
    simulated.open(slots=3)
    retail = [read_retail(simulated, "ada", slot_start(index)) for index in range(-1, 3)]
    assert retail == [300_000, -5_000, -5_000, 190_000]
