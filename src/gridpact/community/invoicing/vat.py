"""How a seller's deliveries are taxed, with the reason that the law wants on the page."""

from __future__ import annotations

from typing import Literal

from gridpact.community.invoicing.types import Vat
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

Status = Literal["private", "small_business", "standard", "reverse_charge", "flat_rate_farmer"]
"""`reverse_charge`: a business whose buyer resells the energy and owes the VAT itself."""

REASONS = {
    "private": Message("No VAT: private person"),
    "small_business": Message("Exempt from VAT: small business"),
    "reverse_charge": Message("Reverse charge"),
    "flat_rate_farmer": Message("Flat rate for farmers"),
}
RULES: dict[tuple[str, Status], tuple[Literal["S", "E", "AE", "O"], int, str]] = {
    ("AT", "private"): ("O", 0, "§ 2 UStG 1994"),
    ("AT", "small_business"): ("E", 0, "§ 6 Abs. 1 Z 27 UStG 1994"),
    ("AT", "standard"): ("S", 200, ""),
    ("AT", "reverse_charge"): ("AE", 0, "§ 19 UStG 1994"),
    ("AT", "flat_rate_farmer"): ("S", 130, "§ 22 UStG 1994"),
    ("DE", "private"): ("O", 0, "§ 2 UStG"),
    ("DE", "small_business"): ("E", 0, "§ 19 UStG"),
    ("DE", "standard"): ("S", 190, ""),
    ("DE", "reverse_charge"): ("AE", 0, "§ 13b UStG"),
}
"""Country of the seller and status -> category, rate in permille, paragraph of the law."""


def vat_of(country: str, status: Status, language: str = "de") -> Vat:
    """Return the VAT on what a seller delivers: the community's on invoices, else the member's.

    >>> vat_of("AT", "small_business", "en").reason
    'Exempt from VAT: small business, § 6 Abs. 1 Z 27 UStG 1994'

    Raises:
        InputError: there is no rule for this status in this country.
    """
    if (country, status) not in RULES:
        known = ", ".join(f"{name} in {place}" for place, name in RULES)
        message = f"no rule for {status} in {country}; known: {known}; else give each line its Vat"
        raise InputError([Problem("VAT status", message)])
    category, rate_permille, paragraph = RULES[country, status]
    reason = f"{REASONS[status].translate(language)}, {paragraph}" if paragraph else ""
    return Vat(category, rate_permille, reason)
