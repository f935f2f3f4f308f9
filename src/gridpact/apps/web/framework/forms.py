"""Forms that keep their input and collect one error per field."""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import date
from decimal import Decimal

from litestar.enums import RequestEncodingType

from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.community.value_checks import check_year
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.node.client.outages import OUTAGE_CODES

ANSWERS = "accepted-warnings"
"""The field with the answers to the findings that a form's page has shown."""
PREVIEW_UPDATED = Message("The preview now has your change. Check it, and confirm again.")
_REQUIRED = Message("Fill in this field.")
_NUMBER = re.compile(r"-?([0-9]{1,12}([.,][0-9]{0,12})?|[.,][0-9]{1,12})")
_CONTROL_CHARACTER = re.compile(r"[\x00-\x08\x0b-\x1f\x7f]")


@dataclass(slots=True)
class Form:
    """The text of a form's fields, as stored or as submitted.

    The `read_*` methods record an error instead of raising it, so that one response shows all
    errors. Check `is_valid` before using their results.
    """

    values: dict[str, str] = field(default_factory=dict)
    errors: dict[str, Message | Problem] = field(default_factory=dict)
    """The first error of each field."""
    problems: list[Message | Problem] = field(default_factory=list)
    """Errors that belong to no field."""
    selections: dict[str, list[str]] = field(default_factory=dict)
    """All submitted values by name, for groups of checkboxes."""
    answers: list[str] = field(default_factory=list)

    @property
    def is_valid(self) -> bool:
        """Whether no error has been recorded."""
        return not self.errors and not self.problems

    @property
    def headline(self) -> Message:
        """The sentence above the errors."""
        if self.errors:
            return Message("Nothing was saved. Correct the marked fields.")
        return describe_effect(self.problems)

    def reject(self, name: str, error: Message | Problem) -> None:
        """Record an error of a field."""
        self.errors.setdefault(name, error)

    def add_problems(self, error: InputError, fields: Mapping[str, str] | None = None) -> None:
        """Record the problems of a rejected operation.

        Args:
            fields: the field for each `Problem.where`. Other problems are shown above the form.
        """
        for problem in error.problems:
            if name := (fields or {}).get(problem.where):
                self.reject(name, Problem("", problem.message_source))
            else:
                self.problems.append(problem)

    @contextmanager
    def catch_problems(self, fields: Mapping[str, str] | None = None) -> Iterator[None]:
        """End a block at an InputError, and record that as `add_problems` does."""
        try:
            yield
        except InputError as error:
            self.add_problems(error, fields)

    def differs_from_preview(self, *names: str) -> bool:
        """Return whether any of the named fields was edited after the preview was shown."""
        previewed = {name: self.values.get(f"previewed-{name}") for name in names}
        return any(
            text is not None and self.values.setdefault(name, text) != text
            for name, text in previewed.items()
        )

    def read_text(
        self, name: str, *, required: bool = False, max_length: int = 200, multiline: bool = False
    ) -> str:
        """Return a field's text without surrounding white space."""
        text = self.values.get(name, "").replace("\r\n", "\n").strip()
        if required and not text:
            self.reject(name, _REQUIRED)
        elif len(text) > max_length:
            self.reject(name, Message("Enter at most {limit} characters.", limit=max_length))
        elif _CONTROL_CHARACTER.search(text) or ("\n" in text and not multiline):
            self.reject(name, Message("Remove the line breaks and invisible control characters."))
        return text

    def read_decimal(self, name: str, digits: int, *, required: bool = False) -> Decimal | None:
        """Return a number with a decimal point or comma, and at most `digits` decimals."""
        text = self.read_text(name, required=required)
        if not text:
            return None
        text = text.replace("\N{MINUS SIGN}", "-")
        # Written decimals count even if they are zeros, since 1.000 may mean one thousand.
        if _NUMBER.fullmatch(text) and len(text.replace(",", ".").partition(".")[2]) <= digits:
            return Decimal(text.replace(",", "."))
        message = Message(
            "Enter a number with at most {count} decimal, without thousands separators.",
            "Enter a number with at most {count} decimals, without thousands separators.",
            count=digits,
        )
        self.reject(name, message if digits else Message("Enter a whole number."))
        return None

    def read_date(self, name: str, *, required: bool = False) -> date | None:
        """Return the date of a date field."""
        if not (text := self.read_text(name, required=required)):
            return None
        try:
            day = date.fromisoformat(text)
        except ValueError:
            self.reject(name, Message("Enter a date such as 2027-01-31."))
            return None
        if error := check_year(day.year):
            self.reject(name, error)
            return None
        return day

    def read_choice(self, name: str, choices: Collection[str]) -> str:
        """Return the selected option."""
        if (text := self.values.get(name, "")) not in choices:
            self.reject(name, Message("Choose one of the options."))
        return text

    def read_flag(self, name: str) -> bool:
        """Return whether a checkbox is ticked."""
        return bool(self.values.get(name))


def describe_effect(problems: Iterable[object]) -> Message:
    """Return the sentence above the problems of a request that has failed."""
    codes = {problem.code for problem in problems if isinstance(problem, Problem)}
    if codes.isdisjoint(OUTAGE_CODES):
        return Message("Nothing was changed.")
    return Message("The ledger has not confirmed this change.")  # The problems say what remains.


def build_form(fields: Iterable[tuple[str, object]]) -> Form:
    """Collect the text fields of a request body, without its files."""
    form = Form()
    for name, value in fields:
        if isinstance(value, str) and name == ANSWERS:
            form.answers += value.split()
        elif isinstance(value, str):
            form.values[name] = value
            form.selections.setdefault(name, []).append(value)
    return form


async def receive_form(request: WebRequest) -> None:
    """Read a URL-encoded body in advance, so that handlers in worker threads can use it."""
    if request.content_type[0] == RequestEncodingType.URL_ENCODED:
        request.scope["state"]["form"] = build_form((await request.form()).multi_items())


def get_form(request: WebRequest) -> Form:
    """Return the submitted form; it is empty if the body is not URL-encoded."""
    form: Form = request.scope["state"].setdefault("form", Form())
    return form
