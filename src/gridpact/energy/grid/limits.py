"""Violations of voltage limits and branch loading limits in a power flow."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.grid import GridLimits, LimitKind, Violation

if TYPE_CHECKING:
    from gridpact.core.model.grid import BoolArray, FloatArray, PowerFlow

BAND_MIN_PU = 0.01
"""Lower bound on the distance between a voltage limit and 1 pu, which normalises severity."""
COLLAPSE_SEVERITY = float("inf")
"""Severity of a snapshot without a solution."""


@dataclass(frozen=True, slots=True)
class Bounds:
    """Operating limits for each of B buses and L branches."""

    vm_min_pu: FloatArray
    """Lower voltage limit of each bus, shape (B,)."""
    vm_max_pu: FloatArray
    """Upper voltage limit of each bus, shape (B,)."""
    loading_max_percent: FloatArray
    """Loading limit of each branch, shape (L,)."""


def check_limits(limits: GridLimits) -> None:
    """Validate the operating limits.

    Raises:
        InputError: the voltage band is empty, or a limit is not a positive number.
    """
    problems = []
    if not 0 < limits.vm_min_pu < limits.vm_max_pu < np.inf:
        problems.append(
            Problem(
                "limits",
                f"vm_min_pu = {limits.vm_min_pu:g} and vm_max_pu = {limits.vm_max_pu:g}; allowed: "
                "above 0, the first below the second; correct them",
            )
        )
    if not 0 < limits.loading_max_percent < np.inf:
        problems.append(
            Problem(
                "limits",
                f"loading_max_percent = {limits.loading_max_percent:g}; allowed: above 0; "
                "correct it",
            )
        )
    if problems:
        raise InputError(problems)


def violations(flow: PowerFlow, limits: GridLimits) -> tuple[Violation, ...]:
    """Return all limit violations, the most severe first.

    Ties are ordered by snapshot, then loading before voltage, then network order. Branches without
    a known rating and de-energised buses have no violations. A snapshot that did not converge is
    reported as a collapse.

    Raises:
        InputError: the limits are invalid.
    """
    check_limits(limits)
    return find_violations(flow, uniform_bounds(flow, limits))


def uniform_bounds(flow: PowerFlow, limits: GridLimits) -> Bounds:
    """Apply the same limits to every bus and branch."""
    buses, branches = len(flow.bus_ids), len(flow.branch_ids)
    return Bounds(
        np.full(buses, limits.vm_min_pu),
        np.full(buses, limits.vm_max_pu),
        np.full(branches, limits.loading_max_percent),
    )


def find_violations(flow: PowerFlow, bounds: Bounds) -> tuple[Violation, ...]:
    """Return all violations of `bounds`, in the order that `violations` describes."""
    low_band = np.maximum(np.abs(1 - bounds.vm_min_pu), BAND_MIN_PU)
    high_band = np.maximum(np.abs(bounds.vm_max_pu - 1), BAND_MIN_PU)
    loading = flow.loading_percent / bounds.loading_max_percent - 1
    too_low = (bounds.vm_min_pu - flow.vm_pu) / low_band
    too_high = (flow.vm_pu - bounds.vm_max_pu) / high_band
    loadings, voltages = flow.loading_percent, flow.vm_pu
    loading_max = bounds.loading_max_percent
    unsorted = [
        *_collect_violations(LimitKind.LOADING, loading, flow.branch_ids, loadings, loading_max),
        *_collect_violations(
            LimitKind.UNDERVOLTAGE, too_low, flow.bus_ids, voltages, bounds.vm_min_pu
        ),
        *_collect_violations(
            LimitKind.OVERVOLTAGE, too_high, flow.bus_ids, voltages, bounds.vm_max_pu
        ),
    ]
    unsorted += [
        Violation(LimitKind.COLLAPSE, int(row), "", np.nan, np.nan, COLLAPSE_SEVERITY)
        for row in np.flatnonzero(~flow.converged)
    ]
    # The sort is stable, so ties stay in network order.
    return tuple(
        sorted(
            unsorted,
            key=lambda violation: (-violation.severity, violation.snapshot, violation.kind),
        )
    )


def _collect_violations(
    kind: LimitKind,
    severity: FloatArray,
    ids: tuple[str, ...],
    values: FloatArray,
    limits: FloatArray,
) -> list[Violation]:
    with np.errstate(invalid="ignore"):  # NaN never counts as a violation.
        violated: BoolArray = severity > 0
    return [
        Violation(
            kind,
            int(snapshot),
            ids[element],
            float(values[snapshot, element]),
            float(limits[element]),
            float(severity[snapshot, element]),
        )
        for snapshot, element in np.argwhere(violated)
    ]


def excess(flow: PowerFlow, violation: Violation) -> FloatArray:
    """Return how far each snapshot exceeds the limit of `violation`, in % or pu; + = violated.

    Returns:
        shape (S,); infinite for snapshots without a solution.
    """
    if violation.kind == LimitKind.COLLAPSE:
        overshoot = np.where(flow.converged, -1.0, np.inf)
    elif violation.kind == LimitKind.LOADING:
        branch = flow.branch_ids.index(violation.element)
        overshoot = flow.loading_percent[:, branch] - violation.limit
    else:
        sign = 1 if violation.kind == LimitKind.OVERVOLTAGE else -1
        bus = flow.bus_ids.index(violation.element)
        overshoot = sign * (flow.vm_pu[:, bus] - violation.limit)
    return np.where(flow.converged, overshoot, np.inf)
