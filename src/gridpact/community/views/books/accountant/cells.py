"""Text and amounts as both programs read them."""

import unicodedata
from datetime import date
from decimal import Decimal

ENCODING = "cp1252"


def format_cents(cents: int) -> str:
    """Return an amount with a decimal comma.

    >>> format_cents(-123405)
    '-1234,05'
    """
    return str(Decimal(cents).scaleb(-2)).replace(".", ",")


def format_period(first_day: date, last_day: date) -> str:
    """Return a period of supply.

    >>> format_period(date(2026, 9, 1), date(2026, 9, 30))
    '01.09.2026-30.09.2026'
    """
    return f"{first_day:%d.%m.%Y}-{last_day:%d.%m.%Y}"


def fit_text(text: str, length: int) -> str:
    r"""Return the start of a text on one line, in Windows-1252, and without field delimiters.

    >>> fit_text('Čeh; "Größ"\n東', 60)
    "Ceh, 'Größ' ?"
    """
    text = unicodedata.normalize("NFC", text).replace(";", ",").replace('"', "'")
    words = "".join(map(_fit_character, text)).split()
    return " ".join(words)[:length].rstrip()


def _fit_character(character: str) -> str:
    if not character.isprintable():
        return " "
    without_accent = unicodedata.normalize("NFD", character)[0]
    return next(
        (item for item in (character, without_accent) if item.encode(ENCODING, "ignore")), "?"
    )
