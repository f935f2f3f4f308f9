"""The load that members' planning batteries have moved, and in a demo also their cars."""

from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from gridpact.apps.web.market.day import Exchange
from gridpact.apps.web.market.privacy import is_anonymous
from gridpact.community.members.battery_plans import find_planned_battery
from gridpact.community.members.battery_reports import list_battery_reports
from gridpact.operations.agents.battery_history import measure_battery_wh
from gridpact.operations.view import LedgerView


class MovedLoad(NamedTuple):
    """The energy by which devices raised and lowered the load of a slot; 0 where it is hidden."""

    slot: Exchange
    raised_wh: int
    lowered_wh: int


def read_moved_load(
    folder: Path,
    view: LedgerView,
    members: Iterable[str],
    slots: Sequence[Exchange],
    *,
    is_complete: bool,
) -> list[MovedLoad]:
    """Add up the batteries that have reported around each slot."""
    batteries = [
        (battery, list_battery_reports(folder, member))
        for member in members
        if (battery := find_planned_battery(folder, view, member))
    ]
    rows = []
    for slot in slots:
        changes_wh = [measure_battery_wh(*own, slot.start_s, slot.end_s) or 0 for own in batteries]
        sides = [wh for wh in changes_wh if wh > 0], [-wh for wh in changes_wh if wh < 0]
        sums_wh = (sum(side) if is_complete or is_anonymous(side) else 0 for side in sides)
        rows.append(MovedLoad(slot, *sums_wh))
    return rows


def read_moved_cars(folder: Path, slots: Sequence[Exchange]) -> list[MovedLoad]:
    """Compare a demo's cars with their usual charging, which nobody knows of a real car."""
    # A real community's server does not load the demo's simulation.
    from gridpact.lab.demo_village.device_log import list_device_slots

    moved_wh: Counter[int] = Counter()
    for own in list_device_slots(folder, slots[0].start_s, slots[-1].end_s) if slots else ():
        moved_wh[own.start_s] += own.car_wh - own.usual_car_wh
    return [
        MovedLoad(slot, max(wh, 0), max(-wh, 0)) for slot in slots if (wh := moved_wh[slot.start_s])
    ]
