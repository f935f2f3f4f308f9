"""Tracing of a time series in batches, so that only one batch is in memory.

If intensities are intervals, each batch is traced once with the lower and once with the upper
bounds. Storage states carry over between batches, separately for each bound.
"""

from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.energy.carbon.checks import BALANCE_FLOOR_MW, BALANCE_RELATIVE, locate_snapshot
from gridpact.energy.carbon.storage import EMPTY_MWH, Store, trace_with_stores
from gridpact.energy.carbon.tracing import Tracer

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from numpy.typing import NDArray

    from gridpact.core.model.carbon import FloatArray, FlowNetwork, FlowToTrace, IntArray, Trace

    BoolArray = NDArray[np.bool_]


@dataclass(frozen=True, slots=True)
class StoreStates:
    """Energy, carbon content and discharge intensity of S storage units after T snapshots."""

    store_ids: tuple[str, ...]
    energy_mwh: FloatArray
    """Stored energy of each unit after each snapshot, shape (T, S)."""
    low_carbon_t: FloatArray
    """Stored carbon at the lower bounds of the source intensities, shape (T, S)."""
    high_carbon_t: FloatArray
    """Stored carbon at the upper bounds of the source intensities, shape (T, S)."""
    low_t_per_mwh: FloatArray
    """Lower bound of the next discharge's intensity, shape (T, S); NaN if the unit is empty."""
    high_t_per_mwh: FloatArray
    """Upper bound of the next discharge's intensity, shape (T, S); NaN if the unit is empty."""


@dataclass(frozen=True, slots=True)
class TracedPart:
    """Tracing results for one batch of a series."""

    first: int
    """Index of the batch's first snapshot in the series."""
    start_s: IntArray | None
    """Snapshot starts in Unix seconds, shape (T,); None if unknown."""
    low: Trace
    high: Trace
    """Trace at the upper bounds; it equals `low` unless an intensity is an interval."""
    stores: StoreStates | None
    """Storage states; None if there is no storage."""


def trace_series(
    network: FlowNetwork,
    parts: Iterable[FlowToTrace],
    stores: Sequence[Store] = (),
    hours: float = 1.0,
) -> Iterator[TracedPart]:
    """Trace a stream of flows of one network.

    Args:
        parts: the batches, in chronological order.
        stores: storage states before the first snapshot; each unit is both a source and a load of
            the network.
        hours: duration of a snapshot, > 0; used only for storage.

    Raises:
        InputError, TracingError: as for `trace` and `trace_with_stores`, with the snapshot's index
        in the series and its start.
    """
    tracer = Tracer(network)
    low_stores = high_stores = tuple(stores)
    first = 0
    for part in parts:
        exact = low_stores == high_stores and np.array_equal(
            part.low_t_per_mwh, part.high_t_per_mwh, equal_nan=True
        )
        if (part.low_t_per_mwh > part.high_t_per_mwh).any():
            message = "exceeds the upper bound for some source; swap the bounds"
            raise InputError([Problem("low_t_per_mwh", message)])
        locate = partial(locate_snapshot, first=first, start_s=part.start_s)
        if stores:
            low = trace_with_stores(
                tracer, part.flow, part.low_t_per_mwh, low_stores, hours, locate
            )
            high = low
            if not exact:
                high = trace_with_stores(
                    tracer, part.flow, part.high_t_per_mwh, high_stores, hours, locate
                )
            states = _build_states(low_stores, low.energy_mwh, low.carbon_t, high.carbon_t)
            low_stores, high_stores = low.stores, high.stores
            traces = low.trace, high.trace
        else:
            states = None
            lower = tracer.trace(part.flow, part.low_t_per_mwh, locate)
            upper = lower if exact else tracer.trace(part.flow, part.high_t_per_mwh, locate)
            traces = lower, upper
        yield TracedPart(first, part.start_s, *traces, states)
        first += len(part.flow.p_source_mw)


def gains_power(trace: Trace) -> BoolArray:
    """Return a mask, shape (T, L), of the branches with a negative loss.

    Equivalent circuits can contain such branches. Their loss keeps its sign and its carbon, so the
    totals still balance. A gain within the bus mismatch tolerance counts as rounding.
    """
    flow = trace.flow
    allowed = BALANCE_FLOOR_MW + BALANCE_RELATIVE * np.abs(flow.p_from_mw)
    gains: BoolArray = flow.p_from_mw + flow.p_to_mw < -allowed
    return gains


def _build_states(
    stores: Sequence[Store],
    energy_mwh: FloatArray,
    low_carbon_t: FloatArray,
    high_carbon_t: FloatArray,
) -> StoreStates:
    efficiency = np.array([store.discharge_efficiency for store in stores])
    usable = np.where(energy_mwh > EMPTY_MWH, efficiency * energy_mwh, np.nan)
    ids = tuple(store.store_id for store in stores)
    carbon_t = low_carbon_t, high_carbon_t
    return StoreStates(ids, energy_mwh, *carbon_t, low_carbon_t / usable, high_carbon_t / usable)
