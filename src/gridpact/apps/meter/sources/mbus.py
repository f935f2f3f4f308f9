"""The customer interface of Austrian meters: encrypted DLMS messages in M-Bus long frames."""

import re
from collections.abc import AsyncIterator, Iterator, Mapping

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.data_notification import decode_message
from gridpact.apps.meter.sources.decoder import (
    BAD_CHECKSUM,
    MAX_MESSAGE_BYTES,
    DecodeError,
    Readings,
)
from gridpact.apps.meter.sources.encryption import CIPHERED, Keys
from gridpact.apps.meter.sources.serial_port import Baud, Parity, read_port

_HEADER = re.compile(rb"\x68(.)\1\x68", re.DOTALL)
_STOP = 0x16
_FIELD_BYTES = 5
"""Control field, address, control information and two service access points."""
_SEQUENCE_BITS, _LAST_FRAME = 0x0F, 0x10
"""Bit masks in the control information: the frame's number, and the flag of the last frame."""


class MBus(Keys, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A serial port with an M-Bus adapter."""

    port: str = "/dev/ttyUSB0"
    """Serial device, or `socket://` with the address and port of a gateway."""
    baud: Baud = 2400
    """Speed of the serial port, in bits per second."""
    parity: Parity = "N"
    """Parity bit: `N` for none, `E` for even."""

    def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Yield the registers of each message."""
        return read_port("mbus", MBusDecoder(self), self.port, self.baud, self.parity, self)


class MBusDecoder:
    """Reassembles DLMS messages from M-Bus frames."""

    def __init__(self, keys: Keys) -> None:
        self._keys = keys
        self._buffer = b""
        self._message = b""
        self._is_damaged = False
        """Whether a frame of the current message has been reported as damaged."""

    def feed(self, data: bytes) -> Iterator[Readings | DecodeError]:
        """Consume more bytes, and yield the result of each message that they complete."""
        self._buffer = (self._buffer + data)[-MAX_MESSAGE_BYTES:]
        while header := _HEADER.search(self._buffer):
            rest, length = self._buffer[header.end() :], header[1][0]
            if len(rest) < length + 2:
                return
            if length < _FIELD_BYTES or rest[length + 1] != _STOP:
                length += 256  # The length field overflows: Sagemcom writes 257 as 1.
                if len(rest) < length + 2:
                    return
            content = rest[:length]
            if rest[length : length + 2] == bytes((sum(content) & 0xFF, _STOP)):
                self._buffer = rest[length + 2 :]
                yield from self._add_frame(content[2], content[_FIELD_BYTES:])
            else:
                self._buffer = self._buffer[header.start() + 1 :]
                self._is_damaged = True
                yield DecodeError(BAD_CHECKSUM)

    def _add_frame(self, control: int, payload: bytes) -> Iterator[Readings | DecodeError]:
        if control & _SEQUENCE_BITS == 0 and payload.startswith(CIPHERED):
            self._message, self._is_damaged = b"", False
        self._message = (self._message + payload)[-MAX_MESSAGE_BYTES:]
        if control & _LAST_FRAME:
            if not self._is_damaged:
                yield decode_message(self._message, self._keys, strict=True)
            self._message, self._is_damaged = b"", False
