"""The signed head of a copy, and the order of copies.

A copy is a tree of encrypted parts, each named by its hash. The head names the root, so the
office's signature covers every byte.
"""

from datetime import UTC, datetime
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Natural, PublicKey, Wire, encode, sha256
from gridpact.core.model import Party
from gridpact.node.engine.signature_worker import verify_signature

OFFICE = "office"
"""The party whose key signs the copies."""
ANCESTORS_MAX = 256
ID_BYTES = 16
_CONTEXT = b"gridpact/office-copy/v1"

HeadId = Annotated[bytes, Meta(min_length=ID_BYTES, max_length=ID_BYTES)]
_Box = Annotated[bytes, Meta(max_length=2048)]


class Position(Wire, frozen=True):
    """The place of a copy in the order of copies."""

    epoch: Natural
    serial: Natural
    id: HeadId


class Head(Wire, frozen=True):
    """The public description of one version of the office's records."""

    chain: Hash
    epoch: Natural
    """Ledger height at which a person last chose the records to continue with; 0 at first."""
    serial: Natural
    """Number of the copy, which grows by one with each change."""
    ancestors: Annotated[list[HeadId], Meta(max_length=ANCESTORS_MAX)]
    """Ids of the preceding heads of this epoch, the latest first."""
    base: Annotated[list[Position], Meta(max_length=1)]
    """The latest of its predecessors that a partner had confirmed, if there is one."""
    made_s: Annotated[int, Meta(ge=0, le=2**34)]
    """The office's wall clock in Unix seconds, which is shown but decides nothing."""
    nonce: Natural
    """The office's nonce on the ledger, by which a partner sees that the copy is behind."""
    office_key: PublicKey
    root: Hash
    readers: Annotated[list[tuple[PublicKey, _Box]], Meta(max_length=2)]
    """The root's key in a sealed box for the office, and in another one for its deputy."""
    recovery_file: _Box
    """The office's key, encrypted with its recovery code; empty if it has no code."""

    @property
    def made(self) -> datetime:
        """The time at which the copy was made."""
        return datetime.fromtimestamp(self.made_s, UTC)

    def is_behind(self, office: Party) -> bool:
        """Return whether the ledger shows that the office has changed since this copy."""
        return self.office_key != office.public_key or self.nonce < office.nonce


class SignedHead(Wire, frozen=True):
    """A head with the signature of the key that it names."""

    head: Head
    signature: Annotated[bytes, Meta(min_length=64, max_length=64)]

    @property
    def position(self) -> Position:
        """The copy's place in the order of copies."""
        return Position(self.head.epoch, self.head.serial, sha256(encode(self.head))[:ID_BYTES])

    def is_valid(self, chain: bytes) -> bool:
        """Return whether the head is for this chain and is signed by the key that it names."""
        head = self.head
        return head.chain == chain and verify_signature(
            head.office_key, encode_for_signing(head), self.signature
        )

    def includes(self, other: Position) -> bool:
        """Return whether this copy is `other`, or is known to have been made from it."""
        distance, ancestors = self.head.serial - other.serial, self.head.ancestors
        if distance == 0:
            return self.position == other
        is_recent = 0 < distance <= len(ancestors)
        return other in self.head.base or (is_recent and ancestors[distance - 1] == other.id)

    def supersedes(self, other: Position) -> bool:
        """Return whether this copy may replace `other`.

        A higher number is not enough, because an office that was rolled back counts on from an
        old state. A holder that is too far behind to check the descent relies on the partner that
        has confirmed a later copy than its own.
        """
        if self.head.epoch != other.epoch:
            return self.head.epoch > other.epoch
        distance = self.head.serial - other.serial
        if distance > ANCESTORS_MAX and any(base.serial > other.serial for base in self.head.base):
            return True
        return distance > 0 and self.includes(other)


def encode_for_signing(head: Head) -> bytes:
    """Return the bytes that the office signs, which no transaction can have."""
    return _CONTEXT + encode(head)
