"""Document numbers, their creditor references of ISO 11649, and their Swiss QR references.

A community numbers its documents `2026-0017`. A member who sells by contract has a sequence of its
own, `2026-m4-0017`. The check digits of a reference expose a mistyped or foreign number.
"""

import re

from stdnum.ch import esr
from stdnum.iso7064 import mod_97_10
from stdnum.iso11649 import is_valid

NUMBER = re.compile(r"\d{4}-(?:(?P<issuer>m\d+)-)?(?P<serial>\d{4,7})", re.ASCII)
_REFERENCE = re.compile(r"RF\d\d(\d{4})(?:M(\d{1,6})N)?(\d{4,7})", re.ASCII)


def format_number(year: int, issuer: str, serial: int) -> str:
    """Return a document's number; the issuer is a seller's id, or empty for the community."""
    return f"{year}-{issuer}-{serial:04}" if issuer else f"{year}-{serial:04}"


def parse_issuer(number: str) -> str:
    """Return the id of the seller in whose sequence a number is, or "" for the community's.

    >>> parse_issuer("2026-m4-0017"), parse_issuer("2026-0017")
    ('m4', '')
    """
    match = NUMBER.fullmatch(number)
    return (match["issuer"] or "") if match else ""


def parse_serial(number: str) -> int:
    """Return a number's position in its sequence, or 0 for an empty text."""
    return int(number.rpartition("-")[2] or 0)


def make_reference(number: str) -> str:
    """Return the creditor reference for an invoice number.

    >>> make_reference("5390-0754-7034")
    'RF18539007547034'
    """
    if parse_issuer(number):  # Without a letter between them, m12-0001 would equal m1-20001.
        number = "N".join(number.rsplit("-", 1))
    body = "".join(filter(str.isalnum, number.upper()))
    return f"RF{mod_97_10.calc_check_digits(f'{body}RF')}{body}"


def is_share_reference(reference: str) -> bool:
    """Return whether a payment reference is that of a member's cooperative shares."""
    return reference[4:].startswith("SHARE")


def make_qr_reference(reference: str) -> str:
    """Return the QR reference that stands for a document's creditor reference, or "" for others.

    Its 27 digits are nine zeros, the year, the seller, the serial number and a check digit.

    >>> make_qr_reference(make_reference("2026-m4-0017"))
    '000000000202600000400000172'
    """
    if not (match := _REFERENCE.fullmatch(reference)):
        return ""
    year, seller, serial = match.groups("")
    digits = f"{year:0>13}{seller:0>6}{serial:0>7}"
    return f"{digits}{esr.calc_check_digit(digits)}"


def is_creditor_reference(reference: str) -> bool:
    """Return whether a reference is valid in the structured field of a SEPA transfer."""
    return reference.isalnum() and reference.isupper() and bool(is_valid(reference))
