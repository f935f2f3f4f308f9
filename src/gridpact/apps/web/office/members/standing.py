"""The office's pages on its members' standing."""

from litestar import Response, get
from litestar.params import FromPath

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.member.trading.standing import choose_period, describe_standing
from gridpact.apps.web.office.members.lookup import PATH, find_member
from gridpact.community.views.trading.standing import (
    read_standing,
)


@get("/members/{member_id:str}/standing", sync_to_thread=True)
def show_standing(request: WebRequest, member_id: FromPath[str]) -> Response[str]:
    """Show the office a member's standing."""
    find_member(request, member_id)
    path = f"{PATH}/{member_id}/standing"
    values = describe_standing(request, member_id, _list_names(request), path)
    return render(request, "office/members/standing.html", **values)


@get("/members/standing", sync_to_thread=True)
def list_standings(request: WebRequest) -> Response[str]:
    """Show the office all members' scores and penalties, the largest debt first."""
    names, path = _list_names(request), f"{PATH}/standing"
    with get_context(request).folder.read_ledger() as view:
        period, tabs = choose_period(request, view, path)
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
