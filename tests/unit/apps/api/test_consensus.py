"""`simulate_consensus` and `simulate_delegates`, against formulas and the studies."""

import numpy as np
import pandas as pd
import polars as pl
import pytest

from gridpact import simulate_consensus, simulate_delegates
from gridpact.consensus.engines import REPLICA_ENGINES, protocol_of
from gridpact.core.errors import InputError
from gridpact.lab.simulator import ONE_PROFILE, Violation, world
from gridpact.lab.simulator.timed import commits, first_block
from gridpact.papers.aeps22.byzantine.messages import decide_block
from gridpact.papers.wang24.delegates import study
from gridpact.papers.wang24.delegates.reputation import malicious_share

MEASURED = ["leader", "election_ms", "commit_ms", "everywhere_ms", "messages", "sent_kb"]
PROFILES = [(engine, "hardened") for engine in REPLICA_ENGINES] + [
    (engine, "paper") for engine in REPLICA_ENGINES if engine not in ONE_PROFILE
]
LAN = {"profile": "paper", "one_way_ms": (0.2, 1)}


@pytest.mark.parametrize(
    ("protocol", "profile", "messages"), [("sdbft", "paper", 297), ("pbft", "hardened", 19_800)]
)
def test_messages_of_a_block_at_100_delegates(protocol, profile, messages):
    """SDBFT sends 3 (K - 1) messages, and PBFT 2 K (K - 1)."""
    assert simulate_consensus(protocol, 100, profile=profile)["messages"].item() == messages


@pytest.mark.parametrize(
    ("name", "protocol", "profile"),
    [
        ("our reading of SDBFT", "sdbft", "paper"),
        ("SDBFT, hardened", "sdbft", "hardened"),
        ("PBFT", "pbft", "hardened"),
    ],
)
def test_a_block_costs_the_same_as_in_the_study(name, protocol, profile):
    block = decide_block(name, 11, bytes(1000))
    table = simulate_consensus(protocol, 11, profile=profile)
    measured = table.select("messages", "sent_kb", "everywhere_ms").row(0)
    assert measured == (block.messages, block.sent_bytes / 1000, block.took_ms)


@pytest.mark.parametrize(("protocol", "profile"), PROFILES)
def test_every_protocol_commits_after_at_least_a_round_trip(protocol, profile):
    table = simulate_consensus(protocol, 5, profile=profile, one_way_ms=(5, 8), runs=2)
    assert table.columns == ["protocol", "profile", "validators", "run", *MEASURED]
    assert table[:, :4].rows() == [(protocol, profile, 5, 0), (protocol, profile, 5, 1)]
    for commit_ms, everywhere_ms in table.select("commit_ms", "everywhere_ms").rows():
        assert 10 < commit_ms <= everywhere_ms


def test_the_highest_weight_leads_weighted_raft_but_anyone_leads_plain_raft():
    weights = {"-wind": 0, "Müller & Söhne": 50.0001, "hydro": 50, "pv": np.float32(12.5)}
    weighted = simulate_consensus("weighted-raft", weights, runs=30, **LAN)
    assert set(weighted["leader"]) == {"Müller & Söhne"}
    plain = simulate_consensus("raft", dict.fromkeys(weights, 7), runs=30, **LAN)
    assert set(plain["leader"]) == set(weights)


def test_a_leader_with_most_of_the_weight_commits_without_a_round_trip():
    table = simulate_consensus("weighted-raft", {"a": 1, "b": 1000, "c": 1})
    assert table["commit_ms"].item() < 10 < table["everywhere_ms"].item()


def test_equal_weights_rank_by_name_in_any_order():
    table = simulate_consensus("weighted-raft", {"c": 2, "b": 2, "a": 1}, **LAN)
    assert table["leader"].item() == "b"


def test_the_seed_fixes_the_runs_and_another_seed_shares_none():
    def simulate(seed):
        return simulate_consensus("raft", np.int64(3), runs=3, seed=seed, **LAN)[MEASURED].rows()

    assert simulate(1) == simulate(np.int64(1))
    assert not set(simulate(1)) & set(simulate(2))


def test_a_run_without_a_leader_has_nulls():
    """The votes take longer to return than the paper's timeout of 100 + 5 n ms."""
    table = simulate_consensus("weighted-raft", 4, profile="paper", one_way_ms=200)
    assert table[MEASURED].row(0) == (None,) * len(MEASURED)
    assert table.schema == simulate_consensus("raft", 3).schema


def test_a_run_keeps_what_it_reached_before_the_time_was_over(monkeypatch):
    monkeypatch.setattr(commits, "PATIENCE_US", 30_000)
    row = simulate_consensus("sdbft", 4, profile="paper").row(0, named=True)
    assert [name for name in MEASURED if row[name] is None] == MEASURED[3:]


def test_elections_that_use_up_the_events_give_nulls(monkeypatch):
    for module in (world, first_block):
        monkeypatch.setattr(module, "STEPS_MAX", 100)
    table = simulate_consensus("weighted-raft", 4, profile="paper", one_way_ms=200)
    assert table["leader"].item() is None


def test_an_invalid_commit_proof_is_not_hidden_as_a_null(monkeypatch):
    monkeypatch.setattr(type(protocol_of("pbft")), "proves", lambda *_: False)
    with pytest.raises(Violation):
        simulate_consensus("pbft", 7)


@pytest.mark.parametrize(
    ("arguments", "rejected"),
    [
        ({"protocol": "cometbft", "profile": "paper"}, ["protocol"]),
        ({"protocol": ["raft"], "profile": None}, ["protocol", "profile"]),
        ({"protocol": "pbft", "profile": "paper"}, ["profile"]),
        ({"validators": 4.5, "runs": 1.5, "seed": 0.5}, ["validators", "runs", "seed"]),
        ({"validators": 2, "runs": 0, "seed": -1}, ["validators", "runs", "seed"]),
        ({"validators": 151, "runs": True}, ["validators", "runs"]),
        ({"validators": ["a", "b", "c"]}, ["validators"]),
        ({"validators": {"a": 1, "b": 1}}, ["validators"]),
        ({"validators": {"a": 1, "b": 1, "c": 2}}, ["validators"]),
        (
            {"validators": {"a": -1, "b": float("nan"), 3: 1, "d": [1]}},
            ["validators['a']", "validators['b']", "validators[3]", "validators['d']"],
        ),
        *(
            ({"one_way_ms": delay}, ["one_way_ms"])
            for delay in (0, "10", float("inf"), (5, 1), (1, 2, 3), (1, None))
        ),
    ],
)
def test_all_bad_arguments_of_a_consensus_are_listed(arguments, rejected):
    with pytest.raises(InputError) as caught:
        simulate_consensus(**{"protocol": "raft", "validators": 4} | arguments)
    assert [problem.where for problem in caught.value.problems] == rejected


@pytest.mark.parametrize(
    ("arguments", "variant"),
    [
        ({}, study.SEATED),
        ({"election": "lot"}, study.SEATED_BY_LOT),
        ({"election": "stake"}, study.SEATED_PLAIN),
        ({"ban_rounds": 0}, study.SEATED_NO_BAN),
        ({"turning": "all"}, study.LITERAL),
        ({"election": "stake", "turning": "all"}, study.PLAIN),
    ],
)
def test_the_runs_of_delegates_are_the_samples_of_the_study(arguments, variant):
    rules = (study.VARIANTS | study.ONLY_SEATED)[variant]
    assert simulate_delegates(runs=2, **arguments).rows() == [
        (run, number, 100 * share)
        for run in range(2)
        for number, share in enumerate(malicious_share(rules, run), start=1)
    ]


def test_delegates_that_are_never_replaced_turn_at_the_given_rate():
    table = simulate_delegates(
        "stake", nodes=300, delegates=200, rounds=3, turn_probability=0.3, runs=20
    )
    means = table.group_by("round").agg(pl.mean("malicious_percent")).sort("round")
    assert means["malicious_percent"].to_list() == pytest.approx([30, 51, 65.7], abs=3)


@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize("election", ["score", "lot"])
def test_a_round_in_which_all_nodes_are_banned_is_null(election):
    table = simulate_delegates(
        election, nodes=4, delegates=2, rounds=5, turn_probability=1, ban_rounds=3, runs=1
    )
    assert table["malicious_percent"].to_list() == [100, 100, None, None, 100]


@pytest.mark.parametrize(
    "arguments",
    [
        {"nodes": 150.5, "delegates": 0.5, "rounds": 2.5, "ban_rounds": 1.5, "runs": 1.5},
        {"election": "vote", "turn_probability": 10, "turning": True, "seed": -1},
        {"nodes": "150", "rounds": 0, "turn_probability": float("nan"), "ban_rounds": -1},
        {"delegates": 151},
    ],
)
def test_all_bad_arguments_of_delegates_are_listed(arguments):
    with pytest.raises(InputError) as caught:
        simulate_delegates(**arguments)
    assert [problem.where for problem in caught.value.problems] == list(arguments)


def test_a_series_of_weights_keeps_its_labels_and_their_type() -> None:
    weights = pd.Series({10: 1.0, 2: 9.0, 7: 1.0})
    by_id = simulate_consensus("weighted-raft", weights, runs=3)
    by_name = simulate_consensus("weighted-raft", {"c": 1, "a": 9, "b": 1}, runs=3)
    assert by_id.drop("leader").equals(by_name.drop("leader"))
    assert by_id["leader"].to_list() == [{"a": 2, "b": 7, "c": 10}[n] for n in by_name["leader"]]
    with pytest.raises(InputError):
        simulate_consensus("raft", pd.Series(1, index=[*"abca"]))
