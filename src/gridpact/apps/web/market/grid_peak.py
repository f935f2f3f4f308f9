"""The power that a demo's members draw from the grid, with and without the market.

Trades alone change no flow. The difference comes from cars and batteries that run at other times,
and only a simulated home knows what they would have done otherwise.
"""

from collections import Counter
from datetime import timedelta
from typing import NamedTuple

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.market.day import MarketDay
from gridpact.apps.web.market.grid import compute_power_w
from gridpact.apps.web.market.suggestion import DearHours, find_dear_hours
from gridpact.core.model import SlotState
from gridpact.ledger.rules.keys import slot_key


class GridPeak(NamedTuple):
    """The members' import less their export in each slot of a day; 0 while they have a surplus."""

    day: MarketDay
    with_market_w: list[int]
    without_market_w: list[int]
    dear: DearHours | None


def read_grid_peak(folder: MarketFolder, today: MarketDay) -> GridPeak | None:
    """Compare the day before `today`, which is the latest with a whole evening."""
    # A real community's server does not load the demo's simulation.
    from gridpact.lab.demo_village.device_log import list_device_slots

    date = today.day - timedelta(days=1)
    day = MarketDay(
        date, today.zone, is_complete=True, measured=folder.history.read_public_slots(date)
    )
    if not day.measured:
        return None
    moved_wh: Counter[int] = Counter()
    for own in list_device_slots(folder.path, *day.span_s):
        moved_wh[own.start_s] += (
            own.car_wh - own.usual_car_wh + own.battery_wh - own.usual_battery_wh
        )
    with folder.read_ledger() as view:
        market = view.genesis.markets[0]
        states = {
            s.start_s: view.get(slot_key(market.market, s.start_s), SlotState) for s in day.measured
        }
    tariffs = {start_s: state.tariff for start_s, state in states.items() if state}
    net = [(slot, slot.import_wh - slot.export_wh) for slot in day.measured]
    return GridPeak(
        day,
        [compute_power_w(max(0, wh), slot) for slot, wh in net],
        [compute_power_w(max(0, wh - moved_wh[slot.start_s]), slot) for slot, wh in net],
        find_dear_hours(tariffs, market.slot_length_s),
    )
