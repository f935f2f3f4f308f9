"""The languages of the pages, and the choice of one for a reader."""

from dataclasses import dataclass

from babel import Locale

from gridpact.core.text.translation import Translator, list_languages

__all__ = ["LANGUAGES", "Words", "language_for"]

LANGUAGES: dict[str, str] = {
    code: Locale.parse(code).display_name or code for code in list_languages()
}
"""Native name of English and of each language with a catalogue, by locale identifier."""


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


def language_for(accepted: str, usual: str) -> str:
    """Choose a language from a browser's `Accept-Language`, or else the community's default.

    >>> language_for("fr-CH, en;q=0.9, de;q=0.7", "de"), language_for("fr", "de")
    ('en', 'de')
    """
    wanted = []
    for part in accepted.split(","):
        name, _, weight = part.partition(";q=")
        try:
            wanted.append((-float(weight or 1), name.strip().lower().replace("-", "_")))
        except ValueError:
            continue
    # A regional catalogue, such as pt_BR, also serves its language if that has none of its own.
    codes = {code.partition("_")[0]: code for code in LANGUAGES}
    codes |= {code.lower(): code for code in LANGUAGES}
    supported = (
        codes[candidate]
        for _, name in sorted(wanted, key=lambda preference: preference[0])
        for candidate in (name, name.partition("_")[0])
        if candidate in codes
    )
    return next(supported, usual)
