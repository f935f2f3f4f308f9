"""Amounts as banks write them in tables."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from functools import cache, lru_cache

from babel.numbers import list_currencies

_SYMBOLS = {
    "€": "EUR", "EURO": "EUR", "EUROS": "EUR", "£": "GBP", "$": "USD AUD CAD NZD SGD MXN",
    "R$": "BRL", "ZŁ": "PLN", "KČ": "CZK", "FT": "HUF", "FR.": "CHF", "KR": "SEK DKK NOK ISK",
    "KR.": "DKK SEK NOK ISK", "₹": "INR", "¥": "JPY CNY",
}  # fmt: skip
"""The currencies that each symbol can stand for."""
_AMOUNT = re.compile(
    r"(?P<before>[^\d.,]{0,8}|Fr\. ?)"
    r"(?P<number>[1-9]\d{0,2}(?P<group>[., '])\d{3}(?:(?P=group)\d{3}){0,3}"
    r"(?:(?!(?P=group))[.,]\d+)?"
    r"|\d{1,15}(?:[.,]\d{1,12})?|[.,]\d\d?)"
    r"(?P<after>[^\d]{0,9})",
    re.ASCII,
)
_AMBIGUOUS = re.compile(r"[1-9]\d{0,2}[.,]\d{3}")
_NO_CENTS = re.compile(r"(?<=\d[.,])--?(?!\d)")
"""The dash in `12,-` and `12.--`, which is no minus."""
_SIGNS = {"": 0, "+": 1, "-": -1, "()": -1, "CR": 1, "DR": -1, "H": 1, "S": -1, "C": 1, "D": -1}
_TYPOGRAPHY = str.maketrans({"\u2212": "-", "\u2013": "-", "\u2019": "'"})


@dataclass(frozen=True, slots=True)
class Amount:
    """An amount split into its parts, before the file's decimal mark is known."""

    number: str
    """Digits with group separators and decimal mark."""
    sign: int
    """1 or -1 if the cell states a direction, otherwise 0."""
    unit: str
    """Currency code or symbol, if the cell has one."""

    @property
    def is_ambiguous(self) -> bool:
        """Whether the only separator can be a decimal mark or a thousands separator."""
        return _AMBIGUOUS.fullmatch(self.number) is not None

    @property
    def decimal_mark(self) -> str:
        """The decimal mark that this amount uses, or an empty string if that is unclear."""
        marks = re.findall("[.,]", self.number)
        if not marks or self.is_ambiguous:
            return ""
        if marks.count(marks[-1]) > 1:
            return "," if marks[-1] == "." else "."
        return str(marks[-1])

    def cents(self, decimal_mark: str = "") -> int | None:
        """Return the signed amount, or None if it has fractions of a cent."""
        mark = self.decimal_mark or decimal_mark
        units, _, fraction = self.number.partition(mark) if mark else (self.number, "", "")
        if fraction[2:].strip("0"):
            return None
        return (self.sign or 1) * int(re.sub(r"\D", "", units) + fraction[:2].ljust(2, "0"))


@lru_cache(maxsize=4096)
def parse_amount(text: str) -> Amount | None:
    """Split a cell such as `-1.077,75 €`, `(9.90)` or `12.00 DR`; return None for other text."""
    text = " ".join(text.split()).translate(_TYPOGRAPHY).removeprefix("'")
    match = _AMOUNT.fullmatch(_NO_CENTS.sub("00", text))
    if match is None:
        return None
    words = re.findall(r"[-+()]|[^-+()\s]+", f"{match['before']} {match['after']}".upper())
    units = [word for word in words if currencies_of(word)]
    sign = _SIGNS.get("".join(word for word in words if word not in units))
    if sign is None or len(units) > 1:
        return None
    return Amount(match["number"], sign, "".join(units))


def cents_of(text: str) -> int | None:
    """Read a single amount; three digits after a point or comma are thousands.

    >>> [cents_of(text) for text in ("-1.077,75", "1,234.5", "1.234", "9,90-", "12 EUR", "0,123")]
    [-107775, 123450, 123400, -990, 1200, None]
    """
    amount = parse_amount(text)
    return amount.cents() if amount else None


def find_decimal_mark(amounts: Iterable[Amount]) -> str:
    """Return the decimal mark of the unambiguous amounts; empty if none exist or they differ."""
    marks = {amount.decimal_mark for amount in amounts} - {""}
    return marks.pop() if len(marks) == 1 else ""


def currencies_of(unit: str) -> list[str]:
    """List the ISO 4217 codes that a code or a symbol in capitals can stand for."""
    return [unit] if unit in _currency_codes() else _SYMBOLS.get(unit, "").split()


@cache
def _currency_codes() -> frozenset[str]:
    return frozenset(list_currencies())
