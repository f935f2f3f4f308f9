"""Trade one day in the market simulator ASSUME, as a baseline for `tools/compare_speed.py`.

ASSUME is licensed under the AGPL, so it runs in an environment of its own and gridpact never
imports it. The script reads each unit's surplus (positive) or demand (negative) per quarter hour
from a JSON file, in Wh. Every quarter hour is one uniform-price auction, as in a gridpact study.
ASSUME's units bid naively and write no output, which is the least work that it can do.

Usage: python tools/assume_day.py NET_WH.json OPERATORS
"""

import json
import sys
import time
from datetime import datetime, timedelta
from pathlib import Path

from assume import MarketConfig, MarketProduct, World
from assume.common.fast_pandas import FastIndex
from assume.common.forecaster import DemandForecaster, PowerplantForecaster
from dateutil import rrule

SLOT = timedelta(minutes=15)
FIRST_GATE = datetime(2016, 6, 8, 23, 45)  # noqa: DTZ001 - ASSUME works with naive times.
FEED_IN, RETAIL = 80, 320
"""Prices of offers and bids, per MWh."""
MARKET = "local"


def trade_day(net_wh: list[list[int]], operators: int) -> float:
    """Build the world and run it; return the traded energy in Wh."""
    end = FIRST_GATE + SLOT * (len(net_wh[0]) + 1)
    index = FastIndex(FIRST_GATE, end, freq="15min")
    world = World(log_level="ERROR")
    world.setup(FIRST_GATE, end, "day", save_frequency_hours=None)
    gates = rrule.rrule(rrule.MINUTELY, interval=15, dtstart=FIRST_GATE, until=end, cache=True)
    product = MarketProduct(SLOT, count=1, first_delivery=SLOT)
    market = MarketConfig(MARKET, gates, SLOT, "pay_as_clear", [product], maximum_bid_volume=1e9)
    world.add_market_operator("auctioneer")
    world.add_market("auctioneer", market)
    for number in range(operators):
        world.add_unit_operator(f"operator-{number}")
    for number, profile in enumerate(net_wh):
        # Volumes have no unit in ASSUME; the zeros pad the gate before and the end after the day.
        volumes = [0, *profile, 0]
        _add_unit(world, index, f"unit-{number}", f"operator-{number % operators}", volumes)
    world.run()
    units = (unit for owner in world.unit_operators.values() for unit in owner.units.values())
    return float(sum(max(0, sold) for unit in units for sold in unit.outputs["energy"]))


def _add_unit(world: World, index: FastIndex, name: str, operator: str, net_wh: list[int]) -> None:
    """Add a plant that offers the surplus or, if there never is any, a load."""
    if (peak := max(net_wh)) > 0:
        kind = "power_plant"
        settings = {"max_power": peak, "additional_cost": FEED_IN, "technology": "solar"}
        forecast = PowerplantForecaster(index, availability=[max(0, wh) / peak for wh in net_wh])
    else:
        kind = "demand"
        settings = {"max_power": min(net_wh), "price": RETAIL, "technology": "household"}
        forecast = DemandForecaster(index, demand=net_wh)
    strategy = "demand_energy_naive" if kind == "demand" else "powerplant_energy_naive"
    settings |= {"min_power": 0, "bidding_strategies": {MARKET: strategy}}
    world.add_unit(name, kind, operator, settings, forecast)


def main() -> None:
    """Print the processor time of the day, without imports, and the traded energy."""
    net_wh = json.loads(Path(sys.argv[1]).read_text(encoding="utf-8"))
    started = time.process_time()
    traded_wh = trade_day(net_wh, int(sys.argv[2]))
    print(json.dumps({"processor_s": time.process_time() - started, "traded_wh": traded_wh}))


if __name__ == "__main__":
    main()
