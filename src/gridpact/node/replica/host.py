"""The host of a replica: supplies its clock, timers, write-ahead log and peer connections.

Effects are executed in list order. Those after a `Persist` run only once its records are on disk
and the signer has advanced its sign state. Blocks are executed in another thread, so a slow block
does not delay heartbeats. Any disk or signer failure stops the host, because a replica that
continued would acknowledge state that is not durable.
"""

import asyncio
import time
from collections import deque
from collections.abc import Callable
from dataclasses import replace

from gridpact.consensus.protocol import Leadership, View
from gridpact.consensus.state_machine import (
    CancelTimer,
    Decide,
    Effect,
    Event,
    Judge,
    Late,
    Persist,
    Persisted,
    ReadReady,
    Received,
    Refused,
    Replica,
    Restore,
    Send,
    SetTimer,
    Suspect,
    TimerFired,
)
from gridpact.core.log import get_logger
from gridpact.node.guard.gate import Gate
from gridpact.node.replica.idle_timers import IdleTimers, has_work
from gridpact.node.replica.records import Records
from gridpact.node.replica.trace import Recorder

ANNOUNCE = "announce"
ANNOUNCE_S = 0.001
"""How long an update may wait to be piggybacked on another message; see `View.has_news`."""
SUSPECTS_LOGGED = 20
"""Maximum log lines for protocol violations, and for late messages; the rest are only counted."""

_log = get_logger(__name__)


ReplicaOutput = Decide | Restore | ReadReady | Refused | Judge | Leadership


class Host:
    """Drives one replica on the caller's event loop."""

    def __init__(
        self,
        replica: Replica,
        view: View,
        records: Records,
        send: Callable[[str, bytes], None],
        emit: Callable[[ReplicaOutput], None],
    ) -> None:
        """Take over a replica that has not been started.

        Args:
            replica: the replica, recovered from its log records.
            records: persists further records.
            send: sends a frame to a peer, without a delivery guarantee.
            emit: receives commits, responses and leadership changes.
        """
        self.replica = replica
        self.suspected = 0
        """Number of messages that violated the protocol."""
        self.late = 0
        """Number of messages that exceeded the protocol's delay bound."""
        self.recorder: Recorder | None = None
        """Records each step before its effects run, for replay."""
        self.idle_timers = IdleTimers()
        self.gate: Gate | None = None
        """Holds back events while the validator must not vote."""
        self.before_write: Callable[[], None] = lambda: None
        """Called before the effects of a step that persists or commits something."""
        self._view, self.records, self._send, self._emit = view, records, send, emit
        self._timers: dict[str, asyncio.TimerHandle] = {}
        # Without the rotated keys, so that the first report names them.
        self._leadership = replace(view.leadership(), term=0, leader="", ready=False, rotated=())
        self._ended = False

    def start(self) -> None:
        """Start the replica from its durable state."""
        self.wake()
        self._execute(self._step(None))
        if self.gate is not None and not self.gate.is_open:
            self._emit(self._leadership)  # without a leader, but health needs the voters

    def wake(self) -> None:
        """Note that there is work, and fire the timers that were suspended for lack of it."""
        for timer in self.idle_timers.resume(_now_ms()):
            if timer not in self._timers and not self._ended:
                self._set_timer(SetTimer(timer, 0))

    def stop(self) -> None:
        """Cancel all timers and ignore further events."""
        self._ended = True
        for timer in self._timers.values():
            timer.cancel()
        self._timers.clear()

    @property
    def weights(self) -> dict[str, int]:
        """The voters' weights, as far as the replica has reported."""
        return dict(self._leadership.weights)

    def is_voter(self, name: str) -> bool:
        """Return whether a validator has a vote or may need one, as far as the replica knows."""
        return name in self._leadership.participants

    def read_snapshot(self) -> bytes:
        """Return the data of the snapshot with which the log begins; see `View.snapshot`."""
        # The view of a protocol from another package need not inherit the method.
        snapshot: Callable[[], bytes] = getattr(self._view, "snapshot", bytes)
        return snapshot()

    def receive(self, peer: str, data: bytes) -> None:
        """Deliver a peer's frame to the replica."""
        self.feed(Received(peer, data))

    def feed(self, event: Event) -> None:
        """Step the replica with an event and execute the effects.

        Raises:
            StoreError: the disk or the signer failed. The host has stopped, because the replica
                would otherwise acknowledge in-memory state that is not durable.
        """
        if self._ended:
            return
        if self.idle_timers.is_wake_up_call(event, self._leadership.leader, self._view):
            self.wake()
        try:
            effects = self.gate.intercept(event) if self.gate else None
            self._execute(self._step(event) if effects is None else effects)
        except BaseException:
            self.stop()
            raise
        self._feed_released()

    def release(self) -> None:
        """React to a change of the gate: report it, and deliver the events that it held back."""
        if not self._ended:
            self._report_changes()
            self._feed_released()

    def _feed_released(self) -> None:
        for event in self.gate.release() if self.gate else ():
            self.feed(event)

    def _step(self, event: Event | None) -> list[Effect]:
        """Step the replica with an event, or start it on None, and return its effects."""
        now_ms = self.idle_timers.to_replica_ms(_now_ms())
        if self.recorder is not None:
            self.recorder.record_event(now_ms, event)
        replica = self.replica
        effects = replica.start(now_ms) if event is None else replica.step(event, now_ms)
        if self.recorder is not None:
            self.recorder.record_effects(effects)
        return effects

    def _execute(self, effects: list[Effect]) -> None:
        if has_work(effects):
            self.wake()  # first, because a later effect may cancel a timer that this resumes
            self.before_write()
        todo = deque(effects)
        while todo:
            effect = todo.popleft()
            if isinstance(effect, Send):
                self._send(effect.peer, effect.data)
            elif isinstance(effect, Persist):
                # Invariant: this blocks until the records are durable, so no later `Send` can
                # acknowledge a vote or entry that a crash would lose.
                self._persist(effect)
                todo.extend(self._step(Persisted(effect.token)))
            elif isinstance(effect, SetTimer):
                self._set_timer(effect)
            elif isinstance(effect, CancelTimer):
                timer = self._timers.pop(effect.timer, None)
                if timer is not None:
                    timer.cancel()
            elif isinstance(effect, Suspect):
                self._suspect(effect)
            elif isinstance(effect, Late):
                self._note_late(effect)
            else:
                self._emit(effect)
        self._report_changes()

    def _persist(self, effect: Persist) -> None:
        self.records.persist(effect.records)

    def _set_timer(self, effect: SetTimer) -> None:
        running = self._timers.get(effect.timer)
        if running is not None:
            running.cancel()
        loop = asyncio.get_running_loop()
        delay_s = effect.delay_ms / 1000
        self._timers[effect.timer] = loop.call_later(delay_s, self._on_timer, effect.timer)

    def _on_timer(self, timer: str) -> None:
        del self._timers[timer]
        if not self.idle_timers.suspend(timer, self._leadership.leader, _now_ms()):
            self.feed(TimerFired(timer))

    def _suspect(self, effect: Suspect) -> None:
        self.suspected += 1
        if self.suspected <= SUSPECTS_LOGGED:
            _log.warning("message dropped", peer=effect.peer, reason=effect.reason.value)

    def _note_late(self, effect: Late) -> None:
        self.late += 1
        if self.late <= SUSPECTS_LOGGED:
            _log.warning(
                "message was late; raise one_way_ms on all validators if this goes on",
                peer=effect.peer,
                took_ms=effect.took_ms,
                bound_ms=effect.bound_ms,
            )

    def _report_changes(self) -> None:
        """Report a leadership change and schedule the announcement of pending updates."""
        if ANNOUNCE not in self._timers and self._view.has_news():
            later = asyncio.get_running_loop().call_later(ANNOUNCE_S, self._announce)
            self._timers[ANNOUNCE] = later
        leadership = self._view.leadership()
        if self.gate is not None and not self.gate.is_open:
            # The engine must neither propose nor rely on a view that may be long past.
            leadership = replace(leadership, leader="", ready=False)
        if leadership != self._leadership:
            self._leadership = leadership
            self.wake()
            self._emit(leadership)

    def _announce(self) -> None:
        """Fire the heartbeat early to announce a commit, unless a sent message carries it."""
        del self._timers[ANNOUNCE]
        if timer := self._view.hurried():
            self.feed(TimerFired(timer))


def _now_ms() -> int:
    return time.monotonic_ns() // 1_000_000
