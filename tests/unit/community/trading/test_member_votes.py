"""Founding with `--voting`, members' votes by command and page, and the validators' duty."""

import json
import shutil
from dataclasses import replace
from functools import partial
from unittest.mock import patch

import pytest
from tests.support.electing_community import MEMBERS, PARTNERS, back_validators, report
from tests.support.node_runs import advance, at, wait_until
from tests.support.running_community import set_up_meter
from tests.support.served_site import serving
from tests.support.trading_community import admit, init, run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse, read_form

from gridpact.apps.sites.folder import open_site
from gridpact.community.actions.founding import Founding
from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, LEDGER, Office
from gridpact.community.trading.validators import locate_local_validators
from gridpact.community.views.governance.elections import _explain, read_election
from gridpact.ledger.scores.elections import Election
from gridpact.ledger.scores.tallies import Tally
from gridpact.node.duty_key import open_duty_author
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.messages import NodeState
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import unlock
from gridpact.operations import elections
from gridpact.operations.duty import Assignment
from gridpact.operations.service import NodeService


@pytest.fixture(scope="module")
def first_election(tmp_path_factory):
    """The first election, which nobody has confirmed. The embedded engine keeps the ledger."""
    with patch.object(Founding, "list_problems", lambda _: ()):  # It rejects the stepped clock.
        options = "--local-validators", 5, "--voting", "delegates", "--term", "wait=2h"
        folder = init(tmp_path_factory.mktemp("votes"), "auction", *options)
    (folder / "node.json").unlink()
    admit(folder, MEMBERS)
    back_validators(folder)
    advance(folder, at(1, 12), office_agents(folder, unlock(folder / KEY)))
    advance(folder, at(2, 1))
    report(folder, 1)
    advance(folder, at(2, 3))
    return folder.parent


@pytest.fixture
def folder(first_election, tmp_path):
    return shutil.copytree(first_election, tmp_path / "copy") / "c"


def read_json(command, folder, *arguments):
    return json.loads(run("community", command, folder, *arguments, "--json"))


def run_partners(folder, monkeypatch, states):
    """Run the partners' duty, each beside a validator that reports this state."""
    office, homes = Office.open(folder), locate_local_validators(folder)
    monkeypatch.setattr(elections, "request_node_state", lambda home: states.get(home.name))
    duties = [
        Assignment(
            name,
            open_duty_author(homes / name, office.entries),
            office.market,
            partial(elections.confirm_election, homes / name),
        )
        for name in PARTNERS
    ]
    advance(folder, office.now_s() + 1, lambda _: duties)


def test_validators_that_cannot_vote_do_not_confirm(folder, monkeypatch):
    last = read_json("election", folder)["results"][-1]
    assert (last["validator"], last["conduct"], last["weight"]) == ("operator", 0, 0)
    states = dict.fromkeys(PARTNERS[:2], NodeState(0))
    for third in (None, NodeState(0, is_well=False), NodeState(0, non_voters=(PARTNERS[2],))):
        run_partners(folder, monkeypatch, states | {PARTNERS[2]: third})
        assert read_json("election", folder)["state"] == "waiting"
    assert run("community", "election", folder).count("not confirmed yet") == 2
    run_partners(folder, monkeypatch, states | {PARTNERS[2]: NodeState(0)})
    assert read_json("election", folder)["weights"] == dict.fromkeys(PARTNERS, 1)
    assert "audit ok" in run("ledger", "audit", folder / LEDGER)


def test_a_member_votes_on_its_page_and_by_command(folder):
    with browse(folder, "m1") as client:
        assert 'href="/me/trading"' in client.get("/me").text
        assert read_form(client.get("/me/vote"), "vote")["backed"] == ["validator-2"]
        page = client.post("/me/vote", data={"backed": "operator", "ballot": PARTNERS[:2]})
        assert read_form(page, "vote")["ballot"] == PARTNERS[:2]
        for wrong in ({"backed": "m2"}, {"backed": "", "ballot": "nobody"}):
            assert client.post("/me/vote", data=wrong).status_code == 422
        page = client.get("/network").text
        assert 'data-state="waiting"' in page
        assert "data-figures" not in page, "each validator has one backer"
    with browse(folder, "m1", can_write=False) as client:
        assert client.post("/me/vote", data={"backed": ""}).status_code == 422
    wrong = call("community", "vote", folder, "m1", "--back", "", "--ballot", "nobody")
    assert wrong.code == 2
    assert read_json("vote", folder, "Ada Moser") == {"backs": "operator", "ballot": PARTNERS[:2]}
    assert read_json("vote", folder, "m1", "--ballot", "") == {"backs": "operator", "ballot": []}
    assert "operator" not in run("community", "history", folder)
    run("ledger", "export", "m1", folder / LEDGER, "-o", path := folder.parent / "ada.json")
    assert json.loads(path.read_text("utf-8"))["backing"][0]["value"] == {"validator": "operator"}


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("auction --voting scores", "needs several validators"),
        ("auction --voting elected --local-validators 5", "is not one of"),
        ("auction --voting ballots --local-validators 4", "no choice"),
        ("auction --voting delegates --local-validators 5 --engine raft", "cannot leave"),
        ("auction --voting scores --local-validators 4 --engine ea-dpos", "its own voters"),
        ("blocks --voting scores --local-validators 2", "no contracts"),
    ],
)
def test_voting_that_could_not_work_founds_nothing(tmp_path, options, message):
    arguments = f"community init c --name C --unsealed --market {options}".split()
    done = call(*arguments, cwd=tmp_path)
    assert (done.code, list(tmp_path.iterdir())) == (2, [])
    assert message in " ".join(done.err.split())


@pytest.mark.parametrize("engine", ["score-dpos", "weighted-raft"])
def test_an_engine_that_is_named_after_scores_says_that_it_uses_none(tmp_path, engine):
    arguments = f"c --name C --unsealed --market auction --local-validators 3 --engine {engine}"
    assert "uses no scores" in call("community", "init", *arguments.split(), cwd=tmp_path).out
    assert call("community", "election", tmp_path / "c").code == 2


def test_a_test_network_says_that_its_engine_uses_no_scores(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.apps.cli.validators.devnet._run", lambda *_, **__: None)
    for engine, is_said in (("score-dpos", True), ("pbft", False)):
        done = call("validator", "devnet", "--out", tmp_path / engine, "--engine", engine)
        assert (done.code, "uses no scores" in done.err) == (0, is_said)


def test_figures_are_hidden_if_their_difference_is_one_member_s_score(folder):
    def is_hidden(named):
        tallies = [Tally("a", 0, 0, 6, 0), Tally("b", 0, 0, named, 0)]
        results = [election.results[0]._replace(tally=tally) for tally in tallies]
        return replace(election, ballots=6, results=results).has_small_group

    election = read_election(Office.open(folder).view)
    assert (is_hidden(5), is_hidden(6)) == (True, False)


def test_a_place_names_the_scores_if_they_broke_a_tie():
    tallies = [Tally("a", 1, 9, 1, 5), Tally("b", 1, 8, 1, 5), Tally("c", 1, 7, 1, 4)]
    election = Election(1, "2026-11-30", 0, 3, tallies, [], [])
    reasons = [str(_explain("delegates", election, tally, 1)) for tally in tallies]
    assert ["scores" in reason for reason in reasons] == [True, True, False]


def test_a_member_with_its_own_key_votes_from_its_device(folder):
    with NodeService(folder).in_background(), serving(open_site(folder)) as server:
        wait_until(lambda: is_listening(rpc_socket_path(folder)))
        port = server.address.rpartition(":")[2]
        settings = set_up_meter(folder, "m3", port, has_own_key=True) / "meter.toml"
        out = run("meter", "vote", settings, "--back", "operator", "--ballot", "operator", "--json")
        assert json.loads(out) == {"backs": "operator", "ballot": ["operator"]}
        for wrong in ("nobody", "No Body"):
            assert call("meter", "vote", settings, "--back", wrong).code == 2
    assert call("community", "vote", folder, "m3", "--back", "").code == 2
    assert read_json("vote", folder, "m3")["backs"] == "operator"
