"""The agent of a real member in the bilateral market.

Before a day begins, it offers part of the forecast surplus and accepts other members' offers for
part of the forecast demand. Every offer covers a whole day, so its key is known without a search.
"""

from collections.abc import Hashable, Iterator
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name
from gridpact.core.model import Phase, Role, Side
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.keys import metering_key, position_key
from gridpact.ledger.rules.timetable import DayPlan, Schedule, schedule_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.bilateral.acceptance import (
    Acceptance,
    AcceptedOffer,
    AcceptedOffers,
    BindingOffers,
    OfferedEnergy,
)
from gridpact.markets.bilateral.agents.pricing import (
    AGENT_CONTRACT_PERCENT,
    Candidate,
    choose_offer,
    draw_offer_lot,
    intersect_bands,
    quote_day,
    seeks_offer,
)
from gridpact.markets.bilateral.contracts import NO_DEALS
from gridpact.markets.bilateral.limits import read_contract_range
from gridpact.markets.bilateral.offers import (
    ACCEPTANCES,
    BINDING_OFFERS,
    ContractOffer,
    list_open_offers,
)
from gridpact.markets.bilateral.rules import price_band
from gridpact.markets.bilateral.terms import ContractBody, Deal, SlotDeals
from gridpact.operations.agents.contract import AgentContext, MarketAgent, list_coming_plans
from gridpact.operations.agents.instructions import Cents, PriceLimits, convert_cents
from gridpact.operations.agents.limits import cap_wh
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.operations.duty import Context, OverdueWork, Request, Step, Wake
from gridpact.operations.view import LedgerView

REVIEWS = 12
"""Number of equal intervals before a day's first gate; a buyer reads the offers between them."""


class ContractInstructions(PriceLimits, frozen=True, kw_only=True):
    """A member's standing instructions for bilateral contracts."""

    contract_percent: Annotated[int, Meta(ge=0, le=100)] = AGENT_CONTRACT_PERCENT
    """Share of the forecast to contract. A shortfall costs damages; with 0, all is shared."""
    asking_price: Cents | None = None
    """Price of your offers in cents per kWh, but at least `sell_above`; by default, the middle of
    the price range."""
    sell_to: tuple[Name, ...] = ()
    """Ids of the only members who may accept your offers; by default, all may."""
    buy_from: tuple[Name, ...] = ()
    """Ids of the only members whose offers you accept; by default, all."""
    prefer: tuple[Name, ...] = ()
    """Ids of members whose offers you accept first, in this order, even if others are cheaper."""


_Context = AgentContext[ContractInstructions]


def plan_contracts(context: _Context) -> Iterator[Step]:
    """Offer and accept contracts for each day whose first gate is still open."""
    for plan in list_coming_plans(context.view, context.market, context.now_s):
        first = context.slots.get(plan.day.start_s)
        if first is None or first.phase is not Phase.OPEN:
            continue
        opened_s, gate_s = plan.day.get_moved_s(Phase.OPEN), plan.compute_gate_s(plan.day.start_s)
        yield from _report_unknown_members(context, opened_s)
        yield from _offer(context, plan)
        # Sellers on other computers get the first part of the time to publish their offers.
        review_s = max(1, (gate_s - opened_s) // REVIEWS)
        reviews = (context.now_s - opened_s) // review_s
        if reviews > 0:
            yield from _accept(context, plan)
        if reviews + 1 < REVIEWS:
            yield Wake(opened_s + (reviews + 1) * review_s)


def _report_unknown_members(context: _Context, since_s: int) -> Iterator[OverdueWork]:
    instructions = context.instructions
    for name in sorted({*instructions.sell_to, *instructions.buy_from, *instructions.prefer}):
        if not _is_member(context.view, name):
            what = f"find the member {name}, whom the instructions of {context.member} name"
            yield OverdueWork(what, since_s, context.member)


def _is_member(view: LedgerView, name: str) -> bool:
    party = view.party(name)
    return party is not None and bool(party.roles & Role.MEMBER)


def _offer(context: _Context, plan: DayPlan) -> Iterator[Request]:
    """Publish the day's offer, unless the member has made one."""
    instructions, market, first_s = context.instructions, context.market.market, plan.day.start_s
    lowest = StandingLimits.from_instructions(instructions).sell_above_micro_per_kwh
    key = position_key(BINDING_OFFERS, context.member, market, first_s)
    if lowest is None or context.view.get(key, BindingOffers):
        return
    asking = instructions.asking_price
    quote = quote_day(
        _list_uncontracted_wh(context, plan, Side.OFFER),
        _find_common_band(context, plan),
        _list_own_bands(context, plan),
        lowest,
        None if asking is None else convert_cents(asking),
    )
    if quote is None:
        return
    price, energy_wh = quote
    body = ContractOffer(market, first_s, len(energy_wh), Side.OFFER, price, sum(energy_wh))
    offered = OfferedEnergy(energy_wh, list(instructions.sell_to))
    yield Request(Kind.BINDING_OFFER, body, offered, f"offer a contract for {plan.day.day}")


def _accept(context: _Context, plan: DayPlan) -> Iterator[Request]:
    """Accept the best offer not yet tried. One at a time, so that the demand is never exceeded."""
    accepted = _list_accepted(context.view, context.member, context.market.market, plan.day.start_s)
    if _is_pending(context.view.phase, accepted):
        return
    tried = {(offer.seller, offer.offer_nonce) for offer in accepted}
    offers = [c for c in _list_candidates(context, plan) if (c.seller, c.nonce) not in tried]
    bought = (deal for s in plan.starts for deal in _list_deals(context, s, Side.BID))
    if not offers or not seeks_offer(len(accepted), len({deal.contract for deal in bought})):
        return
    wanted_wh = _list_uncontracted_wh(context, plan, Side.BID)
    if choice := choose_offer(offers, wanted_wh, _list_own_bands(context, plan)):
        offer, energy_wh = choice
        yield Request(
            Kind.ACCEPT_OFFER,
            ContractBody(context.market.market, plan.day.start_s, 0),
            Acceptance(offer.seller, offer.nonce, offer.price_micro_per_kwh, energy_wh),
            f"accept an offer for {plan.day.day}",
        )


def _list_candidates(context: _Context, plan: DayPlan) -> Iterator[Candidate]:
    instructions, view, member = context.instructions, context.view, context.member
    highest = StandingLimits.from_instructions(instructions).buy_below_micro_per_kwh
    if highest is None:
        return
    order, band = instructions.prefer, _find_common_band(context, plan)
    # Only metered members can sell. They have an index, while `holders` searches the whole state.
    sellers = instructions.buy_from or [
        name for name in view.list_names(metering_key("")) if _is_member(view, name)
    ]
    for seller in set(sellers) - {member}:
        for offer in list_open_offers(view, seller, context.market.market, plan.day.start_s):
            price = offer.price_micro_per_kwh
            if offer.side == Side.OFFER and price <= highest and price in band:
                preference = order.index(seller) if seller in order else len(order)
                lot = draw_offer_lot(plan.day.day, member, seller)
                yield Candidate(preference, price, lot, seller, offer.nonce)


def _find_common_band(context: _Context, plan: DayPlan) -> range:
    tariffs = {context.slots[start_s].tariff for start_s in plan.starts}
    return intersect_bands([price_band(tariff) for tariff in tariffs])


def _list_own_bands(context: _Context, plan: DayPlan) -> list[range]:
    """Return each slot's band at the prices of the member's own supplier."""
    return [price_band(context.get_own_tariff(start_s)) for start_s in plan.starts]


def _list_uncontracted_wh(context: _Context, plan: DayPlan, side: Side) -> list[int]:
    """Return the energy of each slot that the member still wants to contract on one side."""
    sign, percent = 1 if side == Side.OFFER else -1, context.instructions.contract_percent
    power = read_contract_range(context.view, context.view.genesis, context.member, side)
    uncontracted_wh = []
    for start_s, net_wh in context.forecast_net_wh(plan.starts).items():
        if sign * net_wh <= 0:
            uncontracted_wh.append(0)
            continue
        contracted_wh = sum(deal.energy_wh for deal in _list_deals(context, start_s, side))
        # The last slot of a day on which the clocks change may have another length.
        length_s = end_of_slot_s(context.view, context.market, start_s) - start_s
        wanted_wh = cap_wh(context, start_s, side, sign * net_wh * percent // 100)
        total_wh = power.fit_wh(wanted_wh, length_s)
        uncontracted_wh.append(max(0, total_wh - contracted_wh))
    return uncontracted_wh


def _list_deals(context: _Context, start_s: int, side: Side) -> list[Deal]:
    key = position_key("deals", context.member, context.market.market, start_s)
    deals = (context.view.get(key, SlotDeals) or NO_DEALS).deals
    return [deal for deal in deals if deal.side == side]


def _list_accepted(view: LedgerView, member: str, market: str, day_s: int) -> list[AcceptedOffer]:
    key = position_key(ACCEPTANCES, member, market, day_s)
    stored = view.get(key, AcceptedOffers)
    return stored.offers if stored else []


def _is_pending(phase: int, accepted: list[AcceptedOffer]) -> bool:
    return any(offer.phase == phase for offer in accepted)


def watch_acceptances(context: Context) -> Hashable:
    """Return a value that changes when the result of the member's acceptance is known."""
    view, market, member, *_ = context
    schedule = view.get(schedule_key(market.market), Schedule)
    phase = view.phase
    # A day's acceptances are deleted at its first gate.
    days = [day for day in schedule.days if day.end_s > context.now_s] if schedule else []
    by_day = (_list_accepted(view, member, market.market, day.start_s) for day in days)
    return tuple((len(offers), _is_pending(phase, offers)) for offers in by_day if offers)


AGENT = MarketAgent(ContractInstructions, plan_contracts, polls=True, watch=watch_acceptances)
