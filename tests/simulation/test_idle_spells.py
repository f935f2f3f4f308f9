"""Every engine that suspends timers recovers from faults that strike while it is idle."""

import pytest
from tests.support.searches import search, sized

from gridpact.consensus.engines import ENGINES
from gridpact.consensus.raft import Profile
from gridpact.lab.simulator import Request
from gridpact.lab.simulator.idle import DeafTrial, IdleTrial
from gridpact.lab.simulator.trial import LIVENESS, run_plan

IDLING = ["flexible-raft", *(name for name, engine in ENGINES.items() if engine.idle_timers)]


@search
@pytest.mark.parametrize("protocol", IDLING)
def test_an_idle_network_recovers(protocol: str) -> None:
    request = Request(protocol, Profile.HARDENED)
    outcomes = [request.run(seed) for seed in range(1, sized(4, 40), 2)]
    assert [(result.seed, result.rule, result.words) for result in outcomes if result.rule] == []


def test_followers_that_ignore_their_former_leader_deadlock() -> None:
    request = Request("raft", Profile.HARDENED)
    assert run_plan(request.plan(17), kind=DeafTrial).rule == LIVENESS
    assert request.run(17).rule == ""


@pytest.mark.parametrize("protocol", IDLING)
def test_simulated_hosts_suspend_their_timers(protocol: str) -> None:
    plan = Request(protocol, Profile.HARDENED, kinds=("idle",)).plan(1)
    trial = IdleTrial(plan)
    trial.start()
    trial.world.run(plan.active_us)
    trial.world.idle_until_us = 3 * plan.active_us
    trial.world.run(2 * plan.active_us)
    voters = trial.world.hosts[: len(plan.weights)]
    assert [host.timers for host in voters if host.timers] == []
