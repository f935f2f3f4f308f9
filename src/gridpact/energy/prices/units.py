"""Units of energy prices, as scenarios and price files write them."""

import re
from typing import NamedTuple

from gridpact.core.units import MICRO_PER_CURRENCY

CENT = "ct"
"""A hundredth of the scenario's currency."""
_ALIASES = {"€": "EUR", "EURO": "EUR", "£": "GBP"} | dict.fromkeys(
    ("C", "CT", "CENT", "CENTS", "RP", "ORE", "ØRE", "ÖRE"), CENT
)
_UNIT = re.compile(
    r"(?<![^\W\d_])(€|£|euro|cents?|[öø]re|ct|rp|c|(?!per|pro)[a-z]{3})\.?"
    r"(?: ?/ ?|[ _](?:per|pro|je)[ _])([km])wh"
    r"|(?<![a-z])(eur|usd|gbp|chf|dkk|nok|sek|pln|czk|ct|cents?)_([km])wh",
    re.IGNORECASE,
)
_CODES = "EUR|USD|GBP|CHF|DKK|NOK|SEK|PLN|CZK|HUF|RON|BGN|RSD|UAH|ISK|AUD|NZD|CAD|JPY|CNY|INR|BRL"
_SIGNS = {
    "€|euros?": {"EUR"},
    "£|pence": {"GBP"},
    "rp|rappen": {"CHF"},
    "zł": {"PLN"},
    "kč": {"CZK"},
    "[öø]re|kr": {"DKK", "NOK", "SEK", "ISK"},
}


class PriceUnit(NamedTuple):
    """A unit such as EUR/MWh."""

    money: str
    """An ISO 4217 code, or `CENT`."""
    energy: str
    """`kWh` or `MWh`."""

    def __str__(self) -> str:
        return f"{self.money}/{self.energy}"

    @property
    def micro_per_kwh(self) -> int:
        """The price 1 in this unit."""
        micro = MICRO_PER_CURRENCY // (100 if self.money == CENT else 1)
        return micro // (1000 if self.energy == "MWh" else 1)


def find_units(text: str) -> set[PriceUnit]:
    """Return the price units that a text names.

    >>> [str(unit) for unit in find_units("Preis (Eur / MWh, EUR/tCO2)")]
    ['EUR/MWh']
    >>> [str(unit) for unit in find_units("price_cent_kwh")]
    ['ct/kWh']
    """
    return set(map(_build_unit, _UNIT.finditer(text)))


def find_currencies(text: str) -> set[str]:
    """Return the currencies that a text may mean.

    >>> find_currencies("SpotPriceDKK"), find_currencies("Europe, Rp./kWh")
    ({'DKK'}, {'CHF'})
    """
    words = re.findall(r"[€£]|[^\W\d_]+", re.sub("(?<=[a-z])(?=[A-Z])", " ", text).lower())
    codes = {word.upper() for word in words if re.fullmatch(_CODES, word.upper())}
    signs = [sign for sign in _SIGNS if any(re.fullmatch(sign, word) for word in words)]
    return codes or {code for sign in signs for code in _SIGNS[sign]}


def parse_unit(text: str) -> PriceUnit | None:
    """Return the unit that is the whole of a text, or None."""
    match = _UNIT.fullmatch(text.strip())
    return _build_unit(match) if match else None


def _build_unit(match: re.Match[str]) -> PriceUnit:
    money, prefix = (part.upper() for part in match.groups() if part)
    return PriceUnit(_ALIASES.get(money, money), "MWh" if prefix == "M" else "kWh")
