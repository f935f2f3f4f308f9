"""PBFT with validators that join, leave and rotate keys, under faults and Byzantine replicas."""

from __future__ import annotations

import pytest
from tests.support.searches import search, sized

from gridpact.consensus.raft import Profile
from gridpact.lab.simulator import Request, simulate
from gridpact.lab.simulator.schedule import KEYS_NAME, SEATS_NAME
from gridpact.lab.simulator.seats import BROKEN_KEYS, BROKEN_SEATS

REQUEST = Request(SEATS_NAME, Profile.HARDENED, twins=True)


def test_validators_join_and_leave_without_a_violation() -> None:
    outcomes = [REQUEST.run(seed) for seed in range(4)]
    assert [(result.seed, result.rule, result.words) for result in outcomes if result.rule] == []
    assert all(result.joins and result.removals for result in outcomes)
    assert max(result.removals for result in outcomes) == 4  # as many as there were founders


@search
@pytest.mark.parametrize("twins", [False, True])
def test_campaign_finds_nothing(twins: bool) -> None:
    count = sized(2, 100)
    request = Request(SEATS_NAME, Profile.HARDENED, twins=twins)
    report = simulate(request, 4, 4 + count, workers=0)
    assert report.violations == report.liveness_failures == report.outside_model == []
    assert report.seeds_with_both > 0.75 * count


@pytest.mark.parametrize("name", BROKEN_SEATS)
def test_mutant_is_detected(name: str) -> None:
    mutant = BROKEN_SEATS[name]
    rules = (REQUEST.run(seed, mutant.replica).rule for seed in range(mutant.seeds))
    assert any(rule in mutant.rules for rule in rules)


ROTATING = Request(KEYS_NAME, Profile.HARDENED, twins=True)


@search
def test_keys_rotate_without_a_violation() -> None:
    outcomes = [ROTATING.run(seed) for seed in range(sized(2, 100))]
    assert [(result.seed, result.rule, result.words) for result in outcomes if result.rule] == []
    assert sum(result.rotations for result in outcomes) > 3 * len(outcomes)


@pytest.mark.parametrize("name", BROKEN_KEYS)
def test_mutant_of_key_rotation_is_detected(name: str) -> None:
    mutant = BROKEN_KEYS[name]
    rules = (ROTATING.run(seed, mutant.replica).rule for seed in range(mutant.seeds))
    assert any(rule in mutant.rules for rule in rules)
