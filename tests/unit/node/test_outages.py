"""The rule by which a wait for a node ends, on a simulated clock."""

import asyncio
from pathlib import Path

import pytest

from gridpact.core.text.translation import select_browser_variant
from gridpact.node.client import outages
from gridpact.node.client.outages import (
    FORGOTTEN_S,
    CommitPendingError,
    NodeDownError,
    Outage,
    await_node,
    note_state,
)
from gridpact.node.rpc.messages import NodeState

HOME = Path("/srv/lindenhof")
NO_QUORUM = NodeState(0, is_well=False, has_quorum=False)


@pytest.fixture(autouse=True)
def _no_earlier_outage(monkeypatch):
    monkeypatch.setattr(outages, "_observations", {})


def find_end(read_state):
    """Poll once a second for an hour; return the time and the reason of giving up, or None."""
    ends = ((now_s, note_state(HOME, read_state(now_s), now_s)) for now_s in range(3600))
    return next((end for end in ends if end[1]), None)


@pytest.mark.parametrize(
    ("state", "end"),
    [
        (NO_QUORUM, (15, Outage.NO_QUORUM)),
        (Outage.STOPPED, (20, Outage.STOPPED)),
        (NodeState(0, stalled_s=10), (180, Outage.STALLED)),
        (NodeState(0, is_well=False), (180, Outage.STALLED)),
        (NodeState(0), None),
    ],
)
def test_each_outage_ends_a_wait(state, end):
    assert find_end(lambda _: state) == end


def test_a_slow_job_goes_on_while_blocks_arrive():
    assert find_end(lambda now_s: NodeState(0, stalled_s=10, height=now_s // 120)) is None
    # A follower that reaches only its leader reports no quorum, and yet commits.
    assert find_end(lambda now_s: NodeState(0, has_quorum=False, height=now_s // 10)) is None


def test_a_quorum_that_returns_in_time_restarts_the_count():
    assert find_end(lambda now_s: NO_QUORUM if now_s % 14 else NodeState(0)) is None


def test_a_later_wait_ends_at_once_unless_the_outage_is_forgotten():
    end_s, _ = find_end(lambda _: NO_QUORUM)
    assert note_state(HOME, NO_QUORUM, end_s + 1) is Outage.NO_QUORUM
    assert note_state(HOME / "other", NO_QUORUM, end_s + 1) is None
    assert note_state(HOME, NO_QUORUM, end_s + 1 + FORGOTTEN_S) is None


@pytest.mark.parametrize(("submits", "code"), [(False, "no_quorum"), (True, "commit_pending")])
def test_the_error_says_whether_the_change_may_take_effect(monkeypatch, submits, code):
    monkeypatch.setattr(outages, "QUORUM_S", 0)
    monkeypatch.setattr(outages, "request_node_state", lambda _: NO_QUORUM)
    with pytest.raises(NodeDownError) as caught:
        asyncio.run(await_node(HOME, asyncio.Event().wait(), submits=submits))
    [problem] = caught.value.problems
    assert (problem.code, isinstance(caught.value, CommitPendingError)) == (code, submits)
    assert str(HOME) in str(problem)
    assert str(HOME) not in str(select_browser_variant(problem.message_source)) + problem.where
