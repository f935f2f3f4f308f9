"""The operator's meters as signed powers, read by the common meter reader."""

import shlex
from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.text.times import start_text
from gridpact.core.units import QUANTITY_MAX, SECONDS_PER_HOUR, W_PER_KW
from gridpact.energy.carbon.stations.estimate import SUN_MAX
from gridpact.energy.metering.folders import expand_folders
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.settings import read_policy
from gridpact.energy.metering.types import Flag, ReadOptions
from gridpact.energy.tables.calendar import parse_zone

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from datetime import tzinfo
    from pathlib import Path

    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.core.model.grid import BoolArray
    from gridpact.energy.carbon.stations.table import Region
    from gridpact.energy.metering.types import MeterData

DEFAULT_SETTINGS = {"absurd": "substitute", "highest_w": str(QUANTITY_MAX)}
"""An unreadable value is a gap, and a transformer is no household."""
DEFAULT_ZONE = "Europe/Berlin"
ERROR_CODES = (999, 9999, 99_999, 999_999, 9_999_999, 32_767, 32_768, 65_535)
"""Numbers with which control systems mark a failed measurement."""
STANDBY_SHARE = 0.02
"""The most that an idle plant draws, as a share of its solar power or else of the peak import."""
SPIKES_MAX = 2
"""Number of slots that may have the wrong sign by a fault of the meter."""
_SIGNS = {Role.IMPORT: 1, Role.LOAD: 1, Role.EXPORT: -1, Role.GENERATION: -1}


@dataclass(frozen=True, slots=True)
class Meters:
    """Mean powers in T consecutive slots: + is drawn from the grid above, and NaN is missing."""

    starts_s: IntArray
    slot_s: int
    zone: tzinfo
    """Time zone of messages, and of times without an offset."""
    stations_w: Mapping[str, FloatArray]
    """Power of each metered station or plant, shape (T,)."""
    transformers_w: tuple[Mapping[str, FloatArray], ...]
    """For each island, the power of each meter of its import, shape (T,)."""
    notes: tuple[str, ...]
    """How the files were read, and what was skipped."""


def read_meters(path: Path, region: Region, settings: Mapping[str, str]) -> Meters:
    """Read a meter file, or a folder of them.

    Args:
        settings: the user's `--set` options for the meter reader.

    Raises:
        InputError: a file is faulty or ambiguous, a meter is unknown or has the wrong sign, or a
            meter that cannot be estimated is absent.
    """
    read_policy(settings)
    zone_name = settings.get("time_zone", DEFAULT_ZONE)
    zone = parse_zone(zone_name)
    options = ReadOptions(
        zone_name, DEFAULT_SETTINGS | dict(settings), signed_meters=region.meter_names
    )
    data = read_meter_files(expand_folders([path]), options)
    if data.slot_length_s > SECONDS_PER_HOUR:
        message = f"has intervals of {data.slot_length_s // 60} minutes; export at most hours"
        raise InputError([Problem(path.name, message)])
    powers = _match_names(_sum_directions(data), data, region, settings, path.name)
    # The reader returns whole days, but an export may begin and end at any time.
    filled = np.flatnonzero(np.any([~np.isnan(power) for power in powers.values()], axis=0))
    if not len(filled):
        raise InputError([Problem(path.name, "has no readings; export the meters again")])
    period = slice(filled[0], filled[-1] + 1)
    starts_s = data.starts_s[period]
    powers = {name: power[period] for name, power in powers.items()}
    notes = [str(file.description) for file in data.formats[:1]]
    # The estimate names each gap itself, with its effect.
    notes += [text for text in map(str, data.notes) if not _is_about_gaps(text)]
    for name, power in powers.items():
        if (is_code := _find_error_codes(power, data.slot_length_s)).any():
            first = int(is_code.argmax())
            notes.append(
                f"{name}: {power[first] / W_PER_KW:,.0f} kW at "
                f"{start_text(int(starts_s[first]), zone)} is taken for an error value"
                + (f", like {is_code.sum() - 1} more" if is_code.sum() > 1 else "")
            )
            power[is_code] = np.nan
    transformers = tuple(
        {
            name: powers.pop(name)
            for names in island.transformers
            for name in names
            if name in powers
        }
        for island in region.islands
    )
    meters = Meters(starts_s, data.slot_length_s, zone, powers, transformers, tuple(notes))
    faults = [*_list_absent_meters(region, meters)] or [*_list_wrong_signs(region, meters)]
    if faults:
        raise InputError([Problem(path.name, fault) for fault in faults])
    return meters


def format_setting(name: str, role: str) -> str:
    """Return the option that gives a meter's column a role, quoted for a shell."""
    return f"--set {shlex.quote(f'columns.{name}={role}')}"


def _is_about_gaps(note: str) -> bool:
    return "no reading, first at" in note or note.endswith("more series have gaps")


def _sum_directions(data: MeterData) -> dict[str, FloatArray]:
    """Return import minus export of each meter, in W."""
    powers: dict[str, FloatArray] = {}
    for series in data.series:
        if series.role in _SIGNS:
            power = _SIGNS[series.role] * series.energy_wh * (SECONDS_PER_HOUR / data.slot_length_s)
            # The reader copies a gap from an earlier day, whose wind and sun were different.
            power[series.flags >= Flag.FILLED] = np.nan
            powers[series.meter] = powers.get(series.meter, 0.0) + power
    return powers


def _match_names(
    powers: Mapping[str, FloatArray],
    data: MeterData,
    region: Region,
    settings: Mapping[str, str],
    file: str,
) -> dict[str, FloatArray]:
    """Return the powers by the names in the table of stations.

    Raises:
        InputError: a meter is not in that table.
    """
    known = {name.casefold(): name for name in region.meter_names}
    # The reader applies `columns.NAME` to columns, but not to meters that are named in rows.
    is_long = all(form.profile.meter.column or form.delivery for form in data.formats)
    roles = {key.casefold(): role for key, role in settings.items()} if is_long else {}
    matched: dict[str, FloatArray] = {}
    problems = []
    for meter, power in powers.items():
        folded = " ".join(meter.casefold().split())
        role = Role(roles.get(f"columns.{folded}", Role.NET))
        if role is Role.UNUSED:
            continue
        if folded not in known:
            remedy = closest(meter, known.values()) or (
                "; add its row to the table of stations, for a transformer with the technology "
                "import."
            )
            message = f"{shown(meter)} is neither a station nor an external grid{remedy}"
            skip = format_setting(meter, "unused")
            problems.append(Problem(file, f"{message} To skip it, add {skip}"))
        elif known[folded] in matched:
            problems.append(Problem(file, f"{shown(meter)} has two spellings; keep one"))
        else:
            matched[known[folded]] = _SIGNS.get(role, 1) * power
    if problems:
        raise InputError(problems)
    return matched


def _find_error_codes(power_w: FloatArray, slot_s: int) -> BoolArray:
    """Mark values such as -9999 in any unit, if they are twice as large as every other reading."""
    size = np.nan_to_num(np.abs(power_w))
    units_w = [scale * per for scale in (1, 1e3, 1e6) for per in (1, SECONDS_PER_HOUR / slot_s)]
    is_code = np.any([np.isin(np.floor(size / unit_w), ERROR_CODES) for unit_w in units_w], axis=0)
    others = size[~is_code & ~np.isnan(power_w)]
    is_error: BoolArray = is_code & (size > 2 * others.max(initial=0.0))
    return is_error


def _list_absent_meters(region: Region, meters: Meters) -> Iterator[str]:
    for island, powers in zip(region.islands, meters.transformers_w, strict=True):
        for names in island.transformers:
            count = sum(name in powers for name in names)
            if count > 1:
                yield f"{' and '.join(map(shown, names))} are the same external grid; keep one"
            elif not count:
                yield (
                    f"has no readings of the import {shown(names[0])}; add the transformer's "
                    "meter under that name"
                )
    for station in region.stations:
        if not station.is_estimable and station.name not in meters.stations_w:
            remedy = "remove its row" if station.technology else "give its annual_mwh or pv_kw"
            yield f"has no readings of {shown(station.name)}; add its meter, or {remedy}"
    has_sun = any(s.is_solar_plant and s.name in meters.stations_w for s in region.stations)
    if not has_sun and any(station.solar_w for station in region.stations):
        yield (
            "has no solar plant, from which the stations' solar output follows; add the meter of "
            "one, and give it a row with pv_kw and without annual_mwh"
        )


def _list_wrong_signs(region: Region, meters: Meters) -> Iterator[str]:
    """Name the plants that would be loads, and the loads that would be plants."""
    imports = [power for powers in meters.transformers_w for power in powers.values()]
    peak_import_w = max(np.nan_to_num(np.abs(power)).max() for power in imports)
    for station in (s for s in region.stations if s.name in meters.stations_w):
        power = np.nan_to_num(meters.stations_w[station.name])
        name, flip = shown(station.name), format_setting(station.name, "export")
        if station.is_plant:
            drawing = int((power > STANDBY_SHARE * (station.solar_w or peak_import_w)).sum())
            if drawing > max(SPIKES_MAX, int((power < 0.0).sum())):
                yield (
                    f"the plant {name} draws up to {power.max() / W_PER_KW:,.1f} kW; if its "
                    f"feed-in is positive, add {flip}, and if it does consume, give its annual_mwh"
                )
        elif station.mean_w and not station.technology:
            feeding = int((-power > SUN_MAX * station.solar_w).sum())
            if feeding > max(SPIKES_MAX, int((power > 0.0).sum())):
                yield (
                    f"{name} mostly feeds in, more than its pv_kw explains; if its consumption is "
                    f"negative, add {flip}, and otherwise give its technology"
                )
