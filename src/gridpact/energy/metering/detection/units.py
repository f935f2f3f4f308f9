"""Detection of each channel's unit, from its name or from the size of a household's energy."""

import re
from statistics import median
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.text.translation import Message
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.metering.catalogue import matches
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.channels import daily_amount
from gridpact.energy.metering.detection.questions import UndecidedError, reject
from gridpact.energy.metering.detection.roles import OUTGOING, choose, in_use, list_names
from gridpact.energy.metering.detection.time_axis import sample_cells
from gridpact.energy.metering.plausibility import LEAST_WH_A_DAY
from gridpact.energy.metering.profile import Role

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.energy.metering.detection.channels import Channel
    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.energy.tables.table import Table

HOUSEHOLD_WH_A_DAY = (1_000, 100_000)
"""Plausible range of a household's daily energy, in Wh. It spans less than a factor of 1000, so
only one of Wh and kWh fits a file."""
_POINT_ID = re.compile(r"[0-9]{11}")
_ONLY_ENERGY = words.Words(r"[eé]nerg|volume|menge|arbeit")
_POWER_OF: dict[words.Unit, words.Unit] = {"wh": "w", "kwh": "kw"}
_MEGAWATT = re.compile(r"[\[(]mw[\])]|(?:^|_|in )mw$", re.IGNORECASE)


def wh_per_unit(unit: words.Unit, interval_s: int) -> float:
    """Return the factor that converts a value in this unit to the Wh of one interval."""
    hours = interval_s / SECONDS_PER_HOUR
    factors = {"wh": 1, "kwh": 1e3, "mwh": 1e6, "w": hours, "kw": 1e3 * hours, "mw": 1e6 * hours}
    return factors[unit]


def read_units(table: Table, channels: Sequence[Channel], settings: Mapping[str, str]) -> None:
    """Set each channel's unit from the settings, its cells and name, or rows above the header."""
    above = words.units_in(*table.preamble)
    for channel in channels:
        cells = sample_cells(table, channel.column)[:3]
        header = [channel.column, table.units.get(channel.column, "")]
        sources = ([settings.get("unit", "")], channel.where.values(), header[:1], header, cells)
        units = next(filter(None, (words.units_in(*texts) for texts in sources)), above)
        channel.unit = next(iter(units)) if len(units) == 1 else None
        if settings.get("unit") == "mw":  # In a household's file, only the user can say so.
            channel.unit = "mw"
        if channel.unit in {"w", "kw", "mw"} and channel.trend != "constant":
            channel.trend = "varying"  # Power cannot be a register, however steadily it rises.


def contradicts_stated_unit(table: Table, profile: FormatProfile) -> bool:
    """Return whether a profile reads a column in another unit than the table states for it."""
    above = words.units_in(*table.preamble)
    for column in table.header:
        for rule in (rule for rule in profile.columns if matches(rule.name, column)):
            if rule.role is not Role.UNUSED:
                cells = [table.units.get(column, ""), *sample_cells(table, column)[:3]]
                sources = (rule.where.values(), [column], cells)
                stated = next(filter(None, (words.units_in(*texts) for texts in sources)), above)
                if stated and rule.unit not in stated:
                    return True
            if not rule.where:
                break  # This rule takes all remaining rows of the column.
    return False


def infer_units(
    table: Table, channels: Sequence[Channel], interval_s: int, settings: Mapping[str, str]
) -> None:
    """Check the stated units, and infer the unit of each used channel that states none.

    Raises:
        UndecidedError: no unit or several are plausible, or the stated one is not.
    """
    if "unit" in settings:
        return
    used = in_use(channels)
    _check_stated_units([channel for channel in used if channel.unit], interval_s)
    unknown = [channel for channel in used if channel.unit is None]
    megawatts = [channel for channel in unknown if _MEGAWATT.search(channel.text)]
    megawatts += [c for c in used if table.units.get(c.column, "").strip("[]()").lower() == "mw"]
    if megawatts:
        message = Message("{columns} is in MW; convert it to kW", columns=list_names(megawatts))
        raise reject(table, message)
    # Inverters list mean power under names such as "Netzbezug", beside one that says "Leistung".
    lists_power = any(c.unit is None and c.text in words.POWER for c in channels)
    for is_power in (False, True):
        group = [c for c in unknown if (c.text in words.POWER and not c.is_register) == is_power]
        named = words.units_in(table.path.stem)
        candidates = _list_candidates(group, interval_s, is_power=is_power, lists_power=lists_power)
        try:
            unit = _infer_unit(group, interval_s, named, candidates) if group else None
        except UndecidedError as question:
            if len(group) < len(used):  # The other columns may be all the energy there is.
                skip = {Message("not to be counted"): choose(group, Role.UNUSED)}
                question.answers = {**question.answers, **skip}
            raise
        for channel in group:
            channel.unit = unit
    _rule_out_power([c for c in unknown if c.unit in _POWER_OF], interval_s)


def _rule_out_power(channels: Sequence[Channel], interval_s: int) -> None:
    """Ask for the unit of names such as "consumption", which portals also give to mean power."""
    typical = _list_typical(channels)
    if not typical or not _may_be_power(channels, interval_s):
        return
    energy = typical[0].unit or "wh"
    power = _POWER_OF[energy]
    daily = median(daily_amount(channel, interval_s) for channel in typical)
    if daily * wh_per_unit(power, interval_s) < HOUSEHOLD_WH_A_DAY[0]:
        return
    question = Message(
        "no unit is stated for {columns}; the values may be mean power in {power} instead of "
        "energy in {energy}",
        columns=list_names(channels),
        power=words.UNIT_NAMES[power],
        energy=words.UNIT_NAMES[energy],
    )
    raise ask_unit(question, energy, power)


def _may_be_power(channels: Sequence[Channel], interval_s: int) -> bool:
    # A metering point's id proves nothing, because grid operators also send load profiles in kW.
    return interval_s < SECONDS_PER_HOUR and not any(
        c.is_register or c.is_energy or c.text in _ONLY_ENERGY for c in channels
    )


def _list_typical(channels: Sequence[Channel]) -> list[Channel]:
    active = [channel for channel in channels if channel.amount]
    # Consumption varies far less between households than generation does.
    return [channel for channel in active if channel.role not in OUTGOING] or active


def ask_unit(question: Message, *units: words.Unit) -> UndecidedError:
    """Return the error that offers these units as answers."""
    return UndecidedError(
        question,
        {
            Message("{unit}", context="answer about a file's unit", unit=words.UNIT_NAMES[unit]): {
                "unit": unit
            }
            for unit in units
        },
    )


def _are_whole(channels: Sequence[Channel]) -> bool:
    return all((np.nan_to_num(channel.sample) % 1 == 0).all() for channel in channels)


def _check_stated_units(channels: Sequence[Channel], interval_s: int) -> None:
    """Ask the user for the unit if all values seem off by a factor of 1000 in the stated unit."""
    active = [channel for channel in channels if channel.amount]
    units = {channel.unit for channel in active}
    daily = [daily_amount(channel, interval_s) for channel in active]
    if units == {"wh"} and max(daily) < LEAST_WH_A_DAY:
        question = Message("{columns} is too small for Wh", columns=list_names(active))
        raise ask_unit(question, "kwh", "wh")
    if units == {"kwh"} and _are_whole(active) and min(daily) >= HOUSEHOLD_WH_A_DAY[0]:
        question = Message(
            "{columns} is too large for a household's kWh", columns=list_names(active)
        )
        raise ask_unit(question, "wh", "kwh")


def _list_candidates(
    channels: Sequence[Channel], interval_s: int, *, is_power: bool, lists_power: bool
) -> list[words.Unit]:
    """Return the units that the channels' names allow. Only the first two may be inferred."""
    if is_power:
        return ["kw", "w"]
    # Files that name metering points by their ids are for billing, and mostly hold energy.
    is_energy = any(
        c.is_register or _POINT_ID.search(c.owner) or (c.text in words.ENERGY and not lists_power)
        for c in channels
    )
    is_hourly = interval_s == SECONDS_PER_HOUR
    return ["kwh", "wh"] if is_energy or is_hourly else ["kwh", "wh", "kw", "w"]


def _infer_unit(
    channels: Sequence[Channel],
    interval_s: int,
    named: set[words.Unit],
    candidates: Sequence[words.Unit],
) -> words.Unit:
    """Return the only unit that gives the median channel a plausible household's daily energy.

    Args:
        named: the units in the file's name, which can contradict but not decide.
    """
    typical = _list_typical(channels)
    if not typical:
        return candidates[0]
    daily = median(daily_amount(channel, interval_s) for channel in typical)
    low, high = HOUSEHOLD_WH_A_DAY
    fitting = [unit for unit in candidates if low <= daily * wh_per_unit(unit, interval_s) < high]
    # A business uses as many kWh as a household uses Wh, and meters rarely count parts of a Wh.
    has_fractions = {"wh", "w"} & set(fitting) and not _are_whole(typical)
    if has_fractions or (named and named.isdisjoint(fitting)):
        fitting = []
    if len(fitting) != 1 or fitting[0] not in candidates[:2]:
        question = Message("the unit of {columns} is not stated", columns=list_names(channels))
        if _may_be_power(channels, interval_s):
            candidates = [*candidates, "kw", "w"]
        raise ask_unit(question, *(fitting if len(fitting) > 1 else candidates))
    return fitting[0]
