"""`gridpact.trace`: carbon flow tracing for the buses, loads, sources and branches of a grid."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from datetime import datetime
from functools import cached_property
from numbers import Number
from os import fspath
from pathlib import Path
from typing import Any, Literal, cast

import numpy as np
import polars as pl
from numpy.typing import NDArray

from gridpact.core.arguments import PATH, check_types
from gridpact.core.errors import InputError, Problem, shown
from gridpact.core.model.carbon import FloatArray, FlowToTrace, IntArray, SolvedFlow, Trace
from gridpact.energy.carbon import Store
from gridpact.energy.carbon.io.flow_series import (
    PYTHON_NAMES,
    FlowSeries,
    Intensities,
    checked_interval,
    fill_intensities,
    technology_factor,
)
from gridpact.energy.carbon.io.intensity_series import read_intensity_series
from gridpact.energy.carbon.io.solved_flow_reference import (
    ReadOptions,
    load_flow_series,
    parse_read_options,
)
from gridpact.energy.carbon.series import StoreStates, TracedPart, gains_power, trace_series
from gridpact.simulation.reports.carbon.tables import build_shares_frame, frames_of, over_time

type Factor = float | tuple[float, float] | str
"""An emission factor: t/MWh, a (low, high) interval, or a technology name."""


def _frame(name: str, meaning: str) -> cached_property[pl.DataFrame]:
    """Create a cached property that returns a table of the trace."""

    def frame(self: CarbonTrace) -> pl.DataFrame:
        return self.frames[name]

    frame.__doc__ = meaning
    return cached_property(frame)


class CarbonTrace:
    """Carbon tracing results for a series of snapshots.

    The arrays are in `low` and `high`, which are identical unless a source's intensity is given as
    an interval. The tables are polars data frames with one row per snapshot and element.
    """

    def __init__(self, part: TracedPart, hours: float, left_out: tuple[str, ...] = ()) -> None:
        """Wrap the tracing results of a whole time series, given as one `TracedPart`."""
        self._part = part
        self.low: Trace = part.low
        """Results with the lower bounds of the intensities, as arrays over T snapshots."""
        self.high: Trace = part.high
        """Results with the upper bounds of the intensities."""
        self.start_s: IntArray | None = part.start_s
        """Snapshot start times in Unix seconds, shape (T,); None if unknown."""
        self.store_states: StoreStates | None = part.stores
        """State of the storage units after each snapshot, as arrays; None without storage."""
        self.hours = hours
        """Duration of each snapshot in hours."""
        self.left_out = left_out
        """Descriptions of the network elements and snapshots that are excluded from the flows."""

    def __repr__(self) -> str:
        network = self.low.flow.network
        return (
            f"<CarbonTrace, {len(self.low.flow.p_source_mw)} snapshots, "
            f"{len(network.bus_ids)} buses, {len(network.source_ids)} sources>"
        )

    @cached_property
    def gains_power(self) -> NDArray[np.bool_]:
        """Mask of shape (T, L): branches whose output exceeds their input.

        This occurs in equivalent circuits. The negative loss is kept so that the totals balance.
        """
        return gains_power(self.low)

    snapshots = _frame(
        "snapshots", "Power and carbon by origin and destination, with the residual."
    )
    buses = _frame("buses", "Carbon intensity of each bus; null where nothing flows.")
    sources = _frame("sources", "Power and carbon of each source.")
    loads = _frame("loads", "Power and carbon of each load, also exports, charging and shunts.")
    branches = _frame("branches", "Power, loss, carbon, and whether a branch gains power.")
    stores = _frame("stores", "Each storage's content and the carbon intensity of its output.")

    @cached_property
    def shares(self) -> pl.DataFrame:
        """Power and carbon that each load gets from each source; a pair without any has no row."""
        return build_shares_frame(self._part)

    @cached_property
    def frames(self) -> dict[str, pl.DataFrame]:
        """All tables by name, except `shares`, which takes longer."""
        return frames_of(self._part)

    def report(self, folder: str | Path) -> Path:
        """Write the report as one self-contained HTML file and return its path.

        Raises:
            StoreError: the file could not be written.
        """
        from gridpact.simulation.reports.carbon.page import CarbonRecord, write_carbon_page

        record = CarbonRecord(self.low.flow.network, self.hours)
        record.add(self._part)
        return write_carbon_page(Path(folder), record)


def trace(
    flow: str | Path | Mapping[str, Any] | SolvedFlow,
    t_per_mwh: FloatArray | Sequence[float] | Mapping[str, Factor] | None = None,
    *,
    imports: Any = None,
    injections: Any = None,
    at: str | datetime | None = None,
    hours: float | None = None,
    meters: Literal["gross", "net"] = "gross",
    stores: Sequence[Store] = (),
) -> CarbonTrace:
    """Trace the carbon of every bus, load, source and branch through solved power flows.

    Args:
        flow: a pandapower network, a file of solved flows, a network as `gridpact market trace`
            names it, or T snapshots in memory. A network's saved results are traced if it has any.
            A dictionary takes that file's keys, with `buses`, `sources` and `branches` as polars or
            pandas frames.
        t_per_mwh: emission factors by source id, such as `gen-0`, by `generation:BUS`, or by the
            groups `import` and `generation`. Each is t/MWh, a (low, high) interval, or a technology
            such as `pv-rooftop`. In-memory snapshots also accept an array of shape (G,) or (T, G).
        imports: frame, pandas series or file with the intensity of imports over time, and its unit
            in the column's name, such as `t_per_mwh`; or a folder of such files.
        injections: frame or file with load and generation over time, for a network: `start`, `bus`,
            `load_mw`, and optionally `load_mvar`, `generated_mw`.
        at: start of the snapshot, or of the first one in memory; with its time zone.
        hours: duration of a snapshot, one hour by default; time series files define their own.
        meters: load and generation of a bus as two flows, or as their difference.
        stores: initial storage states for in-memory snapshots; files define their own.
    Returns:
        arrays and tables of all snapshots; `gridpact market trace --out` keeps only some in memory.
    Raises:
        InputError: the files, flows or arguments are invalid; lists all problems.
        TracingError: power circulates in a loop that no source feeds.
        SolveError: the power flow of a network has no solution.

    >>> import gridpact
    >>> found = gridpact.trace("flow.json", {"import": 0.4})  # doctest: +SKIP
    >>> found.loads.select("load", "p_mw", "t_per_h")  # doctest: +SKIP

    Source: [SUN23], section 4.1; `gridpact.energy.carbon` documents our deviations.
    """
    check_types(hours=(hours, Number | None), meters=(meters, str), stores=(stores, Iterable))
    series = load_series(flow, t_per_mwh, imports, injections, at, hours, meters, tuple(stores))
    parts = list(trace_series(series.network, series.parts, series.stores, series.hours))
    return CarbonTrace(join_parts(parts), series.hours, tuple(series.left_out))


def load_series(
    flow: str | Path | Mapping[str, Any] | SolvedFlow,
    t_per_mwh: FloatArray | Sequence[float] | Mapping[str, Factor] | None,
    imports: Any = None,
    injections: Any = None,
    at: str | datetime | None = None,
    hours: float | None = None,
    meters: str = "gross",
    stores: tuple[Store, ...] = (),
) -> FlowSeries:
    """Load the snapshots that the arguments of `trace` describe, with their intensities."""
    check_types(flow=(flow, PATH | Mapping | SolvedFlow))
    start = None if at is None else str(at)
    asked = parse_read_options(meters, injections, start, hours, PYTHON_NAMES)
    over_time = None if imports is None else read_intensity_series(imports)
    labels: Collection[object] = getattr(t_per_mwh, "keys", tuple)()
    if len(labels) and all(isinstance(label, str) for label in labels):
        t_per_mwh = dict(cast("Mapping[str, Factor]", t_per_mwh))  # A pandas series is no Mapping.
    named = t_per_mwh if isinstance(t_per_mwh, Mapping) else {}
    factors = {key: _factor(key, value) for key, value in named.items()}
    intensities = Intensities(factors, over_time, PYTHON_NAMES)
    if not isinstance(flow, SolvedFlow):
        _reject_for_files(t_per_mwh, stores)
        return load_flow_series(
            flow if isinstance(flow, Mapping) else fspath(flow), asked, intensities
        )
    if injections is not None:
        raise InputError([Problem("injections", "applies only to networks; omit it")])
    array = None if isinstance(t_per_mwh, Mapping) else t_per_mwh
    return _in_memory(flow, array, asked, intensities, stores)


def _reject_for_files(t_per_mwh: object, stores: tuple[Store, ...]) -> None:
    """Reject arguments that apply only to in-memory flows."""
    problems = []
    if t_per_mwh is not None and not isinstance(t_per_mwh, Mapping):
        message = "arrays apply only to in-memory flows; name sources, as in {'import': 0.4}"
        problems.append(Problem("t_per_mwh", message))
    if stores:
        message = "apply only to in-memory flows; a solved-flow file states them in its sources"
        problems.append(Problem("stores", message))
    if problems:
        raise InputError(problems)


def _factor(name: str, value: Any) -> tuple[float, float]:
    where = PYTHON_NAMES.factor(name)
    if isinstance(value, str):
        return technology_factor(value, where)
    try:
        low, high = map(float, value if isinstance(value, tuple) else (value, value))
    except (TypeError, ValueError) as error:
        message = f"{value!r} is not a factor; pass a number, a tuple (low, high) or a technology"
        raise InputError([Problem(where, message)]) from error
    return checked_interval(low, high, where)


def _in_memory(
    flow: SolvedFlow,
    t_per_mwh: FloatArray | Sequence[float] | None,
    asked: ReadOptions,
    intensities: Intensities,
    stores: tuple[Store, ...],
) -> FlowSeries:
    shape = flow.p_source_mw.shape
    given = np.full(shape, np.nan)
    if t_per_mwh is not None:
        try:
            values = np.asarray(t_per_mwh, dtype=np.float64)
        except (TypeError, ValueError) as error:
            message = f"{shown(t_per_mwh)} is not an array of numbers; pass one, or a dictionary"
            raise InputError([Problem("t_per_mwh", message)]) from error
        if values.shape not in {shape, shape[1:]}:
            message = f"has shape {values.shape}; allowed: {shape[1:]} or {shape}; correct it"
            raise InputError([Problem("t_per_mwh", message)])
        given = np.array(np.broadcast_to(values, shape))
    hours = 1.0 if asked.hours is None else asked.hours
    start = None
    if asked.at_s is not None:
        start = asked.at_s + np.round(3600 * hours * np.arange(shape[0])).astype(np.int64)
    part = FlowToTrace(flow, given, given, start)
    mean_hours = hours if shape[0] > 1 or asked.hours else 0.0
    parts = fill_intensities(iter([part]), stores, intensities, mean_hours)
    return FlowSeries(flow.network, stores, hours, shape[0] != 1, parts)


def join_parts(parts: Sequence[TracedPart]) -> TracedPart:
    """Concatenate the carbon tracing results of consecutive chunks of one time series."""
    if len(parts) == 1:
        return parts[0]
    first = parts[0]
    low = over_time(np.concatenate, [part.low for part in parts])
    exact = all(part.low is part.high for part in parts)
    high = low if exact else over_time(np.concatenate, [part.high for part in parts])
    starts = [part.start_s for part in parts if part.start_s is not None]
    states = [part.stores for part in parts if part.stores is not None]
    return TracedPart(
        first.first,
        np.concatenate(starts) if starts else None,
        low,
        high,
        over_time(np.concatenate, states) if states else None,
    )
