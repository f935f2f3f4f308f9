"""Tables that a library loads as a data frame: Parquet files, sheets and plug-in formats."""

from importlib import import_module
from typing import TYPE_CHECKING, Any

from gridpact.core.errors import InputError, Problem, install
from gridpact.core.text.translation import Message
from gridpact.energy.tables import limits
from gridpact.energy.tables.header import HEAD_ROWS
from gridpact.energy.tables.problems import damaged_file
from gridpact.energy.tables.table import Table

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from pathlib import Path

    import polars as pl

    from gridpact.energy.tables.problems import ProblemLog


class FrameTable(Table):
    """A table whose cells are in a data frame.

    Args:
        known_columns: names that the header row is expected to have; None if the frame's own
            column names are the header.
    """

    def __init__(
        self, path: Path, frame: pl.DataFrame, known_columns: Iterable[str] | None = None
    ) -> None:
        self._frame = frame
        rows = [
            (number, [cell or "" for cell in row])
            for number, row in enumerate(_as_text(frame.head(HEAD_ROWS)).iter_rows(), start=1)
            if any(cell and cell.strip() for cell in row)
        ]
        if known_columns is None:
            super().__init__(path, [(0, frame.columns), *rows], frame.columns)
        else:
            super().__init__(path, rows, known_columns)

    def find_zone(self, column: str) -> str:
        """Return the time zone of a column's type, or ""."""
        return getattr(self._frame.dtypes[self.column_index(column)], "time_zone", None) or ""

    def compact_rows(
        self, columns: Sequence[str], problems: ProblemLog
    ) -> tuple[pl.DataFrame, list[int]]:
        """Return columns of the whole file."""
        import polars as pl

        body = self._frame.slice(self.header_line)
        selected = [body.to_series(self.column_index(name)) for name in columns]
        for column in selected:
            if not _is_printable(column.dtype):
                message = Message(
                    "column {column} holds {kind}; allowed: numbers, text, and for times "
                    "timestamps; convert it",
                    column=column.name,
                    kind=str(column.dtype),
                )
                raise InputError([Problem(self.name, message)])
        lines = pl.int_range(self.header_line + 1, self._frame.height + 1, eager=True)
        texts = _as_text(pl.DataFrame([column.alias(str(i)) for i, column in enumerate(selected)]))
        return pl.DataFrame([lines.alias("line"), *texts.get_columns()]), []


def _is_printable(dtype: pl.DataType) -> bool:
    import polars as pl

    return not (dtype.is_nested() or dtype.base_type() in {pl.Binary, pl.Duration, pl.Object})


def _as_text(frame: pl.DataFrame) -> pl.DataFrame:
    """Convert cells to text; a float becomes the shortest decimal that round-trips."""
    import polars as pl

    columns = []
    for column in frame.get_columns():
        if isinstance(column.dtype, pl.Datetime) and column.dtype.time_zone:
            columns.append(column.dt.convert_time_zone("UTC").dt.strftime("%Y-%m-%d %H:%M:%SZ"))
        elif _is_printable(column.dtype):
            columns.append(column.cast(pl.String))
        else:
            columns.append(pl.Series(column.name, ["?"] * len(column), dtype=pl.String))
    return pl.DataFrame(columns)


def read_parquet(path: Path) -> FrameTable:
    """Read a Parquet file with pyarrow, which raises on corruption where polars would abort."""
    import polars as pl

    try:
        pa: Any = import_module("pyarrow")
        pq: Any = import_module("pyarrow.parquet")
    except ModuleNotFoundError as error:
        message = f"reading Parquet needs pyarrow; {install('parquet')}"
        raise InputError([Problem(path.name, message)]) from error
    try:
        with pq.ParquetFile(path) as file:
            _check_metadata(path.name, file.metadata)
            batches, rows, size = [], 0, 0
            # The metadata may be wrong, and does not show how far repeated texts expand.
            for batch in file.iter_batches():
                rows, size = rows + batch.num_rows, size + batch.nbytes
                _check_unpacked(path.name, rows, batch.num_columns, size)
                batches.append(batch)
            table = pa.Table.from_batches(batches, file.schema_arrow)
        # Drop the metadata, because polars aborts if it is not valid text.
        frame = pl.DataFrame(pa.Table.from_arrays(table.columns, names=table.column_names))
    except InputError:
        raise
    except (pa.ArrowException, ArithmeticError, EOFError, LookupError, MemoryError, OSError,
            TypeError, ValueError, pl.exceptions.PolarsError) as error:  # fmt: skip
        raise damaged_file(path.name, "Parquet", error) from error
    return FrameTable(path, frame)


def _check_metadata(name: str, metadata: Any) -> None:
    groups = [metadata.row_group(i) for i in range(metadata.num_row_groups)]
    rows = sum(group.num_rows for group in groups)
    _check_unpacked(name, rows, metadata.num_columns, sum(g.total_byte_size for g in groups))


def _check_unpacked(name: str, rows: int, columns: int, size: int) -> None:
    limits.check_shape(name, rows, columns)
    limits.check_limit(name, size, limits.UNPACKED_BYTES_MAX, "bytes after unpacking")
