"""Diagnosis of voltage collapse: the loadability limit and the weakest bus."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.errors import GridpactError, invariant
from gridpact.core.units import PERMILLE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model.grid import NominalLoad, PowerFlow
    from gridpact.energy.grid.newton_raphson import GridModel


class SolveError(GridpactError):
    """The power flow has no solution, because of voltage collapse or failure to converge."""

    def __init__(self, snapshot: int, share_permille: int, bus: str, vm_pu: float) -> None:
        self.snapshot = snapshot
        self.share_permille = share_permille
        """Largest share of the snapshot's load and generation that has a solution, 0..999."""
        self.bus = bus
        """Bus with the lowest voltage at that share; empty if even the no-load case fails."""
        self.vm_pu = vm_pu
        """Voltage at that bus; NaN if even the no-load case fails."""
        if bus:
            reason = (
                f"the network carries at most {share_permille / 10:.1f} % of its load and "
                f"generation, with {vm_pu:.3f} pu at bus {bus}; lower the load, or strengthen the "
                "lines to that bus"
            )
        else:
            reason = "even without any load; check the network's impedances and external grids"
        super().__init__(f"snapshot {snapshot}: the power flow has no solution: {reason}")


def explain_collapse(
    model: GridModel, flow: PowerFlow, snapshot: int, following: Sequence[NominalLoad] = ()
) -> SolveError:
    """Find the largest solvable share of a snapshot's load, and the lowest voltage at that share.

    Load and generation are scaled together. The bisection over integer per mille values takes ten
    power flows.

    Args:
        snapshot: index of a snapshot that did not converge.
        following: the voltage-dependent loads with which `flow` was solved.
    """
    invariant(not flow.converged[snapshot], f"snapshot {snapshot} has a solution")
    p_w, q_var = flow.p_load_w[[snapshot]], flow.q_load_var[[snapshot]]

    def solve_scaled(permille: int) -> PowerFlow:
        share = permille / PERMILLE
        scaled = [
            replace(load, p_w=load.p_w * share, q_var=load.q_var * share) for load in following
        ]
        return model.flow(p_w * share, q_var * share, scaled)

    solvable, unsolvable = 0, PERMILLE
    solvable_flow = solve_scaled(solvable)
    if not solvable_flow.converged[0]:
        return SolveError(snapshot, 0, "", float("nan"))
    while unsolvable - solvable > 1:
        middle = (solvable + unsolvable) // 2
        trial = solve_scaled(middle)
        if trial.converged[0]:
            solvable, solvable_flow = middle, trial
        else:
            unsolvable = middle
    lowest = int(np.nanargmin(solvable_flow.vm_pu[0]))
    vm_pu = float(solvable_flow.vm_pu[0, lowest])
    return SolveError(snapshot, solvable, flow.bus_ids[lowest], vm_pu)


def require_converged(
    model: GridModel, flow: PowerFlow, following: Sequence[NominalLoad] = ()
) -> None:
    """Raise an error that names the weakest bus of the first snapshot that did not converge.

    The arguments are those of `explain_collapse`.

    Raises:
        SolveError: a snapshot has no solution.
    """
    failed = np.flatnonzero(~flow.converged)
    if len(failed):
        raise explain_collapse(model, flow, int(failed[0]), following)
