"""The signed-in member, who is the only member that the pages of this package read."""

from collections.abc import Callable
from datetime import date, timedelta

from litestar import Response
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, only
from gridpact.community.ledger_days import find_first_correctable_day
from gridpact.community.member_types import Person
from gridpact.core.model import Side

MEMBERS_ONLY = [only(Role.MEMBER)]


class NoMemberError(Exception):
    """The account's member was erased or has never existed."""


def find_person(context: RequestContext) -> Person | None:
    """Return the office's record of the signed-in member; None in a folder without an office.

    Raises:
        NoMemberError: the office has no such member.
    """
    return None if context.folder.community is None else require_person(context)


def require_person(context: RequestContext) -> Person:
    """Return the office's record of the signed-in member.

    Raises:
        NoMemberError: the office has no such member.
    """
    person = context.community.read().people.get(context.member)
    if person is None or person.is_forgotten:
        raise NoMemberError
    return person


def list_sides(person: Person | None) -> list[Side]:
    """Return BID if a member has a meter for import, and OFFER for export; both if unknown."""
    points = person.member.holdings if person else ()
    takes, gives = any(point.takes for point in points), any(point.gives for point in points)
    if takes == gives:
        return [Side.BID, Side.OFFER]
    return [Side.OFFER] if gives else [Side.BID]


def find_last_day(person: Person) -> date:
    """Return the last day on which a member takes part; `date.max` if that is open."""
    return max((point.last_day for point in person.member.holdings), default=date.max)


def find_late_billed_day(context: RequestContext) -> date | None:
    """Return the last day after the membership's end whose energy stays billed, if there is one.

    A last day that is entered late does not reach the days that have ended by then.
    """
    snapshot, left_on = context.community.read(), find_last_day(require_person(context))
    bills = snapshot.list_bills(context.member)
    invoiced = max((item.last_day for _, bill in bills for item in bill.documents), default=left_on)
    last = min(invoiced, find_first_correctable_day(snapshot.office) - timedelta(days=1))
    if last <= left_on:
        return None
    days = context.folder.history.list_days(context.member, left_on + timedelta(days=1), last)
    return max((day for day, sums in days.items() if sums.bought_wh or sums.sold_wh), default=None)


def explain_missing_member(request: WebRequest, _: NoMemberError) -> Response[str]:
    """Tell the holder of an account that the community has no data about them."""
    return render(request, "member/missing.html", status=404)


async def call_market[*Arguments, Result](
    folder: MarketFolder, change: Callable[[*Arguments], Result], *arguments: *Arguments
) -> Result:
    """Call `change` in a worker thread, or in the event loop if a simulation runs there."""
    if folder.simulation is not None:
        return change(*arguments)
    return await sync_to_thread(change, *arguments)
