"""Protocol buffers, as much of them as ABCI needs.

Strict about what is wrong (wire types of known fields, lengths, numbers out of range, text that is
no UTF-8) and silent about what is new: unknown fields are skipped, as the format demands.
Every refusal is a `WireError`; nothing that a peer sends raises anything else.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import (
    Annotated,
    Any,
    ClassVar,
    TypeVar,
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
"""Wire types of numbers with a fixed length, in bytes."""


class WireError(GridpactError):
    """Bytes that are not the message they should be."""


@dataclass(frozen=True, slots=True)
class Field:
    """One field of a message."""

    name: str
    """Of the attribute that holds it."""
    kind: type
    """Of a value: int, bool, str, bytes or a message."""
    unsigned: bool
    """An int is never negative."""
    repeated: bool
    """The attribute is a tuple."""


class Message(msgspec.Struct, frozen=True):
    """Base of all messages: each field is annotated with its number in the format."""

    FIELDS: ClassVar[Mapping[int, Field]] = {}

    def __init_subclass__(cls) -> None:
        hints = get_type_hints(cls, include_extras=True)
        cls.FIELDS = dict(_described(name, hints[name]) for name in cls.__annotations__)


_UNSIGNED = "uint64 or uint32"
Unsigned = Annotated[int, _UNSIGNED]


def _described(name: str, hint: Any) -> tuple[int, Field]:
    """Return the number of a field and what its annotation says."""
    held, marks = hint.__origin__, hint.__metadata__
    repeated = get_origin(held) is tuple
    if inner := get_args(held):  # of `tuple[X, ...]` and `X | None`
        held = inner[0]
    if get_origin(held) is Annotated:
        held, marks = held.__origin__, held.__metadata__ + marks
    return marks[-1], Field(name, held, _UNSIGNED in marks, repeated)


MessageType = TypeVar("MessageType", bound=Message)


def varint(value: int) -> bytes:
    """Write a number below 2^64 in groups of seven bits, the lowest first."""
    out = bytearray()
    while value > 0x7F:
        out.append(value & 0x7F | 0x80)
        value >>= 7
    out.append(value)
    return bytes(out)


def read_varint(data: bytes | bytearray, at: int) -> tuple[int, int] | None:
    """Return the number that begins at a place and where it ends; None when it is cut off.

    Raises:
        WireError: longer than ten bytes, or not below 2^64.
    """
    value = 0
    for i, byte in enumerate(data[at : at + VARINT_BYTES_MAX]):
        value |= (byte & 0x7F) << 7 * i
        if byte < 0x80:
            if value >= _UINT64:
                raise WireError(f"the number {value} does not fit 64 bits")
            return value, at + i + 1
    if len(data) - at >= VARINT_BYTES_MAX:
        raise WireError("a number is longer than ten bytes")
    return None


def encode(message: Message) -> bytes:
    """Return the bytes of a message, in the order of its fields and without default values."""
    out = bytearray()
    for number, field in message.FIELDS.items():
        value = getattr(message, field.name)
        if not field.repeated:
            out += _one(number, value) if value else b""
        elif issubclass(field.kind, int):
            packed = b"".join(varint(item % _UINT64) for item in value)
            out += tagged(number, packed) if packed else b""
        else:
            for item in value:
                out += _one(number, item)
    return bytes(out)


def _one(number: int, value: int | str | bytes | Message) -> bytes:
    if isinstance(value, int):
        return varint(number << 3 | _VARINT) + varint(value % _UINT64)
    if isinstance(value, Message):
        return tagged(number, encode(value))
    return tagged(number, value.encode() if isinstance(value, str) else value)


def delimited(data: bytes) -> bytes:
    """Return bytes with their length first."""
    return varint(len(data)) + data


def tagged(number: int, data: bytes) -> bytes:
    """Return a field that holds bytes."""
    return varint(number << 3 | _BYTES) + delimited(data)


def decode(message_type: type[MessageType], data: bytes) -> MessageType:
    """Read a message.

    Raises:
        WireError: cut off, of a wrong wire type, or a value out of range.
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
    """Return what one occurrence of a repeated field adds: an item, or many packed numbers."""
    if not issubclass(field.kind, int) or not isinstance(raw, bytes):
        return [_value(field, wire_type, raw, where)]
    items, at = [], 0
    while at < len(raw):
        found = read_varint(raw, at)
        if found is None:
            raise WireError(f"{where}: its packed numbers are cut off")
        items.append(_value(field, _VARINT, found[0], where))
        at = found[1]
    return items


def _value(field: Field, wire_type: int, raw: int | bytes, where: str) -> Any:
    """Convert what the wire has to the value of a field."""
    if (wire_type == _VARINT) != issubclass(field.kind, int) or wire_type in _FIXED:
        raise WireError(f"{where}: wire type {wire_type} for {field.kind.__name__}")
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
    """Give number, wire type and value of each field; fixed numbers are of no field that we know.

    Raises:
        WireError: cut off, or of a wire type that does not exist any more.
    """
    at, end = 0, len(data)
    while at < end:
        key = _whole(data, at)
        number, wire_type, at = key[0] >> 3, key[0] & 7, key[1]
        if number == 0:
            raise WireError("a field has the number 0")
        if wire_type == _VARINT:
            value, at = _whole(data, at)
            yield number, wire_type, value
            continue
        if wire_type == _BYTES:
            length, at = _whole(data, at)
        elif wire_type in _FIXED:
            length = _FIXED[wire_type]
        else:
            raise WireError(f"field {number} has the wire type {wire_type}")
        if length > end - at:
            raise WireError(f"field {number} names {length} bytes where {end - at} are left")
        raw = data[at : at + length]
        at += length
        yield number, wire_type, raw if wire_type == _BYTES else int.from_bytes(raw, "little")


def _whole(data: bytes, at: int) -> tuple[int, int]:
    found = read_varint(data, at)
    if found is None:
        raise WireError("cut off inside a number")
    return found
