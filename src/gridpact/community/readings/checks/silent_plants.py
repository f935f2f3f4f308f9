"""Plants that feed in nothing, in an import or on the latest days of the stored readings.

A failed meter and a roof under snow give the same zeros. Only the plant's earlier days and the
other plants can tell them apart, and a person must where these do not.
"""

from itertools import groupby
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.checks.day_totals import (
    FEED_IN,
    HISTORY_DAYS,
    LOW_USUAL_WH,
    REFERENCE_DAYS,
    REFERENCE_DAYS_MIN,
)
from gridpact.community.readings.checks.dead_meters import advise_on_zeros, find_dead_end
from gridpact.core.text.translation import DayRange, Message

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.checks.day_totals import DayTotal
    from gridpact.ledger.days.types import DayEnergy

    Weather = Callable[[date], float | None]
    """The other plants' multiple of their usual energy on a day; None if they are too few."""

SILENT_DAYS = 14
"""Length from which any run of days without feed-in is reported."""
OWN_USE_DAYS, SNOW_DAYS = 2, 7
"""Days without feed-in that a household's own use explains, and that snow on most roofs does."""
RUNNING_SHARE, SURPLUS_SHARE = 0.2, 0.5
"""The other plants' shares of their usual energy at which any plant runs, and has a surplus."""
SUMMER = range(5, 10)
"""The months in which no snow stays on a European roof."""


def check_silence(
    name: str,
    days: Mapping[date, DayTotal],
    new: Collection[date],
    weather: Weather,
    *,
    has_own_use: bool,
) -> list[Finding]:
    """Report the runs of zeros that the new days make doubtful or long, or that end a month.

    A run that was doubtful before them has been answered, so snow does not hold each daily file.

    Args:
        days: a metering point's feed-in as it will be after the import.
        has_own_use: whether the member consumes too, and so may use all its power for days.
    """
    if findings := list(_check_runs(name, days, new, weather, has_own_use=has_own_use)):
        return findings
    stored = {day: total for day, total in days.items() if day not in new}
    texts = list(find_dead_end(name, FEED_IN, {day: days[day] for day in new}, stored))
    # Snow or a dark day can end a month too, but the other plants then show it.
    last = max(days)
    share = weather(last) if texts else None
    is_bright = last.month in SUMMER if share is None else share >= SURPLUS_SHARE
    return [Finding("silent_plant", Level.CONFIRM, text) for text in texts if is_bright]


def _check_runs(
    name: str,
    days: Mapping[date, DayTotal],
    new: Collection[date],
    weather: Weather,
    *,
    has_own_use: bool,
) -> Iterator[Finding]:
    earlier_wh: list[int] = []
    for is_silent, group in groupby(sorted(days), lambda day: not days[day].energy_wh):
        run = [day for day in group if days[day].shape or day in new]
        known = [day for day in run if day not in new]
        if is_silent and known != run:
            is_doubtful, was_doubtful = (
                _is_doubtful(part, earlier_wh[-REFERENCE_DAYS:], weather, has_own_use=has_own_use)
                for part in (run, known)
            )
            becomes_long = len(known) < SILENT_DAYS <= len(run)
            if becomes_long or (is_doubtful and not was_doubtful):
                level = Level.CONFIRM if is_doubtful or not has_own_use else Level.WARNING
                yield Finding("silent_plant", level, _describe(name, run[0], run[-1]))
        earlier_wh += (days[day].energy_wh for day in run)


def _is_doubtful(
    run: Sequence[date], reference_wh: Sequence[int], weather: Weather, *, has_own_use: bool
) -> bool:
    """Return whether a run of zeros is longer than the days before it and the weather explain."""
    dark_days = sum(wh < LOW_USUAL_WH for wh in reference_wh)
    if len(reference_wh) < REFERENCE_DAYS_MIN or 2 * dark_days > len(reference_wh):
        return False
    # The dark days of the last weeks could also have come in a row.
    explained = dark_days + (OWN_USE_DAYS if has_own_use else 0)
    if len(run) <= explained:
        return False
    shares = [share for day in run if (share := weather(day)) is not None]
    share_min = SURPLUS_SHARE if has_own_use else RUNNING_SHARE
    if sum(share >= share_min for share in shares) > explained:
        return True
    may_be_snow = len(shares) == len(run) and run[0].month not in SUMMER
    # A single overcast day can leave a plant below its inverter's starting power.
    return len(run) > explained + (SNOW_DAYS if may_be_snow else 1)


def _describe(name: str, first_day: date, last_day: date) -> Message:
    return Message(
        "{name}: nothing was fed in during {days}. Unless the plant is under snow or "
        "switched off, its meter may have failed. {remedy}",
        remedy=advise_on_zeros(),
        name=name,
        days=DayRange(first_day, last_day),
    )


def check_plants(office: Office, people: Iterable[Person]) -> list[Finding]:
    """Warn of silent plants. Days are read backwards, and only until every plant has fed in."""
    days = office.entries.list_days("energy")[-HISTORY_DAYS:]
    if len(days) < SILENT_DAYS:
        return []
    plants = {
        ledger_point_id(office, holding.point): (person.member.name, holding)
        for person in people
        for holding in person.member.holdings
        if holding.gives and holding.first_day <= days[-1] <= holding.last_day
    }
    silent: dict[str, list[date]] = {point: [] for point in plants}
    undecided = set(plants)
    for day in reversed(days):
        if not undecided:
            break
        feeds_in = office.entries.summarize_day("energy", day, _list_feed_in)
        for point in undecided & feeds_in.keys():
            if feeds_in[point]:
                undecided.remove(point)
            else:
                silent[point].append(day)
    texts = [
        _describe(name if name == held.point else f"{name}, {held.point}", run[-1], run[0])
        for point, (name, held) in plants.items()
        # A point with both directions that has never fed in may have no plant.
        if len(run := silent[point]) >= SILENT_DAYS and not (held.takes and point in undecided)
    ]
    return [Finding("silent_plant", Level.WARNING, text) for text in texts]


def _list_feed_in(energies: Mapping[str, DayEnergy]) -> dict[str, bool]:
    """Tell for each metering point with measured feed-in whether any of it is above zero."""
    return {
        point.point: any(point.given_wh)
        for energy in energies.values()
        for point in energy.points
        if point.given_wh and not point.estimated
    }
