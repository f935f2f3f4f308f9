"""Translations of the pages: one file per language, all with the same keys."""

from __future__ import annotations

import tomllib
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import TYPE_CHECKING, Any

from gridpact.apps.web.words.wording import Wording
from gridpact.core.text.translation import Translator

if TYPE_CHECKING:
    from collections.abc import Mapping

__all__ = ["LANGUAGES", "Words", "language_for"]

LANGUAGES: dict[str, str] = {"de": "Deutsch", "en": "English"}
"""Native name of each supported language, by code."""


@dataclass(frozen=True, slots=True)
class Words:
    """A reader's language, with the country's date format."""

    language: str
    country: str
    currency: str = "EUR"

    def __call__(self, key: str, *values: object) -> str:
        """Return the text for a key such as `member.yesterday`, with its placeholders filled."""
        return _read_texts(self.language)[key].format(*values)

    @property
    def translator(self) -> Translator:
        """Translates messages and formats values for this reader."""
        return Translator(self.language, self.country, self.currency)

    @property
    def writing(self) -> Wording:
        """Formatter for numbers, amounts and dates in this language."""
        return Wording(self.translator)


def language_for(accepted: str, usual: str) -> str:
    """Choose a language from a browser's `Accept-Language`, or else the community's default.

    >>> language_for("fr-CH, en;q=0.9, de;q=0.7", "de"), language_for("fr", "de")
    ('en', 'de')
    """
    wanted = []
    for part in accepted.split(","):
        name, _, weight = part.partition(";q=")
        try:
            wanted.append((-float(weight or 1), name.strip().lower()[:2]))
        except ValueError:
            continue
    supported = (
        name
        for weight, name in sorted(wanted, key=lambda preference: preference[0])
        if name in LANGUAGES
    )
    return next(supported, usual)


@cache
def _read_texts(language: str) -> dict[str, str]:
    table = tomllib.loads((files(__name__) / f"{language}.toml").read_text(encoding="utf-8"))
    return dict(_flatten(table, ""))


def _flatten(table: Mapping[str, Any], start: str) -> list[tuple[str, str]]:
    pairs: list[tuple[str, str]] = []
    for key, value in table.items():
        pairs += (
            _flatten(value, f"{start}{key}.") if isinstance(value, dict) else [(start + key, value)]
        )
    return pairs
