"""Key figures of a run's simulated consensus, for all forms of the report."""

from dataclasses import asdict, dataclass
from itertools import pairwise
from statistics import median_low
from typing import TYPE_CHECKING

from gridpact.core.model.consensus_policy import Offence
from gridpact.core.registry import MARKETS, Feature
from gridpact.core.text.amounts import count_text, counted, fixed, real_text
from gridpact.core.text.formatting import NO_BREAK

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import RunResult
    from gridpact.core.model.consensus_rounds import Commit, ConsensusRound, ConsensusRun, Election

US_PER_MS = 1000
_NAMES = {"sdbft": "SDBFT", "pbft": "PBFT", "raft": "Raft", "dpos": "classic DPoS"}
_NAMES |= {"weighted-raft": "weighted Raft", "score-dpos": "scored DPoS"}
_CAUSES = {Offence.WRONG_BLOCK: "proposed wrong blocks", Offence.OFFLINE: "was offline"}


@dataclass(frozen=True, slots=True)
class Failure:
    """The rounds in which one member was replaced as leader."""

    cause: str
    """The cause of its first failure, as a predicate such as "was offline"."""
    days: list[int]
    rounds: list[ConsensusRound]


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


def list_elections(run: ConsensusRun) -> list[Election]:
    """Return the election for each day, and then the one at the end of the run."""
    return [*run.days, run.next_election]


def list_banned(run: ConsensusRun) -> set[str]:
    """Return the members that were excluded from any election."""
    return {name for election in list_elections(run) for name in election.banned}


def list_defaults(result: RunResult) -> dict[str, list[int]]:
    """Return the days on which each of the scenario's defaulters broke a contract, from day 0."""
    days: dict[str, list[int]] = {}
    if Feature.DEFAULTS in MARKETS[result.scenario.mechanism].lacks:
        return days
    for number, (before, after) in enumerate(pairwise([None, *result.scores])):
        for name in sorted(result.scenario.list_offenders(Offence.DEFAULT, number)):
            # A buyer that gets no more than it needs keeps its contracts, and so its credit.
            credit_micro = after.credit_micro.get(name, 0) if after else 0
            if not credit_micro or (before and credit_micro < before.credit_micro.get(name, 0)):
                days.setdefault(name, []).append(number)
    return days


def list_failures(result: RunResult, run: ConsensusRun) -> dict[str, Failure]:
    """Return the failures of each member that was replaced as leader, the earliest first."""
    failures: dict[str, Failure] = {}
    for number, day in enumerate(run.days):
        causes = {
            name: cause
            for offence, cause in _CAUSES.items()
            for name in result.scenario.list_offenders(offence, number)
        }
        for row in day.rounds:
            for name in row.commit.replaced:
                failure = failures.setdefault(name, Failure(causes.get(name, "timed out"), [], []))
                failure.rounds.append(row)
                if number not in failure.days:
                    failure.days.append(number)
    return failures


def list_misbehaving_percent(result: RunResult, run: ConsensusRun) -> list[float]:
    """Return each day's share of the voters that were offline or proposed wrong blocks."""
    shares = []
    for number, day in enumerate(run.days):
        names = {name for kind in _CAUSES for name in result.scenario.list_offenders(kind, number)}
        shares.append(100 * len(names & day.weights.keys()) / len(day.weights))
    return shares


def name_protocol(name: str) -> str:
    """Return the name of a protocol as it is written in a sentence."""
    return _NAMES.get(name, name)


def cost_text(figures: ProtocolFigures) -> str:
    """Format the messages of a median round, and its time until the leader commits."""
    time_ms = fixed(figures.commit_us, US_PER_MS, 0)
    return f"{count_text(figures.messages)} messages and {time_ms}{NO_BREAK}ms"


def describe_saving(run: ConsensusRun) -> str:
    """Compare the total commit time with the baseline's; empty without a baseline."""
    if (percent := run.saving_percent) is None:
        return ""
    change = f"{real_text(abs(percent), 1)}{NO_BREAK}% {'more' if percent < 0 else 'less'}"
    return f"{change} time than {name_protocol(run.baseline)}"


def describe_late_orders(result: RunResult, run: ConsensusRun) -> str:
    """Say how many orders missed their gate; empty if none did."""
    rounds = [row for row in run.rounds if row.late_orders]
    if not rounds:
        return ""
    cause = f"their round took over {result.scenario.consensus.order_lead_s}{NO_BREAK}s"
    if any(row.commit.is_wrong for row in rounds):
        cause = "their block was wrong or slow"
    orders = counted(sum(row.late_orders for row in rounds), "order")
    return f"{orders} missed the gate, because {cause}"


def collect_consensus_facts(result: RunResult, run: ConsensusRun) -> dict[str, str]:
    """Return by label the cost of the rounds and their failures, without naming a member."""
    costs = "; ".join(
        f"{name_protocol(row.protocol)}: {cost_text(row)}" for row in compare_protocols(run)
    )
    failed = sum(bool(row.commit.replaced) for row in run.rounds)
    failures = f"a leader was replaced in {failed:,} of {counted(len(run.rounds), 'round')}"
    if run.elects:
        failures += f"; {counted(len(list_banned(run)), 'member')} banned"
    facts = {
        "Median round": f"{costs}; {len(run.days[-1].weights)} voters",
        "Commits": describe_saving(run),
        "Failures": failures if failed else "",
        "Late orders": describe_late_orders(result, run),
    }
    return {label: text for label, text in facts.items() if text}


def summarize_consensus(result: RunResult, run: ConsensusRun) -> dict[str, object]:
    """Return the part `consensus` of `run.json`. It names no member, so that erasure keeps it."""
    own, *baseline = map(asdict, compare_protocols(run))
    return own | {
        "profile": run.profile,
        "rounds": len(run.rounds),
        "baseline": baseline[0] if baseline else None,
        "score": run.score or None,
        "saving_pct": run.saving_percent,
        "failed_rounds": sum(bool(row.commit.replaced) for row in run.rounds),
        "wrong_blocks": sum(row.commit.is_wrong for row in run.rounds),
        "late_orders": sum(row.late_orders for row in run.rounds),
        "banned_members": len(list_banned(run)),
        "misbehaving_pct": list_misbehaving_percent(result, run),
    }
