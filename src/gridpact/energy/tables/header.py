"""Detection of a table's header among the first rows of a file."""

import re
from collections import Counter
from functools import lru_cache
from typing import TYPE_CHECKING
from unicodedata import normalize

from gridpact.energy.tables.dialect import COMMENT
from gridpact.energy.tables.timestamps import looks_like_a_time, looks_like_serial_dates

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

HEAD_ROWS = 100
"""Number of rows inspected to detect a file's format."""
UNIT_WORDS = {"kwh", "wh", "kw", "w", "date", "time", "datetime", "datum", "zeit", "utc", "-"}
_OTHER_UNIT = re.compile(
    r"mwh?|%|°c|v|a|hz|k?va(?:rh?)?|mvar|(?:dd|mm|yyyy|jjjj|tt|hh)[dmyjths ./:-]+"
)
"""Further cells of a row of units: other quantities, and the pattern of the dates."""
NOTES = re.compile(r"notes?|comments?|remarks?|bemerkung(?:en)?|kommentar|BZN\|.+", re.IGNORECASE)
"""Names of a last column that rows may omit. ENTSO-E ends its header with the bidding zone."""
_CAPTION = re.compile(r"[^\d:]+: +\S")
_DECIMAL = re.compile(r"[+-]?\d+[.,]\d+")
_NUMBER = re.compile(r"[+-]?\d[\d.,]*")


def find_header(rows: Sequence[list[str]], known_columns: Iterable[str]) -> int:
    """Return the index of the header, or -1 if the first row already holds data.

    The header is the first row with the most known columns. Failing that, it is the row before the
    rows with timestamps. Rows above the header may have dates too, such as the exported period.
    """
    known = {compact_name(name) for name in known_columns} - {""}
    if known:
        matches = []
        possible = min(len(known), max(map(len, rows)))
        for row in rows:
            matches.append(len(known.intersection(map(compact_name, row))))
            if matches[-1] == possible:
                break
        if max(matches):
            return matches.index(max(matches))
    starts = _find_data_starts(rows)
    if not starts:
        return _skip_titles(rows)
    header = starts[0] - 1
    for start in starts[1:]:
        # Readings fill as many cells as their header, so sparser rows above it are a preamble.
        # An invalid row among the readings can thus never pass for the header.
        above = rows[max(header, 0) : start - 1]
        names = rows[start - 1]
        if _is_text(names) and max(map(_count_filled, above)) < _count_filled(names):
            header = start - 1
    if header > 0 and (
        is_units_row(rows[header], rows[header - 1])
        or is_caption(rows, header)
        or _is_invalid_reading(rows, header)
    ):
        return header - 1
    return header


def _find_data_starts(rows: Sequence[list[str]]) -> list[int]:
    """Return the start index of each run of timestamped rows that includes a typical data row."""
    time_columns = [
        next((column for column, cell in enumerate(row) if looks_like_a_time(cell)), None)
        for row in rows
    ]
    if _has_serial_dates(rows):
        time_columns = [0 if row[0].strip()[:5].isdecimal() else None for row in rows]
    shapes = list(zip(time_columns, map(len, rows), strict=True))
    # Counted from the end, because on a tie the later rows are the readings.
    counts = Counter(shape for shape in reversed(shapes) if shape[0] is not None)
    if not counts:
        return []
    typical = counts.most_common(1)[0][0]
    starts: list[int] = []
    start = 0
    for index, shape in enumerate(shapes):
        # In the header ",2000417", a meter's number only looks like a date.
        is_odd = not starts and shape[0] != typical[0]
        if shape[0] is None or (is_odd and _names_columns(rows[index], typical[0])):
            start = index + 1
        elif shape == typical and start not in starts:
            starts.append(start)
    return starts


def _names_columns(row: Sequence[str], time_column: int | None) -> bool:
    """Test whether a row lacks a digit where readings have their time, and has no other date."""
    has_digit = any(map(str.isdecimal, "".join(row[time_column:][:1])))
    return not has_digit and all(c.strip().isdecimal() for c in row if looks_like_a_time(c))


def _has_serial_dates(rows: Sequence[list[str]]) -> bool:
    return looks_like_serial_dates(row[0] for row in rows if _NUMBER.fullmatch(row[0].strip()))


def _skip_titles(rows: Sequence[list[str]]) -> int:
    """Return the index of the first row below any titles or comments, in a table without times."""
    comments = next((i for i in range(len(rows)) if not COMMENT.match(rows[i][0])), 0)
    if comments and is_comment(rows, comments - 1):
        return comments + _skip_titles(rows[comments:])
    filled = [_count_filled(row) for row in rows]
    first = next((index for index, count in enumerate(filled) if count > 1), 0)
    is_table = 2 * sum(count > 1 for count in filled) > len(rows)
    return first if is_table and _is_text(rows[first]) and rows[first + 1 :] else 0


def _is_invalid_reading(rows: Sequence[list[str]], index: int) -> bool:
    """Return whether a row is the first data row below the header, despite an invalid timestamp."""
    row, above = rows[index], rows[index - 1]
    has_values = any(_DECIMAL.fullmatch(cell.strip()) for cell in row)
    return has_values and _is_text(above) and _count_filled(above) >= _count_filled(row)


def is_comment(rows: Sequence[list[str]], index: int) -> bool:
    """Return whether a row is a comment or a title, and cannot name the columns of the next row."""
    if not 0 <= index < len(rows) - 1:
        return False
    row, below = rows[index : index + 2]
    if _count_filled(below) < 2:
        return False
    if not COMMENT.match(row[0]):
        # A line that begins with a digit may be a damaged reading, which must be reported.
        return len(row) == 1 and row[0].strip()[:1].isalpha() and looks_like_a_time(below[0])
    # "# time;kWh" is a header, as NumPy writes it.
    fits = _count_filled(below) <= len(row) <= len(below) or NOTES.fullmatch(row[-1].strip())
    return _count_filled(row) == 1 or not fits


def is_caption(rows: Sequence[list[str]], index: int) -> bool:
    """Return whether a row such as "Meter: 17" stands alone between the header and the readings."""
    if not 0 < index < len(rows) - 1:
        return False
    above, row, below = rows[index - 1 : index + 2]
    return (
        _count_filled(row) == 1
        and _CAPTION.match(row[0]) is not None
        and _is_text(above)
        and _count_filled(above) >= _count_filled(below) > 1
        and any(map(looks_like_a_time, below))
    )


def _count_filled(row: Sequence[str]) -> int:
    return sum(bool(cell.strip()) for cell in row)


def _is_text(row: Sequence[str]) -> bool:
    return not any(_NUMBER.fullmatch(cell.strip()) or looks_like_a_time(cell) for cell in row)


def is_units_row(row: Sequence[str], names: Sequence[str]) -> bool:
    """Return whether a row holds the units of the columns in the header row `names`."""
    if _count_filled(names[1:]) < _count_filled(row[1:]):
        return False  # Below a title, "Time;kWh" is the header itself.
    cells = [cell.strip().lower().strip("[]()") for cell in row if cell.strip()]
    return bool(cells) and all(cell in UNIT_WORDS or _OTHER_UNIT.fullmatch(cell) for cell in cells)


def normalise_name(name: str) -> str:
    """Normalise a column name: NFC, no byte order mark, lower case, underscores for spaces."""
    return "_".join(normalize("NFC", name).replace("\ufeff", "").casefold().split())


@lru_cache(maxsize=256)  # Opening one table compares the same names several times.
def compact_name(name: str) -> str:
    """Normalise a column name, and remove the spaces, line breaks and hyphens within it."""
    # The minus of "A-" or "-A" is a direction, and that of "1-12" tells it from "11-2".
    return re.sub(
        r"(?<=[^\W\d_])[-\u00ad\u2010\u2011]_?(?=[^\W\d_])|(?<!\d)_", "", normalise_name(name)
    )


def number_repeats(names: Sequence[str]) -> list[str]:
    """Give each repeated column name a suffix that no other column has.

    >>> number_repeats(["kWh", "kWh", "kWh (2)"])
    ['kWh', 'kWh (3)', 'kWh (2)']
    """
    taken, counts, distinct = set(names), Counter[str](), []
    for name in names:
        counts[name] += 1
        while counts[name] > 1 and f"{name} ({counts[name]})" in taken:
            counts[name] += 1
        distinct.append(name if counts[name] == 1 else f"{name} ({counts[name]})")
    return distinct
