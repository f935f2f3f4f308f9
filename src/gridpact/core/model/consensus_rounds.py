"""Results of replaying a run's transactions through a simulated consensus protocol."""

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Commit:
    """Cost of committing one proposal, with times in simulated microseconds."""

    leader: str
    messages: int
    """Messages of all voters until the last of them has committed."""
    sent_bytes: int
    commit_us: int
    """Time from the proposal until the leader has committed."""
    everywhere_us: int
    """Time from the proposal until the last voter has committed."""


@dataclass(frozen=True, slots=True)
class ConsensusRound:
    """One proposal with consecutive transactions of a run."""

    round: int
    block: int
    """Height of the stored block that has its transactions."""
    billing_day: str
    start_s: int | None
    """Start of the first slot whose phase change ends the round; None without such a change."""
    phase: str
    transactions: int
    size_bytes: int
    commit: Commit
    baseline: Commit | None
    """The same proposal under the baseline protocol; None if there is none."""


@dataclass(frozen=True, slots=True)
class ConsensusDay:
    """The voters of one billing day, and the rounds that they committed."""

    day: str
    scores_micro: dict[str, int]
    """The candidates' scores of the day before; empty if the voters count equally without any."""
    weights: dict[str, int]
    rounds: tuple[ConsensusRound, ...]


@dataclass(frozen=True, slots=True)
class ConsensusRun:
    """The replay of all days of a run."""

    protocol: str
    profile: str
    baseline: str
    """Name of the protocol with which the paper compares its own; empty if there is none."""
    days: tuple[ConsensusDay, ...]

    @property
    def has_scores(self) -> bool:
        """Whether scores chose or weighted the voters of any day."""
        return any(day.scores_micro for day in self.days)

    @property
    def rounds(self) -> list[ConsensusRound]:
        """The rounds of all days, in order."""
        return [row for day in self.days for row in day.rounds]
