"""Translation of errors, hints and warnings into the reader's language.

A `Message` is translated through the gettext catalogue. Plain English strings are matched against
the patterns in `de.toml`; that table shrinks as their sources are converted to messages.
`en.toml` replaces the advice in such strings that applies only to the command line.
"""

from __future__ import annotations

import re
import tomllib
from contextlib import suppress
from dataclasses import replace
from datetime import date
from decimal import Decimal
from functools import cache, lru_cache
from importlib.resources import files
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.core.errors import Problem, Translatable
from gridpact.core.text.markup import tag
from gridpact.core.text.translation import SOURCE_LANGUAGE, Message, select_browser_variant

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


class _Template(NamedTuple):
    """A text that has a translation."""

    pattern: re.Pattern[str]
    kinds: list[str]
    """Kind of each value."""
    translation: str


def reason(words: Words, said: Problem | Translatable | str) -> str:
    """Translate a message; if it has no translation, mark it up as English."""
    problem = said if isinstance(said, Problem) else Problem("", said)
    message = _translate_source(words, problem.message_source)
    if message is None:
        return tag("span", reason(replace(words, language=SOURCE_LANGUAGE), problem), lang="en")
    where = _translate_source(words, problem.where_source) or problem.where
    # Pages have no flags, such as the `--date` at which the commands locate a problem.
    return f"{where}: {message}" if where and not where.startswith("--") else message


def _translate_source(words: Words, source: str | Translatable) -> str | None:
    if isinstance(source, str) and words.language == SOURCE_LANGUAGE:
        return BETWEEN.join(_translate_part(words, part) or part for part in source.split(BETWEEN))
    if isinstance(source, str):
        return _translate_text(words, source) if source else ""
    if isinstance(source, Message):
        source = select_browser_variant(source)
    return source.translate(words.language, words.country)


@lru_cache(1000)  # each way to divide a long text asks about the same parts
def _translate_text(words: Words, text: str) -> str | None:
    """Translate a text part by part; None if one of them has no translation."""
    for between in re.finditer(BETWEEN, text):  # values may hold a semicolon, too
        first = _translate_part(words, text[: between.start()])
        rest = _translate_text(words, text[between.end() :]) if first else None
        if first and rest:
            return first + BETWEEN + rest
    return _translate_part(words, text)


def _translate_part(words: Words, text: str) -> str | None:
    for template in _load_templates(words.language):
        if match := template.pattern.fullmatch(text):
            pairs = zip(template.kinds, match.groups(), strict=True)
            values = [_localise_value(words, kind, value) for kind, value in pairs]
            if None not in values:
                return template.translation.format(*values)
    return None


def _localise_value(words: Words, kind: str, value: str) -> str | None:
    """Localise a value; return None for an invalid date or an untranslatable text."""
    if kind == "number":
        number = value.replace(",", "")
        return words.translator.format_number(Decimal(number), len(number.partition(".")[2]))
    if kind == "day":
        with suppress(ValueError):
            return words.translator.format_date(date.fromisoformat(value))
        return None
    if kind == "text":
        return _translate_text(words, value)
    if kind in VALUES:
        return value
    terms = _read_catalogue(words.language)["terms"][kind]
    return ", ".join(terms[term] for term in value.split(", "))


@cache
def _load_templates(language: str) -> list[_Template]:
    """Return a language's patterns, most specific (longest literal text) first."""
    catalogue = _read_catalogue(language)
    patterns = dict(VALUES)
    for kind, terms in catalogue.get("terms", {}).items():
        any_term = "|".join(map(re.escape, terms))
        patterns[kind] = f"(?:{any_term})(?:, (?:{any_term}))*"
    texts = catalogue["texts"] | catalogue.get("others", {})
    return [
        _Template(_compile_pattern(text, patterns), re.findall(VALUE, text), texts[text])
        for text in sorted(texts, key=lambda text: -len(re.sub(VALUE, "", text)))
    ]


def _compile_pattern(text: str, patterns: Mapping[str, str]) -> re.Pattern[str]:
    """Compile a message template with placeholders into a regular expression.

    A value of any kind ends where the text after it is found first. Atomic groups keep `re` from
    trying all other ends, which could take hours.
    """
    *firsts, last = (
        re.sub(r"\\{(\w*)\\}", lambda kind: f"({patterns[kind[1]]})", re.escape(part))
        for part in re.split(r"(?=\{(?:text)?\})", text)
    )
    return re.compile("".join(f"(?>{group})" for group in firsts) + last, re.DOTALL)


@cache
def _read_catalogue(language: str) -> dict[str, Any]:
    """Read a language's catalogue."""
    return tomllib.loads((files(__name__) / f"{language}.toml").read_text(encoding="utf-8"))
