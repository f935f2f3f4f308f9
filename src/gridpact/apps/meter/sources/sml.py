"""The infrared port of German meters: Smart Message Language 1.04 in transport version 1."""

import re
from collections.abc import AsyncIterator, Iterator, Mapping

from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.factor import ScaledSource
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.sources.decoder import (
    BAD_CHECKSUM,
    MAX_MESSAGE_BYTES,
    UNIT_WH,
    DecodeError,
    Readings,
    crc16,
    crc16_x25,
    is_energy_register,
    scale_to_milliwh,
    select_registers,
)
from gridpact.apps.meter.sources.serial_port import Baud, Parity, read_port

type Element = int | bytes | list[Element]
_ESCAPE = b"\x1b" * 4
_START = _ESCAPE + b"\x01" * 4
_END = re.compile(_ESCAPE + rb"\x1a[\x00-\x03]..", re.DOTALL)
_SIGNED, _UNSIGNED, _LIST = 0x50, 0x60, 0x70
_MAX_DEPTH = 16
_MALFORMED = "it is not valid SML, although its checksum is right. This meter is not supported"


class Sml(ScaledSource, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """A serial port with an infrared reading head."""

    port: str = "/dev/ttyUSB0"
    """Serial device, or `socket://` with the address and port of a gateway."""
    baud: Baud = 9600
    """Speed of the serial port, in bits per second."""
    parity: Parity = "N"
    """Parity bit: `N` for none, `E` for even."""

    def readings(self, broker: Broker) -> AsyncIterator[Mapping[Register, int]]:
        """Yield the registers of each SML file."""
        return read_port("sml", SmlDecoder(), self.port, self.baud, self.parity, self)


class SmlDecoder:
    """Decodes SML files, each of which is a sequence of messages under one checksum."""

    def __init__(self) -> None:
        self._buffer = b""

    def feed(self, data: bytes) -> Iterator[Readings | DecodeError]:
        """Consume more bytes, and yield the result of each file that they complete."""
        self._buffer = (self._buffer + data)[-MAX_MESSAGE_BYTES:]
        while end := _END.search(self._buffer):
            start = self._buffer.rfind(_START, 0, end.start())
            file, self._buffer = self._buffer[start : end.end()], self._buffer[end.end() :]
            if start >= 0:
                yield _decode_file(file)


def _decode_file(file: bytes) -> Readings | DecodeError:
    # Holley's DTZ541 uses the Kermit variant of the checksum, high byte first.
    if file[-2:] != crc16_x25(file[:-2]) and file[-2:] != crc16(file[:-2], 0x8408).to_bytes(2):
        return DecodeError(BAD_CHECKSUM)
    content = file[len(_START) : -8].replace(_ESCAPE * 2, _ESCAPE)
    messages, offset = [], 0
    try:
        while offset < len(content):
            message, offset = _parse_element(content, offset, depth=0)
            messages.append(message)
    except IndexError, ValueError:
        return DecodeError(_MALFORMED)
    return select_registers(_find_registers(messages))


def _parse_element(data: bytes, start: int, depth: int) -> tuple[Element, int]:
    """Parse one type-length-value element; return it and the offset of the next."""
    kind, length, offset = data[start] & 0x70, data[start] & 0x0F, start + 1
    while data[offset - 1] & 0x80:  # The length continues in the next byte.
        length, offset = length << 4 | data[offset] & 0x0F, offset + 1
    if kind == _LIST:
        if depth > _MAX_DEPTH:
            raise ValueError("lists are nested too deeply")
        elements = []
        for _ in range(length):
            element, offset = _parse_element(data, offset, depth + 1)
            elements.append(element)
        return elements, offset
    # The length includes the type-length bytes, except in the end marker and padding, 00.
    end = max(start + length, offset)
    if end > len(data):
        raise ValueError("a value is truncated")
    if kind in {_SIGNED, _UNSIGNED}:
        return int.from_bytes(data[offset:end], signed=kind == _SIGNED), end
    return data[offset:end], end


def _find_registers(element: Element) -> Iterator[tuple[int, int, int | None]]:
    """Yield the energy registers in the form that `select_registers` takes."""
    match element:
        # A list entry has a name, status, time, unit, optional scaler, value and signature.
        case [bytes(obis), _, _, int(unit), (int() | b"") as scaler, int(value), _]:
            if is_energy_register(obis) and unit == UNIT_WH:
                yield obis[2], obis[4], scale_to_milliwh(value, int(scaler or 0))
        case list(children):
            for child in children:
                yield from _find_registers(child)
