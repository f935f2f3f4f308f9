"""PBFT with validators that join and leave, under faults and Byzantine replicas."""

from __future__ import annotations

import pytest
from tests.support.searches import search, sized

from gridpact.consensus.raft import Profile
from gridpact.lab.simulator import Request, simulate
from gridpact.lab.simulator.schedule import SEATS_NAME
from gridpact.lab.simulator.seats import BROKEN_SEATS

REQUEST = Request(SEATS_NAME, Profile.HARDENED, twins=True)


def test_validators_join_and_leave_without_a_violation() -> None:
    outcomes = [REQUEST.run(seed) for seed in range(4)]
    assert [(result.seed, result.rule, result.words) for result in outcomes if result.rule] == []
    assert all(result.joins and result.removals for result in outcomes)
    assert max(result.removals for result in outcomes) == 4  # as many as there were founders


@search
@pytest.mark.parametrize("twins", [False, True])
def test_campaign_finds_nothing(twins: bool) -> None:
    count = sized(8, 100)
    request = Request(SEATS_NAME, Profile.HARDENED, twins=twins)
    report = simulate(request, 4, 4 + count, workers=0)
    assert report.violations == report.liveness_failures == report.outside_model == []
    assert report.seeds_with_both > 0.75 * count


@pytest.mark.parametrize("name", BROKEN_SEATS)
def test_mutant_is_detected(name: str) -> None:
    mutant = BROKEN_SEATS[name]
    rules = (REQUEST.run(seed, mutant.replica).rule for seed in range(mutant.seeds))
    assert any(rule in mutant.rules for rule in rules)
