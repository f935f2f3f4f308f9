"""Amounts and days of a ledger in the reader's language."""

from __future__ import annotations

from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.core.text.amounts import rounded_nano
from gridpact.core.units import NANO_PER_CURRENCY

if TYPE_CHECKING:
    from gridpact.apps.web.words import Words


def money_text(words: Words, money_nano: int, currency: str) -> str:
    r"""Write an amount to the cent, in the ledger's currency.

    >>> from gridpact.apps.web.words import Words
    >>> money_text(Words("en", "AT"), 1_234_567_890, "CNY")
    '1.23\xa0CNY'
    """
    cents = rounded_nano(money_nano, 2) // (NANO_PER_CURRENCY // 100)
    if currency == "EUR":
        return words.writing.money(cents)
    return f"{words.writing.number(Decimal(cents).scaleb(-2), 2)}\N{NO-BREAK SPACE}{currency}"


def day_text(words: Words, day: str) -> str:
    """Write a billing day, which most ledgers name by its date.

    >>> from gridpact.apps.web.words import Words
    >>> day_text(Words("en", "AT"), "round-7")
    'round-7'
    """
    try:
        return words.writing.day(date.fromisoformat(day))
    except ValueError:
        return day
