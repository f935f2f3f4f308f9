"""Invariants for the commits of every protocol: one total order, and no duplicates.

Protocols with further invariants, for example on their log records, subclass `DecisionChecker`.
"""

import hashlib
from collections.abc import Callable

from gridpact.consensus.state_machine import Decide, Persist, Restore
from gridpact.lab.simulator.host import Host, Violation


class DecisionChecker:
    """Black-box invariant checker for the decisions that hosts execute; raises `Violation`."""

    def __init__(self) -> None:
        self.heights: list[int] = []
        """Heights of the committed payloads, in order."""
        self.payloads: list[bytes] = []
        self.places: dict[bytes, int] = {}
        """Height by payload."""
        self.elections = 0
        """Number of leaders elected, if the protocol's checker counts them."""
        self._chain = [hashlib.blake2b(digest_size=16).digest()]

    def on_start(self, host: Host) -> None:
        """Observe a replica that was just recovered from its durable records."""

    def on_step(self, host: Host) -> None:
        """Check a replica after an event."""

    def on_write(self, host: Host, persist: Persist) -> None:
        """Check records that a replica has asked to persist."""

    def on_sync(self, host: Host) -> None:
        """Observe that a replica's oldest pending write has become durable."""

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Compare a decision that a host executes with those of the others."""
        count, height, payload = host.count, effect.height, effect.payload
        if count < len(self.heights):
            if self.heights[count] != height or self.payloads[count] != payload:
                raise Violation(
                    "state machine agreement",
                    f"{host.name} committed {payload[:24]!r} at height {height}, but others "
                    f"committed {self.payloads[count][:24]!r} at height {self.heights[count]}",
                )
        else:
            if payload in self.places:
                raise Violation(
                    "decided once",
                    f"{payload[:24]!r} was committed a second time, at height {height}",
                )
            self.heights.append(height)
            self.payloads.append(payload)
            self.places[payload] = height
            digest = hashlib.blake2b(self._chain[-1], digest_size=16)
            digest.update(b"%d:" % height + payload)
            self._chain.append(digest.digest())
        host.count, host.height = count + 1, height

    def snapshot(self, host: Host) -> bytes:
        """Return a host's state as a snapshot: the number of decisions and their chained hash."""
        return host.count.to_bytes(8, "big") + self._chain[host.count]

    def on_restore(self, host: Host, effect: Restore) -> None:
        """Check a snapshot that replaces the state of a host."""
        count = int.from_bytes(effect.data[:8], "big")
        if (
            count < host.count
            or count > len(self.heights)
            or effect.data[8:] != self._chain[count]
            or (count and self.heights[count - 1] > effect.height)
            or (count < len(self.heights) and self.heights[count] <= effect.height)
        ):
            raise Violation(
                "prefix consistency",
                f"{host.name} restored a snapshot of {count} decisions that is outdated or "
                "differs from the committed log",
            )
        host.count = count
        host.height = self.heights[count - 1] if count else 0

    def state_hash(self) -> str:
        """Return the hash of everything decided, in hexadecimal."""
        return self._chain[-1].hex()


class ProofChecker(DecisionChecker):
    """Also verifies the proof of each decision, using only the member list.

    Args:
        proves: returns whether a proof shows that the given payload was committed.
    """

    def __init__(self, proves: Callable[[bytes, bytes], bool]) -> None:
        super().__init__()
        self._proves = proves
        self._latest = -1

    def on_step(self, host: Host) -> None:
        """Count an election when a host first leads a new term."""
        replica = host.replica
        if replica.term > self._latest and replica.leader == host.name:
            self._latest = replica.term
            self.elections += 1

    def on_decide(self, host: Host, effect: Decide) -> None:
        """Verify the decision's proof, then compare the decision with those of other hosts."""
        if not self._proves(effect.proof, effect.payload):
            words = f"{host.name} committed {effect.payload[:24]!r} at height {effect.height}"
            raise Violation("decisions are proved", f"{words} without a valid proof")
        super().on_decide(host, effect)
