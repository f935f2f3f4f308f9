"""The operator's duty in the block market: propose the best blocks after a day's gate closure."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import cast

from gridpact.core.model import Phase, SlotState
from gridpact.ledger.kernel import owner_of
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.timetable import list_plans
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.blocks.book import book_from
from gridpact.markets.blocks.terms import PlacedOrders, ProposalBody, best_key
from gridpact.markets.requests.suggested_price import band_of
from gridpact.operations.duty import Context, Job, Request


def propose_blocks(context: Context) -> Iterator[Job]:
    """Solve each closed day that has block orders and no proposal yet.

    Without a proposal, the day clears its single-slot quotes and rejects all blocks.
    """
    view, market = context.view, context.market.market
    for plan in list_plans(view, context.market):
        starts = plan.list_waiting(Phase.CLEARED)
        if not starts or view.value(best_key(market, starts[0])) is not None:
            continue
        placed = {}
        for member in map(owner_of, view.keys("account/")):
            for index, start_s in enumerate(starts):
                orders = view.get(position_key("placed", member, market, start_s), PlacedOrders)
                if orders is not None:
                    placed[member, index] = orders
        if any(orders.blocks for orders in placed.values()):
            slots = [cast("SlotState", view.value(slot_key(market, at_s))) for at_s in starts]
            bands = [band_of(slot.tariff) for slot in slots]
            what = f"select the blocks of {plan.day.day}"
            yield Job(what, partial(_solve, market, starts[0], placed, bands, what))


def _solve(
    market: str,
    start_s: int,
    placed: Mapping[tuple[str, int], PlacedOrders],
    bands: Sequence[range],
    what: str,
) -> Iterator[Request]:
    # Imported here, so that listing the overdue work does not load the solver.
    from gridpact.markets.blocks.solver.branch_and_bound import choose_blocks

    choice = choose_blocks(book_from(placed, bands).day)
    yield Request(Kind.BLOCK_PROPOSAL, ProposalBody(market, start_s, choice.accepted), what=what)
