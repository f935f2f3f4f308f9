"""Allocation of traced emissions to loads and losses, in integer micrograms that balance."""

from collections import Counter
from collections.abc import Sequence

import numpy as np
from numpy.typing import ArrayLike

from gridpact.core.errors import InputError, Problem, invariant
from gridpact.core.model.carbon import Allocation, IntArray, LoadKind, SourceKind, Trace
from gridpact.core.quantize import FLOAT_EXACT_MAX, round_half_even, round_unbounded
from gridpact.core.units import INT64_MAX, split_by_largest_remainder
from gridpact.energy.carbon.checks import TracingError

UG_PER_T = 1e12
UNTRACED_MAX = 1e-4
"""Maximum mismatch between emitted and traced carbon, as a share of the total.

A larger mismatch is not power flow rounding, and must not be spread silently over the loads.
"""


def allocate(trace: Trace, hours: float, snapshot: int = 0) -> Allocation:
    """Allocate one snapshot's emissions in integer micrograms, conserving the total exactly.

    Each source's emission is rounded half to even. The sum is split among loads and losses in
    proportion to their traced carbon, by largest remainder. A branch with a negative loss adds
    carbon and is rounded like a source. The split also spreads the power flow's own mismatch, so a
    residual of 0 confirms the accounting, not the physics.

    Args:
        hours: duration of the snapshot, > 0.

    Raises:
        InputError: `hours` or `snapshot` is out of range.
        QuantizeError: an emission is not finite.
        TracingError: the untraced share exceeds `UNTRACED_MAX`.
    """
    if not 0.0 < hours < np.inf:
        raise InputError([Problem("hours", f"{hours:g} is not allowed; allowed: above 0")])
    count = len(trace.source_t_per_mwh)
    if not 0 <= snapshot < count:
        message = f"{snapshot} does not exist; allowed: 0 to {count - 1}"
        raise InputError([Problem("snapshot", message)])
    scale = hours * UG_PER_T
    emitted = round_unbounded(trace.source_t_per_h[snapshot] * scale, name="emitted_ug")
    consumed = round_unbounded(trace.load_t_per_h[snapshot] * scale, name="load_ug")
    lost = round_unbounded(trace.loss_t_per_h[snapshot] * scale, name="loss_ug")
    total = sum(emitted) + sum(-loss for loss in lost if loss < 0)
    weights = [*consumed, *(max(loss, 0) for loss in lost)]
    missing = total - sum(weights)
    if abs(missing) > UNTRACED_MAX * max(total, 1) + len(weights):
        raise TracingError(
            f"snapshot {snapshot}: {missing} of {total} ug of carbon did not reach a load or loss, "
            f"more than the allowed share of {UNTRACED_MAX:g}; solve the power flow more exactly"
        )
    # A total of a few micrograms can remain when every load and loss rounds to zero.
    if not any(weights) and total:
        weights = [1] * len(weights)
    parts = split_by_largest_remainder(total, weights)
    loads = parts[: len(consumed)]
    losses = [min(loss, 0) + part for loss, part in zip(lost, parts[len(consumed) :], strict=True)]
    return _build_allocation(trace, emitted, loads, losses)


def allot_snapshots(
    totals_ug: Sequence[int],
    t_per_h: ArrayLike,
    energies_wh: ArrayLike,
    hours: Sequence[float],
    slacks_ug: Sequence[int],
) -> list[list[int]]:
    """Split each snapshot's exact carbon total among consumers, in proportion to traced carbon.

    A consumer with 0 Wh gets no carbon. The parts are made integer by largest remainder.

    Args:
        totals_ug: the carbon to split in each of T snapshots, >= 0.
        t_per_h: shape (T, consumers), the traced carbon flow rates, >= 0.
        energies_wh: shape (T, consumers).
        hours: duration of each snapshot, > 0.
        slacks_ug: extra tolerances for the rounding of source energies to integer Wh.

    Raises:
        TracingError: the untraced share exceeds `UNTRACED_MAX`, or no consumer has at least 1 Wh.
    """
    scaled = np.asarray(t_per_h) * (np.array(hours)[:, np.newaxis] * UG_PER_T)
    traced = round_half_even(scaled, name="traced_ug", low=-FLOAT_EXACT_MAX, high=FLOAT_EXACT_MAX)
    for total_ug, traced_ug, slack_ug in zip(totals_ug, traced.tolist(), slacks_ug, strict=True):
        missing = total_ug - sum(traced_ug)
        if abs(missing) > UNTRACED_MAX * max(total_ug, 1) + slack_ug + len(traced_ug):
            raise TracingError(
                f"{missing} of {total_ug} ug of carbon did not reach a load or loss, more than the "
                f"allowed share of {UNTRACED_MAX:g}; solve the power flow more exactly"
            )
    traced, energies = np.array((traced, energies_wh))  # which rejects unequal lengths
    weights = np.maximum(traced, 0) * (energies > 0)
    for row in np.flatnonzero(~weights.any(axis=1)).tolist():
        if total_ug := totals_ug[row]:
            weights[row] = np.maximum(energies[row], 0)
            if not weights[row].any():
                text = f"{total_ug} ug cannot be allocated: no consumer has at least 1 Wh"
                raise TracingError(text)
    return _split_similar_totals(totals_ug, weights)


def _split_similar_totals(totals: Sequence[int], weights: IntArray) -> list[list[int]]:
    """Return `split_by_largest_remainder` of each row, on arrays if its total is near its sum.

    Each part is its weight plus its share of the difference, and those products fit 64 bits.
    """
    listed: list[list[int]] = weights.tolist()
    sums = list(map(sum, listed))
    rows = [
        row
        for row, (total, weight_sum) in enumerate(zip(totals, sums, strict=True))
        if 0 < abs(total - weight_sum) * weight_sum < INT64_MAX // 2
    ]
    similar: dict[int, list[int]] = {}
    if rows:
        differences, divisors = np.array(
            [[[totals[r] - sums[r]], [sums[r]]] for r in rows]
        ).swapaxes(0, 1)
        shares, remainders = np.divmod(differences * weights[rows], divisors)
        # A remainder's rank is its position when they are sorted downwards, with ties in order.
        ranks = np.argsort(-remainders, kind="stable").argsort()
        shares += ranks < differences - shares.sum(axis=1, keepdims=True)
        similar = dict(zip(rows, (weights[rows] + shares).tolist(), strict=True))
    return [
        similar.get(row) or split_by_largest_remainder(total, listed[row])
        for row, total in enumerate(totals)
    ]


def _build_allocation(
    trace: Trace, emitted: list[int], loads: list[int], losses: list[int]
) -> Allocation:
    """Build the allocation, with totals by source kind and load kind."""
    source_totals, load_totals = Counter[int](), Counter[int]()
    for sums, carbon, kinds in (
        (source_totals, emitted, trace.flow.network.source_kind),
        (load_totals, loads, trace.flow.network.load_kind),
    ):
        for ug, kind in zip(carbon, kinds.tolist(), strict=True):
            sums[kind] += ug
    allocation = Allocation(
        emitted_ug=tuple(emitted),
        load_ug=tuple(loads),
        loss_ug=tuple(losses),
        generated_ug=source_totals[SourceKind.GENERATION],
        imported_ug=source_totals[SourceKind.IMPORT],
        consumed_ug=load_totals[LoadKind.CONSUMPTION],
        lost_ug=sum(losses) + load_totals[LoadKind.SHUNT],
        stored_ug=load_totals[LoadKind.CHARGING] - source_totals[SourceKind.STORE],
        exported_ug=load_totals[LoadKind.EXPORT],
    )
    invariant(allocation.residual_ug == 0, f"{allocation.residual_ug} ug are not allocated")
    return allocation
