"""The languages of the pages, and the choice of one for a reader."""

from __future__ import annotations

from dataclasses import dataclass

from gridpact.apps.web.words.wording import Wording
from gridpact.core.text.translation import Translator

__all__ = ["LANGUAGES", "Words", "language_for"]

LANGUAGES: dict[str, str] = {"de": "Deutsch", "en": "English"}
"""Native name of each supported language, by code."""


@dataclass(frozen=True, slots=True)
class Words:
    """A reader's language, with the country's date format."""

    language: str
    country: str
    currency: str = "EUR"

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
