"""A study falls back to the engine `memory` for whatever the array path does not reproduce."""

from dataclasses import dataclass, fields, replace
from pathlib import Path

import pytest

import gridpact
from gridpact.core.model import (
    AccountMode,
    AccountPolicy,
    Member,
    MeteringPolicy,
    Reporting,
    Scenario,
)
from gridpact.core.units import QUANTITY_MAX
from gridpact.simulation.scenario import builtin_scenario, load_profiles, load_scenario
from gridpact.simulation.study import list_uncovered, run_study
from gridpact.simulation.study.coverage import COVERED_FIELDS

FILE = Path(gridpact.__file__).parent / "data/templates/village/scenario.toml"
VILLAGE = replace(load_scenario(FILE), days=1, slot_length_s=6 * 3600)


def change_member(scenario=VILLAGE, **changes):
    first, *others = scenario.members
    return replace(scenario, members=(replace(first, **changes), *others))


def extend(value, base, **extra):
    """Return a copy of a dataclass as a later version with one more field would hold it."""

    @dataclass(frozen=True, slots=True)
    class Later(base):
        rebate_percent: int = 0

    return Later(**{field.name: getattr(value, field.name) for field in fields(value)}, **extra)


def test_the_bundled_villages_are_covered():
    assert list_uncovered(builtin_scenario()) == list_uncovered(VILLAGE) == []


UNCOVERED = {
    "sharing is not": replace(VILLAGE, mechanism="sharing"),
    "4 gates": replace(VILLAGE, mechanism="continuous"),
    "sealed_deposit_micro": replace(VILLAGE, sealed_deposit_micro=1),
    "reporting": replace(VILLAGE, metering=MeteringPolicy(Reporting.METERING_OPERATOR)),
    "scores": replace(VILLAGE, scores=True),
    "strategies": replace(VILLAGE, strategies=(("ada", print),)),
    "plug-in": change_member(agent=replace(VILLAGE.members[0].agent, quoting="module:name")),
    "deposits": change_member(account=AccountPolicy(AccountMode.PREPAID, 0, 2**52)),
}


@pytest.mark.parametrize("words", UNCOVERED)
def test_an_uncovered_setting_is_named(words):
    (reason,) = list_uncovered(UNCOVERED[words])
    assert words in reason


def test_a_future_key_is_not_covered_until_it_is_listed():
    reason = "the setting rebate_percent is not at its default"
    assert list_uncovered(extend(VILLAGE, Scenario)) == []
    assert list_uncovered(extend(VILLAGE, Scenario, rebate_percent=5)) == [reason]
    member = extend(VILLAGE.members[0], Member, rebate_percent=5)
    assert list_uncovered(replace(VILLAGE, members=(member,))) == [reason]


def test_every_listed_field_exists():
    for kind, names in COVERED_FIELDS.items():
        assert set(names.split()) <= {field.name for field in fields(kind)}


@pytest.mark.parametrize(
    ("load_wh", "retail", "words"),
    [(QUANTITY_MAX // 2, 300_000, "Wh, more than"), (10**8, 10**9, "exceed 64 bits")],
)
def test_large_numbers_are_detected_during_the_run(load_wh, retail, words):
    profiles = load_profiles(VILLAGE)
    scenario = replace(
        VILLAGE,
        members=tuple(replace(member, home=None) for member in VILLAGE.members),
        tariff=replace(VILLAGE.tariff, retail_micro_per_kwh=retail, windows=()),
        profiles=replace(
            profiles, load_wh=0 * profiles.load_wh + load_wh, pv_wh=0 * profiles.pv_wh
        ),
    )
    study = run_study(scenario)
    assert study.engine == "memory"
    assert words in study.reasons[0]
    assert {account.total_nano for account in study.accounts} == {-4 * load_wh * retail}
