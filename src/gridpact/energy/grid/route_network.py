"""Conversion of a network to the integer capacities and loss coefficients used for routing.

It uses only operations that every machine rounds identically, so the same file always gives the
same integers.
"""

import math
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model.routes import RouteBranch, RouteNetwork
from gridpact.core.quantize import round_half_even
from gridpact.core.units import PPM, W_PER_MW
from gridpact.energy.grid.topology import topology_of

if TYPE_CHECKING:
    from gridpact.core.model.grid import Line, Network, Transformer

PERCENT = 100
NUMBER_MAX = 2**40
"""Cap on capacity in W (a terawatt) and on loss in ppm per MW; unknown values also use it."""


def route_network(network: Network, loading_max_percent: float = 100.0) -> RouteNetwork:
    """Return the routing graph of a network, with switch states and service flags applied.

    A branch's capacity is the active power at rated current and nominal voltage. Its loss is that
    of its series resistance. Lines bypassed by closed switches carry no power and are omitted.

    Args:
        loading_max_percent: usable share of each rating.
    """
    topology = topology_of(network)
    kv = {bus.bus_id: bus.nominal_kv for bus in network.buses}
    branches = []
    values = [
        *((line.line_id, *_line_parameters(line, kv[line.from_bus])) for line in network.lines),
        *((unit.transformer_id, *_transformer_parameters(unit)) for unit in network.transformers),
    ]
    for index, (name, capacity_w, loss_ppm_per_mw) in enumerate(values):
        begin = int(topology.busbar[topology.from_bus[index]])
        end = int(topology.busbar[topology.to_bus[index]])
        closed = topology.from_closed[index] and topology.to_closed[index]
        if closed and begin != end and topology.supplied[topology.from_bus[index]]:
            usable_w = capacity_w * loading_max_percent / PERCENT
            branches.append(
                RouteBranch(name, begin, end, _quantize(usable_w), _quantize(loss_ppm_per_mw))
            )
    busbars = {
        bus.bus_id: int(busbar)
        for bus, busbar, supplied in zip(
            network.buses, topology.busbar, topology.supplied, strict=True
        )
        if supplied
    }
    return RouteNetwork(busbars, tuple(sorted(branches, key=lambda branch: branch.branch_id)))


def _line_parameters(line: Line, nominal_kv: float) -> tuple[float, float]:
    """Return a line's capacity in W and its loss coefficient in ppm per MW.

    With I = P / (sqrt(3) U), the loss 3 R I^2 equals R P^2 / U^2, so the coefficient is R / U^2.
    """
    capacity_w = math.sqrt(3) * nominal_kv * 1000 * line.max_i_a * line.parallel
    r_ohm = line.r_ohm_per_km * line.length_km / line.parallel
    return capacity_w, r_ohm / (nominal_kv * nominal_kv) * PPM


def _transformer_parameters(unit: Transformer) -> tuple[float, float]:
    """Return a transformer's capacity and loss coefficient; `vkr_percent` is its rated loss."""
    rated_mva = unit.sn_mva * unit.parallel
    loss_ppm_per_mw = unit.vkr_percent / PERCENT / rated_mva * PPM
    return rated_mva * unit.derating * W_PER_MW, loss_ppm_per_mw


def _quantize(value: float) -> int:
    """Round to the nearest integer, capped at `NUMBER_MAX`."""
    limited = np.array([min(value, float(NUMBER_MAX))])
    return int(round_half_even(limited, name="branch", low=0, high=NUMBER_MAX)[0])
