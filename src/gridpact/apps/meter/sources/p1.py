"""The P1 port of a meter: DSMR telegrams, text with a checksum at the end."""

from __future__ import annotations

import re
from collections.abc import AsyncIterator, Iterator, Mapping
from decimal import Decimal

import msgspec

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.messages import MILLIWH, milliwh
from gridpact.apps.meter.slots import Direction, Register
from gridpact.apps.meter.sources.serial_port import received

LONGEST_BYTES = 20_000
_TELEGRAM = re.compile(rb"(/[^/!]*!)([0-9A-Fa-f]{4})\r?\n")
_REGISTER = re.compile(rb"^1-\d:([12])\.8\.(\d)(?:\.255)?\((\d+\.?\d*)\*(k?Wh)\)", re.MULTILINE)
_DIRECTION = {b"1": Direction.IMPORT, b"2": Direction.EXPORT}
_POLYNOMIAL = 0xA001


class P1(msgspec.Struct, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A serial port that receives telegrams in DSMR 4 or later, or a compatible format."""

    port: str = "/dev/ttyUSB0"
    """Serial device, or `socket://` with the address and port of a gateway."""
    baud: int = 115_200

    async def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Yield the registers of each telegram that has a valid checksum."""
        rest = b""
        async for data in received(self.port, self.baud):
            rest += data
            end = 0
            for found in _TELEGRAM.finditer(rest):
                end = found.end()
                if int(found[2], 16) == checksum(found[1]) and (read := dict(registers(found[1]))):
                    yield read
            rest = rest[end:][-LONGEST_BYTES:]


def registers(telegram: bytes) -> Iterator[tuple[Register, int]]:
    """Yield a telegram's energy registers: the total if present, otherwise one per tariff."""
    found = {
        (number, tariff): milliwh(Decimal(value.decode()), MILLIWH[unit.decode()])
        for number, tariff, value, unit in _REGISTER.findall(telegram)
    }
    for (number, tariff), counted in found.items():
        if counted is not None and (tariff == b"0" or (number, b"0") not in found):
            name = f"{number.decode()}.8.{tariff.decode()}"
            yield Register(_DIRECTION[number], name), counted


def checksum(data: bytes) -> int:
    """Compute the CRC-16 of a telegram from `/` to `!`.

    >>> hex(checksum(b"123456789"))
    '0xbb3d'
    """
    crc = 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (_POLYNOMIAL if crc & 1 else 0)
    return crc
