"""Form fields that ask the user how to parse a bank statement whose format is ambiguous."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.banking.readers.options import CHOICES
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.errors import Problem

_LABELS = {
    "debit_mark": Message("Which word marks outgoing payments?"),
    "direction": Message("If no word marks them, what are amounts without a sign?"),
    "date_order": Message("In which order are the dates written?"),
    "decimal_mark": Message("Which decimal mark do the amounts have?"),
    "fees": Message("How does the fee column count?"),
    "account": Message("The statement is for another account. Enter it if it is the community's."),
}
ROLE_LABELS = {
    "date": Message("Booking date"),
    "amount": Message("Amount, if one column has both directions"),
    "debit": Message("Money paid"),
    "credit": Message("Money received"),
    "balance": Message("Running balance"),
}
"""The roles of a table's columns. The field `column-ROLE` holds the number of a role's column."""
_ANSWERS = {
    "in": Message("Money received"),
    "out": Message("Money paid"),
    "dmy": Message("Day, month, year"),
    "mdy": Message("Month, day, year"),
    "ymd": Message("Year, month, day"),
    "comma": Message("Comma, as in 1.234,56"),
    "point": Message("Point, as in 1,234.56"),
    "included": Message("The amount includes the fee"),
    "separate": Message("The fee comes in addition to the amount"),
}


class Question(NamedTuple):
    """A form field for one bank statement parser option; without `options` it takes free text."""

    name: str
    label: Message
    options: list[tuple[str, Message, str]]


def read_answers(values: Mapping[str, str]) -> dict[str, str]:
    """Return the parser options that the user has filled in, for `read_statements`."""
    chosen = (
        f"{number}={role}" for role in ROLE_LABELS if (number := values.get(f"column-{role}"))
    )
    answers = {name: values.get(name, "").strip() for name in (*_LABELS, "columns")}
    answers["columns"] = "\n".join(chosen) or answers["columns"]
    return {name: text for name, text in answers.items() if text}


def list_options(problem: Problem) -> list[str]:
    """Return the bank statement parser options that an error message names as a remedy."""
    text = f"{problem.where} {problem.message}" if problem.where[:2] == "--" else problem.message
    return [name for name in _LABELS if f"--{name.replace('_', '-')}" in text]


def list_questions(names: set[str]) -> list[Question]:
    """Return a form field for each of the named bank statement parser options."""
    labels = dict(_LABELS)
    if "debit_mark" not in names:
        labels["direction"] = Message("What are the amounts without a sign?")
    return [
        Question(name, label, [(value, _ANSWERS[value], "") for value in CHOICES.get(name, ())])
        for name, label in labels.items()
        if name in names
    ]
