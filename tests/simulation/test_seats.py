"""Validators that join, leave and rotate keys, under faults and Byzantine replicas."""

from random import Random

import pytest
from tests.support.searches import search, sized

from gridpact.consensus.engines import ENGINES
from gridpact.consensus.raft import Profile
from gridpact.lab.simulator import KINDS, Request, simulate
from gridpact.lab.simulator.schedule import KEYS_NAME, LATE, SEAT_ENGINES, SEATS_NAME, TRAITS
from gridpact.lab.simulator.seats import BROKEN_KEYS, BROKEN_SEATS
from gridpact.lab.simulator.seats.mutants import count_old_quorum
from gridpact.lab.simulator.seats.script import draw_script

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


def request_of(engine: str, seed: int) -> Request:
    """Give every second schedule a Byzantine twin, under the faults that the engine then bears."""
    traits = TRAITS[engine]
    twins = bool(seed % 2 and traits.byzantine_group_min)
    timely = tuple(kind for kind in KINDS if kind not in LATE)
    kinds = timely if twins and traits.needs_time else None
    return Request(engine, Profile.HARDENED, kinds, twins=twins, seats=True)


@search
@pytest.mark.parametrize("part", range(sized(1, 10)))
@pytest.mark.parametrize("engine", SEAT_ENGINES)
def test_every_engine_changes_its_validators_without_a_violation(engine: str, part: int) -> None:
    count = sized(4, 100)
    seeds = range(part * count, (part + 1) * count)
    outcomes = [request_of(engine, seed).run(seed) for seed in seeds]
    assert [(result.seed, result.rule, result.words) for result in outcomes if result.rule] == []
    assert sum(bool(result.joins and result.removals) for result in outcomes) >= 0.7 * count
    assert sum(result.rotations for result in outcomes) >= count / 2
    if ENGINES[engine].weighted:
        assert sum(result.reweightings for result in outcomes) >= count / 2


@pytest.mark.parametrize("seed", [763, 885])
def test_removed_founders_commit_their_removal_after_a_restart(seed: int) -> None:
    assert not request_of("improved-pbft", seed).run(seed).rule


@pytest.mark.parametrize("engine", SEAT_ENGINES)
def test_counting_the_old_quorum_is_detected(engine: str) -> None:
    request = Request(engine, Profile.HARDENED, seats=True)
    # An old quorum of a committee remains one until the committee grows, which takes seven seats.
    scripts = (draw_script(request.plan(seed), Random(f"script/{seed}")) for seed in range(100))
    large = (seed for seed, script in enumerate(scripts) if any(len(s.active) > 6 for s in script))
    seeds = range(20) if ENGINES[engine].weighted else large
    rules = (request.run(seed, count_old_quorum(engine)).rule for seed in seeds)
    assert any(rule in {"durable on a quorum", "decisions are proved"} for rule in rules)
