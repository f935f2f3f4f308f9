"""Warnings about valid profiles that are probably in the wrong unit or in swapped columns."""

from itertools import accumulate
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import SUN
from gridpact.core.text.amounts import energy_text
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.file_format import unit_in
from gridpact.energy.metering.import_warnings import NAMES_MAX
from gridpact.energy.metering.plausibility import LEAST_WH_A_DAY

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from gridpact.core.model import Member, Profiles, ProfileSource, Slot

SMALL_HOME_WH_A_DAY = 1_000
"""Daily energy of a very small household."""
LARGE_WH_A_DAY = 1_000 * SMALL_HOME_WH_A_DAY
"""The same household's energy if its Wh are read as kWh."""
NIGHT_FROM_H, NIGHT_UNTIL_H = 23, 3
DAYTIME_FROM_H, DAYTIME_UNTIL_H = 8, 18
LOAD_NIGHT_SHARE_MIN = 0.02
"""Share of its energy that a household uses at night at least; an even load uses a sixth."""
SOLAR_NIGHT_SHARE_MAX = 0.005
"""Share of a solar plant's energy that a meter's offset may put into the night."""
SOLAR_DAYTIME_SHARE_MIN = 0.7


def check_named_unit(source: ProfileSource, series: Iterable[str]) -> str:
    """Return a warning if all columns are named after another unit than the scenario's, or ""."""
    columns = [column for _, column in source.long.values] if source.long else list(series)
    units = {unit_in([column]) for column in columns if column}
    named = units.pop() if len(units) == 1 else None
    if source.unit is None or named is None or named is source.unit:
        return ""
    return (
        f'profiles.unit is "{source.unit.name.lower()}", but the names of the columns say '
        f'"{named.name.lower()}"; if the names are right, remove that key'
    )


def check_unit(
    members: Sequence[Member], profiles: Profiles, days: Sequence[Sequence[Slot]]
) -> str:
    """Return a warning if members' energy seems off by a factor of 1,000, or else "".

    Args:
        days: the slots of the history and the traded days.
    """
    starts = list(accumulate(map(len, filter(None, days)), initial=0))[:-1]
    # The highest day counts, so that holidays and short memberships do not look like a wrong unit.
    load_wh, pv_wh = (
        np.add.reduceat(wh, starts, axis=1).max(axis=1) for wh in (profiles.load_wh, profiles.pv_wh)
    )
    loads_wh = sorted(
        wh for member, wh in zip(members, load_wh.tolist(), strict=True) if member.load_column
    )
    median_wh = loads_wh[(len(loads_wh) - 1) // 2] if loads_wh else 0
    highest_wh = int(max(load_wh.max(initial=0), pv_wh.max(initial=0)))
    # Most members may be plants that draw only standby power, so nobody must be of normal size.
    if median_wh < LEAST_WH_A_DAY and highest_wh < SMALL_HOME_WH_A_DAY:
        return (
            f"no member uses or generates more than {energy_text(highest_wh)} a day; if the files "
            'are in kWh or kW, set profiles.unit = "kwh" or "kw"'
        )
    if median_wh >= LARGE_WH_A_DAY:
        return (
            f"the median member uses up to {energy_text(median_wh)} a day, far more than a "
            'household; if the files are in Wh or W, set profiles.unit = "wh" or "w"'
        )
    # An empty flat can use as little, so this is no error.
    tiny = [
        member.participant_id
        for member, wh in zip(members, np.maximum(load_wh, pv_wh), strict=True)
        if member.load_column and wh < LEAST_WH_A_DAY
    ]
    if tiny:
        return (
            f"{name_some(tiny)}: less than {energy_text(LEAST_WH_A_DAY)} on every day; if a file "
            "is in kWh or kW, convert it to the unit of the others"
        )
    return ""


def check_columns(members: Sequence[Member], profiles: Profiles) -> str:
    """Return a warning, if any, about plants that run at night while the load follows the sun."""
    hours = profiles.clock.start_s % SECONDS_PER_DAY // SECONDS_PER_HOUR
    night = (hours >= NIGHT_FROM_H) | (hours < NIGHT_UNTIL_H)
    daytime = (hours >= DAYTIME_FROM_H) & (hours < DAYTIME_UNTIL_H)
    names = [
        member.participant_id
        for member, load_wh, pv_wh in zip(members, profiles.load_wh, profiles.pv_wh, strict=True)
        if member.pv_column
        and member.technology in {"", SUN}
        and pv_wh[night].sum() > LOAD_NIGHT_SHARE_MIN * pv_wh.sum()
        and load_wh[night].sum() < SOLAR_NIGHT_SHARE_MAX * load_wh.sum()
        and load_wh[daytime].sum() > SOLAR_DAYTIME_SHARE_MIN * load_wh.sum()
    ]
    if not names:
        return ""
    return (
        f"{name_some(names)}: energy is generated at night, but used only by day; check whether "
        "load and pv, or import and export, are swapped. If the plant is not solar, set its "
        "technology"
    )


def name_some(names: Sequence[str]) -> str:
    """List the first names, and count the rest."""
    rest = f" and {len(names) - NAMES_MAX:,} more" if names[NAMES_MAX:] else ""
    return ", ".join(names[:NAMES_MAX]) + rest
