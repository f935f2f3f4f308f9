"""Reading the participation periods, factors and shares of a community's meters from CSV.

All columns except `meter` are optional: `from` and `to` (first and last day),
`participation_percent`, `priority`, `share_percent`, and `plant` for a share of one plant's energy.
"""

from collections.abc import Sequence
from datetime import date, timedelta, tzinfo
from pathlib import Path
from typing import NamedTuple

from gridpact.core.errors import InputError, Problem, closest, shown
from gridpact.core.units import QUANTITY_MAX, floor_divide
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE, midnight_s
from gridpact.energy.tables.fixed_point import ONE, parse_number
from gridpact.energy.tables.problems import ProblemLog
from gridpact.energy.tables.reader import open_table
from gridpact.ledger.days.types import WHOLE_PERCENT, Participation, Share
from gridpact.ledger.supply.types import WHOLE_PPM
from gridpact.markets.sharing.io.energies import METER
from gridpact.markets.sharing.rules import ALWAYS_S

COLUMNS = (METER, "from", "to", "participation_percent", "priority", "share_percent", "plant")
PPM_PER_PERCENT = WHOLE_PPM // WHOLE_PERCENT


class Terms(NamedTuple):
    """The meters' participation periods, factors and shares, as read from a CSV file."""

    participations: list[Participation]
    shares: list[Share]


def read_terms(path: Path, zone: tzinfo) -> Terms:
    """Read a file of terms.

    Args:
        zone: time zone of its dates.

    Raises:
        InputError: all problems of single rows. `rules.rule_problems` checks consistency.
    """
    table = open_table(path, known_columns=(METER,))
    header = table.header
    problems = [
        Problem(path.name, f"{shown(name)} is not a column of terms{closest(name, COLUMNS)}")
        for name in header
        if name not in COLUMNS and not table.repeated
    ]
    if METER not in header or table.repeated:
        problems.append(Problem(path.name, f"needs the column {METER!r}, and each column once"))
    if problems:
        raise InputError(problems)
    problem_log = ProblemLog(path.name, table.row_term)
    rows = _Rows(problem_log, zone)
    frame, _ = table.rows(header, problem_log)
    for line, *fields in frame.fill_null("").iter_rows():
        rows.take(line, dict(zip(header, map(str.strip, fields), strict=True)))
    if problem_log.count:
        raise InputError(problem_log.problems())
    return rows.terms


class _Rows:
    """Row parser that collects problems and continues."""

    def __init__(self, problem_log: ProblemLog, zone: tzinfo) -> None:
        self._complaints, self._zone = problem_log, zone
        self.terms = Terms([], [])

    def take(self, line: int, row: dict[str, str]) -> None:
        """Add the participation and the share of one row."""
        meter, plant = row[METER], row.get("plant", "")
        if not meter:
            self._complaints.note(line, "has no meter; enter the meter's name")
        since_s = self._day(line, "from", row, 0, after=0)
        until_s = self._day(line, "to", row, ALWAYS_S, after=1)
        if since_s >= until_s:
            self._complaints.note(line, f"ends on {row['to']}, before it begins; correct a day")
        percent = self._number(
            line, "participation_percent", row, (1, WHOLE_PERCENT), WHOLE_PERCENT
        )
        priority = self._number(line, "priority", row, (0, QUANTITY_MAX), QUANTITY_MAX)
        if not plant:
            participation = Participation(meter, since_s, until_s, percent, priority)
            self.terms.participations.append(participation)
        elif row.get("participation_percent") or row.get("priority"):
            message = (
                "sets a share of a plant; put participation and priority in a row without a plant"
            )
            self._complaints.note(line, message)
        if row.get("share_percent"):
            share_ppm = self._share_ppm(line, row["share_percent"])
            self.terms.shares.append(Share(meter, plant, since_s, until_s, share_ppm))
        elif plant:
            self._complaints.note(line, "names a plant but no share_percent; add the share")

    def _day(
        self, line: int, column: str, row: dict[str, str], otherwise_s: int, *, after: int
    ) -> int:
        """Return the midnight at the start of a day, or at its end if `after` is 1."""
        text = row.get(column)
        if not text:
            return otherwise_s
        try:
            day = date.fromisoformat(text)
        except ValueError:
            day = date.min
        if not FIRST_DATE <= day < LAST_DATE:
            self._complaints.note(
                line, f"{column} {shown(text)} is not a valid date; write 2024-06-01"
            )
            return otherwise_s
        return midnight_s(day + timedelta(days=after), self._zone)

    def _number(
        self, line: int, column: str, row: dict[str, str], span: tuple[int, int], otherwise: int
    ) -> int:
        text = row.get(column)
        if not text:
            return otherwise
        low, high = span
        if text.isascii() and text.isdigit() and len(text) < 12 and low <= int(text) <= high:
            return int(text)
        message = f"{column} {shown(text)} is not allowed; allowed: a whole number from {low} to "
        self._complaints.note(line, f"{message}{high}; correct it")
        return otherwise

    def _share_ppm(self, line: int, text: str) -> int:
        value = parse_number(text.replace(",", "."), ".")
        if value is not None and 0 <= value <= WHOLE_PERCENT * ONE:
            return floor_divide(value * PPM_PER_PERCENT + ONE // 2, ONE)
        message = f"share_percent {shown(text)} is not allowed; allowed: 0 to 100, such as 12.5"
        self._complaints.note(line, f"{message}; correct it")
        return 0


def list_unnamed_meters(terms: Terms, meters: Sequence[str]) -> list[str]:
    """Return the meters that appear in no participation and no share of the terms file."""
    named = {participation.meter for participation in terms.participations}
    named |= {name for share in terms.shares for name in (share.meter, share.plant)}
    return [meter for meter in meters if meter not in named]
