"""The microgrid study on a day that differs from the built-in one."""

import json
from importlib import resources
from pathlib import Path

from tests.unit.apps.cli.small_run import call

CASE = resources.files("gridpact").joinpath("data", "microgrids", "aeps22.json")


def test_study_of_a_day_without_trade_omits_only_the_delivery_plot(tmp_path: Path) -> None:
    day, path, out = json.loads(CASE.read_text()), tmp_path / "day.json", tmp_path / "study"
    day["network_fee_per_side_usd_per_kwh"] = 1.0  # more than any trade could save
    for table in (day, *day["microgrids"]):
        for key, value in table.items():
            if isinstance(value, list) and len(value) == 24:
                table[key] = value[:3]
    path.write_text(json.dumps(day))
    done = call("lab", "study", "microgrids", "--seeds", 2, "--day", path, "--out", out)
    assert done.code == 0, done.err
    assert json.loads((out / "numbers.json").read_text())["numbers"]["bargain"]["traded_kwh"] == 0
    assert (out / "index.html").read_text().count('id="plot-') == 5
