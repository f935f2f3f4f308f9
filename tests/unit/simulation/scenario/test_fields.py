"""Overrides by field path change the selected fields and nothing else."""

from copy import deepcopy

import pytest

from gridpact.core.errors import InputError
from gridpact.simulation.scenario.fields import with_changes

CONTENT = {
    "seed": 1,
    "tariff": {"retail_micro_per_kwh": 300_000, "window": [{"retail": 0.2}, {"retail": 0.4}]},
    "battery": {"capacity_wh": 5_000, "charge_w": 2_500},
    "participant": [
        {"id": "anna", "vehicle": [{"name": "car", "charge_w": 11_000}]},
        {"id": "2", "own_battery": False},
        {"id": "ben.x"},
    ],
}


@pytest.mark.parametrize(
    ("field", "value", "place"),
    [
        ("seed", 7, ("seed",)),
        ("days", 2, ("days",)),
        ("battery.capacity_wh", 9_000, ("battery", "capacity_wh")),
        ("market.mechanism", "muda", ("market", "mechanism")),
        ("tariff.window[2].retail", 0.5, ("tariff", "window", 1, "retail")),
        ("participant[3].own_battery", True, ("participant", 2, "own_battery")),
        ("participant[ben.x].own_battery", True, ("participant", 2, "own_battery")),
        (
            "participant[anna].vehicle[car].charge_w",
            3_700,
            ("participant", 0, "vehicle", 0, "charge_w"),
        ),
        ("participant[anna].battery.charge_w", 1, ("participant", 0, "battery", "charge_w")),
    ],
)
def test_one_field_changes_and_the_content_stays(field, value, place):
    before, expected = deepcopy(CONTENT), deepcopy(CONTENT)
    inner = expected
    for step in place[:-1]:
        inner = inner.setdefault(step, {}) if isinstance(inner, dict) else inner[step]
    inner[place[-1]] = value
    assert with_changes(CONTENT, {field: value}) == expected
    assert before == CONTENT


def test_path_without_index_selects_all_and_specific_paths_take_precedence():
    changes = {"participant[anna].own_battery": True, "participant.own_battery": False}
    rows = with_changes(CONTENT, changes)["participant"]
    assert [row["own_battery"] for row in rows] == [True, False, False]


def test_both_names_of_a_price_mean_the_same():
    tariff = with_changes(CONTENT, {"tariff.retail": 0.35})["tariff"]
    assert "retail_micro_per_kwh" not in tariff
    assert tariff["retail"] == 0.35
    # If both aliases are overridden, both are kept so that the loader reports the conflict.
    both = with_changes(CONTENT, {"tariff.retail": 0.35, "tariff.retail_micro_per_kwh": 1})
    assert {"retail", "retail_micro_per_kwh"} <= set(both["tariff"])


def test_an_empty_table_removes_it():
    assert "battery" not in with_changes(CONTENT, {"battery": {}})


@pytest.mark.parametrize(
    ("field", "words"),
    [
        ("participant[4].label", "there is no participant[4]; allowed: 1 to 3, or an id or name"),
        ("participant[0].label", "there is no participant[0]"),
        ("battery[2].charge_w", "there is no battery[2]; allowed: battery alone"),
        ("seed.first", "seed is 1, not a table"),
        ("participant[1]", "is a table; name a key in it"),
        ("tariff..retail", "is not the name of a field"),
        ("", "is not the name of a field"),
    ],
)
def test_invalid_paths_are_rejected(field, words):
    with pytest.raises(InputError) as refusal:
        with_changes(CONTENT, {field: 1})
    (problem,) = refusal.value.problems
    assert problem.where == field
    assert words in problem.message
