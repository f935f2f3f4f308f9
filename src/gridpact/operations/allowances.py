"""Allowances in a real market: the duty that advances their cycles, and members' orders."""

from collections.abc import Hashable, Iterator

from gridpact.core.model import Side
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.allowances.keys import PLAN, REGISTER, holding_key
from gridpact.ledger.allowances.plan import find_latest_cycle, find_step, get_plan
from gridpact.ledger.allowances.terms import SCHEME, AdvanceCycle
from gridpact.ledger.allowances.types import AllowanceHolding, CycleState
from gridpact.ledger.rules.transactions import Kind
from gridpact.operations.agents.instructions import Instructions
from gridpact.operations.duty import Context, Request, Step, Wake
from gridpact.operations.goods import WantedOrder, plan_orders, read_standing_orders

G_PER_KG = 1000


def convert_cents_per_kg(cents: float) -> int:
    """Convert a price in cents per kg to micro-units per allowance of a gram."""
    return round(cents * MICRO_PER_CENT / G_PER_KG)


def advance_cycles(context: Context) -> Iterator[Step]:
    """Take the next step of the community's scheme when it is due."""
    view = context.view
    if (next_step := find_step(view, context.market.market)) is None:
        return
    step, due_s = next_step
    if context.now_s < due_s:
        yield Wake(due_s)
    elif not view.pending(Kind.ADVANCE_CYCLE):
        stage = step, get_plan(view).counted_day, due_s
        yield Request(
            Kind.ADVANCE_CYCLE, AdvanceCycle(0), what=step.value, due_s=due_s or None, stage=stage
        )


def watch_allowances(context: Context) -> Hashable:
    """Return the state on which a member's orders for allowances depend; None without a scheme."""
    view = context.view
    return view.value(PLAN) and (view.value(holding_key(context.party, SCHEME)),)


def plan_allowance_orders(context: Context, instructions: Instructions) -> Iterator[Request]:
    """Bid for a shortfall or offer a surplus, as the member's instructions allow."""
    order = _choose_order(context, instructions) if instructions.trade else None
    # A member that has left still settles its last cycle, and so may trade for it.
    return plan_orders(context, REGISTER, {SCHEME: order} if order else {}, needs_membership=False)


def _choose_order(context: Context, instructions: Instructions) -> WantedOrder | None:
    view, member = context.view, context.party
    latest = find_latest_cycle(view)
    holding = view.get(holding_key(member, SCHEME), AllowanceHolding)
    # Before emissions are verified, a member could sell what it later has to buy back.
    if latest is None or holding is None or latest.cycle.state != CycleState.VERIFIED:
        return None
    surplus = holding.flows.held + holding.flows.surrendered - holding.duty.due
    terms = get_plan(view).find_terms(latest.cycle.first_day)
    if surplus < 0 and terms and instructions.buy_allowances_below is not None:
        # Paying more than the fine would be a loss.
        price_micro = min(convert_cents_per_kg(instructions.buy_allowances_below), terms.fine_micro)
        return WantedOrder(Side.BID, price_micro, -surplus)
    if surplus > 0 and instructions.sell_allowances_above is not None:
        standing = read_standing_orders(view, member, REGISTER).get(SCHEME)
        offered = standing.quantity if standing and standing.side == Side.OFFER else 0
        quantity = min(surplus, holding.flows.held) - (holding.locked - offered)
        price_micro = convert_cents_per_kg(instructions.sell_allowances_above)
        return WantedOrder(Side.OFFER, price_micro, quantity)
    return None
