"""Injection time series: layouts, batching, skipped snapshots and rejections."""

from pathlib import Path

import numpy as np
import pytest
from tests.unit.energy.carbon.io.test_solved_flow import grid_folder

import gridpact
from gridpact.apps.api.tracing import CarbonTrace
from gridpact.core.errors import InputError
from gridpact.core.model.carbon import FlowToTrace
from gridpact.core.model.grid import Bus
from gridpact.energy.carbon import MeterPolicy
from gridpact.energy.carbon.io import injections
from gridpact.energy.carbon.io.flow_series import Intensities
from gridpact.energy.carbon.io.injections import read_injections
from gridpact.energy.carbon.io.solved_flow_reference import ReadOptions, load_flow_series
from gridpact.energy.carbon.series import TracedPart
from gridpact.simulation.reports.carbon.page import CarbonRecord

NAMES = {"a": "Werk", "b": "", "b2": "Am Anger", "far": "Werk"}
BUSES = [Bus(bus_id, name, 0.4, True) for bus_id, name in NAMES.items()]
TEXT = """\
start,bus,load_mw,generated_mw
2024-06-01T12:00:00Z,b,0.005,
2024-06-01T12:00:00Z,b2,0.003,0.004
2024-06-01T15:00:00+02:00,b,0.006,0
2024-06-01T14:00:00Z,b2,0.001,0.002
"""


def file(folder: Path, text: str = TEXT) -> Path:
    path = folder / "loads.csv"
    path.write_text(text, encoding="utf-8")
    return path


@pytest.mark.parametrize(
    ("names", "cell", "index"),
    [
        (("Werk", "Anger"), "1", 1),
        (("0", "1"), "1", 1),
        (("1", "2"), "1", None),
        (("1", "2"), "0", 0),
        (("1", "2"), "2", 1),
    ],
)
def test_pandapowers_numbers_count_unless_names_contradict_them(
    tmp_path: Path, names: tuple[str, str], cell: str, index: int | None
) -> None:
    buses = [Bus(f"bus-{number}", name, 0.4, True) for number, name in enumerate(names)]
    path = file(tmp_path, f"start,bus,load_mw\n2024-06-01T12:00:00Z,{cell},1\n")
    if index is None:
        with pytest.raises(InputError):
            read_injections(path, buses)
    else:
        assert read_injections(path, buses).bus.tolist() == [index]


def test_a_file_as_documented(tmp_path: Path) -> None:
    loaded = read_injections(file(tmp_path), BUSES)
    assert loaded.step_s == 3600
    assert loaded.generates.tolist() == [False, False, True, False]
    assert loaded.loaded.tolist() == [False, True, True, False]
    (part,) = loaded.parts()
    assert np.diff(part.start_s).tolist() == [3600, 3600]
    assert part.load_mw.tolist() == [[0, 0.005, 0.003, 0], [0, 0.006, 0, 0], [0, 0, 0.001, 0]]
    assert part.generated_mw[:, 2].tolist() == [0.004, 0.0, 0.002]
    assert not part.load_mvar.any()


def test_batch_size_does_not_change_the_data(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    loaded = read_injections(file(tmp_path), BUSES)
    (whole,) = loaded.parts()
    monkeypatch.setattr(injections, "VALUES_AT_ONCE", 8)
    several = list(loaded.parts())
    assert [len(part.start_s) for part in several] == [2, 1]
    np.testing.assert_array_equal(np.concatenate([p.load_mw for p in several]), whole.load_mw)
    np.testing.assert_array_equal(np.concatenate([p.start_s for p in several]), whole.start_s)


def series(folder: Path, text: str = TEXT, policy: MeterPolicy = MeterPolicy.GROSS) -> FlowToTrace:
    grid = folder / "grid"
    grid.mkdir(exist_ok=True)
    options = ReadOptions(policy, injections=file(folder, text))
    factors = Intensities({"import": (0.4, 0.4), "generation": (0.0, 0.0)})
    flows = load_flow_series(str(grid_folder(grid)), options, factors)
    assert flows.many
    assert flows.hours == 1.0
    (part,) = flows.parts
    return part


def test_solved_snapshot_by_snapshot_with_the_same_sources(tmp_path: Path) -> None:
    """A generator that is idle in a batch stays a source, so all batches share one network."""
    part = series(tmp_path)
    assert part.flow.network.source_ids == ("grid", "generation:b2")
    assert part.flow.p_source_mw[:, 1] == pytest.approx([0.004, 0.0, 0.002], rel=1e-12)
    from_grid = part.flow.p_source_mw[:, 0]
    # Import is load minus generation, plus the 100 W shunt and line losses.
    assert from_grid[:2] == pytest.approx([0.0041, 0.0061], rel=0.02)
    assert part.flow.p_load_mw[2, part.flow.network.load_ids.index("export:grid")] > 0.0008
    net = series(tmp_path, policy=MeterPolicy.NET)
    assert net.flow.p_source_mw[0, 1] == pytest.approx(0.001, rel=1e-9)


def test_reactive_load_increases_losses(tmp_path: Path) -> None:
    plain = "start,bus,load_mw,load_mvar\n2024-06-01T12:00:00Z,b,0.005,0\n"
    losses = [
        series(tmp_path, text).flow.p_from_mw[0, 0] + series(tmp_path, text).flow.p_to_mw[0, 0]
        for text in (plain, plain.replace(",0\n", ",0.005\n"))
    ]
    assert losses[1] == pytest.approx(2 * losses[0], rel=0.05)


def tables(folder: Path, text: str) -> list[list[list[float]]]:
    (part,) = read_injections(file(folder, text), BUSES).parts()
    return [part.start_s.tolist(), part.load_mw.tolist(), part.generated_mw.tolist()]


HEADER, *ROWS = TEXT.splitlines(keepends=True)


@pytest.mark.parametrize(
    "text",
    [
        HEADER + "".join(sorted(ROWS, key=lambda row: row.split(",")[1], reverse=True)),
        TEXT.replace(",b2,", ",Am  Anger,"),
        TEXT.replace(",", ";").replace("0.", "0,").upper().replace(";B", ";b"),
        TEXT.replace("0.005,\n", "0.005\n") + ",,,\n",
        TEXT.replace("start", "start (Europe/Berlin)").replace("+02:00", ""),
    ],
)
def test_other_layouts_give_the_same_snapshots(tmp_path: Path, text: str) -> None:
    assert tables(tmp_path, text) == tables(tmp_path, TEXT)


def test_negative_powers_change_sides(tmp_path: Path) -> None:
    rows = "".join(
        f"2024-06-01T12:00Z,{bus},{load},{generated}\n"
        for bus, load, generated in (("a", -2, 1), ("b", 2, -1), ("b2", -2, -1))
    )
    assert tables(tmp_path, HEADER + rows)[1:] == [[[0, 3, 1, 0]], [[3, 0, 2, 0]]]


@pytest.mark.parametrize("is_sorted_by_bus", [False, True])
def test_a_repeated_hour_is_read_in_each_bus_order(tmp_path: Path, is_sorted_by_bus: bool) -> None:
    rows = [
        f"27.10.2024 {hour:02}:00;{bus};{load}\n"
        for load, hour in enumerate((1, 2, 2, 3), start=1)
        for bus in "ab"
    ]
    rows.sort(key=lambda row: is_sorted_by_bus and ";b;" in row)
    starts_s, load_mw, _ = tables(tmp_path, "start (Europe/Berlin);bus;load_mw\n" + "".join(rows))
    assert np.diff(starts_s).tolist() == [3600] * 3
    assert load_mw == [[load, load, 0, 0] for load in (1, 2, 3, 4)]


def trace(folder: Path, text: str, factors: dict[str, float], **options: Path) -> CarbonTrace:
    (folder / "grid").mkdir(exist_ok=True)
    grid = grid_folder(folder / "grid")
    factors = {"import": 0.4, "generation": 0.1} | factors
    return gridpact.trace(grid, factors, injections=file(folder, text), **options)


@pytest.mark.parametrize("values_at_once", [4, 100])
@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("b,0.006", "b,60", "no solution"),
        ("b,0.006", "b,six", "loads.csv:4"),
        ("b,0.006", "b,nan", "loads.csv:4"),
        ("b,0.006", "b,1e9", "loads.csv:4"),
        ("b,0.006", "b,", "load_mw is empty"),
        ("b,0.006,0", "b2,0.006,", "generated_mw is empty"),
        (ROWS[2], ROWS[2] * 2, "several rows"),
        (ROWS[2], "2024-06-01T15:00Z,b,0.006,0\n", "has no rows"),
    ],
)
def test_a_bad_snapshot_is_named_and_the_others_keep_their_results(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    values_at_once: int,
    old: str,
    new: str,
    words: str,
) -> None:
    expected = trace(tmp_path, TEXT, {})
    monkeypatch.setattr(injections, "VALUES_AT_ONCE", values_at_once)
    result = trace(tmp_path, TEXT.replace(old, new), {})
    assert result.start_s[:2].tolist() == expected.start_s[::2].tolist()
    np.testing.assert_allclose(result.low.load_t_per_h[:2], expected.low.load_t_per_h[::2])
    assert any(
        text.startswith("2024-06-01T13:00:00Z") and words in text for text in result.left_out
    )


def test_a_gap_in_the_imports_leaves_a_gap_on_the_page(tmp_path: Path) -> None:
    imports = tmp_path / "imports.csv"
    rows = "2024-06-01T12:00Z,400\n2024-06-01T13:00Z,-999\n2024-06-01T14:00Z,200\n"
    imports.write_text("start,g/kWh\n" + rows, encoding="utf-8")
    result = trace(tmp_path, TEXT, {}, imports=imports)
    assert result.low.source_t_per_mwh[:, 0].tolist() == [0.4, 0.2]
    assert any("13:00:00Z" in text and "imports.csv:3" in text for text in result.left_out)
    record = CarbonRecord(result.low.flow.network, result.hours)
    record.add(TracedPart(0, result.start_s, result.low, result.high, None))
    assert "2024-06-01 13:00:00,grid,\n" in record.figures()[0].csv.replace("\r", "")
    with pytest.raises(InputError, match="has no value at 2024-07-01T12:00:00Z"):
        trace(tmp_path, TEXT.replace("06-01", "07-01"), {}, imports=imports)


def test_missing_rows_are_named(tmp_path: Path) -> None:
    first, second = read_injections(file(tmp_path), BUSES).remarks
    assert "bus b " in first
    assert first.endswith("2024-06-01T14:00:00Z")
    assert "bus b2 (Am Anger)" in second
    assert second.endswith("2024-06-01T13:00:00Z")
    assert not read_injections(file(tmp_path, HEADER + ROWS[0] + ROWS[1]), BUSES).remarks


def test_the_factor_of_an_idle_plant_is_accepted(tmp_path: Path) -> None:
    result = trace(tmp_path, TEXT, {"generation:b": 0.5})
    assert result.sources.equals(trace(tmp_path, TEXT, {}).sources)
    assert any("generation:b," in text for text in result.left_out)
    with pytest.raises(InputError, match="names no source"):
        trace(tmp_path, TEXT, {"generation:c": 0.5})


def test_a_file_without_a_solvable_snapshot_is_rejected(tmp_path: Path) -> None:
    with pytest.raises(InputError, match=r"loads\.csv: snapshot 2024-06-01T13:00:00Z: the power f"):
        series(tmp_path, HEADER + ROWS[2].replace("0.006", "60"))


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("load_mw", "load_kw", r"loads\.csv: has no column 'load_mw'"),
        ("12:00:00Z,b,", "12:00:00,b,", r"loads\.csv: has times without a UTC offset"),
        ("2024-06-01T14:00:00Z", "2024-06-31T14:00:00Z", r"loads\.csv:5: .* is not a time"),
        (",b2,0.003", ",bx,0.003", r"loads\.csv:3: bus 'bx' is not in the network; did you mean"),
        (",b2,0.003", ",Werk,0.003", r"loads\.csv:3: several buses .*'Werk'.* a .* far"),
        ("0.006,0", "0,006,1", r"loads\.csv:4: has 5 fields"),
        ("T14:00", "T14:30", r"loads\.csv: start 2024-06-01T14:30:00Z is 5400 s after"),
        (TEXT[31:], "", r"loads\.csv: has no rows"),
        (TEXT[31:], "2024-06-01T12:00Z,b,six,0", r"cannot trace .*loads\.csv:2"),
        (TEXT[31:], "2024-06-01T12:00Z,b,0,-1", "only negative values of generated_mw"),
    ],
)
def test_faulty_files_are_rejected(tmp_path: Path, old: str, new: str, words: str) -> None:
    with pytest.raises(InputError, match=words):
        read_injections(file(tmp_path, TEXT.replace(old, new)), BUSES)


def test_a_file_that_cannot_be_read(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="cannot be read"):
        read_injections(tmp_path / "none.csv", BUSES)


def test_the_networks_replaced_units_and_their_buses_without_rows_are_named(tmp_path: Path) -> None:
    grid = tmp_path / "grid"
    grid.mkdir()
    path = file(tmp_path, "start,bus,load_mw\n2024-06-01T12:00:00Z,b,0.002\n")
    result = gridpact.trace(grid_folder(grid), {"import": 0.4}, injections=path)
    assert result.snapshots["consumed_mw"].to_list() == pytest.approx([0.002])
    subjects = [set(text.partition(":")[0].split(", ")) for text in result.left_out]
    assert subjects[-2:] == [{"home", "shop", "pv"}, {"b2"}]
