"""The validators' table and the quorum on the network page."""

from dataclasses import replace

import pytest
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.network import routes
from gridpact.apps.web.network.validators import ValidatorSet, ValidatorState, _find_quorum
from gridpact.node.rpc.messages import PeerStatus


def build_set(engine, online, offline=()):
    states = [(weight, "online") for weight in online] + [(weight, "offline") for weight in offline]
    members = [ValidatorState(f"v{n}", *state, n == 0, False) for n, state in enumerate(states)]
    return ValidatorSet(engine, members, _find_quorum(engine))


@pytest.mark.parametrize(
    ("engine", "online", "offline", "commits", "has_spare"),
    [
        ("pbft", [1, 1, 1, 1], [], True, True),
        ("pbft", [1, 1, 1], [1], True, False),
        ("cometbft", [1, 1], [1], False, False),
        ("raft", [1, 1], [1], True, False),
        ("raft", [1, 1], [1, 1], False, False),
        ("weighted-raft", [5, 1, 1, 1], [], True, False),
    ],
)
def test_the_quorum_follows_the_engine_and_the_weights(engine, online, offline, commits, has_spare):
    validators = build_set(engine, online, offline)
    assert validators.has_quorum() == commits
    assert validators.has_quorum(after_failure=True) == has_spare


def test_a_lost_quorum_is_shown_even_if_the_node_reports_no_problem(visitor, monkeypatch):
    validators = build_set("pbft", [1, 1], [1])
    peers = PeerStatus(0, "v0", "v0", True, ["v1"])
    render = routes._render_network
    monkeypatch.setattr(routes, "_render_network", lambda request, _: render(request, peers))
    monkeypatch.setattr(routes, "read_validators", lambda *_: validators)
    page = words_of(visitor.get("/network/details"))
    assert "Ledger Waiting" in page
    assert "2 of 3 Too few for a quorum" in page
    assert "v2 Unreachable 33%" in page
    validators = replace(validators, members=validators.members[:2])
    assert "Ledger Running" in words_of(visitor.get("/network/details"))
