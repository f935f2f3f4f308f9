"""Max-min fair limits on the power of connections, also called dynamic operating envelopes.

One common limit rises until a line, a transformer or a voltage reaches its operating limit. The
connections that load this element keep that limit, and it rises further for all others. So no limit
can be raised without lowering one that is already as low.
"""

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model.grid import LimitKind
from gridpact.energy.grid.loads import lagging_q_var, load_at_buses

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.core.model.grid import BoolArray, FloatArray, GridLimits
    from gridpact.energy.grid.newton_raphson import GridModel

RESERVE = 0.01
"""Share of an element's range that stays unused when it first binds.

Distant connections load it slightly, through losses and the voltage. Without a reserve, one full
cable would hold every other feeder at the same limit.
"""
SAFETY = 0.001
"""Share of an element's range that is never used, for differences between power flow programs."""
SENSITIVITY_MIN_SHARE = 0.05
"""Effect on an element, relative to the largest, from which a connection counts as loading it."""
PROBE_W = 100.0
RESOLUTION_W = 10
LEVELS = 9
"""Number of limits that one batch of power flows tries."""


class Envelope(NamedTuple):
    """A limit for the connections that load one element."""

    limit_w: int
    kind: LimitKind
    element: str
    """Id of the branch or bus; empty for a voltage collapse."""
    connections: tuple[int, ...]
    """Indices of the connections."""


class EnvelopeSolver:
    """Computes the limits of one direction of flow for connections at given buses.

    Flows in the other direction are taken as zero, so that no limit relies on a neighbour.

    Args:
        power_factor: lagging power factor of imports, or None for exports, which have none.
    """

    def __init__(
        self, model: GridModel, buses: Sequence[str], limits: GridLimits, power_factor: float | None
    ) -> None:
        self._model, self._buses = model, buses
        self._limits, self._power_factor = limits, power_factor
        bus_ids = [bus.bus_id for bus in model.network.buses]
        self._elements = [
            *((LimitKind.LOADING, name) for name in model.branch_ids),
            *((LimitKind.UNDERVOLTAGE, name) for name in bus_ids),
            *((LimitKind.OVERVOLTAGE, name) for name in bus_ids),
        ]

    def solve(self, wanted_w: Sequence[float], guaranteed_w: int) -> Iterator[Envelope]:
        """Yield the limits that keep the grid within its operating limits, lowest first.

        A connection that wants less than the limit counts with what it wants, which leaves the rest
        to the others. No limit is below `guaranteed_w`, even if the grid cannot carry that.
        """
        wanted = np.array(wanted_w, dtype=np.float64)
        is_free = np.ones(len(wanted), dtype=np.bool_)
        power_w, level_w = np.minimum(wanted, guaranteed_w), guaranteed_w
        at_floor, at_wanted = self._compute_excess(np.stack([power_w, wanted]))
        if (at_wanted <= -SAFETY).all():
            return
        if np.isinf(at_floor.max()):
            yield Envelope(guaranteed_w, LimitKind.COLLAPSE, "", tuple(range(len(wanted))))
            return
        # Limits cannot remove a violation that exists at the guaranteed power, so it is only held.
        bounds = np.maximum(-RESERVE, at_floor)
        final_bounds = np.where(at_floor > -SAFETY, at_floor + RESERVE, -SAFETY)
        while True:
            level_w, beyond = self._raise_level(wanted, power_w, is_free, level_w, bounds)
            if beyond is None:
                return
            power_w = np.where(is_free, np.minimum(wanted, level_w), power_w)
            index = int(np.argmax(beyond - bounds))
            kind, element = self._elements[index]
            is_rising = is_free & (wanted > level_w)
            if np.isinf(beyond[index]):
                kind, element, is_loading = LimitKind.COLLAPSE, "", is_free
            else:
                effects = self._compute_effects(power_w, index)
                is_loading = is_free & (effects >= SENSITIVITY_MIN_SHARE * effects.max())
                if not (is_loading & is_rising).any():
                    if bounds[index] < final_bounds[index]:
                        bounds[index] = final_bounds[index]
                        continue
                    strongest = effects[is_rising].max()
                    is_loading = is_free & (effects >= min(strongest, strongest / 2))
            yield Envelope(level_w, kind, element, tuple(np.flatnonzero(is_loading).tolist()))
            is_free = is_free & ~is_loading

    def _raise_level(
        self,
        wanted: FloatArray,
        power_w: FloatArray,
        is_free: BoolArray,
        low_w: int,
        bounds: FloatArray,
    ) -> tuple[int, FloatArray | None]:
        """Return the highest limit for the free connections, and the excess just above it.

        The excess is None if they need no limit. `low_w` is known to fit.
        """
        high_w, beyond = int(np.ceil(wanted[is_free].max(initial=0))), None
        while high_w - low_w > (0 if beyond is None else RESOLUTION_W):
            levels = np.ceil(np.linspace(low_w, high_w, LEVELS + 1)[1:])
            trials = np.where(is_free, np.minimum(wanted, levels[:, np.newaxis]), power_w)
            excess = self._compute_excess(trials)
            failed = np.flatnonzero((excess > bounds).any(axis=1))
            if not len(failed):
                break
            first = failed[0]
            high_w, beyond = int(levels[first]), excess[first]
            low_w = int(levels[first - 1]) if first else low_w
        return low_w, beyond

    def _compute_effects(self, power_w: FloatArray, index: int) -> FloatArray:
        """Return how much each connection's power adds to an element's excess."""
        # The probe lowers the power, because a higher one may have no solution.
        probes = power_w - PROBE_W * np.eye(len(power_w))
        excess = self._compute_excess(np.vstack([power_w, probes]))[:, index]
        effects: FloatArray = excess[0] - excess[1:]
        return effects

    def _compute_excess(self, power_w: FloatArray) -> FloatArray:
        """Return how far each element is beyond its limit, as a share of its range.

        Args:
            power_w: shape (snapshots, connections).

        Returns:
            shape (snapshots, elements); infinite for a snapshot without a solution.
        """
        network, limits, factor = self._model.network, self._limits, self._power_factor
        load_w = load_at_buses(network, self._buses, -power_w.T if factor is None else power_w.T)
        flow = self._model.flow(load_w, None if factor is None else lagging_q_var(load_w, factor))
        excess = np.hstack(
            [
                flow.loading_percent / limits.loading_max_percent - 1,
                (limits.vm_min_pu - flow.vm_pu) / (1 - limits.vm_min_pu),
                (flow.vm_pu - limits.vm_max_pu) / (limits.vm_max_pu - 1),
            ]
        )
        # Branches without a rating and buses without supply have no limit.
        return np.where(flow.converged[:, np.newaxis], np.nan_to_num(excess, nan=-1.0), np.inf)
