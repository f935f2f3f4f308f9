"""Namespaces of state keys, and the entries that are stored under them."""

from collections.abc import Callable
from dataclasses import dataclass
from enum import Enum
from hashlib import sha256

import msgspec

from gridpact.core.codec import Wire


class Privacy(Enum):
    """Visibility of a namespace's values, which determines how they are salted."""

    PUBLIC = "public"
    """Visible to everyone and unsalted."""
    OWNED = "owned"
    """Visible to the owner (the key's second segment) and salted from the owner's secret."""
    SEALED = "sealed"
    """Visible to holders of the originating payload and salted with that payload's salt."""


@dataclass(frozen=True, slots=True)
class Namespace:
    """A key prefix `<name>/...` with the type and visibility of its values."""

    name: str
    wire_type: type[Wire]
    privacy: Privacy
    group: Callable[[str], str] | None = None
    """Maps a key to the name of its group, a secondary index that barriers iterate over."""


class Entry(msgspec.Struct, frozen=True, gc=False):
    """A value with its salt."""

    value: Wire
    salt: bytes
    """Salt of the commitment; empty for public values."""
    phase: int
    """Number of the phase in which the entry was written. An owned value keeps its salt when it is
    rewritten in the same phase.
    """
    encoded: bytes
    """Canonical bytes of the value, cached for the state map, the store and archives."""

    def content(self) -> bytes:
        """Return the commitment stored in the state map: sha256(salt || canonical value)."""
        return sha256(self.salt + self.encoded).digest()


def of_slot(key: str) -> str:
    """Return the index name for a member's slot or day entry: its key without the owner segment."""
    namespace, _, rest = key.split("/", 2)
    return f"{namespace}/{rest}"
