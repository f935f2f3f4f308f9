"""Tracing from the results in a pandapower file.

pandapower 3.5.6 solved `solved_pandapower.json`. It has a transformer with three windings, a
voltage-controlling generator, a DC line, an impedance, a ward, switches and an unsupplied load.
"""

import json
from pathlib import Path

import pytest

import gridpact
from gridpact.core.errors import InputError

FILE = Path(__file__).with_name("solved_pandapower.json")
FACTORS = {"import": 0.4, "generation": 0.0, "generation:Turbine": 0.6}
IMPORT_MW = 8.674044238595712


def edit(folder: Path, table: str, column: str, value: object) -> Path:
    """Write the file with a new value in a table's first row, or in the network's own values."""
    content = json.loads(FILE.read_text(encoding="utf-8"))
    net = content["_object"]
    if table:
        frame = json.loads(net[table]["_object"])
        if column == "index":
            frame["index"][0] = value
        else:
            frame["data"][0][frame["columns"].index(column)] = value
        net[table]["_object"] = json.dumps(frame)
    else:
        net[column] = value
    path = folder / "net.json"
    path.write_text(json.dumps(content), encoding="utf-8")
    return path


def test_unsupported_elements_are_traced_from_their_results() -> None:
    result = gridpact.trace(FILE, FACTORS)
    sources = {"external-grid-0": IMPORT_MW, "gen-0": 3, "gen-1": 0, "sgen-0": 1, "storage-0": 0.5}
    assert dict(result.sources.select("source", "p_mw").rows()) == pytest.approx(sources)
    totals = result.snapshots.row(0, named=True)
    assert totals["consumed_mw"] == pytest.approx(6 + 4 + 2 + 1.1)
    emitted_t_per_h = 0.4 * IMPORT_MW + 0.6 * 3
    assert totals["consumed_t_per_h"] + totals["lost_t_per_h"] == pytest.approx(emitted_t_per_h)
    buses = dict(result.buses.select("bus", "t_per_mwh").rows())
    assert [buses["transformer3w-0"], buses["bus-2"]] == pytest.approx([0.4, 0.4], rel=1e-14)
    assert buses["bus-6"] is None
    assert "bus-3" not in buses  # A closed switch joins it to bus-1.
    assert "pandapower" in result.left_out[0]
    assert "load-2" in result.left_out[1]


def test_a_factor_under_a_unit_name_is_told_the_id(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="name of sgen-0"):
        gridpact.trace(edit(tmp_path, "sgen", "name", "chp"), FACTORS | {"chp": 0.5})


def test_net_metering_applies() -> None:
    result = gridpact.trace(FILE, FACTORS, meters="net")
    assert result.snapshots["consumed_mw"][0] == pytest.approx(6 + 3 + 1.5 + 1.1)


@pytest.mark.parametrize(
    ("table", "column", "value", "words"),
    [
        ("", "converged", False, "not supported(.|\n)*has no results"),
        ("load", "index", 99, "load 99: has no result"),
        ("load", "in_service", False, "load 0: is out of service"),
        ("load", "p_mw", 6.1, "load 0: has 6.1 MW"),
        ("gen", "scaling", 0.5, "gen 0: has 1.5 MW"),
        ("load", "bus", 99, "bus-99"),
        ("load", "bus", 0, "do not balance"),
    ],
)
def test_missing_or_outdated_results_are_rejected(
    tmp_path: Path, table: str, column: str, value: object, words: str
) -> None:
    with pytest.raises(InputError, match=words):
        gridpact.trace(edit(tmp_path, table, column, value), FACTORS)
