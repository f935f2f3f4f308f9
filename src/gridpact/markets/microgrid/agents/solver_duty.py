"""The solver duty of the microgrid market: propose a clearing after each gate closure."""

from collections.abc import Iterator
from datetime import datetime
from typing import cast

from gridpact.core.model import Clearing, MicrogridBid, Phase, SlotBid, SlotState
from gridpact.core.model.microgrids import SlotSteps
from gridpact.core.text.times import zone_of
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.rules.timetable import DayPlan
from gridpact.ledger.rules.transactions import ProposeClearing
from gridpact.markets.microgrid.bargaining import CLEARING_KINDS, clearing_key, read_clearing_terms
from gridpact.markets.microgrid.carry import counts_stored_energy
from gridpact.markets.microgrid.demand_steps import with_steps
from gridpact.markets.microgrid.rules import BargainRules
from gridpact.operations.duty import Context, Job, OverdueWork, Request, Step, Wake
from gridpact.operations.goods import read_rules_version
from gridpact.operations.leaders import compute_turn_s, distrusts_results
from gridpact.operations.view import LedgerView


def propose_clearings(context: Context) -> Iterator[Step]:
    """As the operator, solve each closed slot that has bids and no trusted clearing yet.

    Without a clearing, the deposits are released and the slot's energy is shared by meter.
    """
    for plan, start_s in _list_closed(context):
        is_solved = context.view.value(clearing_key(context.market.market, start_s)) is not None
        if is_solved and not distrusts_results(context):
            continue
        if job := plan_leader_job(context, start_s, plan.compute_gate_s(start_s)):
            yield job
    if not context.party:
        yield from _report_unsolved(context, "operator")


def propose_in_turn(context: Context) -> Iterator[Step]:
    """As a validator, solve each closed slot that the earlier leaders failed to solve in time.

    A rejected clearing leaves no trace in the state, so the next leader treats it as missing.
    """
    for plan, start_s in _list_closed(context):
        gate_s, party = plan.compute_gate_s(start_s), context.party
        turn_s = compute_turn_s(context.view, plan, start_s, party) if party else gate_s
        if turn_s is None:
            continue
        if context.now_s < turn_s:
            yield Wake(turn_s)
        elif job := plan_leader_job(context, start_s, gate_s):
            yield job
    if not context.party:
        yield from _report_unsolved(context, "validators")


def plan_leader_job(context: Context, start_s: int, due_s: int | None) -> Job | None:
    """Return a leader's job of solving a closed slot; None if a stored clearing has all bids."""
    stored = context.view.get(clearing_key(context.market.market, start_s), Clearing)
    if stored is None:
        return _plan_job(context, start_s, due_s)
    # A certificate does not prove that an exclusion was necessary, so each later leader tries to
    # do with fewer. That is no overdue work, because it may well be impossible.
    return _plan_job(context, start_s, None, len(stored.left_out)) if stored.left_out else None


def read_bids(view: LedgerView, market: str, start_s: int) -> dict[str, MicrogridBid]:
    """Return a slot's bids with their steps, sorted by owner."""
    bids = {}
    for member in sorted(map(owner_of, view.keys("account/"))):
        if stored := view.get(position_key("bids", member, market, start_s), SlotBid):
            steps = view.get(position_key("steps", member, market, start_s), SlotSteps)
            bids[member] = with_steps(stored.bid, steps.lower_steps if steps else [])
    return bids


def _list_closed(context: Context) -> Iterator[tuple[DayPlan, int]]:
    """Yield the starts of the slots that wait for their clearing and have not lapsed."""
    for plan in context.list_plans():
        for start_s in plan.list_waiting(Phase.CLEARED):
            if context.now_s < plan.compute_lapse_s(start_s):
                yield plan, start_s


def _plan_job(context: Context, start_s: int, due_s: int | None, excluded: int = 0) -> Job | None:
    """Return the job of solving a slot, or None if it has no bids.

    Args:
        excluded: the number of bids that the stored clearing leaves out, if there is one.
    """
    view, market, on_solved = context.view, context.market, context.on_solved
    bids = read_bids(view, market.market, start_s)
    if not bids:
        return None
    rules = cast("BargainRules", market.rules)
    terms = read_clearing_terms(view, view.genesis, market, start_s)
    has_later_plans = counts_stored_energy(view, read_rules_version(view), market, start_s)
    what = f"solve the slot of {_format_start(context, start_s)}"
    if excluded:
        what += f" with fewer exclusions than {excluded}"

    def solve() -> Iterator[Request]:
        # Imported here, so that listing the overdue work does not load the solver.
        from gridpact.markets.microgrid.solver.clearing import (
            solve_clearing,
            solve_storage_clearing,
        )

        clear = solve_storage_clearing if has_later_plans else solve_clearing
        solved, left_out = clear(rules, terms, bids)
        on_solved(solved)
        if not excluded or len(left_out) < excluded:
            body = ProposeClearing(market.market, start_s, left_out)
            yield Request(CLEARING_KINDS[type(solved.certificate)], body, solved.certificate, what)

    return Job(what, solve, due_s)


def _report_unsolved(context: Context, responsible: str) -> Iterator[OverdueWork]:
    """Report the latest cleared slot that had bids as overdue, if it produced no agreements."""
    view, market = context.view, context.market.market
    for plan in reversed(context.list_plans()):
        for start_s in reversed(plan.starts[: plan.day.count(Phase.CLEARED)]):
            if not cast("SlotState", view.value(slot_key(market, start_s))).orders:
                continue
            bidders = read_bids(view, market, start_s)
            keys = (position_key("agreements", member, market, start_s) for member in bidders)
            if all(view.value(key) is None for key in keys):
                slot = _format_start(context, start_s)
                what = f"check the solver: the slot of {slot} got no valid result in time"
                yield OverdueWork(what, plan.compute_gate_s(start_s), responsible)
            return


def _format_start(context: Context, start_s: int) -> str:
    terms = get_terms(context.view, context.market.market, start_s)
    zone = zone_of(terms.time_zone if terms else "UTC")
    return f"{datetime.fromtimestamp(start_s, zone):%Y-%m-%d %H:%M}"
