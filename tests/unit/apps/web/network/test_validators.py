"""The quorum, the bans and the picture of the validators on the ledger's page."""

import re
from itertools import combinations

import pytest
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.network import page, routes, validators
from gridpact.apps.web.network.scene import NARROW, WIDE, draw_scene
from gridpact.apps.web.network.status import NodeReport
from gridpact.apps.web.network.validators import ValidatorSet, ValidatorState, list_bans
from gridpact.consensus.dpos.hardened.queue import Equivocation, Proposers
from gridpact.consensus.engines import protocol_of
from gridpact.node.rpc.messages import NodeState, PeerStatus

UNEQUAL = [24, 29, 27, 25, 22]


def build_set(engine, online, offline=()):
    states = [(weight, "online") for weight in online] + [(weight, "offline") for weight in offline]
    members = [ValidatorState(f"v{n}", *state, n == 0, False) for n, state in enumerate(states)]
    return ValidatorSet(engine, members)


@pytest.fixture
def show(visitor, monkeypatch):
    """Return a function that renders a page beside the node `v0`, which reports no problem."""

    def render(engine, weights, connected, path="/network", **state):
        named = {f"v{index}": weight for index, weight in enumerate(weights)}
        peers = PeerStatus(0, "v0", "v0", True, connected) if connected is not None else None

        async def ask_node(_):
            return NodeReport(peers, peers and NodeState(0, **state), [])

        for module in (page, routes):
            monkeypatch.setattr(module, "ask_node", ask_node)
        monkeypatch.setattr(validators, "find_engine", lambda _: engine)
        monkeypatch.setattr(validators, "get_weights", lambda *_: (0, named))
        return visitor.get(path)

    return render


def read_states(response):
    return dict(re.findall(r'data-validator="(v\d+)" data-state="(\w+)"', response.text))


@pytest.mark.parametrize(
    ("engine", "online", "offline", "commits", "has_spare", "enough"),
    [
        ("pbft", [1, 1, 1, 1], [], True, True, 3),
        ("pbft", [1, 1, 1], [1], True, False, 3),
        ("pbft", [1, 1, 1, 1], [1, 1], True, False, 4),
        ("cometbft", [1, 1, 1, 1], [1, 1], False, False, 5),
        ("sdbft", [1, 1], [1], True, False, 2),
        ("raft", [1, 1], [1, 1], False, False, 3),
        ("weighted-raft", [5, 1, 1, 1], [], True, False, 4),
        ("score-dpos", UNEQUAL[:3], UNEQUAL[3:], True, False, 4),
    ],
)
def test_the_quorum_follows_the_engine_and_the_weights(
    engine, online, offline, commits, has_spare, enough
):
    members = build_set(engine, online, offline)
    assert members.has_quorum() == commits
    assert members.has_quorum(after_failure=True) == has_spare
    assert members.enough_count == enough


@pytest.mark.parametrize("engine", ["pbft", "score-dpos", "sdbft"])
@pytest.mark.parametrize("weights", [UNEQUAL, [1] * 3, [1] * 6, [20, 20, 21, 23, 24, 24, 29]])
def test_the_votes_needed_are_those_of_the_replicas(engine, weights):
    named, shown = dict(zip("abcdefg", weights, strict=False)), build_set(engine, weights)
    members = protocol_of(engine).replica_kind.members_kind(named)
    for count in range(len(named) + 1):
        groups = list(combinations(named, count))
        for group in groups:
            assert members.is_quorum(group) == (members.weight(group) >= shown.votes_needed)
        assert all(map(members.is_quorum, groups)) == (count >= shown.enough_count)


def test_a_lost_quorum_is_shown_even_if_the_node_reports_no_problem(show):
    lost = show("pbft", [1] * 4, ["v1", "v2"], non_voters=("v2",))
    assert 'data-ledger-state="waiting"' in lost.text
    assert 'role="alert"' in lost.text
    assert read_states(lost) == {"v0": "online", "v1": "online", "v2": "silent", "v3": "offline"}
    assert "Ledger Waiting" in words_of(show("pbft", [1] * 4, ["v1"], "/network/details"))
    assert 'data-ledger-state="degraded"' in show("pbft", [1] * 4, ["v1", "v2"]).text
    assert 'data-ledger-state="well"' in show("pbft", [1] * 4, ["v1", "v2", "v3"]).text
    assert set(read_states(show("pbft", [1] * 4, None)).values()) == {"unknown"}


def test_only_the_committee_counts_where_the_engine_chooses_one(show):
    committee = ("v0", "v1", "v2", "v4")
    enough = show("improved-pbft", [1] * 5, ["v1", "v4"], voters=committee)
    assert 'data-ledger-state="degraded"' in enough.text
    too_few = show("improved-pbft", [1] * 5, ["v1", "v3"], voters=committee)
    assert 'data-ledger-state="waiting"' in too_few.text


def test_raft_is_not_said_to_sign(show):
    signed, unsigned = (
        words_of(show(engine, [1] * 3, ["v1", "v2"])) for engine in ("pbft", "raft")
    )
    assert re.search("(?i)signs|signing", signed)
    assert not re.search("(?i)signs|signing|signed", unsigned)


def test_the_engine_s_bans_are_shown_with_their_reasons(show):
    weights = {f"v{index}": 1 for index in range(5)}
    # In view 1, v1 has replaced v0, and ends the turn with evidence against v3.
    queue = Proposers(weights).next_queue(1, list(weights), [Equivocation("v3", ())])
    bans = Proposers(weights, queue).bans
    assert [ban.name for ban in list_bans(NodeState(0, bans=bans))] == ["v0", "v3"]
    text = show("score-dpos", [1] * 5, list(weights), bans=bans).text
    assert re.findall(r'data-ban="(\w+)" data-reason="(.*?)"', text) == [
        ("v0", "missed-turn"),
        ("v3", "double-signing"),
    ]
    assert 'data-ledger-state="degraded"' in text


@pytest.mark.parametrize("count", range(1, 12))
def test_no_two_signs_of_the_picture_overlap(count):
    members = build_set("pbft", [1] * count)
    for canvas, (width, height) in ((WIDE, (140, 140)), (NARROW, (68, 80))):
        scene = draw_scene(members, ["name"] * count, canvas)
        assert len(scene.segments) == count
        places = [segment.place for segment in scene.segments if segment.place]
        assert len(places) == (count if count in canvas.places else 0)
        for (x1, y1), (x2, y2) in combinations(places, 2):
            assert abs(x1 - x2) >= width or abs(y1 - y2) >= height
    assert not draw_scene(members, ["x" * 30] * count, WIDE).has_buildings


@pytest.mark.parametrize("weights", [[1] * 5, UNEQUAL, [40, 30, 20, 5, 5]])
def test_the_stated_number_of_signers_covers_every_minimal_quorum(show, weights):
    voters = build_set("pbft", weights)
    sizes = {
        size
        for size in range(1, 6)
        for group in combinations(weights, size)
        if sum(group) - min(group) < voters.votes_needed <= sum(group)
    }
    assert voters.fewest_count == min(sizes) <= max(sizes) <= voters.enough_count
    has_range = f"{voters.fewest_count} to {voters.enough_count}" in show("pbft", weights, []).text
    assert has_range == (voters.fewest_count < voters.enough_count)
