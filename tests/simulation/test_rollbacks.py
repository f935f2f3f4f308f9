"""The signing guard under faults: a rollback, a Byzantine peer, and a power cut of all nodes."""

import pytest
from tests.support.searches import search, sized

from gridpact.consensus.raft import Profile
from gridpact.lab.simulator import Request, simulate
from gridpact.lab.simulator.rollbacks import BROKEN_GUARDS, GUARDED, RollbackTrial


@search
@pytest.mark.parametrize("protocol", GUARDED)
def test_campaign_finds_nothing(protocol: str) -> None:
    request = Request(protocol, Profile.HARDENED, rollbacks=True)
    report = simulate(request, 0, sized(4, 200), workers=0)
    assert report.violations == report.liveness_failures == report.outside_model == []
    assert report.rollbacks


@pytest.mark.parametrize("name", BROKEN_GUARDS)
def test_mutant_is_detected(name: str) -> None:
    mutant = BROKEN_GUARDS[name]
    plan = Request("pbft", Profile.HARDENED, rollbacks=True).plan(mutant.seed)
    assert RollbackTrial(plan, parts=mutant.parts).run().rule in mutant.rules
