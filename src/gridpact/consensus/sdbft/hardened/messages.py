"""The messages that hardened SDBFT adds to PBFT."""

from typing import Annotated

from msgspec import Meta

from gridpact.consensus.configuration import VOTERS_MAX
from gridpact.consensus.pbft.messages import Certificate, HeightMessage, PbftMessage
from gridpact.consensus.votes import Digest, Number, Subject


class Claim(HeightMessage, frozen=True, tag=11):
    """An echo of the leader's signed vote, broadcast so that equivocation is detected."""

    digest: Digest
    subject: Subject
    receiver: str
    """The replica for which the leader signed its vote."""
    signature: bytes


class Blame(HeightMessage, frozen=True, tag=12):
    """Reports that the view makes no progress or its leader equivocated. `height` is 0."""


class Blames(HeightMessage, frozen=True, tag=13):
    """Blame certificate: enough blames to include a correct delegate's, so that all leave the view.

    `height` is always 0.
    """

    holder: str
    """The replica for which the blames were signed."""
    found: Annotated[list[tuple[str, Number, bytes]], Meta(max_length=VOTERS_MAX)]
    """Triples of (delegate, blamed view, signature), sorted by delegate.

    A blame of a later view counts, because its sender has left this one.
    """


class Shown(HeightMessage, frozen=True, tag=14):
    """Forwards a prepared certificate to delegates that may not have formed it."""

    certificate: Certificate


DelegateMessage = PbftMessage | Claim | Blame | Blames | Shown
