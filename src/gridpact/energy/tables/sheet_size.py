"""The measures of a sheet that determine how much memory the workbook library needs for it."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(slots=True)
class SheetSize:
    """The rectangle from A1 that contains all filled cells of a sheet, and their text."""

    rows: int = 0
    columns: int = 0
    text_bytes: int = 0
    """Size of the texts that the file stores once, and the library copies into each cell."""

    def include(self, row: int, column: int) -> None:
        """Extend the rectangle to a cell; rows and columns count from 1."""
        self.rows, self.columns = max(self.rows, row), max(self.columns, column)

    @property
    def cells(self) -> int:
        """Number of cells in the rectangle."""
        return self.rows * self.columns

    @property
    def last_cell(self) -> str:
        """Name of the bottom right cell, such as `B12`."""
        letters, column = "", self.columns
        while column:
            column, letter = divmod(column - 1, 26)
            letters = chr(ord("A") + letter) + letters
        return f"{letters}{self.rows}"
