"""The interfaces that let one host run every consensus protocol.

`state_machine.py` defines how a replica is driven. A real deployment must also find the leader,
recover from the write-ahead log (WAL), prevent double signing and compact the WAL. Each protocol
provides these through one `ConsensusProtocol`, which is registered in `engines.py`.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import Annotated, Any, Protocol

import msgspec
from msgspec import Meta

from gridpact.consensus.configuration import Configuration
from gridpact.consensus.state_machine import Finality, Keys, Replica, Signer, Verifier

Position = Any
"""A replica's sign state: a small, frozen, protocol-specific struct that the signer stores."""


Kept = Callable[[int], bytes]
"""Function that returns the ledger's first commit proof at or above a height; see `Decide`."""


class Origin(msgspec.Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """The initial inputs of a replica, which are also the header of a trace."""

    kind: str
    """Name of the engine."""
    chain: bytes
    name: str
    one_way_ms: Annotated[int, Meta(ge=0)]
    """One-way message delay at the 99th percentile."""
    contacts: list[str]
    """Names of all current and potential members."""
    seed: int
    """Seed of the replica's random number generator."""
    stored: Any
    """State recovered from the WAL, in the protocol's own type."""


@dataclass(frozen=True, slots=True)
class Leadership:
    """A replica's knowledge of the current leader."""

    term: int
    """Term, view or round number. It increases with every leader change."""
    leader: str
    """Name of the replica that accepts transactions; empty if unknown."""
    ready: bool
    """Whether this replica leads and may propose, because all earlier proposals are committed."""
    weights: tuple[tuple[str, int], ...] = ()
    """Name and weight of each voter, sorted by name."""
    rotated: Keys = ()
    """The keys in force of the validators that have replaced their first key."""
    bans: tuple[tuple[str, int], ...] = ()
    """Each voter that may not propose, with the number of proposer elections that it misses."""
    reserve: tuple[str, ...] = ()
    """Validators without a vote that the protocol may select for its committee."""
    outgoing: tuple[str, ...] = ()
    """Former voters that are needed until their removal is committed."""

    @property
    def seats(self) -> tuple[tuple[str, int], ...]:
        """The weights of the last `Reconfigure`: those of the voters, and 1 for the reserve."""
        return tuple(sorted((*self.weights, *((name, 1) for name in self.reserve))))

    @property
    def participants(self) -> set[str]:
        """The validators whose votes the protocol may need, so they must stay connected."""
        return {*dict(self.weights), *self.reserve, *self.outgoing}


class View(Protocol):
    """The replica status that the host reads after each step."""

    def leadership(self) -> Leadership:
        """Return the current leader, term and voting weights."""

    def has_news(self) -> bool:
        """Return whether an update, such as a new commit index, is waiting to be sent to peers."""
        return False

    def hurried(self) -> str:
        """Return the timer that sends a pending update, for the host to fire early; "" if none."""
        return ""

    def is_heartbeat(self, data: bytes) -> bool:
        """Return whether a frame is a leader's heartbeat. Its signature is not verified."""
        return False

    def snapshot(self) -> bytes:
        """Return the data of the `Compact` with which the log begins, or b"" if there is none."""
        return b""


class Promises(Protocol):
    """Double-sign protection: pure rules that the signer applies in its own process.

    The signer tracks a position for signed messages and one for durable records. Neither may
    regress.
    """

    none: Position
    """Position of a replica that has signed nothing."""
    grammar: object
    """Tagged union of all message types."""

    def passed(self, position: Position, records: Iterable[bytes]) -> Position:
        """Return the sign state once these WAL records are durable."""

    def place(self, position: Position) -> tuple[int, int]:
        """Return (term, log progress) of a sign state for display. A later log compares greater."""

    def breaks(self, held: Position, signed: Position, to: Position) -> str:
        """Describe how the host's WAL conflicts with the sign state; return "" if it does not.

        Args:
            held: The signer's durable position.
            signed: That position, advanced by the messages signed since.
            to: The position of the host's WAL.
        """

    def lacks(self, held: Position, to: Position) -> bool:
        """Return whether a recovered WAL lacks entries that were acknowledged to peers."""

    def joined(self, held: Position, to: Position) -> Position:
        """Merge two sign states, keeping the restrictions of both. `to` may be the older one."""

    def owed(self, log: Position, signed: Position) -> tuple[bytes, ...]:
        """Return the WAL records that are missing for messages that were already signed."""

    def said(self, signed: Position, message: Any, sender: str, receiver: str) -> Position | str:
        """Return the sign state after signing a message, or the reason to refuse signing it."""

    def weighs(self, message: Any) -> bool:
        """Return whether this message can contribute to an election or a commit.

        A replica restored from an old backup must send no such message until it has caught up.
        """

    def confirmed(self, source: Any) -> int:
        """Return the log index that a message or sign state acknowledges, or -1 if none."""


class ConsensusProtocol(Protocol):
    """A consensus protocol as seen by the host, the signer and trace replay.

    A protocol whose members trust each other has no commit proofs and does not override `completed`
    and `proves`.
    """

    name: str
    """Name of the engine."""
    family: str
    """Name of the engine whose sign state and WAL format it shares; otherwise its own name."""
    finality: Finality
    """Finality guarantee of its commits."""
    promises: Promises
    stored: type[Any]
    """Type of the recovered state."""

    def recover(self, first: Configuration, records: Sequence[bytes]) -> tuple[Any, Position]:
        """Return the replica state and the sign state recovered from a WAL.

        Args:
            first: The genesis configuration.
            records: All durable records, in order.
        """

    def replica(self, origin: Origin, signer: Signer, verifier: Verifier) -> Replica:
        """Create a replica from its initial inputs."""

    def view(self, replica: Any) -> View:
        """Return the host's view of a replica."""

    def shortened(self, first: Configuration, records: Sequence[bytes]) -> list[bytes]:
        """Compact a WAL, preserving the recovered state and never advancing the sign state."""

    def completed(self, height: int, kept: Kept) -> bytes:
        """Return a self-contained commit proof of a block, or b"" if a needed proof is missing.

        Args:
            height: Height of a block that has a proof.
            kept: Looks up proofs in the ledger.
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
        """Return whether an untrusted proof shows that the block with ID `subject` was committed.

        Args:
            proof: See `Decide`.
            subject: See `Judged`.
            members: The voters that were entitled to commit it.
        """
        return False

    def state_hash(self, replica: Any) -> bytes:
        """Return a hash of the replica's state, for comparing a replay with its trace."""
