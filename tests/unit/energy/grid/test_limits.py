"""Limit violations: their element, value, severity and order."""

import numpy as np
import pytest
from tests.unit.energy.grid.small_grids import chain, load_at, power_flow

from gridpact.core.errors import InputError
from gridpact.core.model.grid import GridLimits, LimitKind
from gridpact.energy.grid import violations


def test_nothing_is_violated_within_the_limits() -> None:
    net = chain(3)
    assert violations(power_flow(net, load_at(net, b2=5_000)), GridLimits()) == ()


def test_an_overloaded_branch_is_named_with_value_and_limit() -> None:
    net = chain(3, max_i_a=50.0)
    flow = power_flow(net, load_at(net, b1=30_000, b2=10_000))
    (violation,) = violations(flow, GridLimits())
    assert (violation.kind, violation.element, violation.limit) == (LimitKind.LOADING, "l1", 100.0)
    assert violation.value == flow.loading_percent[0, 0]
    assert violation.severity == pytest.approx(violation.value / 100 - 1)
    assert (
        str(violation) == f"snapshot 0: branch l1 is loaded {violation.value:.1f} %, above 100.0 %"
    )


def test_voltages_below_and_above_the_band() -> None:
    net = chain(2, km=0.6)
    flow = power_flow(net, np.array([[0.0, 130_000], [0.0, -180_000]]))
    low, high = sorted(
        (violation for violation in violations(flow, GridLimits(loading_max_percent=1000))),
        key=lambda violation: violation.snapshot,
    )
    assert (low.kind, low.element, low.limit) == (LimitKind.UNDERVOLTAGE, "b1", 0.9)
    assert (high.kind, high.element, high.limit) == (LimitKind.OVERVOLTAGE, "b1", 1.1)
    assert low.severity == pytest.approx((0.9 - flow.vm_pu[0, 1]) / 0.1)
    assert high.severity == pytest.approx((flow.vm_pu[1, 1] - 1.1) / 0.1)
    assert str(low) == f"snapshot 0: bus b1 has {low.value:.4f} pu, below 0.9000 pu"
    assert str(high) == f"snapshot 1: bus b1 has {high.value:.4f} pu, above 1.1000 pu"


def test_violations_of_all_kinds_are_sorted_by_severity() -> None:
    net = chain(4, km=0.3, max_i_a=100.0)
    flow = power_flow(net, np.array([[0, 0, 0, 90_000], [0, 0, 0, 1e9], [0, 20_000, 0, 70_000]]))
    reported = violations(flow, GridLimits())
    severities = [violation.severity for violation in reported]
    assert severities == sorted(severities, reverse=True)
    assert reported[0].kind == LimitKind.COLLAPSE
    assert str(reported[0]) == "snapshot 1: the voltage collapses"
    assert {violation.kind for violation in reported} >= {LimitKind.LOADING, LimitKind.UNDERVOLTAGE}
    assert {violation.snapshot for violation in reported} == {0, 1, 2}


def test_severity_ties_are_sorted_by_snapshot() -> None:
    net = chain(3, c_nf_per_km=0.0)
    limits = GridLimits(loading_max_percent=0.001)
    reported = violations(power_flow(net, np.zeros((2, 3))), limits)
    assert reported == ()
    flow = power_flow(net, np.array([[0, 0, 9_000.0], [0, 0, 9_000.0]]))
    for branch in ("l1", "l2"):
        snapshots = [
            violation.snapshot
            for violation in violations(flow, limits)
            if violation.element == branch
        ]
        assert snapshots == [0, 1]


def test_unknown_rating_causes_no_violation() -> None:
    net = chain(2, max_i_a=float("inf"))
    assert violations(power_flow(net, load_at(net, b1=50_000)), GridLimits()) == ()


@pytest.mark.parametrize(
    ("limits", "words"),
    [
        (GridLimits(1.1, 0.9), "vm_min_pu = 1.1 and vm_max_pu = 0.9; allowed"),
        (GridLimits(0.0, 1.1), "above 0, the first below the second"),
        (GridLimits(float("nan"), 1.1), "vm_min_pu = nan"),
        (GridLimits(loading_max_percent=0.0), "loading_max_percent = 0; allowed: above 0"),
        (GridLimits(loading_max_percent=float("nan")), "loading_max_percent = nan"),
    ],
)
def test_invalid_limits_are_rejected(limits: GridLimits, words: str) -> None:
    net = chain(2)
    with pytest.raises(InputError) as caught:
        violations(power_flow(net, load_at(net)), limits)
    assert words in str(caught.value)
