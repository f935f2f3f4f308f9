"""The state that a PBFT replica's components share: view, log, votes and pending effects."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import msgspec

from gridpact.consensus.configuration import weights_of
from gridpact.consensus.frames import EVIDENCE_MAX, Framing
from gridpact.consensus.pbft.certificates import Checker, proof_bytes
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import Certificate, Commit, Prepare, PrePrepare, Proof
from gridpact.consensus.pbft.reconfiguration import MembershipHistory, is_own
from gridpact.consensus.pbft.records import (
    Base,
    Decided,
    Entered,
    PbftRecord,
    Stored,
    answer_of,
    record_bytes,
)
from gridpact.consensus.state_machine import (
    CancelTimer,
    Decide,
    Effect,
    Persist,
    Reason,
    Restore,
    Send,
    SetTimer,
    Suspect,
)

WINDOW = 16
"""Number of heights beyond the last commit for which messages are buffered."""
PATIENCE = "patience"
"""The view-change timer. It runs while a commit or a new view is outstanding."""
DOUBLINGS_MAX = 10


@dataclass(slots=True)
class Slot:
    """The message log of one height. Only each replica's latest view is retained."""

    proposals: dict[str, PrePrepare] = field(default_factory=dict)
    """Proposals by leader, so that no leader can displace another's block."""
    prepares: dict[str, tuple[Prepare | Commit, bytes]] = field(default_factory=dict)
    """Vote and signature of each replica. `commits` has the same layout."""
    commits: dict[str, tuple[Prepare | Commit, bytes]] = field(default_factory=dict)


class State:
    """The shared state of a replica.

    Args:
        name: Name of the replica.
        stored: State recovered from the WAL.
        members: The protocol's membership class.
        contacts: All replicas, including learners.
        patience_ms: The initial view-change timeout.
        framing: Encodes and decodes its frames.
    """

    def __init__(
        self,
        name: str,
        stored: Stored,
        members: type[Members],
        contacts: Iterable[str],
        patience_ms: int,
        framing: Framing[Any],
    ) -> None:
        self.name, self.framing, self.patience_ms = name, framing, patience_ms
        first = weights_of(stored.members.voters)
        self.history = MembershipHistory(members(first), stored.changes)
        self.period = self.history.after(stored.height)
        """The membership that commits the next height."""
        self._connected = set(contacts)
        """The replicas that the host can reach."""
        self._update_contacts()
        framing.use_keys(self.period.keys)
        self.checker = Checker(self.history, framing.chain, framing.first_keys)
        self.view, self.entered = stored.view, stored.entered
        """`entered` records how the view started, and is None during a view change."""
        self.accepted, self.locked = stored.accepted, stored.locked
        """This replica's vote and prepared certificate for the next height."""
        self.prepared = stored.prepared
        """The vote that led to `locked`. Its block is retained even after a vote for another."""
        self.base, self.decided = stored.base, list(stored.decided)
        self.height = stored.height
        self.slots: dict[int, Slot] = {}
        self.filled = self.height
        """Height of the last application block committed, or the height at startup."""
        self.complaints: set[str] = set()
        """Replicas that have reported overdue transactions since `filled`."""
        self.changes = 0
        """Number of view changes since `filled`. Each one doubles the timeout."""
        self.waits = False
        """Whether the `PATIENCE` timer is running."""
        self.now_ms = 0
        """The host's clock at the last step."""
        self.effects: list[Effect] = []
        self._token = 0
        self._delivered_change_height = 0
        """Height of the last membership change that was delivered inside a proof."""
        self._adopt_membership()

    # Queries

    @property
    def leader(self) -> str:
        """The leader of the current view; empty during a view change."""
        return self.members.leader(self.view, self.height + 1) if self.entered else ""

    @property
    def members(self) -> Members:
        """The members that commit the next height."""
        return self.period.members

    @property
    def tip(self) -> Certificate | None:
        """The certificate of the last commit."""
        if self.decided:
            return self.decided[-1].certificate
        return self.base.certificate if self.base else None

    @property
    def next_slot(self) -> Slot:
        """The message log of the next height."""
        return self.slots.setdefault(self.height + 1, Slot())

    @property
    def votes(self) -> bool:
        """Whether this replica is a voter rather than a learner."""
        return self.name in self.members.weights

    def meet(self, peer: str) -> None:
        """Add a replica to the recipients of broadcasts."""
        self._connected.add(peer)
        self._update_contacts()

    def part(self, peer: str) -> None:
        """Stop broadcasting to a replica, but not before it has ceased to be a voter."""
        self._connected.discard(peer)
        self._update_contacts()

    def _update_contacts(self) -> None:
        self.contacts = frozenset((*self._connected, *self.members.names))
        self.peers = sorted(self.contacts - {self.name})

    def has_voted(self) -> bool:
        """Return whether this replica has voted at the next height in the current view."""
        return self.accepted is not None and self.accepted.view == self.view

    def is_still_signed(self, name: str, message: msgspec.Struct, signature: bytes) -> bool:
        """Return whether a message that was verified on arrival has the key now in force."""
        has_first_key = name not in self.period.keys
        return has_first_key or self.framing.vouches(name, self.name, message, signature)

    def view_of(self, height: int) -> int:
        """Return the view in which a height committed; the checkpoint's view if it is compacted."""
        if self.decided and height >= self.decided[0].height:
            return self.decided[height - self.decided[0].height].view
        return self.base.view if self.base else 0

    # Effects

    def persist(self, record: PbftRecord) -> None:
        """Make a record durable before all later effects."""
        self._token += 1
        self.effects.append(Persist((record_bytes(record),), self._token))

    def send(self, peer: str, message: msgspec.Struct) -> None:
        """Send a message to one replica."""
        self.effects.append(Send(peer, self.framing.seal(message, peer)))

    def send_all(self, message: msgspec.Struct) -> None:
        """Broadcast a message to all other replicas, including learners."""
        for peer in self.peers:
            self.send(peer, message)

    def send_voters(self, message: msgspec.Struct) -> None:
        """Broadcast a message to the other voters, unless this replica is a learner."""
        if self.votes:
            for peer in self.members.names:
                if peer != self.name:
                    self.send(peer, message)

    def suspect(self, peer: str, data: bytes) -> None:
        """Report a message that no correct replica can have sent."""
        self.effects.append(Suspect(peer, Reason.CONTRADICTION, data[:EVIDENCE_MAX]))

    def start_timer(self) -> None:
        """Start the view-change timer, with exponential backoff, unless it is running."""
        if not self.waits:
            self.waits = True
            delay_ms = self.patience_ms << min(self.changes, DOUBLINGS_MAX)
            self.effects.append(SetTimer(PATIENCE, delay_ms))

    def cancel_timer(self) -> None:
        """Cancel the view-change timer."""
        if self.waits:
            self.waits = False
            self.effects.append(CancelTimer(PATIENCE))

    def decide(self, payload: bytes, certificate: Certificate) -> None:
        """Commit the block at the next height, given a verified commit certificate."""
        decided = Decided(certificate.view, certificate.height, payload, certificate)
        accepted = self.accepted
        is_written = (
            accepted is not None
            and accepted.digest == certificate.digest
            and bool(accepted.subject)
        )
        # The commit is durable before the host executes the block.
        self.persist(msgspec.structs.replace(decided, payload=b"") if is_written else decided)
        self.decided.append(decided)
        self.history.add(answer_of(decided))
        self.deliver(decided)
        self._begin_after(decided.height, is_empty=is_own(payload))

    def deliver(self, decided: Decided) -> None:
        """Deliver a committed block to the host, unless it is an internal block.

        The first proof after a start or a state transfer is self-contained. Later proofs omit the
        membership changes that were already delivered.
        """
        if is_own(decided.payload):
            return
        changes = [
            change
            for change in self.history.new_members
            if self._delivered_change_height < change.height < decided.height
        ]
        if changes:
            self._delivered_change_height = changes[-1].height
        proof = proof_bytes(Proof(decided.certificate, changes))
        effect = Decide(decided.height, decided.payload, self.members.finality, proof)
        self.effects.append(effect)

    def take_base(self, base: Base) -> None:
        """Replace the log prefix with a stable checkpoint."""
        self.base = base
        self.decided = [block for block in self.decided if block.height > base.height]
        self.persist(base)
        if base.height > self.height:
            self._delivered_change_height = 0
            self.effects.append(Restore(base.height, base.data))
            self._begin_after(base.height, is_empty=False)

    def _begin_after(self, height: int, *, is_empty: bool) -> None:
        self.height = height
        self.accepted = self.prepared = self.locked = None
        self._adopt_membership()
        for old in [slot_height for slot_height in self.slots if slot_height <= height]:
            del self.slots[old]
        # ours: internal blocks are not progress. Otherwise a leader could censor all transactions
        # and keep its view by committing empty blocks.
        if not is_empty:
            self.filled, self.changes = height, 0
            self.complaints.clear()
        if not self.members.has_honest(self.complaints):
            self.cancel_timer()
        if self.entered is None:
            self.start_timer()  # a commit does not end a view change that is in progress

    def _adopt_membership(self) -> None:
        """Adopt the next height's membership, and enter its first view unless already past it."""
        period = self.history.after(self.height)
        if period is not self.period:
            if period.keys != self.period.keys:
                self.framing.use_keys(period.keys)
            self.period = period
            self._update_contacts()
        if period.first_view > self.view:
            self.view, self.changes = period.first_view, 0
            self.entered = Entered(self.view, period.height, b"", b"")
