"""A household's import and export, from the meter files that it has downloaded."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from pathlib import Path

import numpy as np

from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.model import Quality
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.metering.folders import expand_folders
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import Flag, MeterData, MeterSeries, ReadOptions
from gridpact.operations.agents.history import SlotEnergy

_DAYS_MAX = 365
_METERS_NAMED = 10


def read_household(
    files: Sequence[Path], time_zone: str, meters: Sequence[str], settings: Mapping[str, str]
) -> tuple[MeterData, list[SlotEnergy]]:
    """Return the files' content, and the slots of the complete days among their last 365.

    Args:
        meters: the household's meters; empty if the files have no others.
    Raises:
        InputError: the files are faulty, too coarse, or not clearly those of one household.
    """
    data = read_meter_files(expand_folders(files), ReadOptions(time_zone, settings))
    if data.slot_length_s > SECONDS_PER_HOUR:
        text = (
            f"have intervals of {data.slot_length_s // 60} minutes, which hide when energy was "
            "used; download quarter-hours or hours"
        )
        raise InputError([Problem("the files", text)])
    used = _choose_series(data.series, meters)
    energy_wh = {role: np.zeros(len(data.starts_s), np.int64) for role in Role}
    for series in used:
        energy_wh[series.role] += series.energy_wh
    # Generation that is measured behind the meter first covers the consumption.
    import_wh = energy_wh[Role.IMPORT] + energy_wh[Role.LOAD]
    own_wh = np.minimum(import_wh, energy_wh[Role.GENERATION])
    export_wh = energy_wh[Role.EXPORT] + energy_wh[Role.GENERATION] - own_wh
    has_gap = np.any([series.flags >= Flag.FILLED for series in used], axis=0)
    complete = np.flatnonzero(~np.logical_or.reduceat(has_gap, data.first_slots)).tolist()
    if not complete:
        text = (
            f"have no day in {time_zone} on which every meter has all its readings; download a "
            "longer period, or give your --time-zone"
        )
        raise InputError([Problem("the files", text)])
    rows = np.array([data.starts_s, import_wh - own_wh, export_wh]).T
    days = np.split(rows, data.first_slots[1:])
    recent = (days[index].tolist() for index in complete if index > complete[-1] - _DAYS_MAX)
    return data, [
        SlotEnergy(start_s, taken_wh, given_wh, Quality.MEASURED)
        for day in recent
        for start_s, taken_wh, given_wh in day
    ]


def _choose_series(series: Sequence[MeterSeries], meters: Sequence[str]) -> list[MeterSeries]:
    """Return the series that count each Wh of the household once."""
    by_meter: dict[str, dict[Role, MeterSeries]] = defaultdict(dict)
    for item in series:
        by_meter[item.meter][item.role] = item
    if problems := [
        Problem("--meter", f"the files have no meter {name!r}{closest(name, list(by_meter))}")
        for name in meters
        if name not in by_meter
    ]:
        raise InputError(problems)
    chosen = [by_meter[name] for name in dict.fromkeys(meters) or by_meter]
    has_export = any(Role.EXPORT in by_role for by_role in chosen)
    # The connection's export already contains the surplus of a plant's own register.
    taking = (Role.IMPORT, Role.LOAD) if has_export else (Role.LOAD, Role.IMPORT)
    giving = Role.EXPORT if has_export else Role.GENERATION
    takers = [
        by_role[roles[0]] for by_role in chosen if (roles := [r for r in taking if r in by_role])
    ]
    if len(takers) > 1 and not meters:
        names = ", ".join(item.meter for item in takers[:_METERS_NAMED])
        text = (
            f"the files have {len(takers)} meters for consumption, such as {names}; name each of "
            "yours. If one of them feeds in, add --set columns.NAME=export"
        )
        raise InputError([Problem("--meter", text)])
    if used := takers + [by_role[giving] for by_role in chosen if giving in by_role]:
        return used
    raise InputError([Problem("the files", "have neither consumption nor feed-in; choose others")])
