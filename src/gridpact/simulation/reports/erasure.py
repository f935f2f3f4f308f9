"""Files of a run written again without one participant, whose data must go."""

from __future__ import annotations

import csv
import io
import json
import re
from collections.abc import Callable
from pathlib import Path

from gridpact.core.files import write_atomically
from gridpact.core.spreadsheets import cell_text
from gridpact.core.text.markup import tag
from gridpact.simulation.reports.member.page import FOLDER, page_name

COLUMN = "participant"
"""Of a CSV file, the only column that names members."""
_PARTS = (
    r"<details><summary>[^<]+</summary>.*?</details>",
    r"<tr\b.*?</tr>",
    r"<li\b.*?</li>",
    r'%0A(?:(?!%0A)[^"])*',
)
"""Of a page, what belongs to one member: its bill's lines, rows of tables, of lists, and of files
inside links. A section's summary is a heading, so the first leaves sections alone."""
_DATA = re.compile(r'(<script type="application/json" id="page-data">)(.*?)(</script>)', re.DOTALL)


def names(text: str, participant: str) -> bool:
    """Tell whether a text names a participant, or one of its meters, by its id as a word.

    Links hold files in which a line's end is written %0A.

    >>> names("ann-2 pays", "ann"), names("to ann.", "ann"), names("%0Aann.meter,7", "ann")
    (False, True, True)
    """
    return participant in text and _word(participant).search(text) is not None


def _word(participant: str) -> re.Pattern[str]:
    return re.compile(rf"(?:(?<![\w.-])|(?<=%0A)){re.escape(participant)}(?![\w-])")


def file_names(path: Path, participant: str) -> bool:
    """Tell whether a file names a participant; one that cannot be read here counts as doing so."""
    if path.parent.name == FOLDER:
        if path.name == page_name(participant):
            return True
        return _deal_with(participant).search(path.read_text("utf-8", "replace")) is not None
    if path.suffix == ".parquet":
        import polars as pl

        table = pl.read_parquet(path)
        return any(
            (column.cast(pl.String) == participant).any()
            for column in table.select(pl.col(pl.String, pl.Categorical, pl.Enum)).get_columns()
        )
    if path.suffix == ".xlsx":
        from zipfile import ZipFile

        with ZipFile(path) as book:
            return any(names(book.read(name).decode(), participant) for name in book.namelist())
    text = path.read_bytes().decode(errors="replace")
    if path.suffix == ".csv":
        return _rows_without(text, participant) != text
    return names(text, participant)


def write_without(path: Path, participant: str) -> bool:
    """Write a table or page again without what is about a participant.

    Sums over all members stay as they are.

    Returns:
        False when the file cannot be kept: it is about nobody else, of another kind, or the id is
        a number or word that also stands where no member is meant.
    Raises:
        StoreError: the disk refused; the file is as it was.
    """
    if path.suffix == ".parquet":
        import polars as pl

        table, content = pl.read_parquet(path), io.BytesIO()
        for column in table.select(pl.col(pl.String, pl.Categorical, pl.Enum)).columns:
            table = table.filter(pl.col(column).cast(pl.String).ne_missing(participant))
        table.write_parquet(content)
        write_atomically(path, content.getvalue())
        return True
    is_own = path.parent.name == FOLDER and path.name == page_name(participant)
    if path.suffix not in {".csv", ".html", ".md"} or is_own:
        return False
    text = path.read_bytes().decode(errors="replace")
    if path.parent.name == FOLDER:
        write_atomically(path, _deal_with(participant).sub("", text).encode())
        return True
    if path.suffix == ".csv":
        shorter = _rows_without(text, participant)
    elif path.suffix == ".md":
        shorter = _lines_without(text, participant)
    else:
        shorter = _page_without(text, participant)
    others_lost = _pages_linked(text) - _pages_linked(shorter) - {page_name(participant)}
    if others_lost or (path.suffix != ".csv" and names(shorter, participant)):
        return False
    write_atomically(path, shorter.encode())
    return True


def _deal_with(participant: str) -> re.Pattern[str]:
    """Match rows of another member's page that are about contracts with a participant.

    Nothing else there names others, and a number that is also an id must stay.
    """
    row = tag("tr", data_with=participant).removesuffix("></tr>")
    return re.compile(rf"{re.escape(row)}>.*?</tr>", re.DOTALL)


def _pages_linked(page: str) -> set[str]:
    return set(re.findall(rf'href="{FOLDER}/([^"]+)"', page))


def _rows_without(table: str, participant: str) -> str:
    """Drop the rows of a CSV file about a participant."""
    header, *rows = table.splitlines(keepends=True) or [""]
    columns = next(csv.reader([header]), [])
    if COLUMN not in columns:
        return table
    place, shown = columns.index(COLUMN), cell_text(participant)
    return "".join([header, *(row for row in rows if next(csv.reader([row]))[place] != shown)])


def _lines_without(report: str, participant: str) -> str:
    """Drop the rows of a report's tables that begin with a participant."""
    lines = re.sub(rf"^\| {re.escape(participant)} \|.*\n", "", report, flags=re.MULTILINE)
    return re.sub(r"^    .*$", _without_example(participant), lines, flags=re.MULTILINE)


def _without_example(participant: str) -> Callable[[re.Match[str]], str]:
    """Return what puts MEMBER into a command that names the participant as an example."""
    return lambda command: _word(participant).sub("MEMBER", command[0])


def _page_without(page: str, participant: str) -> str:
    """Drop rows about a participant, and plots that show it."""
    for part in _PARTS:
        page = re.sub(
            part, lambda m: "" if names(m[0], participant) else m[0], page, flags=re.DOTALL
        )
    page = re.sub(r"<pre>.*?</pre>", _without_example(participant), page, flags=re.DOTALL)
    found = _DATA.search(page)
    if found is None:
        return page
    data = json.loads(found[2])
    shown = data["figures"]
    gone = [name for name, plot in shown.items() if names(json.dumps(plot), participant)]
    for name in gone:
        del shown[name]
        page = re.sub(
            rf'<figure><div id="plot-{re.escape(name)}".*?</figure>',
            "<p>The plot here named a member who was forgotten.</p>",
            page,
            flags=re.DOTALL,
        )
    text = json.dumps(data, separators=(",", ":")).replace("<", "\\u003c")
    return _DATA.sub(lambda m: f"{m[1]}{text}{m[3]}", page)
