"""The [allowances] table of a scenario: its parsed values and its error messages."""

from dataclasses import replace
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import SCENARIO, write_scenario
from tests.unit.simulation.runner.small_day import FEEDER

from gridpact.core.model import AllowanceRule, LaterAllocation
from gridpact.ledger.allowances.types import Emissions
from gridpact.simulation.runner.allowances import scheme_rules
from gridpact.simulation.scenario import check_scenario, load_scenario

CARBON = """
[network]
reference = "csv:feeder"
[carbon]
import_mg_per_kwh = 400_000
"""


def scenario(folder: Path, table: str, more: str = CARBON) -> Path:
    """The small scenario on a feeder, with this table."""
    path = write_scenario(folder)
    (folder / "feeder").mkdir()
    for name, text in FEEDER.items():
        (folder / "feeder" / name).write_text(text.format(ampere=0.2, r=0.2), encoding="utf-8")
    text = path.read_text(encoding="utf-8")
    assert text.startswith(SCENARIO[:40])
    text = text.replace(
        "[[participant]]\n", '[[participant]]\nbus = "near"\n' if more else "[[participant]]\n"
    )
    path.write_text(f"{text}\n{more}\n[allowances]\n{table}\n", encoding="utf-8")
    return path


def test_omitted_keys_have_defaults(tmp_path: Path) -> None:
    policy = load_scenario(scenario(tmp_path, "per_member_day = 3")).allowances
    assert policy is not None
    assert (policy.rule, policy.later) == (AllowanceRule.TRADING, LaterAllocation.EQUAL)
    assert (policy.unit_g, policy.cycle_days, policy.rate, policy.fine_micro) == (1, 1, 0, 100)


def test_a_budget_counts_traced_carbon_unless_it_says_contractual(tmp_path: Path) -> None:
    table = 'per_member_day = 3\nemissions = "contractual"'
    policy = load_scenario(scenario(tmp_path, table)).allowances
    assert policy is not None
    assert scheme_rules(policy).emissions == Emissions.SUPPLIED
    assert scheme_rules(replace(policy, emissions="traced")).emissions == Emissions.USED


def test_rate_follows_the_allocation_method(tmp_path: Path) -> None:
    table = 'per_member_day = 3\nallocation = "history"\nhistory_permille = 950'
    policy = load_scenario(scenario(tmp_path, table)).allowances
    assert policy is not None
    assert (policy.later, policy.rate) == (LaterAllocation.HISTORY, 950)


@pytest.mark.parametrize(
    ("table", "more", "found"),
    [
        ("per_member_day = 3", "", "allowances require carbon tracing"),
        ("", CARBON, "allowances.per_member_day: is missing"),
        ("per_member_day = 0", CARBON, "a whole number from 1 to 100000"),
        ('per_member_day = 3\npolicy = "personnel"', CARBON, "did you mean 'personal'"),
        ("per_member_day = 3\nhistory_permille = 9", CARBON, "allocation is 'equal'; remove it"),
        ("per_member_day = 3\ncycle = 9", CARBON, "allowances.cycle"),
    ],
)
def test_invalid_keys_are_reported(tmp_path: Path, table: str, more: str, found: str) -> None:
    problems, _ = check_scenario(scenario(tmp_path, table, more))
    assert [found in str(problem) for problem in problems] == [True], problems
