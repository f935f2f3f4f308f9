"""Ways to get an action past the questions that a test provokes."""

import re

import pytest
from tests.unit.apps.cli.small_run import read_answers
from typer.testing import CliRunner

from gridpact import Community
from gridpact.apps.cli import app
from gridpact.community import clock
from gridpact.community.actions.execution import apply_plan, make_plan
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.database.versions import read_version
from gridpact.community.office import KEY, Office
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock


class AnsweringCommunity(Community):
    """Reads the questions that stop an action, and answers them if `accept` names their codes."""

    def apply(self, action, plan=None, *, accept=(), **options):
        try:
            return super().apply(action, plan, accept=accept, **options)
        except InputError as error:
            *questions, last = error.problems
            if last.code != "unanswered" or not {item.code for item in questions} <= set(accept):
                raise
        answers = re.findall(r"\w+:\w+", last.message)
        return super().apply(action, plan, accept=[*accept, *answers], **options)


def invoke(words):
    """Run a command with Typer's runner, and answer the questions whose codes it accepts."""
    result = CliRunner().invoke(app, words)
    answers = read_answers(words, str(result.exception))
    return CliRunner().invoke(app, [*words, *answers]) if answers else result


def perform(action, session, request, seen=""):
    """Apply an action as a person who confirms whatever its plan asks."""
    plan = make_plan(action, session, seen)
    return apply_plan(action, plan, session, request, plan.answers)


def read_state(folder):
    return read_version(folder), Office.open(folder).nonce, Community(folder).list_history()


def apply_after_stop(folder, action, *codes):
    """Check that exactly these questions stop an action and nothing changes; then accept them."""
    before = read_state(folder)
    with pytest.raises(InputError) as stop:
        Community(folder).apply(action, accept=["another_code"])
    assert {problem.code for problem in stop.value.problems} == {*codes, "unanswered"}
    assert read_state(folder) == before
    return AnsweringCommunity(folder).apply(action, accept=codes)


def apply_as_person(folder, action, *codes):
    """Apply an action as a person who says yes to its questions, which must have these codes.

    Unlike `accept`, this leaves a lasting question open.
    """
    office = Office.open(folder)
    session = Session(office, clock.today(office), clock.now(office), lambda: unlock(folder / KEY))
    plan = make_plan(action, session)
    assert {finding.code for finding in plan.questions} <= set(codes)
    outcome = apply_plan(action, plan, session, Request("command", "treasurer"), plan.answers)
    return [*plan.findings, *outcome.findings]
