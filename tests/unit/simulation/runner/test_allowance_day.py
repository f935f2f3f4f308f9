"""Allowance cycles over two simulated days: run results, ledger state and offline proofs."""

import json
from dataclasses import replace
from datetime import date
from pathlib import Path

import pytest
from msgspec.structs import replace as replace_fields
from tests.unit.apps.cli.small_run import CommandResult, call
from tests.unit.simulation.runner.small_day import FEEDER, Village, run, traced

from gridpact.core.model import AllowancePolicy, AllowanceRule, LaterAllocation
from gridpact.core.text.amounts import money_with_code
from gridpact.ledger.allowances import cycle_close
from gridpact.node import audit_ledger, export_participant
from gridpact.simulation.reports.export.table_files import table
from gridpact.simulation.reports.export.tables import frame_of
from gridpact.simulation.reports.facts import facts_of
from gridpact.simulation.reports.member.page import MemberPages
from gridpact.simulation.reports.page.allowance_section import (
    allowances_section,
    allowances_sentence,
)
from gridpact.simulation.reports.summary import run_json
from gridpact.simulation.scenario.implausible_values import list_implausible_values

TRADING = AllowancePolicy(
    rule=AllowanceRule.TRADING,
    unit_g=1,
    per_member_day=3_200,
    cycle_days=1,
    later=LaterAllocation.HISTORY,
    rate=900,
    fine_micro=100,
)
PERSONAL = replace(TRADING, rule=AllowanceRule.PERSONAL, later=LaterAllocation.EQUAL, rate=0)


def two_days(folder: Path, policy: AllowancePolicy) -> Village:
    scenario = traced(folder)
    scenario = replace(scenario, first_day=date(2024, 3, 8), days=2, allowances=policy)
    return run(scenario, folder)


@pytest.fixture(scope="module")
def village(tmp_path_factory: pytest.TempPathFactory) -> Village:
    return two_days(tmp_path_factory.mktemp("trading"), TRADING)


def test_members_trade_and_surrender_allowances_for_traced_emissions(village: Village) -> None:
    result = village.result
    assert result.carbon is not None
    first, second = result.allowances
    used_g = [0, 0]
    for statement in result.carbon.statements:
        used_g[statement.day == second.first_day] += statement.statement.load_ug / 10**6
    for cycle, grams in zip((first, second), used_g, strict=True):
        available = cycle.allocated + cycle.carried
        assert available == cycle.surrendered + cycle.cancelled + cycle.lapsed + cycle.banked
        # Each member's remainder below one gram is carried to a later cycle.
        assert abs(cycle.surrendered + cycle.missing - grams) <= 2 * cycle.members
    assert (first.allocated, first.carried, second.carried) == (12_800, 0, first.banked)
    assert first.traded > 0
    assert 0.9 * used_g[0] - first.members <= second.allocated <= 0.9 * used_g[0]
    assert result.money_residual_nano == 0
    report = audit_ledger(village.ledger)
    assert report.ok, report.violations
    assert json.loads(json.dumps(run_json(result, None)))["allowances"][0]["due"] == first.due


@pytest.mark.parametrize(("cycle_days", "days"), [(1, [0, 1, 1, 1, 1, 0, 1, 1]), (2, [1, 1, 2, 2])])
def test_members_get_allowances_for_their_own_days(tmp_path, cycle_days, days):
    first, second = date(2024, 3, 8), date(2024, 3, 9)
    policy = replace(PERSONAL, cycle_days=cycle_days)
    scenario = replace(traced(tmp_path), first_day=first, days=2, allowances=policy)
    joiner, leaver, *others = sorted(scenario.members, key=lambda member: member.participant_id)
    members = (replace(joiner, from_day=second), replace(leaver, to_day=first), *others)
    village = run(scenario := replace(scenario, members=members), tmp_path)
    allocated = [statement.allocated for statement in village.result.allowance_statements]
    assert allocated == [policy.per_member_day * count for count in days]
    assert audit_ledger(village.ledger).ok
    assert not list_implausible_values(scenario)
    (warning,) = list_implausible_values(replace(scenario, allowances=TRADING))
    assert warning.startswith("allowances.allocation")


@pytest.mark.parametrize("later", list(LaterAllocation))
def test_later_allocations_follow_the_plants_if_their_emissions_count(tmp_path, later):
    rate = {LaterAllocation.BENCHMARK: 20_000, LaterAllocation.HISTORY: 500}.get(later, 0)
    policy = replace(TRADING, emissions="generated", later=later, rate=rate)
    scenario = traced(tmp_path)
    carbon = replace(
        scenario.carbon, rules=replace_fields(scenario.carbon.rules, generation_mg_per_kwh=40_000)
    )
    scenario = replace(
        scenario, first_day=date(2024, 3, 8), days=2, carbon=carbon, allowances=policy
    )
    village = run(scenario, tmp_path)
    output_wh = {
        (row.participant_id, 1 + (row.day == "2024-03-09")): row.statement.generated_wh
        for row in village.result.carbon.statements
    }
    assert min(output_wh.values()) == 0 < max(output_wh.values())
    rows = {(row.participant_id, row.cycle): row for row in village.result.allowance_statements}
    assert {key: row.emitted_ug for key, row in rows.items()} == {
        key: 40_000 * wh for key, wh in output_wh.items()
    }
    for name in (member.participant_id for member in scenario.members):
        # Both rates allocate 20 g per kWh of the first day's output.
        expected = output_wh[name, 1] // 50 if rate else policy.per_member_day
        assert rows[name, 2].allocated == expected
    assert audit_ledger(village.ledger).ok


def test_debt_carried_to_the_next_cycle_is_counted_once(tmp_path: Path) -> None:
    scarce = replace(TRADING, per_member_day=1_000, later=LaterAllocation.EQUAL, rate=0)
    result = two_days(tmp_path, scarce).result
    first, second = result.allowances
    assert second.owed == first.missing > 0 == first.owed
    emitted_g = sum(statement.emitted_ug for statement in result.allowance_statements) // 10**6
    due = first.due + second.due - second.owed
    assert emitted_g - 8 <= due <= emitted_g
    sentence = allowances_sentence(result)
    assert sentence.startswith(f"{due:,} due in 2 carbon cycles, {second.missing:,} missing")


def test_a_statement_is_proved_and_verified_offline(village: Village, tmp_path: Path) -> None:
    def verify_file(file: Path) -> CommandResult:
        return call("verify", file, "--root", village.result.ledger.record_hash, "--json")

    file = tmp_path / "ada.proof"
    written = call(
        "ledger", "allowances", village.folder, "--member", "home-0", "--cycle", 1, "-o", file
    )
    assert written.code == 0
    proved = verify_file(file).json
    assert proved["key"] == "allowance-statement/home-0/trading/1"
    shown = call("ledger", "allowances", village.folder, "--member", "home-0", "--json").json[
        "entries"
    ]
    assert proved["value"] == shown[proved["key"]]
    words = call("verify", file, "--root", village.result.ledger.record_hash).out
    assert "allowances of home-0, scheme trading, cycle 1:" in words

    other = tmp_path / "other.proof"
    call("ledger", "allowances", village.folder, "--member", "home-0", "--cycle", 2, "-o", other)
    mixed = json.loads(file.read_text())
    mixed["state"]["value"] = json.loads(other.read_text())["state"]["value"]
    other.write_text(json.dumps(mixed))
    assert (verify_file(other).code, verify_file(other).json["ok"]) == (1, False)


def test_command_lists_cycles_and_rejects_unknown_members(village: Village) -> None:
    listed = call("ledger", "allowances", village.folder)
    assert listed.code == 0
    assert [line.split()[:2] for line in listed.out.splitlines()[1:]] == [
        ["trading", "1"],
        ["trading", "2"],
    ]
    assert (
        "no allowance of 'nobody'"
        in call("ledger", "allowances", village.folder, "--member", "nobody").err
    )
    assert "add --member" in call("ledger", "allowances", village.folder, "-o", "x").err


def test_command_shows_the_current_debt_of_a_member(village: Village) -> None:
    """In the second cycle, every member gets 10 % less than it emitted in the first."""
    last = village.result.allowances[-1].cycle
    short = next(
        statement
        for statement in village.result.allowance_statements
        if statement.cycle == last and statement.missing
    )
    shown = call("ledger", "allowances", village.folder, "--member", short.participant_id).out
    assert shown.splitlines()[-1].split() == ["owed", "from", "before", str(short.missing)]


def test_member_data_export_includes_allowances(village: Village) -> None:
    exported = export_participant(village.ledger, "home-0")["allowances"]
    assert isinstance(exported, list)
    kinds = [entry["key"].partition("/")[0] for entry in exported]
    assert kinds.count("allowance-statement") == 2


def test_audit_detects_missing_allowances(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Mutant: banked allowances are not carried over. The last barriers move no slot."""
    monkeypatch.setattr(cycle_close, "_carry_over", lambda *_: None)
    scenario = replace(traced(tmp_path), allowances=TRADING)
    violations = audit_ledger(run(scenario, tmp_path).ledger).violations
    assert violations
    assert all("allowances of trading" in text for text in violations)


def test_untraced_slots_leave_no_allowance_totals(tmp_path: Path) -> None:
    scenario = replace(traced(tmp_path), allowances=TRADING, slot_length_s=3 * 3600)
    thin = FEEDER["lines.csv"].format(ampere=0.2, r=2_000)
    (tmp_path / "feeder" / "lines.csv").write_text(thin, encoding="utf-8")
    result = run(scenario, tmp_path).result
    assert result.carbon is not None
    assert result.carbon.untraced
    assert result.allowance_statements == ()
    assert run_json(result, None)["allowances"] is None
    assert "Allowances" not in facts_of(result)
    assert result.money_residual_nano == 0


def test_personal_accounts_move_money_only_between_members(tmp_path: Path) -> None:
    village = two_days(tmp_path, PERSONAL)
    for cycle in village.result.allowances:
        assert cycle.traded == cycle.banked == 0
        assert cycle.fines_nano == cycle.shared_nano > 0
    assert village.result.money_residual_nano == 0


def test_reports_show_the_cost_of_allowances(village: Village) -> None:
    result = village.result
    section = allowances_section(result)
    assert section is not None
    assert allowances_sentence(result) in section.html
    assert facts_of(result)["Allowances"] == allowances_sentence(result)
    statements = result.allowance_statements
    assert sum(statement.paid_nano for statement in statements) == 0
    assert sum(statement.surrendered for statement in statements) == sum(
        cycle.surrendered for cycle in result.allowances
    )
    rows = frame_of(result, table("allowance_statements")).to_dicts()
    buyer = next(statement for statement in statements if statement.paid_nano > 0)
    assert {"cycle": buyer.cycle, "participant": buyer.participant_id} in [
        {name: row[name] for name in ("cycle", "participant")} for row in rows
    ]
    cost_nano = sum(
        statement.cost_nano
        for statement in statements
        if statement.participant_id == buyer.participant_id
    )
    page = MemberPages(result).page(buyer.participant_id)
    assert f"carbon allowances cost you {money_with_code(cost_nano, 'EUR')}, including" in page
