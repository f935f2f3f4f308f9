"""A microgrid's bid at the prices of its own supplier."""

from random import Random

from msgspec.structs import replace

from gridpact.core.model import MicrogridBid, SlotTariff, Turbine
from gridpact.core.model.microgrids import GreenStep
from gridpact.markets.microgrid.agents.own_costs import apply_own_prices
from gridpact.markets.microgrid.bargaining import terms_of_window
from gridpact.markets.microgrid.demand_steps import loss_nano, with_steps
from gridpact.markets.microgrid.exact import bid_fits
from gridpact.markets.microgrid.rules import microgrid_market
from gridpact.markets.microgrid.settings import NO_STORAGE, NO_TURBINE

RULES = microgrid_market("m", 3600).rules
TARIFF = SlotTariff(320_000, 80_000, 50_000, "here", "2026-06-01")
HOME = MicrogridBid([1000, 1000], [0, 0], [400, 3000], 0, NO_TURBINE, NO_STORAGE)
GREEN = with_steps(
    replace(HOME, green_demand_wh=[700, 700], shortage_micro_per_kwh=90_000),
    [GreenStep([200, 200], 20_000)],
)


def apply(bid, retail=320_000, feed_in=80_000, price_max=10**6):
    own = replace(TARIFF, retail_micro_per_kwh=retail, feed_in_micro_per_kwh=feed_in)
    return apply_own_prices(bid, [TARIFF] * 2, [own] * 2, price_max)


def test_the_markets_prices_leave_a_bid_as_it_is():
    assert (apply(HOME), apply(GREEN)) == (HOME, GREEN)


def test_a_dearer_supplier_adds_its_surcharge_to_grid_energy_only():
    bid = replace(GREEN, turbine=Turbine(0, 250_000, 500))
    priced = apply(bid, retail=350_000)
    for missing_wh in (0, 200, 400, 600, 1000):
        green_loss_nano = loss_nano(bid, 0, max(0, missing_wh - 300))
        assert loss_nano(priced, 0, missing_wh) == green_loss_nano + 30_000 * missing_wh
    assert priced.turbine.linear_micro_per_kwh + 30_000 == 250_000


def test_energy_for_which_the_supplier_is_better_is_left_out():
    assert apply(HOME, retail=290_000) == replace(HOME, load_wh=[400, 1000])
    assert apply(HOME, feed_in=250_000) == replace(HOME, renewable_wh=[400, 1000])
    green = apply(GREEN, retail=290_000)
    assert (green.load_wh, green.shortage_micro_per_kwh) == ([500, 1000], 60_000)


def test_a_battery_keeps_all_load_and_generation():
    bid = replace(HOME, storage=replace(NO_STORAGE, energy_max_wh=500))
    assert apply(bid, retail=290_000, feed_in=250_000) == bid


def test_every_bid_stays_admissible():
    rng = Random(1)
    terms = terms_of_window(RULES, [TARIFF] * 2)
    for _ in range(200):
        first, *lower = sorted(rng.sample(range(100_001), rng.randint(1, 4)), reverse=True)
        turbine = rng.choice([NO_TURBINE, Turbine(rng.choice([0, 9]), rng.randint(0, 90_000), 500)])
        bid = replace(HOME, green_demand_wh=[700, 600], shortage_micro_per_kwh=first)
        steps = [GreenStep([200, 0], premium) for premium in lower]
        bid = with_steps(replace(bid, turbine=turbine), steps)
        assert bid_fits(terms, bid, 100_000)
        priced = apply(bid, rng.randint(200_000, 450_000), rng.randint(0, 300_000), 100_000)
        assert bid_fits(terms, priced, 100_000)
