"""Rows of a member table and the metering points that they describe."""

import re
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from gridpact.community.member_types import Holding, State, drop_zero_decimals, key_of
from gridpact.community.members import cells
from gridpact.community.members.columns import plain_name
from gridpact.community.value_checks import INVALID_IBAN
from gridpact.core.errors import Problem, shown
from gridpact.core.text.translation import Message, Plain, join_messages
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE
from gridpact.energy.tables.fixed_point import ONE
from gridpact.ledger.days.types import WHOLE_PERCENT

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Iterator, Mapping, Sequence

    from gridpact.community.invoicing.tax_profile import TaxProfile
    from gridpact.community.members.cells import Directions
    from gridpact.energy.tables.problems import ProblemLog

STATES: dict[State, str] = {
    "requested": "angefragt, requested, angemeldet, anmeldung, neu, new, init, approved",
    "awaiting consent": "zustimmung ausstehend, awaiting consent, pending",
    "active": "aktiv, active, activated, registered",
    "refused": "abgelehnt, refused, rejected, invalid, aborted",
    "left": "ausgetreten, left, inaktiv, inactive, revoked, archived",
}
"""Words for the states of a metering point, including those of eegfaktura."""
VALUE_GUESSED = "value_guessed"
"""The code of a table's warning about a guess on which amounts depend."""
DAY_KEYS = ("from", "to", "signed", "last_used")
_TEMPLATE_MARK = "[###"
"""Prefix of the instructions in eegfaktura's import template."""
_TOTALS = {"summe", "gesamt", "total"}
_IDENTIFYING = ("id", "name", "first", "last", "point", "street", "iban", "email", "direction")
_NUMBERS = ("id", "postcode", "number", "mandate", "tax_number")
_POINT_DIGITS_MIN = 11
"""The length of a German market location's id."""


@dataclass(frozen=True, slots=True)
class Row:
    """A row's cells and the names of their columns, both by the keys of `COLUMNS`."""

    line: int
    cells: dict[str, str]
    columns: Mapping[str, str]
    problem_log: ProblemLog

    @property
    def name(self) -> str:
        """The member's name, or "" if the row has none."""
        return " ".join(filter(None, (self.text("first"), self.text("last")))) or self.text("name")

    def text(self, key: str) -> str:
        """Return a cell, or "" if the table has no such column."""
        return self.cells.get(key, "")

    def read[Value](
        self, key: str, parse: Callable[[str], Value | None], default: Value, rule: str | Message
    ) -> Value:
        """Parse a cell. An empty one gives the default; an invalid one is also reported."""
        text = self.text(key)
        value = parse(text) if text else default
        if text and (fault := self.find_fault(key, value)):
            self.reject_cell(key, fault)
            return default
        if value is None and text:
            self.reject_unreadable(key, rule)
        return default if value is None else value

    def find_fault(self, key: str, value: object) -> Message | None:
        """Return the error that a cell's text would get in any form or command."""
        if key not in DAY_KEYS:
            return INVALID_IBAN if key == "iban" and value is None else None
        # Other programs write 9999 for an open end, also as the start of an inactive point.
        is_active = _parse_state(self.text("state")) in {None, "active"}
        is_too_late = key == "from" and value == LAST_DATE and is_active
        return cells.check_written_year(self.text(key)) if value is None or is_too_late else None

    def reject_cell(self, key: str, fault: Message) -> None:
        """Report the error of a cell."""
        cell = f"{self.columns[key]} {shown(self.text(key))}"
        self.reject(join_messages(": ", cell, fault))

    def reject_unreadable(self, key: str, rule: str | Message) -> None:
        """Report a cell that cannot be parsed."""
        self.reject(
            Message(
                "{column} {value} is not allowed; allowed: {rule}; correct it",
                column=self.columns[key],
                value=shown(self.text(key)),
                rule=rule,
            )
        )

    def reject(self, message: str | Message) -> None:
        """Report a problem in this row."""
        self.problem_log.note(self.line, message)

    def is_filler(self, point_columns: Mapping[str, Directions]) -> bool:
        """Return whether the row is a total or a template's instruction, and not a member."""
        if any(cell.startswith(_TEMPLATE_MARK) for cell in self.cells.values()):
            return True
        labels = (self.text(key).casefold().rstrip(":") for key in (*_IDENTIFYING, *point_columns))
        has_total = any(cell.casefold().rstrip(":") in _TOTALS for cell in self.cells.values())
        # A total may have counts of members or metering points beside it.
        return has_total and all(
            label in _TOTALS or re.fullmatch(r"\d{0,4}", label) for label in labels
        )


def restore_integers(
    rows: Sequence[Row], point_keys: Sequence[str], known_points: Container[str]
) -> None:
    """Read identifiers such as the postcode 6280.0 without their decimals."""
    for key in (*_NUMBERS, *point_keys):
        texts = [drop_zero_decimals(row.text(key)) for row in rows]
        if key == "id" and any(re.fullmatch(r"\d+\.\d\d?", text) for text in texts):
            continue  # Beside 1.1 and 1.2, the member number 1.0 is meant as it is.
        for row, text in zip(rows, texts, strict=True):
            # A meter table may call its meter 17.0 too, but no grid operator's id has decimals.
            is_meter_name = len(text) < _POINT_DIGITS_MIN or row.text(key) in known_points
            if key in row.cells and not (key in point_keys and is_meter_name):
                row.cells[key] = text


def mark_percentages(
    rows: Sequence[Row], key: str, *, is_text: bool
) -> Iterator[Message | Problem]:
    """Append "%" to the bare numbers of a column in percent, and warn about doubtful ones.

    A workbook stores a cell that shows 100 % as 1, so one cell cannot tell whether 1 means 1 % or
    100 %. The whole column decides: by a number above 1, or in a text file by its name.
    """
    bare = [row for row in rows if row.text(key) and "%" not in row.text(key)]
    if not bare:
        return
    column = bare[0].columns[key]
    numbers = [cells.parse_number(row.text(key)) or 0 for row in bare]
    is_named_percent = bool(re.search("%|prozent|percent", column, re.IGNORECASE))
    doubtful = [row for row, number in zip(bare, numbers, strict=True) if 0 < number <= ONE]
    if max(numbers) > ONE or (is_text and is_named_percent):
        if doubtful:
            text = Message(
                "Column {column} is read as percentages, so {value} in row {row} means {value} %.",
                column=column,
                value=doubtful[0].text(key),
                row=str(doubtful[0].line),
            )
            # In a large community, shares of 1 % are ordinary, unlike such a participation factor.
            yield Problem("", text, VALUE_GUESSED) if key == "percent" else text
        for row in bare:
            row.cells[key] += " %"
    elif set(numbers) - {0} == {ONE} and (
        is_named_percent or any("%" in row.text(key) for row in rows)
    ):
        yield Message(
            "Column {column} is read as fractions, so 1 in row {row} means 100 %.",
            column=column,
            row=str(doubtful[0].line),
        )


def read_holdings(
    row: Row, name: str, point_columns: Mapping[str, Directions], profile: TaxProfile
) -> list[Holding]:
    """Read a row's metering points. A column such as "Zählpunkt Bezug" gives their direction."""
    terms = _read_terms(row, name, profile)
    points: dict[str, tuple[str, bool, bool]] = {}
    for column, (takes, gives) in point_columns.items():
        if not row.text(column):
            continue
        point = row.read(column, cells.parse_point, name, cells.POINT_RULE)
        if (takes and not terms.takes) or (gives and not terms.gives):
            row.reject(
                Message(
                    "{column} {value} contradicts {other}, which has {point}; correct one of them",
                    column=row.columns["direction"],
                    value=shown(row.text("direction")),
                    other=repr(column),
                    point=point,
                )
            )
        _, took, gave = points.get(key_of(point), (point, False, False))
        points[key_of(point)] = point, took or takes, gave or gives
    # A share is a part of the community's generation, so only one consumption point gets it.
    consumer = next((point for point, takes, _ in points.values() if takes), "")
    return [
        replace(
            terms,
            point=point,
            takes=takes,
            gives=gives,
            share_ppm=terms.share_ppm if point == consumer else 0,
        )
        for point, takes, gives in points.values()
    ] or [terms]


def _read_terms(row: Row, name: str, profile: TaxProfile) -> Holding:
    both = True, True
    takes, gives = row.read(
        "direction", cells.parse_directions, both, Message("consumption, generation, or both")
    )
    first_day = row.read("from", cells.parse_day, FIRST_DATE, cells.DAY_RULE)
    last_day = row.read("to", cells.parse_last_day, LAST_DATE, cells.DAY_RULE)
    if last_day < first_day:
        row.reject(
            Message(
                "{name} leaves on {last_day}, before joining on {first_day}; correct a day",
                name=name,
                last_day=Plain(last_day),
                first_day=Plain(first_day),
            )
        )
    active: State = "active"
    state = row.read("state", _parse_state, active, ", ".join(STATES.values()))
    if state == "left" and last_day == LAST_DATE:
        row.reject(
            Message(
                "{name} has left, but no last day is given; write it in a column 'bis' or 'to'",
                name=name,
            )
        )
    in_cents = bool(re.search(r"ct|cent|\brp\b|rappen", row.columns.get("price", "").casefold()))
    parse_price = partial(cells.parse_price, cents=in_cents, profile=profile)
    return Holding(
        point=row.read("point", cells.parse_point, name, cells.POINT_RULE),
        state=state,
        takes=takes,
        gives=gives,
        first_day=first_day,
        last_day=last_day,
        percent=row.read(
            "percent", cells.parse_percent, WHOLE_PERCENT, Message("a whole number from 1 to 100 %")
        ),
        share_ppm=row.read("share", cells.parse_ppm, 0, Message("0 to 100 %")),
        tariff=row.text("tariff"),
        price_micro_per_kwh=row.read("price", parse_price, None, cells.describe_prices(profile)),
    )


def _parse_state(text: str) -> State | None:
    word = plain_name(text)
    return next((state for state, words in STATES.items() if word in words.split(", ")), None)
