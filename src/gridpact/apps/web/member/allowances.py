"""The page with a member's carbon allowances, and its instructions to buy and sell them."""

from decimal import Decimal
from typing import Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException

from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.member.access import MEMBERS_ONLY, find_person
from gridpact.apps.web.member.agent import Agent, format_input, read_agent, submit_instructions
from gridpact.community.governance.allowance_terms import describe_allowance_terms
from gridpact.community.views.trading.allowances import (
    has_allowances,
    list_positions,
    read_order,
    summarize_scheme,
)
from gridpact.core.model import Side
from gridpact.core.text.translation import Message
from gridpact.operations.agents.instructions import ALLOWANCE_CENTS_MAX

PATH = "/me/allowances"
FIELDS = ("buy_allowances_below", "sell_allowances_above")


def offers_allowances(context: RequestContext) -> bool:
    """Return whether the community has chosen a scheme, so that its pages exist."""
    if context.folder.node is None:
        return False
    with context.folder.read_ledger() as view:
        return has_allowances(view)


@get(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def show_allowances(request: WebRequest) -> Response[str]:
    """Show the member's allowances, emissions and fines."""
    return _render_page(request, _read_agent(get_context(request)), None)


@post(PATH, guards=MEMBERS_ONLY, sync_to_thread=True)
def save_allowance_prices(request: WebRequest) -> Response[Any]:
    """Store the prices at which the member's agent buys and sells allowances."""
    form, agent = get_form(request), _read_agent(get_context(request))
    if agent is None:
        raise NotFoundException
    prices = {name: _read_price(form, name) for name in FIELDS}
    saved = submit_instructions(request, agent, form, lambda: prices, PATH)
    return saved or _render_page(request, agent, form)


def _read_agent(context: RequestContext) -> Agent | None:
    find_person(context)
    if not offers_allowances(context):
        raise NotFoundException
    return read_agent(context, after_leaving=True)


def _read_price(form: Form, name: str) -> float | None:
    if (cents := form.read_decimal(name, 1)) is None:
        return None
    if not 0 <= cents <= ALLOWANCE_CENTS_MAX:
        message = Message(
            "Enter a number from {lowest} to {highest}, in steps of {step}.",
            lowest=0,
            highest=ALLOWANCE_CENTS_MAX,
            step=Decimal("0.1"),
        )
        form.reject(name, message)
    return float(cents)


def _render_page(request: WebRequest, agent: Agent | None, rejected: Form | None) -> Response[str]:
    context = get_context(request)
    with context.folder.read_ledger() as view:
        if (scheme := summarize_scheme(view)) is None:
            raise NotFoundException
        positions, order = (
            list_positions(view, scheme, context.member),
            read_order(view, context.member),
        )
    stored = {name: getattr(agent.instructions, name) for name in FIELDS} if agent else {}
    values = {
        name: format_input(context.translator, cents)
        for name, cents in stored.items()
        if cents is not None
    }
    return render(
        request,
        "member/allowances.html",
        status=422 if rejected else 200,
        scheme=scheme,
        position=next((item for item in positions if item.cycle.state != "closed"), None),
        closed=[item for item in positions if item.cycle.state == "closed"],
        order=order,
        is_buying=order is not None and order.side == Side.BID,
        describe_terms=describe_allowance_terms,
        agent=agent if scheme.is_running else None,
        form=rejected or Form(values),
    )
