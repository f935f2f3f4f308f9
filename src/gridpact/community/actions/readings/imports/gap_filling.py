"""Estimates for missing days without an import."""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.billing.changed_amounts import Correction, corrections
from gridpact.community.actions.readings.imports.late_readings import has_ended
from gridpact.community.billing.issue_log import require_issued
from gridpact.community.ledger_days import energy_of, unsettled_days
from gridpact.community.members.directory import read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.readings.checks.amounts import compare_amounts
from gridpact.community.readings.checks.day_totals import DayTotals, sum_ledger, sum_updates
from gridpact.community.readings.estimates import with_estimates
from gridpact.community.readings.intervals import align_intervals
from gridpact.community.readings.register_sums import list_days, read_sums
from gridpact.community.readings.settlement import awaits_files, plan_settlement
from gridpact.community.readings.updates import add_partial_days, plan_reports
from gridpact.community.views.readings.completeness import find_first_day
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.office import Office, Task
    from gridpact.core.text.translation import Message


class GapFilling(NamedTuple):
    """Estimates of missing readings, with the days that they complete and the bills that change."""

    totals: DayTotals
    settled: list[date]
    """Days that become complete."""
    waiting: dict[date, list[str]]
    """Names of members whose readings cannot be estimated, by day."""
    changes: list[Correction]
    tasks: list[Task]
    outliers: Sequence[Message] = ()
    """Warnings about unusual amounts. No import has checked the measured parts of these days."""


def plan_gap_filling(office: Office, first_day: date, last_day: date) -> GapFilling:
    """Plan estimates from the week or the day before, for meters without readings on these days."""
    require_issued(office)
    people = read_people(office.folder)
    backlog = get_mode(office).plan_backlog(people)
    days = {
        day
        for day in days_between(max(find_first_day(office) or date.max, first_day), last_day)
        if awaits_files(office, day) and not has_ended(office, day)
    }
    sums = {
        item: list_days(item, office.settings.zone)
        for own in read_sums(office.folder).values()
        for item in own
    }
    sums = {item: spanned for item, spanned in sums.items() if not days.isdisjoint(spanned)}
    # A register's gap may have begun on days that were estimated before its energy was known.
    revised = {day for spanned in sums.values() for day in spanned if not has_ended(office, day)}

    def is_wanted(member_id: str, day: date) -> bool:
        return day in days or (day in revised and energy_of(office, member_id, day) is not None)

    parts = add_partial_days(office, people, {}, days | revised)
    wanted = {
        key: energy for key, energy in parts.items() if is_wanted(*key) and key[1] <= last_day
    }
    aligned = align_intervals(office, people, wanted, ())
    measured = aligned.imported | aligned.stored
    firsts = [min(by_day) for by_day in sum_ledger(office).values()]
    start = min([*firsts, *(day for _, day in measured)], default=date.max)
    filled = {}
    if start <= last_day:
        filled = with_estimates(office, people, measured, days_between(start, last_day), list(sums))
    energies = {key: energy for key, energy in filled.items() if is_wanted(*key)}
    incomplete = plan_settlement(office, people, days, {}).waiting.keys() | (
        days & unsettled_days(office)
    )
    due = {*incomplete, *backlog.days, *(day for _, day in energies)}
    settlements = plan_settlement(office, people, due, energies)
    tasks = [*backlog.enrolment, *plan_reports(energies), *settlements.tasks]
    tasks += get_mode(office).plan_day_billing(tasks) if tasks else []
    new = {key: energy for key, energy in energies.items() if key not in aligned.stored}
    totals = sum_updates(office, new)
    members = [person.member for person in people]
    return GapFilling(
        totals,
        sorted(incomplete - settlements.waiting.keys()),
        settlements.waiting,
        list(corrections(office, people, tasks)),
        tasks,
        compare_amounts(members, totals, sum_ledger(office, near=totals)).outliers,
    )
