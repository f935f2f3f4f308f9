"""Types and functions that the decoders of all serial protocols share."""

from collections.abc import Iterable, Iterator
from decimal import Decimal
from typing import Protocol

from gridpact.apps.meter.messages import MILLIWH, to_milliwh
from gridpact.apps.meter.slots import Register
from gridpact.core.errors import GridpactError
from gridpact.operations.agents.history import Direction

Readings = dict[Register, int]
"""Register values in mWh."""
MAX_MESSAGE_BYTES = 20_000
UNIT_WH = 30
"""Unit code of Wh in DLMS and SML."""
BAD_CHECKSUM = "its checksum is wrong. Check the cable, the adapter and `parity` in [source]"
_DIRECTIONS = {1: Direction.IMPORT, 2: Direction.EXPORT}
_MAX_SCALER = 6


class DecodeError(GridpactError):
    """A meter's message cannot be decoded.

    The error text is a clause that completes "The latest message is unreadable because ...".
    """


class Decoder(Protocol):
    """Incremental decoder of one protocol's byte stream."""

    def feed(self, data: bytes) -> Iterator[Readings | DecodeError]:
        """Consume more bytes, and yield the result of each message that they complete."""
        ...


def is_energy_register(obis: bytes) -> bool:
    """Return whether six bytes are the OBIS code of active import or export, 1.8.x or 2.8.x."""
    return (
        len(obis) == 6
        and (obis[0], obis[3], obis[5]) == (1, 8, 255)
        and obis[2] in _DIRECTIONS
        and obis[4] <= 9
    )


def scale_to_milliwh(value: int, scaler: int) -> int | None:
    """Convert `value` times 10 ** `scaler` Wh to mWh, or return None if it is out of range."""
    if abs(scaler) > _MAX_SCALER:
        return None
    return to_milliwh(Decimal(value).scaleb(scaler), MILLIWH["Wh"])


def select_registers(values: Iterable[tuple[int, int, int | None]]) -> Readings:
    """Return each direction's total register, or its tariff registers if it has no total.

    Args:
        values: OBIS group C (1 is import, 2 is export), tariff (0 is the total) and value in mWh.
    """
    by_code = {(quantity, tariff): milliwh for quantity, tariff, milliwh in values}
    return {
        Register(_DIRECTIONS[quantity], f"{quantity}.8.{tariff}"): milliwh
        for (quantity, tariff), milliwh in by_code.items()
        if milliwh is not None and (tariff == 0 or (quantity, 0) not in by_code)
    }


def crc16(data: bytes, polynomial: int, initial: int = 0) -> int:
    """Compute a CRC-16 that takes the least significant bit first."""
    crc = initial
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (polynomial if crc & 1 else 0)
    return crc


def crc16_x25(data: bytes) -> bytes:
    """Compute the checksum of HDLC and SML, in the byte order in which it is sent.

    >>> crc16_x25(b"123456789").hex()
    '6e90'
    """
    return (crc16(data, 0x8408, 0xFFFF) ^ 0xFFFF).to_bytes(2, "little")
