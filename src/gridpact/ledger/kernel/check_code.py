"""The code on documents: the beginning of a record's hash, short enough to compare by eye."""

from __future__ import annotations

from gridpact.core.errors import InputError, Problem

CODE_DIGITS = 32
"""With fewer, whoever writes documents could find two ledgers with the same code."""
HASH_DIGITS = 64


def code_of(record: bytes) -> str:
    """Write the code of a record's hash in groups of four.

    >>> code_of(bytes(range(16, 48)))
    '1011 1213 1415 1617 1819 1a1b 1c1d 1e1f'
    """
    text = record.hex()
    return " ".join(text[place : place + 4] for place in range(0, CODE_DIGITS, 4))


def digits_from(text: str, where: str) -> str:
    """Read a record's hash that was typed, or its code; return the digits without blanks.

    Raises:
        InputError: it is neither.
    """
    digits = "".join(text.split()).lower()
    if len(digits) not in {CODE_DIGITS, HASH_DIGITS} or set(digits) - set("0123456789abcdef"):
        allowed = f"{HASH_DIGITS} hexadecimal digits, or the code on a document, which has"
        raise InputError([Problem(where, f"{text!r} is not {allowed} {CODE_DIGITS}")])
    return digits
