"""The events, effects and replica interface that all protocols share.

A replica is a pure state machine, `step(event, now_ms) -> list[Effect]`. The host executes the
effects in list order and finishes each before the next, so an effect that follows a `Persist`
happens only once those records are durable. The simulator and the real node drive the same objects.
"""

from enum import Enum
from typing import Protocol, runtime_checkable

import msgspec

Keys = tuple[tuple[str, bytes], ...]
"""Pairs of (member, public key), sorted by name."""

# Events. Events and effects are tagged because hosts write them to traces.


class Received(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """Untrusted bytes arrived on a peer's connection."""

    peer: str
    data: bytes


class TimerFired(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """A timer expired."""

    timer: str


class Persisted(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """The records of a `Persist` are durable."""

    token: int


class Propose(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """A client request to commit a payload. The response is a `Decide` with it, or `Refused`."""

    token: int
    """Request ID, chosen by the host and echoed in the response."""
    payload: bytes


class ReadRequest(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """A client request for a linearizable read. The response is `ReadReady` or `Refused`."""

    token: int


class TransferLeadership(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """The host requests a leadership transfer to `target`."""

    target: str


class Reconfigure(
    msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True, omit_defaults=True
):
    """The application requests new voting weights, which the leader then proposes.

    A protocol that selects a committee takes them as the seats from which it selects.
    """

    token: int
    weights: tuple[tuple[str, int], ...]
    """Pairs of (member, weight), sorted by name."""
    keys: Keys = ()
    """Keys of the members that the genesis does not name, for the current voters to certify."""
    rotated: Keys = ()
    """Current keys of all validators that have replaced their first key."""


class Overdue(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """Transactions or reads have been pending on this replica for a while without progress."""


class Judged(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True, omit_defaults=True):
    """The application's validation result for a proposal, in response to `Judge`."""

    token: int
    subject: bytes
    """The application's ID of the proposal; with it, a commit proof needs no payload.

    Empty if the proposal is invalid; no correct replica votes for it then.
    """
    accuracy: tuple[tuple[str, int], ...] = ()
    """Pairs of (validator, accuracy of its carbon results in permille) after all earlier blocks.

    Sorted by name, and set only in response to a `Judge` without a payload.
    """


class Met(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """The host has connected to a new replica, which starts as a learner and may become a voter."""

    peer: str


class Parted(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """The host has permanently disconnected a replica, which stays a known peer while it votes."""

    peer: str


class Seated(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """The ledger names the validators. They get blocks, and only `Reconfigure` gives them votes."""

    peers: tuple[str, ...]
    """The other validators, including those that are joining or leaving."""


class Compact(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """The host has taken a snapshot of the committed state up to a height."""

    height: int
    data: bytes


# Effects


class Persist(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """Make records durable, in this order, before executing any later effect."""

    records: tuple[bytes, ...]
    token: int


class Send(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """Send bytes to a peer. They may be lost, delayed or duplicated."""

    peer: str
    data: bytes


class SetTimer(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """Start or restart a timer."""

    timer: str
    delay_ms: int


class CancelTimer(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """Stop a timer if it is running."""

    timer: str


class Finality(Enum):
    """The kinds of finality that a commit can have. Settlement never treats one as another."""

    CRASH = "crash"
    """Final if faults stay within the tolerated weight and are all crashes."""
    BYZANTINE = "byzantine"
    """Final, with a proof, if arbitrary faults stay within the tolerated weight."""
    SYNCHRONOUS = "synchronous"
    """Final if message delays between correct replicas stay within a stated bound."""
    PROBABILISTIC = "probabilistic"
    """Less likely to be reverted with every later commit."""


class Decide(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """A payload is committed at this height.

    Heights increase. Skipped heights belong to the protocol's internal entries.
    """

    height: int
    payload: bytes
    finality: Finality
    proof: bytes = b""
    """Commit proof in the protocol's own format; empty if the members trust each other."""
    acknowledged: tuple[str, ...] = ()
    """Followers whose acknowledgements formed the commit quorum, sorted by name.

    Empty except on the leader, and in protocols that do not track acknowledgements.
    """


class Judge(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """Ask the application to validate a proposal and the voter set that will commit it.

    The response comes only after all earlier blocks have been executed locally, which may take a
    while; there is no "not yet" response. An obsolete request is dropped.
    """

    token: int
    payload: bytes
    """The proposal; empty if only the voter set is to be validated."""
    weights: tuple[tuple[str, int], ...] = ()
    """Pairs of (member, weight) as in `Reconfigure`; empty if they never change."""
    keys: Keys = ()
    """The keys that a change of the voter set certifies; see `Reconfigure`."""
    rotated: Keys = ()
    """The replaced keys that the change certifies, or with which the block would be committed."""


class Restore(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """Replace the application state with a snapshot taken at this height."""

    height: int
    data: bytes


class ReadReady(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """The read is linearizable once the state is applied up to this height."""

    token: int
    height: int


class Refused(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """This replica cannot serve the request now."""

    token: int
    leader: str
    """Leader hint for a retry; empty if unknown."""


class Reason(Enum):
    """Why a peer is suspected."""

    OVERSIZED = "oversized"
    MALFORMED = "malformed"
    FOREIGN_CHAIN = "foreign chain"
    FORGED = "forged"
    """The signature is not the stated sender's, or the sender is not the peer."""
    UNKNOWN_SENDER = "unknown sender"
    FUTURE_TERM = "future term"
    """The term is further ahead than that of any correct replica can be."""
    CONTRADICTION = "contradiction"
    """No correct replica can have sent the message."""


class Suspect(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """A peer violated the protocol. Its message was dropped and the state is unchanged."""

    peer: str
    reason: Reason
    evidence: bytes
    """The offending bytes, truncated to `EVIDENCE_MAX`."""


class Late(msgspec.Struct, frozen=True, array_like=True, gc=False, tag=True):
    """A message exceeded the synchrony bound. With a Byzantine replica, a fork is possible."""

    peer: str
    took_ms: int
    """Time between this replica's message and the peer's late response."""
    bound_ms: int


Event = (
    Received
    | TimerFired
    | Persisted
    | Propose
    | ReadRequest
    | TransferLeadership
    | Reconfigure
    | Compact
    | Overdue
    | Judged
    | Met
    | Parted
    | Seated
)
Effect = (
    Persist
    | Send
    | SetTimer
    | CancelTimer
    | Decide
    | Restore
    | ReadReady
    | Refused
    | Suspect
    | Judge
    | Late
)


class Replica(Protocol):
    """A protocol instance that a host drives with events."""

    @property
    def leader(self) -> str:
        """Name of the leader that this replica follows; empty while it knows none."""

    @property
    def term(self) -> int:
        """Term or view number, which increases with every leader change."""

    def start(self, now_ms: int) -> list[Effect]:
        """Start from the recovered state. Call this once, before `step`."""

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Process one event and return its effects.

        Invalid peer input never raises; it is dropped and reported with a `Suspect`.

        Args:
            event: The event to process.
            now_ms: The host's clock. It may jump, and only timeouts depend on it.
        """


class Signer(Protocol):
    """Signs a replica's messages: with keyed hashes in the simulator, Ed25519 in the node."""

    def sign(self, data: bytes) -> bytes:
        """Return a signature over the data."""


@runtime_checkable
class RotatingSigner(Signer, Protocol):
    """A signer with several keys, of which the replica selects the one in force."""

    def use_key(self, key: bytes | None) -> None:
        """Sign with a certified public key from now on, or on None with the replica's first key."""


class Verifier(Protocol):
    """Verifies the signatures of replicas."""

    def verify(self, sender: str, data: bytes, signature: bytes) -> bool:
        """Return whether `sender` signed the data."""

    def verify_key(self, key: bytes, data: bytes, signature: bytes) -> bool:
        """Return whether the holder of a public key signed the data.

        This is called only for keys that a membership change has certified.
        """
