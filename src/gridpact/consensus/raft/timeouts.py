"""Election timeouts: randomized, or staggered by voting weight."""

from dataclasses import dataclass
from random import Random
from typing import Protocol


class TimeoutRule(Protocol):
    """Draws election timeouts."""

    def election_ms(self, rank: int, random: Random) -> int:
        """Draw the next election timeout.

        Args:
            rank: Rank by weight. The heaviest voter has rank 1, and non-voters rank last.
            random: The replica's random number generator.
        """

    @property
    def least_ms(self) -> int:
        """The minimum timeout. No vote is granted this soon after contact with a leader."""


@dataclass(frozen=True, slots=True)
class RandomTimeout:
    """Timeouts drawn uniformly from a range. Source: [ONGARO14], section 3.4."""

    low_ms: int
    high_ms: int

    def election_ms(self, rank: int, random: Random) -> int:
        """Draw a timeout, regardless of rank."""
        return random.randint(self.low_ms, self.high_ms)

    @property
    def least_ms(self) -> int:
        """The lower bound of the range."""
        return self.low_ms


@dataclass(frozen=True, slots=True)
class PaperRankTimeout:
    """A fixed timeout of 100 + 5 n_i ms, where n_i is the rank. Source: [XIONG23], eq. (7).

    Ours: as in Raft, a candidate starts a new election after the same timeout. No leader is then
    elected if votes take longer than that to return.
    """

    def election_ms(self, rank: int, random: Random) -> int:
        """Return the fixed timeout of this rank."""
        return self.least_ms + 5 * rank

    @property
    def least_ms(self) -> int:
        """The constant term of eq. (7)."""
        return 100


@dataclass(frozen=True, slots=True)
class RankTimeout:
    """Timeouts of least + rank x step + U(0, jitter), so that heavier replicas campaign first.

    Ours: `least_ms` is at least ten round trips, `step_ms` at least one one-way delay, and
    `jitter_ms` at least two steps, all at the network's 99th percentile. The jitter keeps a split
    vote from repeating.
    """

    least_ms: int
    step_ms: int
    jitter_ms: int

    def election_ms(self, rank: int, random: Random) -> int:
        """Draw a timeout for this rank."""
        return self.least_ms + rank * self.step_ms + random.randint(0, self.jitter_ms)
