"""A setting either changes a run or gives a warning, and headlines leave out no money silently."""

from collections.abc import Callable
from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest
from tests.support.searches import cases
from tests.unit.apps.cli.small_run import SCENARIO, call, write_scenario
from tests.unit.simulation.scenario.setting_probes import (
    ALLOWANCES,
    BY_SCORE,
    CERTIFIED,
    PREMIUM,
    PROBES,
    Keys,
    Probe,
    build_scenario,
    write_inputs,
)

import gridpact
from gridpact.apps.api.sweep_table import OFF_BILL_WARNING, tabulate_run
from gridpact.consensus.engines import ENGINES, REPLICA_ENGINES, protocol_of
from gridpact.consensus.raft import Profile
from gridpact.core.errors import SettingWarning
from gridpact.core.model import RunResult
from gridpact.core.registry import MARKETS
from gridpact.core.text.amounts import money_with_code
from gridpact.core.text.markup import text_of
from gridpact.lab.simulator.faults import Action
from gridpact.lab.simulator.schedule import plan_of
from gridpact.lab.simulator.trial import Trial
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.off_bill import sum_off_bill_costs_nano
from gridpact.simulation.reports.page.report import report_page
from gridpact.simulation.reports.page.score_section import score_sections
from gridpact.simulation.reports.totals import all_accounts
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import builtin_scenario
from gridpact.simulation.scenario.market_settings import in_market
from gridpact.simulation.scenario.setting_effects import (
    SETTINGS,
    list_idle_settings,
    list_ineffective_settings,
)
from gridpact.simulation.scenario.variants import Variant
from gridpact.simulation.study.results import summarize_run

Run = Callable[[str, Keys], RunResult]
FIRST_PROBES = {probe.key: probe for probe in reversed(PROBES)}


@pytest.fixture(scope="module")
def path(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return write_inputs(tmp_path_factory.mktemp("settings"))


@pytest.fixture(scope="module")
def run(path: Path) -> Run:
    """Return a function that runs the tiny scenario in memory, once for each input."""
    results: dict[str, RunResult] = {}

    def run_once(market: str, keys: Keys) -> RunResult:
        if (name := f"{market} {sorted(keys.items())}") not in results:
            scenario = build_scenario(path, market, keys)
            results[name] = run_scenario(scenario, Path(), engine="memory")
        return results[name]

    return run_once


def list_warned_keys(warnings: list[str]) -> set[str]:
    return {warning.split()[0] for warning in warnings}


def list_cases(*, is_sample: bool) -> list[object]:
    """Return each probe with one market in turn, or else with all other markets."""
    return [
        pytest.param(market, probe, id=f"{market}-{probe.key}-{number}")
        for index, market in enumerate(MARKETS)
        for number, probe in enumerate(PROBES)
        if (number % len(MARKETS) == index) == is_sample
    ]


@cases(("market", "probe"), list_cases(is_sample=True), list_cases(is_sample=False))
def test_a_setting_changes_the_result_exactly_if_it_has_no_warning(
    run: Run, market: str, probe: Probe
) -> None:
    before, after = (
        run(market, probe.context),
        run(market, probe.context | {probe.key: probe.value}),
    )
    # Without an engine, because the memory engine always warns about voting.
    warnings = list_ineffective_settings(after.scenario)
    warnings += list_idle_settings(replace(after, remarks=tuple(warnings)))
    has_effect = probe.observe(before) != probe.observe(after)
    assert has_effect != (probe.key in list_warned_keys(warnings)), warnings
    assert_money_is_reported(after)


def assert_money_is_reported(result: RunResult) -> None:
    """Check that the bills and the amounts beside them explain all money that left the members."""
    left_nano = sum(nano for name, nano in result.system_nano.items() if name != "bank")
    off_bill_nano = sum(sum_off_bill_costs_nano(result).values())
    assert left_nano == off_bill_nano - all_accounts(result).total_nano
    gains = result.gains
    assert gains.seller_income_nano - gains.buyer_cost_nano == all_accounts(result).total_nano


def test_every_row_of_the_table_has_a_test() -> None:
    elsewhere = {"market.participation_permille", "market.mechanism", "carbon", "allowances"}
    elsewhere |= {"grid_charges", "grid_charges.distance_per_ohm", "grid_charges.regional"}
    elsewhere |= {"import_limit", "weather", "participant.from"}
    elsewhere |= {"participant.generation_mg_per_kwh", "participant.technology"}
    elsewhere |= {"consensus", "misconduct of voters", 'misconduct "default"', "anchoring.parent"}
    assert {row.key for row in SETTINGS} - elsewhere <= FIRST_PROBES.keys()


@pytest.mark.parametrize(
    ("market", "engine", "keys"),
    [
        ("auction", None, set()),
        ("sharing", None, {"misconduct"}),
        ("auction", "embedded", {"consensus", "misconduct"}),
        ("auction", "memory", {"consensus", "misconduct", "anchoring.parent"}),
    ],
)
def test_the_settings_of_the_demo_warn_where_they_cannot_apply(market, engine, keys):
    scenario = in_market(builtin_scenario("five-papers"), market)
    warned = list_warned_keys(list_ineffective_settings(scenario, engine))
    assert warned - {"market.voting"} == keys


@pytest.mark.parametrize(
    ("market", "days", "has_warning"),
    [("auction", n, -7 < n < 1) for n in (-7, -6, 0, 1)] + [("sharing", 0, False)],
)
def test_a_member_that_joins_without_history_gives_a_warning(path, market, days, has_warning):
    scenario = build_scenario(path, market, {"participant.from": date(2024, 3, 8 + days)})
    warnings = [text for text in list_ineffective_settings(scenario) if "implausible" not in text]
    assert list_warned_keys(warnings) == ({"participant.from"} if has_warning else set())


def test_registries_without_their_prerequisites_give_warnings(path: Path) -> None:
    scenario = build_scenario(path, "auction", ALLOWANCES)
    assert list_ineffective_settings(scenario) == []
    for field, keys in (("network", {"carbon", "allowances"}), ("carbon", {"allowances"})):
        result = run_scenario(replace(scenario, **{field: None}), Path(), engine="memory")
        assert (result.carbon, result.allowances) == (None, ())
        assert list_warned_keys(list(result.remarks)) == keys


def test_keys_of_an_overridden_market_give_a_warning(path: Path) -> None:
    keys: Keys = {"market.mechanism": "bilateral"}
    assert list_ineffective_settings(build_scenario(path, "auction", keys)) == []
    moved = build_scenario(path, "auction", keys | {"market.handling_fee_micro": 1_000})
    assert list_warned_keys(list_ineffective_settings(moved)) == {"market.mechanism"}
    assert list_ineffective_settings(in_market(moved, "bilateral")) == []


@pytest.mark.parametrize("engine", REPLICA_ENGINES)
def test_engine_warnings_agree_with_the_simulated_protocol(path: Path, engine: str) -> None:
    weights = (21, 24, 23, 23)
    first = {f"n{number}": 1 for number in range(len(weights))}
    plan = next(
        plan
        for seed in range(200)
        if (plan := plan_of(engine, Profile.HARDENED, seed, kinds=())).names == list(first)
        and not plan.spare
    )
    changes = [Action(n * plan.unit_us, 0, "weights", weights) for n in range(3, 7)]
    trial = Trial(replace(plan, weights=first, clients=1, think_us=plan.unit_us), changes)
    acknowledged: list[str] = []
    trial.world.executed = lambda _, decide: acknowledged.extend(decide.acknowledged)
    trial.start()
    trial.world.run(12 * plan.unit_us)
    leader = trial.world.leader()
    assert leader is not None
    assert trial.checker.heights
    used = protocol_of(engine).view(leader.replica).leadership().weights

    keys = BY_SCORE | {"market.participation_permille": 300}
    warned = list_warned_keys(
        list_ineffective_settings(build_scenario(path, "auction", keys), engine)
    )
    assert (tuple(weight for _, weight in used) == weights) != ("market.voting" in warned)
    assert bool(acknowledged) != ("market.participation_permille" in warned)


def test_an_engine_that_is_named_after_scores_warns_of_fixed_votes(path: Path) -> None:
    scenario = build_scenario(path, "auction", {})
    warned = {engine for engine in ENGINES if list_ineffective_settings(scenario, engine)}
    assert warned == {"score-dpos", "weighted-raft"}


@pytest.mark.parametrize("engine", ENGINES)
def test_the_report_shows_weights_only_if_the_engine_votes_by_them(run: Run, engine: str) -> None:
    result = run("auction", BY_SCORE)
    is_warned = bool(list_ineffective_settings(result.scenario, engine))
    assert is_warned == (engine in {"embedded", "memory", "improved-pbft", "ea-dpos"})
    sections = score_sections(replace(result, engine=engine))
    tables = [section.html for section in sections if section.name == "weights"]
    assert bool(tables) != is_warned
    for table in tables:  # No block of the run was committed with the last day's weights.
        assert result.scores[0].day in table
        assert result.scores[-1].day not in table


def test_the_report_of_a_market_without_routing_shows_the_warning_and_no_paths(run: Run) -> None:
    page = report_page(run("sharing", {"network.routing": "greedy"}))
    assert "network.routing has no effect: the sharing market" in page
    assert "Paths of traded energy" not in page
    assert "this market does not curtail" in page


def test_the_headline_names_the_money_that_is_on_no_bill(run: Run) -> None:
    keys: Keys = {"market.mechanism": "bilateral", "market.handling_fee_micro": 1_000}
    fined = {"allowances.per_member_day": 100, "allowances.fine_micro": 1_000}
    result = run("bilateral", keys | ALLOWANCES | CERTIFIED | fined)
    assert_money_is_reported(result)
    report = market_report(result)
    fines = money_with_code(sum(cycle.fines_nano for cycle in result.allowances), "EUR")
    assert f"This excludes {fines} of allowance fines" in text_of(report.winners())
    assert "nobody gained: 6 of 6 members lost" in report.off_bill_text()
    page = report_page(result)
    assert report.off_bill_text() in page
    assert "Network and handling fees" in page
    plain = market_report(run("auction", {}))
    assert "leaves out" not in plain.winners() + plain.off_bill_text()


def test_a_sweep_keeps_the_money_that_is_on_no_bill(run: Run) -> None:
    fined = {"allowances.per_member_day": 100, "allowances.fine_micro": 1_000}
    for keys in ({}, ALLOWANCES | CERTIFIED | fined):
        result = run("auction", keys)
        row, members = tabulate_run(Variant({"seed": 1}, ""), summarize_run(result))
        amounts_nano = dict(members.select("participant", "off_bill_nano").rows())
        costs_nano = sum_off_bill_costs_nano(result)
        assert amounts_nano == {name: -costs_nano[name] for name in amounts_nano}
        assert any(amounts_nano.values()) == bool(keys)
        assert (OFF_BILL_WARNING in row["warnings"].item()) == bool(keys)


def test_the_headline_names_premiums_only_if_the_gains_leave_them_out(run: Run) -> None:
    keys = PREMIUM | {"certificates.premium_micro_per_kwh": 100_000}
    result = run("microgrid", keys)
    assert result.certificates is not None
    premiums = money_with_code(result.certificates.premiums_nano, "EUR")
    assert f"{premiums} of certificate premiums" in text_of(market_report(result).winners())
    costs_nano = sum_off_bill_costs_nano(result, with_premiums=True)
    costs_nano.subtract(sum_off_bill_costs_nano(result))
    assert sum(costs_nano.values()) == 0
    assert 0 < (+costs_nano).total() <= result.certificates.premiums_nano
    assert "premiums" not in market_report(run("auction", keys)).winners()


def test_validate_warns_about_an_engine_and_rejects_an_impossible_one(tmp_path: Path) -> None:
    text = SCENARIO.replace("first_day = 2024-03-09", "first_day = 2024-03-08\ndays = 2")
    file = write_scenario(tmp_path, f'{text}\n[market]\nvoting = "scores"\n')
    assert call("validate", file, "--json").json["remarks"] == []
    warned = call("validate", file, "--engine", "improved-pbft")
    assert warned.code == 0
    assert "! market.voting has no effect: improved-pbft selects its voters" in warned.out
    assert call("validate", file, "--engine", "paxos").code == 2
    write_scenario(tmp_path, f'{text}\n[market]\nvoting = "delegates"\n')
    rejected = call("validate", file, "--engine", "raft")
    assert rejected.code == 2
    assert "raft cannot run with elected delegates" in rejected.err


def test_python_warns_and_keeps_the_certificate_keys_of_an_overridden_scheme(path: Path) -> None:
    scenario = build_scenario(path, "auction", PREMIUM | {"market.tie": "time"})
    with pytest.warns(SettingWarning) as caught:
        gridpact.run(scenario, market="sharing", engine="memory", certificates="eu-go").close()
    warned = list_warned_keys([str(warning.message) for warning in caught])
    assert warned == {"market.tie", "certificates.premium_micro_per_kwh"}
