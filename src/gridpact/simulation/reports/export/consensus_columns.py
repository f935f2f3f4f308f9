"""Tables of the rounds and of the voters of a run's simulated consensus."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import PERMILLE
from gridpact.simulation.reports.export.tables import Column, Kind, Table, fields, whole

if TYPE_CHECKING:
    from gridpact.core.model import RunResult
    from gridpact.core.model.consensus_rounds import ConsensusDay, ConsensusRound

_COSTS = "messages sent_bytes commit_us everywhere_us"


class WeightedRound(NamedTuple):
    """A round with the voting weights of its day."""

    round: ConsensusRound
    weights: dict[str, int]


def _list_rounds(result: RunResult) -> Iterator[WeightedRound]:
    for day in result.consensus.days if result.consensus else ():
        yield from (WeightedRound(row, day.weights) for row in day.rounds)


def _compute_share_permille(row: WeightedRound) -> int:
    return PERMILLE * row.weights[row.round.commit.leader] // sum(row.weights.values())


def _define_baseline_column(name: str, kind: Kind = Kind.WHOLE) -> Column[WeightedRound]:
    return Column(f"baseline_{name}", kind, lambda row: getattr(row.round.baseline, name, None))


CONSENSUS: Table[WeightedRound] = Table(
    "consensus",
    _list_rounds,
    (
        *fields("round block", of="round"),
        *fields("billing_day", of="round", kind=Kind.TEXT),
        Column("start_utc", Kind.TIME, lambda row: row.round.start_s),
        *fields("phase", of="round", kind=Kind.TEXT),
        *fields("transactions size_bytes", of="round"),
        whole("voters", lambda row: len(row.weights)),
        *fields("leader", of="round.commit", kind=Kind.TEXT),
        whole("leader_share_permille", _compute_share_permille),
        *fields(_COSTS, of="round.commit"),
        _define_baseline_column("leader", Kind.TEXT),
        *map(_define_baseline_column, _COSTS.split()),
        Column("replaced", Kind.TEXT, lambda row: " ".join(row.round.commit.replaced)),
        *fields("late_orders", of="round"),
    ),
)
"""One row per round of a [simulated protocol](../how-to/consensus-replay.md), or none.

Columns:
    block: Height of the stored block that has the round's last transaction.
    start_utc, phase: The phase change that ends the round, with its first slot. Empty if it
        has none.
    leader_share_permille: The leader's share of the voting weight.
    messages, sent_bytes: All traffic until the last voter has committed, with Raft's heartbeats.
    commit_us, everywhere_us: Simulated time until the leader, and the last voter, has committed.
    baseline_leader, baseline_messages, baseline_sent_bytes, baseline_commit_us,
        baseline_everywhere_us: The same round under the paper's baseline, without faults. Empty if
        there is none, or if it did not repeat this round.
    replaced: The leaders whose turn failed before this commit, separated by spaces.
    late_orders: Orders that missed their gate, because the round was slow or its block wrong.
"""


class Candidate(NamedTuple):
    """A member that could have a seat on a day."""

    day: ConsensusDay
    name: str


def _list_candidates(result: RunResult) -> Iterator[Candidate]:
    for day in result.consensus.days if result.consensus else ():
        yield from (Candidate(day, standing.member) for standing in day.standings)


VOTERS: Table[Candidate] = Table(
    "voters",
    _list_candidates,
    (
        Column("billing_day", Kind.TEXT, lambda row: row.day.day),
        Column("participant", Kind.TEXT, lambda row: row.name),
        Column("score_micro", Kind.WHOLE, lambda row: row.day.scores_micro.get(row.name)),
        whole("weight", lambda row: row.day.weights.get(row.name, 0)),
        whole("banned", lambda row: int(row.name in row.day.banned)),
    ),
)
"""One row per day and candidate of a [simulated protocol](../how-to/consensus-replay.md), or none.

Columns:
    score_micro: The score at the start of the day, in millionths of a point, if one was used.
    weight: The day's voting weight; 0 without a seat.
    banned: 1 if the member was excluded from the election because it had been replaced, or else 0.
"""
