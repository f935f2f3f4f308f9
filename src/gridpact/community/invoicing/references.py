"""Creditor references of ISO 11649, whose check digits expose a mistyped or foreign number."""

from __future__ import annotations

from stdnum.iso7064 import mod_97_10
from stdnum.iso11649 import is_valid


def make_reference(number: str) -> str:
    """Return the creditor reference for an invoice number.

    >>> make_reference("5390-0754-7034")
    'RF18539007547034'
    """
    body = "".join(filter(str.isalnum, number.upper()))
    return f"RF{mod_97_10.calc_check_digits(f'{body}RF')}{body}"


def is_creditor_reference(reference: str) -> bool:
    """Return whether a reference is valid in the structured field of a SEPA transfer."""
    return reference.isalnum() and reference.isupper() and bool(is_valid(reference))
