"""The host of a replica: its clock, its timers, its log and its links, in a thread of its own.

Effects are done in list order, and what follows a `Persist` happens only when its records are on
the disk and the signer has noted what they promise. Executing a block takes as long as it takes,
elsewhere: here heartbeats go on. Whatever the disk or the signer refuses ends the host; a replica
that goes on without them would promise what it cannot keep.
"""

from __future__ import annotations

import asyncio
import time
from collections import deque
from collections.abc import Callable

import structlog

from gridpact.consensus.protocol import Leadership, View
from gridpact.consensus.state_machine import (
    CancelTimer,
    Decide,
    Effect,
    Event,
    Judge,
    Late,
    Met,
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
from gridpact.node.replica.records import Records
from gridpact.node.replica.trace import Recorder

ANNOUNCE = "announce"
ANNOUNCE_S = 0.001
"""How long news may wait for a message that carries it anyway: see `View.has_news`."""
SUSPECTS_LOGGED = 20
"""Lines about peers that break the protocol, and about late ones; the others are only counted."""

_log = structlog.get_logger(__name__)


Told = Decide | Restore | ReadReady | Refused | Judge | Leadership | Met


class Host:
    """Drives one replica on the event loop that it is used from."""

    def __init__(
        self,
        replica: Replica,
        view: View,
        records: Records,
        send: Callable[[str, bytes], None],
        tell: Callable[[Told], None],
    ) -> None:
        """Take charge of a replica that has not started.

        Args:
            replica: made from what its records hold.
            records: makes more of them durable.
            send: sends a frame to a peer, or loses it.
            tell: hears decisions, answers, and who leads.
        """
        self.replica = replica
        self.suspected = 0
        """Messages that broke the protocol."""
        self.late = 0
        """Messages that took longer than the protocol assumes."""
        self.recorder: Recorder | None = None
        """Told of every step before anything of it is done, to replay them."""
        self._view, self._records, self._send, self._tell = view, records, send, tell
        self._timers: dict[str, asyncio.TimerHandle] = {}
        weights = view.leadership().weights
        self._leadership = Leadership(0, "", ready=False, weights=weights)
        self._ended = False

    def start(self) -> None:
        """Begin from what is durable."""
        self._do(self._step(None))

    def stop(self) -> None:
        """Take, send and tell nothing any more."""
        self._ended = True
        for timer in self._timers.values():
            timer.cancel()
        self._timers.clear()

    def received(self, peer: str, data: bytes) -> None:
        """Take a frame from the link of a peer."""
        self.feed(Received(peer, data))

    def feed(self, event: Event) -> None:
        """Give the replica an event and do what it says.

        Raises:
            StoreError: the disk or the signer refused; the host has stopped. What the replica has
                in memory is not durable, and it would confirm that when it is next asked.
        """
        if self._ended:
            return
        try:
            self._do(self._step(event))
        except BaseException:
            self.stop()
            raise

    def _step(self, event: Event | None) -> list[Effect]:
        """Give the replica an event, or start it, and return its effects."""
        now_ms = _now_ms()
        if self.recorder is not None:
            self.recorder.given(now_ms, event)
        replica = self.replica
        effects = replica.start(now_ms) if event is None else replica.step(event, now_ms)
        if self.recorder is not None:
            self.recorder.did(effects)
        return effects

    def _do(self, effects: list[Effect]) -> None:
        todo = deque(effects)
        while todo:
            effect = todo.popleft()
            if isinstance(effect, Send):
                self._send(effect.peer, effect.data)
            elif isinstance(effect, Persist):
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
                self._tell(effect)
        self._notice()

    def _persist(self, effect: Persist) -> None:
        self._records.persist(effect.records)

    def _set_timer(self, effect: SetTimer) -> None:
        running = self._timers.get(effect.timer)
        if running is not None:
            running.cancel()
        loop = asyncio.get_running_loop()
        delay_s = effect.delay_ms / 1000
        self._timers[effect.timer] = loop.call_later(delay_s, self._fired, effect.timer)

    def _fired(self, timer: str) -> None:
        del self._timers[timer]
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

    def _notice(self) -> None:
        """Tell who leads when that has changed, and let the others hear news soon."""
        if ANNOUNCE not in self._timers and self._view.has_news():
            later = asyncio.get_running_loop().call_later(ANNOUNCE_S, self._announce)
            self._timers[ANNOUNCE] = later
        leadership = self._view.leadership()
        if leadership != self._leadership:
            self._leadership = leadership
            self._tell(leadership)

    def _announce(self) -> None:
        """Let a timer fire early, unless a message that is under way says as much."""
        del self._timers[ANNOUNCE]
        if timer := self._view.hurried():
            self.feed(TimerFired(timer))


def _now_ms() -> int:
    return time.monotonic_ns() // 1_000_000
