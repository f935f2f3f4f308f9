"""The time zone that a meter file states, and its conflicts with a profile or a scenario."""

from typing import TYPE_CHECKING

import polars as pl
from msgspec.structs import replace

from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message, verbatim
from gridpact.energy.metering.catalogue import matches
from gridpact.energy.metering.detection.daylight_saving import shows_local_time
from gridpact.energy.metering.detection.questions import UndecidedError, reject
from gridpact.energy.metering.detection.time_axis import choose_time_columns, find_table_zone
from gridpact.energy.metering.profile import FormatProfile, TimeFormat
from gridpact.energy.metering.rows import join_date_and_clock, load_rows
from gridpact.energy.metering.types import ReadOptions
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.timestamps import month_first
from gridpact.energy.tables.zones import list_shifts_s, may_be_local

if TYPE_CHECKING:
    from gridpact.core.model import ProfileSource
    from gridpact.energy.tables.table import Table


def reconcile_zone(
    table: Table, profile: FormatProfile, options: ReadOptions, *, is_proposed: bool
) -> FormatProfile:
    """Return the profile, with the decision on any other zone that the table states.

    Raises:
        UndecidedError: the two zones put the readings at different times.
        InputError: in a scenario, they do so and the stated one may mean the local one.
    """
    time, settings = profile.time, options.settings
    if time.first or time.columns[2:]:
        return profile  # Only a user writes such a profile, and states the zone in it.
    columns = [next((n for n in table.header if matches(p, n)), p) for p in time.columns]
    stated = find_table_zone(table, columns)
    usual, other = time.zone or options.time_zone, stated or options.time_zone
    if stated == time.stated_zone or usual == other:
        return profile
    rows = load_rows(table, columns, columns[0], ProblemLog(table.name))
    labels = rows.labels(columns).texts
    if time.kind in {"numbered", "across"}:
        labels = [join_date_and_clock(day, "12:00") for day in rows.text(columns[0]).texts]
    is_month_first = time.dates == "month_first" if time.dates else bool(month_first(labels))
    shifts_s = list_shifts_s(pl.Series(labels, dtype=pl.String), usual, other, is_month_first)
    if not any(shifts_s):
        return profile
    question = Message(
        "the file suggests that its times are in {stated}, but {zone} was expected",
        stated=other,
        zone=usual,
    )
    is_vague = not (time.zone or time.fixed_day) and may_be_local(other, usual)
    # If the shift varies, the file passes a clock change, where it can show its real clock.
    shows_clock = len(shifts_s) > 1
    if shows_clock and is_vague and time.kind == "timestamp":
        shows_clock = shows_local_time(rows.labels(columns), usual, is_month_first)
    if "time_zone" in settings or (is_proposed and shows_clock):
        is_used = False
    elif "stated_zone" in settings:
        is_used = settings["stated_zone"] == "use"
    elif options.rejects_vague_zones and is_vague and not shows_clock:
        remedy = options.names.advise("time_zone", other, usual)
        raise reject(table, verbatim(f"{question}; {remedy}"))
    elif not options.asks_about_zones:
        is_used = not time.zone and not may_be_local(other, usual)
    else:
        own = Message("times in {zone}, as the file suggests", zone=other)
        former = Message("times in {zone}, as usual", zone=usual)
        if not stated:
            question = Message("the file states no time zone, unlike the last one of its format")
            own = Message("local times in {zone}", zone=other)
            former = Message("times in {zone}, as in the last file", zone=usual)
        answers = {own: {"stated_zone": "use"}, former: {"stated_zone": "ignore"}}
        raise UndecidedError(question, answers)
    zone = stated if is_used else time.zone
    return replace(profile, time=replace(time, zone=zone, stated_zone=stated))


def choose_zone(table: Table, source: ProfileSource) -> str:
    """Return the zone that a table states for its times, or else that of `source`.

    Raises:
        InputError: the stated zone may mean that of `source`, but would move the readings.
    """
    try:
        columns = choose_time_columns(table, source.time_column)
        if zone := find_table_zone(table, columns, source.time_zone):
            return zone
    except InputError:  # Reading the file reports this.
        return source.time_zone
    time = TimeFormat(columns, dates="month_first" if source.month_first else None)
    profile = FormatProfile(sender="", time=time, columns=())
    options = ReadOptions(
        source.time_zone,
        names=source.policy.names,
        asks_about_zones=False,
        rejects_vague_zones=True,
    )
    reconcile_zone(table, profile, options, is_proposed=False)
    return source.time_zone
