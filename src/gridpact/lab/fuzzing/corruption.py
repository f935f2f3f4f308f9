"""Type-agnostic corruptions of MessagePack encodings, which every decoder must reject."""

from random import Random
from typing import Any

import msgspec

pack, unpack = msgspec.msgpack.encode, msgspec.msgpack.decode

INVALID_VALUES = {
    "float": pack(1.5),
    "number beyond 64 bits": pack(2**63),
    "map": pack({}),
    "extension type": pack(msgspec.msgpack.Ext(5, b"\x00")),
    "bad UTF-8": b"\xa1\xff",
    "unused byte": b"\xc1",
    "false length": b"\xdd\xff\xff\xff\xff",
    "deep nesting": b"\x91" * 1_500 + b"\xc0",
}
"""Encoded values that are invalid in every field of every struct."""


def corrupt_struct(data: bytes, rng: Random) -> tuple[str, bytes]:
    """Make an encoded struct invalid and return (name of the defect, corrupted bytes)."""
    values = unpack(data)
    match rng.randrange(6):
        case 0:
            return "truncated", data[: rng.randrange(len(data))]
        case 1:
            return "trailing bytes", data + rng.randbytes(rng.randint(1, 8))
        case 2:
            index = rng.randint(0, len(values))
            return "surplus field", pack([*values[:index], 0, *values[index:]])
        case 3 if values:
            del values[rng.randrange(len(values))]
            return "missing field", pack(values)
        case 4 if values:
            how, raw = rng.choice(list(INVALID_VALUES.items()))
            return how, _encode_replacing(raw, values, rng)
    return "longer form", _encode_replacing(None, values, rng) if values else _encode_non_minimal(
        values
    )


def _encode_replacing(raw: bytes | None, values: list[Any], rng: Random) -> bytes:
    """Encode `values` with one replaced by `raw`, or in a non-minimal form if `raw` is None."""
    index = rng.randrange(len(values))
    value = values[index]
    parts = [pack(item) for item in values]
    if isinstance(value, list) and value and rng.random() < 0.7:
        parts[index] = _encode_replacing(raw, value, rng)
    else:
        parts[index] = raw or _encode_non_minimal(value)
    header = pack([None] * len(values))[: -len(values)]
    return header + b"".join(parts)


def _encode_non_minimal(value: Any) -> bytes:
    """Encode a value non-minimally, or return an extension type if it has no such form."""
    match value:
        case int() if not isinstance(value, bool) and -(2**31) <= value < 2**63:
            return b"\xd3" + value.to_bytes(8, "big", signed=True)
        case str():
            return b"\xdb" + len(value).to_bytes(4, "big") + value.encode()
        case bytes():
            return b"\xc6" + len(value).to_bytes(4, "big") + value
        case list():
            return b"\xdd" + len(value).to_bytes(4, "big") + b"".join(map(pack, value))
    return INVALID_VALUES["extension type"]


def mutate_bytes(data: bytes, other: bytes, rng: Random) -> bytes:
    """Return `data` after one blind byte-level mutation, which may splice in the end of `other`."""
    changed = bytearray(data)
    while changed in (data, other):
        start = rng.randrange(len(data) + 1)
        end = min(len(data), start + rng.randint(1, 16))
        match rng.randrange(5):
            case 0:
                for _ in range(rng.randint(1, 8)):
                    bit = rng.randrange(8 * len(changed) or 1)
                    if changed:
                        changed[bit >> 3] ^= 1 << (bit & 7)
            case 1:
                del changed[start:end]
            case 2:
                changed[start:start] = rng.randbytes(rng.randint(1, 16))
            case 3:
                changed[start:start] = changed[start:end]
            case _:
                changed[start:] = other[start:]
    return bytes(changed)
