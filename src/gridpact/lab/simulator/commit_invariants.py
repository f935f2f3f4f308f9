"""The checks of every protocol's decisions: one order for all, and nothing twice.

A protocol that has more to check, such as its records, has a watch that goes on from this one.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable

from gridpact.consensus.state_machine import Decide, Persist, Restore
from gridpact.lab.simulator.host import Host, Violation


class DecisionWatch:
    """Looks at what hosts execute, and at nothing inside of replicas. Raises `Violation`."""

    def __init__(self) -> None:
        self.heights: list[int] = []
        """Of the decided payloads."""
        self.payloads: list[bytes] = []
        self.places: dict[bytes, int] = {}
        """Height by payload."""
        self.elections = 0
        """Leaders that there were, where the protocol's watch counts them."""
        self._chain = [hashlib.blake2b(digest_size=16).digest()]

    def began(self, host: Host) -> None:
        """Note that a replica was made from what is durable."""

    def stepped(self, host: Host) -> None:
        """Check a replica after an event."""

    def wrote(self, host: Host, persist: Persist) -> None:
        """Check records that a replica wants to be durable."""

    def synced(self, host: Host) -> None:
        """Note that the oldest records that a replica wanted durable are."""

    def decided(self, host: Host, effect: Decide) -> None:
        """Compare a decision that a host executes with those of the others."""
        count, height, payload = host.count, effect.height, effect.payload
        if count < len(self.heights):
            if self.heights[count] != height or self.payloads[count] != payload:
                raise Violation(
                    "state machine agreement",
                    f"{host.name} decides {payload[:24]!r} at {height}, others "
                    f"{self.payloads[count][:24]!r} at {self.heights[count]}",
                )
        else:
            if payload in self.places:
                raise Violation("decided once", f"{payload[:24]!r} at {height} again")
            self.heights.append(height)
            self.payloads.append(payload)
            self.places[payload] = height
            digest = hashlib.blake2b(self._chain[-1], digest_size=16)
            digest.update(b"%d:" % height + payload)
            self._chain.append(digest.digest())
        host.count, host.height = count + 1, height

    def snapshot(self, host: Host) -> bytes:
        """Return a host's state as a snapshot: how many decisions, and the hash of all of them."""
        return host.count.to_bytes(8, "big") + self._chain[host.count]

    def restored(self, host: Host, effect: Restore) -> None:
        """Check a snapshot that replaces the state of a host."""
        count = int.from_bytes(effect.data[:8], "big")
        if (
            count < host.count
            or count > len(self.heights)
            or effect.data[8:] != self._chain[count]
            or (count and self.heights[count - 1] > effect.height)
            or (count < len(self.heights) and self.heights[count] <= effect.height)
        ):
            raise Violation("prefix consistency", f"{host.name} restores {count} decisions")
        host.count = count
        host.height = self.heights[count - 1] if count else 0

    def state_hash(self) -> str:
        """Return the hash of everything decided, in hexadecimal."""
        return self._chain[-1].hex()


class ProofWatch(DecisionWatch):
    """Checks each proof of a decision, given only the members.

    Args:
        proves: whether a proof is one of this payload's decision.
    """

    def __init__(self, proves: Callable[[bytes, bytes], bool]) -> None:
        super().__init__()
        self._proves = proves
        self._latest = -1

    def stepped(self, host: Host) -> None:
        """See `DecisionWatch.stepped`."""
        replica = host.replica
        if replica.term > self._latest and replica.leader == host.name:
            self._latest = replica.term
            self.elections += 1

    def decided(self, host: Host, effect: Decide) -> None:
        """See `DecisionWatch.decided`."""
        if not self._proves(effect.proof, effect.payload):
            words = f"{host.name} decides {effect.payload[:24]!r} at {effect.height} without"
            raise Violation("decisions are proved", words)
        super().decided(host, effect)
