"""Kinds of form controls, each of which shows a setting's value and reads it back."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import date
from decimal import Decimal
from typing import Any, ClassVar, Protocol

from gridpact.apps.web.framework.forms import Form
from gridpact.core.text.translation import Message, Translator

Options = Mapping[Any, Message | str]
"""Labels by the values that the settings store."""


class Control(Protocol):
    """Converts between a value of the settings and the text of a form."""

    kind: ClassVar[str]
    """Selects the markup in `office/settings/fields.html`."""

    def show(self, value: Any, translator: Translator) -> str:
        """Return the text that the form starts with."""

    def read(self, form: Form, name: str) -> Any:
        """Return the submitted value, or record an error in the form."""


@dataclass(frozen=True, slots=True)
class Text:
    """One line of text."""

    kind: ClassVar[str] = "text"
    required: bool = False
    max_length: int = 200
    normalize: Callable[[str], str | None] = str
    """Returns the text as it is stored, or None if it is invalid."""
    error: Message = field(default_factory=lambda: Message("Check this entry."))

    def show(self, value: str, translator: Translator) -> str:
        """Return the text."""
        return value

    def read(self, form: Form, name: str) -> str:
        """Return the normalized text."""
        text = form.read_text(name, required=self.required, max_length=self.max_length)
        normalized = self.normalize(text) if text else ""
        if normalized is None:
            form.reject(name, self.error)
        return normalized or ""


@dataclass(frozen=True, slots=True)
class TextList:
    """A list of texts, one on each line."""

    kind: ClassVar[str] = "lines"

    def show(self, value: list[str], translator: Translator) -> str:
        """Return the lines."""
        return "\n".join(value)

    def read(self, form: Form, name: str) -> list[str]:
        """Return the lines that are not blank."""
        lines = form.read_text(name, max_length=5000, multiline=True).splitlines()
        return [" ".join(line.split()) for line in lines if line.strip()]


@dataclass(frozen=True, slots=True)
class IdList:
    """Ids in capital letters, one on each line. A single id is stored as a text."""

    kind: ClassVar[str] = "lines"

    def show(self, value: str | list[str], translator: Translator) -> str:
        """Return the lines."""
        return value if isinstance(value, str) else "\n".join(value)

    def read(self, form: Form, name: str) -> str | list[str]:
        """Return the id, or the list of several."""
        ids = [line.upper() for line in TextList().read(form, name)]
        return ids if len(ids) > 1 else "".join(ids)


@dataclass(frozen=True, slots=True)
class Number:
    """A number within limits."""

    kind: ClassVar[str] = "number"
    lowest: float
    highest: float
    digits: int = 0
    unit: Message | str = ""
    required: bool = True

    def show(self, value: float | None, translator: Translator) -> str:
        """Return the number without thousands separators, which the field rejects."""
        if value is None:
            return ""
        return f"{Decimal(str(value)).normalize():f}".replace(".", translator.decimal_symbol)

    def read(self, form: Form, name: str) -> float | None:
        """Return the number, as an integer if it is one."""
        number = form.read_decimal(name, self.digits, required=self.required)
        if number is None:
            return None
        if not self.lowest <= number <= self.highest:
            lowest, highest = (f"{limit:.10g}" for limit in (self.lowest, self.highest))
            message = Message("Enter a number from {low} to {high}.", low=lowest, high=highest)
            form.reject(name, message)
        return int(number) if number == int(number) else float(number)


@dataclass(frozen=True, slots=True)
class Day:
    """An optional date."""

    kind: ClassVar[str] = "date"

    def show(self, value: date | None, translator: Translator) -> str:
        """Return the date as browsers expect it."""
        return "" if value in {None, date.max} else str(value)

    def read(self, form: Form, name: str) -> date | None:
        """Return the date, or None if the field is empty."""
        return form.read_date(name)


@dataclass(frozen=True, slots=True)
class Flag:
    """A checkbox."""

    kind: ClassVar[str] = "flag"

    def show(self, value: object, translator: Translator) -> str:
        """Return the value as browsers submit it."""
        return "on" if value else ""

    def read(self, form: Form, name: str) -> bool:
        """Return whether it is ticked."""
        return form.read_flag(name)


@dataclass(frozen=True, slots=True)
class Choice:
    """One of several options: a list, or radio buttons if the options are explained."""

    kind: ClassVar[str] = "choice"
    options: Options
    explanations: Mapping[str, Message] = field(default_factory=dict)

    def list_explained(self) -> list[tuple[str, Message | str, Message]]:
        """Return the value, label and explanation of each option."""
        return [(key, label, self.explanations[key]) for key, label in self.options.items()]

    def show(self, value: str | None, translator: Translator) -> str:
        """Return the option's value."""
        return value or ""

    def read(self, form: Form, name: str) -> str:
        """Return the selected value."""
        return form.read_choice(name, self.options)


@dataclass(frozen=True, slots=True)
class Choices:
    """Any of several options."""

    kind: ClassVar[str] = "choices"
    options: Options
    required: bool = True

    def show(self, value: tuple[object, ...], translator: Translator) -> str:
        """Return the selected values, separated by spaces."""
        return " ".join(map(str, value))

    def read(self, form: Form, name: str) -> tuple[object, ...]:
        """Return the selected values."""
        selected = tuple(key for key in self.options if str(key) in form.selections.get(name, ()))
        form.values[name] = " ".join(map(str, selected))
        if self.required and not selected:
            form.reject(name, Message("Choose at least one."))
        return selected
