"""Read bytes from a serial port or a serial-to-network gateway."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import closing

from gridpact.apps.meter.sources.source import SourceError

SILENT_S = 60.0
"""Meters send at least every ten seconds; a port that is silent for this long is reopened."""
_WAIT_S = 0.5


async def received(port: str, baud: int, *, parity: str = "N") -> AsyncIterator[bytes]:
    """Yield bytes from a port as they arrive.

    Args:
        port: such as `/dev/ttyUSB0`, or `socket://192.168.1.20:8088` for a gateway.
        baud: bits per second.
        parity: `N` or `E`, as in pyserial.

    Raises:
        SourceError: the port does not exist, was disconnected, or is silent.
    """
    import serial

    try:
        with closing(
            serial.serial_for_url(port, baudrate=baud, parity=parity, timeout=_WAIT_S)
        ) as opened:
            silent_s = 0.0
            while silent_s < SILENT_S:
                data = await asyncio.to_thread(lambda: opened.read(opened.in_waiting or 1))
                silent_s = 0.0 if data else silent_s + _WAIT_S
                if data:
                    yield data
    except (serial.SerialException, OSError, ValueError) as error:
        raise SourceError(f"{port} cannot be read: {error}") from error
    raise SourceError(
        f"{port} is silent; check the cable, and that the meter's port is switched on"
    )
