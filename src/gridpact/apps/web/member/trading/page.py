"""The trading page, and the addresses to which its forms are sent."""

from datetime import date, datetime
from functools import partial
from typing import Any, Literal

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromQuery

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import (
    MEMBERS_ONLY,
    call_market,
    find_person,
    list_sides,
    require_person,
)
from gridpact.apps.web.member.agent import Agent, read_agent, submit_instructions
from gridpact.apps.web.member.energy import EnergyReader
from gridpact.apps.web.member.instruction_form import Group, build_form, list_groups, read_changes
from gridpact.apps.web.member.limits import (
    build_limits_form,
    read_default_quotes,
    read_limits,
    save_limits,
)
from gridpact.apps.web.member.periods import Period
from gridpact.apps.web.member.prices import read_slot_charges
from gridpact.apps.web.member.supplier_form import submit_supplier_form
from gridpact.apps.web.member.trading.day import read_trading_day
from gridpact.apps.web.member.trading.positions import Position, read_positions
from gridpact.apps.web.member.trading.standing import describe_own_standing
from gridpact.apps.web.member.trading.supplier import describe_supplier, find_supplier_terms
from gridpact.apps.web.member.trading.vote import describe_vote, save_vote
from gridpact.community.views.trading.standing import has_standings
from gridpact.core.model import Side
from gridpact.core.text.translation import Message
from gridpact.ledger.rules.device_limits import get_rating
from gridpact.operations.agents.contract import load_agent

PATH = "/me/trading"
_SIDES = {"buy": Side.BID, "sell": Side.OFFER}


@get(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def show_trading(
    request: WebRequest,
    day: FromQuery[date | None] = None,
    side: FromQuery[Literal["buy", "sell"] | None] = None,
) -> Response[Any]:
    """Show the member's trading; without a market, lead to the start page."""
    if not get_context(request).folder.has_market:
        return redirect(request, "/me")
    return _render_page(request, {}, day, side)


@get(["/me/limits", "/me/standing", "/me/vote"], guards=MEMBERS_ONLY)
async def open_section(request: WebRequest) -> Response[Any]:
    """Lead to the section of the trading page that the address names."""
    return redirect(request, _locate(request.url.path.rpartition("/")[2], request.url.query))


@get("/me/contracts", guards=MEMBERS_ONLY)
async def open_orders(request: WebRequest) -> Response[Any]:
    """Lead to the orders and trades. With supply contracts, this address has a page of its own."""
    return redirect(request, _locate("positions"))


@post(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def set_supplier_prices(request: WebRequest) -> Response[Any]:
    """Store the prices of the member's own supplier."""
    context = get_context(request)
    form = get_form(request)
    if (agent := read_agent(context)) is None or find_supplier_terms(context) is None:
        raise NotFoundException
    if agent.obstacle is not None:
        form.problems.append(agent.obstacle)
    elif response := submit_supplier_form(request, require_person(context), f"{PATH}#supplier"):
        return response
    return _render_page(request, {"supplier_form": form})


@post("/me/limits", guards=MEMBERS_ONLY)
async def set_limits(request: WebRequest) -> Response[Any]:
    """Set the member's price limits; an empty field removes its limit."""
    context, form = get_context(request), get_form(request)
    if (limits := await sync_to_thread(read_limits, context)) is None:
        raise NotFoundException
    await call_market(context.folder, save_limits, request, limits, form)
    if not form.is_valid:
        return await sync_to_thread(_render_page, request, {"limits_form": form})
    return redirect(request, _locate("limits"), Message("Your price limits are saved."))


@post("/me/contracts", guards=MEMBERS_ONLY, sync_to_thread=True)
def save_instructions(request: WebRequest) -> Response[Any]:
    """Store the member's standing instructions, except the price limits."""
    context, form = get_context(request), get_form(request)
    if (agent := read_agent(context)) is None:
        raise NotFoundException
    members = {person.id for person in context.community.read().members}
    groups = _list_groups(context, agent)
    read = partial(read_changes, form, agent.instructions, groups, context.translator, members)
    saved = submit_instructions(request, agent, form, read, PATH)
    return saved or _render_page(request, {"instructions_form": form})


@post("/me/vote", guards=MEMBERS_ONLY, sync_to_thread=True)
def cast_vote(request: WebRequest) -> Response[Any]:
    """Sign the member's choices with the key that the office holds for it."""
    form = get_form(request)
    if confirmation := save_vote(request, form):
        return redirect(request, _locate("vote"), confirmation)
    return _render_page(request, {"vote_form": form})


def _locate(section: str, query: str = "") -> str:
    """Return the address at which a section is unfolded."""
    return f"{PATH}?open={section}{query and '&'}{query}#{section}"


def _list_groups(context: RequestContext, agent: Agent) -> list[Group]:
    community = context.folder.community
    has_certificates = community is None or bool(community.read().office.settings.certificates)
    return list_groups(agent.instructions, context.translator, has_certificates=has_certificates)


def _render_page(
    request: WebRequest, rejected: dict[str, Form], day: date | None = None, side: str | None = None
) -> Response[str]:
    context = get_context(request)
    agent = read_agent(context)
    limits = read_limits(context)
    with context.folder.read_ledger() as view:
        positions = read_positions(view, context.member)
        rating = get_rating(view, context.member)
        market = view.genesis.markets[0]
    groups = _list_groups(context, agent) if agent else []
    query = request.query_params
    starts_s = {
        item.start_s for item in (*positions.orders, *positions.trades, *positions.contracts)
    }
    values = {
        **_describe_day(context, positions.slot_trades, day, side),
        "positions": positions,
        "rating": rating,
        "slot_charges": {own: read_slot_charges(context, starts_s, own) for own in Side},
        "to_local": partial(datetime.fromtimestamp, tz=context.now.tzinfo),
        "agent": agent,
        "can_cancel": agent and load_agent(market.mechanism).pause is not None,
        "groups": groups,
        "instructions_form": build_form(groups, context.translator),
        "limits": limits,
        "limits_form": limits and build_limits_form(context, limits),
        "default_quotes": None,
        "opened": "standing" if "period" in query else query.get("open"),
    }
    # A refresh replaces only the live parts, so reading the others would be wasted.
    if "x-refresh" not in request.headers:
        if limits and "buy_quote" in limits.prices:
            values["default_quotes"] = read_default_quotes(context)
        if agent and (terms := find_supplier_terms(context)):
            values |= describe_supplier(request, terms, agent)
        if context.folder.community and has_standings(context.community.read().office):
            values |= describe_own_standing(request, PATH)
        if context.folder.has_elections:
            values |= describe_vote(context)
    status = 422 if rejected else 200
    return render(request, "member/trading/page.html", status=status, **values | rejected)


def _describe_day(
    context: RequestContext, trades: list[Position], day: date | None, side: str | None
) -> dict[str, Any]:
    """Return the template's values for a day, by default the latest with readings or trades."""
    known = [datetime.fromtimestamp(trade.start_s, context.now.tzinfo).date() for trade in trades]
    known += context.folder.history.find_span(context.member) or ()
    latest = max((item for item in known if item <= context.today), default=context.today)
    first = min([latest, *known])
    last = max([latest, *known])
    day = min(max(day or latest, first), last)
    sides = list_sides(find_person(context))
    days = {
        name: read_trading_day(context, day, own, trades)
        for name, own in _SIDES.items()
        if own in sides
    }

    def sum_local_wh(name: str) -> int:
        return sum(part.energy_wh for source, part in days[name].parts.items() if source != "grid")

    return {
        "day": day,
        "days": days,
        "side": side if side in days else max(days, key=sum_local_wh),
        "adjacent": Period("day", day).find_neighbours((first, last)),
        "view": EnergyReader(context).read_period("day", day),
    }
