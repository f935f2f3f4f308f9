"""`gridpact.trace`: files, networks and arrays give the same tables; refusals name arguments."""

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pytest
from tests.unit.energy.carbon.flows import make_flow, stack_flows
from tests.unit.energy.carbon.io.flow_lines import charge_cycle, lines
from tests.unit.energy.carbon.io.test_injections import TEXT
from tests.unit.energy.carbon.io.test_solved_flow import FLOW, IMPORTS, grid_folder, write_flow
from tests.unit.energy.carbon.test_storage import BATTERY, schedule

import gridpact
from gridpact.core.errors import InputError
from gridpact.core.model.carbon import SolvedFlow
from gridpact.energy.carbon import trace, trace_with_stores
from gridpact.energy.carbon.io import injections, solved_flow_lines
from gridpact.energy.carbon.tracing import Tracer


def two_snapshots() -> SolvedFlow:
    """The second gains power in its branch."""
    first = make_flow([("a", "b", 10.0, -9.9)], [("g", "a", 10.0)], [("l", "b", 9.9)])
    second = make_flow([("a", "b", 10.0, -10.5)], [("g", "a", 10.0)], [("l", "b", 10.5)])
    return stack_flows([first, second])


def test_arrays_and_tables_agree() -> None:
    flow = two_snapshots()
    result = gridpact.trace(flow, [0.4], at="2024-06-01T12:00:00Z", hours=0.25)
    plain = trace(flow, np.array([0.4]))
    np.testing.assert_array_equal(result.low.bus_t_per_mwh, plain.bus_t_per_mwh)
    assert result.high is result.low
    assert result.buses.columns == ["snapshot", "start_utc", "bus", "t_per_mwh", "t_per_mwh_max"]
    assert result.buses["t_per_mwh"].to_list() == plain.bus_t_per_mwh.ravel().tolist()
    assert result.buses["snapshot"].to_list() == [0, 0, 1, 1]
    starts = [datetime(2024, 6, 1, 12, minute, tzinfo=UTC) for minute in (0, 15)]
    assert result.snapshots["start_utc"].to_list() == starts
    assert result.loads["t_per_h"].to_list() == plain.load_t_per_h.ravel().tolist()
    assert result.sources["kind"].to_list() == ["generation"] * 2
    assert result.branches["gains_power"].to_list() == [False, True]
    assert result.gains_power.tolist() == [[False], [True]]
    assert result.snapshots["gaining_branches"].to_list() == [0, 1]
    lost = result.snapshots["lost_t_per_h"].to_list()
    assert lost == pytest.approx([0.04, -0.2], rel=1e-9)
    assert result.stores.height == 0
    assert result.buses is result.buses
    assert repr(result) == "<CarbonTrace, 2 snapshots, 2 buses, 1 sources>"


def test_null_where_nothing_flows() -> None:
    flow = make_flow([("a", "b", 0.0, 0.0)], [("g", "a", 1.0)], [("l", "a", 1.0)])
    result = gridpact.trace(flow, [0.4])
    assert result.buses["t_per_mwh"].to_list() == [0.4, None]
    assert result.branches["t_per_mwh"].to_list() == [None]
    assert result.buses["start_utc"].to_list() == [None, None]
    assert result.start_s is None


def test_sources_by_name_kind_and_technology(tmp_path: Path) -> None:
    path = write_flow(tmp_path, FLOW)
    result = gridpact.trace(path, {"import": (0.3, 0.5), "pv": "wind-onshore"})
    assert result.sources["t_per_h"].to_list() == pytest.approx([0.63, 0.0, 0.0], rel=1e-14)
    assert result.sources["t_per_h_max"].to_list() == pytest.approx([1.05, 0.0, 0.0], rel=1e-14)
    assert result.high is not result.low
    flow = two_snapshots()
    named = gridpact.trace(flow, {"g": 0.4})
    np.testing.assert_array_equal(named.low.bus_t_per_mwh, np.full((2, 2), 0.4))


def test_a_network_over_time(tmp_path: Path) -> None:
    folder = tmp_path / "grid"
    folder.mkdir()
    (tmp_path / "loads.csv").write_text(TEXT, encoding="utf-8")
    imports = "start,mg_per_kwh\n" + "".join(
        f"2024-06-01T{hour}:00:00Z,0\n2024-06-01T{hour}:30:00Z,{2000 * mean}\n"
        for hour, mean in ((12, 1), (13, 2), (14, 3))
    )
    (tmp_path / "imports.csv").write_text(imports, encoding="utf-8")
    result = gridpact.trace(
        grid_folder(folder),
        {"generation": 0.0},
        imports=tmp_path / "imports.csv",
        injections=tmp_path / "loads.csv",
    )
    grid = result.sources.filter(pl.col("source") == "grid")
    rho = (grid["t_per_h"] / grid["p_mw"]).to_list()
    assert rho[:2] == pytest.approx([1e-3, 2e-3], rel=1e-12)
    assert result.hours == 1.0
    assert np.abs(result.low.residual_t_per_h).max() < 1e-12


def test_a_plant_that_rests_is_a_source_all_the_same(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """In every part, so that all parts are of one network; and all power and carbon is found."""
    folder = tmp_path / "grid"
    folder.mkdir()
    loads = tmp_path / "loads.csv"
    loads.write_text(TEXT, encoding="utf-8")
    given = grid_folder(folder), {"import": 0.4, "generation": 0.1}
    whole = gridpact.trace(*given, injections=loads)
    monkeypatch.setattr(injections, "VALUES_AT_ONCE", 4)
    parts = gridpact.trace(*given, injections=loads)
    assert parts.sources.select("source", "p_mw").equals(whole.sources.select("source", "p_mw"))
    sums = parts.snapshots
    for unit in ("mw", "t_per_h"):
        came = sums[f"generated_{unit}"] + sums[f"imported_{unit}"]
        went = sums[f"consumed_{unit}"] + sums[f"exported_{unit}"] + sums[f"lost_{unit}"]
        np.testing.assert_allclose(came, went, rtol=1e-9)
    assert sums["lost_mw"].min() > 0.00009  # the shunt of 100 W


@pytest.mark.parametrize("form", ["pandas", "index", "polars", "zone in the name"])
def test_frames_of_injections_and_imports_equal_their_files(form: str, tmp_path: Path) -> None:
    grid = grid_folder(tmp_path)
    starts = pd.date_range("2024-10-27 01:00", periods=4, freq="h", tz="Europe/Berlin")
    loads: Any = pd.DataFrame({"start": starts, "bus": "b", "load_mw": np.arange(1, 5) / 700})
    imports: Any = pd.Series([0.1 + 0.2, 0.4, 0.25, 0.5], index=starts, name="t_per_mwh")
    files = {"injections": tmp_path / "in.csv", "imports": tmp_path / "imports.csv"}
    loads.to_csv(files["injections"], index=False)
    imports.to_csv(files["imports"], index_label="start")
    if form == "index":
        loads = loads.set_index("start").rename_axis(None).rename(columns=str.upper).assign(note=1)
    elif form == "polars":
        loads, imports = (pl.read_csv(file, try_parse_dates=True) for file in files.values())
    elif form == "zone in the name":
        loads["start (Europe/Berlin)"] = loads.pop("start").dt.tz_localize(None)
    result = gridpact.trace(grid, injections=loads, imports=imports)
    assert result.loads.equals(gridpact.trace(grid, **files).loads)
    assert result.snapshots["start_utc"].to_list() == list(starts.tz_convert("UTC"))
    assert result.buses.filter(bus="b")["t_per_mwh"].to_list() == pytest.approx(
        [0.3, 0.4, 0.25, 0.5]
    )


def test_a_faulty_frame_is_reported_by_its_argument_and_column(tmp_path: Path) -> None:
    grid = grid_folder(tmp_path)
    loads = pd.DataFrame({"start": "2024-06-01T12:00Z", "bus": ["b", "x", "y"], "load_mw": 0.001})
    naive = loads.head(1).assign(start=pd.Timestamp("2024-06-01 12:00"))
    for arguments, where in (
        ({"injections": loads}, "injections.bus"),
        ({"injections": loads.head(0)}, "injections"),
        ({"injections": naive}, "injections"),
        ({"injections": [1]}, "injections"),
        ({"imports": loads}, "imports"),
        ({"imports": loads.head(0)}, "imports"),
        ({"imports": pd.Series([0.4])}, "imports"),
        ({"imports": 0.4}, "imports"),
    ):
        with pytest.raises(InputError) as caught:
            gridpact.trace(grid, {"import": 0.4}, **arguments)
        assert [problem.where for problem in caught.value.problems] == [where]


def test_shares_follow_each_snapshot_and_omit_sources_that_do_not_arrive() -> None:
    sources = [("gas", "a", 6.0), ("wind", "b", 2.0)]
    east = make_flow([("a", "b", 2.0, -2.0)], sources, [("mill", "a", 4.0), ("town", "b", 4.0)])
    west = make_flow([("a", "b", -2.0, 2.0)], sources, [("mill", "a", 8.0), ("town", "b", 0.0)])
    factors = pd.Series({"wind": 0.0, "gas": (0.4, 0.5)})
    result = gridpact.trace(stack_flows([east, west]), factors)
    assert result.shares.drop("start_utc").rows() == [
        (0, "mill", "gas", 4.0, 1.6, 2.0),
        (0, "town", "gas", 2.0, 0.8, 1.0),
        (0, "town", "wind", 2.0, 0.0, 0.0),
        (1, "mill", "gas", 6.0, pytest.approx(2.4), 3.0),
        (1, "mill", "wind", 2.0, 0.0, 0.0),
    ]


def test_a_unit_may_have_the_id_of_an_external_grid(tmp_path: Path) -> None:
    (grid_folder(tmp_path) / "generators.csv").write_text("generator,bus,p_w\ngrid,b2,4000\n")
    result = gridpact.trace(tmp_path, {"grid": 0.4, "generation:b2": 0.1})
    assert result.low.flow.network.source_ids == ("grid", "unit:grid")
    assert result.low.source_t_per_mwh.tolist() == [[0.4, 0.1]]


def examples(page: str, holding: str) -> list[str]:
    """Blocks of a page of the documentation that hold some text."""
    text = (Path(__file__).parents[4] / "docs" / page).read_text(encoding="utf-8")
    blocks = text.split("```")[1::2]
    return [block.partition("\n")[2] for block in blocks if holding in block]


def test_the_documented_file(tmp_path: Path) -> None:
    (text,) = examples("reference/carbon.md", "gridpact-solved-flows-1")
    path = tmp_path / "flows.jsonl"
    path.write_text(text, encoding="utf-8")
    result = gridpact.trace(path)
    assert result.loads.filter(pl.col("load") == "a")["t_per_h"].to_list() == [0.4, 1.2 * 0.35]


def test_the_documented_call(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "grid").mkdir()
    grid_folder(tmp_path / "grid")
    (tmp_path / "loads.csv").write_text(TEXT, encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    (code,) = examples("how-to/python.md", "gridpact.trace(")
    names: dict[str, Any] = {"gridpact": gridpact, "pl": pl}
    exec(code, names)  # noqa: S102 - what readers would do
    assert names["found"].snapshots.height == 3


def test_parts_are_joined(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    path = lines(tmp_path, charge_cycle())
    whole = gridpact.trace(path)
    monkeypatch.setattr(solved_flow_lines, "VALUES_AT_ONCE", 16)
    several = gridpact.trace(path)
    for name in ("snapshots", "buses", "sources", "loads", "branches", "stores"):
        assert getattr(several, name).equals(getattr(whole, name)), name
    assert whole.stores["energy_mwh"].to_list() == pytest.approx(
        [1.45, 1.9, 1.9 - 0.5 / 0.8, 1.9 - 0.5 / 0.8], rel=1e-14
    )
    assert whole.stores["t_per_mwh"][0] == pytest.approx((0.2 + 0.25) / (0.8 * 1.45), rel=1e-14)
    bounds = {"grid": (0.4, 0.6)}
    assert gridpact.trace(path, bounds).stores["carbon_t_max"][0] == pytest.approx(0.5, rel=1e-14)


def test_stores_in_memory() -> None:
    flow = schedule((1.0, 0.0), (0.0, 1.0))
    e = np.array([[0.5, 0], [0.4, 0]])
    expected = trace_with_stores(Tracer(flow.network), flow, e, [BATTERY], 1.0)
    result = gridpact.trace(flow, e, stores=[BATTERY])
    np.testing.assert_array_equal(result.low.bus_t_per_mwh, expected.trace.bus_t_per_mwh)
    assert result.store_states is not None
    np.testing.assert_array_equal(result.store_states.low_carbon_t, expected.carbon_t)


def test_a_page(tmp_path: Path) -> None:
    result = gridpact.trace(two_snapshots(), [0.4], at=datetime(2024, 6, 1, tzinfo=UTC))
    page = result.report(tmp_path / "new" / "folder")
    data = page.read_text(encoding="utf-8").split('id="page-data">')[1].split("</script>")[0]
    assert list(json.loads(data)["figures"]) == [
        *("carbon-mix", "carbon-intensity", "carbon-map", "carbon-flows")
    ]


@pytest.mark.parametrize(
    ("arguments", "words"),
    [
        ({"meters": "both"}, r"meters: 'both' is not allowed; allowed: gross \| net"),
        ({"at": "noon"}, "at: 'noon' is not a time with a UTC offset"),
        ({"at": datetime(2024, 6, 1)}, "at: '2024-06-01 00:00:00' is not a time"),  # noqa: DTZ001
        ({"hours": -1.0}, "hours: -1 is not allowed; allowed: above 0"),
        ({"injections": "x.csv"}, "injections: applies only to networks"),
        ({"t_per_mwh": [0.4, 0.5]}, r"t_per_mwh: has shape \(2,\); allowed: \(1,\) or \(2, 1\)"),
        (
            {"t_per_mwh": {"g": "sun"}},
            r"t_per_mwh\['g'\]: 'sun' is neither a number nor a technology",
        ),
        ({"t_per_mwh": {"g": 400}}, r"t_per_mwh\['g'\]: 400..400 is not allowed"),
        ({"t_per_mwh": {"g": (0.5, 0.4)}}, r"t_per_mwh\['g'\]: 0.5..0.4 is not allowed"),
        ({"t_per_mwh": {"h": 0.4}}, r"t_per_mwh\['h'\]: names no source here"),
        ({"t_per_mwh": None}, "source g: has no intensity"),
    ],
)
def test_refusals(arguments: dict[str, Any], words: str) -> None:
    with pytest.raises(InputError, match=words):
        gridpact.trace(two_snapshots(), **{"t_per_mwh": [0.4], **arguments})


def test_what_files_do_not_take(tmp_path: Path) -> None:
    path = write_flow(tmp_path, FLOW)
    with pytest.raises(InputError, match="t_per_mwh: arrays apply only to in-memory flows"):
        gridpact.trace(path, [0.4])
    with pytest.raises(InputError, match="stores: apply only to in-memory flows"):
        gridpact.trace(path, stores=[BATTERY])
    (tmp_path / "imports.csv").write_text(IMPORTS, encoding="utf-8")
    with pytest.raises(InputError, match=r"^imports: needs at"):
        gridpact.trace(path, imports=tmp_path / "imports.csv")
    many = lines(tmp_path, charge_cycle())
    with pytest.raises(InputError, match=r"at: has no meaning here.*\nhours: has no meaning here"):
        gridpact.trace(many, at="2024-06-01T12:00:00Z", hours=1.0)
    with pytest.raises(InputError, match=r"t_per_mwh\['battery'\]: names a store"):
        gridpact.trace(many, {"battery": 0.1})


def test_an_interval_of_a_store_that_is_not_followed(tmp_path: Path) -> None:
    """A store without a state of its own is a source like others, and needs an intensity."""
    flow = json.loads(json.dumps(FLOW))
    flow["sources"][2]["p_mw"] = 0.1
    flow["buses"][2]["load_mw"] = 0.6
    with pytest.raises(InputError, match=r"sources\[3\]\.t_per_mwh: none of t_per_mwh, technology"):
        gridpact.trace(write_flow(tmp_path, flow))
    flow["sources"][2]["t_per_mwh"] = 0.2
    assert gridpact.trace(write_flow(tmp_path, flow)).store_states is None
    del flow["sources"][2]["t_per_mwh"]
    flow["sources"][2]["store"] = {
        "capacity_mwh": 2.0,
        "energy_mwh": 1.0,
        "carbon_t": 0.3,
        "charge_efficiency": 1.0,
        "discharge_efficiency": 1.0,
    }
    result = gridpact.trace(write_flow(tmp_path, flow))
    assert result.sources["t_per_h"][2] == pytest.approx(0.03, rel=1e-14)
    assert result.stores["energy_mwh"].to_list() == pytest.approx([0.9], rel=1e-14)
