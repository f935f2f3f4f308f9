"""The list of billing periods, each with its totals and its next step."""

from datetime import timedelta
from typing import TYPE_CHECKING, NamedTuple

from litestar import Response, get

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.billing.amounts import Totals, sum_documents
from gridpact.apps.web.office.billing.periods import Period
from gridpact.apps.web.office.billing.tasks import list_tasks
from gridpact.community.actions.billing.issuance.readiness import check_periods
from gridpact.community.readings.quality import describe_preliminary
from gridpact.community.trading.market_days import explain_open_days
from gridpact.community.trading.unconfirmed_days import list_unconfirmed_days
from gridpact.community.trading.unconfirmed_texts import describe_unconfirmed
from gridpact.community.views.billing.periods import State, iterate_periods, list_open_days
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.community.findings import Finding
    from gridpact.community.views.snapshot import Snapshot


class _Row(NamedTuple):
    period: Period
    totals: Totals
    obstacles: list[Message]
    """The reasons why the period cannot be billed yet."""
    stops: list[Finding] | None
    """The reasons why `close` would stop despite all readings; None if they are not known."""


@get("/closing", sync_to_thread=True)
def list_periods(request: WebRequest) -> Response[str]:
    """List the billing periods, the latest first."""
    context = get_context(request)
    snapshot = context.community.read()
    periods = _merge_waiting(map(Period._make, iterate_periods(snapshot, context.today)))
    stops = check_periods(snapshot, periods[::-1], context.today)
    rows = [
        _Row(
            period,
            sum_documents(period.documents),
            _list_obstacles(snapshot, period),
            stops.get(period.name),
        )
        for period in periods
    ]
    issued = [row for row in rows if row.period.documents]
    settings = snapshot.office.settings
    # The other program's last period is worth a comparison until the first one is billed here.
    start = None if issued else settings.first_billed_day
    return render(
        request,
        "office/billing/overview.html",
        rows=rows,
        trial_period=start and settings.period(start - timedelta(days=1)),
        latest=issued[0] if issued else None,
        totals=Totals(*map(sum, zip(*(row.totals for row in issued), strict=True)))
        if issued
        else None,
        tasks=list_tasks(snapshot, context.now),
    )


def _merge_waiting(periods: Iterable[Period]) -> list[Period]:
    """Merge consecutive periods that wait for readings, since they may span years."""
    merged: list[Period] = []
    for period in periods:
        if merged and merged[-1].state is period.state is State.WAITING:
            merged[-1] = merged[-1]._replace(first_day=period.first_day)
        else:
            merged.append(period)
    return merged


def _list_obstacles(snapshot: Snapshot, period: Period) -> list[Message]:
    office = snapshot.office
    if period.state is State.PROVISIONAL:
        return describe_preliminary(office, snapshot.members, period.name)
    if period.state is State.UNCONFIRMED:
        last_day = period.last_day.isoformat()
        waiting = [item for item in list_unconfirmed_days(office) if item.day <= last_day]
        return describe_unconfirmed(office, waiting)
    if period.state is State.NOT_FINAL:
        days = [day for day in list_open_days(snapshot, period.name) if not office.is_shared(day)]
        return list(explain_open_days(office, days))
    return []
