"""Translation of messages through the gettext catalogues in `locale/`.

Messages are written in English in the source, with named parameters in braces. Each other language
is one `.po` file, read when it is first needed. `docs/contributing/translating.md` explains the
workflow.
"""

import io
import re
from copy import copy
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from decimal import Decimal
from functools import cache
from pathlib import Path
from string import Formatter as TemplateParser
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.formatting import Formatter

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from gettext import NullTranslations

    from babel.messages import Catalog

SOURCE_LANGUAGE = "en"
_CATALOGUE_CHARACTERS_MAX = 2**24
"""The limit of `core.files.read_text`, which cannot serve here because it imports this module."""
LOCALE_FOLDER = Path(__file__).with_name("locale")


class Money(NamedTuple):
    """An amount as a message parameter, shown in the currency's minor unit."""

    amount_nano: int
    currency: str


class Energy(NamedTuple):
    """Energy as a message parameter, shown in kWh."""

    energy_wh: int


class DayRange(NamedTuple):
    """A range of days as a message parameter, both included; a whole month is shown by name."""

    first_day: date
    last_day: date


class Plain(NamedTuple):
    """A number or date that English shows as files and commands have it, for scripts to read.

    >>> message = join_messages(" ", Plain(3600), Plain(0.25), Plain(date(2027, 1, 5)))
    >>> str(message), message.translate("de")
    ('3600 0.25 2027-01-05', '3.600 0,25 5.\N{NO-BREAK SPACE}Januar 2027')
    """

    value: int | float | date


type Parameter = str | int | Decimal | date | DayRange | Money | Energy | Plain | Message
"""Strings are inserted unchanged. All other values are formatted for the reader's language."""


@dataclass(slots=True, init=False)
class Message:
    """A text that is translated when the reader's language is known; `str` gives English.

    Args:
        text: the English template. It must be a literal, so that it can be extracted.
        plural: the English plural, which the parameter `count` selects.
        context: tells apart equal English texts that need different translations.

    >>> message = Message("{count} month", "{count} months", count=1200)
    >>> str(message), message.translate("de")
    ('1,200 months', '1.200 Monate')
    """

    text: str
    plural: str
    context: str
    parameters: dict[str, Parameter]
    browser_variant: Message | None

    def __init__(
        self, text: str, plural: str = "", /, *, context: str = "", **parameters: Parameter
    ) -> None:
        self.text, self.plural, self.context, self.parameters = text, plural, context, parameters
        self.browser_variant = None

    def in_browser(self, variant: Message) -> Message:
        """Attach the wording for web pages to a message that names a terminal command or flag."""
        self.browser_variant = variant
        return self

    def __str__(self) -> str:
        return self.translate(SOURCE_LANGUAGE)

    def __hash__(self) -> int:
        return hash(self.text)

    def translate(self, language: str, country: str = "") -> str:
        """Return the text in a language, or in English if its catalogue lacks the message."""
        return Translator(language, country).render(self)


def join_messages(separator: str, *parts: Parameter) -> Message:
    """Join independent texts, such as the items of a list. Empty strings are omitted."""
    parameters = {f"part{index}": part for index, part in enumerate(parts) if part != ""}
    template = separator.join(f"{{{name}}}" for name in parameters)
    message = Message(template)
    message.parameters = parameters
    return message


def join_names(names: Sequence[str], limit: int = 10) -> str:
    """Join the first names of a list, so that a message stays short in a large community.

    >>> join_names(["Ada", "Ben"], 2), join_names(["Ada", "Ben", "Eva"], 2)
    ('Ada, Ben', 'Ada, Ben, …')
    """
    return ", ".join(names[:limit]) + (", …" if names[limit:] else "")


def verbatim(text: str) -> Message:
    """Wrap a text that needs no translation, such as advice on flags that `in_browser` replaces."""
    return join_messages("", text)


_SWISS_TERMS = {
    "ß": "ss",
    "Umsatzsteuer": "Mehrwertsteuer",
    "umsatzsteuer": "mehrwertsteuer",
    "USt.": "MWST",
    "USt-Status": "MWST-Status",
    "Cent": "Rappen",
    "ct/kWh": "Rp./kWh",
}
"""Swiss spellings and terms. They apply to the German catalogue's texts, never to users' own."""
_SWISS_TERM = re.compile("|".join(map(re.escape, _SWISS_TERMS)))


@dataclass(frozen=True, slots=True)
class Translator(Formatter):
    """Translates messages and formats values for readers of one language.

    Results are plain text: pages must escape them like any other text.

    >>> Translator("de", "AT").gettext("To pay by {day}", day=date(2027, 1, 5))
    'Zu zahlen bis 5.\N{NO-BREAK SPACE}Jänner 2027'
    """

    def gettext(
        self, text: str, plural: str = "", /, *, context: str = "", **parameters: Parameter
    ) -> str:
        """Translate a text at once. The arguments are those of `Message`."""
        return self.render(Message(text, plural, context=context, **parameters))

    def apply_regional_terms(self, text: str) -> str:
        """Adapt a translated text to the country. Never pass a text that users wrote."""
        if (self.language, self.country) == ("de", "CH"):
            return _SWISS_TERM.sub(lambda match: _SWISS_TERMS[match[0]], text)
        return text

    def render(self, value: Parameter) -> str:
        """Translate a message, or format any other value that can be a parameter."""
        match value:
            case str():
                return value
            case Message():
                texts = {name: self.render(item) for name, item in value.parameters.items()}
                template = self._select_template(value)
                template = self.apply_regional_terms(template)
                return template.format_map(texts)
            case Money():
                return self.format_money(value.amount_nano, value.currency)
            case Energy():
                return self.format_energy(value.energy_wh)
            case DayRange():
                return self.format_period(*value)
            case Plain(plain):
                text = f"{plain:g}" if isinstance(plain, float) else str(plain)
                if self.language == SOURCE_LANGUAGE:
                    return text
                return self.render(plain if isinstance(plain, date) else Decimal(text))
            case datetime():
                return f"{self.format_date(value.date())}, {self.format_time(value)}"
            case date():
                return self.format_date(value)
            case Decimal():
                return self.format_number(value)
            case _:
                return self.format_fraction(value.__index__(), 1, 0)  # NumPy's integers too

    def format_period(self, first_day: date, last_day: date) -> str:
        """Format a range of days, both included; a whole calendar month is given by its name."""
        if first_day == last_day:
            return self.format_date(first_day)
        if first_day == last_day.replace(day=1) and (last_day + timedelta(days=1)).day == 1:
            return self.format_month(first_day)
        first = self.format_date(first_day, year=first_day.year != last_day.year)
        return self.gettext("{first} to {last}", context="period", first=first, last=last_day)

    def _select_template(self, message: Message) -> str:
        catalogue = _load_translations(LOCALE_FOLDER, self.language)
        text, plural, context = message.text, message.plural, message.context
        if not text:
            return text  # gettext would return the catalogue's header
        if not plural:
            return catalogue.pgettext(context, text) if context else catalogue.gettext(text)
        count = message.parameters["count"]
        if isinstance(count, Decimal):
            # The plural rules of gettext cover integers only; fractions take the form of two.
            count = int(count) if count == int(count) else 2
        number = abs(count)  # type: ignore[arg-type]
        if context:
            return catalogue.npgettext(context, text, plural, number)
        return catalogue.ngettext(text, plural, number)


def select_browser_variant(message: Message) -> Message:
    """Return the web page variant of a message, and of the messages among its parameters."""
    if message.browser_variant is not None:
        return select_browser_variant(message.browser_variant)
    selected = copy(message)
    selected.parameters = {
        name: select_browser_variant(value) if isinstance(value, Message) else value
        for name, value in selected.parameters.items()
    }
    return selected


def list_languages() -> list[str]:
    """List English and every language that has a catalogue."""
    return sorted({SOURCE_LANGUAGE, *(path.stem for path in LOCALE_FOLDER.glob("*.po"))})


def check_language(language: str, where: str) -> None:
    """Check that texts can be written in a language.

    Raises:
        InputError: the language has no catalogue.
    """
    if language not in list_languages():
        message = Message(
            "There is no translation for the language {language}. Choose one of: {known}.",
            language=repr(language),
            known=", ".join(list_languages()),
        )
        raise InputError([Problem(where, message)])


def list_parameters(template: str) -> set[str]:
    """Return the placeholders of a template.

    Raises:
        ValueError: a brace is not matched, or a placeholder is more than a name.
    """
    names = set()
    for _, name, specification, conversion in TemplateParser().parse(template):
        if name is not None:
            if not name.isidentifier() or specification or conversion:
                raise ValueError(f"a placeholder must be a plain name, such as {{day}}: {template}")
            names.add(name)
    return names


def read_catalogue(path: Path) -> Catalog:
    """Parse a `.po` file.

    Raises:
        InputError: the file is unreadable or is not named after a locale.
    """
    from babel import Locale, UnknownLocaleError
    from babel.messages.pofile import PoFileError, read_po

    try:
        locale = Locale.parse(path.stem)
        with path.open(encoding="utf-8-sig") as file:
            content = file.read(_CATALOGUE_CHARACTERS_MAX + 1)
        if len(content) > _CATALOGUE_CHARACTERS_MAX:
            text = f"has more than {_CATALOGUE_CHARACTERS_MAX:,} characters; name a catalogue"
            raise InputError([Problem(str(path), text)])
        return read_po(io.StringIO(content), locale, abort_invalid=True)
    except (OSError, PoFileError, UnknownLocaleError, ValueError) as error:
        text = f"{error}. A catalogue is a UTF-8 gettext file named after a locale, such as fr.po."
        raise InputError([Problem(str(path), text)]) from error


def find_parameter_errors(catalogue: Catalog) -> Iterator[str]:
    """Describe each translation whose placeholders differ from those of its English text."""
    for entry in catalogue:
        if not entry.id or not entry.string or entry.fuzzy:
            continue
        sources = [entry.id] if isinstance(entry.id, str) else entry.id
        # A plural form may spell the number out, as in "one month".
        optional = {"count"} if entry.pluralizable else set()
        expected = optional.union(*map(list_parameters, sources))
        for text in [entry.string] if isinstance(entry.string, str) else entry.string:
            try:
                matches = not text or list_parameters(text) | optional == expected
            except ValueError:
                matches = False
            if not matches:
                yield f"The translation {text!r} must have the placeholders of {sources[-1]!r}."


@cache
def _load_translations(folder: Path, language: str) -> NullTranslations:
    """Compile a catalogue in memory, so that no `.mo` file has to be built or shipped."""
    from gettext import GNUTranslations, NullTranslations

    if language == SOURCE_LANGUAGE:
        return NullTranslations()
    from babel.messages.mofile import write_mo

    check_language(language, "language")
    path = folder / f"{language}.po"
    catalogue = read_catalogue(path)
    # A translation that dropped {amount} would print an invoice without it.
    if errors := list(find_parameter_errors(catalogue)):
        raise InputError([Problem(str(path), error) for error in errors])
    compiled = io.BytesIO()
    write_mo(compiled, catalogue)
    compiled.seek(0)
    return GNUTranslations(compiled)
