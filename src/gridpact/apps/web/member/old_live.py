"""A member's day in a live market: energy, money, orders, and its own limits."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any

import msgspec
from litestar import Request, Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import URLEncodedBody
from litestar.response import Redirect

from gridpact.apps.web.accounts import Role
from gridpact.apps.web.day_chart import DayCurve, day_chart
from gridpact.apps.web.layout import field, form, page
from gridpact.apps.web.market.old_day_chart import curve_by_clock
from gridpact.apps.web.market.old_live import cents_text, clock
from gridpact.apps.web.request_context import RequestContext, get_context, only
from gridpact.apps.web.site import Part
from gridpact.core.errors import InputError
from gridpact.core.model import Settlement, Side
from gridpact.core.text.formatting import MICRO_PER_CENT
from gridpact.core.text.markup import Html, joined, tag
from gridpact.operations.agents.quoting import StandingLimits

if TYPE_CHECKING:
    from gridpact.apps.web.data.simulation import SimulationSource
    from gridpact.apps.web.words import Words
    from gridpact.simulation.live import MemberDay, MemberOrder

ORDERS_SHOWN = 8
Cents = Annotated[str, msgspec.Meta(max_length=12)]
"""Price in cents per kWh as entered; empty for no limit."""


class Limits(msgspec.Struct, forbid_unknown_fields=True):
    """Form with a member's price limits."""

    sell_above: Cents = ""
    buy_below: Cents = ""


def member_pages(source: SimulationSource) -> Part:
    """Create the member pages."""

    # A rejected form is shown at /me/limits, and the page refreshes itself from that URL.
    @get(["/me", "/me/limits"], guards=[only(Role.MEMBER)])
    async def show_member(request: Request[Any, Any, Any]) -> Response[Any]:
        """Show a member's own day."""
        return _render_page(source, get_context(request))

    @post("/me/limits", guards=[only(Role.MEMBER)])
    async def set_limits(
        request: Request[Any, Any, Any], data: URLEncodedBody[Limits]
    ) -> Response[Any]:
        """Set a member's price limits. If both are empty, the household's agent decides again."""
        if not source.market.takes_limits:
            raise NotFoundException
        context = get_context(request)
        name, words = _own_name(context), context.words
        try:
            prices = [_parse_price(text) for text in (data.sell_above, data.buy_below)]
        except (ValueError, OverflowError):  # the latter for "inf"
            return _render_page(source, context, data, words("limits.no_number"))
        limits = StandingLimits(*prices) if any(limit is not None for limit in prices) else None
        try:
            source.market.set_limits(name, limits)
        except InputError:
            allowed = (cents_text(words, price) for price in source.market.price_range)
            return _render_page(source, context, data, words("limits.range", *allowed))
        return Redirect("/me#today", status_code=303)

    return Part([show_member, set_limits])


def _own_name(context: RequestContext) -> str:
    return context.account.member if context.account else ""


def _parse_price(text: str) -> int | None:
    """Parse a price in cents per kWh; raise ValueError or OverflowError if it is invalid."""
    text = text.strip().replace(",", ".")
    return round(float(text) * MICRO_PER_CENT) if text else None


def _render_page(
    source: SimulationSource,
    context: RequestContext,
    refused: Limits | None = None,
    problem: str = "",
) -> Response[Any]:
    """Render the member page, with the rejected input and the reason if there are any."""
    name, words = _own_name(context), context.words
    day = source.market.member(name)
    return page(
        context,
        name,
        _render_today(source, words, day),
        _render_limits(source, words, refused or _format_limits(words, day), problem)
        if source.market.takes_limits
        else Html(),
        tag("p", tag("a", words("device.title"), href="/me/device")),
        status=422 if problem else 200,
    )


def _render_today(source: SimulationSource, words: Words, day: MemberDay) -> Html:
    """Render the day so far; the page's script keeps it up to date."""
    gained = words.translator.format_money(day.money.gained_nano, "EUR")
    pays = day.money.total_nano <= 0
    money = [
        words.translator.format_money(-amount_nano if pays else amount_nano, "EUR")
        for amount_nano in (day.money.total_nano, day.money.outside_nano)
    ]
    return tag(
        "section",
        clock(source, words, source.market.now()),
        tag("p", words("member.gained", gained), class_="gain"),
        tag("p", words("home.pays" if pays else "home.gets", *money)),
        day_chart(words, _build_curve(source, day)),
        _render_orders(source, words, day),
        id="today",
        data_live=True,
    )


def _build_curve(source: SimulationSource, day: MemberDay) -> DayCurve:
    slots = (
        (slot.start_s, (slot.taken_wh, slot.bought_wh, slot.given_wh, slot.sold_wh))
        for slot in day.slots
    )
    return curve_by_clock(source.zone, source.scenario.slot_length_s, slots)


def _render_orders(source: SimulationSource, words: Words, day: MemberDay) -> Html:
    """List the last orders, the latest first."""
    if not day.orders:
        return Html()
    last = day.orders[: -ORDERS_SHOWN - 1 : -1]
    return joined(
        tag("h2", words("home.orders")),
        tag("ul", *(_render_order(source, words, slot) for slot in last)),
    )


def _render_order(source: SimulationSource, words: Words, order: MemberOrder) -> Html:
    """Render a sentence about an order and its traded quantity."""
    key = "home.sells" if order.side == Side.OFFER else "home.buys"
    energies = (words.writing.energy(wh) for wh in (order.traded_wh, order.energy_wh))
    price = cents_text(words, order.price_micro_per_kwh)
    return tag("li", words(key, source.clock_text(order.start_s), *energies, price))


def _format_limits(words: Words, day: MemberDay) -> Limits:
    """Format the active price limits as form values."""
    if day.limits is None:
        return Limits()
    prices = day.limits.sell_above_micro_per_kwh, day.limits.buy_below_micro_per_kwh
    return Limits(*("" if price is None else cents_text(words, price) for price in prices))


def _render_limits(source: SimulationSource, words: Words, limits: Limits, problem: str) -> Html:
    """Render the form for the member's price limits."""
    shares = source.scenario.settlement is Settlement.METERED
    lowest, highest = (cents_text(words, price) for price in source.market.price_range)
    fields = (
        field(words(f"limits.{name}"), name, inputmode="decimal", value=text)
        for name, text in msgspec.structs.asdict(limits).items()
    )
    return tag(
        "section",
        tag("h2", words("limits.title")),
        tag("p", problem, class_="problem", role="alert") if problem else Html(),
        tag("p", words("limits.explained", lowest, highest)),
        tag("p", words("limits.shared")) if shares else Html(),
        # The anchor scrolls the response to the form, so that an error is visible.
        form("/me/limits#limits", words("limits.save"), *fields),
        id="limits",
    )
