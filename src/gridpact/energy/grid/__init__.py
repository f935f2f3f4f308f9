"""Distribution grid: network import, power flow, operating limits and curtailment of trades.

Result types are in `core.model.grid`. Power flow needs the `grid` extra; reading and validating a
network does not.
"""

from gridpact.energy.grid.collapse import explain_collapse, require_converged
from gridpact.energy.grid.curtailment import curtail
from gridpact.energy.grid.limits import violations
from gridpact.energy.grid.loads import lagging_q_var, load_at_buses, nominal_load
from gridpact.energy.grid.newton_raphson import (
    TOLERANCE_PU,
    GridModel,
)
from gridpact.energy.grid.reference import load_network
from gridpact.energy.grid.topology import supplied_buses, unsupplied

__all__ = [
    "TOLERANCE_PU",
    "GridModel",
    "curtail",
    "explain_collapse",
    "lagging_q_var",
    "load_at_buses",
    "load_network",
    "nominal_load",
    "require_converged",
    "supplied_buses",
    "unsupplied",
    "violations",
]
