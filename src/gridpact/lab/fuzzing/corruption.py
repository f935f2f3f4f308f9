"""Good encodings with one thing wrong, which no decoder may take. Nothing here knows a type."""

from __future__ import annotations

from random import Random
from typing import Any

import msgspec

pack, unpack = msgspec.msgpack.encode, msgspec.msgpack.decode

NEVER_VALUES = {
    "float": pack(1.5),
    "number beyond 64 bits": pack(2**63),
    "map": pack({}),
    "extension type": pack(msgspec.msgpack.Ext(5, b"\x00")),
    "bad UTF-8": b"\xa1\xff",
    "unused byte": b"\xc1",
    "false length": b"\xdd\xff\xff\xff\xff",
    "deep nesting": b"\x91" * 1_500 + b"\xc0",
}
"""What no field of any struct takes."""


def broken(data: bytes, chance: Random) -> tuple[str, bytes]:
    """Return (what is wrong, bytes) of an encoded struct that is none any more."""
    values = unpack(data)
    match chance.randrange(6):
        case 0:
            return "truncated", data[: chance.randrange(len(data))]
        case 1:
            return "trailing bytes", data + chance.randbytes(chance.randint(1, 8))
        case 2:
            place = chance.randint(0, len(values))
            return "surplus field", pack([*values[:place], 0, *values[place:]])
        case 3 if values:
            del values[chance.randrange(len(values))]
            return "missing field", pack(values)
        case 4 if values:
            how, raw = chance.choice(list(NEVER_VALUES.items()))
            return how, _with(raw, values, chance)
    return "longer form", _with(None, values, chance) if values else _longer(values)


def _with(raw: bytes | None, values: list[Any], chance: Random) -> bytes:
    """Encode values with `raw` in the place of one, or one of them in a longer form."""
    place = chance.randrange(len(values))
    value = values[place]
    parts = [pack(each) for each in values]
    if isinstance(value, list) and value and chance.random() < 0.7:
        parts[place] = _with(raw, value, chance)
    else:
        parts[place] = raw or _longer(value)
    header = pack([None] * len(values))[: -len(values)]
    return header + b"".join(parts)


def _longer(value: Any) -> bytes:
    """Encode a value in more bytes than it needs; what has no such form becomes an extension."""
    match value:
        case int() if not isinstance(value, bool) and -(2**31) <= value < 2**63:
            return b"\xd3" + value.to_bytes(8, "big", signed=True)
        case str():
            return b"\xdb" + len(value).to_bytes(4, "big") + value.encode()
        case bytes():
            return b"\xc6" + len(value).to_bytes(4, "big") + value
        case list():
            return b"\xdd" + len(value).to_bytes(4, "big") + b"".join(map(pack, value))
    return NEVER_VALUES["extension type"]


def careless(data: bytes, other: bytes, chance: Random) -> bytes:
    """Return `data` after one change that knows nothing of it, perhaps with the end of `other`."""
    changed = bytearray(data)
    while changed in (data, other):
        start = chance.randrange(len(data) + 1)
        end = min(len(data), start + chance.randint(1, 16))
        match chance.randrange(5):
            case 0:
                for _ in range(chance.randint(1, 8)):
                    bit = chance.randrange(8 * len(data) or 1)
                    if changed:
                        changed[bit >> 3] ^= 1 << (bit & 7)
            case 1:
                del changed[start:end]
            case 2:
                changed[start:start] = chance.randbytes(chance.randint(1, 16))
            case 3:
                changed[start:start] = changed[start:end]
            case _:
                changed[start:] = other[start:]
    return bytes(changed)
