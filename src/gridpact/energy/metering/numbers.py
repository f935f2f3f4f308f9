"""Exact numbers from the value columns of a file, which are parsed together."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import numpy as np
import polars as pl

from gridpact.energy.metering.detection.vocabulary import NO_VALUE
from gridpact.energy.metering.rows import concatenate
from gridpact.energy.tables import fixed_point
from gridpact.energy.tables.dictionary_text import split_distinct

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray

NANO = 10**9
BLOCK_CELLS = 1_000_000
"""Number of cells that are parsed in one call. It bounds the memory needed for a wide file."""
_UNIT_LETTERS = "kKwWhH \u00a0"


@dataclass(frozen=True, slots=True, eq=False)
class Numbers:
    """N cells as exact decimal numbers."""

    scaled: NDArray[Any]
    """Each number times `scale`, and 0 for other cells. These are 64-bit integers if nine decimals
    suffice, and Python integers otherwise."""
    scale: int
    valid: NDArray[np.bool_]
    """Whether the cell has a number."""
    blank: NDArray[np.bool_]
    """Whether the cell is empty or has a placeholder such as `n/a`."""


class _Block:
    """Adjacent columns whose distinct texts are parsed once."""

    def __init__(
        self, columns: Mapping[str, pl.Series], decimal: str, unit: str, blanks: Collection[str]
    ) -> None:
        texts, codes = split_distinct(concatenate(list(columns.values())))
        self.codes = dict(zip(columns, codes.reshape(len(columns), -1), strict=True))
        numbers, irregular = fixed_point.parse(texts, decimal)
        self.blank = np.zeros(len(texts), dtype=np.bool_)
        recovered = {}
        for index, text in zip(irregular.tolist(), texts.gather(irregular), strict=True):
            if text.strip().casefold() in blanks:
                self.blank[index] = True
            elif (number := _parse_with_unit(text.strip(), decimal, unit)) is not None:
                recovered[index] = number
        if recovered:
            numbers = numbers.scatter(list(recovered), list(recovered.values()))
        self.valid = numbers.is_not_null().to_numpy()
        self._numbers = numbers.fill_null(0)
        step = pl.Series([fixed_point.ONE // NANO], dtype=pl.Int128)
        nano = (self._numbers // step).cast(pl.Int64, strict=False)
        # Half the range of 64 bits leaves room for the difference of two register readings.
        fits = (nano.cast(pl.Int128) * step == self._numbers) & nano.is_between(-(2**62), 2**62)
        self._fits = fits.fill_null(value=False).to_numpy()
        self._nano = nano.fill_null(0).to_numpy()

    def take(self, column: str, rows: IntArray) -> Numbers:
        codes = self.codes[column][rows]
        if self._fits[codes].all():
            scaled, scale = self._nano[codes], NANO
        else:
            scaled = np.array(self._numbers.gather(codes).to_list(), dtype=object)
            scale = fixed_point.ONE
        return Numbers(scaled, scale, self.valid[codes], self.blank[codes])


def _parse_with_unit(text: str, decimal: str, unit: str) -> int | None:
    """Parse a number in any notation, which may be followed by its column's unit."""
    digits = text.rstrip(_UNIT_LETTERS)
    if "".join(text[len(digits) :].lower().split()) not in {"", unit}:
        return None
    return fixed_point.parse_number(digits, decimal)


class NumberReader:
    """Reader of a file's value columns. It is fastest if they are requested in order.

    Args:
        decimal: the decimal mark.
        blanks: further placeholders that mean that a cell has no value.
    """

    def __init__(
        self, columns: Mapping[str, pl.Series], decimal: str, blanks: Collection[str] = ()
    ) -> None:
        self._columns, self._decimal = columns, decimal
        self._blanks = NO_VALUE | {text.casefold() for text in blanks}
        self._blocks: dict[str, _Block] = {}
        """The most recent block of each unit."""

    def read(self, column: str, rows: IntArray, unit: str) -> Numbers:
        """Return the numbers in some rows of a column whose cells may end in `unit`."""
        block = self._blocks.get(unit)
        if block is None or column not in block.codes:
            names = list(self._columns)
            first, width = names.index(column), BLOCK_CELLS // (len(self._columns[column]) + 1)
            columns = {name: self._columns[name] for name in names[first : first + width + 1]}
            block = self._blocks[unit] = _Block(columns, self._decimal, unit, self._blanks)
        return block.take(column, rows)
