"""Allocation in integer micrograms conserves carbon, in total and by kind."""

from dataclasses import replace

import numpy as np
import pytest
from tests.support.allotment import allot
from tests.unit.energy.carbon.flows import make_flow

from gridpact.core.errors import InputError
from gridpact.core.model.carbon import LoadKind, SourceKind, Trace
from gridpact.core.quantize import QuantizeError
from gridpact.core.units import split_by_largest_remainder
from gridpact.energy.carbon import TracingError, allocate, trace


def trace_all_kinds() -> Trace:
    """Trace a flow with every kind of source and load, and with a positive and a negative loss."""
    flow = make_flow(
        [("a", "b", 5.0, -4.7), ("b", "c", 1.0, -1.1)],
        [("import", "a", 5.0), ("plant", "b", 2.0), ("full", "b", 0.3)],
        [
            ("home", "b", 4.0),
            ("empty", "b", 1.5),
            ("shunt", "b", 0.5),
            ("export", "c", 1.1),
        ],
        kinds={"import": SourceKind.IMPORT, "export": LoadKind.EXPORT, "shunt": LoadKind.SHUNT}
        | {"full": SourceKind.STORE, "empty": LoadKind.CHARGING},
    )
    return trace(flow, np.array([0.7, 0.1, 0.3]))


def test_the_sums_are_exact_and_by_kind() -> None:
    result = trace_all_kinds()
    allocation = allocate(result, 0.25)
    assert allocation.residual_ug == 0
    assert allocation.imported_ug == 875_000_000_000
    assert allocation.generated_ug == 50_000_000_000
    assert allocation.emitted_ug == (875_000_000_000, 50_000_000_000, 22_500_000_000)
    rho = (4.7 * 0.7 + 0.2 + 0.09) / 7.0
    assert allocation.consumed_ug == pytest.approx(4.0 * rho * 0.25e12, abs=2)
    assert allocation.exported_ug == pytest.approx(1.1 * rho * 0.25e12, abs=2)
    assert allocation.stored_ug == pytest.approx((1.5 * rho - 0.09) * 0.25e12, abs=2)
    assert allocation.loss_ug[1] == pytest.approx(-0.1 * rho * 0.25e12, abs=2)
    assert allocation.lost_ug == sum(allocation.loss_ug) + allocation.load_ug[2]


def test_odd_micrograms_go_to_the_largest_remainder() -> None:
    """When 2 ug are split among three equal loads, the first two get one each."""
    flow = make_flow([], [("g", "a", 3e-6)], [(name, "a", 1e-6) for name in "xyz"])
    allocation = allocate(trace(flow, np.array([2e-6 / 3])), 1.0)
    assert allocation.emitted_ug == (2,)
    assert allocation.load_ug == (1, 1, 0)


def test_no_carbon_at_all() -> None:
    flow = make_flow([], [("g", "a", 1.0)], [("l", "a", 1.0)])
    allocation = allocate(trace(flow, np.array([0.0])), 1.0)
    assert (allocation.emitted_ug, allocation.load_ug, allocation.residual_ug) == ((0,), (0,), 0)


@pytest.mark.parametrize("hours", [1e4, 1e9])
def test_a_balance_beyond_floats_and_64_bits_is_exact(hours: float) -> None:
    result = trace_all_kinds()
    allocation = allocate(result, hours)
    assert max(allocation.emitted_ug) > 2**53
    assert allocation.residual_ug == 0
    assert allocation.consumed_ug == pytest.approx(hours * allocate(result, 1.0).consumed_ug)


def test_invalid_input_is_rejected() -> None:
    result = trace_all_kinds()
    for hours in (0.0, -1.0, np.nan):
        with pytest.raises(InputError, match="hours: "):
            allocate(result, hours)
    with pytest.raises(InputError, match=r"snapshot: 1 does not exist; allowed: 0 to 0"):
        allocate(result, 1.0, 1)
    with pytest.raises(QuantizeError, match="emitted_ug"):
        allocate(result, 1e300)
    half = replace(result, bus_t_per_mwh=result.bus_t_per_mwh / 2)
    with pytest.raises(TracingError, match="did not reach a load or loss"):
        allocate(half, 1.0)


# Splitting an exact total


def t_per_h(*ug: float, hours: float = 0.25) -> list[float]:
    """Convert each consumer's micrograms per snapshot to a traced rate in t/h."""
    return [mass_ug / hours / 1e12 for mass_ug in ug]


def test_total_is_split_in_traced_proportions() -> None:
    """This is the small day of the ledger tests: of 216 g in total, 1,050 Wh share 204 g."""
    share = 204e6 / 1_050
    traced = t_per_h(1_000 * share, 4e6, 8e6, 50 * share)
    parts_ug = allot(216_000_000, traced, [1_000, 100, 200, 50], 0.25, slack_ug=0)
    assert parts_ug == [194_285_714, 4_000_000, 8_000_000, 9_714_286]


@pytest.mark.parametrize("hours", [0.25, 1.0, 24.0])
def test_the_length_of_a_snapshot_changes_nothing(hours: float) -> None:
    traced = t_per_h(1e6, 2e6, 3e6, hours=hours)
    assert allot(6_000_000, traced, [1, 1, 1], hours, slack_ug=0) == [10**6, 2 * 10**6, 3 * 10**6]


def test_micrograms_left_over_go_to_the_largest_remainder() -> None:
    assert allot(2, t_per_h(0.6, 0.6, 0.6), [1, 1, 1], 0.25, slack_ug=0) == [1, 1, 0]
    assert allot(10, t_per_h(3, 3, 4), [1, 1, 1], 0.25, slack_ug=0) == [3, 3, 4]


@pytest.mark.parametrize("energy_wh", [0, -3])
def test_consumer_without_energy_gets_no_carbon(energy_wh: int) -> None:
    """This includes lines whose loss is negative because of power flow rounding."""
    parts_ug = allot(6_000, t_per_h(3_000, 2, 2_998), [10, energy_wh, 10], 0.25, slack_ug=0)
    assert (sum(parts_ug), parts_ug[1]) == (6_000, 0)
    assert parts_ug[0] - parts_ug[2] == pytest.approx(2, abs=1)


def test_negative_loss_gets_no_carbon() -> None:
    parts_ug = allot(5_990, t_per_h(3_000, 3_000, -10), [10, 10, 10], 0.25, slack_ug=0)
    assert parts_ug == [2_995, 2_995, 0]


def test_untraced_carbon_is_split_by_energy() -> None:
    """A metered import of 1 Wh that the power flow lacks has 400,000 ug but no traced shares."""
    parts_ug = allot(400_000, t_per_h(0, 0, 0), [3, 1, 0], 0.25, slack_ug=400_000)
    assert parts_ug == [300_000, 100_000, 0]


def test_zero_total_gives_zero_parts() -> None:
    assert allot(0, t_per_h(0, 0), [5, 0], 0.25, slack_ug=0) == [0, 0]
    assert allot(0, t_per_h(0.2, 0), [5, 0], 0.25, slack_ug=0) == [0, 0]
    assert allot(0, [], [], 0.25, slack_ug=0) == []


@pytest.mark.parametrize("sign", [-1, 1])
def test_mismatch_is_accepted_only_within_the_rounding_tolerance(sign: int) -> None:
    """The tolerance is 1e-4 of the total, plus the slack, plus rounding for each consumer."""
    total, slack = 10**9, 400_000
    traced, energies = [total / 2, total / 2], [5, 5]
    allowed = total // 10**4 + slack + 2
    fits = total + sign * allowed - (sign * allowed) // 10**4
    assert sum(allot(fits, t_per_h(*traced), energies, 0.25, slack_ug=slack)) == fits
    with pytest.raises(TracingError, match="did not reach a load or loss"):
        allot(total + 2 * sign * allowed, t_per_h(*traced), energies, 0.25, slack_ug=slack)


def test_unequal_lengths_and_overflow_are_rejected() -> None:
    with pytest.raises(ValueError, match="shape"):
        allot(1, t_per_h(1, 1), [1], 0.25, slack_ug=5)
    with pytest.raises(QuantizeError, match="traced_ug"):
        allot(1, [1e9], [1], 1.0, slack_ug=0)


def test_carbon_without_any_consumer_is_rejected() -> None:
    with pytest.raises(
        TracingError, match="5 ug cannot be allocated: no consumer has at least 1 Wh"
    ):
        allot(5, [0.0, 0.0], [0, -3], 1.0, slack_ug=5)


@pytest.mark.parametrize("size", [4, 10**9, 2**52])
def test_allotment_on_arrays_equals_the_split_of_unbounded_integers(size: int) -> None:
    """Small weights have ties, and the largest overflow 64 bits when multiplied."""
    rng = np.random.default_rng(size)
    for difference in (-7, -1, 0, 1, 5, 10**6):
        weights = rng.integers(0, size, 30)
        total = int(weights.sum()) + difference
        parts = allot(total, weights.astype(float), [1] * 30, 1e-12, slack_ug=10**6)
        assert parts == split_by_largest_remainder(total, weights.tolist())
