"""The comparison of stored manual rows with the lines of documents.

A line bills one stored row with the same content. The id only chooses among equal rows, because an
office that was restored from a backup gives new rows the ids of lost ones.
"""

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.manual_rows import ManualRow
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.invoicing.types import Document, Line

UNKNOWN_ROW = "lost"
"""The key of an adjustment that stands for no manual row of the records."""
ENERGY_CORRECTION = Message("Correction: energy, difference to the invoiced amount")
"""The text of a row that corrects ended days, until a manual row takes its place."""


class RowMatch(NamedTuple):
    """Rows with a counterpart, and those without one, each in their original order."""

    matched: list[ManualRow]
    unmatched: list[ManualRow]


def match_rows(rows: Iterable[ManualRow], others: Iterable[ManualRow]) -> RowMatch:
    """Pair each row with one of `others` that has its content, and if possible its id."""
    rows, available = list(rows), Counter(others)
    exact = Counter(rows) & available
    similar = Counter(row.content for row in (available - exact).elements())
    result = RowMatch([], [])
    for row in rows:
        counts, key = (exact, row) if exact[row] else (similar, row.content)
        if counts[key]:
            counts[key] -= 1
            result.matched.append(row)
        else:
            result.unmatched.append(row)
    return result


def parse_row(member: str, document: Document, line: Line) -> ManualRow | None:
    """Return the manual row that a line bills, if there is one."""
    mark = line.adjustment
    if not mark or mark.kind != "manual" or mark.key == UNKNOWN_ROW:
        return None
    return ManualRow(
        *(int(mark.key), member, document.kind, line.what, line.net_cents),
        *(mark.period, not mark.is_untaxed),
    )


def list_billed_rows(member: str, document: Document | None) -> list[ManualRow]:
    """Return the manual rows that a document bills."""
    if document is None or document.cancels:
        return []
    return [row for line in document.lines if (row := parse_row(member, document, line))]
