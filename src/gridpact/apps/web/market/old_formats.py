"""Amounts and days of a ledger in the reader's language."""

from __future__ import annotations

from datetime import date
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.apps.web.words import Words


def money_text(words: Words, money_nano: int, currency: str) -> str:
    r"""Write an amount to the cent, in the ledger's currency.

    >>> from gridpact.apps.web.words import Words
    >>> money_text(Words("en", "AT"), 1_234_567_890, "CNY")
    '1.23\xa0CNY'
    """
    return words.translator.format_money(money_nano, currency, 2)


def day_text(words: Words, day: str) -> str:
    """Format a billing day, which on most ledgers is an ISO date.

    >>> from gridpact.apps.web.words import Words
    >>> day_text(Words("en", "AT"), "round-7")
    'round-7'
    """
    try:
        return words.translator.format_date(date.fromisoformat(day))
    except ValueError:
        return day
