"""A run's members commit its transactions with a simulated protocol, by their scores."""

import json
import shutil
from pathlib import Path

import polars as pl
import pytest
from tests.unit.apps.cli.small_run import call

import gridpact
from gridpact.consensus.engines import PAPER_ENGINES, REPLICA_ENGINES
from gridpact.consensus.raft import Profile
from gridpact.consensus.state_machine import Decide
from gridpact.core.errors import InputError, InvariantError, SettingWarning
from gridpact.lab.closed_loop import market_rounds
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.timed import busy_hosts, commits
from gridpact.simulation.reports.erasure import file_names, write_without

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

PAPERS = Path(__file__).resolve().parents[2] / "examples/papers"
XIONG23, WANG24 = PAPERS / "xiong23.toml", PAPERS / "wang24.toml"


@pytest.fixture(scope="module")
def embedded():
    return gridpact.run(XIONG23, days=1)


def replay(run, engine, profile=Profile.PAPER):
    return market_rounds.replay_consensus(run.result, run.result.ledger.path, engine, profile, 4)


def count_leads(run, member):
    days = run.consensus.group_by("billing_day", maintain_order=True)
    return days.agg(share=(pl.col("leader") == member).mean())["share"].to_list()


@pytest.mark.parametrize(
    ("scenario", "engine"),
    [(XIONG23, "weighted-raft"), (WANG24, "score-dpos"), ("aeps22", "sdbft")],
    ids=["xiong23", "wang24", "aeps22"],
)
def test_a_replay_commits_every_transaction_and_changes_no_hash(tmp_path, scenario, engine):
    plain = gridpact.run(scenario)
    out = tmp_path / "out"
    done = call("run", scenario, "--engine", engine, "--profile", "paper", "--out", out)
    assert done.code == 0, done.err
    summary = json.loads((out / "run.json").read_text("utf-8"))
    assert summary["market_state_root"] == plain.result.ledger.market_state_root
    assert summary["ledger"]["record_hash"] == plain.result.ledger.record_hash
    assert summary["consensus"]["protocol"] == engine
    assert 'id="consensus"' in (out / "report.html").read_text("utf-8")

    table = pl.read_parquet(out / "tables/consensus.parquet")
    assert table["transactions"].sum() == plain.result.ledger.transactions
    assert table["round"].to_list() == list(range(1, summary["consensus"]["rounds"] + 1))
    assert table["baseline_messages"].null_count() == 0
    assert table.equals(gridpact.run(scenario, engine=engine, profile="paper").consensus)
    assert plain.consensus.is_empty()


def test_a_seller_that_fails_to_deliver_loses_its_lead(tmp_path):
    folder = shutil.copytree(PAPERS, tmp_path / "papers")
    readings = pl.read_csv(folder / "xiong23.csv")
    readings.with_columns(solar=pl.col("solar").max().over(pl.col("time").str.tail(5))).write_csv(
        folder / "xiong23.csv"
    )
    options = {"engine": "weighted-raft", "profile": "paper"}
    assert count_leads(gridpact.run(folder / "xiong23.toml", **options), "solar")[1:] == [1, 1]
    assert count_leads(gridpact.run(XIONG23, **options), "solar")[1:] == [1, 0]


def test_the_best_composite_scores_propose_on_the_next_day():
    result = gridpact.run(WANG24, engine="score-dpos", profile="paper").result
    first, second = result.consensus.days
    scores = result.scores[0].composite_micro
    assert {row.commit.leader for row in first.rounds} == set(scores)
    assert {row.commit.leader for row in second.rounds} == set(sorted(scores, key=scores.get)[-4:])


def test_a_run_says_if_its_protocol_got_no_scores():
    with pytest.warns(SettingWarning) as caught:
        result = gridpact.run(XIONG23, days=2, engine="score-dpos", profile="paper").result
    assert not result.consensus.has_scores
    assert any(str(warning.message).startswith("market.voting ") for warning in caught)


def test_sdbft_sends_its_papers_messages_and_pbft_its_own(embedded):
    for row in replay(embedded, "sdbft").rounds[1:]:
        assert row.commit.messages == 3 * (4 - 1)
        assert row.baseline.messages >= 2 * 4 * (4 - 1)


@pytest.mark.parametrize("engine", REPLICA_ENGINES)
def test_every_hardened_protocol_commits_a_day(embedded, engine):
    rounds = replay(embedded, engine, Profile.HARDENED).rounds
    assert sum(row.transactions for row in rounds) == embedded.result.ledger.transactions
    assert all(0 < row.commit.commit_us <= row.commit.everywhere_us for row in rounds)


def test_the_engines_with_a_paper_profile_are_those_that_the_simulator_has():
    assert set(PAPER_ENGINES) == set(commits.PAPER_PROFILES)


def lose(decisions, held):
    return [] if len(held) == 3 else decisions


def repeat_the_round_before(decisions, held):
    return [held[-2], *decisions] if len(held) == 3 else decisions


def swap_two_rounds(decisions, held):
    return {3: [], 4: [*decisions, held[-2] if held[1:] else None]}.get(len(held), decisions)


@pytest.mark.parametrize("fault", [lose, repeat_the_round_before, swap_two_rounds])
@pytest.mark.parametrize("faulty", [{"gas"}, {"gas", "shops", "solar", "works"}])
def test_a_protocol_that_loses_or_reorders_a_round_fails_the_run(monkeypatch, fault, faulty):
    class Mutant(busy_hosts.BusyReplica):
        def __init__(self, *arguments):
            super().__init__(*arguments)
            self.held = []

        def step(self, event, now_ms):
            effects = super().step(event, now_ms)
            decisions = [effect for effect in effects if isinstance(effect, Decide)]
            if not decisions or self._host.name not in faulty:
                return effects
            self.held += decisions
            return [*fault(decisions, self.held), *(e for e in effects if e not in decisions)]

    monkeypatch.setattr(busy_hosts, "BusyReplica", Mutant)
    with pytest.raises((InvariantError, Violation)):
        gridpact.run(XIONG23, days=1, engine="sdbft", profile="paper")


@pytest.mark.parametrize(
    ("options", "where"),
    [
        ({"profile": "paper"}, "engine"),
        ({"profile": "paper", "engine": "pbft"}, "engine"),
        ({"profile": "hardened", "engine": "cometbft"}, "engine"),
        ({"profile": "textbook", "engine": "raft"}, "profile"),
        ({"profile": "paper", "engine": "raft", "validators": 2}, "validators"),
        ({"profile": "paper", "engine": "raft", "validators": 5}, "validators"),
    ],
)
def test_a_replay_that_cannot_run_is_refused_before_anything_is_written(tmp_path, options, where):
    with pytest.raises(InputError) as refusal:
        gridpact.run(XIONG23, out=tmp_path / "out", **options)
    assert [problem.where for problem in refusal.value.problems] == [where]
    assert not list(tmp_path.rglob("*.*"))


def test_erasing_a_member_removes_it_from_the_replay(tmp_path):
    out = tmp_path / "out"
    gridpact.run(WANG24, engine="score-dpos", profile="paper", out=out)
    for path in (out / "report.html", out / "tables/consensus.parquet"):
        assert file_names(path, "seller-2")
        assert write_without(path, "seller-2")
        assert not file_names(path, "seller-2")
