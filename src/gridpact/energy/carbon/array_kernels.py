"""The functions of `kernels` on arrays and lists, for flows too small to repay loading numba.

Each performs the same operations in the same order, so that it returns the same bits. `np.bincount`
adds its weights in input order.
"""

from itertools import compress
from math import nan
from struct import Struct
from typing import TYPE_CHECKING

import numpy as np

if TYPE_CHECKING:
    from gridpact.core.model.carbon import FloatArray, IntArray
    from gridpact.energy.carbon.layout import BoolArray, UintArray

DEAD_MW = 1e-9
"""Equals `kernels.DEAD_MW`, which must be defined there because of numba's cache."""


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
    """Find the first snapshot that is not a valid power flow solution."""
    count = len(p_from)
    ends_mw = np.stack((p_from, p_to), axis=2).reshape(count, 2 * len(from_bus))
    ends = np.stack((from_bus, to_bus), axis=1).ravel()
    bins = np.concatenate((source_bus, load_bus, ends)) + buses * np.arange(count)[:, np.newaxis]
    inflow_mw = np.hstack((p_source, -p_load, -ends_mw)).ravel()
    net, gross = (
        np.bincount(bins.ravel(), weights, count * buses).reshape(count, buses)
        for weights in (inflow_mw, abs(inflow_mw))
    )
    fed = (p_from >= -floor_mw) | (p_to >= -floor_mw)
    valid = np.asarray(np.hstack((p_source >= 0.0, p_load >= 0.0, fed)).all(axis=1))
    balanced = (abs(net) <= floor_mw + relative * gross) & (gross != np.inf)
    for t in np.flatnonzero(~(valid & balanced.all(axis=1))).tolist():
        bus = int(balanced[t].argmin()) if valid[t] else -1
        return t, bus, float(net[t, bus]) if valid[t] else 0.0
    return -1, -1, 0.0


def branch_mix(
    bus: FloatArray,
    p_from: FloatArray,
    p_to: FloatArray,
    from_bus: IntArray,
    to_bus: IntArray,
    result: FloatArray,
) -> None:
    """Write each branch's intensity to `result`; NaN where no power enters."""
    first, second = p_from > DEAD_MW, p_to > DEAD_MW
    at_from, at_to = bus.take(from_bus, axis=1), bus.take(to_bus, axis=1)
    result[:] = np.where(first, at_from, np.where(second, at_to, nan))
    np.divide(p_from * at_from + p_to * at_to, p_from + p_to, out=result, where=first & second)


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
    """Compute the bus intensities of a radial network, for any flow directions."""
    at_from, at_to = p_from.take(branch[roots:], axis=1), p_to.take(branch[roots:], axis=1)
    lower = np.where(child_is_from[roots:], at_from, at_to)
    upper = np.where(child_is_from[roots:], at_to, at_from)
    down = np.where((upper > DEAD_MW) & (lower < -DEAD_MW), -lower, 0.0)
    flows_up = (lower > DEAD_MW) & (upper < -DEAD_MW)
    emitted = np.where(p_source > 0.0, p_source * intensity, 0.0)
    children, parents = range(roots, len(bus)), parent.tolist()
    rows, pack = [], Struct(f"{len(bus)}d").pack  # numpy converts lists more slowly
    for t in range(len(p_from)):
        through = np.bincount(source_position, np.fmax(p_source[t], 0.0), len(bus)).tolist()
        carbon = np.bincount(source_position, emitted[t], len(bus)).tolist()
        for i in compress(children[::-1], flows_up[t, ::-1].tolist()):
            if through[i] > DEAD_MW:
                upper_mw = upper.item(t, i - roots)
                through[parents[i]] -= upper_mw
                carbon[parents[i]] -= upper_mw * (carbon[i] / through[i])
        for i in range(roots):
            carbon[i] = carbon[i] / through[i] if through[i] > DEAD_MW else nan
        for i, above, down_mw in zip(children, parents[roots:], down[t].tolist(), strict=True):
            if down_mw and through[above] > DEAD_MW:  # so `down_mw` exceeds `DEAD_MW`
                through[i] = total_mw = through[i] + down_mw
                carbon[i] = (carbon[i] + down_mw * carbon[above]) / total_mw
            else:
                carbon[i] = carbon[i] / through[i] if through[i] > DEAD_MW else nan
        rows.append(pack(*carbon))
    result[:, bus] = np.frombuffer(b"".join(rows)).reshape(len(rows), len(bus))
