"""How much of a load the network still carries, and where it gives way."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import GridpactError, invariant

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.grid import NominalLoad, PowerFlow
    from gridpact.energy.grid.newton_raphson import GridModel

WHOLE_PERMILLE = 1000


class SolveError(GridpactError):
    """A power flow found no solution: the voltage collapses, or the iteration does not converge."""

    def __init__(self, snapshot: int, share_permille: int, bus: str, vm_pu: float) -> None:
        self.snapshot = snapshot
        self.share_permille = share_permille
        """How much of the snapshot's load and generation still has a solution, 0..999."""
        self.bus = bus
        """Where the voltage is lowest at that share; empty when not even zero has a solution."""
        self.vm_pu = vm_pu
        """The voltage there; NaN when not even zero has a solution."""
        if bus:
            reason = (
                f"the network carries at most {share_permille / 10:.1f} % of its load and "
                f"generation, with {vm_pu:.3f} pu at bus {bus}; lower the load, or strengthen the "
                "way to that bus"
            )
        else:
            reason = "even without any load; check the network's impedances and external grids"
        super().__init__(f"snapshot {snapshot}: the power flow has no solution: {reason}")


def explain_collapse(
    model: GridModel, flow: PowerFlow, snapshot: int, following: Sequence[NominalLoad] = ()
) -> SolveError:
    """Find the largest share of a snapshot that has a solution, and its lowest voltage.

    Load and generation are scaled together, by bisection on whole per mille: ten power flows.

    Args:
        snapshot: position of one that did not converge.
        following: loads that follow the voltage with which `flow` was solved.
    """
    invariant(not flow.converged[snapshot], f"snapshot {snapshot} has a solution")
    p_w, q_var = flow.p_load_w[[snapshot]], flow.q_load_var[[snapshot]]

    def flow_at(permille: int) -> PowerFlow:
        share = permille / WHOLE_PERMILLE
        scaled = [
            replace(load, p_w=load.p_w * share, q_var=load.q_var * share) for load in following
        ]
        return model.flow(p_w * share, q_var * share, scaled)

    carried, beyond = 0, WHOLE_PERMILLE
    at_carried = flow_at(carried)
    if not at_carried.converged[0]:
        return SolveError(snapshot, 0, "", float("nan"))
    while beyond - carried > 1:
        middle = (carried + beyond) // 2
        tried = flow_at(middle)
        if tried.converged[0]:
            carried, at_carried = middle, tried
        else:
            beyond = middle
    lowest = int(np.nanargmin(at_carried.vm_pu[0]))
    vm_pu = float(at_carried.vm_pu[0, lowest])
    return SolveError(snapshot, carried, flow.bus_ids[lowest], vm_pu)


def require_converged(
    model: GridModel, flow: PowerFlow, following: Sequence[NominalLoad] = ()
) -> None:
    """Stop at the first snapshot without a solution, saying where the network gives way.

    The arguments are those of `explain_collapse`.

    Raises:
        SolveError: there is one.
    """
    failed = np.flatnonzero(~flow.converged)
    if len(failed):
        raise explain_collapse(model, flow, int(failed[0]), following)
