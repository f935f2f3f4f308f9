"""The released interface of `Words.writing`, as a wrapper around `Translator`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from datetime import date
    from decimal import Decimal

    from gridpact.core.text.translation import Translator


@dataclass(frozen=True, slots=True)
class Wording:
    """Formats numbers, money, energy and dates. New code uses `Words.translator` instead."""

    translator: Translator

    def number(self, value: Decimal, min_decimals: int = 0) -> str:
        """Format a number with all its decimals, and at least `least`."""
        return self.translator.format_number(value, min_decimals)

    def money(self, cents: int) -> str:
        """Format an amount in hundredths of the currency."""
        return self.translator.format_cents(cents)

    def energy(self, energy_wh: int) -> str:
        """Format energy in kWh."""
        return self.translator.format_energy(energy_wh)

    def month(self, day: date) -> str:
        """Name the month of a date."""
        return self.translator.format_month(day, year=False)

    def day(self, day: date, *, year: bool = True) -> str:
        """Format a date."""
        return self.translator.format_date(day, year=year)

    def period(self, first: date, last: date) -> str:
        """Format a range of days."""
        return self.translator.format_period(first, last)
