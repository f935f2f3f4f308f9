"""Real microgrids: instructions, bids, the operator's solver duty, schedules and invoices."""

import shutil
import threading
from dataclasses import replace
from itertools import pairwise

import msgspec
import pytest
from tests.support.community_folder import SUNNY
from tests.support.contract_days import DAY, close_day, found_market, instruct, list_accepted
from tests.support.node_runs import PATIENT, advance, at, count_verdicts, read_phase, read_value
from tests.support.solver_days import (
    compute_microgrid_line,
    promise_sun,
    read_schedule,
    write_example,
)
from tests.support.trading_community import day, run
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, Office
from gridpact.core.errors import InputError
from gridpact.core.model import MicrogridBid, MicrogridTerms, Phase, Storage, Verdict
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.microgrid.agents.instructions import MicrogridInstructions
from gridpact.markets.microgrid.rules import BargainRules, BargainWeight, microgrid_market
from gridpact.markets.microgrid.settings import NO_STORAGE, NO_TURBINE
from gridpact.markets.microgrid.solver import proposal
from gridpact.markets.microgrid.solver.clearing import solve_clearing
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.agents.instructions import parse_instructions

GATE_S = 900


@pytest.fixture(scope="module")
def template(tmp_path_factory):
    folder = found_market(tmp_path_factory.mktemp("microgrid"), "microgrid")
    promise_sun(folder)
    return folder


@pytest.fixture
def folder(template, tmp_path):
    return shutil.copytree(template, tmp_path / "c")


def trade(folder, until_s, **options):
    return advance(folder, until_s, office_agents(folder, unlock(folder / KEY)), **options)


def test_buyers_without_instructions_pay_the_bargain_for_what_is_delivered(folder):
    assert close_day(folder) == [compute_microgrid_line(folder, SUNNY)]
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}


def test_the_manuals_microgrid_gets_a_schedule_and_carries_its_battery_forward(folder):
    example = write_example(folder.parent, "microgrid.toml")
    run("community", "instruct", folder, "Ada Moser", "--from", example)
    assert "Nothing is scheduled" in run("community", "schedule", folder, "m1")
    run("community", "advance", folder, f"{day(DAY)}T12:30")
    printed = run("community", "schedule", folder, "m1")
    assert printed.startswith("2026-11-30 12:00-13:00  buy")
    run("community", "advance", folder, f"{day(DAY)}T19:30")
    schedule = {row[2]: row[3] for row in read_schedule("community", "schedule", folder, "m1")}
    assert schedule.keys() == {"discharge", "run generator"}
    assert sum(schedule.values()) == 2000  # the generator is cheaper than the grid up to 2.4 kW
    bids = [payload.bid for _, payload in list_accepted(folder, Kind.BID, "m1")]
    assert [len(bid.load_wh) for bid in bids] == list(range(24, 3, -1))
    levels_wh = [bid.storage.content_start_uwh // 10**6 for bid in bids]
    assert (levels_wh[0], round(max(levels_wh), -1)) == (1900, 9500)
    assert levels_wh[19] - levels_wh[20] == schedule["discharge"]
    assert all(abs(later - earlier) <= 3000 for earlier, later in pairwise(levels_wh))


def test_green_steps_reach_the_solver(folder):
    instruct(folder, "m1", "green=[{percent=30, premium=9}, {percent=40, premium=2}]")
    assert trade(folder, at(DAY, 1)) == []
    bid = list_accepted(folder, Kind.STEPPED_BID, "m1")[0][1].bid
    assert bid.green_demand_wh[0] == bid.load_wh[0] * 7 // 10
    assert (bid.shortage_micro_per_kwh, bid.lower_steps[0].shortage_micro_per_kwh) == (
        90_000,
        20_000,
    )
    assert set(count_verdicts(folder)) == {Verdict.ACCEPTED}


@pytest.mark.parametrize("fault", ["raises", "hangs", "cheats"])
def test_a_faulty_solver_is_reported_and_costs_nothing(folder, monkeypatch, fault):
    propose, release = proposal.propose, threading.Event()

    def misbehave(*arguments):
        if fault == "hangs":
            release.wait()
        if fault != "cheats":
            raise proposal.RepairError("no plan")
        solved = propose(*arguments)
        wrong = msgspec.structs.replace(solved.certificate, first_transfer_nano=[-1, 1, 0])
        return replace(solved, certificate=wrong)

    monkeypatch.setattr(proposal, "propose", misbehave)
    timeouts = PATIENT._replace(job_s=0.05) if fault == "hangs" else PATIENT
    (failure,) = trade(folder, at(DAY) - GATE_S, timeouts=timeouts)
    reason = {"raises": "no plan", "hangs": "no result after", "cheats": "rejected with"}[fault]
    assert failure.what.startswith("solve the slot of 2026-11-30 00:00")
    assert reason in failure.what
    assert advance(folder, at(DAY), timeouts=timeouts) == []
    release.set()
    assert read_phase(folder, at(DAY)) == Phase.CLEARED
    for member in ("m1", "m2", "m3"):
        account = read_value(folder, account_key(member), Account)
        assert (account.available_nano, account.escrow_nano) == (0, 0)
    report = "the slot of 2026-11-30 00:00 got no valid result in time; responsible: operator"
    assert report in call("community", "status", folder).out
    monkeypatch.undo()
    assert trade(folder, at(DAY, 1)) == []
    assert "overdue" not in call("community", "status", folder).out


def test_a_bid_above_the_markets_limit_is_reported_and_blocks_no_other(tmp_path):
    rules = ("--rule", "price_max=0.5", "--rule", "end=0.4", "--rule", "weights={m2=3}")
    folder = found_market(tmp_path, "microgrid", *rules)
    expected = BargainRules(1000, 500_000, 400_000, [BargainWeight("m2", 3)])
    assert Office.open(folder).market.rules == expected
    instruct(folder, "m1", "generator={power_kw=2, cost=60}")
    instruct(folder, "m2", "generation_kw=[5]")
    (failure,) = trade(folder, at(DAY))
    assert failure.what == "bid: a premium or cost is 60 cents; lower it to this market's 50"
    assert [row[:3] for row in read_schedule("community", "schedule", folder, "m3")] == [
        (0, 1, "buy")
    ]


@pytest.mark.parametrize(
    ("rule", "message"),
    [("weights={ada=2}", "not a member id"), ("weights={m1=0}", "from 1"), ("gap=1", "gap")],
)
def test_a_wrong_rule_founds_nothing(tmp_path, rule, message):
    options = ("--name", "S", "--market", "microgrid", "--unsealed", "--rule", rule)
    result = call("community", "init", tmp_path / "c", *options)
    assert (result.code, message in result.err, (tmp_path / "c").exists()) == (2, True, False)


@pytest.mark.parametrize(
    ("table", "message"),
    [
        ({"load_kw": [1, 2]}, "load_kw has 2 values; give 1, 24, 48 or 96"),
        ({"generation_kw": [float("nan")]}, "generation_kw"),
        ({"battery": {"capacity_kwh": 5}}, "power_kw"),
        ({"green": [{"percent": 0, "premium": 1}]}, "percent: 0 is not allowed"),
        (
            {"battery": {"capacity_kwh": 5, "power_kw": 1, "reserve_percent": 30}},
            "at least reserve",
        ),
        ({"generator": {"power_kw": 1, "cost": 20, "full_load_cost": 10}}, "at least the cost, 20"),
        ({"green": [{"percent": 60, "premium": 5}, {"percent": 60, "premium": 1}]}, "120 %"),
        ({"green": [{"percent": 10, "premium": 1}, {"percent": 10, "premium": 5}]}, "falling"),
    ],
)
def test_invalid_instructions_name_the_value(table, message):
    with pytest.raises(InputError, match=message):
        parse_instructions(MicrogridInstructions, table)


def test_a_bidder_whose_deposit_is_too_small_is_left_out():
    # Storing the sun's energy loses money in the first slot, which the idle member cannot share.
    storage = Storage(1000, 1000, 1000, 0, 2 * 10**9, 0, 0)
    bids = {
        "idle": MicrogridBid([0, 0], [0, 0], [0, 0], 0, NO_TURBINE, NO_STORAGE),
        "store": MicrogridBid([0, 1000], [0, 0], [0, 0], 0, NO_TURBINE, storage),
        "sun": MicrogridBid([0, 0], [0, 0], [1000, 0], 0, NO_TURBINE, NO_STORAGE),
    }
    terms = MicrogridTerms([300_000] * 2, [80_000] * 2, 0, 0)
    solved, left_out = solve_clearing(microgrid_market("m", 3600).rules, terms, bids)
    assert (left_out, solved.surplus_nano) == (["idle"], 220 * 10**6)


def test_a_battery_keeps_the_energy_for_the_next_night(folder):
    path = folder.parent / "battery.toml"
    path.write_text(
        f"load_kw = [0.5]\ngeneration_kw = {[0] * 8 + [3] * 8 + [0] * 8}\n"
        "battery = {capacity_kwh = 10, power_kw = 3}\n"
    )
    run("community", "instruct", folder, "Ada Moser", "--from", path)
    run("community", "advance", folder, f"{day(DAY)}T01:30")
    bids = [payload.bid for _, payload in list_accepted(folder, Kind.BID, "m1")]
    # The eight hours until sunrise take 4 kWh.
    assert {bid.storage.content_end_uwh for bid in bids} == {4000 * 10**6}
