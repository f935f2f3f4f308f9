"""Erasure of a member's readings from the files that the office keeps beside the ledger.

Files that gridpact wrote are edited, and archived meter files of that member alone are deleted.
Archived XML and EDIFACT messages lose the member's parts. A table that also has other members
cannot be edited safely, so the office has to decide on it.
"""

import csv
import io
from datetime import datetime
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.member_types import key_of
from gridpact.community.readings.deliveries import ARCHIVE, CANCELLATIONS
from gridpact.community.readings.import_log import hash_file
from gridpact.community.readings.inbox import (
    IMPORTED,
    INBOX,
    REJECTED,
    SET_ASIDE,
    STATEMENTS,
    UNKNOWN,
)
from gridpact.community.readings.message_log import erase_logged_points
from gridpact.core.errors import InputError
from gridpact.core.files import OWNER_ONLY, PARTIAL, read_text, write_atomically
from gridpact.node.storage.errors import store_errors

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.community.member_types import Member, Person
    from gridpact.community.office import Office

REMAINING = "erasure-files.json"
# Validators and the copy write elsewhere without the folder's lock, so their files may be in use.
_IMPORT_FILES = (".*.json", "differences/.*", "formats/.*", f"{ARCHIVE}/**/.*", f"{INBOX}/**/.*")


class RemainingFile(msgspec.Struct, frozen=True):
    """A meter file that has, or may have, readings of an erased member."""

    member: str
    path: str
    """Path relative to the community's folder."""
    sha256: str


def list_remaining(folder: Path) -> list[RemainingFile]:
    """Return the files with erased members' readings that nobody has deleted or edited yet."""
    listed = read_list(folder / REMAINING, RemainingFile)
    names = {item.path.rpartition("/")[2] for item in listed}
    # The inbox moves a file to its archive when it is imported or rejected.
    present = {hash_file(path): path for path in _list_files(folder) if path.name in names}
    return [
        RemainingFile(item.member, present[item.sha256].relative_to(folder).as_posix(), item.sha256)
        for item in listed
        if item.sha256 in present
    ]


def erase_copies(office: Office, person: Person, people: Sequence[Person]) -> None:
    """Remove a member's readings where that is possible, and record the other files.

    Call it before the member's metering points leave the database, since they identify the files.
    """
    from gridpact.community.readings.formats import erase_points

    folder = office.folder
    for pattern in _IMPORT_FILES:
        for path in folder.glob(f"{pattern}.????????{PARTIAL}"):  # left by a killed import
            with store_errors(path):
                path.unlink()
    others = {key_of(h.point) for p in people if p.id != person.id for h in p.member.points}
    points = {key_of(holding.point) for holding in person.member.points}
    if not points:
        return
    earlier = [item for item in list_remaining(folder) if item.member != person.id]
    tables, messages = _redact_messages(folder, points - others, points)
    remaining = [
        RemainingFile(member, path.relative_to(folder).as_posix(), hash_file(path))
        for member, path in (
            *((item.member, folder / item.path) for item in earlier),
            *((person.id, path) for path in messages if _may_concern(office, path, person, others)),
        )
        if path.exists()
    ]
    # A bank statement that was rejected or still waits has the member's IBAN.
    traces = points | ({key_of(person.member.party.iban)} - {""})
    for path, series in _read_tables(office, tables, [p.member for p in people], traces).items():
        # A metering point that has changed hands may have the other member's readings in it.
        is_own = all(owners and owners <= points - others for owners in series)
        if is_own and _is_archived(folder, path):
            with store_errors(path):
                path.unlink()
        else:
            name = path.relative_to(folder).as_posix()
            remaining.append(RemainingFile(person.id, name, hash_file(path)))
    remaining = sorted((i for i in remaining if (folder / i.path).exists()), key=lambda i: i.path)
    if remaining or (folder / REMAINING).exists():
        write_list(folder / REMAINING, remaining)
    _erase_operator_points(folder, points - others)
    _erase_incomplete_days(office, person.member, others)
    erase_points(folder, points - others)
    erase_logged_points(folder, points - others)
    for path in (folder / "differences").glob("*.csv"):
        _erase_differences(path, person.member, others)


def _list_files(folder: Path) -> list[Path]:
    paths = (path for name in (INBOX, ARCHIVE) for path in (folder / name).rglob("*"))
    # Booked statements are bank records, which must be kept like the entries made from them.
    kept = folder / INBOX / STATEMENTS
    return sorted(path for path in paths if path.is_file() and path.parent != kept)


def _is_archived(folder: Path, path: Path) -> bool:
    return path.parent in {
        *(folder / INBOX / name for name in (IMPORTED, REJECTED, SET_ASIDE, UNKNOWN)),
        folder / ARCHIVE,
        folder / CANCELLATIONS,
    }


def _redact_messages(
    folder: Path, erased: set[str], points: set[str]
) -> tuple[list[Path], list[Path]]:
    """Edit the archived messages; return the other files, and the messages that keep `points`."""
    from gridpact.community.readings.redaction import redact

    tables, messages = [], []
    for path in _list_files(folder):
        with store_errors(path):
            data = path.read_bytes()
            result = redact(data, erased if _is_archived(folder, path) else set(), points)
            if result.data is None:
                path.unlink()
                continue
        if result.data != data:
            write_atomically(path, result.data, OWNER_ONLY)
        if result.has_points:
            messages.append(path)
        elif not result.is_understood:
            tables.append(path)
        elif any(point in key_of(path.name) for point in points):
            messages.append(path)
    return tables, messages


def _may_concern(office: Office, path: Path, person: Person, others: set[str]) -> bool:
    """Return False for messages that have the member's points only on another holder's days."""
    from gridpact.energy.metering.messages.assembly import find_days
    from gridpact.energy.metering.messages.files import read_message_file

    try:
        curves = read_message_file(path)
    except InputError:
        return True
    spans = [
        (holding, *find_days([curve], office.settings.zone))
        for curve in curves
        for holding in person.member.points
        if key_of(holding.point) == key_of(curve.point)
    ]
    return not spans or any(
        key_of(holding.point) not in others
        or (holding.first_day <= last_day and first_day <= holding.last_day)
        for holding, first_day, last_day in spans
    )


def _read_tables(
    office: Office, paths: Sequence[Path], members: Sequence[Member], points: set[str]
) -> dict[Path, list[set[str]]]:
    """Return the meter files that may contain `points`, with each series' metering points."""
    # `status` lists the remaining files, and should not load the readers.
    from gridpact.community.readings.formats import load_formats
    from gridpact.community.readings.meter_files import PointFinder
    from gridpact.energy.metering.reader import read_with_gaps
    from gridpact.energy.metering.types import ReadOptions

    finder, formats = PointFinder(members), list(load_formats(office.folder).values())
    options = ReadOptions(
        office.settings.time_zone, {}, formats, finder.identify_column, asks_about_zones=False
    )
    files = {}
    for path in paths:
        try:
            all_series = read_with_gaps([path], options).series
        except InputError:
            with store_errors(path):
                data = path.read_bytes()
            text = key_of(path.name + data.decode("latin-1"))
            # A search cannot rule out a compressed file, nor one that was imported by name.
            is_opaque = data.startswith((b"PK", b"\x1f\x8b")) or path.parent.name == IMPORTED
            if is_opaque or any(point in text for point in points):
                files[path] = [set[str]()]
            continue
        series = [{key_of(h.point) for h in finder.find_holdings(item)} for item in all_series]
        if any(owners & points for owners in series):
            files[path] = series
    return files


def _erase_operator_points(folder: Path, points: set[str]) -> None:
    from gridpact.community.readings.operator_points import keep_points, latest_points

    if (report := latest_points(folder)) is not None:
        energy = {name: days for name, days in report.energy.items() if key_of(name) not in points}
        keep_points(folder, msgspec.structs.replace(report, energy=energy))


def _erase_incomplete_days(office: Office, member: Member, others: set[str]) -> None:
    from gridpact.community.readings.partial_days import erase_partial_days
    from gridpact.community.readings.register_ends import erase_ends
    from gridpact.community.readings.register_sums import erase_sums

    zone = office.settings.zone

    def is_own(point: str, start_s: int, end_s: int) -> bool:
        first, last = (datetime.fromtimestamp(t, zone).date() for t in (start_s, end_s - 1))
        return any(
            key_of(point) == key_of(holding.point)
            and (
                key_of(point) not in others
                or (holding.first_day <= last and first <= holding.last_day)
            )
            for holding in member.points
        )

    erase_partial_days(office.folder, is_own)
    erase_sums(office.folder, is_own)
    erase_ends(office.folder, is_own)


def _erase_differences(path: Path, member: Member, others: set[str]) -> None:
    """Remove the member's rows from a comparison with the grid operator's allocation."""
    from gridpact.community.csv_files import csv_bytes

    def is_own(start: str = "", point: str = "", *_: str) -> bool:
        return any(
            key_of(point) == key_of(holding.point)
            and (
                key_of(point) not in others
                or str(holding.first_day) <= start[:10] <= str(holding.last_day)
            )
            for holding in member.points
        )

    rows = list(csv.reader(io.StringIO(read_text(path, bytes_max=None))))
    if len(kept := [row for row in rows if not is_own(*row)]) < len(rows):
        write_atomically(path, csv_bytes(kept), OWNER_ONLY)
