"""A member's price limits and quotes, in a real market and in a simulated one."""

from __future__ import annotations

from decimal import Decimal
from typing import NamedTuple

from gridpact.apps.web.forms import Form
from gridpact.apps.web.member.agent import change_instructions, format_input, read_agent
from gridpact.apps.web.request_context import RequestContext, WebRequest, get_context
from gridpact.community.views.energy.coverage import forecast_coverage
from gridpact.community.views.energy.types import Totals
from gridpact.core.model import FeePayer, Phase, Settlement, Side, SlotState
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.rules.timetable import list_plans
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.operations.agents.instructions import PriceLimits, convert_cents
from gridpact.operations.agents.quoting import StandingLimits
from gridpact.operations.agents.scarcity import BALANCED, quote_by_scarcity

FIELDS = ("buy_below", "sell_above")
QUOTES = ("buy_quote", "sell_quote")
DIGITS = 2


class Limits(NamedTuple):
    """A member's limits and the range of possible prices, all in micro-currency per kWh."""

    prices: dict[str, int | None]
    """The limits, and in a real order book the quotes, by form field name; None if not set."""
    lowest: int
    highest: int
    obstacle: Message | None = None
    """The reason why the web app cannot change the limits; None if it can."""
    is_paused: bool = False
    """Whether other instructions keep the agent from buying or selling."""
    shares_rest: bool = True
    """Whether energy that found no trade is still shared among members."""


class Gauge(NamedTuple):
    """A price limit and the mean traded price, as positions in the price range, in percent."""

    limit: float | None
    price: float | None
    price_micro_per_kwh: int | None


def read_limits(context: RequestContext) -> Limits | None:
    """Return the signed-in member's limits; None if the member names no prices."""
    if (simulation := context.folder.simulation) is not None:
        market = simulation.market
        if not market.takes_limits:
            return None
        own = market.member(context.member).limits or StandingLimits(None, None)
        prices = own.buy_below_micro_per_kwh, own.sell_above_micro_per_kwh
        shares_rest = simulation.scenario.settlement is Settlement.METERED
        by_field = dict(zip(FIELDS, prices, strict=True))
        return Limits(by_field, *market.price_range, shares_rest=shares_rest)
    agent = read_agent(context)
    if agent is None or not isinstance(given := agent.instructions, PriceLimits):
        return None
    cents = {name: getattr(given, name) for name in (*FIELDS, *QUOTES) if hasattr(given, name)}
    return Limits(
        {name: None if value is None else convert_cents(value) for name, value in cents.items()},
        *_read_price_range(context),
        agent.obstacle,
        is_paused=not (given.trade and given.buy and given.sell),
    )


def _read_price_range(context: RequestContext) -> tuple[int, int]:
    """Return the lowest and highest price of the standing tariff and of the open slots."""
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
            tariffs.append(terms.build_tariff(terms.first_day))
    payer = getattr(market.rules, "fee_payer", FeePayer.BUYER)
    lows, highs = zip(*(price_limits(payer, tariff) for tariff in tariffs), strict=True)
    return max(0, min(lows)), max(highs)


def read_default_quotes(context: RequestContext) -> dict[str, list[int]] | None:
    """Return the default quotes of the coming slots by form field name, at the standing tariff.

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
        known = forecast_coverage(view, view.store, now_s).values()
    band = price_limits(book_rules(market).fee_payer, terms.build_tariff(terms.first_day))
    return {
        name: [quote_by_scarcity(side, band, coverage) for coverage in (BALANCED, *known)]
        for name, side in zip(QUOTES, (Side.BID, Side.OFFER), strict=True)
        if known
    }


def build_form(context: RequestContext, limits: Limits) -> Form:
    """Return the form with the stored limits."""
    prices = {name: price for name, price in limits.prices.items() if price is not None}
    cents = {name: Decimal(price) / MICRO_PER_CENT for name, price in prices.items()}
    return Form({name: format_input(context.translator, value) for name, value in cents.items()})


def save_limits(request: WebRequest, limits: Limits, form: Form) -> None:
    """Store the limits of a submitted form, or record its errors."""
    context = get_context(request)
    if limits.obstacle is not None:
        form.problems.append(limits.obstacle)
        return
    shown, prices = build_form(context, limits).values, dict(limits.prices)
    for name in limits.prices:
        # A stored limit stays valid even if the tariff has moved away from it.
        if form.values.get(name, "") != shown.get(name, ""):
            prices[name] = _read_price(form, name, limits)
    for quote_name, limit_name, tighter in zip(QUOTES, FIELDS, (min, max), strict=True):
        quote, limit = prices.get(quote_name), prices[limit_name]
        if quote is None or limit is None or quote == limits.prices[quote_name]:
            continue  # A new limit overrules a stored quote.
        if tighter(quote, limit) != quote:
            form.reject(quote_name, Message("Your limit excludes this price. Change one of them."))
    if not form.is_valid:
        return
    if (simulation := context.folder.simulation) is None:
        cents = {name: price and price / MICRO_PER_CENT for name, price in prices.items()}
        change_instructions(request, cents, form)
        return
    own = StandingLimits(prices["sell_above"], prices["buy_below"])
    simulation.market.set_limits(context.member, None if own == StandingLimits(None, None) else own)


def _read_price(form: Form, name: str, limits: Limits) -> int | None:
    if (cents := form.read_decimal(name, DIGITS)) is None:
        return None
    price = int(cents * MICRO_PER_CENT)
    if not limits.lowest <= price <= limits.highest:
        message = Message(
            "Enter a price from {lowest} to {highest}. Outside this range, the grid is better for "
            "one of the two sides.",
            lowest=Decimal(limits.lowest) / MICRO_PER_CENT,
            highest=Decimal(limits.highest) / MICRO_PER_CENT,
        )
        form.reject(name, message)
    return price


def build_gauges(limits: Limits, totals: Totals) -> dict[str, Gauge]:
    """Return the buying and the selling gauge, each with the member's limit and mean price."""

    def locate(price: int | None) -> float | None:
        if price is None:
            return None
        share = (price - limits.lowest) / max(1, limits.highest - limits.lowest)
        return round(100 * min(max(share, 0), 1), 1)

    amounts = (totals.paid_nano, totals.bought_wh), (totals.earned_nano, totals.sold_wh)
    prices = (nano // energy_wh if energy_wh else None for nano, energy_wh in amounts)
    return {
        name: Gauge(locate(limits.prices[name]), locate(price), price)
        for name, price in zip(FIELDS, prices, strict=True)
    }
