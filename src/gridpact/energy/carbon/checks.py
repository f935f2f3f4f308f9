"""Validation of solved flows and carbon intensities, with errors by snapshot and element."""

from datetime import UTC, datetime
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import GridpactError, InputError, Problem
from gridpact.energy.carbon.kernels import find_invalid_snapshot

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from numpy.typing import NDArray

    from gridpact.core.model.carbon import FloatArray, IntArray, SolvedFlow

    BoolArray = NDArray[np.bool_]
    Locate = Callable[[int], str]

BALANCE_FLOOR_MW = 1e-7
"""Absolute bus mismatch tolerance: 0.1 W, the residual of a 100-bus solution to 1e-8 MVA."""
BALANCE_RELATIVE = 1e-6
"""Mismatch tolerance relative to a bus's gross flow; it admits flows saved with seven digits."""
T_PER_MWH_MAX = 3.0
"""Maximum intensity; lignite at 20 % efficiency gives about 1.8, so more is a wrong unit."""
PROBLEMS_MAX = 20


class TracingError(GridpactError):
    """The flow cannot be traced, for example because it circulates in a loop without a source."""


def locate_snapshot(row: int, first: int = 0, start_s: IntArray | None = None) -> str:
    """Name a row of a batch that begins with snapshot `first` of its series, for a message."""
    start = "" if start_s is None else f" ({start_text(int(start_s[row]))})"
    return f"snapshot {first + row}{start}"


def check_flow(
    flow: SolvedFlow,
    *,
    floor_mw: float = BALANCE_FLOOR_MW,
    relative: float = BALANCE_RELATIVE,
    locate: Locate = locate_snapshot,
) -> None:
    """Check that a flow is a valid power flow solution.

    Args:
        floor_mw: absolute tolerance of the power mismatch at a bus.
        relative: additional tolerance, as a share of the bus's inflow plus outflow.
        locate: returns the name of a row's snapshot in messages.

    Raises:
        InputError: a wrong shape, a non-finite value, a negative source or load, a bus that does
            not balance, or a branch that delivers power at both ends.
    """
    _check_shapes(flow)
    network = flow.network
    snapshot, bus, missing = find_invalid_snapshot(
        flow.p_source_mw,
        network.source_bus,
        flow.p_load_mw,
        network.load_bus,
        flow.p_from_mw,
        flow.p_to_mw,
        network.from_bus,
        network.to_bus,
        len(network.bus_ids),
        floor_mw,
        relative,
    )
    if snapshot < 0:
        return
    where = locate(snapshot)
    _check_values(flow, snapshot, floor_mw, where)
    message = (
        f"inflow minus outflow is {missing:+.6g} MW; the tolerance is {floor_mw:g} MW and a "
        f"fraction of {relative:g} of the power through the bus; add the missing load, source or "
        "branch"
    )
    raise InputError([Problem(f"{where}: bus {network.bus_ids[bus]}", message)])


def _check_values(flow: SolvedFlow, snapshot: int, floor_mw: float, where: str) -> None:
    """Reject non-finite powers, negative sources or loads, and branches with two outflows."""
    network = flow.network
    for name, ids, values, remedy in (
        ("source", network.source_ids, flow.p_source_mw, "a unit that takes power is a load"),
        ("load", network.load_ids, flow.p_load_mw, "a load that gives power is a source"),
    ):
        bad = ~(values[snapshot] >= 0.0) | np.isinf(values[snapshot])
        _reject_flagged(
            bad, name, ids, values[snapshot], f"MW is not allowed; allowed: >= 0; {remedy}", where
        )
    ids = network.branch_ids
    for values in (flow.p_from_mw, flow.p_to_mw):
        bad = ~np.isfinite(values[snapshot])
        _reject_flagged(
            bad, "branch", ids, values[snapshot], "is not a number; solve the flow first", where
        )
    bad = (flow.p_from_mw[snapshot] < -floor_mw) & (flow.p_to_mw[snapshot] < -floor_mw)
    message = (
        "MW flows out of its from-end while power also flows out of its to-end; correct a sign"
    )
    _reject_flagged(bad, "branch", ids, -flow.p_from_mw[snapshot], message, where)


def check_intensity(
    flow: SolvedFlow, t_per_mwh: FloatArray, locate: Locate = locate_snapshot
) -> FloatArray:
    """Validate intensities of shape (G,) or (T, G), and return a contiguous (T, G) array.

    Raises:
        InputError: the shape is wrong, or a value is NaN, negative or above `T_PER_MWH_MAX`.
    """
    values = np.asarray(t_per_mwh, dtype=np.float64)
    shape = flow.p_source_mw.shape
    if values.shape not in {shape, shape[1:]}:
        message = f"has shape {values.shape}; allowed: {shape[1:]} or {shape}; correct it"
        raise InputError([Problem("t_per_mwh", message)])
    intensities = np.ascontiguousarray(
        values if values.shape == shape else np.broadcast_to(values, shape)
    )
    bad = ~((intensities >= 0.0) & (intensities <= T_PER_MWH_MAX)) & (flow.p_source_mw > 0.0)
    if bad.any():
        snapshot = int(np.flatnonzero(bad.any(axis=1))[0])
        message = f"t/MWh is not allowed; allowed: 0 to {T_PER_MWH_MAX:g}; 400 g/kWh is 0.4"
        ids = flow.network.source_ids
        _reject_flagged(
            bad[snapshot], "source", ids, intensities[snapshot], message, locate(snapshot)
        )
    return intensities


def _check_shapes(flow: SolvedFlow) -> None:
    network, count = flow.network, len(flow.p_source_mw)
    problems = []
    for name, values, ids in (
        ("p_source_mw", flow.p_source_mw, network.source_ids),
        ("p_load_mw", flow.p_load_mw, network.load_ids),
        ("p_from_mw", flow.p_from_mw, network.branch_ids),
        ("p_to_mw", flow.p_to_mw, network.branch_ids),
    ):
        if values.shape != (count, len(ids)):
            message = f"has shape {values.shape}; allowed: ({count}, {len(ids)}); correct it"
            problems.append(Problem(name, message))
    for name, indices, ids in (
        ("source_bus", network.source_bus, network.source_ids),
        ("load_bus", network.load_bus, network.load_ids),
        ("from_bus", network.from_bus, network.branch_ids),
        ("to_bus", network.to_bus, network.branch_ids),
    ):
        outside = (indices < 0) | (indices >= len(network.bus_ids))
        if indices.shape != (len(ids),) or outside.any():
            message = (
                f"must have a bus index in 0..{len(network.bus_ids) - 1} for each of the "
                f"{len(ids)} elements; correct it"
            )
            problems.append(Problem(name, message))
    if problems:
        raise InputError(problems)


def _reject_flagged(
    bad: BoolArray, name: str, ids: Sequence[str], values: FloatArray, message: str, where: str
) -> None:
    indices = np.flatnonzero(bad)[:PROBLEMS_MAX].tolist()
    if indices:
        raise InputError(
            [Problem(f"{where}: {name} {ids[i]}", f"{values[i]:g} {message}") for i in indices]
        )


def start_text(start_s: int) -> str:
    """Format a Unix time as ISO 8601 in UTC, as in the input files.

    >>> start_text(1_465_423_200)
    '2016-06-08T22:00:00Z'
    """
    return f"{datetime.fromtimestamp(start_s, UTC):%Y-%m-%dT%H:%M:%SZ}"
