"""What electricity from the grid would have caused in place of the community's."""

from __future__ import annotations

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.text.markup import Html, joined, tag
from gridpact.core.units import floor_divide

if TYPE_CHECKING:
    from gridpact.apps.web.words import Words
    from gridpact.community.settings import Settings

UG_PER_G = 1_000_000
LARGE_WH = 100_000
"""From here on energy is written in whole kWh."""


def grid_co2(words: Words, settings: Settings, energy_wh: int) -> Html:
    """Say how much CO2 it is, and what that leaves out; nothing without a figure for it."""
    mg_per_kwh = settings.grid_co2_mg_per_kwh
    if mg_per_kwh is None or not energy_wh:
        return Html()
    factor = words.writing.number(Decimal(mg_per_kwh).scaleb(-3))
    energy = words.writing.energy(round(energy_wh, -2 if energy_wh < LARGE_WH else -3))
    return joined(
        tag("p", words("co2.grid", energy, _mass(words, energy_wh * mg_per_kwh), factor)),
        tag("p", words("co2.note"), class_="note"),
    )


def _mass(words: Words, mass_ug: int) -> str:
    """Write a mass in grams, or from a kilogram on with one decimal.

    >>> from gridpact.apps.web.words import Words
    >>> _mass(Words("en", "AT"), 780_400_000), _mass(Words("en", "AT"), 1_250_000_000_000)
    ('780\N{NO-BREAK SPACE}g', '1,250\N{NO-BREAK SPACE}kg')
    """
    mass_g = floor_divide(mass_ug + UG_PER_G // 2, UG_PER_G)
    if mass_g < 1000:
        return f"{mass_g}{NO_BREAK}g"
    return f"{words.writing.number(Decimal(round(mass_g, -2)).scaleb(-3))}{NO_BREAK}kg"
