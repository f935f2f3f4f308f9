"""Detection for a grid operator's export: signed meters of any size, whose names are known.

The rules for households do not apply. A station may be called `PV Nord` or `Gaswerk`, a
transformer's column is the sum of the others, and no size suggests a unit.
"""

import re
from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, cast

from gridpact.core.text.translation import Message
from gridpact.energy.metering.catalogue import matches
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.questions import UndecidedError
from gridpact.energy.metering.detection.roles import OUTGOING, choose, in_use, list_names
from gridpact.energy.metering.detection.time_axis import sample_cells
from gridpact.energy.metering.detection.units import ask_unit
from gridpact.energy.metering.profile import Role

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from gridpact.energy.metering.detection.channels import Channel
    from gridpact.energy.metering.detection.layout import Layout
    from gridpact.energy.metering.detection.time_axis import TimeAxis
    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table

_MEGAWATT = re.compile(r"(?<![^\W_])(?:MW|mw)(?![^\W_])")
_REACTIVE = re.compile(r"(?<![^\W_])(?:[km]?va(?:rh?|h)?|kv|q)(?![^\W_])", re.IGNORECASE)
_UNIT_SUFFIX = re.compile(r"[\s_]*(?:[\[(][km]?wh?[\])]|(?<=[\s_])[km]wh?)$", re.IGNORECASE)
_POWER_SYMBOLS = {"p", "mw"}


def name_columns(table: Table, axis: TimeAxis, options: ReadOptions) -> ReadOptions:
    """Return the options with the column that lists the known meters, if the table has one."""
    known = {name.casefold() for name in options.signed_meters or ()}
    for column in table.header:
        if column in axis.all_columns or _split_name(column, known)[0]:
            continue
        texts = {text.strip().casefold() for text in axis.data.text(column).texts} - {""}
        # Stations may be numbered, so a few readings can equal their names by chance.
        if len(texts & known) * 2 > len(texts):
            return replace(options, settings={"meter_column": column, **options.settings})
    return options


def assign_signed_roles(
    table: Table, channels: Sequence[Channel], layout: Layout, options: ReadOptions
) -> None:
    """Give each channel its meter, sign and unit; positive values are drawn from the grid.

    Raises:
        UndecidedError: a channel has no unit, or a meter has several channels.
    """
    names = {name.casefold(): name for name in options.signed_meters or ()}
    for channel in channels:
        owner, rest = ("", channel.column) if layout.meter else _split_name(channel.column, names)
        if owner:
            channel.owner = names[owner]
        elif not layout.meter:
            channel.owner = _UNIT_SUFFIX.sub("", channel.column)
        unit_cell = table.units.get(channel.column, "")
        description = " ".join([rest, unit_cell, *channel.where.values()])
        units = _find_units(channel.where.values(), [rest], [unit_cell])
        chosen = _find_chosen_role(channel, options)
        is_other = not units and (
            description in words.OTHER_QUANTITY or _REACTIVE.search(description)
        )
        if chosen is Role.UNUSED or (is_other and not chosen):
            channel.discard("" if chosen else "not active energy")
            continue
        units = units or _find_units(_list_constant_cells(table), table.preamble)
        channel.unit = units.pop() if len(units) == 1 else None
        channel.role = chosen or words.role_in(description)
        channel.is_chosen = chosen is not None
    used = in_use(channels)
    _check_addends(used)
    unknown = [channel for channel in used if channel.unit is None]
    if "unit" in options.settings:
        # An answer about some columns must not change the unit that the others state.
        for channel in unknown or used:
            channel.unit = cast("words.Unit", options.settings["unit"])
    elif unknown:
        text = Message("the unit of {columns} is not stated", columns=list_names(unknown))
        question = ask_unit(text, "kw", "mw", "w", "kwh", "mwh")
        if len(unknown) < len(used):
            skip = {Message("not to be counted"): choose(unknown, Role.UNUSED)}
            question.answers = {**question.answers, **skip}
        raise question
    for channel in used:
        _set_direction(channel, options)


def _check_addends(channels: Sequence[Channel]) -> None:
    """Ask about several columns of a meter, such as kW and kWh, unless they are its directions."""
    groups = defaultdict(list)
    for channel in channels:
        groups[channel.owner, *channel.where.values()].append(channel)
    for group in groups.values():
        roles = {channel.role for channel in group}
        is_pair = len(group) == 2 and roles in (
            {Role.IMPORT, Role.EXPORT},
            {Role.LOAD, Role.EXPORT},
        )
        if len(group) > 1 and not is_pair and not all(channel.is_chosen for channel in group):
            raise UndecidedError(
                Message("the meaning of {columns} is unknown", columns=list_names(group)),
                {
                    Message("only {column}", column=list_names([kept])): choose(
                        (channel for channel in group if channel is not kept), Role.UNUSED
                    )
                    for kept in group
                },
            )


def _split_name(column: str, names: Collection[str]) -> tuple[str, str]:
    """Return the known name in a column's name, in lower case, and the words around it.

    >>> _split_name("St. Anna 2 P [MW]", {"st. anna", "st. anna 2"})
    ('st. anna 2', 'p [mw]')
    >>> _split_name("St. Anna Nord (kW)", {"st. anna"})
    ('', 'St. Anna Nord (kW)')
    """
    text = column.casefold()
    for name in sorted((name for name in names if name in text), key=len, reverse=True):
        if match := re.search(rf"(?<![^\W_]){re.escape(name)}(?![^\W_])", text):
            rest = f"{text[: match.start()]} {text[match.end() :]}".strip()
            # Any further word makes it the name of another meter, or of a forecast.
            if set(words.owner_in(rest).split()) <= _POWER_SYMBOLS:
                return name, rest
    return "", column


def _find_units(*sources: Collection[str]) -> set[words.Unit]:
    """Return the units in the first source that states any, including MW."""
    for texts in sources:
        units = words.units_in(*texts)
        if any(map(_MEGAWATT.search, texts)):
            units.add("mw")
        if units:
            return units
    return set()


def _list_constant_cells(table: Table) -> list[str]:
    """Return the cells of columns that hold nothing but one unit, such as `MW`."""
    columns = (set(sample_cells(table, name)) for name in table.header)
    return [cell for cells in columns if len(cells) == 1 for cell in cells if len(cell) <= 3]


def _find_chosen_role(channel: Channel, options: ReadOptions) -> Role | None:
    names = (channel.name, channel.column, channel.owner, *channel.where.values())
    for key, value in options.settings.items():
        kind, _, pattern = key.partition(".")
        if kind == "columns" and any(name and matches(pattern, name) for name in names):
            return Role(value)
    return None


def _set_direction(channel: Channel, options: ReadOptions) -> None:
    is_outgoing = channel.role in OUTGOING
    counts_up = channel.trend == "register" and channel.unit in {"wh", "kwh", "mwh"}
    values = options.settings.get("values", "total" if counts_up else "interval")
    channel.is_register = values == "total"
    if channel.is_register:
        channel.role = Role.EXPORT if is_outgoing else Role.IMPORT
        return
    # Every column stays signed, because a plant that stands still draws a little.
    channel.role = Role.NET
    # Some senders write a column "Einspeisung" with negative numbers already. Neither an error
    # value such as -99999 nor an inverter's draw at night passes both tests.
    is_negative = (channel.sample < 0).sum() > (channel.sample > 0).sum()
    has_feed_in_below_zero = is_negative and channel.negative > channel.positive
    channel.is_negated = is_outgoing and (channel.is_chosen or not has_feed_in_below_zero)
