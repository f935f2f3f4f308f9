"""Assignment of an owner and a role to each channel, so that all energy counts exactly once."""

import re
from collections import defaultdict
from typing import TYPE_CHECKING

from gridpact.core.errors import shown
from gridpact.core.text.translation import Message, join_messages
from gridpact.energy.metering.catalogue import matches
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.questions import UndecidedError
from gridpact.energy.metering.profile import Role

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping, Sequence

    from gridpact.energy.metering.detection.channels import Channel
    from gridpact.energy.metering.detection.layout import Layout
    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table

OUTGOING = frozenset({Role.EXPORT, Role.GENERATION, Role.SURPLUS})
NAMES_SHOWN = 3
STANDBY_SHARE = 0.02
_POINT = re.compile(r"\b[A-Z]{2}\d{11}\w{20}\b")
_FLOW = re.compile(r"(?:(?:to|home|house|battery)\b\W*)+", re.IGNORECASE)
ANSWERS = {
    Role.IMPORT: Message("energy drawn from the grid"),
    Role.EXPORT: Message("energy fed into the grid"),
    Role.LOAD: Message("consumption behind the meter"),
    Role.GENERATION: Message("generation behind the meter"),
    Role.ALLOCATED: Message("energy allocated from the community"),
    Role.RESIDUAL: Message("consumption that the community did not cover"),
    Role.SURPLUS: Message("surplus that the community did not use"),
    Role.NET: Message("import where positive and export where negative"),
    Role.UNUSED: Message("not to be counted"),
}


def in_use(channels: Iterable[Channel]) -> list[Channel]:
    """Return the channels that have not been discarded."""
    return [channel for channel in channels if channel.role is not Role.UNUSED]


def by_owner(channels: Iterable[Channel]) -> dict[str, list[Channel]]:
    """Group the channels that are not discarded by the household or meter in their names."""
    groups = defaultdict(list)
    for channel in in_use(channels):
        groups[channel.owner.casefold()].append(channel)
    return groups


def list_names(channels: Sequence[Channel]) -> str | Message:
    """List the names of up to `NAMES_SHOWN` channels for a message, and count the rest."""
    names = ", ".join(shown(channel.name) for channel in channels[:NAMES_SHOWN])
    more = len(channels) - NAMES_SHOWN
    return join_messages(" ", names, Message("and {count} more", count=more)) if more > 0 else names


def choose(channels: Iterable[Channel], role: Role | None) -> dict[str, str]:
    """Return `columns.NAME` settings that give the channels `role`; None keeps detected roles."""
    return {
        f"columns.{c.name}": role or c.role or (Role.EXPORT if c.is_solar else Role.IMPORT)
        for c in channels
    }


def ask_role(question: Message, channels: Sequence[Channel], *roles: Role) -> UndecidedError:
    """Return the error that asks if the channels are import, export or unused, `roles` first."""
    roles += (Role.IMPORT, Role.EXPORT, Role.UNUSED)
    answers = {ANSWERS[role]: choose(channels, role) for role in roles}
    return UndecidedError(
        question, {**answers, **(list_answers(channels[0]) if channels[1:] else {})}
    )


def list_answers(channel: Channel) -> dict[Message, dict[str, str]]:
    """Return the answers that settle one of several channels, and leave the others open."""
    return {
        join_messages(": ", shown(channel.name), ANSWERS[role]): choose([channel], role)
        for role in (Role.IMPORT, Role.EXPORT, Role.UNUSED)
    }


def read_names(channels: Sequence[Channel], layout: Layout, options: ReadOptions) -> None:
    """Set each channel's owner and role from the user's settings and from the channel's name."""
    settings = _column_settings(options.settings)
    is_one_home = options.settings.get("households") == "one"
    for channel in channels:
        channel.owner = "" if layout.meter or is_one_home else words.owner_in(channel.name)
        channel.role = words.role_in(" ".join(channel.where.values())) or words.role_in(
            channel.text
        )
        names: tuple[str, ...] = (channel.name, channel.column, *channel.where.values())
        chosen = settings.get(channel.name) or next(
            (role for key, role in settings.items() if any(matches(key, name) for name in names)),
            None,
        )
        if len(channels) == 1 and channel.name in words.CONSUMPTION and not channel.owner:
            # The slash of "Verbrauch / kWh" introduces the unit, unlike that of "ct / kWh".
            names = tuple(name.removesuffix(" / kWh") for name in names)
        if chosen:
            channel.role, channel.is_chosen = chosen, True
            if _FLOW.fullmatch(channel.owner) and " to " in channel.name.lower().replace("_", " "):
                channel.owner = ""  # "Grid To Battery" is a flow within a home, and no member.
        elif any(text in words.OTHER_QUANTITY for text in names):
            channel.discard("not active energy")
        elif len(channels) > 1 and (reason := _describe_identifier(channel)):
            channel.discard(reason)
    _join_numbered_tariffs(in_use(channels), options)
    for channel in in_use(channels):
        # A word of a direction can also be part of a name, such as Plantner.
        if options.meter_of and not channel.owner and not layout.meter:
            channel.owner = channel.name if options.meter_of(channel.name) else ""


def join_home(channels: Sequence[Channel], options: ReadOptions) -> None:
    """Give one owner to the load and the PV columns that the user has declared one home."""
    for channel in in_use(channels):
        is_half = channel.is_chosen and channel.role is _find_missing_half(channels)
        if is_half and not _is_member(channel, options):
            channel.owner = ""
    home = _find_home(channels, options)
    if all(channel.is_chosen and channel.role is role for channel, role in home.items()):
        owner = next((channel.owner for channel in home if _is_member(channel, options)), "")
        for channel in home:
            channel.owner = owner


def _is_member(channel: Channel, options: ReadOptions) -> bool:
    return bool(options.meter_of and options.meter_of(channel.name))


def _find_home(channels: Sequence[Channel], options: ReadOptions) -> dict[Channel, Role]:
    """Return the roles in which one load and PV columns with other names would be one home."""
    used = in_use(channels)
    plants = [c for c in used if c.role is Role.GENERATION or (c.is_solar and c.is_assumed)]
    loads = [channel for channel in used if channel not in plants]
    # A metering point is a meter of its own, also if its holder has left or has not joined yet.
    meters = sum(bool(_is_member(c, options) or _POINT.search(c.name)) for c in used)
    if len(loads) != 1 or not plants or meters > 1:
        return {}
    (load,) = loads
    if load.owner.casefold() in by_owner(plants) or not (load.role is Role.LOAD or load.is_assumed):
        return {}
    return {load: Role.LOAD} | dict.fromkeys(plants, Role.GENERATION)


def check_home(channels: Sequence[Channel], options: ReadOptions) -> None:
    """Ask whether a load and PV columns with different names are behind one meter.

    Raises:
        UndecidedError: the table has nothing but such columns.
    """
    home = list(_find_home(channels, options))
    if not all(channel.is_chosen for channel in home):
        load, plants = home[:1], home[1:]
        raise UndecidedError(
            Message("{columns} can belong to one home or to several", columns=list_names(home)),
            {
                Message("one home, which uses its own generation first"): choose(load, Role.LOAD)
                | choose(plants, Role.GENERATION),
                Message("separate meters"): choose(load, Role.IMPORT) | choose(plants, Role.EXPORT),
            },
        )


def _find_missing_half(channels: Sequence[Channel]) -> Role | None:
    """Return the role in which the only named column would complete a home's load and PV."""
    used = in_use(channels)
    if sum(bool(channel.owner) for channel in used) != 1:
        return None
    roles = {channel.role for channel in used if not channel.owner}
    if roles == {Role.GENERATION}:
        return Role.LOAD
    return Role.GENERATION if roles == {Role.LOAD} else None


def _join_numbered_tariffs(channels: Sequence[Channel], options: ReadOptions) -> None:
    """Drop owners that only number the tariffs, as in `Electricity 1 (low)` and `2 (high)`.

    Numbered meters differ from these in that they share the names of their tariffs.
    """
    numbered = [c for c in channels if re.fullmatch("[1-4]", c.owner) and c.text in words.TARIFF]
    if options.meter_of and any(options.meter_of(channel.name) for channel in numbered):
        return
    pairs = {(channel.owner, words.TARIFF.find(channel.text)) for channel in numbered}
    if 1 < len(pairs) == len(dict(pairs)) == len({tariff for _, tariff in pairs}):
        for channel in numbered:
            channel.owner = ""


def _column_settings(settings: Mapping[str, str]) -> dict[str, Role]:
    roles = {
        settings[f"{r}_column"]: r for r in (Role.IMPORT, Role.EXPORT) if f"{r}_column" in settings
    }
    for key, value in settings.items():
        if key.startswith("columns."):
            roles[key.removeprefix("columns.")] = Role(value)
    return roles


def _describe_identifier(channel: Channel) -> str:
    """Return why a channel's numbers identify a meter or a row, or "" if they may be energy."""
    mean = channel.positive / channel.readings
    is_energy = bool(words.role_in(channel.column) or words.units_in(channel.column))
    is_energy = is_energy or channel.column in words.ENERGY or channel.column in words.TARIFF
    if is_energy:
        return ""
    if channel.trend == "constant" and mean >= 10_000 and mean.is_integer():
        return "the same number in every row"
    counts_rows = channel.trend == "register" and channel.rise == channel.readings - 1
    # The index of pandas skips the rows that were filtered out, and may restart with each meter.
    if re.fullmatch("Unnamed: 0|column 1|level_0", channel.column) and channel.rise.is_integer():
        counts_rows |= channel.trend != "varying"
    return "a row number" if counts_rows else ""


def find_directions(table: Table, channels: Sequence[Channel], options: ReadOptions) -> bool:
    """Infer import or export for channels without a role, and check roles against daily curves.

    Returns:
        Whether a role comes from the file's name.

    Raises:
        UndecidedError: the evidence is missing or contradictory.
    """
    groups = by_owner(channels)
    # A member table states each metering point's direction, so the caller needs no question.
    can_defer = options.meter_of is not None
    from_name = not can_defer and _assign_plants(table, in_use(channels))
    for group in groups.values():
        for channel in group:
            if channel.negative and channel.role in OUTGOING and not channel.positive:
                channel.is_negated = True
            elif channel.negative and not channel.is_chosen:
                _resolve_sign(channel)
            elif channel.role is None and channel.text in words.TWO_SIDED:
                channel.role = _resolve_two_sided(channel, group)
        if all(channel.role is None for channel in group):
            role = _role_around(" ".join(table.preamble), group, can_defer=can_defer)
            if role is None and len(groups) == 1:
                role = _role_around(table.path.stem, group, can_defer=can_defer)
                from_name = role is not None
                # Portals call any download an export, so a member table may overrule that word.
                if can_defer and role is Role.EXPORT and "export" in table.path.stem.lower():
                    for channel in group:
                        channel.is_assumed = True
            for channel in group:
                channel.role = role
    doubtful = [
        channel
        for channel in in_use(channels)
        if not channel.is_chosen
        and (channel.may_be_solar if channel.role is None else channel.is_solar)
        and channel.role in {None, Role.LOAD}
    ]
    if doubtful and not can_defer:
        question = Message(
            "{columns} has energy only by day, like a PV plant", columns=list_names(doubtful)
        )
        # The plant may be behind the meter of a single other column, or of one in another file.
        others = sum(channel.amount > 0 for channel in in_use(channels)) - len(doubtful)
        gross = [Role.GENERATION] if others <= 1 else []
        raise ask_role(question, doubtful, Role.EXPORT, Role.IMPORT, *gross)
    for group in groups.values():
        _settle_gross_and_net(group)
    return from_name


def _assign_plants(table: Table, channels: Sequence[Channel]) -> bool:
    """Give the columns of a table such as pv.csv the role in its name, if all follow the sun."""
    # A sheet's title is more specific than its workbook's name.
    title = table.name.removeprefix(table.path.name) or table.path.stem
    role = words.role_in(title)
    curves = [channel for channel in channels if channel.amount]  # Some homes have no plant.
    if role not in OUTGOING or not curves or any(c.role or c.text in words.NET for c in channels):
        return False
    # An inverter draws a little at night. More than that is a home's import.
    if not all(c.may_be_solar and c.negative < STANDBY_SHARE * c.positive for c in curves):
        return False
    for channel in channels:
        channel.role = role
    return True


def _resolve_sign(channel: Channel) -> None:
    """Decide whether negative values are export, or faults that the reader will report."""
    # A single repeated negative number, such as -1, is more likely a marker of missing values.
    is_curve = len(set(channel.sample[channel.sample < 0].tolist())) > 1
    is_named_net = channel.text in words.NET and channel.positive > 0
    if channel.is_solar and not channel.is_solar_below_zero:
        # Only export can be limited to the daytime, so here it is the positive part.
        if is_named_net or (is_curve and channel.role is None):
            channel.role, channel.is_negated = Role.NET, True
    elif is_named_net or (
        channel.is_solar_below_zero and channel.role not in OUTGOING and is_curve
    ):
        channel.role = Role.NET
    elif channel.role is None and is_curve:
        question = Message("{column} has negative values", column=shown(channel.name))
        raise ask_role(question, [channel], Role.NET, Role.UNUSED)


def _resolve_two_sided(channel: Channel, group: Sequence[Channel]) -> Role:
    """Choose import or export for a channel with an ambiguous name, such as `Lieferung`.

    A PV-shaped curve is export. Otherwise the channel gets the opposite direction of its group.
    """
    stated = {other.role in OUTGOING for other in group if other.role and other is not channel}
    if channel.is_solar or stated == {False}:
        return Role.EXPORT
    if stated == {True} or any(other.is_solar for other in group):
        return Role.IMPORT
    question = Message("{column} can mean either direction", column=shown(channel.name))
    raise ask_role(question, [channel], Role.IMPORT, Role.EXPORT)


def _role_around(text: str, group: Sequence[Channel], *, can_defer: bool) -> Role | None:
    """Infer import or export from a title or file name, if the column names state neither."""
    is_solar = all(channel.is_solar for channel in group)
    if is_solar and (text in words.DATA_EXPORT or text in words.TWO_SIDED):
        return Role.EXPORT
    text = words.DATA_EXPORT.remove(text)
    role = words.role_in(text)
    if role not in OUTGOING or is_solar:
        return role
    if text in words.IMPORT or text in words.CONSUMPTION:
        return None  # A title such as "consumption and feed-in" does not say which this is.
    if text in words.EXPORT:
        return role
    if text in words.PRODUCTION and not can_defer:
        question = Message(
            "{columns} has energy at night, but the file speaks of production",
            columns=list_names(group),
        )
        raise ask_role(question, group, Role.EXPORT, Role.IMPORT)
    return None


def _settle_gross_and_net(group: Sequence[Channel]) -> None:
    """Decide which of an owner's channels are grid import or export, and which are gross values."""
    exports = [c for c in group if c.role is Role.EXPORT and c.text in words.EXPORT]
    for channel in group:
        is_production = channel.text in words.PRODUCTION and channel.text not in words.EXPORT
        if exports and is_production and not channel.is_chosen:
            channel.role = Role.GENERATION
    # If the user calls one consumption column import, the others need not be gross consumption.
    roles = {
        channel.role
        for channel in group
        if not (channel.role is Role.IMPORT and words.role_in(channel.text) is Role.LOAD)
    }
    for channel in group:
        if channel.role is None:
            is_gross = Role.GENERATION in roles and Role.EXPORT not in roles
            channel.role, channel.is_assumed = Role.LOAD if is_gross else Role.IMPORT, True
        elif channel.role is Role.LOAD and Role.EXPORT in roles and not channel.is_chosen:
            if Role.IMPORT in roles:
                channel.discard("gross consumption beside import and export")
            elif Role.GENERATION in roles:
                raise UndecidedError(
                    Message(
                        "{column} can be gross consumption or the import",
                        column=shown(channel.name),
                    ),
                    {
                        Message("the import"): choose([channel], Role.IMPORT),
                        Message("gross consumption"): choose([channel], Role.LOAD)
                        | choose(exports, Role.UNUSED),
                    },
                )
            else:
                channel.role = Role.IMPORT


def names_both_directions(channels: Sequence[Channel]) -> bool:
    """Test whether import and export are both named without an owner, as for one connection."""
    return _has_both_directions(by_owner(channels).get("", ()))


def _has_both_directions(group: Sequence[Channel]) -> bool:
    return {words.role_in(channel.text) for channel in group} >= {Role.IMPORT, Role.EXPORT}


def check_owners(table: Table, channels: Sequence[Channel], options: ReadOptions) -> None:
    """Ask the user about columns whose names may describe a quantity rather than name a member.

    Raises:
        UndecidedError: there is such a column.
    """
    groups = by_owner(channels)
    used = in_use(channels)
    points = set(_POINT.findall(" ".join(table.preamble)))
    is_one_meter = "" in groups or (len(points) == 1 and not table.points)
    # A table of several members has either registers or interval values.
    is_one_meter |= len({channel.is_register for channel in used}) > 1
    has_units = any(words.units_in(channel.text) for channel in used)
    # Beside a meter with both directions, a column without one may be its battery.
    is_two_way = any(map(_has_both_directions, groups.values()))
    unknown = [
        channel
        for channel in used
        if ((channel.owner and len(groups) > 1) or (has_units and _is_unnamed(channel)))
        and not channel.is_chosen
        and not _is_member(channel, options)
        and (
            is_one_meter
            or (has_units and not _is_described(channel))
            or (is_two_way and not words.role_in(channel.text))
        )
    ]
    if unknown:
        opposite = Role.IMPORT if all(c.role in OUTGOING for c in unknown) else Role.EXPORT
        answers = {
            ANSWERS[Role.UNUSED]: choose(unknown, Role.UNUSED),
            Message("the energy of another meter"): choose(unknown, None),
            ANSWERS[opposite]: choose(unknown, opposite),
        }
        if half := _find_missing_half(channels):
            answers[ANSWERS[half]] = choose(unknown, half)
            if unknown[0].role is half:  # Its own role would join the home, so name the grid's.
                at_grid = Role.IMPORT if half is Role.LOAD else Role.EXPORT
                answers[Message("the energy of another meter")] = choose(unknown, at_grid)
        if others := [c for c in used if c not in unknown and not c.is_chosen]:
            only = Message("only {column}", column=list_names(unknown))
            answers[only] = choose(unknown, None) | choose(others, Role.UNUSED)
        if len(unknown) > 1:
            answers |= list_answers(unknown[0])
        question = Message("the meaning of {columns} is unknown", columns=list_names(unknown))
        raise UndecidedError(question, answers)


def _is_unnamed(channel: Channel) -> bool:
    return re.fullmatch(r"column \d+", channel.text) is not None


def _is_described(channel: Channel) -> bool:
    return bool(words.units_in(channel.text) or words.role_in(channel.text))
