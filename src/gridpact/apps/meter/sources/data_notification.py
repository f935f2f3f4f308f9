"""Decode a DLMS data notification into a flat sequence of values."""

from __future__ import annotations

import struct
from collections.abc import Iterator

_STRUCTURES = {0x01, 0x02}
_TEXTS = {0x09, 0x0A, 0x0C}
_NUMBERS = {
    0x03: ">B",
    0x05: ">i",
    0x06: ">I",
    0x0F: ">b",
    0x10: ">h",
    0x11: ">B",
    0x12: ">H",
    0x14: ">q",
    0x15: ">Q",
    0x16: ">B",
}
"""Struct formats by DLMS type tag; other types are not used in meter registers."""
_HEADER_BYTES = 5
"""Length of the header: the message type and the invoke id."""


def items(notification: bytes) -> Iterator[int | bytes]:
    """Yield numbers and byte strings until the message ends or is malformed."""
    if len(notification) <= _HEADER_BYTES:
        return
    at = _HEADER_BYTES + 1 + notification[_HEADER_BYTES]  # a date, which begins with its length
    while at + 1 < len(notification):
        tag, at = notification[at], at + 1
        if tag in _STRUCTURES:
            at += 1  # how many values follow
        elif tag in _TEXTS:
            size = notification[at]
            yield notification[at + 1 : at + 1 + size]
            at += 1 + size
        elif tag in _NUMBERS:
            size = struct.calcsize(_NUMBERS[tag])
            if at + size > len(notification):
                return
            yield struct.unpack_from(_NUMBERS[tag], notification, at)[0]
            at += size
        elif tag != 0:
            return
