"""Loading of tracing input from files or memory: a solved flow, or a network with its loads."""

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_text
from gridpact.core.model.carbon import FlowToTrace, SourceKind
from gridpact.core.model.grid import Network, NominalLoad
from gridpact.core.units import SECONDS_PER_HOUR, W_PER_MW
from gridpact.energy.carbon import MeterPolicy
from gridpact.energy.carbon.checks import start_text
from gridpact.energy.carbon.io.flow_series import (
    COMMAND_NAMES,
    ArgumentNames,
    FlowSeries,
    Intensities,
    fill_intensities,
    to_length_s,
)
from gridpact.energy.carbon.io.injections import (
    InjectedPart,
    Injections,
    describe_slots,
    explain_ambiguous_bus,
    index_buses,
    read_injections,
)
from gridpact.energy.carbon.io.solved_flow import decode_tables, read_snapshot
from gridpact.energy.carbon.io.solved_flow_elements import POLICIES
from gridpact.energy.carbon.io.solved_flow_grid import flow_to_trace, solve_nominal
from gridpact.energy.carbon.io.solved_flow_lines import SUFFIX, open_solved_flow_lines
from gridpact.energy.tables.instants import INSTANT_RULE, instant_s
from gridpact.energy.tables.limits import BYTES_MAX

if TYPE_CHECKING:
    from gridpact.core.model.carbon import SolvedFlow
    from gridpact.core.model.grid import Bus, PowerFlow
    from gridpact.energy.carbon import Store
    from gridpact.energy.carbon.emissions import CoalUnit
    from gridpact.energy.carbon.io.intensity_series import IntensitySeries
    from gridpact.energy.grid import GridModel
    from gridpact.energy.grid.pandapower_json import PandapowerNet

PANDAPOWER_MARK = b'"_module": "pandapower'
MARK_SEARCH_BYTES = 4096
_ARGUMENT = "flow"
"""Name of an input in memory."""


@dataclass(frozen=True, slots=True)
class ReadOptions:
    """Options for reading snapshots."""

    policy: MeterPolicy = MeterPolicy.GROSS
    """Meter policy for a network's buses; a solved-flow file specifies its own."""
    injections: Any = None
    """File or frame with time series of bus injections; defaults to the network's nominal loads."""
    at_s: int | None = None
    """Start of a single snapshot, in Unix seconds."""
    hours: float | None = None
    """Duration of a single snapshot; defaults to one hour."""
    names: ArgumentNames = COMMAND_NAMES

    def __post_init__(self) -> None:
        """Validate the duration.

        Raises:
            InputError: the duration is not a positive finite number.
        """
        if self.hours is not None and not 0.0 < self.hours < math.inf:
            message = (
                f"{self.hours:g} is not allowed; allowed: above 0; a quarter of an hour is 0.25"
            )
            raise InputError([Problem(self.names.option("hours"), message)])


def parse_read_options(
    meters: str,
    injections: Any,
    at: str | None,
    hours: float | None,
    names: ArgumentNames = COMMAND_NAMES,
) -> ReadOptions:
    """Parse the options for reading snapshots.

    Raises:
        InputError: the meter policy is unknown, or the start is not a time with a zone.
    """
    if meters not in POLICIES:
        message = f"{meters!r} is not allowed; allowed: {' | '.join(POLICIES)}"
        raise InputError([Problem(names.option("meters"), message)])
    start = None if at is None else instant_s(at)
    if at is not None and start is None:
        message = f"{at!r} is not a time with a UTC offset; {INSTANT_RULE}"
        raise InputError([Problem(names.option("at"), message)])
    return ReadOptions(POLICIES[meters], injections, start, hours, names)


def load_flow_series(
    reference: str | Mapping[str, Any], options: ReadOptions, intensities: Intensities
) -> FlowSeries:
    """Load snapshots together with the carbon intensities of their sources.

    Args:
        reference: a solved-flow file with one snapshot or a time series (`.jsonl`), a network
            reference such as `csv:FOLDER`, a folder of network tables, or a pandapower file.
            A mapping is a pandapower network, or has the keys of a solved-flow file.
        options: how to read the snapshots.
        intensities: source intensities; for a network these are the only ones available.

    Raises:
        InputError: invalid files or options, a source without a factor, or a factor without a
            source. Errors in later batches are raised when those are read.
        SolveError: the power flow at the network's nominal load has no solution. With `injections`,
            an unsolvable snapshot is left out.
    """
    name = reference if isinstance(reference, str) else _ARGUMENT
    path = Path(name)
    if path.suffix == SUFFIX and not path.is_dir():
        _reject_snapshot_options(options, f"{path.name} has its own")
        _reject_injections(options, name)
        lines = open_solved_flow_lines(path)
        elements = lines.elements
        hours = lines.slot_s / SECONDS_PER_HOUR
        parts = fill_intensities(lines.parts(), elements.stores, intensities, hours)
        return FlowSeries(elements.network, elements.stores, hours, True, parts)
    network = _open_network(reference)
    if network is not None and not isinstance(network, Network):
        intensities = replace(intensities, unit_names=_read_unit_names(network))
    if network is not None and options.injections is not None:
        return _load_injection_series(_build_network(network), options, intensities)
    _reject_injections(options, name)
    excluded: list[str] = []
    grid = None
    coal_units: Mapping[str, CoalUnit] = {}
    if network is not None:
        flow, grid, intensities = _find_flow(network, options, intensities, excluded)
        stores: tuple[Store, ...] = ()
        unknown = np.full(flow.p_source_mw.shape, np.nan)
        traceable = FlowToTrace(flow, unknown, unknown)
    elif isinstance(reference, str):
        traceable, stores, coal_units = read_snapshot(path)
    else:
        traceable, stores, coal_units = decode_tables(reference, name)
    if options.at_s is not None:
        traceable = replace(traceable, start_s=np.array([options.at_s], dtype=np.int64))
    hours = 1.0 if options.hours is None else options.hours
    parts = fill_intensities(iter([traceable]), stores, intensities, options.hours or 0.0)
    return FlowSeries(
        traceable.flow.network, stores, hours, False, parts, excluded, grid, coal_units=coal_units
    )


def _reject_snapshot_options(options: ReadOptions, reason: str) -> None:
    """Reject options that apply only to a single snapshot."""
    problems = [
        Problem(options.names.option(name), f"has no meaning here: {reason}; leave it out")
        for name, value in (("at", options.at_s), ("hours", options.hours))
        if value is not None
    ]
    if problems:
        raise InputError(problems)


def _reject_injections(options: ReadOptions, reference: str) -> None:
    if options.injections is not None:
        message = f"is for networks, and {reference} is a solved flow; leave it out"
        raise InputError([Problem(options.names.option("injections"), message)])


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


def _open_network(reference: str | Mapping[str, Any]) -> Network | PandapowerNet | None:
    """Return the network that the input is or names, or None if it is a solved flow."""
    if isinstance(reference, str):
        name = find_network_reference(reference, Path(reference))
    else:
        name = _ARGUMENT if {"bus", "f_hz"} <= reference.keys() else None
    if name is None:
        return None
    from gridpact.energy.grid import load_network
    from gridpact.energy.grid.pandapower_json import convert_net, read_net

    if not isinstance(reference, str):
        return convert_net(reference, name)
    form, _, file = name.partition(":")
    if form == "pandapower":
        return read_net(read_text(Path(file.strip()), BYTES_MAX), name)
    return load_network(name, Path())


def _read_unit_names(net: PandapowerNet) -> dict[str, str]:
    """Return the pandapower name of each unit that can be a source, by its id."""
    prefixes = {"ext_grid": "external-grid", "asymmetric_sgen": "asymmetric-sgen"}
    return {
        f"{prefixes.get(table, table)}-{row.get('index')}": str(row["name"])
        for table in ("gen", "sgen", "storage", *prefixes)
        for row in net.frames.get(table, ())
        if row.get("name")
    }


def _build_network(network: Network | PandapowerNet) -> Network:
    return network if isinstance(network, Network) else network.build_network()


def _find_flow(
    source: Network | PandapowerNet,
    options: ReadOptions,
    intensities: Intensities,
    left_out: list[str],
) -> tuple[SolvedFlow, Network | None, Intensities]:
    """Return the saved flow or else solve it; also the network if solved, and the units' factors.

    Raises:
        InputError: no power flows, because there is no load or none has a path to an external grid.
    """
    from gridpact.energy.carbon.io.solved_flow_pandapower import read_results
    from gridpact.energy.grid import unsupplied
    from gridpact.energy.grid.pandapower_tables import UNSUPPORTED

    if not isinstance(source, Network) and source.has_results:
        if saved := read_results(source, options.policy):
            left_out += saved.left_out
            matched = _match_plants(
                intensities, saved.buses, saved.unit_buses, saved.flow, left_out
            )
            return saved.flow, None, matched
        left_out.append("the saved results, which do not balance with voltage-dependent loads")
    try:
        network = _build_network(source)
    except InputError as error:
        if not any(problem.code == UNSUPPORTED for problem in error.problems):
            raise
        message = "has no results that could be traced instead; solve it with pandapower.runpp"
        raise InputError([*error.problems, Problem(source.reference, message)]) from error
    # A network's tables are numbered separately, but sources need distinct ids.
    grid_ids = {grid.external_grid_id for grid in network.external_grids}
    loads = tuple(
        replace(load, load_id=f"unit:{load.load_id}") if load.load_id in grid_ids else load
        for load in network.loads
    )
    network = replace(network, loads=loads)
    left_out += _list_exclusions(network, options.names)
    flow = solve_nominal(network, options.policy)
    if not network.loads and not flow.p_source_mw.any():
        # Even without loads, transformer and shunt losses would give a flow to trace.
        option = options.names.option("injections")
        message = f"no load and no plant is given, so nothing flows; name them in {option}"
        raise InputError([Problem(network.reference, message), *unsupplied(network)])
    units = {load.load_id: load.bus for load in loads} | _locate_slack_generators(network)
    return flow, network, _match_plants(intensities, network.buses, units.items(), flow, left_out)


def _locate_slack_generators(network: Network) -> dict[str, str]:
    """Return the bus of each slack generator, by its id."""
    return {grid.external_grid_id: grid.bus for grid in network.external_grids if grid.is_generator}


def _list_exclusions(network: Network, names: ArgumentNames) -> tuple[str, ...]:
    """Describe the elements and loads that the network's power flow excludes.

    Raises:
        InputError: no load has a path to an external grid.
    """
    from gridpact.energy.grid import supplied_buses, unsupplied

    islands = unsupplied(network)
    if network.loads and supplied_buses(network).isdisjoint(load.bus for load in network.loads):
        raise InputError(list(islands))
    option = names.option("injections")
    no_load = f"{network.reference}: no load and no plant is given; name them in {option}"
    return (*network.unsupported, *map(str, islands), *([] if network.loads else [no_load]))


def _load_injection_series(
    network: Network, options: ReadOptions, intensities: Intensities
) -> FlowSeries:
    from gridpact.energy.grid import GridModel

    injections = read_injections(options.injections, network.buses)
    if injections.step_s is not None:
        _reject_snapshot_options(options, f"{injections.file} has the starts of all snapshots")
        hours = injections.step_s / SECONDS_PER_HOUR
    else:
        hours = 1.0 if options.hours is None else options.hours
    injected_loads = tuple(
        NominalLoad(f"the load of {bus.bus_id}", bus.bus_id, 0.0, 0.0)
        for bus, loaded in zip(network.buses, injections.loaded, strict=True)
        if loaded
    )
    exclusions = _list_exclusions(replace(network, loads=injected_loads), options.names)
    left_out = [*exclusions, *_list_replaced_units(network, injections), *injections.remarks]
    mean_hours = hours if injections.step_s or options.hours else 0.0
    batches = injections.parts()
    if intensities.imports is not None:
        batches = _skip_import_gaps(injections, intensities.imports, mean_hours, left_out)
    flows = _solve_batches(GridModel(network), injections, batches, options.policy, left_out)
    first = next(flows)
    plants = {f"generation:{bus.bus_id}": bus.bus_id for bus in network.buses}
    plants |= _locate_slack_generators(network)
    intensities = _match_plants(intensities, network.buses, plants.items(), first.flow, left_out)
    parts = fill_intensities(chain([first], flows), (), intensities, mean_hours)
    return FlowSeries(
        first.flow.network,
        (),
        hours,
        True,
        parts,
        left_out,
        expected_snapshots=injections.snapshots,
    )


def _list_replaced_units(network: Network, injections: Injections) -> Iterator[str]:
    """Describe the network's own loads and generators, and their buses that have no row at all."""
    from gridpact.energy.grid.topology import format_ids

    file = injections.file
    units = [unit for unit in network.loads if unit.p_w or unit.q_var]
    if units:
        ids = format_ids([unit.load_id for unit in units])
        yield f"{ids}: the rows of {file} replace all loads and generators of the network"
    listed = {network.buses[index].bus_id for index in np.unique(injections.bus)}
    if unlisted := list(dict.fromkeys(unit.bus for unit in units if unit.bus not in listed)):
        yield f"{format_ids(unlisted)}: no row in {file}, so load and generation count as 0 MW"


def _match_plants(
    intensities: Intensities,
    buses: Sequence[Bus],
    unit_buses: Iterable[tuple[str, str]],
    flow: SolvedFlow,
    left_out: list[str],
) -> Intensities:
    """Give a bus's factor to those of its units that have none, and `generation` to storage units.

    The same command must work on a day on which a plant stands still, so such a factor is dropped.

    Raises:
        InputError: a factor's bus could be one of several.
    """
    kinds = dict(zip(flow.network.source_ids, flow.network.source_kind.tolist(), strict=True))
    sources_by_bus = defaultdict(list)
    for unit, bus in unit_buses:
        if unit in kinds:
            sources_by_bus[bus].append(unit)
    known = index_buses(buses)
    factors = {}
    if generation := intensities.factors.get("generation"):
        factors = {unit: generation for unit, kind in kinds.items() if kind == SourceKind.STORE}
    own = {}
    for name, factor in intensities.factors.items():
        prefix, _, bus = name.partition(":")
        matches = known.get(bus, []) if prefix == "generation" else []
        if len(matches) > 1:
            message = explain_ambiguous_bus(bus, [buses[index] for index in matches])
            raise InputError([Problem(intensities.names.factor(name), message)])
        if not matches:
            own[name] = factor
        elif sources := sources_by_bus[buses[matches[0]].bus_id]:
            factors |= dict.fromkeys(sources, factor)
        else:
            left_out.append(f"the factor of {name}, since nothing is generated there")
    return replace(intensities, factors=factors | own)


def _skip_import_gaps(
    injections: Injections, imports: IntensitySeries, hours: float, left_out: list[str]
) -> Iterator[InjectedPart]:
    """Yield the snapshots for which the import has an intensity, and describe the others.

    Raises:
        InputError: none has one.
    """
    starts_s = np.unique(injections.start_s)
    gaps_s = starts_s[np.isnan(imports.t_per_mwh(starts_s.tolist(), to_length_s(hours)))]
    if len(gaps_s):
        problem = imports.explain_gap(int(gaps_s[0]))
        if len(gaps_s) == len(starts_s):
            raise InputError([problem])
        left_out.append(f"{describe_slots(gaps_s)}: {problem.where} {problem.message}")
    for part in injections.parts():
        if (is_known := ~np.isin(part.start_s, gaps_s)).any():
            yield part.select(is_known)


def _solve_batches(
    model: GridModel,
    injections: Injections,
    batches: Iterator[InjectedPart],
    policy: MeterPolicy,
    left_out: list[str],
) -> Iterator[FlowToTrace]:
    """Yield the snapshots whose power flow has a solution, and describe the others at the end.

    Raises:
        InputError: none has a solution.
    """
    from gridpact.energy.grid import explain_collapse

    def solve(part: InjectedPart) -> PowerFlow:
        return model.flow(W_PER_MW * (part.load_mw - part.generated_mw), W_PER_MW * part.load_mvar)

    generators = list(_locate_slack_generators(model.network))
    failed_s: list[int] = []
    reason, has_solution = "", False
    for batch in batches:
        part, flow = batch, solve(batch)
        if len(failed := np.flatnonzero(~flow.converged)):
            reason = reason or str(explain_collapse(model, flow, int(failed[0]))).partition(": ")[2]
            failed_s += batch.start_s[failed].tolist()
            if len(failed) == len(batch.start_s):
                continue
            part = batch.select(flow.converged)
            flow = solve(part)
        generated_w = W_PER_MW * part.generated_mw
        solved = flow_to_trace(model.network, flow, generated_w, policy, injections.generates)
        is_plant = np.isin(solved.network.source_ids, generators)
        kinds = np.where(is_plant, SourceKind.GENERATION, solved.network.source_kind)
        solved = replace(solved, network=replace(solved.network, source_kind=kinds))
        unknown = np.full(solved.p_source_mw.shape, np.nan)
        has_solution = True
        yield FlowToTrace(solved, unknown, unknown, part.start_s)
    if not has_solution:
        where = f"{injections.file}: snapshot {start_text(failed_s[0])}"
        raise InputError([Problem(where, f"{reason}; check that the powers are in MW")])
    if failed_s:
        first = "in the first, " if len(failed_s) > 1 else ""
        left_out.append(f"{describe_slots(np.array(failed_s))}: {first}{reason}")
