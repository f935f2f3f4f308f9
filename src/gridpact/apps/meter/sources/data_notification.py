"""Extract energy registers from a DLMS data notification, the payload of M-Bus and HDLC frames."""

from collections.abc import Iterator, Sequence

from gridpact.apps.meter.sources.decoder import (
    UNIT_WH,
    DecodeError,
    Readings,
    is_energy_register,
    scale_to_milliwh,
    select_registers,
)
from gridpact.apps.meter.sources.encryption import CIPHERED, WRONG_KEY, Keys, decrypt, read_length

Value = int | bytes
NOTIFICATION = b"\x0f"
_HEADER_BYTES = 5
"""Length of the header: the message type and the invoke id."""
_NULL = 0x00
_CONTAINERS = {0x01, 0x02}
_STRINGS = {0x09, 0x0A, 0x0C}
_SIGNED_BYTES = {0x05: 4, 0x0F: 1, 0x10: 2, 0x14: 8}
_UNSIGNED_BYTES = {0x03: 1, 0x06: 4, 0x11: 1, 0x12: 2, 0x15: 8, 0x16: 1}
_OPAQUE_BYTES = {0x17: 4, 0x18: 8, 0x19: 12, 0x1A: 5, 0x1B: 4}
"""Sizes of floats, dates and times by type tag; no supported meter uses them for energy."""
_FIXED_BYTES = _SIGNED_BYTES | _UNSIGNED_BYTES | _OPAQUE_BYTES
_KAIFA = b"KFM_001"
_IMPLIED_SCALERS = {b"Kamstrup_V0001": 1, _KAIFA: 0}
"""Energy scalers, by list identifier, of the meters that send no scaler and no unit."""
_KAIFA_ENERGY_LIST_LENGTHS = {14, 18}
"""Number of values in the hourly list of Kaifa's single-phase and three-phase meters."""


def decode_message(message: bytes, keys: Keys, *, strict: bool = False) -> Readings | DecodeError:
    """Decrypt a DLMS message if necessary, and return its registers or the reason for failure.

    Args:
        strict: whether the values must match the declared structure exactly. This detects a lost
            segment in a message that has no overall length or checksum.
    """
    try:
        if message.startswith(CIPHERED):
            message, strict = decrypt(message, keys), False
            if not message.startswith(NOTIFICATION):
                return DecodeError(WRONG_KEY)
        elif not message.startswith(NOTIFICATION):
            return DecodeError(
                f"it starts with {message[:1].hex().upper()} and is not a DLMS data notification. "
                "Either its beginning was lost, or this type of meter is not supported"
            )
        values, is_complete = _flatten(message)
        if strict and not is_complete:
            return DecodeError("a segment of it is missing. Check the cable and the adapter")
        return select_registers(_find_registers(values))
    except DecodeError as error:
        return error


def _flatten(notification: bytes) -> tuple[list[Value], bool]:
    """Return a DLMS message's values, up to any malformed value, and whether it is complete."""
    offset = _HEADER_BYTES
    if notification[offset : offset + 1] == b"\x09":
        offset += 1  # Kaifa tags the timestamp as a string; others send only its length.
    offset = sum(read_length(notification, offset))
    values: list[Value] = []
    remaining = 1
    while offset < len(notification):
        tag, offset = notification[offset], offset + 1
        remaining -= 1
        if tag == _NULL:
            continue
        if tag in _CONTAINERS:
            count, offset = read_length(notification, offset)
            remaining += count
            continue
        if tag in _STRINGS:
            size, offset = read_length(notification, offset)
        elif tag in _FIXED_BYTES:
            size = _FIXED_BYTES[tag]
        else:
            return values, False
        content, offset = notification[offset : offset + size], offset + size
        if len(content) < size:
            return values, False
        is_integer = tag in _SIGNED_BYTES or tag in _UNSIGNED_BYTES
        values.append(
            int.from_bytes(content, signed=tag in _SIGNED_BYTES) if is_integer else content
        )
    return values, remaining == 0


def _find_registers(values: Sequence[Value]) -> Iterator[tuple[int, int, int | None]]:
    """Yield the energy registers in the form that `select_registers` takes."""
    if len(values) in _KAIFA_ENERGY_LIST_LENGTHS:
        # Kaifa's Norwegian list has no OBIS codes. It ends with the clock and four registers.
        match [values[0], *values[-5:]]:
            case [name, bytes(clock), int(imported), int(exported), int(), int()] if (
                name == _KAIFA and len(clock) == 12
            ):
                yield 1, 0, scale_to_milliwh(imported, 0)
                yield 2, 0, scale_to_milliwh(exported, 0)
                return
    implied = next((scaler for name, scaler in _IMPLIED_SCALERS.items() if name in values), None)
    for index, obis in enumerate(values):
        if not isinstance(obis, bytes) or not is_energy_register(obis):
            continue
        match values[index + 1 : index + 4]:
            case [int(value), int(scaler), int(unit)] if unit == UNIT_WH:
                yield obis[2], obis[4], scale_to_milliwh(value, scaler)
            case [int(value), *_] if implied is not None:
                yield obis[2], obis[4], scale_to_milliwh(value, implied)
            case _ if obis[4] == 0:
                raise DecodeError(
                    "it does not state the unit of its energy registers. "
                    "This type of meter is not supported"
                )
