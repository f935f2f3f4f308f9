"""Suspension of a protocol's heartbeats and polls while the network has no work.

The protocol does not know about this. To it a suspended timer is merely late, which never affects
safety. The host ends the suspension at the first sign of work: a request, a log record, a new
leader, a connection that opens or closes, or a peer that reports a greater height.
"""

from __future__ import annotations

from collections.abc import Collection

HEARTBEAT = "heartbeat"
IDLE_AFTER_MS = 20_000
"""Time without work after which timers are suspended; it exceeds PBFT's longest poll interval."""
LEADER_EXTRA_MS = 5_000
"""Heartbeats end later than election timers, so that no follower misses them."""


class IdleTimers:
    """Decides when timers are suspended, and keeps the replica's clock.

    A protocol with heartbeats measures silence, so its clock stands still during a suspension.
    Otherwise the leader would step down when it resumes, and followers would replace it.
    """

    def __init__(self, timers: Collection[str] = ()) -> None:
        """Start awake.

        Args:
            timers: the timers that may be suspended; see `Engine.idle_timers`.
        """
        self._timers = timers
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
        idle_ms = IDLE_AFTER_MS + (LEADER_EXTRA_MS if timer == HEARTBEAT else 0)
        if timer not in self._timers or not leader or now_ms - self._work_ms < idle_ms:
            return False
        if not self._suspended:
            self._suspended_ms = now_ms
        self._suspended.add(timer)
        return True

    def is_wake_up_call(self, peer: str, leader: str) -> bool:
        """Return whether a peer's frame should end the suspension of the timers.

        Only the leader has a reason to send during a suspension. A frame from any other peer is a
        pre-vote, which shows that this peer expects heartbeats.
        """
        return self._has_heartbeats and bool(self._suspended) and peer != leader

    def resume(self, now_ms: int) -> list[str]:
        """Note work, and return the suspended timers, which are due now."""
        self._skipped_ms = now_ms - self.to_replica_ms(now_ms)
        self._work_ms = now_ms
        timers, self._suspended = sorted(self._suspended), set()
        return timers
