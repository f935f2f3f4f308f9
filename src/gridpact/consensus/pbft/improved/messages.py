"""The messages that improved PBFT adds to PBFT."""

from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import VOTERS_MAX
from gridpact.consensus.pbft.messages import HeightMessage, PbftMessage
from gridpact.consensus.votes import Digest, Number


class Present(HeightMessage, frozen=True, tag=11):
    """An attestation that the sender has reached this checkpoint. `view` is always 0."""

    digest: Digest
    newcomers: Annotated[list[str], Meta(max_length=VOTERS_MAX)]
    """Sorted names of the validators known to the sender that have no reputation entry yet."""


class Turn(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """The evidence and points behind a committee rotation, stored in `Change.notes`."""

    view: Number
    """The view in which the rotation was first proposed."""
    holder: str
    """The replica that collected the attestations, and for which they were signed."""
    presents: Annotated[list[tuple[str, Present, bytes]], Meta(max_length=VOTERS_MAX)]
    """Triples of (sender, attestation, signature), sorted by sender."""
    points: list[tuple[str, int]]
    """Points of all validators, sorted by name."""


ImprovedMessage = PbftMessage | Present

_decode_turn = msgspec.msgpack.Decoder(Turn).decode


def read_turn(notes: bytes) -> Turn | None:
    """Decode the notes of a change; return None if they are malformed."""
    try:
        return _decode_turn(notes)
    except msgspec.MsgspecError, UnicodeDecodeError, RecursionError:
        return None
