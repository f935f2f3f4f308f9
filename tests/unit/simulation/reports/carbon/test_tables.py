"""CSV files of a series are written atomically and do not depend on the size of the parts."""

from pathlib import Path

import numpy as np
import polars as pl
import pytest
from tests.unit.energy.carbon.flows import make_flow, stack_flows
from tests.unit.energy.carbon.test_series import INTENSITY, parts_of, series

from gridpact.core.errors import StoreError
from gridpact.energy.carbon.series import TracedPart, trace_series
from gridpact.simulation.reports.carbon.summary import CarbonSummary, summary_lines
from gridpact.simulation.reports.carbon.tables import carbon_files, frames_of, snapshot_sums


def write(folder: Path, parts: list[TracedPart]) -> dict[str, str]:
    with carbon_files(folder, stores=True) as files:
        for part in parts:
            files.add(part)
    return {path.name: path.read_text(encoding="utf-8") for path in folder.glob("*.csv")}


def test_parts_of_any_size_make_the_same_files(tmp_path: Path) -> None:
    whole = write(tmp_path / "whole", series(5))
    assert write(tmp_path / "parts", series(2)) == whole
    assert sorted(whole) == [
        *("branches.csv", "buses.csv", "loads.csv", "snapshots.csv", "sources.csv", "stores.csv")
    ]
    buses = pl.read_csv(tmp_path / "whole" / "buses.csv")
    assert buses.columns == ["snapshot", "start_utc", "bus", "t_per_mwh", "t_per_mwh_max"]
    assert buses["start_utc"][2] == "1970-01-01T01:00:00Z"
    assert buses.height == 10
    (part,) = series(5)
    np.testing.assert_array_equal(buses["t_per_mwh"], part.low.bus_t_per_mwh.ravel())


def test_a_failed_series_leaves_existing_files_unchanged(tmp_path: Path) -> None:
    before = write(tmp_path, series(5))

    def fail_half_way() -> None:
        with carbon_files(tmp_path, stores=True) as files:
            files.add(series(2)[0])
            raise InterruptedError

    with pytest.raises(StoreError):
        fail_half_way()
    assert {
        path.name: path.read_text(encoding="utf-8") for path in tmp_path.rglob("*.csv")
    } == before


def test_a_folder_that_cannot_be_created_is_an_error(tmp_path: Path) -> None:
    (tmp_path / "file").write_text("x")
    with (
        pytest.raises(StoreError),
        carbon_files(tmp_path / "file", stores=False),
    ):
        pass


def test_sums_balance_in_every_snapshot() -> None:
    """Inflow equals consumed + lost + stored + exported, for both power and carbon."""
    (part,) = series(5)
    sums = snapshot_sums(part)
    for unit in ("mw", "t_per_h", "t_per_h_max"):
        came = sums[f"generated_{unit}"] + sums[f"imported_{unit}"]
        went = sum(sums[f"{name}_{unit}"] for name in ("consumed", "exported", "lost", "stored"))
        np.testing.assert_allclose(came, went, rtol=1e-13)
    assert sums["stored_mw"].tolist() == [1.0, 1.0, -1.0, -0.5, -0.2]


def test_a_summary_is_the_same_in_parts_of_any_size() -> None:
    summaries = []
    for size in (1, 2, 5):
        parts = series(size)
        summary = CarbonSummary(parts[0].low.flow.network, 1.0)
        for part in parts:
            summary.add(part)
        summaries.append(summary.json("x.jsonl"))
    assert summaries[0] == summaries[1] == summaries[2]
    assert summaries[0]["snapshots"] == 5
    assert (summaries[0]["start"], summaries[0]["end"]) == (
        "1970-01-01T00:00:00Z",
        "1970-01-01T05:00:00Z",
    )
    assert summaries[0]["totals"]["imported_mwh"] == 10.0
    assert summaries[0]["totals"]["imported_t"] == pytest.approx(2 * INTENSITY[:, 0].sum())
    assert "imported_t_max" not in summaries[0]["totals"]
    (store,) = summaries[0]["stores"]
    assert store["energy_mwh"] == pytest.approx(2 + 1.9 - 1.7 / 0.95, rel=1e-14)
    assert len(summary_lines(summaries[0])) == 1 + 7 + 6 + 2 + 1


@pytest.mark.parametrize("size", [1, 3])
def test_gaining_branches_are_counted_over_all_parts(size: int) -> None:
    flow = stack_flows(
        [
            make_flow([("a", "b", 10.0, -to)], [("g", "a", 10.0)], [("l", "b", to)])
            for to in (10.5, 9.9, 10.2)
        ]
    )
    summary = CarbonSummary(flow.network, 1.0)
    e = np.full((3, 1), 0.4)
    for part in trace_series(flow.network, parts_of(flow, e, e, size)):
        summary.add(part)
    result = summary.json("x.jsonl")
    (gaining,) = result["gaining_branches"]
    assert gaining == {"branch": "a-b-0", "snapshots": 2, "most_mw": pytest.approx(0.5)}
    assert result["by_snapshot"]["gaining_branches"] == [1, 0, 1]
    assert "1 branch gains power, recorded as a negative loss: a-b-0 (0.5 MW)" in summary_lines(
        result
    )


def test_bounds_are_shown_where_they_differ() -> None:
    high = INTENSITY.copy()
    high[0, 0] = 0.9
    parts = series(2, high)
    summary = CarbonSummary(parts[0].low.flow.network, 1.0)
    for part in parts:
        summary.add(part)
    result = summary.json("x.jsonl")
    assert result["totals"]["imported_t_max"] == pytest.approx(2 * high[:, 0].sum())
    assert result["stores"][0]["carbon_t_max"] > result["stores"][0]["carbon_t"]
    assert any(".." in line for line in summary_lines(result))
    assert frames_of(parts[0])["stores"]["carbon_t_max"][0] == pytest.approx(0.9)
