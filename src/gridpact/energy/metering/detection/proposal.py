"""Proposal of a format profile for a table that no known profile fits."""

import json
import shlex
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, verbatim
from gridpact.energy.metering.detection import redundancy, roles
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.appliances import check_appliances
from gridpact.energy.metering.detection.channels import read_channels
from gridpact.energy.metering.detection.day_rows import UnpivotedTable, has_day_rows
from gridpact.energy.metering.detection.daylight_saving import check_utc_marks, choose_clock
from gridpact.energy.metering.detection.grouping import list_name_patterns
from gridpact.energy.metering.detection.layout import find_layout, find_quality_codes
from gridpact.energy.metering.detection.questions import UndecidedError, reject
from gridpact.energy.metering.detection.signed_meters import assign_signed_roles, name_columns
from gridpact.energy.metering.detection.time_axis import choose_time_format, read_time_axis
from gridpact.energy.metering.detection.units import infer_units, read_units, wh_per_unit
from gridpact.energy.metering.profile import (
    ColumnRule,
    FormatProfile,
    MeterSource,
    Role,
    Signature,
)
from gridpact.energy.metering.types import AmbiguousFormatError, Interpretation
from gridpact.energy.tables.calendar import parse_zone

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.energy.metering.detection.channels import Channel
    from gridpact.energy.metering.detection.layout import Layout
    from gridpact.energy.metering.types import ReadOptions
    from gridpact.energy.tables.table import Table

SENDER = "detected format"
FOLLOW_UPS_MAX = 8
"""Maximum number of follow-up questions that are answered by a guess in order to estimate the
energy totals of one interpretation."""


class Proposal(NamedTuple):
    """A detected profile, with the energy that it finds."""

    profile: FormatProfile
    import_wh: int
    export_wh: int
    is_label_guessed: bool = False
    """Whether only weak evidence says that the times are starts or ends."""


def propose(table: Table, options: ReadOptions) -> FormatProfile:
    """Return the only plausible profile of a table that agrees with the user's settings.

    Raises:
        AmbiguousFormatError: several interpretations are plausible.
        InputError: none is.
    """
    return detect_format(table, options).profile


def detect_format(table: Table, options: ReadOptions) -> Proposal:
    """Return the profile of `propose` with the energy that it finds, or raise its errors."""
    if has_day_rows(table):
        unpivoted = UnpivotedTable(table, parse_zone(options.time_zone))
        proposal = detect_format(unpivoted, options)
        return proposal._replace(profile=unpivoted.pivot_profile(proposal.profile))
    try:
        return _analyse(table, options)
    except UndecidedError as question:
        interpretations = [
            Interpretation(description, *totals_wh, settings)
            for description, settings in question.answers.items()
            if (totals_wh := _estimate_totals(table, options, settings)) is not None
        ]
        if not interpretations:
            message = Message(
                "{question}, and no interpretation is plausible", question=question.args[0]
            )
            raise reject(table, message) from None
        raise build_question(table, question, interpretations) from None


def build_question(
    table: Table, question: UndecidedError, interpretations: Sequence[Interpretation]
) -> AmbiguousFormatError:
    """Return the error that lists a table's interpretations with their options."""
    lines = [f"{question}; choose an interpretation:"]
    lines += [
        f"{n}. {describe_answer(choice)}" for n, choice in enumerate(interpretations, start=1)
    ]
    if any(choice.import_wh + choice.export_wh > 2 * 10**9 for choice in interpretations):
        lines.append("If millions of kWh are too much, also add --set unit=wh, or --set unit=w")
    return AmbiguousFormatError(Problem(table.name, "\n  ".join(lines)), interpretations)


def describe_answer(interpretation: Interpretation) -> str:
    """Return an answer with its energy and its options."""
    flags = _format_flags(interpretation.settings)
    if any(key.endswith("stated_zone") for key in interpretation.settings):
        return f"{interpretation.description}: {flags}"  # A zone does not change the totals.
    return (
        f"{interpretation.description} (import {interpretation.import_wh / 1000:,.1f} kWh, "
        f"export {interpretation.export_wh / 1000:,.1f} kWh): {flags}"
    )


def _format_flags(settings: Mapping[str, str]) -> str:
    return " ".join(f"--set {shlex.quote(f'{key}={value}')}" for key, value in settings.items())


def advise_settings(question: AmbiguousFormatError) -> AmbiguousFormatError:
    """Return the question with Python's argument `settings` in place of each answer's options."""
    problem = question.problems[0]
    text = problem.message + "\n"
    for answer in question.interpretations:
        argument = f"settings={json.dumps(dict(answer.settings), ensure_ascii=False)}"
        text = text.replace(f": {_format_flags(answer.settings)}\n", f": {argument}\n")
    return AmbiguousFormatError(Problem(problem.where, text.rstrip()), question.interpretations)


def _estimate_totals(
    table: Table, options: ReadOptions, answer: Mapping[str, str]
) -> tuple[int, int] | None:
    """Return import and export in Wh if the file is read with these settings; None if it fails."""
    for _ in range(FOLLOW_UPS_MAX):
        options = replace(options, settings={**options.settings, **answer})
        try:
            proposal = _analyse(table, options)
        except UndecidedError as question:
            answer = next(iter(question.answers.values()))
        except InputError:
            return None
        else:
            return proposal.import_wh, proposal.export_wh
    return 0, 0


def _analyse(table: Table, options: ReadOptions) -> Proposal:
    settings = options.settings
    axis = read_time_axis(table, settings, options.time_zone)
    check_utc_marks(axis, settings, options.time_zone)
    if options.signed_meters is not None:
        options = name_columns(table, axis, options)
    layout = find_layout(table, axis, options)
    channels = read_channels(axis, layout, parse_zone(options.time_zone))
    needs_file_name = False
    if options.signed_meters is None:
        needs_file_name = _assign_household_roles(table, channels, layout, axis.interval_s, options)
    else:
        assign_signed_roles(table, channels, layout, options)
    used = roles.in_use(channels)
    if not used:
        message = Message(
            "no column holds energy; its columns: {columns}", columns=", ".join(table.header)
        )
        remedy = "if one does, add --set 'columns.NAME=import', or else leave the file out"
        raise reject(table, verbatim(f"{message}; {remedy}").in_browser(message))
    if options.signed_meters is None:
        infer_units(table, channels, axis.interval_s, settings)
    registers = all(channel.is_register for channel in used)
    # The profile must not fit a later file whose title or name states another direction or unit.
    titles = [cell for cell in table.preamble if words.role_in(cell) or words.units_in(cell)]
    # Many senders write a header such as "time;value", each in its own unit.
    is_generic = (
        not layout.meter
        and not words.units_in(*titles)
        and any(not channel.owner and not words.units_in(channel.text) for channel in used)
    )
    files = list_name_patterns(table.path) if is_generic else ()
    time, is_guess = choose_time_format(
        table, axis, settings, options.time_zone, registers=registers
    )
    # A column in which no number can be parsed has no channel, but the user may still skip it.
    skipped = {name for name in layout.values if settings.get(f"columns.{name}") == Role.UNUSED}
    skipped -= {channel.column for channel in channels}
    unused = {**layout.unused, **dict.fromkeys(sorted(skipped), "")}
    profile = FormatProfile(
        sender=SENDER,
        time=choose_clock(time, axis, [channel.column for channel in used], options.time_zone),
        columns=(
            *(_write_rule(table, layout, channel) for channel in channels),
            *(ColumnRule(name, Role.UNUSED, reason=why) for name, why in unused.items()),
        ),
        recognise=Signature(
            columns=tuple(dict.fromkeys([*axis.columns, *(channel.column for channel in used)])),
            above=tuple(dict.fromkeys(titles)),
            files=(table.path.name,) if needs_file_name else files,
        ),
        meter=MeterSource(column=layout.meter),
        quality=find_quality_codes(axis, layout, settings),
        decimal=layout.decimal,
    )
    return Proposal(profile, *_sum_energy(used, axis.interval_s), is_guess)


def _assign_household_roles(
    table: Table, channels: Sequence[Channel], layout: Layout, interval_s: int, options: ReadOptions
) -> bool:
    """Give each channel its owner and role; return whether a role comes from the file's name."""
    settings = options.settings
    read_units(table, channels, settings)
    roles.read_names(channels, layout, options)
    redundancy.discard_parts(channels)
    redundancy.discard_power_beside_energy(channels)
    if not (options.meter_of or "households" in settings or roles.names_both_directions(channels)):
        check_appliances(channels)
    redundancy.resolve_registers(channels, interval_s, settings)
    redundancy.discard_solar_sums(channels)
    if roles.names_both_directions(channels):
        # One question settles an inverter's batteries and wallboxes, which would each need several.
        roles.check_owners(table, channels, options)
    needs_file_name = roles.find_directions(table, channels, options)
    redundancy.discard_sums(channels, options)
    roles.join_home(channels, options)
    roles.check_owners(table, channels, options)
    roles.check_home(channels, options)
    redundancy.check_addends(channels)
    return needs_file_name


def _write_rule(table: Table, layout: Layout, channel: Channel) -> ColumnRule:
    if channel.role is None or channel.role is Role.UNUSED:
        return ColumnRule(channel.column, Role.UNUSED, where=channel.where, reason=channel.reason)
    index = table.column_index(channel.column)
    # Of several quality columns, each describes the value column before it.
    following = [name for name in table.header[index + 1 : index + 2] if name in layout.qualities]
    return ColumnRule(
        channel.column,
        channel.role,
        channel.unit,
        "total" if channel.is_register else "interval",
        where=channel.where,
        meter=channel.owner,
        quality=following[0] if following and len(layout.qualities) > 1 else "",
        negate=channel.is_negated,
        assumed=channel.is_assumed,
    )


def _sum_energy(channels: Sequence[Channel], interval_s: int) -> tuple[int, int]:
    import_wh = export_wh = 0.0
    exporters = {channel.owner for channel in channels if channel.role is Role.EXPORT}
    for channel in channels:
        if channel.role is Role.GENERATION and channel.owner in exporters:
            continue  # The export is a part of it.
        factor = wh_per_unit(channel.unit or "wh", interval_s)
        if channel.role is Role.NET:
            import_wh += (channel.negative if channel.is_negated else channel.positive) * factor
            export_wh += (channel.positive if channel.is_negated else channel.negative) * factor
        elif channel.role in roles.OUTGOING or (channel.is_assumed and channel.is_solar):
            # The member table settles an assumed direction; until then the curve shows it best.
            export_wh += channel.amount * factor
        else:
            import_wh += channel.amount * factor
    return round(import_wh), round(export_wh)
