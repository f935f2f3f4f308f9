"""Reading of members' scores and of the delegates from the ledger, for a run's result."""

from collections.abc import Callable, Sequence
from dataclasses import replace

from gridpact.core.model import Party, Role, RoundScores, Scenario
from gridpact.core.model.consensus_rounds import ConsensusRun
from gridpact.ledger.rules.keys import VOTING, VotingWeights, composite_key, party_key, score_key
from gridpact.ledger.scores.voting import DELEGATED
from gridpact.ledger.settlement.composite_score import CompositeParts, composite_micro
from gridpact.ledger.settlement.score_parts import ScoreParts, member_score_micro
from gridpact.node import EnginePort
from gridpact.simulation.runner.genesis import billing_day


async def read_delegates(engine: EnginePort, scenario: Scenario) -> tuple[str, ...]:
    """Return the validators that vote on blocks now; none if the scenario elects no delegates."""
    if scenario.voting != DELEGATED:
        return ()
    if weights := await _read_weights(engine):
        return tuple(weights)
    parties = await _read_members(engine, scenario, party_key, Party)
    return tuple(sorted(name for name, party in parties.items() if party.roles & Role.VALIDATOR))


async def read_scores(
    engine: EnginePort, scenario: Scenario, day: int, delegates: tuple[str, ...]
) -> RoundScores:
    """Return the members' scores after a day on whose blocks `delegates` voted."""
    market, gamma_permille = scenario.market_id, scenario.participation_permille
    parts = await _read_members(engine, scenario, lambda name: score_key(name, market), ScoreParts)
    composite = await _read_members(
        engine, scenario, lambda name: composite_key(name, market), CompositeParts
    )
    return RoundScores(
        day=billing_day(scenario, day),
        credit_micro={name: own.credit_micro for name, own in parts.items()},
        score_micro={name: member_score_micro(own, gamma_permille) for name, own in parts.items()},
        weights=await _read_weights(engine),
        delegates=delegates,
        composite_micro={name: composite_micro(own) for name, own in composite.items()},
        reputation_micro={name: own.reputation_micro for name, own in composite.items()},
        amount_micro={name: own.amount_micro for name, own in composite.items()},
    )


def apply_simulated_votes(scores: Sequence[RoundScores], run: ConsensusRun) -> list[RoundScores]:
    """Replace the ledger's own weights and delegates by those with which the members voted."""
    following = (*run.days[1:], run.next_election)
    return [
        replace(
            own,
            weights=after.weights if run.score else {},
            delegates=tuple(sorted(day.weights)) if run.elects else (),
        )
        for own, day, after in zip(scores, run.days, following, strict=False)
    ]


async def _read_weights(engine: EnginePort) -> dict[str, int]:
    """Return the voting weights; empty while those of the genesis file hold."""
    (voting,) = await engine.values([VOTING])
    return dict(voting.weights) if isinstance(voting, VotingWeights) else {}


async def _read_members[Value](
    engine: EnginePort, scenario: Scenario, key_of: Callable[[str], str], kind: type[Value]
) -> dict[str, Value]:
    """Return one state value for each member that has it."""
    names = [member.participant_id for member in scenario.members]
    values = await engine.values([key_of(name) for name in names])
    return {name: own for name, own in zip(names, values, strict=True) if isinstance(own, kind)}
