"""State fingerprints, which are equal for replicas with the same future behaviour.

The fingerprint is protocol-agnostic: it covers all attributes except keys, caches and methods.
"""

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
    """Return a hash of a replica's in-memory state.

    Insertion order in dictionaries and sets is ignored, because the arrival order of votes does not
    matter. This halves the state space of PBFT.
    """
    return blake2b(_encode(_canonicalize(replica, {})), digest_size=16).digest()


def _canonicalize(value: object, seen: dict[int, int]) -> object:
    """Convert a value to lists, numbers and bytes; `seen` numbers the objects already visited."""
    kind: Any = type(value)
    if kind in _PLAIN:
        return value
    if isinstance(value, msgspec.Struct):
        return _encode(value)
    if isinstance(value, list | tuple | deque):
        return [_canonicalize(item, seen) for item in value]
    if isinstance(value, dict):
        pairs = (
            [_canonicalize(key, seen), _canonicalize(held, seen)] for key, held in value.items()
        )
        return sorted(map(_encode, pairs))
    if isinstance(value, set | frozenset):
        return sorted(_encode(_canonicalize(item, seen)) for item in value)
    if isinstance(value, Framing) or callable(value):
        return None
    if isinstance(value, Enum):
        return value.name
    if id(value) in seen:
        return [seen[id(value)]]
    seen[id(value)] = len(seen)
    held = vars(value).values() if hasattr(value, "__dict__") else ()
    return [
        _canonicalize(item, seen)
        for item in (*held, *(getattr(value, name, None) for name in _slots(kind)))
    ]


@cache
def _slots(kind: type) -> tuple[str, ...]:
    """Return the names of a class's slots, inherited ones included."""
    return tuple(name for base in kind.__mro__ for name in getattr(base, "__slots__", ()))
