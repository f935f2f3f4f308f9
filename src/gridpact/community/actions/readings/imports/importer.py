"""Import meter files: find readings that are new or differ, and the days to settle with them."""

from dataclasses import dataclass, replace
from datetime import date
from functools import partial
from typing import TYPE_CHECKING

from gridpact.community.actions.billing.changed_amounts import corrections
from gridpact.community.actions.readings.imports.devices import compare_with_devices, plan_overrides
from gridpact.community.actions.readings.imports.file_kinds import add_series_faults, is_series_file
from gridpact.community.actions.readings.imports.late_readings import (
    has_ended,
    remove_late_readings,
)
from gridpact.community.actions.readings.imports.stored_readings import (
    check_plausibility,
    check_replacements,
)
from gridpact.community.actions.readings.imports.summary import (
    describe_files,
    describe_invoiced_imbalance,
    describe_split_intervals,
    find_estimated_days,
    find_skipped_days,
    replaces_readings,
    sum_new_wh,
)
from gridpact.community.actions.readings.imports.types import Import
from gridpact.community.actions.readings.imports.unbilled import Unbilled, examine_unbilled
from gridpact.community.billing.issue_log import require_issued
from gridpact.community.findings import build_stop
from gridpact.community.ledger_days import unsettled_days
from gridpact.community.members.contract_parties import restrict_to_contracts
from gridpact.community.members.directory import read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.readings.backlog import Backlog
from gridpact.community.readings.checks.amounts import Comparison
from gridpact.community.readings.checks.gross_values import Overlaps, find_overlaps
from gridpact.community.readings.deliveries import (
    describe_other_communities,
    has_partial_days,
    list_archived,
    list_cancellation_files,
    list_community_ids,
    list_whole_days,
    read_own_ids,
)
from gridpact.community.readings.directions import describe_unseen_directions
from gridpact.community.readings.estimates import rescale_estimates, with_estimates
from gridpact.community.readings.formats import load_formats
from gridpact.community.readings.gaps import days_with_readings, silent_days
from gridpact.community.readings.import_log import hash_file
from gridpact.community.readings.intervals import (
    AlignedReadings,
    align_intervals,
    describe_longer_intervals,
)
from gridpact.community.readings.meter_files import read_member_readings
from gridpact.community.readings.operator_points import contradictions, points_of
from gridpact.community.readings.operator_report import Difference
from gridpact.community.readings.quality import Marks, find_marks
from gridpact.community.readings.register_merger import RegisterMerger
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.readings.skipped_days import describe_skipped_days, describe_skipped_gaps
from gridpact.community.readings.updates import (
    Updates,
    add_partial_days,
    find_updates,
    plan_reports,
)
from gridpact.community.trading.intensities import plan_intensities
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Plain
from gridpact.energy.metering.folders import describe_skipped, expand_folders
from gridpact.energy.metering.messages.content import Cause, Content
from gridpact.energy.metering.messages.files import is_message_file, read_contents
from gridpact.energy.metering.types import ReadOptions

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.community.member_types import Member, Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings, RegisterSum
    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.ledger.days.types import MarkedEnergy

    _Energies = dict[tuple[str, date], MarkedEnergy]

_NAMES_MAX = 5
"""Number of files that an error lists in full."""


def import_of(
    office: Office,
    files: Sequence[Path],
    form: Mapping[str, str],
    *,
    estimates: bool,
    mapped: Sequence[FormatProfile] = (),
    parsed: Mapping[Path, Content] | None = None,
    replaces_devices: bool = False,
) -> Import:
    """Read meter files and series of carbon intensities, and plan the ledger transactions.

    Args:
        files: meter files, or folders that contain them.
        form: keys of [profiles] for format details that cannot be detected.
        estimates: whether to fill gaps and members' missing days from the previous week.
        mapped: profiles that the user has just defined; they precede the stored ones.
        parsed: the content of messages that the caller has already read.
        replaces_devices: whether the files replace the readings of devices that a market bills.

    Raises:
        InputError: a file cannot be read, or no series belongs to a member.
    """
    require_issued(office)
    cancellations = list_cancellation_files(files)
    skipped_files, files = describe_skipped(files), expand_folders(files)
    people = read_people(office.folder)
    backlog = get_mode(office).plan_backlog(people)
    digests = [hash_file(path) for path in files if path.is_file()]
    contents = _read_messages(files, parsed or {})
    cancellations += [path for path, content in contents.items() if content.cancellations]
    plan = _create_empty_plan(examine_unbilled(office, contents))._replace(
        doubts=[*skipped_files], digests=digests, cancellations=cancellations
    )
    options = ReadOptions(
        office.settings.time_zone,
        form,
        [*mapped, *load_formats(office.folder).values()],
        fill_whole_days=False,
        list_earlier=partial(list_archived, office.folder),
        communities=read_own_ids(office),
        parsed={path: content.curves for path, content in contents.items()},
    )
    series = [p for p in files if p not in contents and is_series_file(office, p, options)]
    intensities = plan_intensities(office, series)
    plan = plan._replace(intensities=intensities, tasks=[*intensities.tasks])
    files = [path for path in files if path not in series]
    files = [path for path in files if path not in contents or contents[path].curves]
    if not files:
        if contents or not series:
            _require_usable_messages(contents, plan.unbilled)
        return plan
    members = [item.member for item in people]
    try:
        content = read_member_readings(files, members, options)
    except InputError as error:
        tables = [path for path in files if path not in contents]
        raise add_series_faults(office, tables, options, error) from None
    readings, formats, notes, skipped, miscounts, absent = content
    registers = RegisterMerger(office, readings)
    unseen = describe_unseen_directions(office, people, absent)
    plan = plan._replace(
        # Only chosen and detected profiles are remembered.
        formats=[replace(f, basis="chosen") if f.profile in mapped else f for f in formats],
        about_files=[*notes, *registers.notes],
        doubts=[*backlog.warnings, *skipped_files, *skipped, *registers.warnings, *unseen],
        miscounts=miscounts,
        replaces_devices=replaces_devices,
        register_sums=registers.list_sums(),
        register_ends=registers.ends,
    )
    planner = _Planner(office, people, members, readings, estimates)
    plan = planner.check_files(plan)
    is_message = any(file_format.delivery for file_format in formats)
    updates = find_updates(office, people, readings, estimates=estimates, is_message=is_message)
    plan, aligned = planner.select_updates(plan, updates)
    # Estimates come first, so that the checks see the values that are billed.
    measured = aligned.imported
    aligned = planner.add_estimates(aligned, plan.register_sums)
    if estimates and (gaps := find_skipped_days(office, people, measured, aligned.imported)):
        plan = plan._replace(gaps=gaps, awaits_rest=plan.awaits_rest or bool(plan.parts))
    plan = check_plausibility(office, people, plan, readings, aligned.imported, updates)
    plan = check_replacements(office, people, plan, aligned.imported, updates, files, options)
    return planner.plan_tasks(plan, aligned, backlog)


def _read_messages(files: Sequence[Path], parsed: Mapping[Path, Content]) -> dict[Path, Content]:
    known = {path: parsed[path] for path in files if path in parsed}
    return known | read_contents(p for p in files if p not in known and is_message_file(p))


@dataclass(frozen=True, slots=True)
class _Planner:
    """The steps from the files' readings to transactions. Each fills in its part of the plan."""

    office: Office
    people: list[Person]
    members: list[Member]
    readings: Readings
    estimates: bool

    def check_files(self, plan: Import) -> Import:
        """Add the findings that need no stored readings."""
        readings = self.readings
        plan = plan._replace(
            span=(readings.days[0], readings.days[-1]),
            foreign=list(describe_other_communities(self.office, list_community_ids(plan.formats))),
            awaits_rest=has_partial_days(readings, self.members, plan.formats),
        )
        is_partial = any(file_format.delivery for file_format in plan.formats)
        # A message has the registers at the grid connection, and no columns that could be renamed.
        if not is_partial:
            plan = plan._replace(overlaps=find_overlaps(self.office.folder, readings, self.people))
        if not readings.stated:
            return plan
        reported = points_of(readings)
        return plan._replace(
            doubts=[*plan.doubts, *contradictions(reported, self.members, is_partial=is_partial)],
            differences=self._compare_allocation(is_partial=is_partial),
            operator_points=None if is_partial else reported,
        )

    def _compare_allocation(self, *, is_partial: bool) -> list[Difference]:
        # The operator applies the key within each community id, and the table has no such groups.
        if len(self.office.settings.eda.community_ids) > 1:
            return []
        compare = partial(get_mode(self.office).compare_allocation, self.readings, self.members)
        if not is_partial:
            return compare()
        # A key's allocation depends on all metering points, and messages may have only some.
        whole = set(map(str, list_whole_days(self.readings, self.members)))
        return [item for item in compare() if item.start[:10] in whole] if whole else []

    def select_updates(self, plan: Import, updates: Updates) -> tuple[Import, AlignedReadings]:
        """Find the new or changed readings of open days, with one interval for each day."""
        office = self.office
        energies, late = remove_late_readings(office, updates.energies, updates.incomplete)
        if self.estimates:
            people = restrict_to_contracts(office, self.people)
            energies = add_partial_days(office, people, energies, self._list_estimated(energies))
        gaps = {
            day: names
            for day, names in updates.incomplete.items()
            if office.settings.bills_day(day) and not has_ended(office, day)
        }
        aligned = align_intervals(office, self.people, energies, unsettled_days(office))
        days = {day for _, day in aligned.imported}
        warnings = [*plan.doubts, *late, *describe_split_intervals(updates.redundant_rows)]
        notes = [
            *plan.about_files,
            *describe_files(office, self.readings, plan.formats, len(plan.cancellations)),
        ]
        if aligned.days:
            # If other members' stored readings lose detail, the inbox leaves the file to a person.
            (warnings if aligned.stored else notes).append(aligned.describe())
        plan = plan._replace(
            ignored=updates.ignored,
            doubts=warnings,
            miscounts=[*plan.miscounts, *describe_split_intervals(updates.lost_rows)],
            longer_intervals=list(describe_longer_intervals(office, aligned.imported)),
            membership_gaps=list(describe_skipped_gaps(office, self.people, self.readings)),
            without_member=list(describe_skipped_days(office, self.people, self.readings, days)),
            about_files=notes,
            gaps=gaps,
            silent=silent_days(
                office, self.people, {day for _, day in aligned.imported | aligned.stored}
            ),
            parts=updates.parts,
            awaits_rest=plan.awaits_rest or bool(updates.incomplete and updates.parts),
            may_be_cut_off=updates.may_be_cut_off,
            replaces=bool(updates.replaced_parts),
        )
        return plan, aligned

    def add_estimates(
        self, aligned: AlignedReadings, sums: Sequence[RegisterSum]
    ) -> AlignedReadings:
        """Estimate the gaps if that is allowed, or else only adjust earlier estimates to `sums`."""
        office = self.office
        energies = aligned.imported | aligned.stored
        span = days_with_readings(office, {day for _, day in energies})
        if not span or not (self.estimates or sums):
            return aligned
        people = restrict_to_contracts(office, self.people)
        if self.estimates:
            wanted = self._list_estimated(energies)
            filled = with_estimates(office, people, energies, span, sums)
            energies = {key: item for key, item in filled.items() if key[1] in wanted}
        else:
            rescaled = rescale_estimates(office, people, energies, span, sums)
            energies |= {
                key: item for key, item in rescaled.items() if not has_ended(office, key[1])
            }
        return aligned._replace(
            imported={key: item for key, item in energies.items() if key not in aligned.stored},
            stored={key: item for key, item in energies.items() if key in aligned.stored},
        )

    def _list_estimated(self, energies: _Energies) -> set[date]:
        """Return the days whose gaps an import with estimates fills."""
        office = self.office
        return {
            day
            for day in days_with_readings(office, {day for _, day in energies})
            if (office.settings.bills_day(day) or day in self.readings.days)
            and not has_ended(office, day)
        }

    def plan_tasks(self, plan: Import, aligned: AlignedReadings, backlog: Backlog) -> Import:
        """Add the transactions that report and settle the days, and their effects."""
        office = self.office
        people = self.people
        mode = get_mode(office)
        bills_day = office.settings.bills_day
        energies = aligned.imported | aligned.stored
        silent = plan.silent
        changed = {day for _, day in energies}
        # An interrupted import may have left readings that no settlement has followed.
        due = {*changed, *silent, *unsettled_days(office), *backlog.days}
        settlements = plan_settlement(office, people, due, energies)
        tasks = [*backlog.enrolment, *plan_reports(energies), *settlements.tasks]
        differences = compare_with_devices(office, people, self.readings, tasks)
        if plan.replaces_devices:
            tasks += plan_overrides(office, differences)
        tasks += mode.plan_day_billing(tasks)
        warnings = [*plan.doubts]
        if self.readings.stated:
            billed = list(filter(bills_day, changed))
            warnings += mode.describe_unbilled_energy(people, billed, tasks)
        taken_wh, fed_in_wh = sum_new_wh(office, aligned.imported)
        return plan._replace(
            days=sorted(changed.difference(silent)),
            taken_wh=taken_wh,
            fed_in_wh=fed_in_wh,
            settled=sorted(changed.difference(settlements.waiting)),
            waiting={day: names for day, names in settlements.waiting.items() if bills_day(day)},
            estimated=find_estimated_days(office, people, energies),
            marks=find_marks(office, people, list(filter(bills_day, self.readings.days)), energies),
            doubts=warnings,
            # Intensities come first, because a day can become final with its readings.
            tasks=[*plan.intensities.tasks, *tasks],
            changes=list(corrections(office, people, tasks)),
            replaces=plan.replaces or replaces_readings(office, energies),
            imbalance=describe_invoiced_imbalance(office, people, energies),
            device_differences=differences,
        )


def _require_usable_messages(contents: Mapping[Path, Content], unbilled: Unbilled) -> None:
    """Reject files without readings, unless they are messages to record or to set aside."""
    problems = [
        Problem(path.name, text)
        for path, content in contents.items()
        for text in content.list_texts(Cause.UNKNOWN, Cause.TEST, Cause.CANCELLATION)
    ]
    if not contents or (problems and not unbilled.totals):
        raise InputError(
            problems or [Problem(Message("files"), Message("no meter file was given"))]
        )


def _create_empty_plan(unbilled: Unbilled) -> Import:
    return Import(
        days=[],
        taken_wh=0,
        fed_in_wh=0,
        settled=[],
        waiting={},
        silent=[],
        estimated={},
        marks=Marks({}, {}),
        ignored={},
        about_files=[],
        gaps={},
        doubts=[],
        foreign=[],
        overlaps=Overlaps(),
        differences=[],
        tasks=[],
        operator_points=None,
        changes=[],
        comparison=Comparison([], [], None),
        shapes=[],
        totals={},
        replaces=False,
        awaits_rest=False,
        unknown_age=[],
        replacements=[],
        repeats=[],
        imbalance=[],
        span=None,
        formats=[],
        digests=[],
        cancellations=[],
        unbilled=unbilled,
    )


def require_past(plan: Import, today: date, files: Sequence[Path]) -> None:
    """Reject readings that are dated after today.

    Raises:
        InputError: the import contains a future day.
    """
    last_day = max([*plan.days, *plan.gaps], default=today)
    if last_day <= today:
        return
    day, names = Plain(last_day), [path.name for path in files]
    if len(names) == 1:
        text = Message(
            "has readings of {day}, which is in the future; check the year in the files", day=day
        )
    else:
        text = Message(
            "one of these files has readings of {day}, which is in the future; check their years",
            day=day,
        )
    where = ", ".join(names if len(names) <= _NAMES_MAX else [names[0], "…", names[-1]])
    raise build_stop("readings_in_future", [Problem(where, text)])
