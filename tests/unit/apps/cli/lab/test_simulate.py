"""The command `simulate`."""

import json

import pytest
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.core.errors import InputError

KEYS = {
    "protocol",
    "profile",
    "seeds",
    "messages",
    "messages_per_s",
    "violations",
    "liveness_failures",
}


def test_a_sound_protocol() -> None:
    result = CliRunner().invoke(app, ["lab", "consensus", "raft", "--seeds", "0:3", "--json"])
    assert result.exit_code == 0
    facts = json.loads(result.stdout)
    assert not KEYS - facts.keys()
    assert facts["violations"] == facts["liveness_failures"] == []
    assert facts["seeds"] == [0, 3]


def test_a_flawed_one_says_how_to_see_it_again() -> None:
    words = ["lab", "consensus", "weighted-raft", "--profile", "paper", "--seeds", "8:9"]
    result = CliRunner().invoke(app, [*words, "--json"])
    assert result.exit_code == 1
    (finding,) = json.loads(result.stdout)["violations"]
    assert finding["property"] == "quorums meet"
    assert finding["replay"] == "gridpact lab consensus weighted-raft --profile paper --seeds 8:9"
    again = CliRunner().invoke(app, [*finding["shrunk"].split()[1:], "--json"])
    assert again.exit_code == 1
    (violation,) = json.loads(again.stdout)["violations"]
    assert violation["property"] == "quorums meet"
    assert "quorums meet" in CliRunner().invoke(app, words).stdout


def test_every_order_of_a_few_events() -> None:
    words = ["lab", "consensus", "sdbft", "--orders", "1"]
    result = CliRunner().invoke(app, [*words, "--json"])
    assert result.exit_code == 0
    facts = json.loads(result.stdout)
    assert facts["violations"] == facts["liveness_failures"] == []
    assert facts["states"] == sum(beginning["states"] for beginning in facts["beginnings"]) > 10
    assert f"{facts['states']} states" in CliRunner().invoke(app, words).stdout


def test_the_paper_decides_two_blocks_in_some_order() -> None:
    words = ["lab", "consensus", "sdbft", "--profile", "paper", "--orders", "2"]
    result = CliRunner().invoke(app, [*words, "--json"])
    assert result.exit_code == 1
    violations = {
        violation["beginning"]: violation for violation in json.loads(result.stdout)["violations"]
    }
    fork = violations["the leader proposes two blocks"]
    assert fork["property"] == "state machine agreement"
    assert fork["replay"] == "gridpact " + " ".join(words)
    assert "b receives from a: Proposal height 1, turn 0" in fork["order"]
    assert fork["replay"] in CliRunner().invoke(app, words).stdout


@pytest.mark.parametrize(
    ("words", "problem"),
    [
        (["rat"], "'rat' is not one of: raft, weighted-raft"),
        (["raft", "--profile", "best"], "'best' is not one of: paper, hardened"),
        (["raft", "--seeds", "5"], "is not A:B"),
        (["raft", "--seeds", "-1:5"], "is not A:B"),
        (["raft", "--seeds", "5:5"], "is empty"),
        (["raft", "--seeds", "0:99999999"], "more than 10000000 seeds"),
        (["raft", "--faults", "crash,rain"], "'rain' is not one of: crash"),
        (["raft", "--keep", "1,x"], "'x' is not an action number"),
        (["raft", "--orders", "1"], "'raft' is not one of: pbft"),
        (["pbft", "--orders", "1", "--twins"], "--twins: applies only to random runs"),
        (["pbft", "--orders", "1", "--seeds", "0:5"], "--seeds: applies only to random runs"),
    ],
)
def test_bad_requests_are_named(words: list[str], problem: str) -> None:
    result = CliRunner().invoke(app, ["lab", "consensus", *words])
    assert isinstance(result.exception, InputError)
    assert problem in str(result.exception)
