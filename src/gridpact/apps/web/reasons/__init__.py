"""Translation of errors, hints and warnings into the reader's language.

A `Message` is translated through the gettext catalogue. Plain English strings are matched against
the patterns in `de.toml`; that table shrinks as their sources are converted to messages.
"""

from __future__ import annotations

import re
import tomllib
from contextlib import suppress
from datetime import date
from decimal import Decimal
from functools import cache, lru_cache
from importlib.resources import files
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.core.errors import Problem, Translatable
from gridpact.core.text.markup import tag
from gridpact.core.text.translation import SOURCE_LANGUAGE

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.apps.web.words import Words

__all__ = ["reason"]

BETWEEN = "; "
"""Separator between the parts of a message: problem, allowed values and remedy."""
VALUE = r"\{(\w*)\}"
"""Pattern of a placeholder, which captures the kind of its value."""
VALUES = {
    "": ".+?",
    "number": r"-?[0-9][0-9,]*(?:\.[0-9]+)?",
    "day": r"[0-9]{4}-[0-9]{2}-[0-9]{2}",
    "text": ".+?",
    "quoted": r"'.*'|\".*\"",
    "word": r"\S+",
    "file": r".+\.\w+",
}
"""Patterns of values by kind.

A catalogue's term lists define further kinds, whose values may be comma-separated lists.
"""


class _Known(NamedTuple):
    """A text that has a translation."""

    pattern: re.Pattern[str]
    kinds: list[str]
    """Kind of each value."""
    translation: str


def reason(words: Words, said: Problem | Translatable | str) -> str:
    """Translate a message; if it has no translation, mark it up as English."""
    problem = said if isinstance(said, Problem) else Problem("", said)
    english = ": ".join(filter(None, (problem.where, problem.message)))
    if words.language == SOURCE_LANGUAGE:
        return english
    message = _translate_source(words, problem.message_source)
    if message is None:
        return tag("span", english, lang="en")
    where = _translate_source(words, problem.where_source) or problem.where
    return ": ".join(filter(None, (where, message)))


def _translate_source(words: Words, source: str | Translatable) -> str | None:
    if isinstance(source, str):
        return _translated(words, source) if source else ""
    return source.translate(words.language, words.country)


@lru_cache(1000)  # each way to divide a long text asks about the same parts
def _translated(words: Words, text: str) -> str | None:
    """Translate a text part by part; None if one of them has no translation."""
    for between in re.finditer(BETWEEN, text):  # values may hold a semicolon, too
        first = _part(words, text[: between.start()])
        rest = _translated(words, text[between.end() :]) if first else None
        if first and rest:
            return first + BETWEEN + rest
    return _part(words, text)


def _part(words: Words, text: str) -> str | None:
    for known in _texts(words.language):
        if found := known.pattern.fullmatch(text):
            pairs = zip(known.kinds, found.groups(), strict=True)
            values = [_value(words, kind, value) for kind, value in pairs]
            if None not in values:
                return known.translation.format(*values)
    return None


def _value(words: Words, kind: str, value: str) -> str | None:
    """Localise a value; return None for an invalid date or an untranslatable text."""
    if kind == "number":
        number = value.replace(",", "")
        return words.translator.format_number(Decimal(number), len(number.partition(".")[2]))
    if kind == "day":
        with suppress(ValueError):
            return words.translator.format_date(date.fromisoformat(value))
        return None
    if kind == "text":
        return _translated(words, value)
    if kind in VALUES:
        return value
    terms = _catalogue(words.language)["terms"][kind]
    return ", ".join(terms[one] for one in value.split(", "))


@cache
def _texts(language: str) -> list[_Known]:
    """Return a language's patterns, most specific (longest literal text) first."""
    catalogue = _catalogue(language)
    patterns = dict(VALUES)
    for kind, terms in catalogue["terms"].items():
        one = "|".join(map(re.escape, terms))
        patterns[kind] = f"(?:{one})(?:, (?:{one}))*"
    texts = catalogue["texts"] | catalogue["others"]
    return [
        _Known(_pattern(text, patterns), re.findall(VALUE, text), texts[text])
        for text in sorted(texts, key=lambda text: -len(re.sub(VALUE, "", text)))
    ]


def _pattern(text: str, patterns: Mapping[str, str]) -> re.Pattern[str]:
    """Return the pattern of a text with values.

    A value of any kind ends where the text after it is found first. Atomic groups keep `re` from
    trying all other ends, which could take hours.
    """
    *firsts, last = (
        re.sub(r"\\{(\w*)\\}", lambda kind: f"({patterns[kind[1]]})", re.escape(part))
        for part in re.split(r"(?=\{(?:text)?\})", text)
    )
    return re.compile("".join(f"(?>{one})" for one in firsts) + last, re.DOTALL)


@cache
def _catalogue(language: str) -> dict[str, Any]:
    """Read a language's catalogue; all languages but English have one."""
    return tomllib.loads((files(__name__) / f"{language}.toml").read_text(encoding="utf-8"))
