"""Members' standing, on the office's pages and as a part of each member's trading page."""

from __future__ import annotations

from datetime import datetime
from functools import partial
from typing import Any

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.member.access import require_person
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.apps.web.rendering import render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.views.standing import (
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
    return _describe_standing(request, member, names, path)


@get("/members/{member_id:str}/standing", sync_to_thread=True)
def show_standing(request: WebRequest, member_id: FromPath[str]) -> Response[str]:
    """Show the office a member's standing."""
    find_member(request, member_id)
    path = f"{PATH}/{member_id}/standing"
    values = _describe_standing(request, member_id, _list_names(request), path)
    return render(request, "office/members/standing.html", **values)


@get("/members/standing", sync_to_thread=True)
def list_standings(request: WebRequest) -> Response[str]:
    """Show the office all members' scores and penalties, the largest debt first."""
    names, path = _list_names(request), f"{PATH}/standing"
    with get_context(request).folder.read_ledger() as view:
        period, tabs = _choose_period(request, view, path)
        standings = [read_standing(view, member, period.days if period else []) for member in names]
    return render(
        request,
        "office/members/standings.html",
        standings=sorted(standings, key=lambda own: own.total_nano),
        names=names,
        period=period,
        tabs=tabs,
        path=path,
    )


def _list_names(request: WebRequest) -> dict[str, str]:
    people = get_context(request).community.read().people
    return {key: person.member.name for key, person in people.items() if not person.is_forgotten}


def _choose_period(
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


def _describe_standing(
    request: WebRequest, member: str, names: dict[str, str], path: str
) -> dict[str, Any]:
    context = get_context(request)
    with context.folder.read_ledger() as view:
        period, tabs = _choose_period(request, view, path)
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
