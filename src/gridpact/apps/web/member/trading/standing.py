"""A member's standing, as its trading page and the office show it."""

from datetime import datetime
from functools import partial
from typing import Any

from litestar.exceptions import NotFoundException

from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.access import require_person
from gridpact.community.views.trading.standing import (
    PENALTY_LABELS,
    Period,
    find_next_invoiced,
    has_standings,
    list_periods,
    read_standing,
)
from gridpact.core.text.translation import Message
from gridpact.operations.view import LedgerView


def describe_own_standing(request: WebRequest, path: str) -> dict[str, Any]:
    """Return the template's values for the member's standing. Other members stay pseudonyms."""
    context = get_context(request)
    member = require_person(context).id
    translator, snapshot = context.translator, context.community.read()
    names = {
        other: translator.render(Message("Member {id}", id=other)) for other in snapshot.people
    }
    names[member] = snapshot.people[member].member.name
    return describe_standing(request, member, names, path)


def choose_period(
    request: WebRequest, view: LedgerView, path: str
) -> tuple[Period | None, list[tuple[str, str, None]]]:
    """Return the requested period or else the next to invoice, and the tabs of all periods."""
    context = get_context(request)
    office = context.community.read().office
    if not has_standings(office):
        raise NotFoundException
    periods, calendar = list_periods(office, view), office.settings.calendar
    name = request.query_params.get("period")
    chosen = next((item for item in periods if item.name == name), find_next_invoiced(periods))
    format_period = context.translator.format_period
    tabs = [
        (format_period(*calendar.days_of(item.name)), f"{path}?period={item.name}#standing", None)
        for item in periods
    ]
    return chosen, tabs


def describe_standing(
    request: WebRequest, member: str, names: dict[str, str], path: str
) -> dict[str, Any]:
    """Return the template's values for a member's standing in the requested period."""
    context = get_context(request)
    with context.folder.read_ledger() as view:
        period, tabs = choose_period(request, view, path)
        standing = read_standing(view, member, period.days if period else [])
        market = view.genesis.markets[0]
    return {
        "standing": standing,
        "names": names,
        "period": period,
        "tabs": tabs,
        "path": path,
        "labels": PENALTY_LABELS,
        "market": market,
        "to_local": partial(datetime.fromtimestamp, tz=context.now.tzinfo),
    }
