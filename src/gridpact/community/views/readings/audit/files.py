"""Reading a cash auditor's meter files, and comparing all their days. Nothing is stored."""

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.directory import read_people
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.readings.comparison import strip_rank
from gridpact.community.readings.formats import load_formats
from gridpact.community.readings.meter_files import PointFinder
from gridpact.community.readings.operator_values import OperatorValues, list_operator_values
from gridpact.community.views.readings.audit.days import AuditedDay, audit_day
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import ReadOptions

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.member_types import Holding
    from gridpact.community.office import Office
    from gridpact.core.text.translation import Message


class Source(NamedTuple):
    """A series in the files, and the metering point for which it was taken."""

    origin: str
    """The file and the column."""
    point: str
    """Empty if the series belongs to no member."""
    feeds_in: bool
    energy_wh: int


class ReadingsAudit(NamedTuple):
    """The result of comparing some files with the billed readings."""

    days: Sequence[date]
    """All days from the files' first to their last."""
    results: list[AuditedDay]
    skipped_days: list[date]
    """Days that were not compared, because they are not billed or the files have no values."""
    sources: list[Source]
    notes: list[str | Message]
    """Sentences on how the files were read."""
    uses_stored_format: bool
    """Whether any file was read by a format that the office has stored."""


def audit_readings(
    office: Office, files: Sequence[Path], settings: Mapping[str, str], *, stored_formats: bool
) -> ReadingsAudit:
    """Read files as an import does, but without the office's earlier messages, and compare them.

    Args:
        settings: the options for reading, as for `import --set`.
        stored_formats: whether the office's formats apply. They could give a column any meaning.
    Raises:
        InputError: a file cannot be read.
    """
    people = read_people(office.folder)
    finder = PointFinder([person.member for person in people])
    confirmed = list(load_formats(office.folder).values()) if stored_formats else []
    options = ReadOptions(office.settings.time_zone, settings, confirmed, fill_whole_days=False)
    data, sources = read_meter_files(files, finder.add_to(options)), []
    values: dict[date, dict[str, list[OperatorValues]]] = defaultdict(lambda: defaultdict(list))
    for series, by_day in list_operator_values(data, office.settings.zone):
        if not by_day:
            continue
        point, feeds_in = _assign(finder.find_holdings(series), next(iter(by_day.values())))
        energy_wh = sum(int(item.wh[~item.gaps].sum()) for item in by_day.values())
        sources.append(Source(series.origin, point, feeds_in, energy_wh))
        key = strip_rank(ledger_point_id(office, point))
        for day, item in by_day.items():
            values[day][key].append(item._replace(feeds_in=feeds_in))
    results = [row for day in sorted(values) for row in audit_day(office, people, day, values[day])]
    compared = {row.day for row in results}
    return ReadingsAudit(
        data.days,
        results,
        [day for day in data.days if day not in compared],
        sources,
        [*(item.description for item in data.formats), *data.notes],
        any(item.basis == "confirmed" for item in data.formats),
    )


def _assign(candidates: Sequence[Holding], values: OperatorValues) -> tuple[str, bool]:
    """Return the metering point of a series, if it has one, and whether it is feed-in."""
    feeds_in = values.feeds_in
    for side in (feeds_in, not feeds_in) if values.is_direction_open else (feeds_in,):
        for holding in candidates:
            if holding.gives if side else holding.takes:
                return holding.point, side
    return candidates[0].point if candidates else "", feeds_in
