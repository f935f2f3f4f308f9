"""A network in the whole numbers that routing computes with.

Only products and quotients, which every machine rounds alike: the same file gives the same numbers.
"""

from __future__ import annotations

import math
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.routes import RouteBranch, RouteNetwork
from gridpact.core.quantize import PPM, round_half_even
from gridpact.energy.grid.topology import topology_of

if TYPE_CHECKING:
    from gridpact.core.model.grid import Line, Network, Transformer

W_PER_MW = 1e6
PERCENT = 100
NUMBER_MAX = 2**40
"""Largest capacity in W and largest loss in ppm for each MW; what is not known or beyond counts as
this: a terawatt."""


def route_network(network: Network, loading_max_percent: float = 100.0) -> RouteNetwork:
    """Return what routing needs to know of a network, with switches and services applied.

    A branch may carry its rated current at nominal voltage, as active power. Its loss is that of
    its series resistance. Lines whose ends closed switches join carry nothing and are left out.

    Args:
        loading_max_percent: share of the rating that may be used.
    """
    topology = topology_of(network)
    kv = {bus.bus_id: bus.nominal_kv for bus in network.buses}
    found = []
    values = [
        *((line.line_id, *_line(line, kv[line.from_bus])) for line in network.lines),
        *((unit.transformer_id, *_transformer(unit)) for unit in network.transformers),
    ]
    for place, (name, capacity_w, loss_ppm_per_mw) in enumerate(values):
        begin = int(topology.busbar[topology.from_bus[place]])
        end = int(topology.busbar[topology.to_bus[place]])
        closed = topology.from_closed[place] and topology.to_closed[place]
        if closed and begin != end and topology.supplied[topology.from_bus[place]]:
            usable_w = capacity_w * loading_max_percent / PERCENT
            found.append(RouteBranch(name, begin, end, _whole(usable_w), _whole(loss_ppm_per_mw)))
    busbars = {
        bus.bus_id: int(busbar)
        for bus, busbar, supplied in zip(
            network.buses, topology.busbar, topology.supplied, strict=True
        )
        if supplied
    }
    return RouteNetwork(busbars, tuple(sorted(found, key=lambda branch: branch.branch_id)))


def _line(line: Line, nominal_kv: float) -> tuple[float, float]:
    """Return capacity in W and loss in ppm for each MW of a line.

    Current is power over root 3 and the voltage, so the loss, 3 R I^2, is R / U^2 of the power for
    each unit of it.
    """
    capacity_w = math.sqrt(3) * nominal_kv * 1000 * line.max_i_a * line.parallel
    r_ohm = line.r_ohm_per_km * line.length_km / line.parallel
    return capacity_w, r_ohm / (nominal_kv * nominal_kv) * PPM


def _transformer(unit: Transformer) -> tuple[float, float]:
    """Return the same of a transformer, whose `vkr_percent` is its loss at rated power."""
    rated_mva = unit.sn_mva * unit.parallel
    loss_ppm_per_mw = unit.vkr_percent / PERCENT / rated_mva * PPM
    return rated_mva * unit.derating * W_PER_MW, loss_ppm_per_mw


def _whole(value: float) -> int:
    """Return the nearest whole number, at most `NUMBER_MAX`."""
    limited = np.array([min(value, float(NUMBER_MAX))])
    return int(round_half_even(limited, name="branch", low=0, high=NUMBER_MAX)[0])
