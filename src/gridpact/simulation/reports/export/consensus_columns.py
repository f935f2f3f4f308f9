"""Table of the rounds of a run's simulated consensus."""

from collections.abc import Iterator
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.units import PERMILLE
from gridpact.simulation.reports.export.tables import Column, Kind, Table, fields, whole

if TYPE_CHECKING:
    from gridpact.core.model import RunResult
    from gridpact.core.model.consensus_rounds import ConsensusRound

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
    ),
)
"""One row per round of a [simulated protocol](../how-to/consensus-replay.md), or none.

Columns:
    block: Height of the stored block that has the round's transactions.
    start_utc, phase: The phase change that ends the round, with its first slot. Empty if the size
        or the end of a block does.
    leader_share_permille: The leader's share of the voting weight.
    messages, sent_bytes: All traffic until the last voter has committed, with Raft's heartbeats.
    commit_us, everywhere_us: Simulated time until the leader, and the last voter, has committed.
    baseline_leader, baseline_messages, baseline_sent_bytes, baseline_commit_us,
        baseline_everywhere_us: The same round under the paper's baseline. Empty without one.
"""
