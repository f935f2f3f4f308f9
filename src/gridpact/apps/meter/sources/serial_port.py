"""Read a serial port or a serial-to-network gateway, and explain data that cannot be decoded."""

import asyncio
import re
from collections.abc import AsyncIterator, Iterator, Mapping
from contextlib import closing
from decimal import Decimal
from typing import Annotated, Literal

from msgspec import Meta

from gridpact.apps.client.addresses import format_address, hide_passwords
from gridpact.apps.meter.factor import ScaledSource
from gridpact.apps.meter.messages import to_milliwh
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.decoder import DecodeError, Decoder
from gridpact.apps.meter.sources.source import NoReading, SourceError

Baud = Annotated[int, Meta(ge=300, le=1_000_000)]
Parity = Literal["N", "E"]
SEVEN_BITS = bytes(byte & 0x7F for byte in range(256))
"""Translation table that removes the parity bit of 7-bit characters."""
SILENCE_S = 60.0
"""Seconds of silence after which a port is reopened. Meters send at least every ten seconds."""
DIAGNOSIS_S = 30.0
"""Seconds of data without a valid message after which a problem is reported."""
_MAX_FAILURES = 3
"""Number of consecutive unreadable messages that is reported at once. A single one is normal."""
_MAX_TRAILER_BYTES = 256
"""Maximum number of extra bytes that some meters append to a valid message."""
_SAMPLE_BYTES = 4096
_READ_TIMEOUT_S = 0.25
_SIGNATURES = {
    "sml": ("SML", rb"\x1b{4}\x01{4}"),
    "hdlc": ("HDLC", rb"\x7e[\xa0-\xaf].{6,12}\xe6\xe7\x00"),
    "mbus": ("M-Bus", rb"\x68(.)\1\x68[\x53\x73]"),
    # P1 comes last because the frames above may contain the header of an encrypted message.
    "p1": ("P1", rb"\xdb\x08.{8}\x82..\x30|[0\xb0][:][1\xb1]\.[8\xb8]\."),
}
"""Name and characteristic bytes of each protocol, by its `kind` in the settings."""
_NO_REGISTER = (
    "The meter's messages are valid but have contained no energy register so far. "
    "Norwegian meters send their registers only on the hour."
)


class StreamMonitor:
    """Passes on a decoder's readings, and names the likely cause when there are none."""

    def __init__(self, kind: str, decoder: Decoder, baud: int) -> None:
        self._kind, self._decoder, self._baud = kind, decoder, baud
        self._has_decoded = False
        # The remaining attributes describe the bytes since the last valid message.
        self._sample = b""
        self._since_s = 0.0
        self._failures = 0
        self._error: DecodeError | None = None

    def feed(self, data: bytes, now_s: float) -> Iterator[Mapping[Register, int]]:
        """Consume the bytes that have arrived, which may be none, at a monotonic time."""
        if not self._sample:
            self._since_s = now_s
        self._sample = (self._sample + data)[-_SAMPLE_BYTES:]
        for result in self._decoder.feed(data) if data else ():
            if isinstance(result, DecodeError):
                self._failures, self._error = self._failures + 1, result
            else:
                self._sample, self._failures, self._error = b"", 0, None
                self._has_decoded = True
                yield result or NoReading(_NO_REGISTER, is_fault=False)
        tolerated_bytes = _MAX_TRAILER_BYTES if self._has_decoded else 0
        is_overdue = len(self._sample) > tolerated_bytes and now_s - self._since_s >= DIAGNOSIS_S
        if is_overdue or self._failures >= _MAX_FAILURES:
            yield NoReading(self._diagnose(), is_fault=True)
            self._since_s, self._failures = now_s, 0

    def _diagnose(self) -> str:
        for kind, (name, signature) in _SIGNATURES.items():
            if re.search(signature, self._sample, re.DOTALL):
                if kind != self._kind:
                    return (
                        f'Data arrives, but it looks like {name}. Set kind = "{kind}" in [source].'
                    )
                if self._error is None:
                    return f"{name} data arrives, but no message is intact. Check the cable."
                break
        if self._error is not None:
            return f"Data arrives, but the latest message is unreadable because {self._error}."
        return (
            f"Data arrives, but in no known protocol. The baud rate, now {self._baud}, is probably "
            "wrong unless it is your meter's: 115200 (P1), 9600 (older P1, SML) or 2400 (M-Bus, "
            "HAN). Check `baud` and `parity` in [source], and whether the cable must invert the "
            "signal."
        )


async def read_port(
    kind: str, decoder: Decoder, port: str, baud: int, parity: Parity, source: ScaledSource
) -> AsyncIterator[Mapping[Register, int]]:
    """Yield the readings that arrive on a port.

    Args:
        kind: the decoder's protocol, as `kind` in the settings.
        decoder: a new decoder.
        port: such as `/dev/ttyUSB0`, or `socket://192.168.1.20:8088` for a gateway.
        baud: bits per second.
        parity: `N` or `E`, as in pyserial.
        source: the settings with the meter's factor.

    Raises:
        SourceError: the port does not exist, was disconnected, or is silent.
    """
    import serial

    monitor, clock = StreamMonitor(kind, decoder, baud), asyncio.get_running_loop().time
    try:
        with closing(
            serial.serial_for_url(port, baudrate=baud, parity=parity, timeout=_READ_TIMEOUT_S)
        ) as connection:
            last_data_s = clock()
            while clock() - last_data_s < SILENCE_S:
                data = await asyncio.to_thread(connection.read, _SAMPLE_BYTES)
                if data:
                    last_data_s = clock()
                for readings in monitor.feed(data, clock()):
                    yield _apply_factor(readings, source) if readings else readings
    except (serial.SerialException, OSError, ValueError) as error:
        text = f"Cannot read {format_address(port)}: {hide_passwords(str(error), port)}"
        raise SourceError(text) from None
    raise SourceError(
        f"No data arrives on {format_address(port)}. "
        "Check the cable, and that the meter's port is enabled"
    )


def _apply_factor(readings: Mapping[Register, int], source: ScaledSource) -> dict[Register, int]:
    return {
        source.mark_factor(register): scaled
        for register, milliwh in readings.items()
        if (scaled := to_milliwh(Decimal(milliwh), source.exact_factor)) is not None
    }
