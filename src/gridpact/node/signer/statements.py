"""Signed statements, and the order in which a correct validator makes them."""

from typing import Annotated, NamedTuple, Protocol

import msgspec
from msgspec import Meta

from gridpact.consensus.frames import PAYLOAD_MAX
from gridpact.core.codec import Name

Point = tuple[int, int, int]
"""A place in a protocol's order, such as (view, height, step); later compares greater."""
START: Point = (0, 0, 0)


class Statement(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The bytes that a validator is said to have signed, which anybody can verify."""

    signer: Name
    data: Annotated[bytes, Meta(max_length=PAYLOAD_MAX + 1024)]
    signature: Annotated[bytes, Meta(max_length=64)]


class Mark(NamedTuple):
    """The commitment that a statement makes for its signer."""

    lane: int
    """Statements of one lane supersede each other, so only the latest of each is stored."""
    point: Point
    height: int
    """The height up to which a log must reach before it can honour the statement."""
    slot: tuple[int, ...] = ()
    """The position in which a validator has one vote; empty if the statement is no vote."""
    choice: bytes = b""
    """The block or candidate that it voted for."""
    has_block: bool = False
    """Whether the statement contains transactions, and therefore personal data."""


class Floor(msgspec.Struct, frozen=True):
    """The furthest that peers have shown a validator to have signed."""

    point: Point
    height: int

    def covers(self, mark: Mark | Floor) -> bool:
        """Return whether a statement is at or below this floor."""
        return mark.point <= self.point and mark.height <= self.height


def raise_floor(floor: Floor | None, mark: Mark | Floor) -> Floor:
    """Return the lowest floor that covers both arguments."""
    floor = floor or Floor(START, 0)
    return Floor(max(floor.point, mark.point), max(floor.height, mark.height))


class Reader(Protocol):
    """Interprets the statements of one engine on one chain."""

    def read(self, signer: str, data: bytes) -> Mark | None:
        """Return the meaning of untrusted sign bytes, or None if they promise nothing."""

    def describe(self, point: tuple[int, ...]) -> str:
        """Return a point or a slot in words."""
