"""The customer interface of Austrian meters: encrypted DLMS messages in M-Bus frames.

The meter pushes its registers every few seconds, and the grid operator supplies the key. A message
may span several frames. It has no authentication tag, so a wrong key can be detected only from the
first decrypted byte.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Mapping
from decimal import Decimal
from typing import Annotated, Literal

import msgspec
from msgspec import Meta

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.messages import milliwh
from gridpact.apps.meter.slots import Direction, Register
from gridpact.apps.meter.sources.data_notification import items
from gridpact.apps.meter.sources.serial_port import received
from gridpact.core.errors import InputError, Problem

LONGEST_BYTES = 4096
_START, _END = 0x68, 0x16
_LAST_FRAME = 0x10
"""Bit of the control information in the last frame of a message."""
_CIPHERED, _NOTIFICATION = 0xDB, 0x0F
_WH = 30
"""DLMS unit code for Wh."""
_REGISTERS = {
    bytes((1, 0, 1, 8, 0, 255)): Register(Direction.IMPORT, "1.8.0"),
    bytes((1, 0, 2, 8, 0, 255)): Register(Direction.EXPORT, "2.8.0"),
}


class MBus(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A serial port with an M-Bus adapter."""

    key: Annotated[str, Meta(pattern=r"^[0-9a-fA-F]{32}\Z")]
    """AES-128 key supplied by the grid operator, in hexadecimal."""
    port: str = "/dev/ttyUSB0"
    baud: int = 2400
    parity: Literal["N", "E"] = "N"

    async def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Reassemble and decrypt messages from the serial port, and yield their registers."""
        rest, message = b"", b""
        async for data in received(self.port, self.baud, parity=self.parity):
            rest = (rest + data)[-LONGEST_BYTES:]
            while found := next_frame(rest):
                control, part, rest = found
                message = (message + part)[-LONGEST_BYTES:]
                if control & _LAST_FRAME:
                    if read := registers(decrypted(message, bytes.fromhex(self.key))):
                        yield read
                    message = b""

    def __repr__(self) -> str:
        return f"MBus({self.port})"


def next_frame(data: bytes) -> tuple[int, bytes, bytes] | None:
    """Return the first complete frame's control information and content, and the remaining data."""
    start = data.find(_START)
    while start >= 0 and len(data) >= start + 4:
        length = data[start + 1]
        end = start + 4 + length
        if length >= 5 and data[start + 2 : start + 4] == bytes((length, _START)):
            if len(data) < end + 2:
                return None
            content = data[start + 4 : end]
            if data[end] == sum(content) & 0xFF and data[end + 1] == _END:
                return content[2], content[5:], data[end + 2 :]
        start = data.find(_START, start + 1)
    return None


def decrypted(message: bytes, key: bytes) -> bytes:
    """Decrypt a general-glo-ciphering message; return empty bytes for any other message.

    Raises:
        InputError: the key is wrong.
    """
    from cryptography.hazmat.primitives.ciphers import Cipher
    from cryptography.hazmat.primitives.ciphers.algorithms import AES128
    from cryptography.hazmat.primitives.ciphers.modes import CTR

    if len(message) < 20 or message[0] != _CIPHERED or message[1] != 8:
        return b""
    title, at = message[2:10], 11
    length = message[10]
    if length & 0x80:  # the length of the length
        at += length & 0x7F
        length = int.from_bytes(message[11:at])
    if len(message) != at + length:
        return b""  # a frame is missing
    counter, text = message[at + 1 : at + 5], message[at + 5 :]
    # GCM counts its blocks from 2 on; 1 is for the tag, which these messages do not have.
    plain = Cipher(AES128(key), CTR(title + counter + bytes((0, 0, 0, 2)))).decryptor().update(text)
    if plain[:1] != bytes((_NOTIFICATION,)):
        raise InputError([Problem("[source] key", "does not open the meter's messages; check it")])
    return plain


def registers(notification: bytes) -> dict[Register, int]:
    """Extract the energy registers, each encoded as OBIS code, value, scaler and unit."""
    found = {}
    values = list(items(notification))
    for name, value, *scale in zip(values, values[1:], values[2:], values[3:], strict=False):
        register = _REGISTERS.get(name) if isinstance(name, bytes) else None
        if register is None or not isinstance(value, int):
            continue
        exponent, unit = scale
        if unit == _WH and isinstance(exponent, int) and abs(exponent) <= 6:
            counted = milliwh(Decimal(value).scaleb(exponent), 1000)
            if counted is not None:
                found[register] = counted
    return found
