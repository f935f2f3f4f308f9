"""A person's mapping of a table's columns, as lines of `COLUMN=ROLE`."""

from collections.abc import Iterator, Mapping, Sequence

from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.text.translation import Message

ROLES = ("date", "amount", "debit", "credit", "balance")
ASK = "?"
"""The mapping that raises the question again, so that a remembered answer can be changed."""
ROWS_SHOWN = 5


class ColumnQuestionError(InputError):
    """A rejection that another mapping may resolve, with the facts that a form needs to ask."""

    def __init__(
        self,
        problems: list[Problem],
        titles: Sequence[str],
        rows: Sequence[Sequence[str]],
        roles: Mapping[str, int],
    ) -> None:
        super().__init__(problems)
        self.titles, self.rows, self.roles = titles, rows[:ROWS_SHOWN], roles
        self._all_rows = rows

    def list_columns(self) -> Iterator[Problem]:
        """Yield a line for each column, with its number, its title and its first value."""
        for column, title in enumerate(self.titles):
            cells = (cell for row in self._all_rows for cell in row[column : column + 1] if cell)
            sample = f"such as {shown(cell)}" if (cell := next(cells, "")) else "empty"
            yield Problem(f"column {column + 1}", f"{shown(title)}, {sample}" if title else sample)


def parse_mapping(text: str, titles: Sequence[str]) -> dict[str, int]:
    """Return the column of each role. A column is given by its title, or by its number from 1.

    Raises:
        InputError: a column or a role is unknown or repeated.
    """
    roles: dict[str, int] = {}
    for line in text.splitlines():
        name, _, role = (part.strip().casefold() for part in line.rpartition("="))
        columns = [c for c, title in enumerate(titles) if name in {title.casefold(), str(c + 1)}]
        if role not in set(ROLES) - set(roles) or len(columns) != 1 or columns[0] in roles.values():
            message = Message(
                "{value} is not allowed. Write NAME=ROLE with a column's title or number, and use "
                "each column and each of these roles at most once: {roles}.",
                value=shown(line),
                roles=", ".join(ROLES),
            ).in_browser(Message("Choose each column at most once."))
            raise InputError([Problem("--column", message)])
        roles[role] = columns[0]
    return roles


def format_mapping(roles: Mapping[str, int]) -> str:
    """Write a mapping with the numbers of its columns."""
    return "\n".join(f"{column + 1}={role}" for role, column in roles.items())


def is_complete(roles: Mapping[str, object]) -> bool:
    """Tell whether there is a date, and either an amount or both a debit and a credit."""
    return roles.keys() - {"balance"} in ({"date", "amount"}, {"date", "debit", "credit"})
