"""Results of a run whose members commit its transactions with a simulated consensus protocol."""

from dataclasses import dataclass

from gridpact.core.model.consensus_policy import Standing


@dataclass(frozen=True, slots=True)
class Commit:
    """Outcome and cost of committing one proposal, with times in simulated microseconds."""

    leader: str
    """The voter whose block was committed."""
    messages: int
    """Messages of all voters until the last of them has committed."""
    sent_bytes: int
    commit_us: int
    """Time from the first proposal until the leader has committed."""
    everywhere_us: int
    """Time from the first proposal until the last voter that is online has committed."""
    acknowledged: tuple[str, ...] = ()
    """The followers for which a Raft leader waited."""
    replaced: tuple[str, ...] = ()
    """The leaders whose turn failed before this commit."""
    is_wrong: bool = False
    """Whether a wrong block was committed, because too few voters rejected it."""


@dataclass(frozen=True, slots=True)
class ConsensusRound:
    """One proposal with consecutive transactions of a run."""

    round: int
    block: int
    """Height of the stored block that has its last transaction."""
    billing_day: str
    start_s: int | None
    """Start of the first slot whose phase change ends the round; None without such a change."""
    phase: str
    transactions: int
    size_bytes: int
    commit: Commit
    baseline: Commit | None
    """The same proposal under the baseline, without faults; None if it was not repeated."""
    late_orders: int = 0
    """Number of orders that missed their gate, because the round was slow or its block wrong."""


@dataclass(frozen=True, slots=True)
class Election:
    """The choice of a day's voters and of their weights."""

    standings: tuple[Standing, ...]
    """The conduct of all candidates until the day before."""
    scores_micro: dict[str, int]
    """The candidates' scores; empty if the choice used none, or if all of them were 0."""
    weights: dict[str, int]
    """Voting weight of each member with a seat."""
    banned: tuple[str, ...]
    """The candidates that were excluded, because they had been replaced as leaders."""


@dataclass(frozen=True, slots=True)
class ConsensusDay(Election):
    """The voters of one billing day, and the rounds that they committed."""

    day: str
    rounds: tuple[ConsensusRound, ...]


@dataclass(frozen=True, slots=True)
class ConsensusRun:
    """The simulated consensus of all days of a run."""

    protocol: str
    profile: str
    baseline: str
    """Name of the protocol with which the paper compares its own; empty if there is none."""
    days: tuple[ConsensusDay, ...]
    next_election: Election
    """The election at the end of the last day, whose voters commit nothing."""
    score: str
    """Name of the score that chose or weighted the voters; empty if they use none."""
    elects: bool
    """Whether only a third of the candidates get a seat."""

    @property
    def has_scores(self) -> bool:
        """Whether scores chose or weighted the voters of any day."""
        return any(day.scores_micro for day in self.days)

    @property
    def rounds(self) -> list[ConsensusRound]:
        """The rounds of all days, in order."""
        return [row for day in self.days for row in day.rounds]

    @property
    def saving_percent(self) -> float | None:
        """The share of the baseline's commit time that is saved; None without a baseline.

        It covers the rounds that the baseline repeated and in which no leader was replaced.
        """
        rows = [row for row in self.rounds if not row.commit.replaced]
        pairs = [(row.commit.commit_us, row.baseline.commit_us) for row in rows if row.baseline]
        if not pairs:
            return None
        own_us, baseline_us = map(sum, zip(*pairs, strict=True))
        return float(100 * (1 - own_us / baseline_us))
