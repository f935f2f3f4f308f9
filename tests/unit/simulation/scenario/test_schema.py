"""The JSON schema for editors matches the scenario loader, key by key.

The loader's key lookups are recorded while it reads scenarios that use every key. Each lookup is
compared with the schema, and the schema may have no key that is never looked up.
"""

import json
import re
import tomllib
from dataclasses import replace
from importlib import resources
from pathlib import Path
from typing import Any

import pytest
from tests.unit.apps.cli.small_run import SCENARIO as SMALL
from tests.unit.apps.cli.small_run import call
from tests.unit.simulation.scenario.every_key import SCENARIOS, Ask, asks
from tests.unit.simulation.scenario.json_schema import violations

from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.energy.metering.plausibility import HIGHEST_W
from gridpact.energy.tables.toml_table import NAME_PATTERN, short_name
from gridpact.simulation.scenario.home_tables import DEFAULT_PERMILLE
from gridpact.simulation.scenario.market_settings import get_default_tolerance_permille
from gridpact.simulation.scenario.members import DEFAULT_SHADE_PERCENT

ROOT = Path(__file__).resolve().parents[4]
SCHEMA = json.loads(
    resources.files("gridpact").joinpath("data", "scenario.schema.json").read_text("utf-8")
)
OWN_NAMES = ("market.shares.", "market.participation_percent.", "market.priority.")
"""Tables whose keys are participants."""
APPLIED_LATER = {
    "accounts.mode": "postpaid",
    "agents.forecast": "backtested",
    "agents.planning": "local_market",
    "agents.quoting": "scarcity",
    "agents.shade_max_percent": DEFAULT_SHADE_PERCENT,
    "battery.charge_permille": DEFAULT_PERMILLE,
    "battery.discharge_permille": DEFAULT_PERMILLE,
    "market.joint_default": "free",
    "market.tolerance_permille": get_default_tolerance_permille(2),
    "network.curtailment": "none",
    "profiles.highest_w": HIGHEST_W,
}
"""Defaults of the keys that the loader reads with a placeholder, or with that of version 1."""


def keys_of(schema: dict[str, Any], prefix: str = "") -> dict[str, dict[str, Any]]:
    """All keys of the schema by their dotted names."""
    by_name = {}
    for key, value in schema.get("properties", {}).items():
        by_name[prefix + key] = value
        by_name |= keys_of(value.get("items", value), f"{prefix}{key}.")
    return by_name


KEYS = keys_of(SCHEMA)


@pytest.fixture(scope="module")
def asked(tmp_path_factory: pytest.TempPathFactory) -> list[Ask]:
    lookups = asks(tmp_path_factory.mktemp("scenarios"))
    return [
        # [population] takes the keys of a participant besides its own.
        ask
        if ask.path in KEYS
        else replace(ask, path=ask.path.replace("population", "participant"))
        for ask in lookups
        if not ask.path.startswith(OWN_NAMES)
    ]


def test_schema_allows_the_same_values_as_the_loader(asked: list[Ask]) -> None:
    for ask in asked:
        held = KEYS[ask.path]
        if ask.path == "version":
            assert held["enum"] == [1, 2]
        elif ask.kind == "integer":
            assert (held["type"], held["minimum"], held["maximum"]) == ("integer", *ask.allowed), (
                ask
            )
            short = short_name(ask.path)
            if short:
                money = KEYS[short]
                micro = [round(MICRO_PER_CURRENCY * money[end]) for end in ("minimum", "maximum")]
                assert (money["type"], *micro) == ("number", *ask.allowed), ask
        elif ask.kind == "real":
            assert (held["type"], held["minimum"], held["maximum"]) == ("number", *ask.allowed), ask
        elif ask.kind == "choice":
            assert held["enum"] == list(ask.allowed), ask
        elif ask.kind == "name":
            assert held["pattern"] == f"^{NAME_PATTERN.pattern}$", ask
        elif ask.kind == "texts":
            assert [option["type"] for option in held["anyOf"]] == ["string", "array"], ask
        elif ask.kind == "day":
            assert held["format"] == "date", ask
        elif ask.kind != "text":
            kinds = {"boolean": "boolean", "table": "object", "tables": "array"}
            assert held["type"] == kinds[ask.kind], ask


def test_schema_has_no_unused_keys(asked: list[Ask]) -> None:
    read = {ask.path for ask in asked}
    assert set(KEYS) == read | {short_name(path) for path in read} - {""}


def test_schema_has_the_defaults_of_the_loader(asked: list[Ask]) -> None:
    compared = [ask for ask in asked if ask.default is not None and "default" in KEYS[ask.path]]
    assert len({ask.path for ask in compared}) > 50
    for ask in compared:
        assert KEYS[ask.path]["default"] == APPLIED_LATER.get(ask.path, ask.default), ask


def test_the_manual_has_a_row_for_every_key() -> None:
    topics = ("scenario", "sharing", "bilateral-contracts", "energy-requests")
    pages = "".join(call("manual", topic).out for topic in topics)
    short = {short_name(path) for path in KEYS}
    for path, key in KEYS.items():
        is_table = "properties" in key.get("items", key)
        # `[participant.battery]` has the keys of `[battery]`.
        if is_table or path in short or path.startswith("participant.battery."):
            continue
        meaning = key["description"].partition(" Default: ")[0]
        for text, target in key.get("x-links", {}).items():
            assert text in meaning, path
            meaning = meaning.replace(text, f"[{text}]({target})", 1)
        assert f"| `{path.rpartition('.')[2]}` | {meaning} |" in pages, path


def test_examples_are_valid() -> None:
    files = [
        *(ROOT / "src" / "gridpact" / "data").rglob("*.toml"),
        *(ROOT / "examples").rglob("*.toml"),
    ]
    scenarios = [
        path
        for path in files
        if path.name not in {"meter.toml", "pyproject.toml"}
        and path.parent.name not in {"tax-profiles", "formats"}
    ]
    texts = (
        {path.name: path.read_text("utf-8") for path in scenarios} | SCENARIOS | {"small": SMALL}
    )
    blocks = re.findall(
        r"```toml\n(.*?)```",
        (ROOT / "docs" / "reference/scenario.md").read_text("utf-8"),
        re.DOTALL,
    )
    texts |= {f"block {number}": text for number, text in enumerate(blocks) if "version" in text}
    assert len(texts) >= len(SCENARIOS) + 4
    for name, text in texts.items():
        assert list(violations(tomllib.loads(text), SCHEMA)) == [], name


@pytest.mark.parametrize(
    ("right", "wrong", "found"),
    [
        ('unit = "wh"', 'units = "wh"', ".profiles: units is not known"),
        ('unit = "wh"', 'unit = "mwh"', ".profiles.unit: 'mwh'"),
        ("season_days = 2", "season_days = 2.5", ".agents.season_days: 2.5"),
        ("seed = 7", "seed = -7", ".seed: -7 is out of range"),
        ('name = "small"\n', "", ": lacks name"),
        ('"EUR"', '"euro"', ".currency: 'euro' has another form"),
    ],
)
def test_mistakes_are_found(right: str, wrong: str, found: str) -> None:
    text = SMALL.replace(right, wrong)
    assert text != SMALL
    assert list(violations(tomllib.loads(text), SCHEMA)) == [found]


def test_the_command_prints_it() -> None:
    assert call("schema").json == SCHEMA
