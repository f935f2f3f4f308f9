"""Import meter files: find readings that are new or differ, and the days to settle with them."""

from __future__ import annotations

from collections import defaultdict
from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.ledger_days import energy_of, member_day, settled_day
from gridpact.community.membership.directory import read_people
from gridpact.community.membership.enrolment import require_enrolled
from gridpact.community.membership.terms import point_id
from gridpact.community.office import Task
from gridpact.community.periods.corrections import Correction, corrections
from gridpact.community.periods.issue_log import require_issued
from gridpact.community.preview_pages import csv_bytes
from gridpact.community.readings.amounts import Comparison, compare_amounts, sum_ledger, sum_updates
from gridpact.community.readings.estimates import with_estimates
from gridpact.community.readings.formats import load_formats, remember_formats
from gridpact.community.readings.gaps import days_with_readings, in_spans, silent_days
from gridpact.community.readings.import_log import hash_file, record_imported
from gridpact.community.readings.intervals import align_intervals
from gridpact.community.readings.meter_files import read_member_readings
from gridpact.community.readings.operator_points import (
    OperatorPoints,
    contradictions,
    keep_points,
    points_of,
)
from gridpact.community.readings.operator_report import Difference, differences
from gridpact.community.readings.quality import Marks, describe_ignored, find_marks
from gridpact.community.readings.series import rules_for
from gridpact.community.readings.settlement import settling
from gridpact.community.readings.updates import find_updates, plan_reports
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, make_folder, write_atomically
from gridpact.energy.metering.folders import describe_skipped, listed
from gridpact.energy.metering.types import FileFormat, ReadOptions
from gridpact.energy.tables.calendar import parse_zone
from gridpact.markets.sharing.days.types import DayEnergy

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from pathlib import Path

    from gridpact.community.membership.types import Person
    from gridpact.community.office import Office
    from gridpact.community.readings.series import Readings
    from gridpact.core.text.translation import Message
    from gridpact.markets.sharing.days.types import MarkedEnergy


class Import(NamedTuple):
    """Result of comparing meter files with the ledger."""

    days: list[date]
    """Days with new or changed readings."""
    taken_wh: int
    """Sum of these readings, as `fed_in_wh`."""
    fed_in_wh: int
    settled: list[date]
    waiting: dict[date, list[str]]
    """Names of members without readings, by day."""
    silent: list[date]
    """Days between others without any readings."""
    estimated: dict[date, list[str]]
    """Names of members of whom a whole day is estimated, by day."""
    marks: Marks
    """Substitute and provisional values on the files' days, as they will be after the import."""
    ignored: dict[date, list[str]]
    """Names of members whose provisional values were ignored in favour of final ones, by day."""
    about_files: list[str | Message]
    """How the files were read, a line each."""
    gaps: dict[date, list[str]]
    """Names of members whose readings of a day are not taken, as the files lack some."""
    doubts: list[str | Message]
    """Remarks on other readings that were not taken, and on metering points that are in doubt."""
    differences: list[Difference]
    """Intervals in which the grid operator split otherwise than the community's key."""
    tasks: list[Task]
    operator_points: OperatorPoints | None
    """Metering points of the grid operator's reports, if files are such."""
    changes: list[Correction]
    """What members get or owe for days that were invoiced."""
    comparison: Comparison
    """Each member's new or changed readings beside the usual amount."""
    replaces: bool
    """Whether any stored readings change."""
    formats: Sequence[FileFormat]
    digests: list[str]
    """SHA-256 digests of the files."""

    @property
    def left_out(self) -> list[str]:
        """Write a sentence for all that was not taken or is in doubt."""
        gaps = in_spans(self.gaps, ("lacks some", "lack some"))
        skipped = (f"{text}: not taken; add --estimate to fill gaps" for text in gaps)
        return [*map(str, (*self.doubts, *self.comparison.outliers)), *skipped]

    @property
    def estimates(self) -> list[str]:
        """Write a sentence for each span of days that are estimated."""
        return list(in_spans(self._shortened(self.estimated), ("has estimated", "have estimated")))

    @property
    def quality(self) -> list[Message]:
        """Describe the substitute and provisional values."""
        return [*self.marks.describe(), *describe_ignored(self.ignored)]

    @property
    def waits(self) -> list[str]:
        """Write a sentence for each span of days that cannot be settled yet."""
        return list(in_spans(self._shortened(self.waiting)))

    def _shortened(self, names: Mapping[date, list[str]]) -> dict[date, list[str]]:
        return {day: ["all members"] if day in self.silent else names[day] for day in names}

    @property
    def corrections(self) -> list[str]:
        """Write a sentence for each change."""
        return list(map(str, self.changes))


def import_of(
    office: Office, files: Sequence[Path], form: Mapping[str, str], *, estimates: bool
) -> Import:
    """Read meter files and plan the ledger transactions for them.

    Args:
        files: meter files, or folders that contain them.
        form: keys of [profiles] for format details that cannot be detected.
        estimates: whether to fill gaps and members' missing days from the previous week.

    Raises:
        InputError: a file cannot be read, or no series belongs to a member.
    """
    require_issued(office)
    skipped_files, files = describe_skipped(files), listed(files)
    people = read_people(office.folder)
    require_enrolled(office, people)
    members = [one.member for one in people]
    digests = [hash_file(path) for path in files if path.is_file()]
    confirmed = list(load_formats(office.folder).values())
    options = ReadOptions(office.settings.time_zone, form, confirmed)
    readings, formats, about_files, skipped = read_member_readings(files, members, options)
    left_out: list[str | Message] = [*skipped_files, *skipped]
    differing: list[Difference] = []
    reported = None
    if readings.stated:
        reported = points_of(readings)
        left_out.extend(contradictions(reported, members))
        zone = parse_zone(office.settings.time_zone)
        differing = list(differences(readings, rules_for(members, office.sharing_key, zone), zone))
    energies, ignored = find_updates(office, people, readings, estimates=estimates)
    ended = {day for day in {day for _, day in energies} if _has_ended(office, day)}
    if late := {day for day in ended if not _is_known(office, day, energies)}:
        text = f"from {min(late)} to {max(late)}" if len(late) > 1 else f"of {min(late)}"
        left_out.append(f"readings {text} come too late: those days can no longer be corrected")
    energies = {place: energy for place, energy in energies.items() if place[1] not in ended}
    aligned = align_intervals(office, people, energies)
    energies = aligned.imported
    notes: list[str | Message] = [*about_files]
    if aligned.days:
        # If other members' stored readings lose detail, the inbox leaves the file to a person.
        (left_out if aligned.stored else notes).append(aligned.describe())
    comparison = compare_amounts(members, sum_updates(office, energies), sum_ledger(office))
    energies |= aligned.stored
    silent = silent_days(office, people, {day for _, day in energies})
    if estimates and (span := days_with_readings(office, {day for _, day in energies})):
        filled = with_estimates(office, people, energies, span)
        energies = {place: one for place, one in filled.items() if not _has_ended(office, place[1])}
    estimated = _estimated_days(office, people, energies)
    changed = {day for _, day in energies}
    days = sorted(changed.difference(silent))
    # An interrupted import may have left readings that no settlement has followed.
    settlements = settling(office, people, {*changed, *silent, *unsettled_days(office)}, energies)
    tasks = [*plan_reports(energies), *settlements.tasks]
    taken_wh, fed_in_wh = _sums_wh(
        office, {place: energy for place, energy in energies.items() if place not in aligned.stored}
    )
    return Import(
        days=days,
        taken_wh=taken_wh,
        fed_in_wh=fed_in_wh,
        settled=sorted(changed.difference(settlements.waiting)),
        waiting=settlements.waiting,
        silent=silent,
        estimated=estimated,
        marks=find_marks(office, people, readings.days, energies),
        ignored=ignored,
        about_files=notes,
        gaps={} if estimates else _gaps(people, readings),
        doubts=left_out,
        differences=differing,
        tasks=tasks,
        operator_points=reported,
        changes=list(corrections(office, people, tasks)),
        comparison=comparison,
        replaces=_replaces_readings(office, energies),
        formats=formats,
        digests=digests,
    )


def require_past(found: Import, today: date, files: Sequence[Path]) -> None:
    """Refuse readings of days to come.

    Raises:
        InputError: there are some.
    """
    if found.days and found.days[-1] > today:
        text = f"readings of {found.days[-1]}, which is to come; check the year in the files"
        raise InputError([Problem(files[0].name, text)])


def differences_file(office: Office, found: Import) -> Path:
    """Return where the intervals go that the grid operator split otherwise."""
    return office.folder / "differences" / f"{found.differences[0].start[:10]}.csv"


def keep_findings(office: Office, found: Import) -> list[Path]:
    """Store the results of an import that are not on the ledger; return the new format files."""
    if found.differences:
        path = differences_file(office, found)
        make_folder(path.parent)
        write_atomically(path, csv_bytes([Difference._fields, *found.differences]), OWNER_ONLY)
    if found.operator_points is not None:
        keep_points(office.folder, found.operator_points)
    new_formats = remember_formats(office.folder, found.formats)
    record_imported(office.folder, found.digests)  # last, because the inbox then skips the files
    return new_formats


def _replaces_readings(office: Office, energies: Mapping[tuple[str, date], MarkedEnergy]) -> bool:
    stored = ((energy_of(office, *key), energy) for key, energy in energies.items())
    return any(point not in new.points for old, new in stored if old for point in old.points)


def _sums_wh(office: Office, energies: Mapping[tuple[str, date], MarkedEnergy]) -> tuple[int, int]:
    """Return the total consumption and feed-in of the new or changed readings."""
    taken_wh = given_wh = 0
    for (member, day), energy in energies.items():
        held = energy_of(office, member, day)
        for one in energy.points:
            if held is None or one not in held.points:
                taken_wh += sum(one.taken_wh)
                given_wh += sum(one.given_wh)
    return taken_wh, given_wh


def _estimated_days(
    office: Office, people: Sequence[Person], energies: Mapping[tuple[str, date], MarkedEnergy]
) -> dict[date, list[str]]:
    """Return, by day, the members with a metering point whose new readings are all estimates."""
    names, found = {one.id: one.member.name for one in people}, defaultdict(list)
    for (member, day), energy in energies.items():
        held = energy_of(office, member, day)
        if any(
            len(one.estimated) == len(one.taken_wh or one.given_wh)
            for one in energy.points
            if held is None or one not in held.points
        ):
            found[day].append(names[member])
    return dict(found)


def _is_known(office: Office, day: date, energies: Mapping[tuple[str, date], MarkedEnergy]) -> bool:
    """Tell whether a day that has ended had these readings, by the sums that the ledger keeps."""
    known = settled_day(office, day)
    points = [one for (_, at), energy in energies.items() if at == day for one in energy.points]
    return known is not None and all(
        sums == [sum(wh) for wh in zip([0] * len(sums), *filter(None, columns), strict=False)]
        for sums, columns in (
            (known.taken_wh, [one.taken_wh for one in points]),
            (known.given_wh, [one.given_wh for one in points]),
        )
    )


def _gaps(people: Sequence[Person], readings: Readings) -> dict[date, list[str]]:
    """Return, by day, the members whose readings cover only part of the day."""
    rows = {point_id(point): row for row, point in enumerate(readings.points)}
    ends = [*readings.firsts[1:], len(readings.starts_s)]
    found = {}
    for day, first, end in zip(readings.days, readings.firsts, ends, strict=True):
        unread = readings.unread[:, first:end]
        is_partial = (unread.max(axis=1) & ~unread.min(axis=1)).tolist()
        partly = {point for point, row in rows.items() if is_partial[row]}
        names = [
            one.member.name
            for one in people
            if any(
                point_id(held.point) in partly and held.first_day <= day <= held.last_day
                for held in one.member.holdings
            )
        ]
        if names:
            found[day] = names
    return found


def unsettled_days(office: Office) -> set[date]:
    """Return the days that were not settled since their readings changed."""
    found = set()
    for key, entry in office.entries.items():
        if isinstance(entry.value, DayEnergy):
            _, member, _, text = key.split("/")
            day = date.fromisoformat(text)
            settled = member_day(office, member, day)
            if settled is None or settled.version != entry.value.version:
                found.add(day)
    return found


def _has_ended(office: Office, day: date) -> bool:
    """Tell whether a day can no longer be corrected."""
    known = settled_day(office, day)
    if known is not None:
        return bool(known.ended)
    firsts = [office.settings.days_of(period)[0] for period in office.issued_periods()]
    return bool(firsts) and day < min(firsts) - timedelta(office.settings.correction_days)
