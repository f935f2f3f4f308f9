"""What the parts of a replica share: where it is, what waits, and the effects of a step."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any

import msgspec

from gridpact.consensus.configuration import weights_of
from gridpact.consensus.frames import EVIDENCE_MAX, Framing
from gridpact.consensus.pbft.certificates import Checker, proof_bytes
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.messages import Certificate, Commit, Prepare, PrePrepare, Proof
from gridpact.consensus.pbft.reconfiguration import Succession, is_own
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
"""Heights after the last decision whose messages are kept; later ones are dropped."""
PATIENCE = "patience"
"""Runs while a decision is missing, or a view that was left for."""
DOUBLINGS_MAX = 10


@dataclass(slots=True)
class Slot:
    """What was said about one height; of each replica the latest view counts."""

    proposals: dict[str, PrePrepare] = field(default_factory=dict)
    """By leader, so that none can displace the block of another."""
    prepares: dict[str, tuple[Prepare | Commit, bytes]] = field(default_factory=dict)
    """Vote and signature, by replica; also in `commits`."""
    commits: dict[str, tuple[Prepare | Commit, bytes]] = field(default_factory=dict)


class State:
    """One replica between two steps.

    Args:
        name: of the replica.
        stored: what it has made durable before.
        members: who decides, with their weights, as the protocol counts them.
        contacts: all replicas, also those that do not vote.
        patience_ms: how long a decision may take.
        framing: writes and reads its frames.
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
        self.first = tuple(first)
        """Validators of the chain's start."""
        self.succession = Succession(members(first), stored.changes)
        self.office = self.succession.after(stored.height)
        """Who decides the next height, and since when."""
        self.contacts = frozenset((*contacts, *self.members.names))
        self.peers = sorted(self.contacts - {name})
        self.checker = Checker(self.succession, framing.vouches)
        self.view, self.entered = stored.view, stored.entered
        """`entered`: how the view began; None while it has not."""
        self.accepted, self.locked = stored.accepted, stored.locked
        """Of the next height: the own vote, and what a quorum has prepared."""
        self.prepared = stored.prepared
        """The vote that `locked` followed: its block must stay, whatever is voted for later."""
        self.base, self.decided = stored.base, list(stored.decided)
        self.height = stored.height
        self.slots: dict[int, Slot] = {}
        self.filled = self.height
        """Of the last decision with anything in it, that was made since the start."""
        self.complaints: set[str] = set()
        """Who has said since then that transactions wait."""
        self.changes = 0
        """Views left since then: each next one gets twice the time."""
        self.waits = False
        """Whether `PATIENCE` runs."""
        self.now_ms = 0
        """The host's clock at the last step."""
        self.effects: list[Effect] = []
        self._token = 0
        self._shown = 0
        """Height of the last change of the members that was handed out with a proof."""
        self._take_office()

    # What it knows

    @property
    def leader(self) -> str:
        """Who leads the view; empty while it has not begun here."""
        return self.members.leader(self.view, self.height + 1) if self.entered else ""

    @property
    def members(self) -> Members:
        """Those who decide the next height."""
        return self.office.members

    @property
    def tip(self) -> Certificate | None:
        """The proof of the last decision."""
        if self.decided:
            return self.decided[-1].certificate
        return self.base.certificate if self.base else None

    @property
    def next_slot(self) -> Slot:
        """What was said about the next height."""
        return self.slots.setdefault(self.height + 1, Slot())

    @property
    def votes(self) -> bool:
        """Whether this replica is one of those who decide; the others follow."""
        return self.name in self.members.weights

    def meet(self, peer: str) -> None:
        """Tell one more replica what is decided."""
        if peer != self.name:
            self.contacts |= {peer}
            self.peers = sorted(self.contacts - {self.name})

    def has_voted(self) -> bool:
        """Return whether it stands by a block of this view at the next height."""
        return self.accepted is not None and self.accepted.view == self.view

    def view_of(self, height: int) -> int:
        """Return the view in which a height was decided; that of the base where it is forgotten."""
        if self.decided and height >= self.decided[0].height:
            return self.decided[height - self.decided[0].height].view
        return self.base.view if self.base else 0

    # What it does

    def persist(self, record: PbftRecord) -> None:
        """Make a record durable before whatever follows."""
        self._token += 1
        self.effects.append(Persist((record_bytes(record),), self._token))

    def send(self, peer: str, message: msgspec.Struct) -> None:
        """Tell one replica."""
        self.effects.append(Send(peer, self.framing.seal(message, peer)))

    def send_all(self, message: msgspec.Struct) -> None:
        """Tell all others."""
        for peer in self.peers:
            self.send(peer, message)

    def send_voters(self, message: msgspec.Struct) -> None:
        """Tell the others who decide, if this replica does."""
        if self.votes:
            for peer in self.members.names:
                if peer != self.name:
                    self.send(peer, message)

    def suspect(self, peer: str, data: bytes) -> None:
        """Report what no replica that follows the protocol can have sent."""
        self.effects.append(Suspect(peer, Reason.CONTRADICTION, data[:EVIDENCE_MAX]))

    def wait(self) -> None:
        """Leave the view unless there is a decision in time."""
        if not self.waits:
            self.waits = True
            delay_ms = self.patience_ms << min(self.changes, DOUBLINGS_MAX)
            self.effects.append(SetTimer(PATIENCE, delay_ms))

    def wait_no_more(self) -> None:
        """Count the time anew from the next thing that is missing."""
        if self.waits:
            self.waits = False
            self.effects.append(CancelTimer(PATIENCE))

    def decide(self, payload: bytes, certificate: Certificate) -> None:
        """Take the decision at the next height, whoever has shown it."""
        decided = Decided(certificate.view, certificate.height, payload, certificate)
        own = self.accepted
        is_written = own is not None and own.digest == certificate.digest and bool(own.subject)
        self.persist(msgspec.structs.replace(decided, payload=b"") if is_written else decided)
        self.decided.append(decided)
        self.succession.add(answer_of(decided))
        self.hand_out(decided)
        self._begin_after(decided.height, is_empty=is_own(payload))

    def hand_out(self, decided: Decided) -> None:
        """Give the host a decision, unless it is of the protocol's own.

        The first after a start, or after a summary, is proved by itself; later ones without the
        changes of the members that were handed out before.
        """
        if is_own(decided.payload):
            return
        changes = [
            one for one in self.succession.new_members if self._shown < one.height < decided.height
        ]
        if changes:
            self._shown = changes[-1].height
        proof = proof_bytes(Proof(decided.certificate, changes))
        effect = Decide(decided.height, decided.payload, self.members.finality, proof)
        self.effects.append(effect)

    def take_base(self, base: Base) -> None:
        """Let a summary take the place of what led to it."""
        self.base = base
        self.decided = [held for held in self.decided if held.height > base.height]
        self.persist(base)
        if base.height > self.height:
            self._shown = 0
            self.effects.append(Restore(base.height, base.data))
            self._begin_after(base.height, is_empty=False)

    def _begin_after(self, height: int, *, is_empty: bool) -> None:
        self.height = height
        self.accepted = self.prepared = self.locked = None
        self._take_office()
        for old in [held for held in self.slots if held <= height]:
            del self.slots[old]
        # ours: a leader that decides nothing but empty blocks while others wait does not lead
        if not is_empty:
            self.filled, self.changes = height, 0
            self.complaints.clear()
        if not self.members.has_honest(self.complaints):
            self.wait_no_more()
        if self.entered is None:
            self.wait()  # for the view that was left for, whatever is decided meanwhile

    def _take_office(self) -> None:
        """Go on in the views of those who decide the next height."""
        self.office = office = self.succession.after(self.height)
        if office.first_view > self.view:
            self.view, self.changes = office.first_view, 0
            self.entered = Entered(self.view, office.height, b"", b"")
