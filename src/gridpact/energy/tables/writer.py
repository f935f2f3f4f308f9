"""Writing a table as CSV, as a workbook or as Parquet, by the file's name."""

import io
from typing import TYPE_CHECKING

import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.output_files import write_output
from gridpact.core.spreadsheets import FORMULA, NUMBER

if TYPE_CHECKING:
    from pathlib import Path

_OTHER_FORMATS = frozenset({".xls", ".xlsm", ".xlsb", ".ods", ".json", ".feather", ".arrow"})
_SHEET_ROWS_MAX = 2**20 - 1
"""Rows below the header that Excel can hold."""


def write_table(path: Path, table: pl.DataFrame) -> None:
    """Replace a file atomically, with texts that a spreadsheet does not take for formulas.

    Raises:
        InputError: the name promises another format, or the table does not fit a workbook.
        StoreError: the file cannot be written.
    """
    suffix = path.suffix.lower()
    content = io.BytesIO()
    if suffix in _OTHER_FORMATS:
        message = f"cannot be written as {suffix}; end the name in .csv, .xlsx or .parquet"
        raise InputError([Problem(str(path), message)])
    if suffix == ".parquet":
        table.write_parquet(content)
    elif suffix == ".xlsx":
        if table.height > _SHEET_ROWS_MAX:
            message = f"cannot hold {table.height} rows; end the name in .csv or .parquet"
            raise InputError([Problem(str(path), message)])
        formats = {pl.Int64: "0", pl.Float64: "General"}
        table.write_excel(content, dtype_formats=formats, autofit=True)  # type: ignore[arg-type]
    else:
        texts = [column for column in table if column.dtype == pl.String]
        table.with_columns(map(_escape_formulas, texts)).write_csv(content, float_scientific=False)
    write_output(path, content.getvalue())


def _escape_formulas(texts: pl.Series) -> pl.Series:
    """Apply `cell_text` to a whole column."""
    is_formula = texts.str.contains(FORMULA) & ~texts.str.contains(NUMBER)
    return ("'" + texts).zip_with(is_formula, texts).alias(texts.name)
