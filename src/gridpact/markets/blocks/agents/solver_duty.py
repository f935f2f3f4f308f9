"""The operator's duty in the block market: propose the best blocks after a day's gate closure."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import cast

from gridpact.core.model import Phase, SlotState, Verdict
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.timetable import DayPlan
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.blocks.book import book_from
from gridpact.markets.blocks.clearing import clear_day
from gridpact.markets.blocks.terms import BestProposal, PlacedOrders, ProposalBody, best_key
from gridpact.markets.requests.suggested_price import band_of
from gridpact.operations.duty import Context, Job, OverdueWork, Request, Step
from gridpact.operations.leaders import distrusts_results


def propose_blocks(context: Context) -> Iterator[Step]:
    """Solve each closed day that has block orders and no trusted proposal yet.

    Without a proposal, the day clears its single-slot quotes and rejects all blocks.
    """
    view, market = context.view, context.market.market
    plans = context.list_plans()
    for plan in plans:
        starts = plan.list_waiting(Phase.CLEARED)
        stored = view.get(best_key(market, starts[0]), BestProposal) if starts else None
        if not starts or (stored is not None and not distrusts_results(context)):
            continue
        placed = _read_orders(context, starts)
        # A simulation also reports the welfare of a day without blocks.
        if any(orders.blocks for orders in placed.values()) or context.plans:
            slots = [cast("SlotState", view.value(slot_key(market, at_s))) for at_s in starts]
            bands = [band_of(slot.tariff) for slot in slots]
            # The second job has one name for all stored proposals, so that none restarts it.
            verb = "select" if stored is None else "try to improve"
            what = f"{verb} the blocks of {plan.day.day}"
            compute = partial(_solve, context, starts[0], placed, bands, what, stored)
            yield Job(what, compute, plan.compute_gate_s(starts[0]) if stored is None else None)
    cleared = [plan for plan in plans if plan.day.count(Phase.CLEARED)]
    if cleared and not context.party:
        yield from _report_unsolved(context, cleared[-1])


def _read_orders(context: Context, starts: range) -> dict[tuple[str, int], PlacedOrders]:
    view, market = context.view, context.market.market
    return {
        (member, index): orders
        for member in map(owner_of, view.keys("account/"))
        for index, start_s in enumerate(starts)
        if (orders := view.get(position_key("placed", member, market, start_s), PlacedOrders))
    }


def _report_unsolved(context: Context, plan: DayPlan) -> Iterator[OverdueWork]:
    """Alert the operator if a day with block orders was cleared without a solver's proposal."""
    keys = [
        position_key("block-results", member, plan.market.market, plan.starts[index])
        for (member, index), orders in _read_orders(context, plan.starts).items()
        if orders.blocks
    ]
    if keys and all(context.view.value(key) is None for key in keys):
        what = f"check the solver: the blocks of {plan.day.day} got no valid result in time"
        yield OverdueWork(what, plan.compute_gate_s(plan.starts[0]), "operator")


def _solve(
    context: Context,
    start_s: int,
    placed: Mapping[tuple[str, int], PlacedOrders],
    bands: Sequence[range],
    what: str,
    stored: BestProposal | None,
) -> Iterator[Request]:
    # Imported here, so that listing the overdue work does not load the solver.
    from gridpact.markets.blocks.solver.branch_and_bound import choose_blocks

    book = book_from(placed, bands)
    choice = choose_blocks(book.day)
    context.on_solved((book, choice))
    if stored is not None:
        cleared = clear_day(book.day, choice.accepted)
        if isinstance(cleared, Verdict) or cleared.gain_nano <= stored.gain_nano:
            return
    # Only a real market's ledger distinguishes the rejection of all blocks from a missing result.
    if choice.accepted or not context.plans:
        body = ProposalBody(context.market.market, start_s, choice.accepted)
        yield Request(Kind.BLOCK_PROPOSAL, body, what=what)
