"""`gridpact.market.solvers` of version 0.1: floating-point clearing of microgrids."""

from gridpact.markets.microgrid.solver import (
    MicrogridClearing,
    Pairs,
    PairSolution,
    Programme,
    RollingDay,
    Solution,
    SolveError,
    clear_microgrids,
    pair_prices,
    programme_of,
    proportional_flows,
    roll,
    solve_alone,
    solve_pairs,
    solve_together,
)

__all__ = [
    "MicrogridClearing",
    "PairSolution",
    "Pairs",
    "Programme",
    "RollingDay",
    "Solution",
    "SolveError",
    "clear_microgrids",
    "pair_prices",
    "programme_of",
    "proportional_flows",
    "roll",
    "solve_alone",
    "solve_pairs",
    "solve_together",
]
