"""Bus loads from customer profiles, from a power factor, or from a network's nominal values."""

import math
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model.grid import CONSTANT_POWER, VoltageShares

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.grid import FloatArray, IntArray, Network, NominalLoad


def load_at_buses(
    network: Network, buses: Sequence[str], load_w: FloatArray | IntArray
) -> FloatArray:
    """Sum the customers' loads into the net load of each bus.

    Args:
        network: a network with B buses.
        buses: the bus id of each of M customers.
        load_w: shape (M, S), in W or var; positive = consumption.

    Returns:
        shape (S, B).

    Raises:
        InputError: a customer's bus is not in the network, or the shape is wrong.
    """
    load = np.asarray(load_w, dtype=np.float64)
    if load.ndim != 2 or len(load) != len(buses):
        message = f"has shape {load.shape}; allowed: ({len(buses)}, snapshots); correct it"
        raise InputError([Problem("load_w", message)])
    position = {bus.bus_id: index for index, bus in enumerate(network.buses)}
    missing = sorted(set(buses) - set(position))
    if missing:
        raise InputError(
            [
                Problem(
                    f"{network.reference}: bus {bus}",
                    "does not exist, but a member is connected there; correct the member's bus",
                )
                for bus in missing
            ]
        )
    total = np.zeros((len(position), load.shape[1]))
    # `add.at` sums in customer order, exactly as a loop would.
    np.add.at(total, [position[bus] for bus in buses], load)
    return np.ascontiguousarray(total.T)


def nominal_load(network: Network) -> tuple[FloatArray, FloatArray, tuple[NominalLoad, ...]]:
    """Split the network's nominal loads and generators into the arguments of `GridModel.flow`.

    Returns:
        active power in W and reactive power in var of the constant-power loads, each of shape (1,
        B), and the voltage-dependent loads.
    """
    voltage_dependent = tuple(load for load in network.loads if _is_voltage_dependent(load))
    constant = [load for load in network.loads if not _is_voltage_dependent(load)]
    buses = [load.bus for load in constant]
    p_w = np.array([[load.p_w] for load in constant]).reshape(-1, 1)
    q_var = np.array([[load.q_var] for load in constant]).reshape(-1, 1)
    return (
        load_at_buses(network, buses, p_w),
        load_at_buses(network, buses, q_var),
        voltage_dependent,
    )


def _is_voltage_dependent(load: NominalLoad) -> bool:
    return (load.p_shares, load.q_shares) != (CONSTANT_POWER, CONSTANT_POWER)


def factor_at(shares: VoltageShares, vm_pu: FloatArray) -> FloatArray:
    """Return the ZIP load factor: power at `vm_pu` divided by power at nominal voltage.

    >>> factor_at(VoltageShares(impedance=0.5, current=0.25), np.array([1, 0.8])).round(6).tolist()
    [1.0, 0.77]
    """
    constant = 1.0 - shares.impedance - shares.current
    return constant + vm_pu * (shares.current + vm_pu * shares.impedance)


def lagging_q_var(p_w: FloatArray | IntArray, power_factor: float) -> FloatArray:
    """Return the reactive load at a lagging power factor; feed-in has unity power factor.

    Args:
        p_w: active load of any shape; positive = consumption.
        power_factor: cos phi, in (0, 1].
    Returns:
        reactive load in var, with the shape of `p_w`; positive = inductive.
    Raises:
        InputError: the power factor is out of range.

    >>> lagging_q_var(np.array([800, -500]), 0.8).round(6).tolist()
    [600.0, 0.0]
    """
    if not 0 < power_factor <= 1:
        message = f"{power_factor:g} is not allowed; allowed: above 0 and up to 1; correct it"
        raise InputError([Problem("power_factor", message)])
    tangent = math.sqrt(1 - power_factor**2) / power_factor
    drawn_w: FloatArray = np.maximum(np.asarray(p_w, dtype=np.float64), 0.0)
    return drawn_w * tangent
