"""Import meter files: find readings that are new or differ, and the days to settle with them."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from datetime import date, timedelta
from functools import partial
from typing import TYPE_CHECKING

from gridpact.community.actions.corrections import corrections
from gridpact.community.actions.imports.types import Import
from gridpact.community.actions.imports.unbilled import Unbilled, examine_unbilled
from gridpact.community.csv_files import csv_bytes
from gridpact.community.findings import build_stop
from gridpact.community.ledger_days import energy_of, settled_day, unsettled_days
from gridpact.community.membership.contract_parties import restrict_to_contracts
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.terms import point_id
from gridpact.community.modes.lookup import get_mode
from gridpact.community.periods.issue_log import require_issued
from gridpact.community.readings.allocation_balance import describe_imbalance
from gridpact.community.readings.amounts import (
    Comparison,
    compare_amounts,
    sum_ledger,
    sum_updates,
)
from gridpact.community.readings.deliveries import (
    archive_cancellation,
    archive_messages,
    describe_other_communities,
    has_partial_days,
    list_archived,
    list_cancellation_files,
    list_community_ids,
    list_whole_days,
    read_own_ids,
)
from gridpact.community.readings.directions import describe_unseen_directions
from gridpact.community.readings.estimates import with_estimates
from gridpact.community.readings.formats import load_formats, remember_formats
from gridpact.community.readings.gaps import (
    days_with_readings,
    silent_days,
)
from gridpact.community.readings.gross_values import Overlaps, find_overlaps
from gridpact.community.readings.import_log import hash_file, record_imported
from gridpact.community.readings.intervals import align_intervals
from gridpact.community.readings.meter_files import read_member_readings
from gridpact.community.readings.operator_points import (
    contradictions,
    keep_points,
    points_of,
)
from gridpact.community.readings.operator_report import Difference
from gridpact.community.readings.quality import Marks, find_marks
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.readings.shapes import check_shapes
from gridpact.community.readings.skipped_days import describe_skipped_days
from gridpact.community.readings.updates import find_updates, plan_reports
from gridpact.community.readings.versions import (
    describe_repeated_tables,
    describe_replacements,
    describe_unknown_age,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.core.text.translation import Message, Plain
from gridpact.energy.metering.folders import describe_skipped, expand_folders
from gridpact.energy.metering.messages.content import Cause, Content
from gridpact.energy.metering.messages.files import is_message_file, read_contents
from gridpact.energy.metering.types import ReadOptions
from gridpact.ledger.days.intervals import slot_wh

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings
    from gridpact.energy.metering.profile import FormatProfile
    from gridpact.ledger.days.types import MarkedEnergy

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
) -> Import:
    """Read meter files and plan the ledger transactions for them.

    Args:
        files: meter files, or folders that contain them.
        form: keys of [profiles] for format details that cannot be detected.
        estimates: whether to fill gaps and members' missing days from the previous week.
        mapped: profiles that the user has just defined; they precede the stored ones.
        parsed: the content of messages that the caller has already read.

    Raises:
        InputError: a file cannot be read, or no series belongs to a member.
    """
    require_issued(office)
    cancellations = list_cancellation_files(files)
    skipped_files, files = describe_skipped(files), expand_folders(files)
    people, mode = read_people(office.folder), get_mode(office)
    backlog = get_mode(office).plan_backlog(people)
    members = [item.member for item in people]
    digests = [hash_file(path) for path in files if path.is_file()]
    contents = {path: parsed[path] for path in files if parsed and path in parsed}
    contents |= read_contents(p for p in files if p not in contents and is_message_file(p))
    unbilled = examine_unbilled(office, contents)
    cancellations += [path for path, content in contents.items() if content.cancellations]
    if not (files := [path for path in files if path not in contents or contents[path].curves]):
        plan = _plan_without_readings(contents, unbilled)
        return plan._replace(doubts=[*skipped_files], digests=digests, cancellations=cancellations)
    confirmed = [*mapped, *load_formats(office.folder).values()]
    options = ReadOptions(office.settings.time_zone, form, confirmed, fill_whole_days=False)
    options = replace(
        options,
        list_earlier=partial(list_archived, office.folder),
        communities=read_own_ids(office),
        parsed={path: content.curves for path, content in contents.items()},
    )
    readings, formats, about_files, skipped, absent = read_member_readings(files, members, options)
    # Only chosen and detected profiles are remembered.
    formats = [replace(f, basis="chosen") if f.profile in mapped else f for f in formats]
    warnings: list[str | Message] = [*backlog.warnings, *skipped_files, *skipped]
    warnings += describe_unseen_directions(office, people, absent)
    is_partial = any(file_format.delivery for file_format in formats)
    differing: list[Difference] = []
    reported = None
    if readings.stated:
        reported = points_of(readings)
        warnings.extend(contradictions(reported, members, is_partial=is_partial))
        # The operator applies the key within each community id, and the table has no such groups.
        has_one_id = len(office.settings.eda.community_ids) < 2
        if has_one_id and not is_partial:
            differing = mode.compare_allocation(readings, members)
        elif has_one_id and (whole := set(map(str, list_whole_days(readings, members)))):
            # A key's allocation depends on all metering points, and messages may have only some.
            compared = mode.compare_allocation(readings, members)
            differing = [item for item in compared if item.start[:10] in whole]
    energies, ignored = find_updates(office, people, readings, estimates=estimates)
    ended = {day for day in {day for _, day in energies} if has_ended(office, day)}
    if late := {day for day in ended if not _matches_settled_sums(office, day, energies)}:
        warnings.append(
            Message(
                "readings from {first} to {last} come too late: those days can no longer be "
                "corrected",
                first=Plain(min(late)),
                last=Plain(max(late)),
            )
            if len(late) > 1
            else Message(
                "readings of {day} come too late: those days can no longer be corrected",
                day=Plain(min(late)),
            )
        )
    energies = {key: energy for key, energy in energies.items() if key[1] not in ended}
    unsettled = unsettled_days(office)
    aligned = align_intervals(office, people, energies, unsettled)
    energies = aligned.imported
    notes: list[str | Message] = [*about_files]
    notes += describe_skipped_days(office, people, readings, {day for _, day in energies})
    bills_day = office.settings.bills_day
    if (first := office.settings.first_billed_day) and readings.days[0] < first:
        notes.append(Message("Readings before {day} are stored, but never billed.", day=first))
    if cancellations:
        notes.append(
            Message(
                "{count} file with cancellations is copied too.",
                "{count} files with cancellations are copied too.",
                count=len(cancellations),
            )
        )
    if any(file_format.overrides_unit for file_format in formats):
        notes.append(Message("The unit contradicts the file, so it applies to this import only."))
    if aligned.days:
        # If other members' stored readings lose detail, the inbox leaves the file to a person.
        (warnings if aligned.stored else notes).append(aligned.describe())
    updates = sum_updates(office, energies)
    history = sum_ledger(office, near=updates)
    comparison = compare_amounts(members, updates, history)
    unknown_age = list(describe_unknown_age(office, members, formats, energies))
    # Messages state when they were created, so only a table can be older without showing it.
    has_tables = not all(file_format.delivery for file_format in formats)
    replacements = list(describe_replacements(office, people, energies)) if has_tables else []
    repeats = list(describe_repeated_tables(office, people, files, options, energies))
    energies |= aligned.stored
    silent = silent_days(office, people, {day for _, day in energies})
    if estimates and (span := days_with_readings(office, {day for _, day in energies})):
        filled = with_estimates(office, restrict_to_contracts(office, people), energies, span)
        wanted = {day for day in span if bills_day(day) or day in readings.days}
        energies = {
            key: item
            for key, item in filled.items()
            if key[1] in wanted and not has_ended(office, key[1])
        }
    estimated = _find_estimated_days(office, people, energies)
    changed = {day for _, day in energies}
    days = sorted(changed.difference(silent))
    # An interrupted import may have left readings that no settlement has followed.
    settlements = plan_settlement(
        office, people, {*changed, *silent, *unsettled, *backlog.days}, energies
    )
    tasks = [*backlog.enrolment, *plan_reports(energies), *settlements.tasks]
    tasks += mode.plan_day_billing(tasks)
    if readings.stated:
        warnings += mode.describe_unbilled_energy(people, list(filter(bills_day, changed)), tasks)
    new = {key: energy for key, energy in energies.items() if key not in aligned.stored}
    taken_wh, fed_in_wh = _sums_wh(office, new)
    return Import(
        days=days,
        taken_wh=taken_wh,
        fed_in_wh=fed_in_wh,
        settled=sorted(changed.difference(settlements.waiting)),
        waiting={day: names for day, names in settlements.waiting.items() if bills_day(day)},
        silent=silent,
        estimated=estimated,
        marks=find_marks(office, people, list(filter(bills_day, readings.days)), energies),
        ignored=ignored,
        about_files=notes,
        gaps={} if estimates else _find_gaps(people, readings, bills_day),
        doubts=warnings,
        foreign=list(describe_other_communities(office, list_community_ids(formats))),
        # A message has the registers at the grid connection, and no columns that could be renamed.
        overlaps=Overlaps() if is_partial else find_overlaps(office.folder, readings, people),
        differences=differing,
        tasks=tasks,
        operator_points=None if is_partial else reported,
        changes=list(corrections(office, people, tasks)),
        comparison=comparison,
        shapes=check_shapes(members, updates, history),
        totals=sum_updates(office, new),
        replaces=_replaces_readings(office, energies),
        awaits_rest=has_partial_days(readings, members, formats),
        unknown_age=unknown_age,
        replacements=replacements,
        repeats=repeats,
        imbalance=_describe_invoiced_imbalance(office, people, energies),
        span=(readings.days[0], readings.days[-1]),
        formats=formats,
        digests=digests,
        cancellations=cancellations,
        unbilled=unbilled,
    )


def _plan_without_readings(contents: Mapping[Path, Content], unbilled: Unbilled) -> Import:
    """Return the import of messages that are only recorded or set aside."""
    problems = [
        Problem(path.name, text)
        for path, content in contents.items()
        for text in content.list_texts(Cause.UNKNOWN, Cause.TEST, Cause.CANCELLATION)
    ]
    if not contents or (problems and not unbilled.totals):
        raise InputError(
            problems or [Problem(Message("files"), Message("no meter file was given"))]
        )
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
    if not plan.days or plan.days[-1] <= today:
        return
    day, names = Plain(plan.days[-1]), [path.name for path in files]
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


def differences_file(office: Office, plan: Import) -> Path:
    """Return the path of the CSV file that lists differences from the operator's allocation."""
    return office.folder / "differences" / f"{plan.differences[0].start[:10]}.csv"


def keep_findings(office: Office, plan: Import) -> list[Path]:
    """Save an import's allocation differences, points, digests and formats; return new formats."""
    for cancellation in plan.cancellations:
        archive_cancellation(office.folder, cancellation)
    archive_messages(office.folder, plan.formats)
    plan.unbilled.save(office.folder)
    plan.overlaps.save(office.folder)
    if plan.differences:
        path = differences_file(office, plan)
        make_folder(path.parent)
        write_atomically(path, csv_bytes([Difference._fields, *plan.differences]), OWNER_ONLY)
    if plan.operator_points is not None:
        keep_points(office.folder, plan.operator_points)
    new_formats = [] if plan.withholds_format else remember_formats(office.folder, plan.formats)
    record_imported(office.folder, plan.digests)  # last, because the inbox then skips the files
    return new_formats


def _describe_invoiced_imbalance(
    office: Office, people: Sequence[Person], energies: Mapping[tuple[str, date], MarkedEnergy]
) -> list[Message]:
    """Warn of one-sided corrections. Open days arrive in pieces, so only `close` checks them."""
    issued = office.issued_periods()
    days = [
        day
        for day in {day for _, day in energies}
        if office.settings.period(day) in issued
        and (settled := settled_day(office, day))
        and settled.stated
    ]
    return list(describe_imbalance(office, people, days, energies))


def _replaces_readings(office: Office, energies: Mapping[tuple[str, date], MarkedEnergy]) -> bool:
    stored = ((energy_of(office, *key), energy) for key, energy in energies.items())
    return any(point not in new.points for old, new in stored if old for point in old.points)


def _sums_wh(office: Office, energies: Mapping[tuple[str, date], MarkedEnergy]) -> tuple[int, int]:
    """Return the total consumption and feed-in of the new or changed readings."""
    taken_wh = given_wh = 0
    for (member, day), energy in energies.items():
        stored = energy_of(office, member, day)
        for point in energy.points:
            if stored is None or point not in stored.points:
                taken_wh += sum(point.taken_wh)
                given_wh += sum(point.given_wh)
    return taken_wh, given_wh


def _find_estimated_days(
    office: Office, people: Sequence[Person], energies: Mapping[tuple[str, date], MarkedEnergy]
) -> dict[date, list[str]]:
    """Return, by day, the members with a metering point whose new readings are all estimates."""
    names, by_day = {item.id: item.member.name for item in people}, defaultdict(list)
    for (member, day), energy in energies.items():
        stored = energy_of(office, member, day)
        if any(
            len(item.estimated) == len(item.taken_wh or item.given_wh)
            for item in energy.points
            if stored is None or item not in stored.points
        ):
            by_day[day].append(names[member])
    return dict(by_day)


def _matches_settled_sums(
    office: Office, day: date, energies: Mapping[tuple[str, date], MarkedEnergy]
) -> bool:
    """Return whether these readings match the ledger's sums for a day that has ended."""
    settled = settled_day(office, day)
    points = [point for (_, at), energy in energies.items() if at == day for point in energy.points]
    # The ledger's sums are by slot, and the files may have another interval.
    return settled is not None and all(
        total_wh == sum(slot_wh(column, len(sums), slot, slot + 1) for column in columns)
        for sums, columns in (
            (settled.taken_wh, [point.taken_wh for point in points]),
            (settled.given_wh, [point.given_wh for point in points]),
        )
        for slot, total_wh in enumerate(sums)
    )


def _find_gaps(
    people: Sequence[Person], readings: Readings, bills_day: Callable[[date], bool]
) -> dict[date, list[str]]:
    """Return, by billed day, the members whose readings cover only part of the day."""
    rows = {point_id(point): row for row, point in enumerate(readings.points)}
    ends = [*readings.firsts[1:], len(readings.starts_s)]
    by_day = {}
    for day, first, end in zip(readings.days, readings.firsts, ends, strict=True):
        unread = readings.unread[:, first:end]
        is_partial = (unread.max(axis=1) & ~unread.min(axis=1)).tolist()
        partial_points = {point for point, row in rows.items() if is_partial[row]}
        names = [
            person.member.name
            for person in people
            if any(
                point_id(holding.point) in partial_points
                and holding.first_day <= day <= holding.last_day
                for holding in person.member.holdings
            )
        ]
        if names and bills_day(day):
            by_day[day] = names
    return by_day


def has_ended(office: Office, day: date) -> bool:
    """Return whether a day can no longer be corrected."""
    settled = settled_day(office, day)
    if settled is not None:
        return bool(settled.ended)
    firsts = [office.settings.days_of(period)[0] for period in office.issued_periods()]
    return bool(firsts) and day < min(firsts) - timedelta(office.settings.correction_days)
