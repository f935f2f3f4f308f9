"""A scenario's consensus settings, and the misconduct of its members."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import date
from enum import StrEnum


@dataclass(frozen=True, slots=True)
class Standing:
    """A member's conduct on the ledger at the start of a day, in points from 0 to 100.

    A score function receives it. The first five numbers are components of the score of [XIONG23].
    """

    member: str
    """The member's id."""
    credit: float
    """Rises with each day of fulfilled contracts, and falls after a default."""
    volume: float
    """Contracted energy that it delivered or took on the day before, relative to the others'."""
    participation: float
    """Rises while the member's votes are part of a Raft leader's quorum."""
    certificates: float
    """The member's share of all green certificates."""
    carbon: float
    """Allowances left in the last closed cycle."""
    xiong23: float
    """The weighted sum of [XIONG23], which also counts faults on a generator's lines."""
    wang24: float
    """The composite score of [WANG24]; 0 unless the market elects delegates."""


ScoreFunction = Callable[[Standing], float]


@dataclass(frozen=True, slots=True)
class ConsensusPolicy:
    """The engine that a scenario names, and the rules for its simulated voters."""

    engine: str | None = None
    profile: str | None = None
    validators: int | None = None
    score: str | ScoreFunction | None = None
    """The field of `Standing` that decides votes, or a function; None follows the voting policy."""
    ban_days: int = 3
    """Number of elections from which a replaced leader is excluded. Source: [WANG24], 3.3.2."""
    order_lead_s: int = 60
    """Time between the members' orders and the gate closure."""
    daily_elections: bool = True
    """Whether Raft elects a leader each day, instead of keeping one as in [XIONG23], 5.2.2."""


DEFAULT_CONSENSUS = ConsensusPolicy()


class Offence(StrEnum):
    """The ways in which a simulated member can misbehave."""

    DEFAULT = "default"
    """It delivers half of what it has sold, and orders twice what it needs."""
    OFFLINE = "offline"
    """Its voter does not run, although it still trades."""
    WRONG_BLOCK = "wrong_block"
    """Its voter proposes wrong blocks, and approves those of others."""


@dataclass(frozen=True, slots=True)
class Misconduct:
    """An offence of some members, on all days from `first_day` to `last_day`."""

    members: tuple[str, ...]
    offence: Offence
    first_day: date
    last_day: date
