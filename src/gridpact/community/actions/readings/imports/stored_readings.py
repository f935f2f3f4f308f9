"""Compare an import's readings with the stored ones, and add the doubts to its plan."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.actions.readings.imports.types import Import
from gridpact.community.members.sites import FUELS
from gridpact.community.modes.lookup import get_mode
from gridpact.community.readings.checks.amounts import (
    check_rating,
    compare_amounts,
    find_new_records,
    find_scaled_replacements,
)
from gridpact.community.readings.checks.day_parts import KnownDays, find_scaled_parts
from gridpact.community.readings.checks.day_totals import sum_ledger, sum_updates
from gridpact.community.readings.checks.repeated_days import (
    find_equal_meters,
    find_repeated_days,
    find_stuck_meters,
)
from gridpact.community.readings.checks.shapes import check_shapes
from gridpact.community.readings.checks.shifted_times import find_shifted_times
from gridpact.community.readings.checks.swapped_meters import find_swapped_meters
from gridpact.community.readings.updates import Updates
from gridpact.community.readings.versions import (
    describe_repeated_tables,
    describe_replacements,
    describe_unknown_age,
    describe_zeroed_days,
)
from gridpact.energy.metering.types import ReadOptions
from gridpact.energy.tables.calendar import parse_zone

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings
    from gridpact.ledger.days.types import MarkedEnergy

    _Energies = dict[tuple[str, date], MarkedEnergy]

_OUTLIER_CHECKS = (
    find_swapped_meters,
    find_repeated_days,
    find_equal_meters,
    find_stuck_meters,
    find_scaled_replacements,
    find_new_records,
)


def check_plausibility(
    office: Office,
    people: list[Person],
    plan: Import,
    readings: Readings,
    energies: _Energies,
    updates: Updates,
) -> Import:
    """Add the signs that readings are implausible."""
    members = [person.member for person in people]
    totals = sum_updates(office, energies)
    history = sum_ledger(office, near=totals, incomplete=updates.incomplete)
    known = KnownDays(energies, totals, history)
    parts = find_scaled_parts(office, people, readings, updates.parts, known)
    comparison = compare_amounts(members, totals, history)
    for find in _OUTLIER_CHECKS:
        comparison.outliers.extend(find(members, totals, history))
    comparison.outliers.extend(describe_zeroed_days(office, energies))
    sites = get_mode(office).read_sites(people)
    for person in people:
        if (site := sites[person.id]).plant_w:
            rated_w = site.plant_w + (site.battery_w or 0)
            comparison.outliers.extend(check_rating(person.member, rated_w, totals, history))
    engines = [person.member for person in people if sites[person.id].technology in FUELS]
    shapes = check_shapes(members, totals, history, parts, engines)
    shapes += find_shifted_times(members, totals, history, parse_zone(office.settings.time_zone))
    return plan._replace(totals=totals, comparison=comparison, shapes=shapes)


def check_replacements(
    office: Office,
    people: list[Person],
    plan: Import,
    energies: _Energies,
    updates: Updates,
    files: Sequence[Path],
    options: ReadOptions,
) -> Import:
    """Add the signs that readings are older than the stored ones that they replace."""
    members = [person.member for person in people]
    parts = updates.replaced_parts
    # Messages state when they were created, so only a table can be older without showing it.
    has_tables = not all(file_format.delivery for file_format in plan.formats)
    replacements = describe_replacements(office, people, energies, parts) if has_tables else ()
    return plan._replace(
        unknown_age=list(describe_unknown_age(office, members, plan.formats, energies)),
        replacements=list(replacements),
        repeats=list(describe_repeated_tables(office, people, files, options, energies, parts)),
    )
