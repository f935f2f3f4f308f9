"""Entry point that recognises a meter file by its first bytes and opens it with its adapter."""

import codecs
import re
from itertools import batched
from typing import TYPE_CHECKING

from gridpact.energy.metering.adapters import green_button, home_assistant, nem12
from gridpact.energy.metering.adapters.eda_report import adapt_reports
from gridpact.energy.tables.frame_table import FrameTable
from gridpact.energy.tables.header import number_repeats
from gridpact.energy.tables.limits import COLUMNS_MAX, check_limit
from gridpact.energy.tables.problems import unreadable_file
from gridpact.energy.tables.reader import open_tables

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

    import polars as pl

    from gridpact.energy.tables.table import Table

BYTES_MAX = 100_000_000
"""Size limit of files that need an adapter. It is lower than that of plain tables, because parsed
XML takes about ten times its size in memory."""
CELLS_MAX = 30_000_000
_BATCH_CELLS = 300_000
_HEAD_BYTES = 8192
_WIENER_NETZE = re.compile(r"Datum;Zeit von;Zeit bis;.* - (Verbrauch|Einspeiser) \[kWh\]")
_ADAPTERS = (
    (nem12.SIGNATURE, nem12.read_rows),
    (green_button.SIGNATURE, green_button.read_rows),
    (home_assistant.ENERGY_SIGNATURE, home_assistant.read_energy_rows),
    (home_assistant.HISTORY_SIGNATURE, home_assistant.read_history_rows),
)


def open_meter_tables(
    path: Path, delimiter: str | None = None, known_columns: Iterable[str] = ()
) -> list[Table]:
    """Open a meter file like `open_tables`, converting formats that are not plain tables.

    Raises:
        InputError: the file cannot be opened, or is too large or malformed.
    """
    try:
        head = read_head(path)
        for signature, read_rows in _ADAPTERS:
            if signature.match(head):
                check_limit(path.name, path.stat().st_size, BYTES_MAX, "bytes")
                return [FrameTable(path, _build_frame(path.name, read_rows(path)))]
    except OSError as error:
        raise unreadable_file(path, error) from error
    tables = open_tables(path, delimiter, known_columns)
    for table in tables:
        # Wiener Netze marks substitute values in an unnamed column after each meter's values.
        if _WIENER_NETZE.fullmatch(";".join(table.header)):
            table.keep_unnamed_column()
    return adapt_reports(tables)


def read_head(path: Path) -> bytes:
    """Return the first bytes of a file, by which the adapters recognise their formats."""
    with path.open("rb") as stream:
        return stream.read(_HEAD_BYTES).removeprefix(codecs.BOM_UTF8)


def _build_frame(name: str, rows: Iterator[list[str]]) -> pl.DataFrame:
    """Collect a header and rows in batches, so that few of them are Python objects at a time."""
    import polars as pl

    header = next(rows)
    check_limit(name, len(header), COLUMNS_MAX, "columns")
    schema = dict.fromkeys(number_repeats(header), pl.String)
    batches, cells = [pl.DataFrame(schema=schema)], 0
    for batch in batched(rows, _BATCH_CELLS // len(header)):
        cells += len(batch) * len(header)
        check_limit(name, cells, CELLS_MAX, "cells or more")
        batches.append(pl.DataFrame(batch, schema=schema, orient="row"))
    return pl.concat(batches)
