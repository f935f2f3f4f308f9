"""Properties of power flow, curtailment and network import for arbitrary small networks.

Method: Hypothesis generates radial and meshed networks with feasible loads. Power must balance at
every bus, and physically equivalent networks must give the same results. Curtailment must respect
the limits and conserve energy; mutants that curtail too little must fail that check. A file with
values replaced must load as a network or be rejected with a list of problems.
"""

import json
from collections.abc import Callable
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from tests.support.searches import sized
from tests.unit.energy.grid.small_grids import power_flow

from gridpact.core.errors import InputError
from gridpact.core.model.grid import (
    BranchEnd,
    Bus,
    BusTrade,
    Curtailment,
    CurtailmentRule,
    DeliverableTrade,
    EquivalentCircuit,
    ExternalGrid,
    GridLimits,
    LimitKind,
    Line,
    Network,
    PowerFlow,
    Shunt,
    Switch,
    SwitchKind,
    Transformer,
)
from gridpact.energy.grid import GridModel, curtail, load_network, violations
from gridpact.energy.grid.csv_folder import load_csv_folder
from gridpact.energy.grid.pandapower_json import load_pandapower_json
from gridpact.energy.grid.pgm_json import load_pgm_json

CASES = Path(__file__).resolve().parents[1] / "grid_cases"
SAME_PU = 1e-9
"""Voltage tolerance between equivalent networks, for rounding and the solver's last step."""
SLOT_S = 900
FEW = settings(max_examples=sized(15, 60))
FEWER = settings(max_examples=sized(12, 25))


@dataclass(frozen=True)
class Case:
    """A network with two snapshots of load."""

    network: Network
    p_w: np.ndarray
    q_var: np.ndarray

    @property
    def flow(self) -> PowerFlow:
        return power_flow(self.network, self.p_w, self.q_var)


def line(number: int, from_bus: str, to_bus: str, km: float, **changes: Any) -> Line:
    plain = Line(
        f"l{number}", from_bus, to_bus, km, 0.2067, 0.0804, 830.0, 0.5, 270.0, 1, in_service=True
    )
    return replace(plain, **changes)


@st.composite
def cases(draw: st.DrawFn) -> Case:
    """Generate a tree of cables behind a substation at b1, sometimes meshed by extra cables."""
    count = draw(st.integers(3, 9))
    names = [f"b{number}" for number in range(count)]
    buses = (
        Bus("b0", "", 10.0, in_service=True),
        *(Bus(name, "", 0.4, in_service=True) for name in names[1:]),
    )
    lengths = st.sampled_from([0.01, 0.05, 0.1, 0.25])
    pairs = [(draw(st.integers(1, end - 1)), end) for end in range(2, count)]
    for _ in range(draw(st.integers(0, 2))):
        first, second = draw(st.integers(1, count - 1)), draw(st.integers(1, count - 1))
        if first != second:
            pairs.append((first, second))
    lines = tuple(
        line(number, names[first], names[second], draw(lengths))
        for number, (first, second) in enumerate(pairs)
    )
    substation = Transformer(
        transformer_id="t",
        from_bus="b0",
        to_bus="b1",
        sn_mva=0.25,
        from_kv=10.0,
        to_kv=0.4,
        vk_percent=6.0,
        vkr_percent=1.3,
        pfe_kw=0.9,
        i0_percent=0.4,
        shift_degree=150.0,
        tap_end=BranchEnd.FROM,
        tap_position=draw(st.integers(-2, 2)),
        tap_neutral=0,
        tap_step_percent=2.5,
        parallel=1,
        derating=1.0,
        circuit=draw(st.sampled_from(EquivalentCircuit)),
        in_service=True,
    )
    sk = draw(st.sampled_from([float("inf"), 50.0]))
    grid = ExternalGrid("grid", "b0", 1.02, 0.0, sk, 0.2, in_service=True)
    shunts = (Shunt("s", names[-1], 0.001, 0.01, in_service=True),) if draw(st.booleans()) else ()
    network = Network("drawn", 50.0, buses, lines, (substation,), (grid,), (), shunts, (), ())
    loads = st.lists(st.integers(-8_000, 8_000), min_size=count, max_size=count)
    p_w = np.array([draw(loads), draw(loads)], dtype=float)
    q_var = np.array([draw(loads), draw(loads)], dtype=float) / 3
    return Case(network, p_w, q_var)


def by_id(flow: PowerFlow, names: list[str], values: np.ndarray, of: tuple[str, ...]) -> np.ndarray:
    return values[:, [of.index(name) for name in names]]


def assert_same_buses(
    ours: PowerFlow, same: PowerFlow, rename: dict[str, str] | None = None
) -> None:
    """Compare the voltages of all buses of `ours` with those of the matching buses in `same`."""
    names = [(rename or {}).get(name, name) for name in ours.bus_ids]
    theirs = by_id(same, names, same.vm_pu, same.bus_ids)
    np.testing.assert_allclose(ours.vm_pu, theirs, atol=SAME_PU)
    angles = by_id(same, names, same.va_degree, same.bus_ids)
    np.testing.assert_allclose(ours.va_degree, angles, atol=1e-6)
    np.testing.assert_allclose(ours.losses_w, same.losses_w, atol=0.01)


# Physics


@given(cases())
@FEW
def test_power_balances_at_every_bus(case: Case) -> None:
    flow = case.flow
    assert flow.converged.all()
    inflow = -case.p_w / 1e6
    for branch in range(len(flow.branch_ids)):
        inflow[:, flow.from_bus[branch]] -= flow.p_from_mw[:, branch]
        inflow[:, flow.to_bus[branch]] -= flow.p_to_mw[:, branch]
    inflow[:, 0] += flow.p_external_mw[:, 0]
    for shunt in case.network.shunts:
        bus = flow.bus_ids.index(shunt.bus)
        inflow[:, bus] -= shunt.conductance_s * (400 * flow.vm_pu[:, bus]) ** 2 / 1e6
    np.testing.assert_allclose(inflow, 0, atol=1e-9)


@given(cases())
@FEW
def test_losses_equal_import_minus_load(case: Case) -> None:
    flow = case.flow
    taken_w = flow.p_external_mw.sum(axis=1) * 1e6 - case.p_w.sum(axis=1)
    np.testing.assert_allclose(flow.losses_w, taken_w, atol=0.01)
    assert (flow.losses_w > 0).all()
    assert (flow.p_from_mw + flow.p_to_mw >= -1e-12).all()


# Invariances


@given(cases(), st.randoms(use_true_random=False))
@FEWER
def test_order_and_names_do_not_matter(case: Case, random: Any) -> None:
    count = len(case.network.buses)
    order = list(range(count))
    random.shuffle(order)
    rename = {f"b{number}": f"bus-{order[number]}" for number in range(count)}
    net = case.network
    lines = [
        replace(cable, from_bus=rename[cable.from_bus], to_bus=rename[cable.to_bus])
        for cable in net.lines
    ]
    random.shuffle(lines)
    (unit,), (grid,) = net.transformers, net.external_grids
    renamed = replace(
        net,
        buses=tuple(replace(net.buses[index], bus_id=rename[f"b{index}"]) for index in order),
        lines=tuple(lines),
        transformers=(replace(unit, from_bus=rename["b0"], to_bus=rename["b1"]),),
        external_grids=(replace(grid, bus=rename["b0"]),),
        shunts=tuple(replace(shunt, bus=rename[shunt.bus]) for shunt in net.shunts),
    )
    assert_same_buses(
        case.flow, power_flow(renamed, case.p_w[:, order], case.q_var[:, order]), rename
    )


@given(cases(), st.data())
@FEWER
def test_a_line_is_two_parallel_ones_of_twice_the_impedance(
    case: Case, data: st.DataObject
) -> None:
    index = data.draw(st.integers(0, len(case.network.lines) - 1))
    cable = case.network.lines[index]
    half = replace(
        cable,
        r_ohm_per_km=2 * cable.r_ohm_per_km,
        x_ohm_per_km=2 * cable.x_ohm_per_km,
        c_nf_per_km=cable.c_nf_per_km / 2,
        g_us_per_km=cable.g_us_per_km / 2,
        max_i_a=cable.max_i_a / 2,
    )
    others = case.network.lines[:index] + case.network.lines[index + 1 :]
    flow = case.flow
    loading = flow.loading_percent[:, [index]]
    for lines in ((half, replace(half, line_id="twin")), (replace(half, parallel=2),)):
        split = power_flow(replace(case.network, lines=(*others, *lines)), case.p_w, case.q_var)
        assert_same_buses(flow, split)
        halves = split.loading_percent[:, len(others) : len(others) + len(lines)]
        np.testing.assert_allclose(halves, np.repeat(loading, len(lines), axis=1), atol=1e-5)


@given(cases(), st.data())
@FEWER
def test_reversing_a_line_swaps_its_end_flows(case: Case, data: st.DataObject) -> None:
    index = data.draw(st.integers(0, len(case.network.lines) - 1))
    lines = list(case.network.lines)
    lines[index] = replace(lines[index], from_bus=lines[index].to_bus, to_bus=lines[index].from_bus)
    flow = case.flow
    reversed_flow = power_flow(replace(case.network, lines=tuple(lines)), case.p_w, case.q_var)
    assert_same_buses(flow, reversed_flow)
    np.testing.assert_allclose(reversed_flow.p_to_mw[:, index], flow.p_from_mw[:, index], atol=1e-9)


@given(cases(), st.data())
@FEWER
def test_a_bus_is_two_with_a_closed_switch_between(case: Case, data: st.DataObject) -> None:
    """One line moves to the new bus; the switches form a loop, so one of them is redundant."""
    index = data.draw(st.integers(0, len(case.network.lines) - 1))
    lines = list(case.network.lines)
    bus = lines[index].from_bus
    lines[index] = replace(lines[index], from_bus="half")
    switches = (
        Switch("s1", bus, SwitchKind.BUS, "half", closed=True),
        Switch("s2", "half", SwitchKind.BUS, "quarter", closed=True),
        Switch("s3", "quarter", SwitchKind.BUS, bus, closed=True),
    )
    more = (Bus("half", "", 0.4, in_service=True), Bus("quarter", "", 0.4, in_service=True))
    wide = replace(
        case.network,
        buses=(*case.network.buses, *more),
        lines=tuple(lines),
        switches=switches,
    )
    blank = np.zeros((2, 2))
    split = power_flow(wide, np.hstack([case.p_w, blank]), np.hstack([case.q_var, blank]))
    assert_same_buses(case.flow, split)
    joined = [split.bus_ids.index(name) for name in (bus, "half", "quarter")]
    assert (split.vm_pu[:, joined] == split.vm_pu[:, [joined[0]]]).all()


@given(cases(), st.sampled_from([0.01, 3.0, 1000.0]))
@FEWER
def test_a_larger_copy_has_the_same_voltages(case: Case, scale: float) -> None:
    """Scaling all powers and admittances leaves per-unit voltages and loadings unchanged."""
    net = case.network
    (unit,), (grid,) = net.transformers, net.external_grids
    larger = replace(
        net,
        lines=tuple(
            replace(
                cable,
                r_ohm_per_km=cable.r_ohm_per_km / scale,
                x_ohm_per_km=cable.x_ohm_per_km / scale,
                c_nf_per_km=cable.c_nf_per_km * scale,
                g_us_per_km=cable.g_us_per_km * scale,
                max_i_a=cable.max_i_a * scale,
            )
            for cable in net.lines
        ),
        transformers=(replace(unit, sn_mva=unit.sn_mva * scale, pfe_kw=unit.pfe_kw * scale),),
        external_grids=(replace(grid, short_circuit_mva=grid.short_circuit_mva * scale),),
        shunts=tuple(
            replace(
                shunt,
                conductance_s=shunt.conductance_s * scale,
                susceptance_s=shunt.susceptance_s * scale,
            )
            for shunt in net.shunts
        ),
    )
    ours, copy = case.flow, power_flow(larger, case.p_w * scale, case.q_var * scale)
    np.testing.assert_allclose(copy.vm_pu, ours.vm_pu, atol=SAME_PU)
    np.testing.assert_allclose(copy.loading_percent, ours.loading_percent, atol=1e-4)
    np.testing.assert_allclose(copy.losses_w, ours.losses_w * scale, rtol=1e-5, atol=0.01 * scale)


@given(cases())
@FEWER
def test_snapshot_order_does_not_matter(case: Case) -> None:
    flow = case.flow
    reversed_flow = power_flow(case.network, case.p_w[::-1], case.q_var[::-1])
    assert np.array_equal(flow.vm_pu[::-1], reversed_flow.vm_pu)
    assert np.array_equal(flow.losses_w[::-1], reversed_flow.losses_w)


# Curtailment

LIMITS = st.builds(
    GridLimits,
    vm_min_pu=st.sampled_from([0.5, 0.95, 0.99]),
    vm_max_pu=st.sampled_from([1.5, 1.05, 1.08]),
    loading_max_percent=st.sampled_from([5.0, 20.0, 60.0, 100.0]),
)


@st.composite
def trades_in(draw: st.DrawFn, case: Case) -> list[BusTrade]:
    buses = st.sampled_from([bus.bus_id for bus in case.network.buses])
    energies = st.sampled_from([0, 1, 7, 1_000, 5_000, 20_000])
    count = draw(st.integers(0, 7))
    made = draw(st.permutations(range(count)))
    return [
        BusTrade(f"t{number}", draw(buses), draw(buses), draw(energies), made[number])
        for number in range(count)
    ]


def with_trades(case: Case, trades: list[BusTrade], delivered_wh: list[int]) -> np.ndarray:
    load_w = case.p_w[:1].copy()
    ids = [bus.bus_id for bus in case.network.buses]
    for trade, energy_wh in zip(trades, delivered_wh, strict=True):
        load_w[0, ids.index(trade.seller_bus)] -= energy_wh * 3600 / SLOT_S
        load_w[0, ids.index(trade.buyer_bus)] += energy_wh * 3600 / SLOT_S
    return load_w


def check_curtailment(
    case: Case, trades: list[BusTrade], limits: GridLimits, result: Curtailment
) -> None:
    """Check that energy balances, and that deliveries neither cause nor worsen a violation."""
    assert [outcome.trade_id for outcome in result.trades] == [trade.trade_id for trade in trades]
    for trade, outcome in zip(trades, result.trades, strict=True):
        assert outcome.delivered_wh >= 0
        assert outcome.curtailed_wh >= 0
        assert outcome.delivered_wh + outcome.curtailed_wh == trade.energy_wh
        assert bool(outcome.bound_by) == bool(outcome.curtailed_wh)
    model = GridModel(case.network)
    base_case = model.flow(case.p_w[:1], case.q_var[:1])
    before = {
        (violation.kind, violation.element): violation.value
        for violation in violations(base_case, limits)
    }
    assert before.keys() == {
        (violation.kind, violation.element) for violation in result.pre_existing
    }
    delivered = [outcome.delivered_wh for outcome in result.trades]
    after = model.flow(with_trades(case, trades, delivered), case.q_var[:1])
    for violation in violations(after, limits):
        slack = 0.1001 if violation.kind == LimitKind.LOADING else 1.001e-4
        sign = -1 if violation.kind == LimitKind.UNDERVOLTAGE else 1
        assert sign * (violation.value - before[violation.kind, violation.element]) <= slack


def full(trades: list[BusTrade]) -> Curtailment:
    return Curtailment(
        tuple(DeliverableTrade(trade.trade_id, trade.energy_wh, 0, ()) for trade in trades), (), ()
    )


@given(cases(), LIMITS, st.sampled_from(CurtailmentRule), st.data())
@FEW
def test_delivered_energy_respects_the_limits(
    case: Case, limits: GridLimits, rule: CurtailmentRule, data: st.DataObject
) -> None:
    trades = data.draw(trades_in(case))
    result = curtail(
        GridModel(case.network),
        trades,
        case.p_w[0],
        rule,
        limits,
        slot_length_s=SLOT_S,
        baseline_q_var=case.q_var[0],
    )
    check_curtailment(case, trades, limits, result)
    untouched = power_flow(
        case.network,
        with_trades(case, trades, [trade.energy_wh for trade in trades]),
        case.q_var[:1],
    )
    if not violations(untouched, limits):
        assert result.curtailed_wh == 0
    if result.curtailed_wh:
        assert result.binding


@given(cases(), LIMITS, st.sampled_from(CurtailmentRule), st.data())
@FEWER
def test_trade_input_order_does_not_matter(
    case: Case, limits: GridLimits, rule: CurtailmentRule, data: st.DataObject
) -> None:
    trades = data.draw(trades_in(case))
    shuffled = data.draw(st.permutations(trades))
    model = GridModel(case.network)
    ours, same = (
        curtail(model, given, case.p_w[0], rule, limits, slot_length_s=SLOT_S)
        for given in (trades, shuffled)
    )
    assert {outcome.trade_id: outcome for outcome in ours.trades} == {
        outcome.trade_id: outcome for outcome in same.trades
    }
    assert ours.binding == same.binding


@pytest.mark.parametrize("rule", list(CurtailmentRule))
def test_mutants_that_curtail_too_little_are_caught(rule: CurtailmentRule) -> None:
    """The check detects 5 % excess delivery, a missing trade and unaccounted energy."""
    net = load_network("csv:csv_feeders", CASES)
    case = Case(net, np.zeros((1, 5)), np.zeros((1, 5)))
    trades = [BusTrade("a", "far", "other", 12_000, 1), BusTrade("b", "near", "other", 9_000, 2)]
    limits = GridLimits()
    model = GridModel(net)
    right = curtail(model, trades, case.p_w[0], rule, limits, slot_length_s=SLOT_S)
    check_curtailment(case, trades, limits, right)
    more = right.trades[1].delivered_wh * 21 // 20
    last = replace(right.trades[1], delivered_wh=more, curtailed_wh=9_000 - more)
    lost = replace(right.trades[1], curtailed_wh=0)
    for mutant in (
        full(trades),
        replace(right, trades=(right.trades[0], last)),
        replace(right, trades=(right.trades[0], lost)),
        replace(right, trades=right.trades[:1]),
    ):
        with pytest.raises((AssertionError, KeyError, ValueError)):
            check_curtailment(case, trades, limits, mutant)


# Files with one value replaced

VALUES = st.one_of(
    st.none(),
    st.booleans(),
    st.integers(-3, 20),
    st.sampled_from([10**30, -(10**400), 0.5, 1e-300, 1e300, float("nan"), float("inf")]),
    st.sampled_from(["", "x", "1", "-1", "0,5", "bus-1", "true"]),
    st.just([]),
    st.just({}),
)


def paths(value: Any, here: tuple[Any, ...] = ()) -> list[tuple[Any, ...]]:
    """Return the key path of every value nested in a JSON value."""
    result = [here] if here else []
    if isinstance(value, dict):
        for key, inner in value.items():
            result += paths(inner, (*here, key))
    elif isinstance(value, list):
        for index, inner in enumerate(value):
            result += paths(inner, (*here, index))
    return result


def put(value: Any, path: tuple[Any, ...], new: Any) -> None:
    for key in path[:-1]:
        value = value[key]
    value[path[-1]] = new


def parse_tables(file: dict[str, Any]) -> dict[str, Any]:
    """Parse the JSON strings that hold the tables of a pandapower file."""
    for table in file["_object"].values():
        if isinstance(table, dict) and isinstance(table.get("_object"), str):
            table["_object"] = json.loads(table["_object"])
    return file


PANDAPOWER = parse_tables(json.loads((CASES / "pandapower_3" / "net.json").read_text()))
PGM = json.loads((CASES / "power_grid_model" / "input.json").read_text())


@pytest.mark.parametrize(
    ("file", "load"),
    [(PANDAPOWER, load_pandapower_json), (PGM, load_pgm_json)],
    ids=["pandapower", "power-grid-model"],
)
@given(data=st.data())
@settings(max_examples=sized(40, 150))
def test_any_file_is_a_network_or_a_list_of_problems(
    file: dict[str, Any], load: Callable[[str, str], Network], data: st.DataObject
) -> None:
    changed = json.loads(json.dumps(file))
    for _ in range(data.draw(st.integers(1, 3))):
        path = data.draw(st.sampled_from(paths(changed)))
        put(changed, path, data.draw(VALUES))
    try:
        network = load(json.dumps(changed), "changed")
    except InputError:
        return
    GridModel(network)


@given(data=st.data())
@settings(
    max_examples=sized(25, 100),
    suppress_health_check=[HealthCheck.function_scoped_fixture, HealthCheck.too_slow],
)
def test_any_folder_is_a_network_or_a_list_of_problems(
    data: st.DataObject, tmp_path_factory: pytest.TempPathFactory
) -> None:
    folder = tmp_path_factory.mktemp("folder")
    tables = {path.name: path.read_text() for path in (CASES / "csv_feeders").glob("*.csv")}
    name = data.draw(st.sampled_from(sorted(tables)))
    rows = [row.split(",") for row in tables[name].splitlines()]
    row = data.draw(st.integers(0, len(rows) - 1))
    rows[row][data.draw(st.integers(0, len(rows[row]) - 1))] = data.draw(
        st.sampled_from(["", "x", "-1", "0", "1e300", "nan", '"', "a,b", "far", "\0", "é"])
    )
    tables[name] = "".join(",".join(cells) + "\n" for cells in rows)
    for file, text in tables.items():
        (folder / file).write_text(text, encoding="utf-8")
    try:
        network = load_csv_folder(folder, "changed")
    except InputError:
        return
    GridModel(network)
