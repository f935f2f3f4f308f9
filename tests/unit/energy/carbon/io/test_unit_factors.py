"""Each unit of a pandapower network gets the factor that is meant for it."""

import json
import math
from pathlib import Path

import polars as pl
import pytest

import gridpact
from gridpact.core.errors import InputError

SLACK = {"bus": 0, "p_mw": 2.0, "vm_pu": 1.0, "slack": True}
ISLAND = {"gen": [SLACK], "res_gen": [{"p_mw": 2.0}]}
GRID = {"ext_grid": [{"bus": 0, "vm_pu": 1.0}], "res_ext_grid": [{"p_mw": 2.0}]}


def write_net(folder: Path, tables: dict, names=("plant", "village"), *, solved=True) -> Path:
    """Write two buses with a lossless line of 2 MW; the second draws 3 MW and generates 1 MW."""
    line = {"from_bus": 0, "to_bus": 1, "length_km": 1.0, "r_ohm_per_km": 0.0, "x_ohm_per_km": 0.4}
    angles = (0.0, -math.degrees(0.4 * 2 / 20**2))
    frames = {
        "bus": [{"name": name, "vn_kv": 20.0} for name in names],
        "res_bus": [{"vm_pu": 1.0, "va_degree": angle} for angle in angles],
        "line": [line | {"c_nf_per_km": 0.0, "max_i_ka": 1.0}],
        "res_line": [{"p_from_mw": 2.0, "p_to_mw": -2.0}],
        "load": [{"bus": 1, "p_mw": 3.0}],
        "res_load": [{"p_mw": 3.0}],
        "sgen": [{"bus": 1, "p_mw": 1.0}],
        "res_sgen": [{"p_mw": 1.0}],
    } | tables
    net = {"format_version": "3.1.0", "f_hz": 50.0, "converged": solved}
    for name, rows in frames.items():
        data = [list(row.values()) for row in rows if row]
        frame = {"columns": list(rows[0]), "index": list(range(len(rows))), "data": data}
        net[name] = {"_class": "DataFrame", "_object": json.dumps(frame)}
    path = folder / "net.json"
    content = {"_module": "pandapower.auxiliary", "_class": "pandapowerNet", "_object": net}
    path.write_text(json.dumps(content), encoding="utf-8")
    return path


def list_injections(bus: str) -> pl.DataFrame:
    row = {"start": "2025-06-01T12:00Z", "bus": bus, "load_mw": 3.0, "generated_mw": 1.0}
    return pl.DataFrame([row])


@pytest.mark.parametrize("flow", ["saved", "nominal", "injections"])
@pytest.mark.parametrize(
    "factors",
    [
        {"generation": 0.0, "generation:plant": 0.8},
        {"generation": 0.8, "generation:village": 0.0},
        {"generation": 0.0, "gen-0": 0.8},
    ],
)
def test_a_slack_generator_is_generation(tmp_path: Path, flow: str, factors: dict) -> None:
    path = write_net(tmp_path, ISLAND, solved=flow == "saved")
    injections = list_injections("village") if flow == "injections" else None
    result = gridpact.trace(path, {"import": 0.05} | factors, injections=injections)
    totals = result.snapshots.row(0, named=True)
    assert totals["generated_t_per_h"] == pytest.approx(1.6)
    assert totals["imported_mw"] == 0


def test_a_number_that_is_another_buses_name_is_rejected(tmp_path: Path) -> None:
    path = write_net(tmp_path, ISLAND, names=(1, 2))
    with pytest.raises(InputError, match=r"bus-0.*bus-1"):
        gridpact.trace(path, {"generation": 0.0, "generation:1": 1.0})
    with pytest.raises(InputError, match=r"bus-0.*bus-1"):
        gridpact.trace(path, {"generation": 0.0}, injections=list_injections("1"))
    for bus, t_per_h in (("bus-1", 1), ("2", 1), ("0", 2)):
        result = gridpact.trace(path, {"generation": 0.0, f"generation:{bus}": 1.0})
        assert result.sources["t_per_h"].sum() == pytest.approx(t_per_h)


def test_the_results_of_a_short_circuit_are_ignored(tmp_path: Path) -> None:
    path = write_net(tmp_path, GRID | {"res_line_sc": [{}], "res_ext_grid_sc": [{}]})
    result = gridpact.trace(path, {"import": 0.4, "generation": 0.1})
    assert result.sources["t_per_h"].sum() == pytest.approx(0.9)
