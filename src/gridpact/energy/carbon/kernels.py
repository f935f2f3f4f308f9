"""Kernels for flow validation and radial tracing; `meshed_kernels` handles other networks.

The extended network has a virtual node in each branch, whose load is the branch loss. A virtual
node is fed either by the sending bus alone, or by both ends, in which case it has no outflow. Its
intensity thus follows directly from the bus intensities. Eliminating the virtual nodes is exact and
halves the work of a sweep.

Power at a branch end counts as a flow only above `DEAD_MW`. numba does no bounds checks, so
`tracing` must pass arrays of matching shapes. numba's cache detects changes to this file only.
"""

import numpy as np
from numpy.typing import NDArray

from gridpact.core.jit import kernel
from gridpact.core.quantize import FloatArray, IntArray
from gridpact.energy.carbon import array_kernels

BoolArray = NDArray[np.bool_]
UintArray = NDArray[np.uint32]

DEAD_MW = 1e-9
"""Zero-flow threshold (1 mW): below meter resolution and above power flow rounding."""


@kernel(uncompiled=array_kernels.find_invalid_snapshot)
def find_invalid_snapshot(  # noqa: PLR0913, PLR0917 - arrays, once
    p_source: FloatArray,
    source_bus: IntArray,
    p_load: FloatArray,
    load_bus: IntArray,
    p_from: FloatArray,
    p_to: FloatArray,
    from_bus: IntArray,
    to_bus: IntArray,
    buses: int,
    floor_mw: float,
    relative: float,
) -> tuple[int, int, float]:
    """Find the first snapshot that is not a valid power flow solution.

    A bus's mismatch may be `floor_mw` plus `relative` times the sum of its inflow and outflow.

    Returns:
        (-1, -1, 0) if all are valid; (snapshot, bus, inflow minus outflow in MW) for a mismatch;
        (snapshot, -1, 0) if a value is negative or NaN, or a branch delivers power at both ends.
    """
    net = np.empty(buses)
    gross = np.empty(buses)
    for t in range(p_from.shape[0]):
        net[:] = 0.0
        gross[:] = 0.0
        valid = True
        for g in range(source_bus.size):
            p = p_source[t, g]
            valid &= p >= 0.0
            net[source_bus[g]] += p
            gross[source_bus[g]] += p
        for k in range(load_bus.size):
            p = p_load[t, k]
            valid &= p >= 0.0
            net[load_bus[k]] -= p
            gross[load_bus[k]] += p
        for b in range(from_bus.size):
            a, c = p_from[t, b], p_to[t, b]
            valid &= a >= -floor_mw or c >= -floor_mw
            net[from_bus[b]] -= a
            gross[from_bus[b]] += abs(a)
            net[to_bus[b]] -= c
            gross[to_bus[b]] += abs(c)
        if not valid:
            return t, -1, 0.0
        for i in range(buses):
            # The negated comparison also catches NaN, including infinity minus infinity.
            if not abs(net[i]) <= floor_mw + relative * gross[i] or gross[i] == np.inf:
                return t, i, net[i]
    return -1, -1, 0.0


@kernel(uncompiled=array_kernels.branch_mix)
def branch_mix(
    bus: FloatArray,
    p_from: FloatArray,
    p_to: FloatArray,
    from_bus: IntArray,
    to_bus: IntArray,
    result: FloatArray,
) -> None:
    """Write each branch's intensity to `result`; NaN where no power enters.

    It is the sending bus's intensity, or the power-weighted mean if both ends feed the loss.
    """
    for t in range(p_from.shape[0]):
        for b in range(from_bus.size):
            first, second = p_from[t, b] > DEAD_MW, p_to[t, b] > DEAD_MW
            if first and second:
                carbon = p_from[t, b] * bus[t, from_bus[b]] + p_to[t, b] * bus[t, to_bus[b]]
                result[t, b] = carbon / (p_from[t, b] + p_to[t, b])
            elif first:
                result[t, b] = bus[t, from_bus[b]]
            elif second:
                result[t, b] = bus[t, to_bus[b]]
            else:
                result[t, b] = np.nan


@kernel(uncompiled=array_kernels.sweep_radial, error_model="numpy")
def sweep_radial(  # noqa: PLR0913, PLR0917 - arrays, once
    p_source: FloatArray,
    intensity: FloatArray,
    source_position: IntArray,
    p_from: FloatArray,
    p_to: FloatArray,
    bus: UintArray,
    parent: UintArray,
    branch: UintArray,
    child_is_from: BoolArray,
    roots: int,
    result: FloatArray,
) -> None:
    """Compute the bus intensities of a radial network, for any flow directions.

    Positions number the buses breadth-first from each island's root, so parents precede children.
    The backward sweep accumulates power flowing towards the root, which can only come from a bus's
    own subtree. The forward sweep then adds power flowing away from the root. No topological sort
    is needed, and divisions at neighbouring positions do not depend on each other.

    Args:
        source_position: shape (G,), position of each source's bus.
        bus, parent, branch, child_is_from: the fields of `Radial`, indexed by position.
        result: shape (T, B), filled with the intensity of each bus in t/MWh.
    """
    # Unsigned indices avoid numba's negative-index wraparound, which took a third of the time.
    positions, first = np.uint32(bus.size), np.uint32(roots)
    through, carbon, down = np.empty(positions), np.empty(positions), np.empty(positions)
    for t in range(p_from.shape[0]):
        through[:] = 0.0
        carbon[:] = 0.0
        row_from, row_to, row = p_from[t], p_to[t], result[t]
        for g in range(source_position.size):
            p = p_source[t, g]
            if p > 0.0:
                through[source_position[g]] += p
                carbon[source_position[g]] += p * intensity[t, g]
        for k in range(first, positions):
            i = np.uint32(positions + first - np.uint32(1) - k)
            a, b = row_from[branch[i]], row_to[branch[i]]
            lower, upper = (a, b) if child_is_from[i] else (b, a)
            down[i] = -lower if (upper > DEAD_MW) & (lower < -DEAD_MW) else 0.0
            if (lower > DEAD_MW) & (upper < -DEAD_MW) & (through[i] > DEAD_MW):
                through[parent[i]] -= upper
                carbon[parent[i]] -= upper * (carbon[i] / through[i])
        for root in range(first):
            carbon[root] = carbon[root] / through[root] if through[root] > DEAD_MW else np.nan
            row[bus[root]] = carbon[root]
        for k in range(first, positions):
            i = np.uint32(k)
            total_mw, mass = through[i], carbon[i]
            if (down[i] > 0.0) & (through[parent[i]] > DEAD_MW):
                total_mw += down[i]
                # At this point the parent's entry in `carbon` already holds its intensity.
                mass += down[i] * carbon[parent[i]]
            through[i] = total_mw
            carbon[i] = mass / total_mw if total_mw > DEAD_MW else np.nan
            row[bus[i]] = carbon[i]
