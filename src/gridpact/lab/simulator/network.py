"""Simulated links between replicas: latency models, loss, duplication and partitions."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from math import exp
from random import Random

DRAWS = 256
"""Size of a table of precomputed delays, which makes sampling equally cheap for every model."""
REGIONS_MS = (
    (1, 8, 40, 70, 110),
    (8, 1, 35, 75, 105),
    (40, 35, 1, 60, 80),
    (70, 75, 60, 1, 50),
    (110, 105, 80, 50, 1),
)
"""One-way delays between five regions, at intercontinental scale."""
LATENCIES = ("constant", "uniform", "log-normal", "geographic", "per-link", "asymmetric")

Table = list[int]


def delays(model: str, middle_us: int, peers: int, random: Random) -> list[list[Table]]:
    """Draw a delay table for each (sender, receiver) link, using one of `LATENCIES`."""
    region = [random.randrange(len(REGIONS_MS)) for _ in range(peers)]
    shared = _table(model, middle_us, random)
    tables = []
    for sender in range(peers):
        row = []
        for receiver in range(peers):
            if model == "geographic":
                share = REGIONS_MS[region[sender]][region[receiver]]
                row.append(_table("uniform", max(2, middle_us * share // 50), random))
            elif model == "per-link":
                row.append(_table("uniform", random.randint(middle_us // 3, 2 * middle_us), random))
            elif model == "asymmetric":
                there = middle_us // 3 if sender < receiver else 2 * middle_us
                row.append(_table("uniform", there, random))
            else:
                row.append(shared)
        tables.append(row)
    return tables


def _table(model: str, middle_us: int, random: Random) -> Table:
    if model == "constant":
        return [middle_us]
    if model == "log-normal":
        return [1 + int(middle_us * exp(random.gauss(0.0, 0.5))) for _ in range(DRAWS)]
    return [middle_us // 2 + int(middle_us * random.random()) for _ in range(DRAWS)]


def slowest_us(tables: Sequence[Sequence[Table]]) -> int:
    """Return the 99th percentile of the slowest link, in microseconds."""
    return max(sorted(table)[len(table) * 99 // 100] for row in tables for table in row)


@dataclass(slots=True, eq=False)
class Link:
    """A directed link from one replica to another."""

    table: Table
    ordered: bool = field(kw_only=True)
    """Whether messages arrive in sending order, as over a single connection."""
    last_us: int = 0
    cut: int = 0
    """Number of active faults that cut this link."""
    lost: float = 0.0
    """Share of messages that get lost."""
    duplicated: float = 0.0
    """Share of messages that arrive twice."""
    held: list[bytes] | None = None
    """Messages buffered while the link is clogged; None otherwise."""

    def arrivals(self, now_us: int, random: Random) -> tuple[int, ...]:
        """Return when a message sent now arrives, in microseconds: never, once or twice."""
        if self.cut or (self.lost and random.random() < self.lost):
            return ()
        at_us = self.arrival(now_us, random)
        if self.duplicated and random.random() < self.duplicated:
            return (at_us, self.arrival(now_us, random))
        return (at_us,)

    def arrival(self, now_us: int, random: Random) -> int:
        """Return when a message that is not lost arrives, in microseconds."""
        table = self.table
        at_us = now_us + table[int(random.random() * len(table))]
        if self.ordered:
            if at_us < self.last_us:
                return self.last_us
            self.last_us = at_us
        return at_us


@dataclass(frozen=True, slots=True)
class NetworkPlan:
    """Properties of the links of a run."""

    model: str
    """One of `LATENCIES`."""
    tables: list[list[Table]]
    """Delays in microseconds, by sender and receiver."""
    ordered: bool
    """Whether links preserve message order."""
    lost: float
    """Share of messages lost throughout the fault period."""
    duplicated: float
    """Share of messages duplicated throughout the fault period."""
