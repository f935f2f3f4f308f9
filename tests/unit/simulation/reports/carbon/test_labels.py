"""Names from a user's flow reach Plotly as text, and never as markup or as a colour."""

import json
import re

import pytest
from typer.testing import CliRunner

from gridpact.apps.cli import app

NAME = '@<a href="x">'
NORTH, SOUTH = f"{NAME}north", f"{NAME}south"
COAL = {"id": f"{NAME}coal", "bus": NORTH, "t_per_mwh": 0.9}
LINE = {"id": "line", "from_bus": NORTH, "to_bus": SOUTH}
SNAPSHOT = {
    "format": "gridpact-solved-flow-1",
    "buses": [{"id": NORTH}, {"id": SOUTH, "load_mw": 1}, {"id": f"{NAME}idle"}],
    "sources": [COAL | {"p_mw": 1}],
    "branches": [LINE | {"p_from_mw": 1, "p_to_mw": -1}],
}
HEADER = {
    "format": "gridpact-solved-flows-1",
    "slot_s": 3600,
    "buses": [{"id": NORTH}, {"id": SOUTH}],
    "sources": [COAL],
    "branches": [LINE],
}
POWERS = {"load_mw": [0, 1], "p_mw": [1], "p_from_mw": [1], "p_to_mw": [-1]}
FILES = {
    "flow.json": [SNAPSHOT],
    "flows.jsonl": [HEADER, *(POWERS | {"start": f"2024-06-01T{h}:00:00Z"} for h in (12, 13))],
}


@pytest.mark.parametrize("file", FILES)
def test_the_names_in_plots_are_escaped(tmp_path, file):
    path, page = tmp_path / file, tmp_path / "page"
    path.write_text("\n".join(map(json.dumps, FILES[file])))
    result = CliRunner().invoke(app, ["market", "trace", str(path), "--plot", str(page)])
    assert result.exit_code == 0, result.output
    (data,) = re.findall(
        r'id="page-data">(.*?)</script>', next(page.glob("*.html")).read_text("utf-8")
    )
    figures = json.dumps(json.loads(data)["figures"])
    assert "&#64;&lt;a href" in figures
    assert "<a href" not in figures
