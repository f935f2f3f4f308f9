"""A run's members commit its transactions with a simulated protocol, and its scores choose them."""

import json
import shutil
from dataclasses import replace
from datetime import date
from hashlib import sha256
from pathlib import Path
from random import Random

import polars as pl
import pytest
from tests.support.searches import search, sized
from tests.support.street import offend, street
from tests.unit.apps.cli.small_run import call

import gridpact
from gridpact.consensus.engines import PUBLISHED_ENGINES, REPLICA_ENGINES
from gridpact.consensus.raft import Profile
from gridpact.consensus.state_machine import Decide
from gridpact.core.errors import InputError, InvariantError, SettingWarning
from gridpact.core.registry import MARKETS
from gridpact.lab.closed_loop import loop
from gridpact.lab.closed_loop.baseline import Baseline
from gridpact.lab.closed_loop.voters import ONE_WAY_US, Voters
from gridpact.lab.simulator.host import Violation
from gridpact.lab.simulator.timed import busy_hosts, commits
from gridpact.simulation.reports.erasure import file_names, write_without
from gridpact.simulation.scenario import builtin_scenario

pytestmark = pytest.mark.filterwarnings("ignore::gridpact.core.errors.SettingWarning")

PAPERS = Path(__file__).resolve().parents[2] / "examples/papers"
XIONG23, WANG24 = PAPERS / "xiong23.toml", PAPERS / "wang24.toml"
SDBFT = {"engine": "sdbft", "profile": "paper"}


def list_seats(run):
    return [set(day.weights) for day in run.result.consensus.days]


def count_leads(run, member):
    days = run.consensus.group_by("billing_day", maintain_order=True)
    return days.agg(share=(pl.col("leader") == member).mean())["share"].to_list()


@pytest.mark.parametrize("market", MARKETS)
def test_without_scores_or_misconduct_the_loop_changes_no_hash(market):
    scenario = street(slot_length_s=21_600)
    plain = gridpact.run(scenario, market=market).result.ledger
    looped = gridpact.run(scenario, market=market, validators=3, **SDBFT)
    ledger = looped.result.ledger
    assert ledger.market_state_root == plain.market_state_root
    assert ledger.record_hash == plain.record_hash
    assert looped.consensus["transactions"].sum() == plain.transactions
    assert looped.consensus["block"].max() == plain.height


def test_a_run_with_feedback_passes_its_audit_and_repeats_its_tables(tmp_path):
    scenario = street(
        12,
        days=4,
        market={"mechanism": "bilateral", "voting": "scores", "participation_permille": 300},
        consensus={"engine": "weighted-raft", "profile": "paper", "daily_elections": False},
        misconduct=[offend("default", 2), offend("offline", 1, **{"from": date(2016, 6, 8)})],
    )
    first, second = gridpact.run(scenario, out=tmp_path / "out"), gridpact.run(scenario)
    assert gridpact.audit(tmp_path / "out/ledger").record_hash == first.result.ledger.record_hash
    for table in ("consensus", "voters", "bills", "scores"):
        assert getattr(first, table).equals(getattr(second, table))
    days = first.result.consensus.days
    assert any(row.participation for row in days[-1].standings)
    assert count_leads(first, "home-1") == [1, 1, 0, 0]
    assert [day.weights for day in first.result.scores[:-1]] == [day.weights for day in days[1:]]
    assert first.consensus["round"].to_list() == list(range(1, len(first.consensus) + 1))


@search
def test_the_saving_of_weighted_raft_needs_participation_points():
    def measure_saving(permille):
        scenario = replace(builtin_scenario("xiong23"), participation_permille=permille)
        # The points grow by the day, so that the saving does too.
        run = gridpact.run(scenario, days=sized(60, 200)).result.consensus
        assert all(row.baseline.leader == row.commit.leader for row in run.rounds if row.baseline)
        return run.saving_percent

    with_points, without = measure_saving(300), measure_saving(0)
    assert with_points > 4
    assert without < with_points / 2


def test_a_seller_that_fails_to_deliver_loses_its_lead(tmp_path):
    folder = shutil.copytree(PAPERS, tmp_path / "papers")
    readings = pl.read_csv(folder / "xiong23.csv")
    readings.with_columns(solar=pl.col("solar").max().over(pl.col("time").str.tail(5))).write_csv(
        folder / "xiong23.csv"
    )
    options = {"engine": "weighted-raft", "profile": "paper"}
    assert count_leads(gridpact.run(folder / "xiong23.toml", **options), "solar")[1:] == [1, 1]
    assert count_leads(gridpact.run(XIONG23, **options), "solar")[1:] == [1, 0]


@pytest.mark.parametrize("engine", ["score-dpos", "raft"])
def test_the_best_composite_scores_get_the_next_seats_on_every_engine(engine):
    run = gridpact.run(
        street(15, 2, market={"voting": "delegates"}), engine=engine, profile="paper"
    )
    scores = run.result.scores[0].composite_micro
    assert list_seats(run)[1] == set(sorted(scores, key=scores.get)[-5:])
    assert set(run.result.scores[1].delegates) == list_seats(run)[1]


@pytest.mark.parametrize("market", ["auction", "bilateral", "requests"])
def test_a_default_lowers_a_sellers_and_a_buyers_credit(market):
    def read_credit(**tables):
        scenario = street(days=3, market={"mechanism": market, "scores": True}, **tables)
        # A buyer defaults only if there is enough on offer for twice its need.
        scenario["population"] = {"homes": 12, "pv_percent": 60}
        result = gridpact.run(scenario, engine="memory").result
        return result.scenario.members, result.scores[-1].credit_micro

    members, honest = read_credit()
    plants = {member.participant_id for member in members if member.pv_column}
    best = [
        max((name for name in honest if (name in plants) == sells), key=honest.get)
        for sells in (True, False)
    ]
    for name in best:
        _, credit = read_credit(misconduct=[{"members": [name], "does": "default"}])
        assert credit[name] < honest[name]


@pytest.mark.parametrize("does", ["offline", "wrong_block"])
@pytest.mark.parametrize(
    ("engine", "profile"), [("sdbft", "paper"), ("score-dpos", "paper"), ("pbft", "hardened")]
)
def test_a_failed_leader_is_replaced_and_misses_the_next_elections(engine, profile, does):
    scenario = street(
        12,
        days=4,
        market={"voting": "delegates"},
        consensus={"ban_days": 2},
        misconduct=[offend(does, 1, to=date(2016, 6, 6))],
    )
    run = gridpact.run(
        scenario, engine=engine, profile=profile, score=lambda row: 1 + (row.member == "home-1")
    )
    assert ["home-1" in seats for seats in list_seats(run)] == [True, False, False, True]
    assert set(run.consensus["replaced"]) == {"home-1", ""}
    assert run.voters.filter(banned=1)["participant"].to_list() == ["home-1"] * 2
    assert not any(row.commit.is_wrong or row.late_orders for row in run.result.consensus.rounds)


@pytest.mark.parametrize("market", ["auction", "bilateral", "requests", "microgrid", "blocks"])
def test_orders_miss_their_gate_if_the_round_takes_longer_than_their_lead(market):
    run = gridpact.run(street(consensus={"order_lead_s": 0} | SDBFT), market=market)
    late = run.consensus["late_orders"].sum()
    assert late == run.result.ledger.transactions - run.result.receipts["ACCEPTED"] > 0
    assert not any(slot.state.trades for slot in run.result.slots)
    assert not any("rejected" in remark for remark in run.result.remarks)


def test_more_orders_than_a_validator_forwards_at_once_can_be_late():
    run = gridpact.run(street(260, consensus={"order_lead_s": 0, "validators": 3} | SDBFT))
    assert run.consensus["late_orders"].max() > 250


def test_a_wrong_block_that_a_majority_approves_costs_the_rounds_orders():
    run = gridpact.run(street(4, misconduct=[offend("wrong_block", 1, 2, 3, 4)]), **SDBFT)
    assert all(row.commit.is_wrong for row in run.result.consensus.rounds)
    assert run.consensus["late_orders"].sum() == 4


@pytest.mark.parametrize(
    ("engine", "profile", "misconduct"),
    [
        ("raft", "paper", offend("offline", 1, 2, 3, 4)),
        ("pbft", "hardened", offend("offline", 1, 2, 3)),
        ("raft", "paper", offend("wrong_block", 1)),
        ("embedded", None, offend("offline", 1)),
    ],
    ids=["no majority", "no two thirds", "raft checks no block", "no voters"],
)
def test_misconduct_that_the_engine_cannot_face_stops_the_run(engine, profile, misconduct):
    with pytest.raises(InputError) as refusal:
        gridpact.run(street(7, misconduct=[misconduct]), engine=engine, profile=profile)
    assert [problem.where for problem in refusal.value.problems] == ["misconduct"]


@pytest.mark.parametrize(
    ("tables", "key"),
    [
        ({"misconduct": [offend("default", 7)]}, "misconduct[1].members"),
        ({"misconduct": [offend("lies", 1)]}, "misconduct[1].does"),
        (
            {
                "misconduct": [
                    offend("default", 1, to=date(2016, 1, 1)) | {"from": date(2016, 2, 1)}
                ]
            },
            "misconduct[1].to",
        ),
        ({"consensus": {"score": "wang24"}}, "consensus.score"),
        ({"consensus": {"engine": "paxos"}}, "consensus.engine"),
        ({"consensus": {"engine": "pbft", "profile": "paper"}}, "consensus.engine"),
    ],
)
def test_an_invalid_key_is_named(tables, key):
    with pytest.raises(InputError) as refusal:
        gridpact.run(street(**tables))
    assert [problem.where.split(": ")[-1] for problem in refusal.value.problems] == [key]


def test_a_run_warns_of_unused_scores_and_of_an_offender_without_a_seat():
    with pytest.warns(SettingWarning) as caught:
        gridpact.run(
            street(misconduct=[offend("offline", 6)]),
            engine="score-dpos",
            profile="paper",
            validators=4,
        )
    keys = {str(warning.message).split()[0] for warning in caught}
    assert keys >= {"market.voting", "misconduct[1]"}


def test_arguments_override_the_engine_of_a_scenario():
    scenario = street(consensus=SDBFT | {"validators": 5}, misconduct=[offend("offline", 1)])
    assert set(gridpact.run(scenario).consensus["voters"]) == {5}
    other = gridpact.run(scenario, engine="raft", validators=3).result.consensus
    assert (other.protocol, other.profile, len(other.days[0].weights)) == ("raft", "paper", 3)
    with pytest.warns(SettingWarning, match="^misconduct"):
        assert gridpact.run(scenario, engine="memory").consensus.is_empty()


def test_a_users_score_decides_the_weights_but_no_bill():
    scenario = street(days=2, market={"mechanism": "bilateral"})
    options = {"engine": "weighted-raft", "profile": "paper"}
    own = gridpact.run(scenario, score=lambda row: 1 + 9 * (row.member == "home-4"), **options)
    assert count_leads(own, "home-4") == [1, 1]
    assert own.bills.equals(gridpact.run(scenario, **options).bills)


@pytest.mark.parametrize("value", [-1, float("inf"), float("nan"), None, "7"])
def test_an_invalid_score_is_rejected(value):
    with pytest.raises(InputError):
        gridpact.run(street(), engine="weighted-raft", profile="paper", score=lambda _: value)


def test_a_score_keeps_its_own_exception_and_needs_voters():
    with pytest.raises(ZeroDivisionError):
        gridpact.run(street(), engine="weighted-raft", profile="paper", score=lambda _: 1 / 0)
    with pytest.raises(InputError):
        gridpact.run(street(), score=lambda _: 1)


def test_sdbft_sends_its_papers_messages_and_pbft_its_own():
    for row in gridpact.run(street(4), **SDBFT).result.consensus.rounds:
        assert row.commit.messages == 3 * (4 - 1)
        assert row.commit.sent_bytes > (4 - 1) * row.size_bytes
        assert row.baseline.messages >= 2 * 4 * (4 - 1)


@pytest.mark.parametrize("engine", REPLICA_ENGINES)
def test_every_hardened_protocol_commits_days_with_changing_weights(engine):
    scenario = street(
        days=3,
        market={"mechanism": "bilateral", "voting": "scores"},
        consensus={"daily_elections": False},
    )
    result = gridpact.run(scenario, engine=engine, profile="hardened").result
    rounds = result.consensus.rounds
    assert sum(row.transactions for row in rounds) == result.ledger.transactions
    assert all(0 < row.commit.commit_us <= row.commit.everywhere_us for row in rounds)


@search
@pytest.mark.parametrize("count", sized((3, 40), (3, 40, 100, 150)))
@pytest.mark.parametrize("engine", PUBLISHED_ENGINES)
def test_few_and_many_voters_commit_beside_their_baseline(engine, count):
    names = [f"home-{number}" for number in range(count)]
    links = busy_hosts.draw_link_delays(names, 1, ONE_WAY_US)
    voters = Voters(commits.get_kind(engine, Profile.PAPER), links, 1)
    voters.seat(dict.fromkeys(names, 1))
    commit = voters.commit(bytes(100))
    assert commit.messages >= 2 * (count - 1)
    if name := loop.BASELINES.get(engine):
        baseline = Baseline(name, Profile.PAPER, links, 1, days=1)
        baseline.begin_day(names)
        assert baseline.repeat(bytes(100), commit.leader).commit_us > 0


@search
@pytest.mark.parametrize(
    ("engine", "profile"),
    [(name, Profile.PAPER) for name in PUBLISHED_ENGINES]
    + [(name, Profile.HARDENED) for name in REPLICA_ENGINES],
)
def test_a_faulty_minority_is_replaced_and_no_honest_leader_is(engine, profile):
    for seed in range(sized(2, 12)):
        rng = Random(seed)
        names = [f"home-{number}" for number in range(rng.randint(4, 10))]
        links = busy_hosts.draw_link_delays(names, seed, ONE_WAY_US)
        voters = Voters(commits.get_kind(engine, profile), links, seed)
        for _ in range(3):
            faulty = rng.sample(names, rng.randint(0, (len(names) - 1) // 3))
            offline = faulty if voters.is_raft else faulty[: rng.randint(0, len(faulty))]
            byzantine = set(faulty) - set(offline)
            voters.seat(dict.fromkeys(names, 1), offline, byzantine, restart=rng.random() < 0.5)
            for _ in range(12):
                commit = voters.commit(rng.randbytes(100))
                assert not commit.is_wrong
                assert commit.leader not in faulty
                assert set(commit.replaced) <= set(faulty)


def test_a_block_commits_whatever_its_hash_begins_with():
    names = [f"home-{number}" for number in range(4)]
    voters = Voters(commits.get_kind("pbft", Profile.HARDENED), {}, 1)
    voters.seat(dict.fromkeys(names, 1))
    blocks = {sha256(block).digest()[0]: block for block in (b"%50d" % n for n in range(3000))}
    assert len(blocks) == 256
    assert all(voters.commit(block).commit_us for block in blocks.values())


def test_the_engines_with_a_paper_profile_are_those_that_the_simulator_has():
    assert set(PUBLISHED_ENGINES) == set(commits.PAPER_PROFILES)


def lose(decisions, held):
    return [] if len(held) == 3 else decisions


def repeat_the_round_before(decisions, held):
    return [held[-2], *decisions] if len(held) == 3 else decisions


def swap_two_rounds(decisions, held):
    return {3: [], 4: [*decisions, held[-2] if held[1:] else None]}.get(len(held), decisions)


@pytest.mark.parametrize("fault", [lose, repeat_the_round_before, swap_two_rounds])
@pytest.mark.parametrize("faulty", ["home-2", "home"])
def test_a_protocol_that_loses_or_reorders_a_round_fails_the_run(monkeypatch, fault, faulty):
    class Mutant(busy_hosts.BusyReplica):
        def __init__(self, *arguments):
            super().__init__(*arguments)
            self.held = []

        def step(self, event, now_ms):
            effects = super().step(event, now_ms)
            decisions = [effect for effect in effects if isinstance(effect, Decide)]
            if not decisions or faulty not in self._host.name:
                return effects
            self.held += decisions
            return [*fault(decisions, self.held), *(e for e in effects if e not in decisions)]

    monkeypatch.setattr(busy_hosts, "BusyReplica", Mutant)
    with pytest.raises((InvariantError, Violation)):
        gridpact.run(street(4), **SDBFT)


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
def test_voters_that_cannot_run_are_refused_before_anything_is_written(tmp_path, options, where):
    with pytest.raises(InputError) as refusal:
        gridpact.run(XIONG23, out=tmp_path / "out", **options)
    assert [problem.where for problem in refusal.value.problems] == [where]
    assert not list(tmp_path.rglob("*.*"))


def test_the_command_writes_the_voters_and_erasure_removes_a_member_from_them(tmp_path):
    out, path = tmp_path / "out", tmp_path / "papers/wang24.toml"
    shutil.copytree(PAPERS, path.parent)
    with path.open("a", encoding="utf-8") as file:
        file.write('[[misconduct]]\nmembers = ["buyer-1", "buyer-2"]\ndoes = "wrong_block"\n')
    done = call("run", path, "--engine", "score-dpos", "--profile", "paper", "--out", out)
    assert done.code == 0, done.err
    assert json.loads((out / "run.json").read_bytes())["consensus"]["protocol"] == "score-dpos"
    for name in ("report.html", "tables/consensus.parquet", "tables/voters.parquet"):
        assert file_names(out / name, "buyer-2")
        assert write_without(out / name, "buyer-2")
        assert not file_names(out / name, "buyer-2")
    assert "buyer-2" not in pl.read_parquet(out / "tables/consensus.parquet").write_csv()
