"""The built-in day `aeps22`, which runs the market rules of [AEPS22]."""

import json
from pathlib import Path

import pytest
from typer.testing import CliRunner

from gridpact.apps.api import choose_scenario
from gridpact.apps.cli import app
from gridpact.core.errors import InputError


def test_the_name_implies_the_market_and_compensation_is_paid(tmp_path: Path) -> None:
    words = ["run", "aeps22", "--engine", "memory", "--out", str(tmp_path / "day"), "--json"]
    result = CliRunner().invoke(app, words)
    assert result.exit_code == 0
    microgrids = json.loads(result.stdout)["microgrids"]
    payers = {name for name, totals in microgrids.items() if totals["penalty_nano"] > 0}
    assert payers == {"mg2", "mg3"}


def test_a_file_of_that_name_takes_precedence(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    assert len(choose_scenario("aeps22", days=None, seed=None).members) == 4
    Path("aeps22").write_text("no scenario")
    with pytest.raises(InputError):
        choose_scenario("aeps22", days=None, seed=None)
