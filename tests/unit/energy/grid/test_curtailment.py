"""Curtailment: the affected trades, the amounts, and the reported constraints.

The network is `tests/grid_cases/csv_feeders`: station - trunk (100 A) - near - branch - far, and
station - feeder-2 - other. At 1 pu, 100 A at 0.4 kV is 69.28 kW, or 17.3 kWh in 15 minutes.
"""

from dataclasses import replace
from pathlib import Path
from random import Random

import numpy as np
import pytest
from tests.unit.energy.grid.small_grids import CASES, IDEAL, cable, chain, load_at, network

from gridpact.core.errors import InputError
from gridpact.core.model.grid import (
    BusTrade,
    Curtailment,
    CurtailmentRule,
    GridLimits,
    LimitKind,
    Network,
    Switch,
    SwitchKind,
)
from gridpact.energy.grid import GridModel, curtail, load_network

QUARTER_S = 900
PRO_RATA, LIFO = CurtailmentRule.PRO_RATA, CurtailmentRule.LAST_IN_FIRST_OUT
WIDE = GridLimits(vm_min_pu=0.5, vm_max_pu=1.5)
"""A voltage band so wide that only loading limits bind."""


@pytest.fixture(scope="module")
def feeders() -> Network:
    return load_network("csv:csv_feeders", CASES)


@pytest.fixture(scope="module")
def model(feeders: Network) -> GridModel:
    return GridModel(feeders)


def trade(number: int, seller: str, buyer: str, energy_wh: int) -> BusTrade:
    return BusTrade(f"t{number}", seller, buyer, energy_wh, number)


def flow_after(model: GridModel, trades: list[BusTrade], result: Curtailment, baseline_w: object):
    """Solve the power flow with the delivered energies."""
    load_w = np.array(baseline_w, dtype=float).reshape(1, -1)
    ids = [bus.bus_id for bus in model.network.buses]
    for original, outcome in zip(trades, result.trades, strict=True):
        load_w[0, ids.index(original.seller_bus)] -= outcome.delivered_wh * 4
        load_w[0, ids.index(original.buyer_bus)] += outcome.delivered_wh * 4
    return model.flow(load_w)


def loading(model: GridModel, flow: object, branch: str) -> float:
    return float(flow.loading_percent[0, flow.branch_ids.index(branch)])


OVERLOAD = [
    trade(1, "far", "other", 10_000),
    trade(2, "near", "other", 10_000),
    trade(3, "near", "far", 6_000),
    trade(4, "other", "station", 3_000),
]
"""The first two trades send 20 kWh through the 17.3 kWh trunk; the last two do not use it."""


def test_everything_is_delivered_where_it_fits(model: GridModel) -> None:
    trades = [trade(1, "far", "other", 10_000), trade(2, "near", "far", 3_000)]
    for rule in CurtailmentRule:
        result = curtail(model, trades, np.zeros(5), rule, GridLimits(), slot_length_s=QUARTER_S)
        assert [outcome.delivered_wh for outcome in result.trades] == [10_000, 3_000]
        assert (result.binding, result.pre_existing, result.curtailed_wh) == ((), (), 0)


def test_pro_rata_curtails_the_trades_on_an_overloaded_trunk(model: GridModel) -> None:
    result = curtail(model, OVERLOAD, np.zeros(5), PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    (binding,) = result.binding
    assert (binding.kind, binding.element) == (LimitKind.LOADING, "trunk")
    assert binding.value == pytest.approx(115, abs=3)
    first, second, third, fourth = result.trades
    assert first.delivered_wh == second.delivered_wh
    assert 8_500 < first.delivered_wh < 9_000
    # Pro rata curtailment works in steps of one per mille of 10 kWh.
    assert first.delivered_wh % 10 == 0
    assert (third.delivered_wh, fourth.delivered_wh) == (6_000, 3_000)
    assert first.bound_by == second.bound_by == ("trunk",)
    assert third.bound_by == fourth.bound_by == ()
    for outcome, original in zip(result.trades, OVERLOAD, strict=True):
        assert outcome.trade_id == original.trade_id
        assert outcome.delivered_wh + outcome.curtailed_wh == original.energy_wh
    assert loading(model, flow_after(model, OVERLOAD, result, np.zeros(5)), "trunk") <= 100


def test_curtailment_is_minimal_to_one_per_mille(model: GridModel) -> None:
    """Delivering one more step of each curtailed trade would overload the trunk again."""
    result = curtail(model, OVERLOAD, np.zeros(5), PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    more = replace(
        result,
        trades=tuple(
            replace(outcome, delivered_wh=outcome.delivered_wh + 10 * bool(outcome.curtailed_wh))
            for outcome in result.trades
        ),
    )
    assert loading(model, flow_after(model, OVERLOAD, more, np.zeros(5)), "trunk") > 100


def test_lifo_curtails_the_latest_trade_on_the_trunk(model: GridModel) -> None:
    result = curtail(model, OVERLOAD, np.zeros(5), LIFO, WIDE, slot_length_s=QUARTER_S)
    delivered = [outcome.delivered_wh for outcome in result.trades]
    assert [delivered[0], *delivered[2:]] == [10_000, 6_000, 3_000]
    assert 7_000 < delivered[1] < 8_000
    assert [bool(outcome.bound_by) for outcome in result.trades] == [False, True, False, False]
    one_more = replace(
        result,
        trades=tuple(
            replace(outcome, delivered_wh=outcome.delivered_wh + (number == 1))
            for number, outcome in enumerate(result.trades)
        ),
    )
    assert loading(model, flow_after(model, OVERLOAD, result, np.zeros(5)), "trunk") <= 100
    assert loading(model, flow_after(model, OVERLOAD, one_more, np.zeros(5)), "trunk") > 100


def test_lifo_follows_trade_time_not_input_order(model: GridModel) -> None:
    reversed_made = [replace(original, made=-original.made) for original in OVERLOAD]
    result = curtail(model, reversed_made, np.zeros(5), LIFO, WIDE, slot_length_s=QUARTER_S)
    assert result.trades[0].curtailed_wh > 0
    assert result.trades[1].curtailed_wh == 0
    same = [replace(original, made=0) for original in OVERLOAD]
    by_id = curtail(model, same, np.zeros(5), LIFO, WIDE, slot_length_s=QUARTER_S)
    assert [bool(outcome.curtailed_wh) for outcome in by_id.trades] == [False, True, False, False]


def test_lifo_fully_curtails_later_trades_first(model: GridModel) -> None:
    trades = [trade(number, "far", "other", 5_000) for number in range(8)]
    result = curtail(model, trades, np.zeros(5), LIFO, WIDE, slot_length_s=QUARTER_S)
    delivered = [outcome.delivered_wh for outcome in result.trades]
    assert delivered[:3] == [5_000] * 3
    assert 0 < delivered[3] < 5_000
    assert delivered[4:] == [0] * 4


def test_counterflow_frees_capacity(model: GridModel) -> None:
    """A counterflow relieves the trunk, so neither trade is curtailed."""
    trades = [trade(1, "far", "other", 20_000), trade(2, "other", "near", 5_000)]
    for rule in CurtailmentRule:
        result = curtail(model, trades, np.zeros(5), rule, WIDE, slot_length_s=QUARTER_S)
        assert result.curtailed_wh == 0
    alone = curtail(model, trades[:1], np.zeros(5), PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    assert alone.curtailed_wh > 0


def test_baseline_flow_reduces_available_capacity(model: GridModel) -> None:
    """20 kW of generation at `far` already uses the trunk, leaving 5 kWh less for trades."""
    baseline_w = load_at(model.network, far=-20_000)[0]
    trades = [trade(1, "near", "other", 20_000)]
    with_it = curtail(model, trades, baseline_w, PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    without = curtail(model, trades, baseline_w * 0, PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    assert without.trades[0].delivered_wh - with_it.trades[0].delivered_wh == pytest.approx(
        5_000, abs=250
    )


def test_overvoltage_curtails_the_sellers_that_lift_it(model: GridModel) -> None:
    limits = GridLimits(vm_min_pu=0.9, vm_max_pu=1.008, loading_max_percent=1000)
    trades = [trade(1, "far", "other", 12_000), trade(2, "other", "station", 2_000)]
    result = curtail(model, trades, np.zeros(5), PRO_RATA, limits, slot_length_s=QUARTER_S)
    (binding,) = result.binding
    assert (binding.kind, binding.element) == (LimitKind.OVERVOLTAGE, "far")
    assert result.trades[0].curtailed_wh > 0
    assert result.trades[1].curtailed_wh == 0
    flow = flow_after(model, trades, result, np.zeros(5))
    assert np.nanmax(flow.vm_pu) <= 1.008


def test_undervoltage_curtails_the_buyers_that_lower_it(model: GridModel) -> None:
    limits = GridLimits(vm_min_pu=0.99, vm_max_pu=1.1, loading_max_percent=1000)
    trades = [trade(1, "station", "far", 12_000), trade(2, "station", "other", 2_000)]
    result = curtail(model, trades, np.zeros(5), LIFO, limits, slot_length_s=QUARTER_S)
    assert [binding.kind for binding in result.binding] == [LimitKind.UNDERVOLTAGE]
    assert result.binding[0].element == "far"
    assert [bool(outcome.curtailed_wh) for outcome in result.trades] == [True, False]


def test_two_constraints_bind_in_turn(model: GridModel) -> None:
    trades = [trade(1, "far", "other", 25_000), trade(2, "other", "station", 80_000)]
    result = curtail(model, trades, np.zeros(5), PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    assert {binding.element for binding in result.binding} == {"trunk", "feeder-2"}
    assert result.trades[0].bound_by == ("trunk",)
    assert result.trades[1].bound_by == ("feeder-2",)
    flow = flow_after(model, trades, result, np.zeros(5))
    assert flow.loading_percent.max() <= 100


# Pre-existing violations


def test_pre_existing_violation_does_not_curtail_other_trades(model: GridModel) -> None:
    baseline_w = load_at(model.network, far=80_000)[0]
    trades = [trade(1, "other", "station", 5_000)]
    result = curtail(model, trades, baseline_w, PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    assert [violation.element for violation in result.pre_existing] == ["trunk"]
    assert result.binding == ()
    assert result.curtailed_wh == 0


def test_relieving_trades_are_not_curtailed(model: GridModel) -> None:
    baseline_w = load_at(model.network, far=80_000)[0]
    trades = [trade(1, "near", "other", 5_000)]
    result = curtail(model, trades, baseline_w, LIFO, WIDE, slot_length_s=QUARTER_S)
    assert [violation.element for violation in result.pre_existing] == ["trunk"]
    assert result.curtailed_wh == 0


def test_trades_may_not_worsen_a_pre_existing_violation(model: GridModel) -> None:
    baseline_w = load_at(model.network, far=80_000)[0]
    trades = [trade(1, "station", "near", 5_000), trade(2, "near", "station", 1_000)]
    result = curtail(model, trades, baseline_w, PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    (binding,) = result.binding
    assert binding.element == "trunk"
    assert binding.limit == pytest.approx(result.pre_existing[0].value + 0.1)
    # The counterflow trade frees this capacity.
    assert 950 <= result.trades[0].delivered_wh <= 1_050
    assert result.trades[1].delivered_wh == 1_000


def test_collapsed_baseline_curtails_nothing(model: GridModel) -> None:
    baseline_w = load_at(model.network, far=5e6)[0]
    trades = [trade(1, "near", "other", 5_000)]
    result = curtail(model, trades, baseline_w, PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    (violation,) = result.pre_existing
    assert (violation.kind, violation.element) == (LimitKind.COLLAPSE, "far")
    assert result.curtailed_wh == 0


@pytest.mark.parametrize("rule", list(CurtailmentRule))
def test_trades_that_would_collapse_the_grid(model: GridModel, rule: CurtailmentRule) -> None:
    trades = [trade(1, "station-mv", "far", 500_000), trade(2, "station-mv", "other", 600_000)]
    result = curtail(model, trades, np.zeros(5), rule, WIDE, slot_length_s=QUARTER_S)
    assert result.binding[0].kind == LimitKind.COLLAPSE
    assert result.binding[0].element in {"far", "other"}
    flow = flow_after(model, trades, result, np.zeros(5))
    assert flow.converged.all()
    assert flow.loading_percent.max() <= 100


# De-energised buses and trades without a flow


def test_nothing_is_delivered_without_supply() -> None:
    net = network(4, (cable("l1", "b0", "b1"), cable("l3", "b2", "b3")))
    trades = [trade(1, "b0", "b3", 100), trade(2, "b2", "b1", 50), trade(3, "b0", "b1", 70)]
    result = curtail(
        GridModel(net), trades, np.zeros(4), PRO_RATA, GridLimits(), slot_length_s=QUARTER_S
    )
    assert [outcome.delivered_wh for outcome in result.trades] == [0, 0, 70]
    assert [outcome.bound_by for outcome in result.trades] == [("b3",), ("b2",), ()]


def test_trades_at_one_busbar_use_no_line() -> None:
    switch = Switch("s", "b1", SwitchKind.BUS, "b2", closed=True)
    net = network(3, (cable("l1", "b0", "b1", max_i_a=20.0),), (switch,))
    trades = [
        trade(1, "b1", "b1", 10**6),
        trade(2, "b1", "b2", 10**6),
        trade(3, "b0", "b2", 10**4),
    ]
    result = curtail(GridModel(net), trades, np.zeros(3), PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    assert [bool(outcome.curtailed_wh) for outcome in result.trades] == [False, False, True]


def test_no_trades(model: GridModel) -> None:
    result = curtail(model, [], np.zeros(5), PRO_RATA, GridLimits(), slot_length_s=QUARTER_S)
    assert result == Curtailment((), (), ())


def test_shorter_parallel_line_binds_first() -> None:
    """The shorter of two parallel lines carries more, so it alone limits the trade."""
    lines = (
        cable("short", "b0", "b1", 0.1, max_i_a=60.0),
        cable("long", "b0", "b1", 0.2, max_i_a=60.0),
    )
    model = GridModel(network(2, lines))
    trades = [trade(1, "b0", "b1", 20_000)]
    result = curtail(model, trades, np.zeros(2), PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    assert [binding.element for binding in result.binding] == ["short"]
    only = GridModel(network(2, lines[:1]))
    alone = curtail(only, trades, np.zeros(2), PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    assert result.trades[0].delivered_wh == pytest.approx(
        1.5 * alone.trades[0].delivered_wh, rel=0.02
    )


def test_reactive_baseline_counts(model: GridModel) -> None:
    trades = [trade(1, "near", "other", 17_000)]
    q_var = load_at(model.network, near=40_000)[0]
    plain, with_q = (
        curtail(
            model,
            trades,
            np.zeros(5),
            PRO_RATA,
            WIDE,
            slot_length_s=QUARTER_S,
            baseline_q_var=baseline_q_var,
        )
        for baseline_q_var in (None, q_var)
    )
    assert plain.curtailed_wh == 0
    assert with_q.curtailed_wh > 0


def test_long_slots_carry_more_energy(model: GridModel) -> None:
    trades = [trade(1, "far", "other", 40_000)]
    quarter, hour = (
        curtail(model, trades, np.zeros(5), LIFO, WIDE, slot_length_s=seconds).trades[0]
        for seconds in (900, 3600)
    )
    assert hour.delivered_wh == 40_000
    assert quarter.delivered_wh < 20_000


def test_results_are_integers(model: GridModel) -> None:
    for rule in CurtailmentRule:
        result = curtail(model, OVERLOAD, np.zeros(5), rule, WIDE, slot_length_s=QUARTER_S)
        for outcome in result.trades:
            assert type(outcome.delivered_wh) is int
            assert type(outcome.curtailed_wh) is int


def test_curtailment_does_not_overload_the_reverse_direction() -> None:
    """Full curtailment would reverse and overload the line, so an intermediate level is used."""
    net = network(2, (cable("l1", "b0", "b1", max_i_a=30.0),), external_grids=(IDEAL,))
    model = GridModel(net)
    trades = [trade(1, "b0", "b1", 20_000), trade(2, "b1", "b0", 14_000)]
    for rule in CurtailmentRule:
        result = curtail(model, trades, np.zeros(2), rule, WIDE, slot_length_s=QUARTER_S)
        assert result.trades[1].delivered_wh == 14_000
        first = result.trades[0].delivered_wh
        assert 18_500 < first < 20_000
        assert loading(model, flow_after(model, trades, result, np.zeros(2)), "l1") <= 100


@pytest.mark.parametrize("rule", list(CurtailmentRule))
def test_round_limit_curtails_all_trades_together(
    model: GridModel, rule: CurtailmentRule, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("gridpact.energy.grid.curtailment.ROUNDS_MAX", 0)
    result = curtail(model, OVERLOAD, np.zeros(5), rule, WIDE, slot_length_s=QUARTER_S)
    assert len(result.binding) == 1
    assert result.trades[3].curtailed_wh > 0  # This trade does not use the trunk.
    flow = flow_after(model, OVERLOAD, result, np.zeros(5))
    assert flow.loading_percent.max() <= 100


def test_less_sensitive_trades_are_curtailed_in_later_rounds(
    model: GridModel, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only the most sensitive trade counts as contributing, so each round curtails one trade."""
    monkeypatch.setattr("gridpact.energy.grid.curtailment.SENSITIVITY_MIN_SHARE", 1.0)
    limits = replace(WIDE, loading_max_percent=20.0)
    result = curtail(model, OVERLOAD[:2], np.zeros(5), PRO_RATA, limits, slot_length_s=QUARTER_S)
    assert len(result.binding) == 2
    flow = flow_after(model, OVERLOAD[:2], result, np.zeros(5))
    assert flow.loading_percent.max() <= 20


@pytest.mark.parametrize("rule", list(CurtailmentRule))
def test_capacity_freed_by_later_rounds_is_restored(
    rule: CurtailmentRule, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Sixty trades from four generators in the village overload two lines in series."""
    village = GridModel(load_network("simbench:1-LV-rural2--0-sw", Path()))
    rng = Random(1)
    buses = [bus.bus_id for bus in village.network.buses if bus.bus_id.startswith("bus")]
    trades = [
        BusTrade(
            f"t{number}",
            rng.choice(["bus-40", "bus-51", "bus-50", "bus-41"]),
            rng.choice(buses),
            rng.randint(500, 4_000),
            number,
        )
        for number in range(60)
    ]
    limits = GridLimits(loading_max_percent=60)
    zero = np.zeros(97)
    result = curtail(village, trades, zero, rule, limits, slot_length_s=QUARTER_S)
    monkeypatch.setattr("gridpact.energy.grid.curtailment._Slot._restore", lambda *_: None)
    without = curtail(village, trades, zero, rule, limits, slot_length_s=QUARTER_S)
    assert len(result.binding) == 2
    assert result.binding == without.binding
    assert result.curtailed_wh < without.curtailed_wh
    for restored, unrestored in zip(result.trades, without.trades, strict=True):
        assert restored.delivered_wh >= unrestored.delivered_wh
    assert flow_after(village, trades, result, zero).loading_percent.max() <= 60


# Bad input


@pytest.mark.parametrize(
    ("trades", "words"),
    [
        ([trade(1, "b9", "b1", 5)], "trade t1: seller's bus 'b9' does not exist"),
        ([trade(1, "b1", "b9", 5)], "trade t1: buyer's bus 'b9' does not exist"),
        ([trade(1, "b0", "b1", -5)], "energy_wh = -5; allowed: 0 to 2147483647"),
        ([trade(1, "b0", "b1", 2**31)], "energy_wh = 2147483648"),
        ([trade(1, "b0", "b1", 5), trade(1, "b1", "b0", 5)], "trade t1: occurs 2 times"),
    ],
)
def test_bad_trades(trades: list[BusTrade], words: str) -> None:
    with pytest.raises(InputError) as caught:
        curtail(GridModel(chain(2)), trades, np.zeros(2), PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    assert words in str(caught.value)


def test_bad_shapes_limits_and_slots() -> None:
    model = GridModel(chain(2))
    with pytest.raises(InputError, match="baseline_w: has shape"):
        curtail(model, [], np.zeros(3), PRO_RATA, WIDE, slot_length_s=QUARTER_S)
    with pytest.raises(InputError, match="slot_length_s"):
        curtail(model, [], np.zeros(2), PRO_RATA, WIDE, slot_length_s=0)
    with pytest.raises(InputError, match="vm_min_pu"):
        curtail(model, [], np.zeros(2), PRO_RATA, GridLimits(2, 1), slot_length_s=QUARTER_S)
