"""One delegate of SDBFT in the profile `paper`. `PROTOCOL.md` has its table and its known gaps.

Source: [AEPS22], section 2.2. Lines that it does not have: `ours:`.
"""

from __future__ import annotations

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
"""Runs while a result is missing."""
DOUBLINGS_MAX = 6
CATCH_UP = "catch-up"
"""Runs from a start to the next decision that is published."""
CATCH_UP_MS = 500
CATCH_UP_DOUBLINGS_MAX = 10


class SdbftReplica:
    """One of the delegates, all of whom count alike.

    Args:
        name: of this delegate.
        stored: what it has made durable before.
        patience_ms: how long a turn may take, execution included.
        framing: writes and reads its frames.
    """

    enough: Enough = staticmethod(majority)
    """Whether so many approvals decide; protocols with the same steps may ask for others."""

    def __init__(
        self, name: str, stored: Stored, patience_ms: int, framing: Framing[SdbftMessage]
    ) -> None:
        self.name, self._patience_ms, self._framing = name, patience_ms, framing
        self.configuration = stored.delegates
        self.delegates = [voter.name for voter in self.configuration.voters]
        self.peers = [peer for peer in self.delegates if peer != name]
        self.base, self.decided = stored.base, list(stored.decided)
        """`decided`: after the base, in order."""
        self.approved = stored.approved
        last = self.decided[-1] if self.decided else self.base
        self.height = last.height
        """Of the last decision."""
        self.turn = last.turn + 1 if self.height else 0
        if self.approved is not None:  # ours: what it stood by is lost but for the digest
            self.turn = max(self.turn, self.approved.turn + 1)
        self.proposal = b""
        """Payload of this turn, once it is known."""
        self._question = 0
        """Token of what the application was asked last; 0: it has answered."""
        self._approval: Approval | None = None
        """Its own word in this turn."""
        self._approvals: dict[str, bytes] = {}
        """Signatures that the leader has."""
        self._own = (0, b"")
        """(token, signature) of the own approval that is not durable yet."""
        self._waits = False
        """Whether `PATIENCE` runs."""
        self._changes = 0
        """Leaders that were called off since the last decision. Ours: each next one gets twice the
        time, so that a block which takes long everywhere is decided all the same."""
        self._excused = -1
        """The last turn that got more time for the own judging."""
        self._ahead = (0, "")
        """(height, delegate) of the latest block that was heard of before the one below it."""
        self._tries = 0
        """Times that `CATCH_UP` was set."""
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
        """Who leads this turn. Source: k = (k_current + 1) mod (K + 1)."""
        return self._leader_of(self.turn)

    def _leader_of(self, turn: int) -> str:
        return self.delegates[turn % len(self.delegates)]

    @property
    def may_propose(self) -> bool:
        """Whether it leads, and has stood by no block in this turn."""
        return self.leader == self.name and self._is_free

    @property
    def _is_free(self) -> bool:
        """Whether it knows no block of this turn."""
        return not self.proposal and (self.approved is None or self.approved.turn < self.turn)

    @property
    def term(self) -> int:
        """The turn."""
        return self.turn

    # Events

    def start(self, now_ms: int) -> list[Effect]:
        """See `Replica.start`. Decisions are handed out again, and missing ones are asked for."""
        if self.base.height:
            self._effects.append(Restore(self.base.height, self.base.data))
        for held in self.decided:
            self._hand_out(held)
        self._ask_all()
        return self._finish()

    def step(self, event: Event, now_ms: int) -> list[Effect]:
        """See `Replica.step`."""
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
        """Let the leader change unless there is a result in time."""
        if not self._waits:
            self._waits = True
            delay_ms = self._patience_ms << min(self._changes, DOUBLINGS_MAX)
            self._effects.append(SetTimer(PATIENCE, delay_ms))

    def _on_timer(self) -> None:
        """Source: step 5, the result is missing.

        Ours: while the own application judges, nobody else is late. That holds once a turn: a block
        that builds on others which never come would be judged for ever.
        """
        self._waits = False
        if self._question and self._excused < self.turn:
            self._excused = self.turn
            self._wait()
        else:
            self._call_next()

    # A turn

    def _on_propose(self, token: int, payload: bytes) -> None:
        """Source: step 2, the leader sends its result to all others."""
        if self.may_propose and 0 < len(payload) <= PAYLOAD_MAX:
            self._judge(payload)
        else:
            self._effects.append(Refused(token, self.leader))

    def _judge(self, payload: bytes) -> None:
        """Source: step 3, delegates check the result; the application can."""
        self._asked += 1
        self.proposal, self._question = payload, self._asked
        self._effects.append(Judge(self._question, payload))
        self._wait()

    def _on_judged(self, token: int, subject: bytes) -> None:
        """Source: step 3, sign; or step 5, call the next leader when the result is bad."""
        if token != self._question:
            return
        self._question = 0
        if not subject:
            self._call_next()
            return
        digest = sha256(self.proposal).digest()
        self._approval = Approval(self.height + 1, self.turn, digest, subject)
        self.approved = Approved(self.turn, digest)
        self._persist(self.approved)
        self._waits = False  # ours: judging took the time that it took
        self._wait()
        if self.leader == self.name:
            self._own = (self._token, self._framing.signature(self._approval, self.name))
            self._send_all(Proposal(self.height + 1, self.turn, self.proposal))
        else:
            self._send(self.leader, self._approval)

    def _on_persisted(self, token: int) -> None:
        """Ours: the own word counts once it is durable, like everybody else's."""
        if token == self._own[0]:
            self._count(self.name, self._own[1])

    def _on_proposal(self, peer: str, message: Proposal, data: bytes) -> None:
        """Source: step 3, delegates check the result and sign."""
        if peer != self._leader_of(message.turn):
            self._suspect(peer, data)
        elif self._is_next(peer, message) and message.turn >= self.turn:
            if message.turn > self.turn:
                self._begin_turn(message.turn)
            if self._is_free:
                self._judge(message.payload)

    def _on_approval(self, peer: str, message: Approval, data: bytes) -> None:
        """Source: step 4, the leader collects signatures."""
        if self.leader == self.name and message == self._approval:
            self._count(peer, signature_of(data))

    def _count(self, delegate: str, signature: bytes) -> None:
        """Source: step 4, with more than half of the signatures the block is published."""
        self._approvals[delegate] = signature
        own = self._approval
        if own is not None and self.enough(len(self._approvals), len(self.delegates)):
            approvals = sorted(self._approvals.items())
            self._decide(own.turn, self.proposal, own.subject, approvals)
            self._stop_asking()
            self._send_all(Publication(own.height, own.turn, own.digest, own.subject, approvals))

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
            if height > self.height:  # ours: what it was told of the next one came before this
                self._send(ahead, Question(self.height + 1, self.turn))
        else:  # ours: the proposal was lost
            self._send(peer, Question(message.height, message.turn))

    def _is_signed(self, approval: Approval, approvals: Signatures) -> bool:
        vouches = self._framing.vouches
        return is_approved(approval, approvals, self.delegates, vouches, self.enough)

    def _decide(self, turn: int, payload: bytes, subject: bytes, approvals: Signatures) -> None:
        """Source: step 5, the next delegate leads the next turn."""
        decided = Decided(turn, self.height + 1, payload, subject, approvals)
        self._persist(decided)
        self.decided.append(decided)
        self.height, self._changes = decided.height, 0
        self._hand_out(decided)
        self._begin_turn(turn + 1)

    def _hand_out(self, decided: Decided) -> None:
        proof = certificate_bytes(decided, sha256(decided.payload).digest())
        decide = Decide(decided.height, decided.payload, Finality.SYNCHRONOUS, proof)
        self._effects.append(decide)

    # Other leaders

    def _call_next(self) -> None:
        """Source: step 5, a bad or missing result changes the leader."""
        self._changes += 1
        self._send_all(LeaderChange(self.height + 1, self.turn))
        self._begin_turn(self.turn + 1)

    def _begin_turn(self, turn: int) -> None:
        """Forget what belongs to another turn.

        It may be an earlier one, when that has decided after all; nobody approves in it twice.
        """
        self.turn, self.proposal, self._question = turn, b"", 0
        self._approval, self._approvals, self._own = None, {}, (0, b"")
        if self._waits:
            self._waits = False
            self._effects.append(CancelTimer(PATIENCE))

    def _on_leader_change(self, peer: str, message: LeaderChange, _data: bytes) -> None:
        """Source: step 5, who hears of a bad or missing result turns to the next leader."""
        if self._is_next(peer, message) and message.turn >= self.turn:
            self._changes += 1
            self._begin_turn(message.turn + 1)

    # Ours: who lacks decisions

    def _ask_all(self) -> None:
        """Ask for decisions that are missing here, and again later.

        Links may not be up yet, and where no transactions come nobody else says anything.
        """
        self._send_all(Question(self.height + 1, self.turn))
        delay_ms = CATCH_UP_MS << min(self._tries, CATCH_UP_DOUBLINGS_MAX)
        self._tries += 1
        self._effects.append(SetTimer(CATCH_UP, delay_ms))

    def _stop_asking(self) -> None:
        """Ask no more: a new block was decided here with the others, so nothing is missing."""
        if self._tries:
            self._tries = 0
            self._effects.append(CancelTimer(CATCH_UP))

    def _is_next(self, peer: str, message: SdbftMessage) -> bool:
        """Whether a message is about the next decision; who is behind asks, who is ahead helps."""
        if message.height > self.height + 1:
            self._ahead = max(self._ahead, (message.height, peer))
            self._send(peer, Question(self.height + 1, self.turn))
        elif message.height <= self.height and isinstance(message, LeaderChange):
            self._on_question(peer, message, b"")
        return message.height == self.height + 1

    def _on_question(self, peer: str, message: Question | LeaderChange, _data: bytes) -> None:
        """Give a decision, or everything up to the base."""
        if 0 < message.height <= self.base.height:
            self._send(peer, Summary(self.base.height, self.base.turn, self.base.data))
        elif self.base.height < message.height <= self.height:
            held = self.decided[message.height - self.base.height - 1]
            self._send(
                peer, Answer(held.height, held.turn, held.payload, held.subject, held.approvals)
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
        """Ours: believed as it is; a liar could make up a past. Known gap."""
        if message.height <= self.height:
            return
        self._take_base(Base(message.turn, message.height, message.data))
        self.height = message.height
        self._effects.append(Restore(message.height, message.data))
        self._begin_turn(message.turn + 1)
        self._send(peer, Question(self.height + 1, self.turn))

    def _on_compact(self, height: int, data: bytes) -> None:
        if self.base.height < height <= self.height:
            turn = self.decided[height - self.base.height - 1].turn
            self._take_base(Base(turn, height, data))

    def _take_base(self, base: Base) -> None:
        self.base = base
        self.decided = [held for held in self.decided if held.height > base.height]
        self._persist(base)

    # Reads and peers

    def _on_read(self, token: int) -> None:
        """Ours: who leads has every decision, as long as messages come in time."""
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
