"""Dictionary-encoded text. Meter files repeat few texts, so each is stored and parsed only once."""

from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    import polars as pl
    from numpy.typing import NDArray


_DISTINCT_TEXTS_MAX = 100_000
"""Number of distinct texts in a file's first batch above which columns with few repeats are stored
as plain strings."""


def choose_types(batch: pl.DataFrame) -> dict[str, pl.DataType]:
    """Choose the text columns to dictionary-encode, from the first rows of a file.

    A dictionary entry takes several times the memory of a plain string. In a large file, columns
    whose values rarely repeat, such as cumulative registers, therefore stay plain.
    """
    import polars as pl

    columns = batch.select(pl.col(pl.String)).get_columns()
    if pl.concat(columns).n_unique() > _DISTINCT_TEXTS_MAX:
        columns = [column for column in columns if column.n_unique() * 2 < len(column)]
    # A dictionary of its own is freed with the table.
    encoded = pl.Categorical(pl.Categories.random())
    return {column.name: encoded for column in columns}


def split_distinct(column: pl.Series) -> tuple[pl.Series, NDArray[np.uint32]]:
    """Return the distinct texts of a plain or encoded column, and each cell's index among them.

    Texts are in the order of their first occurrence, and null counts as the empty text.

    >>> import polars as pl
    >>> texts, codes = split_distinct(pl.Series(["b", None, "b", ""]))
    >>> texts.to_list(), codes.tolist()
    (['b', ''], [0, 1, 0, 1])
    """
    import polars as pl

    if not isinstance(column.dtype, pl.Categorical):
        column = column.cast(pl.String).cast(pl.Categorical(pl.Categories.random()))
    if column.null_count():
        column = column.fill_null("")
    keys = column.to_physical().to_numpy()
    first_rows = np.full(int(keys.max(initial=0)) + 1, len(keys), dtype=np.uint32)
    np.minimum.at(first_rows, keys, np.arange(len(keys), dtype=np.uint32))
    rows = np.sort(first_rows[first_rows < len(keys)])
    indexes = np.empty_like(first_rows)
    indexes[keys[rows]] = np.arange(len(rows))
    return column[pl.Series(rows)].cast(pl.String), indexes[keys]
