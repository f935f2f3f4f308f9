"""Convert a solver's floats to a certificate that every replica accepts."""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, cast

import numpy as np

from gridpact.core.errors import GridpactError
from gridpact.core.model import Agreement, Certificate, MicrogridBid, MicrogridTerms
from gridpact.core.model.microgrids import Column
from gridpact.core.quantize import round_half_even
from gridpact.core.units import PICO_PER_NANO, UWH_PER_KWH, WH_PER_KWH
from gridpact.markets.microgrid.exact import (
    Solution,
    Window,
    account_of,
    certificate_of,
    repair,
    window_of,
    without_trade,
)
from gridpact.markets.microgrid.exact.certificate import solutions_of
from gridpact.markets.microgrid.exact.stored_energy import LaterPlans
from gridpact.markets.microgrid.solver.model import PICO_PER_WH, programme_in
from gridpact.markets.microgrid.solver.solution import Solution as Solved
from gridpact.markets.microgrid.solver.solve import solve_alone, solve_together

if TYPE_CHECKING:
    from gridpact.core.quantize import FloatArray, IntArray

LARGEST = 2**53


@dataclass(frozen=True, slots=True)
class Proposal:
    """A certificate with its surplus figures for reports."""

    certificate: Certificate
    surplus_nano: int
    """Total savings from trade over the window."""
    first_surplus_nano: int
    """The first period's part; negative when storage moves the gain to later periods."""


class RepairError(GridpactError):
    """No exactly feasible plan was found near the solver's plan."""


def propose(
    terms: MicrogridTerms, bids: Sequence[MicrogridBid], weights: Sequence[int]
) -> Proposal:
    """Solve a window with and without trade, and prove the result in integers.

    Raises:
        InputError: the terms or bids are invalid; all problems are listed.
        SolveError: no solver reaches the tolerances.
        RepairError: the solver's plan cannot be rounded to a feasible plan in whole Wh.
    """
    window = window_of(terms, bids)
    programme = programme_in(window)
    together = _to_integer_solution(window, solve_together(programme))
    alone = _to_integer_solution(without_trade(window), solve_alone(programme))
    return read_proposal(window, certificate_of(window, together, alone, weights))


def add_later_plans(
    terms: MicrogridTerms, bids: Sequence[MicrogridBid], solved: Proposal
) -> Proposal:
    """Return a proposal whose certificate also proves the value of stored energy.

    Raises:
        SolveError, RepairError: as `propose`.
    """
    later = LaterPlans(terms, bids, solved.certificate)
    if later.window is None:
        return solved
    solution = _to_integer_solution(later.window, solve_alone(programme_in(later.window)))
    return replace(solved, certificate=later.certify(solution))


def read_proposal(window: Window, certificate: Certificate) -> Proposal:
    """Return a valid certificate with the surplus that it proves."""
    surplus = sum(certificate.alone_cost_nano) - sum(certificate.cost_nano)
    if surplus <= 0:
        return Proposal(certificate, 0, 0)
    together, alone = cast("tuple[Solution, Solution]", solutions_of(window, certificate))
    first = account_of(window, together).first_costs
    first_alone = account_of(without_trade(window), alone).first_costs
    return Proposal(certificate, surplus, (sum(first_alone) - sum(first)) // PICO_PER_NANO)


def plan_alone(terms: MicrogridTerms, bids: Sequence[MicrogridBid]) -> list[Agreement]:
    """Plan the first period of each microgrid without trade.

    Raises:
        InputError, SolveError, RepairError: as `propose`.
    """
    window = without_trade(window_of(terms, bids))
    plan = _to_integer_solution(window, solve_alone(programme_in(window))).plan[:, :, 0].tolist()
    return [
        Agreement(
            transfer_nano=0,
            green_wh=plan[Column.GREEN_DEMANDED][i] + plan[Column.GREEN_OTHER][i],
            charge_wh=plan[Column.CHARGE][i],
            discharge_wh=plan[Column.DISCHARGE][i],
            turbine_wh=plan[Column.TURBINE][i],
            sales=[],
            purchases=[],
            escrow_nano=0,
        )
        for i in range(len(bids))
    ]


def _to_integer_solution(window: Window, solved: Solved) -> Solution:
    plan = np.moveaxis(solved.plan_kwh, -1, 0) * WH_PER_KWH
    # A plan on the ledger has one column for all steps of green demand, so add them up.
    plan[Column.GREEN_DEMANDED] += plan[len(Column) :].sum(axis=0)
    plan = plan[: len(Column)]
    plan[Column.CONTENT] *= UWH_PER_KWH / WH_PER_KWH
    repaired = repair(window, _round_array(plan, "plan"))
    if repaired is None:
        raise RepairError(
            "the solver's plan cannot be rounded to whole Wh, so no trades take place"
        )
    duals = np.moveaxis(solved.duals, -1, 0) * PICO_PER_WH
    balance = solved.balance_duals * PICO_PER_WH
    return Solution(repaired, _round_array(duals, "duals"), _round_array(balance, "balance_duals"))


def _round_array(values: FloatArray, name: str) -> IntArray:
    return round_half_even(values, name=name, low=-LARGEST, high=LARGEST)
