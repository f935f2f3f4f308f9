"""Batched series: results match one batch, storage carries over, and errors name the snapshot."""

from collections.abc import Iterator
from dataclasses import replace

import numpy as np
import pytest
from tests.unit.energy.carbon.flows import make_flow, stack_flows
from tests.unit.energy.carbon.test_storage import BATTERY, schedule

from gridpact.core.errors import InputError
from gridpact.core.model.carbon import FlowToTrace, SolvedFlow
from gridpact.energy.carbon import Store, Tracer, TracingError, trace, trace_with_stores
from gridpact.energy.carbon.series import TracedPart, gains_power, trace_series

POWERS = ((1.0, 0.0), (1.0, 0.0), (0.0, 1.0), (0.0, 0.5), (0.0, 0.2))
INTENSITY = np.array([[0.5, 0], [0.1, 0], [0.4, 0], [0.4, 0], [0.3, 0]])


def rows_of(flow: SolvedFlow, rows: slice) -> SolvedFlow:
    names = ("p_source_mw", "p_load_mw", "p_from_mw", "p_to_mw")
    return replace(flow, **{name: getattr(flow, name)[rows] for name in names})


def parts_of(
    flow: SolvedFlow, low: np.ndarray, high: np.ndarray, size: int
) -> Iterator[FlowToTrace]:
    for first in range(0, len(low), size):
        rows = slice(first, first + size)
        starts = np.arange(first, min(first + size, len(low))) * 3600
        yield FlowToTrace(rows_of(flow, rows), low[rows], high[rows], starts)


def series(size: int, high: np.ndarray = INTENSITY, store: Store = BATTERY) -> list[TracedPart]:
    flow = schedule(*POWERS)
    parts = parts_of(flow, INTENSITY, high, size)
    return list(trace_series(flow.network, parts, [store], 1.0))


@pytest.mark.parametrize("size", [1, 2, 5])
def test_storage_state_carries_over_between_batches(size: int) -> None:
    flow = schedule(*POWERS)
    unbatched = trace_with_stores(Tracer(flow.network), flow, INTENSITY, [BATTERY], 1.0)
    batches = series(size)
    assert [part.first for part in batches] == list(range(0, 5, size))
    bus = np.concatenate([part.low.bus_t_per_mwh for part in batches])
    np.testing.assert_array_equal(bus, unbatched.trace.bus_t_per_mwh)
    states = [part.stores for part in batches if part.stores is not None]
    carbon = np.concatenate([state.low_carbon_t for state in states])
    np.testing.assert_array_equal(carbon, unbatched.carbon_t)
    energy = np.concatenate([state.energy_mwh for state in states])
    rho = np.concatenate([state.low_t_per_mwh for state in states])
    assert rho == pytest.approx(carbon / (0.95 * energy), rel=1e-14)
    assert all(part.low is part.high for part in batches)


def test_storage_tracks_both_interval_bounds() -> None:
    """Uncertainty in the charging intensity carries over to discharging in later batches."""
    high = INTENSITY.copy()
    high[0, 0] = 0.9
    batches = series(2, high)
    upper = trace_with_stores(
        Tracer(schedule(*POWERS).network), schedule(*POWERS), high, [BATTERY], 1.0
    )
    bus = np.concatenate([part.high.bus_t_per_mwh for part in batches])
    np.testing.assert_array_equal(bus, upper.trace.bus_t_per_mwh)
    low = np.concatenate([part.low.bus_t_per_mwh for part in batches])
    assert (bus[2:, 1] > low[2:, 1]).all()
    assert [part.low is part.high for part in batches] == [False, False, False]


def test_an_empty_store_has_no_intensity() -> None:
    flow = schedule((1.0, 0.0), (0.0, 0.9025))
    store = Store("battery", 0.0, 0.0, 0.95, 0.95)
    e = np.array([[0.5, 0], [0.4, 0]])
    (batch,) = trace_series(flow.network, parts_of(flow, e, e, 2), [store], 1.0)
    assert batch.stores is not None
    assert batch.stores.low_t_per_mwh[0, 0] == pytest.approx(0.5 / 0.9025, rel=1e-12)
    assert np.isnan(batch.stores.low_t_per_mwh[1, 0])


def test_charging_beyond_capacity_is_rejected() -> None:
    with pytest.raises(InputError) as caught:
        series(1, store=replace(BATTERY, capacity_mwh=3.0))
    assert str(caught.value).startswith(
        "snapshot 1 (1970-01-01T01:00:00Z): store battery: holds 3.9 MWh after charging 1 MWh; "
        "allowed: up to its capacity of 3 MWh"
    )
    series(1, store=replace(BATTERY, capacity_mwh=3.9))
    with pytest.raises(InputError, match=r"capacity_mwh 1 is not allowed; .* energy_mwh, 2"):
        series(1, store=replace(BATTERY, capacity_mwh=1.0))


def test_errors_name_the_snapshot_of_the_series() -> None:
    with pytest.raises(InputError) as caught:
        series(2, store=replace(BATTERY, energy_mwh=0.0, discharge_efficiency=0.5))
    where = caught.value.problems[0].where
    assert where == "snapshot 2 (1970-01-01T02:00:00Z): store battery"
    flow = schedule(*POWERS)
    flow.p_load_mw[3, 0] += 0.1
    parts = parts_of(flow, INTENSITY, INTENSITY, 2)
    with pytest.raises(InputError, match=r"^snapshot 3 \(1970-01-01T03:00:00Z\): bus home: inflow"):
        list(trace_series(flow.network, parts, [BATTERY], 1.0))


def test_unfed_loop_error_names_the_snapshot() -> None:
    loop = [("a", "b", 1.0, -1.0), ("b", "c", 1.0, -1.0), ("c", "a", 1.0, -1.0)]
    still = [(a, b, 0.0, 0.0) for a, b, *_ in loop]
    far = [("g", "far", 1.0)], [("l", "far", 1.0)]
    flow = stack_flows([make_flow(still, *far), make_flow(still, *far), make_flow(loop, *far)])
    e = np.full((3, 1), 0.5)
    parts = (replace(part, start_s=None) for part in parts_of(flow, e, e, 2))
    with pytest.raises(TracingError, match=r"^snapshot 2: power circulates"):
        list(trace_series(flow.network, parts))


def test_inverted_interval_is_rejected() -> None:
    flow = schedule(*POWERS)
    with pytest.raises(InputError, match="exceeds the upper bound"):
        list(trace_series(flow.network, parts_of(flow, INTENSITY, INTENSITY / 2, 2)))


@pytest.mark.parametrize(
    ("arrives", "gains"), [(10.5, True), (10.0 + 2e-5, True), (10.0 + 5e-6, False), (9.9, False)]
)
def test_branches_that_gain_power_are_flagged(arrives: float, gains: bool) -> None:
    """In either branch direction, a gain within the mismatch tolerance counts as rounding."""
    forth = make_flow([("a", "b", 10.0, -arrives)], [("g", "a", 10.0)], [("l", "b", arrives)])
    back = make_flow([("b", "a", -arrives, 10.0)], [("g", "a", 10.0)], [("l", "b", arrives)])
    for flow in (forth, back):
        result = trace(flow, np.array([0.4]))
        assert gains_power(result).tolist() == [[gains]]
        assert result.loss_t_per_h[0, 0] == pytest.approx(0.4 * (10.0 - arrives), rel=1e-9)
