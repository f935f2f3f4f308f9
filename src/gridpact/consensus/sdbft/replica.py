"""An SDBFT delegate in the `paper` profile. `PROTOCOL.md` has its transitions and known gaps.

This is our reading of [AEPS22], sections 2.2 and 3.3. Additions are marked `ours:`.
"""

from collections.abc import Callable
from hashlib import sha256
from typing import Any

from gridpact.consensus.frames import EVIDENCE_MAX, PAYLOAD_MAX, Framing, signature_of
from gridpact.consensus.quorum import majority
from gridpact.consensus.sdbft.certificates import Enough, certificate_bytes, is_approved
from gridpact.consensus.sdbft.messages import (
    Answer,
    Approval,
    LeaderChange,
    Proposal,
    Publication,
    Question,
    SdbftMessage,
    Summary,
)
from gridpact.consensus.sdbft.records import (
    Approved,
    Base,
    Decided,
    SdbftRecord,
    Stored,
    record_bytes,
)
from gridpact.consensus.state_machine import (
    CancelTimer,
    Compact,
    Decide,
    Effect,
    Event,
    Finality,
    Judge,
    Judged,
    Overdue,
    Persist,
    Persisted,
    Propose,
    ReadReady,
    ReadRequest,
    Reason,
    Received,
    Reconfigure,
    Refused,
    Restore,
    Send,
    SetTimer,
    Suspect,
    TimerFired,
)
from gridpact.consensus.votes import Signatures

PATIENCE = "patience"
"""The leader-change timer. It runs while a commit is outstanding."""
DOUBLINGS_MAX = 6
CATCH_UP = "catch-up"
"""The catch-up timer. It runs from startup until the next block is published."""
CATCH_UP_MS = 500
CATCH_UP_DOUBLINGS_MAX = 10


class SdbftReplica:
    """A delegate. All delegates have equal weight.

    Args:
        name: Name of this delegate.
        stored: State recovered from the WAL.
        patience_ms: Time allowed for a turn, including execution.
        framing: Encodes and decodes its frames.
    """

    enough: Enough = staticmethod(majority)
    """The quorum rule. Derived protocols may override it."""

    def __init__(
        self, name: str, stored: Stored, patience_ms: int, framing: Framing[SdbftMessage]
    ) -> None:
        self.name, self._patience_ms, self._framing = name, patience_ms, framing
        self.configuration = stored.delegates
        self.delegates = [voter.name for voter in self.configuration.voters]
        self.peers = [peer for peer in self.delegates if peer != name]
        self.base, self.decided = stored.base, list(stored.decided)
        """`decided` holds the committed blocks after the snapshot, in order."""
        self.approved = stored.approved
        last = self.decided[-1] if self.decided else self.base
        self.height = last.height
        """The last committed height."""
        self.turn = last.turn + 1 if self.height else 0
        # ours: only the digest of the approved block survives a restart, so skip that turn.
        if self.approved is not None:
            self.turn = max(self.turn, self.approved.turn + 1)
        self.proposal = b""
        """The payload proposed in this turn; empty until it is known."""
        self._validation_token = 0
        """Token of the pending validation request; 0 if there is none."""
        self._approval: Approval | None = None
        """This delegate's approval in the current turn."""
        self._approvals: dict[str, bytes] = {}
        """Signatures collected by the leader."""
        self._pending_approval = (0, b"")
        """Persist token and signature of the leader's own approval, until it is durable."""
        self._waits = False
        """Whether the `PATIENCE` timer is running."""
        self._change_requests: dict[str, int] = {}
        """The latest turn that each delegate has asked to leave since the last commit."""
        self._stragglers: set[str] = set()
        """Peers that have asked to leave an earlier turn since this one began."""
        self._changes = 0
        """Number of leader changes since the last commit.

        Ours: each one doubles the timeout, so that a block that is slow everywhere still commits.
        """
        self._excused = -1
        """The last turn whose timeout was extended for local validation."""
        self._ahead = (0, "")
        """The highest height that a peer mentioned ahead of the next one, and that peer."""
        self._tries = 0
        """Backoff exponent of the `CATCH_UP` timer."""
        self._token = self._asked = 0
        self._effects: list[Effect] = []
        self._receivers: dict[type, Callable[[str, Any, bytes], None]] = {
            Proposal: self._on_proposal,
            Approval: self._on_approval,
            Publication: self._on_publication,
            LeaderChange: self._on_leader_change,
            Question: self._on_question,
            Answer: self._on_answer,
            Summary: self._on_summary,
        }

    @property
    def leader(self) -> str:
        """The leader of the current turn, in round-robin order: k = (k_current + 1) mod (K + 1)."""
        return self._leader_of(self.turn)

    def _leader_of(self, turn: int) -> str:
        return self.delegates[turn % len(self.delegates)]

    @property
    def may_propose(self) -> bool:
        """Whether this delegate leads and has not yet proposed in this turn."""
        return self.leader == self.name and self._is_free

    @property
    def _is_free(self) -> bool:
        """Whether this delegate has neither seen nor approved a block in this turn."""
        return not self.proposal and (self.approved is None or self.approved.turn < self.turn)

    @property
    def term(self) -> int:
        """The current turn."""
        return self.turn

    # Events

    def start(self, now_ms: int) -> list[Effect]:
        """Replay the committed blocks to the host, and request missing ones."""
        if self.base.height:
            self._effects.append(Restore(self.base.height, self.base.data))
        for block in self.decided:
            self._deliver(block)
        self._ask_all()
        return self._finish()

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """Process one event and return its effects."""
        match event:
            case Received(peer, data):
                self._receive(peer, data)
            case Propose(token, payload):
                self._on_propose(token, payload)
            case Judged(token, subject):
                self._on_judged(token, subject)
            case Persisted(token):
                self._on_persisted(token)
            case ReadRequest(token):
                self._on_read(token)
            case Overdue():
                self._wait()
            case TimerFired(timer) if timer == PATIENCE:
                self._on_timer()
            case TimerFired(timer) if timer == CATCH_UP:
                self._ask_all()
            case Reconfigure(token):
                self._effects.append(Refused(token, ""))
            case Compact(height, data):
                self._on_compact(height, data)
        return self._finish()

    def _finish(self) -> list[Effect]:
        effects, self._effects = self._effects, []
        return effects

    def _persist(self, record: SdbftRecord) -> int:
        self._token += 1
        self._effects.append(Persist((record_bytes(record),), self._token))
        return self._token

    def _send(self, peer: str, message: SdbftMessage) -> None:
        self._effects.append(Send(peer, self._framing.seal(message, peer)))

    def _send_all(self, message: SdbftMessage) -> None:
        for peer in self.peers:
            self._send(peer, message)

    def _wait(self) -> None:
        """Start the leader-change timer, with exponential backoff, unless it is running."""
        if not self._waits:
            self._waits = True
            delay_ms = self._patience_ms << min(self._changes, DOUBLINGS_MAX)
            self._effects.append(SetTimer(PATIENCE, delay_ms))

    def _on_timer(self) -> None:
        """Request a leader change because no block was committed in time. Source: step 5.

        Ours: the timeout is extended while the local application is still validating. That happens
        once per turn, because validating a block whose predecessors never arrive would never
        finish.
        """
        self._waits = False
        if self._validation_token and self._excused < self.turn:
            self._excused = self.turn
            self._wait()
        else:
            self._request_leader_change()

    # Normal case

    def _on_propose(self, token: int, payload: bytes) -> None:
        """Validate a payload before sending it to all delegates. Source: step 2."""
        if self.may_propose and 0 < len(payload) <= PAYLOAD_MAX:
            self._validate(payload)
        else:
            self._effects.append(Refused(token, self.leader))

    def _validate(self, payload: bytes) -> None:
        """Ask the application to validate a proposal. Source: step 3."""
        self._asked += 1
        self.proposal, self._validation_token = payload, self._asked
        self._effects.append(Judge(self._validation_token, payload))
        self._wait()

    def _on_judged(self, token: int, subject: bytes) -> None:
        """Approve a valid block (step 3), or call for the next leader (step 5)."""
        if token != self._validation_token:
            return
        self._validation_token = 0
        if not subject:
            self._request_leader_change()
            return
        digest = sha256(self.proposal).digest()
        self._approval = Approval(self.height + 1, self.turn, digest, subject)
        self.approved = Approved(self.turn, digest)
        # Durable before it is sent, so that a restart cannot lead to a second approval.
        self._persist(self.approved)
        self._waits = False  # ours: validation time does not count against the leader
        self._wait()
        if self.leader == self.name:
            self._pending_approval = (
                self._token,
                self._framing.signature(self._approval, self.name),
            )
            self._send_all(Proposal(self.height + 1, self.turn, self.proposal))
        else:
            self._send(self.leader, self._approval)

    def _on_persisted(self, token: int) -> None:
        """Count the leader's own approval. Ours: it counts only once it is durable."""
        if token == self._pending_approval[0]:
            self._count(self.name, self._pending_approval[1])

    def _on_proposal(self, peer: str, message: Proposal, data: bytes) -> None:
        """Validate the leader's proposal. Source: step 3."""
        if peer != self._leader_of(message.turn):
            self._suspect(peer, data)
        elif self._is_next(peer, message) and message.turn >= self.turn:
            if message.turn > self.turn:
                self._begin_turn(message.turn)
            if self._is_free:
                self._validate(message.payload)

    def _on_approval(self, peer: str, message: Approval, data: bytes) -> None:
        """As the leader, collect a signature. Source: step 4."""
        if self.leader == self.name and message == self._approval:
            self._count(peer, signature_of(data))

    def _count(self, delegate: str, signature: bytes) -> None:
        """Commit and publish the block once a quorum has signed. Source: step 4."""
        self._approvals[delegate] = signature
        approval = self._approval
        if approval is not None and self.enough(len(self._approvals), len(self.delegates)):
            approvals = sorted(self._approvals.items())
            self._decide(approval.turn, self.proposal, approval.subject, approvals)
            self._stop_asking()
            self._send_all(
                Publication(
                    approval.height, approval.turn, approval.digest, approval.subject, approvals
                )
            )

    def _on_publication(self, peer: str, message: Publication, data: bytes) -> None:
        if not self._is_next(peer, message):
            return
        approval = Approval(message.height, message.turn, message.digest, message.subject)
        if not self._is_signed(approval, message.approvals):
            self._suspect(peer, data)
        elif self.proposal and sha256(self.proposal).digest() == message.digest:
            self._decide(message.turn, self.proposal, message.subject, message.approvals)
            self._stop_asking()
            height, ahead = self._ahead
            if height > self.height:  # ours: a message about a later height overtook this one
                self._send(ahead, Question(self.height + 1, self.turn))
        else:  # ours: the proposal was lost
            self._send(peer, Question(message.height, message.turn))

    def _is_signed(self, approval: Approval, approvals: Signatures) -> bool:
        vouches = self._framing.vouches
        return is_approved(approval, approvals, self.delegates, vouches, self.enough)

    def _decide(self, turn: int, payload: bytes, subject: bytes, approvals: Signatures) -> None:
        """Commit a block and pass the lead to the next delegate. Source: step 5."""
        decided = Decided(turn, self.height + 1, payload, subject, approvals)
        # The commit is durable before the host executes the block.
        self._persist(decided)
        self.decided.append(decided)
        self.height, self._changes = decided.height, 0
        self._change_requests.clear()
        self._deliver(decided)
        self._begin_turn(turn + 1)

    def _deliver(self, decided: Decided) -> None:
        proof = certificate_bytes(decided, sha256(decided.payload).digest())
        decide = Decide(decided.height, decided.payload, Finality.SYNCHRONOUS, proof)
        self._effects.append(decide)

    # Leader change

    def _request_leader_change(self) -> None:
        """Request the next leader after an invalid or missing block. Source: step 5."""
        self._send_all(LeaderChange(self.height + 1, self.turn))
        self._wait()  # ours: the request may be lost, so each timeout repeats it
        self._count_request(self.name, self.turn)

    def _on_leader_change(self, peer: str, message: LeaderChange, _data: bytes) -> None:
        """Check a peer's request for the next leader. Source: section 3.3, case 2.

        Ours: our copy does not describe the check. A delegate seconds the request only if it
        rejects the block too, or if its own timer expires.
        """
        if not self._is_next(peer, message):
            return
        if message.turn < self.turn and peer not in self._stragglers:
            # One such request may have crossed the others'. A second shows that its sender missed
            # them, and needs this delegate's next request to follow.
            self._stragglers.add(peer)
        else:
            self._wait()
        self._count_request(peer, message.turn)

    def _count_request(self, delegate: str, turn: int) -> None:
        """Leave every turn that a quorum has asked to leave.

        Ours: the sender waits for that quorum too. Otherwise it could lead the next turn while
        the others commit this one. A request for a later turn counts for all earlier ones.
        """
        requests = self._change_requests
        requests[delegate] = max(turn, requests.get(delegate, turn))
        abandoned = sorted(requests.values(), reverse=True)
        for count, latest in enumerate(abandoned, start=1):
            if latest >= self.turn and self.enough(count, len(self.delegates)):
                self._changes += 1
                self._begin_turn(latest + 1)
                return

    def _begin_turn(self, turn: int) -> None:
        """Enter a turn and reset the per-turn state.

        The turn can move backwards if an earlier one committed after all. `approved` still prevents
        a second approval in any turn.
        """
        self.turn, self.proposal, self._validation_token = turn, b"", 0
        self._approval, self._approvals, self._pending_approval = None, {}, (0, b"")
        self._stragglers.clear()
        if self._waits:
            self._waits = False
            self._effects.append(CancelTimer(PATIENCE))

    # Catch-up, which our copy of the paper does not mention

    def _ask_all(self) -> None:
        """Request the next block from all peers, and schedule a retry.

        Connections may not be up yet, and an idle network sends nothing that would reveal a gap.
        """
        self._send_all(Question(self.height + 1, self.turn))
        delay_ms = CATCH_UP_MS << min(self._tries, CATCH_UP_DOUBLINGS_MAX)
        self._tries += 1
        self._effects.append(SetTimer(CATCH_UP, delay_ms))

    def _stop_asking(self) -> None:
        """Stop catching up, because this delegate has just committed a newly published block."""
        if self._tries:
            self._tries = 0
            self._effects.append(CancelTimer(CATCH_UP))

    def _is_next(self, peer: str, message: SdbftMessage) -> bool:
        """Return whether a message concerns the next height; otherwise trigger catch-up."""
        if message.height > self.height + 1:
            self._ahead = max(self._ahead, (message.height, peer))
            self._send(peer, Question(self.height + 1, self.turn))
        elif message.height <= self.height and isinstance(message, LeaderChange):
            self._on_question(peer, message, b"")
        return message.height == self.height + 1

    def _on_question(self, peer: str, message: Question | LeaderChange, _data: bytes) -> None:
        """Send the requested block, or the snapshot if that block is compacted."""
        if 0 < message.height <= self.base.height:
            self._send(peer, Summary(self.base.height, self.base.turn, self.base.data))
        elif self.base.height < message.height <= self.height:
            block = self.decided[message.height - self.base.height - 1]
            self._send(
                peer,
                Answer(block.height, block.turn, block.payload, block.subject, block.approvals),
            )

    def _on_answer(self, peer: str, message: Answer, data: bytes) -> None:
        if message.height != self.height + 1:
            return
        digest = sha256(message.payload).digest()
        approval = Approval(message.height, message.turn, digest, message.subject)
        if not self._is_signed(approval, message.approvals):
            self._suspect(peer, data)
            return
        self._decide(message.turn, message.payload, message.subject, message.approvals)
        self._send(peer, Question(self.height + 1, self.turn))

    def _on_summary(self, peer: str, message: Summary, _data: bytes) -> None:
        """Install a snapshot. Ours; it is unverified, so a Byzantine peer could forge it."""
        if message.height <= self.height:
            return
        self._take_base(Base(message.turn, message.height, message.data))
        self.height = message.height
        self._change_requests.clear()
        self._effects.append(Restore(message.height, message.data))
        self._begin_turn(message.turn + 1)
        self._send(peer, Question(self.height + 1, self.turn))

    def _on_compact(self, height: int, data: bytes) -> None:
        if self.base.height < height <= self.height:
            turn = self.decided[height - self.base.height - 1].turn
            self._take_base(Base(turn, height, data))

    def _take_base(self, base: Base) -> None:
        self.base = base
        self.decided = [block for block in self.decided if block.height > base.height]
        self._persist(base)

    # Reads and peer messages

    def _on_read(self, token: int) -> None:
        """Serve a read on the leader. Ours: it is up to date as long as the network is timely."""
        leads = self.leader == self.name
        self._effects.append(
            ReadReady(token, self.height) if leads else Refused(token, self.leader)
        )

    def _receive(self, peer: str, data: bytes) -> None:
        message = self._framing.open(peer, data, self.delegates)
        if isinstance(message, Suspect):
            self._effects.append(message)
        else:
            self._receivers[type(message)](peer, message, data)

    def _suspect(self, peer: str, data: bytes) -> None:
        self._effects.append(Suspect(peer, Reason.CONTRADICTION, data[:EVIDENCE_MAX]))
