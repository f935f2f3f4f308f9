"""The P1 port of a meter: DSMR text telegrams, with or without a checksum, plain or encrypted."""

import re
from collections import deque
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from decimal import Decimal
from itertools import pairwise

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.messages import MILLIWH, to_milliwh
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.decoder import (
    BAD_CHECKSUM,
    MAX_MESSAGE_BYTES,
    DecodeError,
    Readings,
    crc16,
    select_registers,
)
from gridpact.apps.meter.sources.encryption import WRONG_KEY, Keys, ciphered_size, decrypt
from gridpact.apps.meter.sources.serial_port import SEVEN_BITS, Baud, Parity, read_port

CONFIRMATION_TELEGRAMS = 5
"""Number of consecutive telegrams without a checksum that must be consistent."""
_MAX_SKIPPED_BYTES = 200
"""More unusable bytes than this between two telegrams may have been other telegrams."""
_TELEGRAM = re.compile(rb"(/[^/!]*!)([0-9A-Fa-f]{0,4})\r?\n")
_ENCRYPTED = re.compile(rb"\xdb\x08.{8}(?:\x81.|\x82[\x00-\x1f].)[\x20\x30]", re.DOTALL)
_REGISTER = re.compile(
    rb"^1-\d:([12])\.8\.(\d)(?:[.*]255)?\((\d+\.?\d*)\*(k?Wh)\)", flags=re.MULTILINE
)
_UNCONFIRMED = (
    f"it has no checksum, and such a reading counts only when {CONFIRMATION_TELEGRAMS} "
    "consecutive telegrams are consistent. If this lasts, check the cable"
)


class P1(Keys, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A serial port that receives telegrams in DSMR or a compatible format."""

    port: str = "/dev/ttyUSB0"
    """Serial device, or `socket://` with the address and port of a gateway."""
    baud: Baud = 115_200
    """Speed of the serial port, in bits per second."""
    parity: Parity = "N"
    """Parity bit: `N` for none, `E` for even."""

    def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Yield the registers of each valid telegram."""
        return read_port("p1", P1Decoder(self), self.port, self.baud, self.parity, self)


class P1Decoder:
    """Finds, decrypts and verifies P1 telegrams."""

    def __init__(self, keys: Keys) -> None:
        self._keys = keys
        self._buffer = b""
        self._unverified: deque[bytes] = deque(maxlen=CONFIRMATION_TELEGRAMS)
        """The latest consecutive telegrams that have no checksum."""

    def feed(self, data: bytes) -> Iterator[Readings | DecodeError]:
        """Consume more bytes, and yield the result of each telegram that they complete."""
        self._buffer = (self._buffer + data)[-MAX_MESSAGE_BYTES:]
        while True:
            buffer = self._buffer
            encrypted = _ENCRYPTED.search(buffer)
            # Ciphertext may happen to look like a telegram, so the search stops where it begins.
            text = buffer[: encrypted.start() if encrypted else None].translate(SEVEN_BITS)
            if plain := _TELEGRAM.search(text):
                start, end = plain.span()
            elif encrypted:
                start = encrypted.start()
                end = start + ciphered_size(buffer[start:])
                if following := _ENCRYPTED.search(buffer, start + 1, end):
                    end = following.start()  # The message is truncated, or its length is wrong.
                elif end > len(buffer):
                    return
            else:
                return
            if start > _MAX_SKIPPED_BYTES:
                self._unverified.clear()
            try:
                message = buffer[start:end]
                readings = self._verify(message if plain else self._decrypt(message))
            except DecodeError as error:
                # A truncated encrypted message overlaps the next one, which is still usable.
                self._buffer = buffer[end if plain else start + 1 :]
                self._unverified.clear()
                yield error
            else:
                self._buffer = buffer[end:]
                yield DecodeError(_UNCONFIRMED) if readings is None else readings

    def _decrypt(self, message: bytes) -> bytes:
        telegram = decrypt(message, self._keys)
        if not re.search(rb"\d-\d:\d+\.\d+\.\d+", telegram):
            raise DecodeError(WRONG_KEY)
        return telegram

    def _verify(self, raw: bytes) -> Readings | None:
        """Return the registers of a telegram, or None if other telegrams must confirm them."""
        match = _TELEGRAM.search(raw.translate(SEVEN_BITS))
        if match is None:
            raise DecodeError(BAD_CHECKSUM)
        telegram, digits = match.groups()
        raw = raw[match.start(1) : match.end(1)]
        if digits:
            # Some meters omit leading zeros, so the checksum is compared as a number.
            if int(digits, 16) not in map(checksum, {raw, telegram}):
                raise DecodeError(BAD_CHECKSUM)
            return _parse_registers(telegram)
        # DSMR 2.2 and 3 send 7 data bits and even parity, which arrives here as the eighth bit.
        if raw != telegram and any(byte.bit_count() % 2 for byte in raw):
            raise DecodeError("it has a parity error. Check the cable")
        self._unverified.append(telegram)
        return _confirm(self._unverified)


def _confirm(telegrams: Sequence[bytes]) -> Readings | None:
    """Return the registers of the middle telegram if it lies between its neighbours.

    Registers never fall. A value that noise has raised is therefore exposed by a later telegram,
    and one that noise has lowered by an earlier one. A wrong value that passes lies between two
    true ones, and so adds no energy, unless three telegrams in a row are wrong in the same way.
    """
    if len(telegrams) < CONFIRMATION_TELEGRAMS:
        return None
    layouts = {
        tuple(
            (quantity, tariff, re.sub(rb"\d", b"0", value), unit)
            for quantity, tariff, value, unit in _REGISTER.findall(telegram)
        )
        for telegram in telegrams
    }
    series = [_parse_registers(telegram) for telegram in telegrams]
    is_consistent = len(layouts) == 1 and all(
        earlier.keys() == later.keys() and all(earlier[key] <= later[key] for key in earlier)
        for earlier, later in pairwise(series)
    )
    return series[len(series) // 2] if is_consistent else None


def _parse_registers(telegram: bytes) -> Readings:
    return select_registers(
        (int(quantity), int(tariff), to_milliwh(Decimal(value.decode()), MILLIWH[unit.decode()]))
        for quantity, tariff, value, unit in _REGISTER.findall(telegram)
    )


def checksum(data: bytes) -> int:
    """Compute the CRC-16 of a telegram from `/` to `!`.

    >>> hex(checksum(b"123456789"))
    '0xbb3d'
    """
    return crc16(data, 0xA001)
