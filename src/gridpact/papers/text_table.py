"""The layout of a table for a terminal of fixed width."""

from collections.abc import Iterator, Sequence
from itertools import product, zip_longest
from textwrap import wrap

TERMINAL = 80
"""Terminal width in columns."""
WORDS = 20
"""A column with a cell longer than this many characters is treated as prose and wrapped."""
_COMFORTABLE = 32
_GAP = "  "

_Column = Sequence[str]
"""A column's heading, followed by its cells."""


def format_table(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    """Lay out a table. Columns that do not fit continue below, again beside the first one."""
    first, *others = zip(head, *rows, strict=True)
    blocks: list[list[_Column]] = [[first]]
    for column in others:
        needed = sum(_find_least_width(item) + len(_GAP) for item in (*blocks[-1], column))
        if needed - len(_GAP) > TERMINAL and len(blocks[-1]) > 1:
            blocks.append([first])
        blocks[-1].append(column)
    return "\n\n".join("\n".join(_format_block(block)) for block in blocks)


def _find_least_width(column: _Column) -> int:
    """Return the width at which only the heading and prose are wrapped."""
    heading, *cells = column
    widths = [*map(len, heading.split(" ")), *(min(len(cell), WORDS) for cell in cells)]
    return min(max(widths), WORDS)


def _format_block(columns: Sequence[_Column]) -> Iterator[str]:
    widths = list(map(_find_least_width, columns))
    spare = TERMINAL - sum(widths) - len(_GAP) * (len(columns) - 1)
    # Cells get the spare width before headings do, because they wrap in every row.
    # Beyond a comfortable width they wait, or a heading would have one word in each line.
    for limit, start in product((_COMFORTABLE, TERMINAL), (1, 0)):
        wanted = [min(max(map(len, column[start:]), default=0), limit) for column in columns]
        while spare and (narrow := [n for n, width in enumerate(widths) if width < wanted[n]]):
            widths[min(narrow, key=widths.__getitem__)] += 1
            spare -= 1
    is_text = [
        n == 0 or any(len(c) > WORDS for c in column[1:]) for n, column in enumerate(columns)
    ]
    for number, row in enumerate(zip(*columns, strict=True)):
        for parts in zip_longest(*map(_wrap_cell, row, widths, strict=True), fillvalue=""):
            cells = zip(parts, widths, is_text, strict=True)
            yield _GAP.join(p.ljust(w) if left else p.rjust(w) for p, w, left in cells).rstrip()
        if number == 0:
            yield _GAP.join("-" * width for width in widths)


def _wrap_cell(text: str, width: int) -> list[str]:
    # The indent shows where a row's name continues.
    return wrap(text, max(width, 1), subsequent_indent=" " if len(text) > WORDS else "") or [""]
