"""Reduce a replica to bytes that are equal for two replicas which go on alike.

No protocol is known here: all that an object holds counts, but for keys, caches and methods.
"""

from __future__ import annotations

from collections import deque
from enum import Enum
from functools import cache
from hashlib import blake2b
from typing import Any

import msgspec

from gridpact.consensus.frames import Framing

_PLAIN = frozenset((bool, bytes, int, str, type(None)))
_encode = msgspec.msgpack.Encoder().encode


def memory_hash(replica: object) -> bytes:
    """Return a hash of all that a replica remembers.

    The order in which tables and sets were filled is left out: votes count the same, whichever came
    first. That halves the states of PBFT.
    """
    return blake2b(_encode(_plain(replica, {})), digest_size=16).digest()


def _plain(value: object, seen: dict[int, int]) -> object:
    """Return a value as lists, numbers and bytes; `seen` numbers the objects on the way."""
    kind: Any = type(value)
    if kind in _PLAIN:
        return value
    if isinstance(value, msgspec.Struct):
        return _encode(value)
    if isinstance(value, list | tuple | deque):
        return [_plain(each, seen) for each in value]
    if isinstance(value, dict):
        pairs = ([_plain(key, seen), _plain(held, seen)] for key, held in value.items())
        return sorted(map(_encode, pairs))
    if isinstance(value, set | frozenset):
        return sorted(_encode(_plain(each, seen)) for each in value)
    if isinstance(value, Framing) or callable(value):
        return None
    if isinstance(value, Enum):
        return value.name
    if id(value) in seen:
        return [seen[id(value)]]
    seen[id(value)] = len(seen)
    held = vars(value).values() if hasattr(value, "__dict__") else ()
    return [
        _plain(each, seen)
        for each in (*held, *(getattr(value, name, None) for name in _slots(kind)))
    ]


@cache
def _slots(kind: type) -> tuple[str, ...]:
    """Return the names of a class's slots, inherited ones included."""
    return tuple(name for each in kind.__mro__ for name in getattr(each, "__slots__", ()))
