"""The operator's duty in the microgrid market: propose a clearing after each gate closure."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from datetime import datetime
from functools import partial
from typing import cast

from gridpact.core.model import MicrogridBid, MicrogridTerms, Phase, SlotBid, SlotState
from gridpact.core.model.microgrids import SlotSteps
from gridpact.core.text.times import zone_of
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.rules.timetable import DayPlan
from gridpact.ledger.rules.transactions import Kind, ProposeClearing
from gridpact.markets.microgrid.bargaining import clearing_key, tariffs_of_window, terms_of_window
from gridpact.markets.microgrid.demand_steps import with_steps
from gridpact.markets.microgrid.rules import BargainRules
from gridpact.operations.duty import Context, Job, Overdue, Request, Step


def propose_clearings(context: Context) -> Iterator[Step]:
    """Solve each closed slot that has bids and no clearing yet.

    Without a clearing, the deposits are released and the slot's energy is shared by meter.
    """
    view, market = context.view, context.market
    plans, rules = context.list_plans(), cast("BargainRules", market.rules)
    for plan in plans:
        for start_s in plan.list_waiting(Phase.CLEARED):
            is_solved = view.value(clearing_key(market.market, start_s)) is not None
            if is_solved or context.now_s >= plan.compute_lapse_s(start_s):
                continue
            if bids := _read_bids(context, start_s):
                terms = terms_of_window(rules, tariffs_of_window(view, market, start_s))
                what = f"solve the slot of {_format_start(context, start_s)}"
                body = ProposeClearing(market.market, start_s, [])
                compute = partial(_solve, body, rules, terms, bids, what, context.on_solved)
                yield Job(what, compute, plan.compute_gate_s(start_s))
    if not context.party:
        yield from _report_unsolved(context, plans)


def _read_bids(context: Context, start_s: int) -> dict[str, MicrogridBid]:
    view, market = context.view, context.market.market
    bids = {}
    for member in sorted(map(owner_of, view.keys("account/"))):
        if stored := view.get(position_key("bids", member, market, start_s), SlotBid):
            steps = view.get(position_key("steps", member, market, start_s), SlotSteps)
            bids[member] = with_steps(stored.bid, steps.lower_steps if steps else [])
    return bids


def _solve(
    body: ProposeClearing,
    rules: BargainRules,
    terms: MicrogridTerms,
    bids: Mapping[str, MicrogridBid],
    what: str,
    on_solved: Callable[[object], None],
) -> Iterator[Request]:
    # Imported here, so that listing the overdue work does not load the solver.
    from gridpact.markets.microgrid.solver.clearing import solve_clearing

    solved, left_out = solve_clearing(rules, terms, bids)
    on_solved(solved)
    body = ProposeClearing(body.market, body.slot_start_s, left_out)
    yield Request(Kind.CLEARING, body, solved.certificate, what)


def _report_unsolved(context: Context, plans: Sequence[DayPlan]) -> Iterator[Overdue]:
    """Report the latest cleared slot with bids if it got no result, until a later slot has one."""
    view, market = context.view, context.market.market
    for plan in reversed(plans):
        for start_s in reversed(plan.starts[: plan.day.count(Phase.CLEARED)]):
            if not cast("SlotState", view.value(slot_key(market, start_s))).orders:
                continue
            bidders = _read_bids(context, start_s)
            keys = (position_key("agreements", member, market, start_s) for member in bidders)
            if all(view.value(key) is None for key in keys):
                slot = _format_start(context, start_s)
                what = f"check the solver: the slot of {slot} got no valid result in time"
                yield Overdue(what, plan.compute_gate_s(start_s), "operator")
            return


def _format_start(context: Context, start_s: int) -> str:
    terms = get_terms(context.view, context.market.market, start_s)
    zone = zone_of(terms.time_zone if terms else "UTC")
    return f"{datetime.fromtimestamp(start_s, zone):%Y-%m-%d %H:%M}"
