"""The Nordic HAN port of Aidon, Kaifa and Kamstrup meters: DLMS in HDLC frames (IEC 62056-46)."""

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
    crc16_x25,
)
from gridpact.apps.meter.sources.encryption import Keys
from gridpact.apps.meter.sources.serial_port import Baud, Parity, read_port

_HEADER = re.compile(rb"\x7e(?=[\xa0-\xaf].{12})", re.DOTALL)
"""A flag, followed by frame format type 3 and enough bytes for the longest header."""
_SEGMENTED, _LENGTH_BITS = 0x0800, 0x07FF
_LLC_HEADER = b"\xe6\xe7\x00"
"""Start of the first segment of a message."""


class Hdlc(Keys, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A serial port with an adapter for the HAN port."""

    port: str = "/dev/ttyUSB0"
    """Serial device, or `socket://` with the address and port of a gateway."""
    baud: Baud = 2400
    """Speed of the serial port, in bits per second."""
    parity: Parity = "N"
    """Parity bit: `N` for none, `E` for even."""

    def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Yield the registers of each message."""
        return read_port("hdlc", HdlcDecoder(self), self.port, self.baud, self.parity, self)


class HdlcDecoder:
    """Reassembles DLMS messages from HDLC frames."""

    def __init__(self, keys: Keys) -> None:
        self._keys = keys
        self._buffer = b""
        self._segments = b""
        """Start of the current message; empty if there is none, or if a segment was damaged."""

    def feed(self, data: bytes) -> Iterator[Readings | DecodeError]:
        """Consume more bytes, and yield the result of each message that they complete."""
        self._buffer = (self._buffer + data)[-MAX_MESSAGE_BYTES:]
        while flag := _HEADER.search(self._buffer):
            if self._buffer[: flag.start()].strip(b"\x7e"):
                self._segments = b""  # The skipped bytes may have been a segment.
            rest = self._buffer[flag.end() :]
            header_size = _verify_header(rest)
            frame_format = int.from_bytes(rest[:2])
            length = frame_format & _LENGTH_BITS
            if header_size is None or length < header_size + 2:
                self._buffer = rest  # HDLC does not escape the flag here, so data may contain it.
            elif len(rest) < length:
                return
            elif crc16_x25(rest[: length - 2]) != rest[length - 2 : length]:
                self._buffer, self._segments = rest, b""
                yield DecodeError(BAD_CHECKSUM)
            else:
                self._buffer = rest[length:]  # The closing flag may also open the next frame.
                payload = rest[header_size : length - 2]
                yield from self._add_frame(payload, is_last=not frame_format & _SEGMENTED)

    def _add_frame(self, payload: bytes, *, is_last: bool) -> Iterator[Readings | DecodeError]:
        is_first = payload.startswith(_LLC_HEADER)
        if not is_first and not self._segments:
            return
        message = payload if is_first else self._segments + payload
        self._segments = b"" if is_last or len(message) > MAX_MESSAGE_BYTES else message
        if is_last:
            yield decode_message(message[len(_LLC_HEADER) :], self._keys, strict=not is_first)


def _verify_header(frame: bytes) -> int | None:
    """Return the size of a frame's header with its checksum, or None if the checksum is wrong."""
    # The destination and source addresses each end with the first odd byte.
    address_ends = [index for index in range(2, 10) if frame[index] & 1]
    if len(address_ends) < 2:
        return None
    size = address_ends[1] + 2
    return size + 2 if crc16_x25(frame[:size]) == frame[size : size + 2] else None
