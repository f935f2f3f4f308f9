"""Key figures of a run's simulated consensus, for all forms of the report."""

from dataclasses import asdict, dataclass
from statistics import median_low
from typing import TYPE_CHECKING

from gridpact.core.text.amounts import count_text, counted, fixed

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.consensus_rounds import Commit, ConsensusRun


@dataclass(frozen=True, slots=True)
class ProtocolFigures:
    """A protocol's medians over the rounds that have as many voters as a run's last day."""

    protocol: str
    voters: int
    messages: int
    sent_bytes: int
    commit_us: int
    everywhere_us: int


def compare_protocols(run: ConsensusRun) -> list[ProtocolFigures]:
    """Return the figures of the run's protocol, and then those of its baseline, if it has one."""
    # An election reduces the voters after the first day, and with them the messages.
    voters = len(run.days[-1].weights)
    rounds = [row for day in run.days if len(day.weights) == voters for row in day.rounds]
    own = _compute_medians(run.protocol, voters, [row.commit for row in rounds])
    others = [row.baseline for row in rounds if row.baseline]
    return [own, _compute_medians(run.baseline, voters, others)] if others else [own]


def _compute_medians(protocol: str, voters: int, commits: Sequence[Commit]) -> ProtocolFigures:
    return ProtocolFigures(
        protocol=protocol,
        voters=voters,
        messages=median_low(commit.messages for commit in commits),
        sent_bytes=median_low(commit.sent_bytes for commit in commits),
        commit_us=median_low(commit.commit_us for commit in commits),
        everywhere_us=median_low(commit.everywhere_us for commit in commits),
    )


def describe_consensus(run: ConsensusRun) -> str:
    """Return the messages and the commit time of a median round, beside the baseline's."""
    costs = ", and ".join(
        f"{count_text(figures.messages)} messages and {fixed(figures.commit_us, 1000, 0)} ms "
        f"with {figures.protocol}"
        for figures in compare_protocols(run)
    )
    return (
        f"{counted(len(run.rounds), 'simulated round')}; among {len(run.days[-1].weights)} voters, "
        f"the median one takes {costs}, timed until the leader commits"
    )


def summarize_consensus(run: ConsensusRun) -> dict[str, object]:
    """Return the part `consensus` of `run.json`."""
    own, *baseline = map(asdict, compare_protocols(run))
    rest = {"profile": run.profile, "rounds": len(run.rounds)}
    return own | rest | {"baseline": baseline[0] if baseline else None}
