"""Splitting network data among substations, encrypting the parts, and merging them again.

Source: [SUN23], 3.1: packages hold active and reactive power, topology, resistance and reactance.
Ours: packages of an already solved flow hold the active power at both ends of each branch.
"""

from collections import ChainMap, deque
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

import msgspec
import numpy as np
from nacl.bindings import (
    crypto_box_seal,
    crypto_box_seal_open,
    crypto_sign_ed25519_pk_to_curve25519,
    crypto_sign_ed25519_sk_to_curve25519,
)

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.carbon import FlowNetwork, SolvedFlow
from gridpact.core.model.grid import Network
from gridpact.energy.carbon.emissions import CoalUnit
from gridpact.energy.carbon.io.solved_flow_grid import solve_nominal

PLACES = {
    "buses": "bus_id",
    "lines": "from_bus",
    "transformers": "from_bus",
    "external_grids": "bus",
    "switches": "bus",
    "shunts": "bus",
    "loads": "bus",
}
"""For each type of network element, the field naming the bus that the element belongs to."""


class FlowPart(msgspec.Struct, frozen=True, tag=True):
    """Buses of a solved flow, with active power in MW."""

    buses: list[str]
    sources: list[tuple[str, str, int, float, float]]
    """One (bus, id, `SourceKind`, power in MW, intensity in t/MWh) for each source. The intensity
    of a source in `coal_units` is 0, because the job computes it."""
    loads: list[tuple[str, str, int, float]]
    """One (bus, id, `LoadKind`, power in MW) for each load."""
    lines: list[tuple[str, str, str, float, float]]
    """One (bus, id, other bus, MW entering at this bus, MW entering at the other) per branch."""
    coal_units: list[tuple[str, str, CoalUnit]] = []
    """One (bus, id, unit) for each source whose intensity follows from its coal curve."""

    @property
    def branches(self) -> Iterator[tuple[str, str, str]]:
        """Yield the id and the two buses of each branch."""
        return ((name, bus, far) for bus, name, far, *_ in self.lines)

    def at(self, buses: Collection[str]) -> FlowPart:
        """Return the part of the data that belongs to the given buses."""
        return FlowPart(
            [bus for bus in self.buses if bus in buses],
            [row for row in self.sources if row[0] in buses],
            [row for row in self.loads if row[0] in buses],
            [row for row in self.lines if row[0] in buses],
            [row for row in self.coal_units if row[0] in buses],
        )

    def solve(self) -> tuple[SolvedFlow, list[float]]:
        """Return the flow, and the intensity of each source, t/MWh."""
        bus_index = {bus: i for i, bus in enumerate(self.buses)}
        network = FlowNetwork(
            bus_ids=tuple(self.buses),
            branch_ids=tuple(row[1] for row in self.lines),
            from_bus=np.array([bus_index[row[0]] for row in self.lines], dtype=np.int64),
            to_bus=np.array([bus_index[row[2]] for row in self.lines], dtype=np.int64),
            source_ids=tuple(row[1] for row in self.sources),
            source_bus=np.array([bus_index[row[0]] for row in self.sources], dtype=np.int64),
            source_kind=np.array([row[2] for row in self.sources], dtype=np.int64),
            load_ids=tuple(row[1] for row in self.loads),
            load_bus=np.array([bus_index[row[0]] for row in self.loads], dtype=np.int64),
            load_kind=np.array([row[2] for row in self.loads], dtype=np.int64),
        )
        powers = (
            np.array([[row[at] for row in rows]], dtype=np.float64)
            for rows, at in ((self.sources, 3), (self.loads, 3), (self.lines, 3), (self.lines, 4))
        )
        return SolvedFlow(network, *powers), [row[4] for row in self.sources]


class GridPart(msgspec.Struct, frozen=True, tag=True):
    """Power flow input for a set of buses: their loads, plants, lines and transformers."""

    network: Network
    t_per_mwh: dict[str, float]
    """Carbon intensity of the sources at these buses, keyed by their ids."""

    @property
    def buses(self) -> list[str]:
        """Return the ids of all buses."""
        return [bus.bus_id for bus in self.network.buses]

    @property
    def branches(self) -> Iterator[tuple[str, str, str]]:
        """Yield the id and the two buses of each branch."""
        for line in self.network.lines:
            yield line.line_id, line.from_bus, line.to_bus
        for unit in self.network.transformers:
            yield unit.transformer_id, unit.from_bus, unit.to_bus

    def at(self, buses: Collection[str]) -> GridPart:
        """Return the part of the data that belongs to the given buses."""
        elements: dict[str, Any] = {
            name: tuple(
                element
                for element in getattr(self.network, name)
                if getattr(element, bus_field) in buses
            )
            for name, bus_field in PLACES.items()
        }
        network = replace(self.network, **elements)
        sources = {load.load_id for load in network.loads}
        sources.update(grid.external_grid_id for grid in network.external_grids)
        rates = {name: rate for name, rate in self.t_per_mwh.items() if name in sources}
        return GridPart(network, rates)

    def solve(self) -> tuple[SolvedFlow, list[float]]:
        """Solve the power flow, and return it with the intensity of each source in t/MWh."""
        flow = solve_nominal(self.network)
        return flow, [self.t_per_mwh[name] for name in flow.network.source_ids]


Part = FlowPart | GridPart


def part_of_flow(
    flow: SolvedFlow, t_per_mwh: Sequence[float], coal_units: Mapping[str, CoalUnit] | None = None
) -> FlowPart:
    """Convert the first snapshot of a solved flow to a `FlowPart` that covers the whole network.

    Args:
        flow: a solved flow.
        t_per_mwh: intensity of each source; arbitrary for sources that are off.
        coal_units: the sources whose curves replace these intensities, by id.
    """
    network = flow.network
    # A package holds only plain strings, but ids from a data frame may be numbers or numpy strings.
    names, source_ids, load_ids, branch_ids = (
        np.array(ids, dtype=np.str_)
        for ids in (network.bus_ids, network.source_ids, network.load_ids, network.branch_ids)
    )
    sources = names[network.source_bus].tolist(), source_ids.tolist(), network.source_kind.tolist()
    loads = names[network.load_bus].tolist(), load_ids.tolist(), network.load_kind.tolist()
    lines = names[network.from_bus].tolist(), branch_ids.tolist(), names[network.to_bus].tolist()
    ends = flow.p_from_mw[0].tolist(), flow.p_to_mw[0].tolist()
    units = coal_units or {}
    given = [
        0.0 if name in units else value for name, value in zip(sources[1], t_per_mwh, strict=True)
    ]
    return FlowPart(
        names.tolist(),
        list(zip(*sources, flow.p_source_mw[0].tolist(), given, strict=True)),
        list(zip(*loads, flow.p_load_mw[0].tolist(), strict=True)),
        list(zip(*lines, *ends, strict=True)),
        [(bus, name, units[name]) for bus, name, _ in zip(*sources, strict=True) if name in units],
    )


def split(whole: Part, count: int) -> list[Part]:
    """Split a network into parts of roughly equal size.

    Each part grows breadth-first from the first unassigned bus, so it is connected as long as the
    unassigned buses are.

    Raises:
        InputError: there are fewer buses than parts.
    """
    buses = whole.buses
    if not 1 <= count <= len(buses):
        message = f"{count} is not allowed for {len(buses)} buses; allowed: 1 to {len(buses)}"
        raise InputError([Problem("--substations", message)])
    neighbours: dict[str, list[str]] = {bus: [] for bus in buses}
    for _, near, other in whole.branches:
        neighbours[near].append(other)
        neighbours[other].append(near)
    unassigned = dict.fromkeys(buses)
    parts: list[Part] = []
    for number in range(count):
        size = -(-len(unassigned) // (count - number))
        part: set[str] = set()
        queue: deque[str] = deque()
        while len(part) < size:
            if not queue:
                queue.append(next(iter(unassigned)))
            bus = queue.popleft()
            if bus not in unassigned:
                continue
            del unassigned[bus]
            part.add(bus)
            queue.extend(other for other in neighbours[bus] if other in unassigned)
        parts.append(whole.at(part))
    return parts


def join_parts(parts: Sequence[Part]) -> Part:
    """Merge the network data of several parts, which are all `FlowPart` or all `GridPart`."""

    def fields(names: Iterable[str], holders: Sequence[object]) -> dict[str, Any]:
        return {
            name: [item for group in holders for item in getattr(group, name)] for name in names
        }

    grids = [part for part in parts if isinstance(part, GridPart)]
    if not grids:
        return FlowPart(**fields(FlowPart.__struct_fields__, parts))
    elements = fields(PLACES, [part.network for part in grids])
    merged: dict[str, Any] = {name: tuple(group) for name, group in elements.items()}
    network = replace(grids[0].network, **merged)
    return GridPart(network, dict(ChainMap(*(part.t_per_mwh for part in grids))))


def encrypt_part(part: Part, public_key: bytes) -> bytes:
    """Return a package that only the owner of an Ed25519 key can open."""
    return encrypt_to(public_key, msgspec.msgpack.encode(part))


def decrypt_part(box: bytes, public_key: bytes, signing_key: bytes) -> Part:
    """Open a package with the keys of its owner."""
    public = crypto_sign_ed25519_pk_to_curve25519(public_key)
    private = crypto_sign_ed25519_sk_to_curve25519(signing_key)
    part: Part = msgspec.msgpack.decode(crypto_box_seal_open(box, public, private), type=Part)
    return part


def encrypt_to(public_key: bytes, data: bytes) -> bytes:
    """Encrypt data so that only the owner of an Ed25519 key can read it."""
    return crypto_box_seal(data, crypto_sign_ed25519_pk_to_curve25519(public_key))
