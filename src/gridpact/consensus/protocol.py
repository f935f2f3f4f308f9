"""What a protocol supplies beside its replica, so that one host runs them all.

`shape.py` says how a replica is driven. On real machines somebody must also know who leads, what
the records on the disk promise, which signatures would break a promise, and how a long log is made
short. A protocol answers in one `ConsensusProtocol`, which `engines.py` names.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Annotated, Any, Protocol

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.state_machine import Finality, Replica, Signer, Verifier

Position = Any
"""How far a replica has bound itself: a small frozen struct of the protocol, kept by the signer."""


Kept = Callable[[int], bytes]
"""Gives the first proof that a ledger keeps of a block at this height or later: see `Decide`."""


class Origin(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """Everything that a replica begins with; traces begin with it too."""

    kind: str
    """Name of the engine."""
    chain: bytes
    name: str
    one_way_ms: Annotated[int, Meta(ge=0)]
    """99th percentile of how long a message takes."""
    contacts: list[str]
    """Who may be or become a member."""
    seed: int
    """Of its chance."""
    stored: Any
    """What it has made durable before, in the protocol's own shape."""


@dataclass(frozen=True, slots=True)
class Leadership:
    """What a replica knows about who leads."""

    term: int
    """Rises with every change of leader, whatever the protocol calls it."""
    leader: str
    """Who takes transactions; empty: nobody known."""
    ready: bool
    """It leads itself and may propose: everything before is decided."""
    weights: tuple[tuple[str, int], ...] = ()
    """Of those who vote, by name."""


class View(Protocol):
    """What a host reads of one replica after each step."""

    def leadership(self) -> Leadership:
        """Who leads now."""

    def has_news(self) -> bool:
        """Whether the others wait to hear something that only a timer will make it say."""
        return False

    def hurried(self) -> str:
        """Return the timer to fire early, so that the others hear news; empty when they have."""
        return ""


class Promises(Protocol):
    """The rules of what may be signed. Pure, applied by the signer's own process.

    What was signed and what is durable are both positions; the signer never lets them go back.
    """

    none: Position
    """Of a replica that has promised nothing."""
    grammar: object
    """All messages, as a tagged union."""

    def passed(self, position: Position, records: Iterable[bytes]) -> Position:
        """Return where a replica is once these records are durable."""

    def place(self, position: Position) -> tuple[int, int]:
        """Return (term, how far) of a position, for people; of two logs the later has more."""

    def breaks(self, held: Position, signed: Position, to: Position) -> str:
        """Say which promise a log at `to` goes against; empty: none.

        Args:
            held: durable at the signer.
            signed: the same with what was signed since.
            to: what the host's log promises.
        """

    def lacks(self, held: Position, to: Position) -> bool:
        """Return whether a log that is read again misses what was confirmed to the others."""

    def joined(self, held: Position, to: Position) -> Position:
        """Return the position that keeps both promises; `to` may also be the earlier one."""

    def owed(self, log: Position, signed: Position) -> tuple[bytes, ...]:
        """Return the records that a log lacks to promise what was signed."""

    def said(self, signed: Position, message: Any, sender: str, receiver: str) -> Position | str:
        """Return the position after a message was signed, or why it must not be."""

    def weighs(self, message: Any) -> bool:
        """Whether somebody may come to lead, or something be decided, by this message.

        A replica that was restored from an older copy says nothing of the kind before it has
        caught up.
        """

    def confirmed(self, said: Any) -> int:
        """Return how far a message or a position confirms the log to the others; -1: not at all."""


class ConsensusProtocol(Protocol):
    """All that the host, the signer and the traces know of a protocol.

    One whose members take each other's word proves nothing, and leaves out `completed` and
    `proves`.
    """

    name: str
    """Of the engine."""
    family: str
    """Engine whose signer and log it shares; its own name where there is no other."""
    finality: Finality
    """What its decisions are worth."""
    promises: Promises
    stored: type[Any]
    """Of what a replica begins with."""

    def recover(self, first: Configuration, records: Sequence[bytes]) -> tuple[Any, Position]:
        """Return what a replica begins with after these records, and what they promise.

        Args:
            first: members of the chain's start.
            records: all that is durable, in order.
        """

    def replica(self, origin: Origin, signer: Signer, verifier: Verifier) -> Replica:
        """Make the replica that begins so."""

    def view(self, replica: Any) -> View:
        """Return what the host reads of a replica."""

    def shortened(self, first: Configuration, records: Sequence[bytes]) -> list[bytes]:
        """Return as few records as say the same to a replica, and promise no more."""

    def completed(self, height: int, kept: Kept) -> bytes:
        """Return the proof of a block so that it needs no other one; empty where one is missing.

        Args:
            height: of the block, which has a proof.
            kept: what the ledger has.
        """
        return kept(height)

    def proves(
        self,
        proof: bytes,
        subject: bytes,
        chain: bytes,
        members: Configuration,
        verifier: Verifier,
    ) -> bool:
        """Return whether this proof, from anybody, shows that a subject was decided.

        Args:
            proof: see `Decide`.
            subject: see `Judged`.
            members: who could decide.
        """
        return False

    def state_hash(self, replica: Any) -> bytes:
        """Return a hash of everything that a replica remembers."""
