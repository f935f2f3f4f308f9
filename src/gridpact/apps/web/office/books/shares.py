"""The list of the holders of cooperative shares, with the form that changes them."""

from collections.abc import Sequence
from datetime import date
from typing import Any, cast, get_args

from litestar import Response, get, post

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.books.year import read_year, render_report
from gridpact.apps.web.office.payments.listing import build_listing
from gridpact.apps.web.office.payments.other_entries import read_past_day
from gridpact.community.actions.payments.shares import SetShares
from gridpact.community.database.shares import ShareKind
from gridpact.community.member_types import Holding
from gridpact.community.members.directory import read_people
from gridpact.community.payments.other_items import read_shares
from gridpact.community.views.books.shares import AMOUNTS, list_holders
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE


@get("/reports/shares", sync_to_thread=True)
def show_shares(request: WebRequest) -> Response[str]:
    """Show the list. `?kind=` chooses a total, and `?repay=m3` fills in a member's repayment."""
    context, query = get_context(request), request.query_params
    values = {"kind": query.get("kind", "new"), "day": str(context.today)}
    if shares := read_shares(context.folder.path).get(member := query.get("repay", "")):
        whole, rest = divmod(shares.subscribed_cents - shares.unpaid_cents, 100)
        values |= {"kind": "repaid", "text": f"{member};{whole}.{rest:02}"}
    return _render(request, Form(values))


@post("/reports/shares", sync_to_thread=True)
def save_shares(request: WebRequest) -> Response[Any]:
    """Preview the members' totals, or save those that were previewed."""
    today, form, plan = get_context(request).today, get_form(request), None
    kind = cast("ShareKind", form.read_choice("kind", get_args(ShareKind)))
    action = SetShares(form.values.get("text", ""), read_past_day(form, "day", today), kind)
    if form.is_valid:
        with form.catch_problems():
            plan = action.plan(get_finances(request).office, today)
            if form.values.get("preview") == plan.digest:
                summary = perform(request, action, plan.digest).summary
                return redirect(request, "/office/reports/shares", summary)
    return _render(request, form, plan)


def _find_days(holdings: Sequence[Holding]) -> tuple[date | None, date | None]:
    """Return a member's first and last day; None where the member table has none."""
    first, last = min(row.first_day for row in holdings), max(row.last_day for row in holdings)
    return None if first == FIRST_DATE else first, None if last == LAST_DATE else last


def _render(request: WebRequest, form: Form, plan: object = None) -> Response[str]:
    finances, year = get_finances(request), read_year(request)
    holders = list_holders(finances.office, finances.records, year)
    listing = build_listing(
        request, holders, lambda row: (row.name, row.number), {}, kept={"year": str(year)}
    )
    members = (person for person in read_people(finances.office.folder) if person.member.holdings)
    days = {person.id: _find_days(person.member.holdings) for person in members}
    status = 200 if form.is_valid else 422
    return render_report(
        request, "shares", status, listing=listing, amounts=AMOUNTS, days=days, form=form, plan=plan
    )
