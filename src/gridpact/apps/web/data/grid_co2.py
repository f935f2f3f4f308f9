"""CO2 that grid electricity would have emitted in place of the community's."""

from __future__ import annotations

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.units import UG_PER_G, floor_divide

if TYPE_CHECKING:
    from gridpact.apps.web.words import Words
    from gridpact.community.settings import Settings

LARGE_WH = 100_000
"""Threshold from which energy is rounded to whole kWh."""


def grid_co2(words: Words, settings: Settings, energy_wh: int) -> Html:
    """Render the CO2 mass and a note on its limits; empty without an emission factor."""
    mg_per_kwh = settings.grid_co2_mg_per_kwh
    if mg_per_kwh is None or not energy_wh:
        return Html()
    factor = words.writing.number(Decimal(mg_per_kwh).scaleb(-3))
    energy = words.writing.energy(round(energy_wh, -2 if energy_wh < LARGE_WH else -3))
    return joined(
        tag("p", words("co2.grid", energy, _format_mass(words, energy_wh * mg_per_kwh), factor)),
        tag("p", words("co2.note"), class_="note"),
    )


def _format_mass(words: Words, mass_ug: int) -> str:
    """Format a mass in grams, or from 1 kg upwards in kilograms with one decimal.

    >>> from gridpact.apps.web.words import Words
    >>> words = Words("en", "AT")
    >>> _format_mass(words, 780_400_000), _format_mass(words, 1_250_000_000_000)
    ('780\N{NO-BREAK SPACE}g', '1,250\N{NO-BREAK SPACE}kg')
    """
    mass_g = floor_divide(mass_ug + UG_PER_G // 2, UG_PER_G)
    if mass_g < 1000:
        return f"{mass_g}{NO_BREAK}g"
    return f"{words.writing.number(Decimal(round(mass_g, -2)).scaleb(-3))}{NO_BREAK}kg"
