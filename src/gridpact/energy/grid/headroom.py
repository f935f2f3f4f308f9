"""A sufficient condition for a load to be within a grid's limits, which needs no power flow.

Voltages and branch currents are linear in the currents that the loads draw: v = w + Z i, where w is
the solution without load. If no voltage is further from w than the share `DEVIATION_MAX`, a load of
apparent power s draws at most s / ((1 - DEVIATION_MAX) |w|). The triangle inequality then bounds
every voltage and current. If these bounds confirm the assumed deviation, the power flow equation is
a contraction on that region, so the solution exists and obeys them.
"""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.energy.grid.admittances import KV_A_PER_MVA, build_branches
from gridpact.energy.grid.limits import check_limits
from gridpact.energy.grid.loads import load_at_buses

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.grid import FloatArray, GridLimits
    from gridpact.energy.grid.newton_raphson import GridModel

DEVIATION_MAX = 0.1
"""Largest change of a complex bus voltage that is accepted, as a share of its no-load value."""
USAGE_MAX = 0.99
"""Share of a headroom that may be used. The rest covers the rounding of all power flows."""
PROBE_W_PER_KV2 = 1000.0
"""Size of a probe load: 160 W at 400 V. The size cancels out, so it only has to converge."""


class Headroom:
    """The share of each voltage and current limit that a customer's load can use at most.

    Creating it solves one power flow for each bus that has a customer.

    Args:
        buses: the bus id of each of M customers.

    Raises:
        InputError: a bus is not in the network, or the limits are invalid.
    """

    def __init__(self, model: GridModel, buses: Sequence[str], limits: GridLimits) -> None:
        check_limits(limits)
        distinct = {bus: column for column, bus in enumerate(dict.fromkeys(buses))}
        self._columns = np.array([distinct[bus] for bus in buses], np.int64)
        self._usage_per_va = _compute_usage(model, list(distinct), limits)
        if self._usage_per_va is not None:
            self._usage_max_per_va = self._usage_per_va.max(axis=0)[self._columns]

    def is_sufficient(self, load_va: FloatArray) -> bool:
        """Return True only if the power flow has a solution within the limits.

        False decides nothing, because the bound ignores that loads and feed-in can cancel.

        Args:
            load_va: shape (M,), the apparent power of each customer, >= 0, in either direction.
        """
        if self._usage_per_va is None:
            return False
        if self._usage_max_per_va @ load_va <= USAGE_MAX:  # a coarser bound, which usually holds
            return True
        # Not `@`: on arrays of this size, the threads of BLAS cost more than they save.
        usage = np.einsum("lb,b->l", self._usage_per_va, np.bincount(self._columns, load_va))
        return bool(usage.max() <= USAGE_MAX)


def _compute_usage(model: GridModel, buses: list[str], limits: GridLimits) -> FloatArray | None:
    """Return the used share of each limit per VA at each bus, with shape (limits, buses).

    Returns None if one of the buses has no supply, or a limit is reached without any load.
    """
    network, count = model.network, len(buses)
    nominal_kv = np.array([bus.nominal_kv for bus in network.buses])
    # Snapshot 0 has no load, and each further one has a load at one bus.
    probes = load_at_buses(network, buses, np.eye(count, count + 1, 1))
    flow = model.flow(probes * PROBE_W_PER_KV2 * nominal_kv**2)
    probed = np.array([model.position[bus] for bus in buses], np.int64)
    if not (flow.converged.all() and flow.supplied[probed].all()):
        return None
    voltage_pu = flow.vm_pu * np.exp(1j * np.radians(flow.va_degree))
    idle_pu = flow.vm_pu[0, flow.supplied]
    to_limit_pu = np.minimum(limits.vm_max_pu - idle_pu, idle_pu - limits.vm_min_pu)
    values = [voltage_pu[:, flow.supplied]]
    headrooms = [np.minimum(to_limit_pu, DEVIATION_MAX * idle_pu)]
    branches = build_branches(network)
    for bus, power_mva, rating_a in (
        (flow.from_bus, flow.p_from_mw + 1j * flow.q_from_mvar, branches.from_max_a),
        (flow.to_bus, flow.p_to_mw + 1j * flow.q_to_mvar, branches.to_max_a),
    ):
        rated = np.isfinite(branches.from_max_a) & flow.supplied[bus]
        voltage_kv = voltage_pu[:, bus[rated]] * nominal_kv[bus[rated]]
        current_a = np.conj(power_mva[:, rated] / voltage_kv) * KV_A_PER_MVA
        values.append(current_a)
        headrooms.append(rating_a[rated] * limits.loading_max_percent / 100 - abs(current_a[0]))
    value, headroom = np.hstack(values), np.concatenate(headrooms)
    if not ((headroom > 0) & np.isfinite(headroom)).all():
        return None
    snapshots = np.arange(1, count + 1)
    drawn = flow.p_load_w[snapshots, probed] / flow.vm_pu[snapshots, probed]
    drawn_max_per_va = 1 / ((1 - DEVIATION_MAX) * flow.vm_pu[0, probed])
    usage: FloatArray = abs(value[1:] - value[0]).T * (drawn_max_per_va / drawn) / headroom[:, None]
    return np.ascontiguousarray(usage)
