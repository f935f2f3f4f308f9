"""Validation of the rows of network files, shared by all formats.

A row never raises for a bad value: it records the problem and returns a placeholder of the right
type. Returned values are valid only if `Source.problems` stays empty.
"""

import math
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field

from gridpact.core.errors import InputError, Problem, closest, shown

NUMBER_MAX = 1e24
"""Maximum magnitude of any number in a network file, in any unit; more is a typing error."""

POSITIVE = 1e-9
"""Minimum of a value that must be positive, in any unit."""
PLACEHOLDER = 1.0
"""Placeholder for a missing or invalid number; it suits every column and is never used."""


@dataclass(slots=True)
class Source:
    """A network file or folder, with the problems found in it so far."""

    reference: str
    """Name of the network in messages and results."""
    problems: list[Problem] = field(default_factory=list)
    unsupported: list[str] = field(default_factory=list)
    """Skipped content that does not affect the power flow."""
    buses_complete: bool = True
    """Whether all bus rows were readable; only then is an unknown bus reported as missing."""

    def add(self, where: str, message: str, code: str = "") -> None:
        """Record a problem."""
        self.problems.append(Problem(where, message, code))

    def short(self, where: str) -> str:
        """Strip the leading file name from the location of a problem, to shorten messages."""
        return where.removeprefix(f"{self.reference}: ")

    def raise_if_invalid(self) -> None:
        """Raise an error if any problem has been recorded.

        Raises:
            InputError: all recorded problems.
        """
        if self.problems:
            raise InputError(self.problems)


class Row:
    """One element of a network file; None, NaN and empty text count as missing values."""

    def __init__(self, source: Source, where: str, values: Mapping[str, object]) -> None:
        self._source = source
        self.values = values
        self.where = where
        """Location in messages: file and line, or file and element."""

    def problem(self, message: str, code: str = "") -> None:
        """Record a problem with this row."""
        self._source.add(self.where, message, code)

    def has(self, column: str) -> bool:
        """Return whether the table has `column`, even if this row has no value in it."""
        return column in self.values

    def has_value(self, column: str) -> bool:
        """Return whether the row has a value in `column`."""
        value = self.values.get(column)
        if isinstance(value, str):
            return bool(value.strip())
        return not (value is None or (isinstance(value, float) and math.isnan(value)))

    def text(self, column: str, default: str | None = None) -> str:
        """Read text, or a number as text; the value is required unless there is a default."""
        if not self.has_value(column):
            return self._use_default(column, "text", default) or ""
        value = self.values[column]
        if isinstance(value, str):
            return value.strip()
        if isinstance(value, int | float):
            return f"{value:g}" if isinstance(value, float) else str(value)
        self.problem(f"{column} = {shown(value)} is not text; correct it")
        return ""

    def number(
        self,
        column: str,
        default: float | None = None,
        *,
        low: float = -NUMBER_MAX,
        high: float = NUMBER_MAX,
    ) -> float:
        """Read a number from `low` to `high`; the value is required unless there is a default.

        If `high` is infinite, the value may be too, as for an unlimited rating or an ideal source.
        """
        cell = self.values.get(column)
        # Formatting `allowed` takes far longer than reading a valid or an absent value.
        if cell is None and default is not None:
            return default
        with suppress(ValueError):
            if isinstance(cell, (str, float)) and low <= (value := float(cell)) <= high:
                return value
        allowed = f"a number from {low:g} to {high:g}"
        if not self.has_value(column):
            absent = self._use_default(column, allowed, default)
            return PLACEHOLDER if absent is None else absent
        value = self._parse_float(column, allowed)
        if math.isnan(value):
            return PLACEHOLDER
        if not low <= value <= high:
            self.problem(f"{column} = {value:g}; allowed: {allowed}; correct it")
            return PLACEHOLDER
        return value

    def total(self, column: str) -> float:
        """Read a required number, or the sum of a list of numbers."""
        value = self.values.get(column)
        parts = value if isinstance(value, list) else [value]
        rows = [Row(self._source, self.where, {column: part}) for part in parts]
        return sum(row.number(column) for row in rows)

    def integer(
        self, column: str, default: int | None = None, *, low: int, high: int = 10**9
    ) -> int:
        """Read an integer from `low` to `high`; the value is required unless there is a default."""
        cell = self.values.get(column)
        if type(cell) is int and low <= cell <= high:
            return cell
        allowed = f"a whole number from {low} to {high}"
        if not self.has_value(column):
            return self._use_default(column, allowed, default) or 0
        value = self._parse_float(column, allowed)
        if math.isnan(value):
            return low
        if not low <= value <= high or value != int(value):
            self.problem(f"{column} = {value:g}; allowed: {allowed}; correct it")
            return low
        return int(value)

    def flag(self, column: str, default: bool | None = None) -> bool:
        """Read true or false, or 1 or 0; the value is required unless there is a default."""
        if not self.has_value(column):
            return bool(self._use_default(column, "true or false", default))
        value = self.values[column]
        word = str(value).strip().lower()
        if word in {"true", "1", "1.0"}:
            return True
        if word in {"false", "0", "0.0"}:
            return False
        self.problem(f"{column} = {shown(value)}; allowed: true or false; correct it")
        return False

    def choice(self, column: str, words: Iterable[str], default: str | None = None) -> str:
        """Read one of `words`, ignoring case; the value is required unless there is a default."""
        known = list(words)
        allowed = " | ".join(known)
        if not self.has_value(column):
            return self._use_default(column, allowed, default) or known[0]
        value = self.text(column)
        if value.lower() in known:
            return value.lower()
        hint = closest(value.lower(), known) or "; correct it"
        self.problem(f"{column} = {shown(value)}; allowed: {allowed}{hint}")
        return known[0]

    def _use_default[Value](self, column: str, allowed: str, default: Value | None) -> Value | None:
        if default is None:
            self.problem(f"{column} is missing; allowed: {allowed}; add it")
        return default

    def _parse_float(self, column: str, allowed: str) -> float:
        """Parse the value as a float; record a problem and return NaN if it is not a number."""
        value = self.values[column]
        if isinstance(value, int | float) and not isinstance(value, bool):
            try:
                number = float(value)
            except OverflowError:
                number = math.inf
        elif isinstance(value, str):
            try:
                number = float(value)
            except ValueError:
                number = math.nan
        else:
            number = math.nan
        if math.isnan(number):
            self.problem(
                f"{column} = {shown(value)} is not allowed; allowed: {allowed}; correct it"
            )
            return math.nan
        return number
