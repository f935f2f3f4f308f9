"""A bank's table with the roles of its columns."""

from collections.abc import Container, Sequence
from dataclasses import dataclass

from gridpact.community.banking.readers.amounts import parse_amount
from gridpact.community.banking.readers.cells import Row
from gridpact.community.banking.readers.dates import parse_booking_date
from gridpact.community.banking.readers.mapping import ROLES
from gridpact.community.banking.readers.vocabulary import normalize_word
from gridpact.core.errors import SHOWN_MAX


@dataclass(frozen=True, slots=True)
class Layout:
    """A table split at its header, with the columns of each role."""

    preamble: list[Row]
    header: Row | None
    body: list[Row]
    width: int
    """Number of cells in a transaction row."""
    roles: dict[str, list[int]]
    """Columns by role, the preferred one first."""
    key: str = ""
    """The name under which the roles are remembered; empty if they need not or must not be."""

    def column(self, role: str) -> int | None:
        """Return the preferred column of a role."""
        return next(iter(self.roles.get(role, ())), None)

    def columns(self, *roles: str) -> list[int]:
        """Return all columns with any of the roles."""
        return [column for role in roles for column in self.roles.get(role, ())]

    def find(self, names: Container[str]) -> int | None:
        """Return the first column that has one of these normalized names."""
        titles = map(normalize_word, self.header.cells if self.header else ())
        return next((column for column, title in enumerate(titles) if title in names), None)

    def title(self, column: int | None) -> str:
        """Return the name of a column, or an empty string if it has none."""
        return self.header.cell(column) if self.header else ""

    def describe(self, column: int) -> str:
        """Return a column's number from 1, with its title if it has one."""
        title = "".join(filter(str.isprintable, self.title(column)))[:SHOWN_MAX]
        return f"{column + 1} ({title})" if title else str(column + 1)

    @property
    def amount_columns(self) -> list[int]:
        """The amount column, or the credit column and the debit column."""
        roles = ("amount",) if "amount" in self.roles else ("credit", "debit")
        return [self.roles[role][0] for role in roles]

    @property
    def other_columns(self) -> list[int]:
        """The columns without a known role."""
        known = self.columns(*self.roles)
        return [column for column in range(self.width) if column not in known]

    @property
    def mapping(self) -> dict[str, int]:
        """The column of each role that a person can choose."""
        return {role: self.roles[role][0] for role in ROLES if self.roles.get(role)}

    def has_date(self, row: Row) -> bool:
        """Tell whether a row has a booking date."""
        return bool(parse_booking_date(row.cell(self.column("date"))))

    def find_date_step(self, rows: Sequence[Row]) -> int:
        """Return 1 if the first row is certainly older than the last, -1 if newer, or else 0."""
        column = self.column("date")
        dates = [days for row in rows if (days := parse_booking_date(row.cell(column)))]
        first, last = (dates[0], dates[-1]) if dates else ({}, {})
        steps = {(first[o] < last[o]) - (first[o] > last[o]) for o in first.keys() & last.keys()}
        return steps.pop() if len(steps) == 1 else 0

    def has_amount(self, row: Row) -> bool:
        """Tell whether a row has an amount, a debit or a credit."""
        return any(parse_amount(row.cell(column)) for column in self.amount_columns)

    def read_written_cents(self, row: Row) -> int:
        """Return a row's amount with the sign that it is written with, or that its column gives."""
        cents = [row.read_cents(column) or 0 for column in self.amount_columns]
        return cents[0] - sum(map(abs, cents[1:]))

    def fits(self, row: Row) -> bool:
        """Tell whether a row's cells line up with the table's columns."""
        if len(row.cells) > self.width:
            return False
        if self.header and any(row.cells[len(self.header.cells) :]):
            return False
        needed = self.columns("date", "amount", "credit", "debit", "balance", "direction", "status")
        return len(row.cells) == self.width or len(row.cells) > max(needed)
