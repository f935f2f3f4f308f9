"""Check codes printed on invoices: a block hash prefix short enough to compare by eye."""

import re

from gridpact.core.errors import InputError, Problem

CODE_DIGITS = 32
"""Hex digits in a code. With fewer, an invoice issuer could find two ledgers with the same code."""
HASH_DIGITS = 64


def code_of(record: bytes) -> str:
    """Format the check code of a block hash in groups of four digits.

    >>> code_of(bytes(range(16, 48)))
    '1011 1213 1415 1617 1819 1a1b 1c1d 1e1f'
    """
    text = record.hex()
    return " ".join(text[start : start + 4] for start in range(0, CODE_DIGITS, 4))


def remove_separators(text: str) -> str:
    """Return a typed code in lower case, without the spaces and dashes between its groups.

    >>> remove_separators("1A1B-1c1d 1e1f")
    '1a1b1c1d1e1f'
    """
    return re.sub(r"[\s\u2010-\u2015-]", "", text).lower()


def digits_from(text: str, where: str) -> str:
    """Validate a typed block hash or check code and return its digits without separators.

    Raises:
        InputError: the text is neither a block hash nor a check code.
    """
    digits = remove_separators(text)
    if len(digits) not in {CODE_DIGITS, HASH_DIGITS} or set(digits) - set("0123456789abcdef"):
        allowed = f"{HASH_DIGITS} hexadecimal digits, or the code on a document, which has"
        raise InputError([Problem(where, f"{text!r} is not {allowed} {CODE_DIGITS}")])
    return digits
