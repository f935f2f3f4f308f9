"""Loading of tracing input by reference: a solved-flow file, or a network with its loads."""

from __future__ import annotations

import math
from collections.abc import Iterator
from dataclasses import dataclass, replace
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.carbon import FlowToTrace
from gridpact.core.model.grid import NominalLoad
from gridpact.core.units import SECONDS_PER_HOUR, W_PER_MW
from gridpact.energy.carbon import MeterPolicy
from gridpact.energy.carbon.checks import start_text
from gridpact.energy.carbon.io.flow_series import FlowSeries, Intensities, fill_intensities
from gridpact.energy.carbon.io.injections import InjectedPart, Injections, read_injections
from gridpact.energy.carbon.io.solved_flow import read_with_stores
from gridpact.energy.carbon.io.solved_flow_elements import POLICIES
from gridpact.energy.carbon.io.solved_flow_grid import flow_to_trace, solve_nominal
from gridpact.energy.carbon.io.solved_flow_lines import SUFFIX, open_solved_flow_lines
from gridpact.energy.tables.instants import INSTANT_RULE, instant_s

if TYPE_CHECKING:
    from gridpact.core.model.carbon import SolvedFlow
    from gridpact.core.model.grid import Network, PowerFlow
    from gridpact.energy.grid import GridModel

PANDAPOWER_MARK = b'"_module": "pandapower'
MARK_SEARCH_BYTES = 4096


@dataclass(frozen=True, slots=True)
class ReadOptions:
    """Options for reading snapshots."""

    policy: MeterPolicy = MeterPolicy.GROSS
    """Meter policy for a network's buses; a solved-flow file specifies its own."""
    injections: Path | None = None
    """File with time series of bus injections; defaults to the network's nominal loads."""
    at_s: int | None = None
    """Start of a single snapshot, in Unix seconds."""
    hours: float | None = None
    """Duration of a single snapshot; defaults to one hour."""

    def __post_init__(self) -> None:
        """Validate the duration.

        Raises:
            InputError: the duration is not a positive finite number.
        """
        if self.hours is not None and not 0.0 < self.hours < math.inf:
            message = (
                f"{self.hours:g} is not allowed; allowed: above 0; a quarter of an hour is 0.25"
            )
            raise InputError([Problem("--hours", message)])


def parse_read_options(
    meters: str, injections: Path | None, at: str | None, hours: float | None
) -> ReadOptions:
    """Parse the command-line options for reading snapshots.

    Raises:
        InputError: the meter policy is unknown, or the start is not a time with a zone.
    """
    if meters not in POLICIES:
        message = f"{meters!r} is not allowed; allowed: {' | '.join(POLICIES)}"
        raise InputError([Problem("--meters", message)])
    start = None if at is None else instant_s(at)
    if at is not None and start is None:
        raise InputError(
            [Problem("--at", f"{at!r} is not a time with a UTC offset; {INSTANT_RULE}")]
        )
    return ReadOptions(POLICIES[meters], injections, start, hours)


def load_flow_series(reference: str, options: ReadOptions, intensities: Intensities) -> FlowSeries:
    """Load snapshots together with the carbon intensities of their sources.

    Args:
        reference: a solved-flow file with one snapshot or a time series (`.jsonl`), a network
            reference such as `csv:FOLDER`, a folder of network tables, or a pandapower file.
        options: how to read the snapshots.
        intensities: source intensities; for a network these are the only ones available.

    Raises:
        InputError: invalid files or options, a source without a factor, or a factor without a
            source. Errors in later batches are raised when those are read.
        SolveError: the power flow at the network's nominal load has no solution. With `injections`,
            an unsolvable snapshot raises an InputError that names its start.
    """
    path = Path(reference)
    if path.suffix == SUFFIX and not path.is_dir():
        _reject_snapshot_options(options, f"{path.name} has its own")
        _reject_injections(options, reference)
        lines = open_solved_flow_lines(path)
        elements = lines.elements
        hours = lines.slot_s / SECONDS_PER_HOUR
        parts = fill_intensities(lines.parts(), elements.stores, intensities, hours)
        return FlowSeries(elements.network, elements.stores, hours, True, parts)
    network = find_network_reference(reference, path)
    if network is not None and options.injections is not None:
        return _load_injection_series(network, options.injections, options, intensities)
    _reject_injections(options, reference)
    excluded: tuple[str, ...] = ()
    grid = None
    if network is None:
        traceable, stores = read_with_stores(path)
    else:
        grid, flow, excluded = _solve_network(network, options.policy)
        stores = ()
        unknown = np.full(flow.p_source_mw.shape, np.nan)
        traceable = FlowToTrace(flow, unknown, unknown)
    start = None if options.at_s is None else np.array([options.at_s], dtype=np.int64)
    traceable = FlowToTrace(
        traceable.flow, traceable.low_t_per_mwh, traceable.high_t_per_mwh, start
    )
    hours = 1.0 if options.hours is None else options.hours
    parts = fill_intensities(iter([traceable]), stores, intensities, options.hours or 0.0)
    return FlowSeries(traceable.flow.network, stores, hours, False, parts, excluded, grid)


def _reject_snapshot_options(options: ReadOptions, reason: str) -> None:
    """Reject options that apply only to a single snapshot."""
    problems = [
        Problem(f"--{name}", f"has no meaning here: {reason}; leave it out")
        for name, value in (("at", options.at_s), ("hours", options.hours))
        if value is not None
    ]
    if problems:
        raise InputError(problems)


def _reject_injections(options: ReadOptions, reference: str) -> None:
    if options.injections is not None:
        message = f"is for networks, and {reference} is a solved flow; leave it out"
        raise InputError([Problem("--injections", message)])


def find_network_reference(reference: str, path: Path) -> str | None:
    """Return the `grid` reference for the input, or None if it is a solved-flow file."""
    form, colon, rest = reference.partition(":")
    if colon and rest and form in {"csv", "pandapower", "pgm", "simbench"}:
        return reference
    if path.is_dir():
        return f"csv:{reference}"
    try:
        with path.open("rb") as file:
            start = file.read(MARK_SEARCH_BYTES)
    except OSError as error:
        message = f"cannot be read: {error.strerror or error}; check the path"
        raise InputError([Problem(reference, message)]) from error
    return f"pandapower:{reference}" if PANDAPOWER_MARK in start else None


def _solve_network(
    reference: str, policy: MeterPolicy
) -> tuple[Network, SolvedFlow, tuple[str, ...]]:
    """Solve a network at its nominal load, and list the elements that the flow excludes.

    Raises:
        InputError: no power flows, because there is no load or none has a path to an external grid.
    """
    from gridpact.energy.grid import load_network, unsupplied

    network = load_network(reference, Path())
    excluded = _list_exclusions(network)
    solved = solve_nominal(network, policy)
    if not network.loads and not solved.p_source_mw.any():
        # Even without loads, transformer and shunt losses would give a flow to trace.
        message = "no load and no plant is given, so nothing flows; name them in --injections"
        raise InputError([Problem(network.reference, message), *unsupplied(network)])
    return network, solved, excluded


def _list_exclusions(network: Network) -> tuple[str, ...]:
    """Describe the elements and loads that the network's power flow excludes.

    Raises:
        InputError: no load has a path to an external grid.
    """
    from gridpact.energy.grid import supplied_buses, unsupplied

    islands = unsupplied(network)
    if network.loads and supplied_buses(network).isdisjoint(load.bus for load in network.loads):
        raise InputError(list(islands))
    no_load = f"{network.reference}: no load and no plant is given; name them in --injections"
    return (*network.unsupported, *map(str, islands), *([] if network.loads else [no_load]))


def _load_injection_series(
    reference: str, path: Path, options: ReadOptions, intensities: Intensities
) -> FlowSeries:
    from gridpact.energy.grid import GridModel, load_network

    network = load_network(reference, Path())
    injections = read_injections(path, [bus.bus_id for bus in network.buses])
    if injections.step_s is not None:
        _reject_snapshot_options(options, f"{path.name} has the starts of all snapshots")
        hours = injections.step_s / SECONDS_PER_HOUR
    else:
        hours = 1.0 if options.hours is None else options.hours
    injected_loads = tuple(
        NominalLoad(f"the load of {bus.bus_id}", bus.bus_id, 0.0, 0.0)
        for bus, loaded in zip(network.buses, injections.loaded, strict=True)
        if loaded
    )
    excluded = _list_exclusions(replace(network, loads=injected_loads))
    flows = _solve_batches(GridModel(network), injections, options.policy)
    first = next(flows)
    mean_hours = hours if injections.step_s or options.hours else 0.0
    parts = fill_intensities(chain([first], flows), (), intensities, mean_hours)
    return FlowSeries(first.flow.network, (), hours, True, parts, excluded)


def _solve_batches(
    model: GridModel, injections: Injections, policy: MeterPolicy
) -> Iterator[FlowToTrace]:
    for part in injections.parts():
        load_w = W_PER_MW * (part.load_mw - part.generated_mw)
        flow = model.flow(load_w, W_PER_MW * part.load_mvar)
        _require_converged(model, flow, injections, part)
        generated_w = W_PER_MW * part.generated_mw
        solved = flow_to_trace(model.network, flow, generated_w, policy, injections.generates)
        unknown = np.full(solved.p_source_mw.shape, np.nan)
        yield FlowToTrace(solved, unknown, unknown, part.start_s)


def _require_converged(
    model: GridModel, flow: PowerFlow, injections: Injections, part: InjectedPart
) -> None:
    from gridpact.energy.grid import SolveError, explain_collapse

    failed = np.flatnonzero(~flow.converged)
    if not len(failed):
        return
    collapse: SolveError = explain_collapse(model, flow, int(failed[0]))
    reason = str(collapse).partition(": ")[2]
    when = start_text(int(part.start_s[failed[0]]))
    raise InputError([Problem(f"{injections.path.name}: snapshot {when}", reason)])
