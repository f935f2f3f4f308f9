"""Detection of two processes that run under one validator's name."""

from collections import deque

REPORTED_MS = 10 * 60_000
"""Time for which a second copy is reported after its last sign."""
INSTANCES_MAX = 8


class CopyDetector:
    """Follows which process of each peer is connected.

    A restart replaces a process for good. Two copies displace each other's connection and dial
    again, so a process that was replaced returns.
    """

    def __init__(self) -> None:
        self._instances: dict[str, deque[bytes]] = {}
        """Each peer's recent processes; the connected one is last."""
        self._returned_ms: dict[str, int] = {}
        """Time of each peer's latest return; replaced whole, because other threads read it."""

    def get_instance(self, peer: str) -> bytes | None:
        """Return the process of a peer that was heard last."""
        return self._instances[peer][-1] if peer in self._instances else None

    def note(self, peer: str, instance: bytes, now_ms: int) -> None:
        """Note that a process has introduced itself."""
        instances = self._instances.setdefault(peer, deque(maxlen=INSTANCES_MAX))
        if instances and instances[-1] == instance:
            return
        if instance in instances:
            instances.remove(instance)
            self._returned_ms = self._returned_ms | {peer: now_ms}
        instances.append(instance)

    def list_copies(self, now_ms: int) -> list[str]:
        """Return the peers that have recently run twice."""
        returns = self._returned_ms.items()
        return sorted(peer for peer, at_ms in returns if now_ms - at_ms < REPORTED_MS)
