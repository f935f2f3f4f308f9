"""Linearizability check for client histories.

Each write has a unique height and each read returns a height, so the only possible linearization is
known: by height, with reads after the write that they observed. The check is therefore exact and
needs no search: an operation that ended before another began must not be ordered after it.
"""

from collections.abc import Iterable
from dataclasses import dataclass
from math import inf

from gridpact.lab.simulator.host import Violation


@dataclass(slots=True, eq=False)
class Operation:
    """A write or a read by a client."""

    client: int
    began_us: int
    payload: bytes = b""
    """Payload of a write; empty for a read."""
    ended_us: float = inf
    """Completion time; infinite while the outcome is unknown."""
    height: int = -1
    """Height of the write, or of the last write that the read saw; -1 if uncommitted or unknown."""

    @property
    def order(self) -> int:
        """Position in the linearization: by height, with reads after writes."""
        return 2 * self.height + (not self.payload)


def check_linearizable(operations: Iterable[Operation]) -> None:
    """Compare real time with the order of heights, in O(n log n).

    Raises:
        Violation: an operation ended before another began, and yet is placed after it.
    """
    placed = [operation for operation in operations if operation.height >= 0]
    by_end = sorted(placed, key=lambda operation: operation.ended_us)
    latest: Operation | None = None
    ended = 0
    for operation in sorted(placed, key=lambda operation: operation.began_us):
        while ended < len(by_end) and by_end[ended].ended_us < operation.began_us:
            if latest is None or by_end[ended].order > latest.order:
                latest = by_end[ended]
            ended += 1
        if latest is not None and latest.order > operation.order:
            raise Violation(
                "linearizability",
                f"{_describe(latest)} ended before the {_describe(operation)} began, but is "
                "ordered after it",
            )


def _describe(operation: Operation) -> str:
    kind = "write" if operation.payload else "read"
    return (
        f"{kind} at height {operation.height} by client {operation.client} "
        f"({operation.began_us}..{operation.ended_us} us)"
    )
