"""Erasure of one participant's data from the output files of a run."""

import csv
import io
import json
import re
from collections.abc import Callable
from pathlib import Path

import polars as pl

from gridpact.core.errors import InputError
from gridpact.core.files import write_atomically
from gridpact.core.spreadsheets import cell_text
from gridpact.core.text.markup import tag
from gridpact.energy.tables.limits import UNPACKED_BYTES_MAX, check_limit
from gridpact.simulation.reports.member.page import FOLDER, page_name

COLUMN = "participant"
"""The only CSV column that identifies members."""
_KEYWORD_COLUMNS = ("battery_mode", "planning", "kind")
"""Columns of fixed words. Erasing a member called `hold` must leave other homes' rows."""
_PARTS = (
    r"<details><summary>[^<]+</summary>.*?</details>",
    r"<tr\b.*?</tr>",
    r"<li\b.*?</li>",
    r'%0A(?:(?!%0A)[^"])*',
)
"""Patterns of page elements that belong to one member: its bill lines, table rows, list items and
rows of files embedded in links. A section's summary contains a heading element, so the first
pattern does not match sections."""
_DATA = re.compile(r'(<script type="application/json" id="page-data">)(.*?)(</script>)', re.DOTALL)


def names(text: str, participant: str) -> bool:
    """Return whether a text contains the id of a participant, or of its meters, as a word.

    In files that are embedded in links, a line break is encoded as %0A.

    >>> names("ann-2 pays", "ann"), names("to ann.", "ann"), names("%0Aann.meter,7", "ann")
    (False, True, True)
    """
    return participant in text and _compile_id_pattern(participant).search(text) is not None


def _compile_id_pattern(participant: str) -> re.Pattern[str]:
    return re.compile(rf"(?:(?<![\w.-])|(?<=%0A)){re.escape(participant)}(?![\w-])")


def _match_rows(participant: str) -> pl.Expr:
    """Return the condition that a row of a table names a participant."""
    texts = pl.col(pl.String, pl.Categorical, pl.Enum).exclude(_KEYWORD_COLUMNS)
    is_named = texts.cast(pl.String).eq_missing(participant)
    # The table of consensus rounds can list several replaced leaders in one cell.
    is_listed = pl.col("^replaced$").cast(pl.String).str.split(" ").list.contains(participant)
    return pl.any_horizontal(pl.lit(value=False), is_named, is_listed.fill_null(value=False))


def file_names(path: Path, participant: str) -> bool:
    """Return whether a file mentions a participant."""
    if path.parent.name == FOLDER:
        if path.name == page_name(participant):
            return True
        return (
            _compile_contract_row_pattern(participant).search(path.read_text("utf-8", "replace"))
            is not None
        )
    if path.suffix == ".parquet":
        return not pl.read_parquet(path).filter(_match_rows(participant)).is_empty()
    if path.suffix == ".xlsx":
        from zipfile import ZipFile

        with ZipFile(path) as book:
            size = sum(part.file_size for part in book.infolist())
            check_limit(path.name, size, UNPACKED_BYTES_MAX, "bytes after unpacking")
            return any(names(book.read(name).decode(), participant) for name in book.namelist())
    text = path.read_bytes().decode(errors="replace")
    if path.suffix == ".csv":
        return _erase_csv_rows(text, participant) != text
    return names(text, participant)


def may_name(path: Path, participant: str) -> bool:
    """Return whether a file of unknown layout mentions a participant, or cannot be read."""
    from zipfile import BadZipFile

    from polars.exceptions import PolarsError

    try:
        if path.suffix in {".parquet", ".xlsx"} and path.parent.name != FOLDER:
            return file_names(path, participant)
        # A column such as load_ann counts too.
        text = path.read_bytes().decode(errors="replace")
        return names(text, participant) or names(text.replace("_", " "), participant)
    except OSError, ValueError, BadZipFile, PolarsError, InputError:
        return True


def write_without(path: Path, participant: str) -> bool:
    """Rewrite a table or page without the data of a participant.

    Totals over all members are unchanged.

    Returns:
        False if the file cannot be kept: it is only about this participant, its type is not
        supported, or the id is a number or word that also occurs with another meaning.

    Raises:
        StoreError: the write failed; the file is unchanged.
    """
    if path.suffix == ".parquet":
        table, content = pl.read_parquet(path), io.BytesIO()
        table.filter(~_match_rows(participant)).write_parquet(content)
        write_atomically(path, content.getvalue())
        return True
    is_own = path.parent.name == FOLDER and path.name == page_name(participant)
    if path.suffix not in {".csv", ".html", ".md"} or is_own:
        return False
    text = path.read_bytes().decode(errors="replace")
    if path.parent.name == FOLDER:
        write_atomically(path, _compile_contract_row_pattern(participant).sub("", text).encode())
        return True
    if path.suffix == ".csv":
        redacted = _erase_csv_rows(text, participant)
    elif path.suffix == ".md":
        redacted = _erase_markdown_rows(text, participant)
    else:
        redacted = _erase_from_page(text, participant)
    others_lost = _find_linked_pages(text) - _find_linked_pages(redacted) - {page_name(participant)}
    if others_lost or (path.suffix != ".csv" and names(redacted, participant)):
        return False
    write_atomically(path, redacted.encode())
    return True


def _compile_contract_row_pattern(participant: str) -> re.Pattern[str]:
    """Return a pattern for the rows about contracts with a participant on another member's page.

    Nothing else on such a page names other members, and a number that equals an id must be kept.
    """
    row = tag("tr", data_with=participant).removesuffix("></tr>")
    return re.compile(rf"{re.escape(row)}>.*?</tr>", re.DOTALL)


def _find_linked_pages(page: str) -> set[str]:
    return set(re.findall(rf'href="{FOLDER}/([^"]+)"', page))


def _erase_csv_rows(table: str, participant: str) -> str:
    """Drop the rows of a CSV file about a participant."""
    header, *rows = table.splitlines(keepends=True) or [""]
    columns = next(csv.reader([header]), [])
    if COLUMN not in columns:
        return table
    index, cell = columns.index(COLUMN), cell_text(participant)
    return "".join([header, *(row for row in rows if next(csv.reader([row]))[index] != cell)])


def _erase_markdown_rows(report: str, participant: str) -> str:
    """Drop the rows of Markdown tables that begin with a participant's id."""
    lines = re.sub(rf"^\| {re.escape(participant)} \|.*\n", "", report, flags=re.MULTILINE)
    return re.sub(r"^    .*$", _make_id_replacer(participant), lines, flags=re.MULTILINE)


def _make_id_replacer(participant: str) -> Callable[[re.Match[str]], str]:
    """Return a replacement function that substitutes MEMBER for the id in an example command."""
    return lambda command: _compile_id_pattern(participant).sub("MEMBER", command[0])


def _erase_from_page(page: str, participant: str) -> str:
    """Drop rows about a participant, and plots that show it."""
    for part in _PARTS:
        page = re.sub(
            part, lambda m: "" if names(m[0], participant) else m[0], page, flags=re.DOTALL
        )
    page = re.sub(r"<pre>.*?</pre>", _make_id_replacer(participant), page, flags=re.DOTALL)
    data_match = _DATA.search(page)
    if data_match is None:
        return page
    data = json.loads(data_match[2])
    figures = data["figures"]
    erased = [name for name, plot in figures.items() if names(json.dumps(plot), participant)]
    for name in erased:
        del figures[name]
        page = re.sub(
            rf'<figure><div id="plot-{re.escape(name)}".*?</figure>',
            "<p>This plot was removed because it named a member whose data were erased.</p>",
            page,
            flags=re.DOTALL,
        )
    text = json.dumps(data, separators=(",", ":")).replace("<", "\\u003c")
    return _DATA.sub(lambda m: f"{m[1]}{text}{m[3]}", page)
