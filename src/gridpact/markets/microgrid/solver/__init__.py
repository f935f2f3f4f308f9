"""Floating-point clearing: least-cost plans, their duals and the bargaining solution.

This is the only package that solves quadratic programmes. Results for a ledger are rounded and then
verified exactly against their duals.
"""

from gridpact.markets.microgrid.solver.bargain import MicrogridClearing, clear_microgrids
from gridpact.markets.microgrid.solver.model import Programme, programme_of
from gridpact.markets.microgrid.solver.pairs import Pairs, solve_pairs
from gridpact.markets.microgrid.solver.prices import pair_prices
from gridpact.markets.microgrid.solver.rolling_horizon import roll
from gridpact.markets.microgrid.solver.solution import Solution, SolveError
from gridpact.markets.microgrid.solver.solve import solve_alone, solve_together

__all__ = [
    "MicrogridClearing",
    "Pairs",
    "Programme",
    "Solution",
    "SolveError",
    "clear_microgrids",
    "pair_prices",
    "programme_of",
    "roll",
    "solve_alone",
    "solve_pairs",
    "solve_together",
]
