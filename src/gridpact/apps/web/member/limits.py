"""A member's price limits and quotes, in a real market and in a simulated one."""

from datetime import datetime
from decimal import Decimal
from typing import NamedTuple

from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import find_person, list_sides
from gridpact.apps.web.member.agent import Agent, change_instructions, format_input, read_agent
from gridpact.apps.web.member.prices import Charges, read_charges, read_slot_charges
from gridpact.community.member_types import Person
from gridpact.community.views.energy.coverage import forecast_coverage
from gridpact.core.model import FeePayer, Phase, Settlement, Side, SlotState
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.own_prices import get_own_tariff
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.rules.timetable import list_plans
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.instructions import PriceLimits, convert_cents
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.operations.agents.scarcity import BALANCED, quote_by_scarcity

FIELDS = ("buy_below", "sell_above")
QUOTES = ("buy_quote", "sell_quote")
DIGITS = 2
STORED_DIGITS = 4
_SIDES = dict(zip((*FIELDS, *QUOTES), (Side.BID, Side.OFFER) * 2, strict=True))


class Limits(NamedTuple):
    """A member's limits and the range of prices, in micro-currency per kWh without charges.

    The form shows prices with all charges, in fields such as `full_buy_below`. A request can also
    name the instruction's own key, such as `buy_below`, with a price without charges.
    """

    prices: dict[str, int | None]
    """The limits, and in a real order book the quotes, by instruction key; None if not set."""
    lowest: int
    highest: int
    charges: dict[str, Charges]
    """Today's charges on the price of each key."""
    sides: list[Side]
    """The sides on which the member has a meter."""
    obstacle: Message | None = None
    """The reason why the web app cannot change the limits; None if it can."""
    is_paused: bool = False
    """Whether other instructions keep the agent from buying or selling."""
    shares_rest: bool = True
    """Whether energy that found no trade is still shared among members."""

    def has_field(self, key: str) -> bool:
        """Return whether the form shows a key. Saving would reset a stored one that it hid."""
        return key in self.prices and (_SIDES[key] in self.sides or self.prices[key] is not None)

    def convert_to_full(self, key: str, price: int) -> Decimal:
        """Return a price as the form shows it: in cents, with all charges."""
        return round(Decimal(self.charges[key].add(price)) / MICRO_PER_CENT, DIGITS)


def read_limits(context: RequestContext) -> Limits | None:
    """Return the signed-in member's limits; None if the member names no prices."""
    if (simulation := context.folder.simulation) is None:
        agent = read_agent(context)
        return build_limits(context, find_person(context), agent) if agent else None
    market = simulation.market
    if not market.takes_limits:
        return None
    own = market.member(context.member).limits or StandingLimits(None, None)
    return Limits(
        {"buy_below": own.buy_below_micro_per_kwh, "sell_above": own.sell_above_micro_per_kwh},
        *market.price_range,
        _read_charges(context, context.member),
        list_sides(None),
        shares_rest=simulation.scenario.settlement is Settlement.METERED,
    )


def build_limits(context: RequestContext, person: Person | None, agent: Agent) -> Limits | None:
    """Return the limits of a member's agent in a real market; None if it names no prices."""
    if not isinstance(given := agent.instructions, PriceLimits):
        return None
    cents = {name: getattr(given, name) for name in _SIDES if hasattr(given, name)}
    return Limits(
        {name: None if value is None else convert_cents(value) for name, value in cents.items()},
        *_read_price_range(context),
        _read_charges(context, person.id if person else context.member),
        list_sides(person),
        agent.obstacle,
        is_paused=not (given.trade and given.buy and given.sell),
    )


def _read_charges(context: RequestContext, member: str) -> dict[str, Charges]:
    by_side = {side: read_charges(context, context.today, side, member) for side in Side}
    return {key: by_side[side] for key, side in _SIDES.items()}


def _read_price_range(context: RequestContext) -> tuple[int, int]:
    """Return the lowest and highest price of the terms and of the open slots."""
    now_s = int(context.now.timestamp())
    with context.folder.read_ledger() as view:
        market = view.genesis.markets[0]
        tariffs = [
            slot.tariff
            for plan in list_plans(view, market)
            for start_s in plan.list_waiting(Phase.CLOSED)
            if (slot := view.get(slot_key(market.market, start_s), SlotState))
        ]
        if terms := get_terms(view, market.market, now_s):
            tariffs += terms.list_tariffs()
    payer = getattr(market.rules, "fee_payer", FeePayer.BUYER)
    lows, highs = zip(*(price_limits(payer, tariff) for tariff in tariffs), strict=True)
    return max(0, min(lows)), max(highs)


def read_default_quotes(context: RequestContext) -> dict[str, list[int]] | None:
    """Return the default quotes of the coming slots by instruction key, with all charges.

    The result is empty if no sums are public, and None if quotes do not follow scarcity.
    """
    if context.folder.simulation is not None:
        return None
    now_s = int(context.now.timestamp())
    with context.folder.read_ledger() as view:
        market = view.genesis.markets[0]
        terms = get_terms(view, market.market, now_s)
        if terms is None or not terms.follows_scarcity:
            return None
        known = forecast_coverage(view, view.store, now_s)
        payer = book_rules(market).fee_payer
        bands = {}
        for start_s in known:
            day = datetime.fromtimestamp(start_s, context.now.tzinfo).date().isoformat()
            tariff = (get_terms(view, market.market, start_s) or terms).build_slot_tariff(
                day, start_s
            )
            own = get_own_tariff(view, market.market, context.member, start_s, tariff)
            bands[start_s] = price_limits(payer, tariff), price_limits(payer, own)
    quotes = {}
    for name, side in zip(QUOTES, (Side.BID, Side.OFFER), strict=True):
        charges = read_slot_charges(context, bands, side)
        quotes[name] = [
            charges[start_s].add(quote_by_scarcity(side, band, coverage, own_band))
            for start_s, (band, own_band) in bands.items()
            for coverage in (BALANCED, known[start_s])
        ]
    return quotes if known else {}


def build_limits_form(context: RequestContext, limits: Limits) -> Form:
    """Return the form with the stored limits."""
    return Form(
        {
            f"full_{key}": format_input(context.translator, limits.convert_to_full(key, price))
            for key, price in limits.prices.items()
            if price is not None
        }
    )


def save_limits(request: WebRequest, limits: Limits, form: Form) -> None:
    """Store the limits of a submitted form, or record its errors."""
    context = get_context(request)
    if limits.obstacle is not None:
        form.problems.append(limits.obstacle)
        return
    prices = read_prices(form, limits)
    if not form.is_valid:
        return
    if (simulation := context.folder.simulation) is None:
        change_instructions(request, convert_to_instructions(prices), form)
        return
    own = StandingLimits(prices["sell_above"], prices["buy_below"])
    simulation.market.set_limits(context.member, None if own == StandingLimits(None, None) else own)


def convert_to_instructions(prices: dict[str, int | None]) -> dict[str, float | None]:
    """Convert prices to cents per kWh, in which standing instructions state them."""
    return {key: price and price / MICRO_PER_CENT for key, price in prices.items()}


def read_prices(form: Form, limits: Limits) -> dict[str, int | None]:
    """Return the prices of a submitted form without charges, or record its errors."""
    prices = {key: _read_price(form, key, limits) for key in limits.prices}
    for quote_key, limit_key, tighter in zip(QUOTES, FIELDS, (min, max), strict=True):
        quote, limit = prices.get(quote_key), prices[limit_key]
        if quote is None or limit is None or quote == limits.prices[quote_key]:
            continue  # A new limit overrules a stored quote.
        if tighter(quote, limit) != quote:
            message = Message("Your price limit excludes this price. Change one of them.")
            form.reject(f"full_{quote_key}", message)
    # The page has no fields for prices without charges.
    form.problems += [form.errors.pop(key) for key in prices if key in form.errors]
    return prices


def _read_price(form: Form, key: str, limits: Limits) -> int | None:
    is_net = key in form.values
    name = key if is_net else f"full_{key}"

    def show(price: int) -> Decimal:
        return Decimal(price) / MICRO_PER_CENT if is_net else limits.convert_to_full(key, price)

    if (cents := form.read_decimal(name, STORED_DIGITS if is_net else DIGITS)) is None:
        return None
    # A stored limit stays valid even if the tariff has moved away from it.
    if (stored := limits.prices[key]) is not None and cents == show(stored):
        return stored
    if not show(limits.lowest) <= cents <= show(limits.highest):
        message = Message(
            "Enter a price from {lowest} to {highest}. Outside this range, the grid is better for "
            "one of the two sides.",
            lowest=show(limits.lowest),
            highest=show(limits.highest),
        )
        form.reject(name, message)
    price = int(cents * MICRO_PER_CENT)
    net = price if is_net else limits.charges[key].remove(price)
    return min(max(net, limits.lowest), limits.highest)  # The shown ends are rounded.
