"""Send decisions and checkpoints to replicas that lack them, and take them after checking votes.

Source: [CASTRO99], section 4.3, for checkpoints. Lines that it does not have: `ours:`.
"""

from __future__ import annotations

from collections.abc import Iterable

from gridpact.consensus.frames import signature_of
from gridpact.consensus.pbft.messages import Answer, Checkpoint, Question, Summary, digest_of
from gridpact.consensus.pbft.records import Base, Decided
from gridpact.consensus.pbft.state import State
from gridpact.consensus.state_machine import SetTimer

CATCH_UP = "catch-up"
"""Runs while nothing is decided."""
CATCH_UP_MS = 500
DOUBLINGS_MAX = 5
DOUBLINGS_AFTER_DECISION = 2
"""Of the time until somebody asks who has just decided: usually the next decision is sooner."""


class CatchingUp:
    """What one replica asks others, and answers them."""

    def __init__(self, state: State) -> None:
        self._state = state
        self._tries = 0
        """Times that `CATCH_UP` was set."""
        self._asked = (0, "")
        """(height, peer) of the last question to one replica."""
        self._checkpoints: dict[str, tuple[Checkpoint, bytes]] = {}
        """The latest of each replica, with its signature for this one."""
        self._summary = b""
        """What the own checkpoint is of."""

    # Asking

    def begin(self) -> None:
        """Ours: ask all for the next decision, and again later.

        No link may be up after a start; and who missed the last decision hears of it from nobody
        until there is another one.
        """
        self.ask_all(waits=False)
        self._ask_later()

    def rest(self) -> None:
        """Ask nobody for a while: a decision was made here."""
        if self._state.peers:
            self._tries = DOUBLINGS_AFTER_DECISION
            self._ask_later()

    def _ask_later(self) -> None:
        delay_ms = CATCH_UP_MS << min(self._tries, DOUBLINGS_MAX)
        self._state.effects.append(SetTimer(CATCH_UP, delay_ms))
        self._tries += 1

    def ask_all(self, *, waits: bool) -> None:
        """Ask everybody for the next decision."""
        self._state.send_all(Question(self._state.view, self._state.height + 1, waits))

    def ask(self, peer: str) -> None:
        """Ask one replica, once, for the next decision or the beginning of a later view."""
        question = (self._state.height + 1, peer)
        if self._asked != question:
            self._asked = question
            self._state.send(peer, Question(self._state.view, question[0], waits=False))

    # Answering

    def help(self, peer: str, height: int) -> None:
        """Give a decision, or everything up to the base."""
        state, base = self._state, self._state.base
        if base is not None and 0 < height <= base.height:
            message = Summary(
                base.view,
                base.height,
                base.data,
                base.certificate,
                base.holder,
                base.signatures,
                state.succession.changes_until(base.height),
            )
            state.send(peer, message)
        elif 0 < height <= state.height:
            held = state.decided[height - state.decided[0].height]
            state.send(peer, Answer(held.view, held.height, held.payload, held.certificate))

    def on_answer(self, peer: str, message: Answer, data: bytes) -> bool:
        """Take a decision that a quorum has committed; False when it brings nothing."""
        state, shown = self._state, message.certificate
        if shown.height != state.height + 1:
            return False
        if shown.digest != digest_of(message.payload) or not state.checker.is_committed(shown):
            state.suspect(peer, data)
            return False
        state.decide(message.payload, shown)
        self.ask(peer)
        return True

    def on_summary(self, peer: str, message: Summary, data: bytes) -> bool:
        """Take a state that a quorum stands by; False when it brings nothing."""
        state = self._state
        if message.height <= state.height:
            return False
        if not self._follow(message.changes) or not state.checker.is_stable(message):
            state.suspect(peer, data)
            return False
        base = Base(
            message.view,
            message.height,
            message.data,
            message.certificate,
            message.holder,
            message.signatures,
        )
        state.take_base(base)
        self.ask(peer)
        return True

    def _follow(self, changes: Iterable[Answer]) -> bool:
        """Learn who decides after those who are known; False where a proof is missing."""
        state = self._state
        for change in changes:
            if change.height <= state.succession.latest.height:
                continue
            if not state.checker.follows(change):
                return False
            state.persist(Decided(change.view, change.height, change.payload, change.certificate))
            state.succession.add(change)
        return True

    # Forgetting

    def on_compact(self, height: int, summary: bytes) -> None:
        """Offer to let a summary take the place of decisions; all hosts offer the same ones."""
        state = self._state
        if (state.base.height if state.base else 0) < height <= state.height:
            own = Checkpoint(0, height, digest_of(summary))
            self._summary = summary
            self._checkpoints[state.name] = (own, state.framing.signature(own, state.name))
            state.send_all(own)
            self._settle()

    def on_checkpoint(self, peer: str, message: Checkpoint, data: bytes) -> None:
        """Count the latest checkpoint of a replica."""
        held = self._checkpoints.get(peer)
        if held is None or held[0].height < message.height:
            self._checkpoints[peer] = (message, signature_of(data))
            self._settle()

    def _settle(self) -> None:
        """Forget what a quorum has summed up alike."""
        state = self._state
        own, _ = self._checkpoints.get(state.name, (None, b""))
        if own is None or own.height <= (state.base.height if state.base else 0):
            return
        signatures = sorted((name, s) for name, (c, s) in self._checkpoints.items() if c == own)
        last = state.decided[own.height - state.decided[0].height]
        members = state.succession.members_in(last.view)
        if members is None or not members.is_quorum(name for name, _ in signatures):
            return
        state.take_base(
            Base(last.view, own.height, self._summary, last.certificate, state.name, signatures)
        )
