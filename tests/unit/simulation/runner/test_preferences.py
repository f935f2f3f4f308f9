"""A preference for local energy raises the local share and leaves the total unchanged."""

from pathlib import Path
from typing import Any

import pytest
from tests.unit.apps.cli.small_run import call, write_scenario

AREAS = ("elm", "oak", "oak", "elm")


def run(folder: Path, market: str, prefers: str) -> Any:
    """Run four homes in two streets."""
    folder.mkdir()
    scenario = write_scenario(folder)
    first, *members = scenario.read_text().split("[[participant]]\n")
    parts = [f'area = "{area}"\n{member}' for area, member in zip(AREAS, members, strict=True)]
    setting = f'[agents]\nprefers = "{prefers}"\n'
    text = "[[participant]]\n".join([first, *parts])
    scenario.write_text(
        text.replace("[agents]\n", setting) if "[agents]\n" in text else text + setting
    )
    ran = call("run", scenario, "--market", market, "--out", folder / "run", "--json")
    assert ran.code == 0, ran.err
    assert call("ledger", "audit", folder / "run").code == 0
    return ran.json


@pytest.mark.parametrize("market", ["auction", "sharing"])
def test_neighbours_trade_with_each_other(market: str, tmp_path: Path) -> None:
    plain, near = (run(tmp_path / wish, market, wish) for wish in ("any", "near"))
    assert near["origins"]["bought_wh"] == plain["origins"]["bought_wh"] > 0
    assert near["origins"]["near_wh"] > plain["origins"]["near_wh"]
    if market == "sharing":  # one price for all
        assert near["seller_gain_pct"] == plain["seller_gain_pct"]
        assert near["buyer_saving_pct"] == plain["buyer_saving_pct"]


def test_green_energy_needs_certificates(tmp_path: Path) -> None:
    scenario = write_scenario(tmp_path)
    text = scenario.read_text().replace("[agents]\n", '[agents]\nprefers = "green"\n')
    scenario.write_text(text)
    refused = call("validate", scenario)
    assert refused.code == 2
    assert "certificates.scheme: is missing, so no plant is certified" in refused.err
    scenario.write_text(text + '[certificates]\nscheme = "granular"\n')
    assert call("validate", scenario).code == 0
