"""Suspension of a protocol's heartbeats and polls while the network has no work.

The protocol does not know about this. To it a suspended timer is merely late, which never affects
safety. The host ends the suspension at the first sign of work: a request, a log record, a vote
request, a new leader, a connection that opens or closes, or a peer that reports a greater height.
The fault simulator runs this class too, so new rules belong here and not in the host.
"""

from collections.abc import Collection, Iterable

from gridpact.consensus.protocol import View
from gridpact.consensus.state_machine import Decide, Effect, Event, Persist, Received, TimerFired

HEARTBEAT = "heartbeat"
IDLE_AFTER_MS = 20_000
"""Time without work after which timers are suspended; it exceeds PBFT's longest poll interval."""


def has_work(effects: Iterable[Effect]) -> bool:
    """Return whether a step persists or commits something."""
    return any(isinstance(effect, Persist | Decide) for effect in effects)


class IdleTimers:
    """Decides when timers are suspended, and keeps the replica's clock.

    A protocol with heartbeats measures silence, so its clock stands still during a suspension.
    Otherwise the leader would step down when it resumes, and followers would replace it.
    """

    def __init__(self, timers: Collection[str] = (), after_ms: int = IDLE_AFTER_MS) -> None:
        """Start awake.

        Args:
            timers: the timers that may be suspended; see `Engine.idle_timers`.
            after_ms: time without work after which they are suspended.
        """
        self._timers = timers
        self._after_ms = after_ms
        self._has_heartbeats = HEARTBEAT in timers
        self._suspended: set[str] = set()
        self._work_ms = 0
        """Monotonic time of the latest work."""
        self._suspended_ms = 0
        """Monotonic time at which the suspension began."""
        self._skipped_ms = 0
        """Total time for which the replica's clock has stood still."""

    def to_replica_ms(self, now_ms: int) -> int:
        """Convert a monotonic time to the replica's clock."""
        is_frozen = self._has_heartbeats and self._suspended
        return (self._suspended_ms if is_frozen else now_ms) - self._skipped_ms

    def suspend(self, timer: str, leader: str, now_ms: int) -> bool:
        """Hold back a timer that has expired, if the replica is idle; return whether it is held."""
        # Heartbeats end a quarter later than election timers, so that no follower misses them.
        idle_ms = self._after_ms * 5 // 4 if timer == HEARTBEAT else self._after_ms
        if timer not in self._timers or not leader or now_ms - self._work_ms < idle_ms:
            return False
        if not self._suspended:
            self._suspended_ms = now_ms
        self._suspended.add(timer)
        return True

    def is_wake_up_call(self, event: Event, leader: str, view: View) -> bool:
        """Return whether an event counts as work, whatever the replica does with it."""
        if not isinstance(event, Received):
            return not isinstance(event, TimerFired)
        if not (self._has_heartbeats and self._suspended):
            return False
        # While its clock stands still, a follower takes its leader for alive and denies every vote.
        # The sender alone does not tell: a leader that has stepped down asks for votes too.
        return event.peer != leader or not view.is_heartbeat(event.data)

    def resume(self, now_ms: int) -> list[str]:
        """Note work, and return the suspended timers, which are due now."""
        self._skipped_ms = now_ms - self.to_replica_ms(now_ms)
        self._work_ms = now_ms
        timers, self._suspended = sorted(self._suspended), set()
        return timers
