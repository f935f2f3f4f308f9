"""Labels in the cells of a table, with which a phone shows each row as a short list."""

import re
from functools import partial

from markupsafe import Markup

# Users' texts are escaped by now, so every tag comes from a template.
_HEADING = re.compile(r"<th\b[^>]*>(.*?)</th>", re.DOTALL)
_ROW = re.compile(r"<tr\b.*?</tr>", re.DOTALL)
_CELL = re.compile(r"<t[dh]\b[^>]*(?=>)")
_SPAN = re.compile(r'colspan="(\d+)"')


def label_cells(table: Markup) -> Markup:
    """Copy each column's heading into its cells, if the last column holds the rows' actions.

    Such a column has a heading for screen readers only. Other tables are for comparing numbers,
    so they keep their columns and scroll.
    """
    head, end, rows = str(table).partition("</thead>")
    headings = _HEADING.findall(head)
    if not end or not headings or not headings[-1].startswith('<span class="unseen">'):
        return table
    labels = [Markup(heading).striptags() for heading in headings[:-1]]  # noqa: S704
    return Markup(head + end + _ROW.sub(partial(_label_row, labels), rows))  # noqa: S704


def _label_row(labels: list[str], row: re.Match[str]) -> str:
    column = 0

    def label_cell(cell: re.Match[str]) -> str:
        nonlocal column
        width = int(span[1]) if (span := _SPAN.search(cell[0])) else 1
        # The first cell is the row's title, and the last one its action.
        label = labels[column] if width == 1 and 0 < column < len(labels) else ""
        column += width
        return f'{cell[0]} data-label="{Markup.escape(label)}"' if label else cell[0]

    return _CELL.sub(label_cell, row[0])
