"""`gridpact.outsource`: it agrees with its command and with `trace`, and names bad arguments."""

import asyncio
import json
import re
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import polars as pl
import pytest
from tests.unit.apps.cli.small_run import call
from tests.unit.energy.carbon.flows import make_flow, stack_flows

from gridpact.apps.api.outsourcing import outsource
from gridpact.apps.api.tracing import trace
from gridpact.core.errors import InputError
from gridpact.core.model.carbon import SolvedFlow

ROOT = Path(__file__).parents[4]
FOUR_NODES = ROOT / "examples" / "papers" / "four_nodes.json"
# Two substations split these buses into a, c and b, d, which is not their order.
FEEDER = make_flow(
    [("a", "c", 10.0, -9.0), ("c", "b", 6.0, -6.0), ("b", "d", 8.0, -8.0)],
    [("gas", "a", 10.0), ("wind", "b", 6.0)],
    [("mill", "c", 3.0), ("farm", "b", 4.0), ("town", "d", 5.0), ("pump", "d", 3.0)],
    buses="abcd",
)


def with_ids(**ids: tuple[Any, ...]) -> SolvedFlow:
    return replace(FEEDER, network=replace(FEEDER.network, **ids))


def assert_loads_equal_trace(job: dict[str, pl.DataFrame], *arguments: Any) -> None:
    traced = trace(*arguments).loads.group_by("bus").agg(pl.col("t_per_h").sum())
    expected = dict.fromkeys(job["loads"]["bus"], 0.0) | dict(traced.rows())
    assert sum(expected.values()) > 0
    assert dict(job["loads"].rows()) == pytest.approx(expected, abs=1e-9)


@pytest.mark.parametrize(
    ("arguments", "options"),
    [
        ({}, ""),
        ({"providers": ["honest", "zeros", "honest"]}, "--providers honest,zeros,honest"),
        (
            {"providers": ["scaled"], "mode": "residual", "fee": 3, "centre_cost": 7},
            "--providers scaled --mode residual --fee 3 --centre-cost 7",
        ),
    ],
)
def test_the_function_agrees_with_the_command(
    tmp_path: Path, arguments: dict[str, Any], options: str
) -> None:
    job = outsource(FOUR_NODES, {"G2": "coal"}, **arguments)
    common = ("--factor", "G2=coal", "--out", tmp_path / "job", "--json")
    report = call("market", "outsource", FOUR_NODES, *options.split(), *common).json
    assert list(job) == ["runs", "accounts", "loads"]
    assert job["runs"].to_dicts() == [
        {key: run[key] for key in ("run", "provider", "right", "stands")} for run in report["runs"]
    ]
    assert job["accounts"].columns == ["account", "gained", "strikes", "blacklisted"]
    assert job["accounts"].rows() == [
        (row["account"], row["gained_nano"] / 1e9, row["strikes"], row["blacklisted"])
        for row in report["accounts"]
    ]
    assert job["loads"]["t_per_h"].sum() == pytest.approx(report["load_t_per_h"])
    assert_loads_equal_trace(job, FOUR_NODES, {"G2": "coal"})


def test_a_flow_in_memory_is_traced_inside_a_running_loop() -> None:
    async def run_cell() -> dict[str, pl.DataFrame]:
        providers: Any = np.array(["zeros", "honest", "honest"])
        fee: Any = np.int64(2)
        return outsource(FEEDER, [0.45, 0.0], providers=providers, fee=fee)

    job = asyncio.run(run_cell())
    assert job["loads"]["bus"].to_list() == ["a", "b", "c", "d"]
    # Bus c gets only gas. Bus b mixes 6 MW of that with 6 MW of wind, and feeds d.
    assert job["loads"]["t_per_h"].to_list() == pytest.approx([0, 0.9, 1.35, 1.8], abs=1e-9)
    assert job["accounts"].filter("blacklisted").rows() == [("cloud-1", -2.0, 2, True)]


def test_ids_may_come_from_the_columns_of_a_frame() -> None:
    names = tuple(np.array(["gas", "wind"]))
    numbers = tuple(np.arange(4))
    flow = with_ids(bus_ids=numbers, source_ids=names, load_ids=numbers, branch_ids=(7, 8, 9))
    loads = outsource(flow, {"gas": 0.45, "wind": "wind-onshore"}, providers=["honest"])["loads"]
    assert dict(loads.rows()) == pytest.approx({"0": 0, "1": 0.9, "2": 1.35, "3": 1.8}, abs=1e-9)


def test_a_single_bus_needs_no_second_substation() -> None:
    flow = make_flow([], [("gas", "a", 2.0)], [("mill", "a", 2.0)])
    assert_loads_equal_trace(outsource(flow, [0.4], mode="residual"), flow, [0.4])


def test_a_discharging_store_has_the_intensity_of_its_content(tmp_path: Path) -> None:
    path = tmp_path / "flow.json"
    path.write_text(
        """{"format": "gridpact-solved-flow-1",
        "buses": [{"id": "a"}, {"id": "b", "load_mw": 2.0}],
        "sources": [{"id": "battery", "bus": "a", "kind": "store", "p_mw": 2.0, "store": {
            "energy_mwh": 10, "capacity_mwh": 20, "carbon_t": 2,
            "charge_efficiency": 1, "discharge_efficiency": 0.8}}],
        "branches": [{"id": "ab", "from_bus": "a", "to_bus": "b", "p_from_mw": 2, "p_to_mw": -2}]
        }"""
    )
    assert outsource(path, mode="residual")["loads"]["t_per_h"].sum() == pytest.approx(0.5)


def test_a_network_is_solved_and_its_omissions_are_warned_of() -> None:
    network = ROOT / "tests" / "grid_cases" / "pandapower_3" / "net.json"
    factors = {"import": 0.4, "generation": 0.0}
    with pytest.warns(UserWarning, match="left out") as caught:
        job = outsource(network, factors, mode="residual")
    for element, warning in zip(trace(network, factors).left_out, caught, strict=True):
        assert element in str(warning.message)
    assert_loads_equal_trace(job, network, factors)


@pytest.mark.parametrize(
    ("arguments", "names"),
    [
        ({"providers": "honest"}, ["providers"]),
        ({"providers": "honest,zeros"}, ["providers"]),
        ({"providers": {"honest", "zeros"}}, ["providers"]),
        ({"providers": 3}, ["providers"]),
        ({"providers": []}, ["providers"]),
        ({"providers": ["honest"] * 17}, ["providers"]),
        ({"providers": ["lazy", None]}, ["providers", "providers"]),
        ({"mode": ["double"]}, ["mode"]),
        ({"fee": 0.5, "centre_cost": "5"}, ["fee", "centre_cost"]),
        ({"fee": True}, ["fee"]),
        ({"flow": ["buses"]}, ["flow"]),
        ({"flow": stack_flows([FEEDER, FEEDER])}, ["flow"]),
        ({"flow": with_ids(bus_ids=tuple("abca"))}, ["bus a"]),
        ({"flow": replace(FEEDER, p_load_mw=FEEDER.p_load_mw[:, :2])}, ["p_load_mw"]),
        ({"t_per_mwh": [450.0, 0.0]}, ["snapshot 0: source gas"]),
        ({"t_per_mwh": [0.45]}, ["t_per_mwh"]),
        ({"t_per_mwh": ["coal", "hydro"]}, ["t_per_mwh"]),
        ({"t_per_mwh": {"generation": 0.45, "sun": 0}}, ["t_per_mwh['sun']"]),
        ({"t_per_mwh": {"gas": 0.45}}, ["source wind"]),
        ({"t_per_mwh": {"gas": (0.3, 0.5), "wind": 0}}, ["source gas"]),
        (
            {"t_per_mwh": [0.45], "providers": "honest", "mode": "triple", "centre_cost": -1},
            ["t_per_mwh", "providers", "mode", "centre_cost"],
        ),
    ],
)
def test_all_problems_have_their_python_names(arguments: dict[str, Any], names: list[str]) -> None:
    with pytest.raises(InputError) as caught:
        outsource(**{"flow": FEEDER, "t_per_mwh": [0.45, 0.0], **arguments})
    assert [problem.where for problem in caught.value.problems] == names
    assert "--" not in str(caught.value)


@pytest.mark.parametrize("library", [pl, pd])
def test_a_dictionary_of_frames_equals_its_file(library, tmp_path: Path) -> None:
    tables = {
        "buses": [{"id": 1}, {"id": 2, "load_mw": 15.0}],
        "sources": [
            {"id": "gas", "bus": 1, "p_mw": 10.0, "curve": {"a": 0.0, "b": 0.1, "c": 0.2}},
            {"id": "sun", "bus": 2, "p_mw": 5.5, "technology": "pv-rooftop"},
        ],
        "branches": [{"id": "a", "from_bus": 1, "to_bus": 2, "p_from_mw": 10.0, "p_to_mw": -9.5}],
    }
    file = tmp_path / "flow.json"
    text = json.dumps({"format": "gridpact-solved-flow-1", **tables})
    file.write_text(re.sub(r'("(?:id|\w*bus)": )(\d)', r'\1"\2"', text))
    flow = {name: library.DataFrame(rows) for name, rows in tables.items()}
    if library is pd:
        flow["buses"] = flow["buses"].set_index("id")
    assert trace(flow).loads.equals(trace(file).loads)
    assert_loads_equal_trace(outsource(flow), file)


@pytest.mark.parametrize("library", [pl, pd])
def test_a_flow_ignores_helper_columns_but_no_misspelt_one(library) -> None:
    buses = library.DataFrame({"ID": [1], "Load_MW": [2.0], "name": ["mill"]})
    source = {"id": ["gas"], "bus": [1], "p_mw": [2.0], "t_per_mwh": [0.4], "owner": ["ada"]}
    result = trace({"buses": buses, "sources": library.DataFrame(source)})
    assert result.loads["t_per_h"].to_list() == pytest.approx([0.8])
    for name in ("behind_metre", "P_MW"):
        with pytest.raises(InputError) as caught:
            trace({"buses": buses, "sources": library.DataFrame(source | {name: [True]})})
        assert [problem.where for problem in caught.value.problems] == [f"flow: sources[1].{name}"]


@pytest.mark.parametrize("flow", [{}, {"buses": {1, 2}}, {"buses": pl.DataFrame({"name": ["a"]})}])
@pytest.mark.parametrize("function", [trace, outsource])
def test_a_faulty_dictionary_is_reported_as_the_flow(function, flow) -> None:
    with pytest.raises(InputError) as caught:
        function(flow)
    assert all(re.match(r"flow(?!\.json)", problem.where) for problem in caught.value.problems)
