"""The subset of protocol buffers that ABCI needs.

Decoding is strict about wire types of known fields, lengths, ranges and UTF-8, and skips unknown
fields as the format requires. Malformed input raises `WireError` and nothing else.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import (
    Annotated,
    Any,
    ClassVar,
    cast,
    get_args,
    get_origin,
    get_type_hints,
)

import msgspec

from gridpact.core.errors import GridpactError

VARINT_BYTES_MAX = 10
_UINT64 = 2**64
_VARINT, _BYTES = 0, 2
_FIXED = {1: 8, 5: 4}
"""Byte length of each fixed-width wire type."""


class WireError(GridpactError):
    """Bytes that are not a valid encoding of the expected message."""


@dataclass(frozen=True, slots=True)
class Field:
    """One field of a message."""

    name: str
    """Name of the attribute."""
    kind: type
    """Value type: int, bool, str, bytes or a message."""
    unsigned: bool
    """Whether an int is unsigned."""
    repeated: bool
    """Whether the field is repeated, which makes the attribute a tuple."""


class Message(msgspec.Struct, frozen=True):
    """Base of all messages: each field is annotated with its number in the format."""

    FIELDS: ClassVar[Mapping[int, Field]] = {}

    def __init_subclass__(cls) -> None:
        hints = get_type_hints(cls, include_extras=True)
        cls.FIELDS = dict(_describe_field(name, hints[name]) for name in cls.__annotations__)


_UNSIGNED = "uint64 or uint32"
Unsigned = Annotated[int, _UNSIGNED]


def _describe_field(name: str, hint: Any) -> tuple[int, Field]:
    """Return a field's number and description from its annotation."""
    value_type, marks = hint.__origin__, hint.__metadata__
    repeated = get_origin(value_type) is tuple
    if inner := get_args(value_type):  # of `tuple[X, ...]` and `X | None`
        value_type = inner[0]
    if get_origin(value_type) is Annotated:
        value_type, marks = value_type.__origin__, value_type.__metadata__ + marks
    return marks[-1], Field(name, value_type, _UNSIGNED in marks, repeated)


def varint(value: int) -> bytes:
    """Encode a number below 2^64 as a varint: seven bits per byte, least significant first."""
    out = bytearray()
    while value > 0x7F:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)
    return bytes(out)


def read_varint(data: bytes | bytearray, at: int) -> tuple[int, int] | None:
    """Return the varint at an offset and the offset after it, or None if it is truncated.

    Raises:
        WireError: it is longer than ten bytes or exceeds 64 bits.
    """
    value = 0
    for i, byte in enumerate(data[at : at + VARINT_BYTES_MAX]):
        value |= (byte & 0x7F) << 7 * i
        if byte < 0x80:
            if value >= _UINT64:
                raise WireError(f"the varint {value} does not fit 64 bits")
            return value, at + i + 1
    if len(data) - at >= VARINT_BYTES_MAX:
        raise WireError("a varint is longer than the maximum of ten bytes")
    return None


def encode(message: Message) -> bytes:
    """Return the bytes of a message, in the order of its fields and without default values."""
    out = bytearray()
    for number, field in message.FIELDS.items():
        value = getattr(message, field.name)
        if not field.repeated:
            out += _encode_field(number, value) if value else b""
        elif issubclass(field.kind, int):
            packed = b"".join(varint(item % _UINT64) for item in value)
            out += encode_bytes_field(number, packed) if packed else b""
        else:
            for item in value:
                out += _encode_field(number, item)
    return bytes(out)


def _encode_field(number: int, value: int | str | bytes | Message) -> bytes:
    if isinstance(value, int):
        return varint(number << 3 | _VARINT) + varint(value % _UINT64)
    if isinstance(value, Message):
        return encode_bytes_field(number, encode(value))
    return encode_bytes_field(number, value.encode() if isinstance(value, str) else value)


def prefix_length(data: bytes) -> bytes:
    """Prefix bytes with their length as a varint."""
    return varint(len(data)) + data


def encode_bytes_field(number: int, data: bytes) -> bytes:
    """Encode a length-delimited field."""
    return varint(number << 3 | _BYTES) + prefix_length(data)


def decode[MessageType: Message](message_type: type[MessageType], data: bytes) -> MessageType:
    """Decode a message.

    Raises:
        WireError: the data is truncated, or has a wrong wire type or an out-of-range value.
    """
    values: dict[str, Any] = {}
    for number, wire_type, raw in fields_of(data):
        field = message_type.FIELDS.get(number)
        if field is None:
            continue
        where = f"{message_type.__name__}.{field.name}"
        if field.repeated:
            values.setdefault(field.name, []).extend(_items(field, wire_type, raw, where))
        else:
            values[field.name] = _value(field, wire_type, raw, where)
    for name, value in values.items():
        if isinstance(value, list):
            values[name] = tuple(value)
    return cast(MessageType, cast(Any, message_type)(**values))


def _items(field: Field, wire_type: int, raw: int | bytes, where: str) -> list[Any]:
    """Decode one occurrence of a repeated field: a single item or packed numbers."""
    if not issubclass(field.kind, int) or not isinstance(raw, bytes):
        return [_value(field, wire_type, raw, where)]
    items, at = [], 0
    while at < len(raw):
        parsed = read_varint(raw, at)
        if parsed is None:
            raise WireError(f"{where}: its packed numbers are truncated")
        items.append(_value(field, _VARINT, parsed[0], where))
        at = parsed[1]
    return items


def _value(field: Field, wire_type: int, raw: int | bytes, where: str) -> Any:
    """Convert a raw wire value to the field's type."""
    if (wire_type == _VARINT) != issubclass(field.kind, int) or wire_type in _FIXED:
        raise WireError(
            f"{where}: wire type {wire_type} is not valid for a field of type {field.kind.__name__}"
        )
    if isinstance(raw, int):
        if field.kind is bool:
            return raw != 0
        return raw if field.unsigned or raw < _UINT64 // 2 else raw - _UINT64
    if field.kind is bytes:
        return raw
    if field.kind is not str:
        return decode(field.kind, raw)
    try:
        return raw.decode()
    except UnicodeDecodeError as error:
        raise WireError(f"{where}: not UTF-8") from error


def fields_of(data: bytes) -> Iterator[tuple[int, int, int | bytes]]:
    """Yield the number, wire type and raw value of each field.

    Raises:
        WireError: the data is truncated or uses a deprecated wire type.
    """
    at, end = 0, len(data)
    while at < end:
        key = _require_varint(data, at)
        number, wire_type, at = key[0] >> 3, key[0] & 7, key[1]
        if number == 0:
            raise WireError("a field has the number 0, but field numbers start at 1")
        if wire_type == _VARINT:
            value, at = _require_varint(data, at)
            yield number, wire_type, value
            continue
        if wire_type == _BYTES:
            length, at = _require_varint(data, at)
        elif wire_type in _FIXED:
            length = _FIXED[wire_type]
        else:
            raise WireError(f"field {number} has the unsupported wire type {wire_type}")
        if length > end - at:
            raise WireError(f"field {number} declares {length} bytes, but only {end - at} remain")
        raw = data[at : at + length]
        at += length
        yield number, wire_type, raw if wire_type == _BYTES else int.from_bytes(raw, "little")


def _require_varint(data: bytes, at: int) -> tuple[int, int]:
    parsed = read_varint(data, at)
    if parsed is None:
        raise WireError("the message is truncated inside a varint")
    return parsed
