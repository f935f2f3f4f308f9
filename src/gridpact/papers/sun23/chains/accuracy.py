"""EA-DPoS elections after a long-serving committee member starts to report wrong carbon results.

Source: [SUN23], 3.2, which simulates no election. Ours: the formulas, and that the ranking decides
seats. The replicas run the production code, and the study supplies their carbon results.
"""

from dataclasses import dataclass
from typing import cast

from gridpact.consensus.dpos.agents.members import ElectedCommittee
from gridpact.consensus.pbft.replica import PbftReplica
from gridpact.core.errors import invariant
from gridpact.lab.simulator.trial import Trial
from gridpact.ledger.carbon.tracing_accuracy import CarbonChecks, CheckedSlot, compute_accuracy
from gridpact.papers.protocols.steady_state import LIMIT_US, STEP_US, plan_for

VALIDATORS = 5
"""Number of validators: four committee members and one in reserve."""
MEMBER = "n1"
REPORTED_AT, BLOCKS = 60, 150
"""Number of blocks before the carbon results are rated, and in total. A round has 28 blocks."""


@dataclass(frozen=True, slots=True)
class Standing:
    """Election rank of the misreporting member after the last block, and whether it is elected."""

    rank: int
    """Rank by supervisor right, the EA-DPoS election score; 1 is the best."""
    is_elected: bool


def simulate_elections(seed: int, *, is_wrong: bool) -> Standing:
    """Run the elections with all results correct, or with those of `MEMBER` wrong.

    Raises:
        Violation: a property of the protocol does not hold.
    """
    trial = Trial(plan_for("ea-dpos", VALIDATORS, seed))
    world, names = trial.world, list(trial.plan.names)
    wrong = [MEMBER] if is_wrong else []
    slot = CheckedSlot(0, [name for name in names if name not in wrong], wrong)
    accuracy = compute_accuracy([CarbonChecks([slot])], names)
    world.accuracy = lambda host: accuracy if host.count >= REPORTED_AT else ()
    trial.start()
    while world.hosts[0].count < BLOCKS:
        invariant(world.now_us < LIMIT_US, "the committee stopped committing blocks")
        world.run(world.now_us + STEP_US)
    members = cast("ElectedCommittee", cast("PbftReplica", world.hosts[0].replica).state.members)
    return Standing(members.rank(names).index(MEMBER) + 1, MEMBER in members.names)


def describe_standing(standing: Standing) -> str:
    """Describe a member's election rank and whether it keeps its committee seat."""
    seat = "keeps" if standing.is_elected else "loses"
    return f"it ranks {standing.rank} of {VALIDATORS} and {seat} its seat"
