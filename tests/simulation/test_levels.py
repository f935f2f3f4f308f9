"""A parent chain and eight child chains under faults on both levels."""

import pytest

from gridpact.consensus.raft import Profile
from gridpact.lab.simulator import Request
from gridpact.lab.simulator.levels import BROKEN_LEVELS
from gridpact.lab.simulator.levels.child_chains import slave_run
from gridpact.lab.simulator.schedule import CHAINS_NAME, TOLERATES_BYZANTINE

REQUEST = Request(CHAINS_NAME, Profile.HARDENED)


def test_everything_decided_is_anchored_once_and_nothing_else() -> None:
    outcomes = [REQUEST.run(seed) for seed in range(5)]
    assert [(result.seed, result.rule, result.words) for result in outcomes if result.rule] == []
    assert sum(outcome.acknowledged for outcome in outcomes) > 50 * len(outcomes)
    assert REQUEST.run(0) == outcomes[0]


def test_slave_chains_run_every_engine_that_proves_its_decisions() -> None:
    assert {slave_run(number).engine for number in range(8)} == set(TOLERATES_BYZANTINE)


@pytest.mark.parametrize("name", BROKEN_LEVELS)
def test_mutant_is_detected(name: str) -> None:
    mutant = BROKEN_LEVELS[name]
    rules = (mutant.trial(REQUEST.plan(seed)).run().rule for seed in range(mutant.seeds))
    assert mutant.rule in rules
