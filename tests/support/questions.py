"""Ways to get an action past the questions that a test provokes."""

import pytest

from gridpact import Community
from gridpact.community import clock
from gridpact.community.actions.execution import apply_plan, make_plan
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.database.versions import read_version
from gridpact.community.office import KEY, Office
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock


def read_state(folder):
    return read_version(folder), Office.open(folder).nonce, Community(folder).list_history()


def apply_after_stop(folder, action, *codes):
    """Check that exactly these questions stop an action and nothing changes; then accept them."""
    before = read_state(folder)
    with pytest.raises(InputError) as stop:
        Community(folder).apply(action, accept=["another_code"])
    assert {problem.code for problem in stop.value.problems} == {*codes, "unanswered"}
    assert read_state(folder) == before
    return Community(folder).apply(action, accept=codes)


def apply_as_person(folder, action, *codes):
    """Apply an action as a person who says yes to its questions, which must have these codes.

    Unlike `accept`, this leaves a lasting question open.
    """
    office = Office.open(folder)
    session = Session(office, clock.today(office), clock.now(office), lambda: unlock(folder / KEY))
    plan = make_plan(action, session)
    assert {finding.code for finding in plan.questions} <= set(codes)
    findings = apply_plan(action, plan, session, Request("command", "treasurer")).findings
    return [*plan.findings, *findings]
