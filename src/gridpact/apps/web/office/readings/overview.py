"""The readings page: a month's completeness, the upload form and the inbox."""

from contextlib import suppress
from dataclasses import dataclass, field
from datetime import date, datetime, timedelta
from typing import TYPE_CHECKING, NamedTuple

from litestar import Response, get
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.rendering import download, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.readings.calendar import CalendarMonth, build_month
from gridpact.apps.web.office.readings.inbox import list_formats
from gridpact.apps.web.office.readings.mapping_form import DIRECTIONS
from gridpact.apps.web.office.readings.options import FORMAT_OPTIONS
from gridpact.apps.web.office.table_page import select_page
from gridpact.community.modes.lookup import get_mode
from gridpact.community.readings.gaps import spans_of
from gridpact.community.readings.inbox import INBOX, list_held
from gridpact.community.readings.settlement import awaits_files
from gridpact.community.trading.unconfirmed_days import (
    check_billed_days,
    list_unconfirmed_days,
)
from gridpact.community.trading.unconfirmed_texts import describe_unconfirmed
from gridpact.community.views.readings.completeness import Meter, find_first_day
from gridpact.community.views.readings.devices.silence import bills_devices, find_silent_meters
from gridpact.core.text.translation import DayRange

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

    from gridpact.community.views.snapshot import Snapshot


@dataclass(slots=True)
class MeterRow:
    """The days of a month on which a meter takes part."""

    meter: Meter
    day_count: int = 0
    estimated: list[date] = field(default_factory=list)
    missing: list[date] = field(default_factory=list)

    @property
    def problem_ranges(self) -> list[DayRange]:
        """The ranges of missing days, or else of estimated ones."""
        days = {day: [self.meter.point] for day in self.missing or self.estimated}
        return [DayRange(first, last) for first, last, _ in spans_of(days)]


class _OverdueRow(NamedTuple):
    what: str
    since: datetime | None
    responsible: str


@get("/readings", sync_to_thread=True)
def show_readings(request: WebRequest) -> Response[str]:
    """Show a month's readings."""
    return render_readings(request, Form())


def render_readings(request: WebRequest, form: Form) -> Response[str]:
    """Render the readings page with its upload form."""
    context = get_context(request)
    snapshot, today = context.community.read(), context.today
    office = snapshot.office
    start = min(find_first_day(office) or today, today)
    # On the first of a month, the previous one is the one to complete.
    day = max(start, today - timedelta(1))
    with suppress(ValueError):
        day = date.fromisoformat(f"{request.query_params.get('month', '')}-01")
    month = build_month(snapshot, min(max(day, start), today), today)
    first, last = month.days[0], month.days[-1]
    meters, days = _list_meters(snapshot, month), month.coverage.values()
    return render(
        request,
        "office/readings/overview.html",
        status=200 if form.is_valid else 422,
        form=form,
        month=month,
        previous_month=first - timedelta(1) if start < first else None,
        next_month=last + timedelta(1) if last < today else None,
        complete_days=sum(not coverage.missing for coverage in days),
        last_complete=max((item.day for item in days if not item.missing), default=None),
        measured=sum(coverage.measured_count for coverage in days),
        expected=sum(coverage.meter_count for coverage in days),
        can_estimate=any(item.missing and awaits_files(office, item.day) for item in days),
        meters=meters,
        page=select_page(request, meters, lambda row: f"{row.meter.name} {row.meter.point}"),
        has_members=bool(snapshot.members),
        # The page shows only the first files, and a delivery can have hundreds of messages.
        held=sorted(list_held(office.folder), key=lambda file: not file.reason.is_statement),
        inbox=f"{office.folder.resolve().name}/{INBOX}",
        formats=list(list_formats(office.folder)),
        directions=DIRECTIONS,
        units=FORMAT_OPTIONS["unit"][1],
        differences=[path.name for path in _list_differences(office.folder)],
        overdue=_list_overdue(snapshot),
        silent=find_silent_meters(office, snapshot.members),
        bills_devices=bills_devices(office.view, today),
        witness=office.witness,
        unconfirmed=describe_unconfirmed(office, list_unconfirmed_days(office)),
        contradicted=[finding.message for finding in check_billed_days(office)],
    )


@get("/differences/{name:str}", sync_to_thread=True)
def download_differences(request: WebRequest, name: FromPath[str]) -> Response[bytes]:
    """Send the intervals in which the grid operator's allocation differs from the sharing key's."""
    for path in _list_differences(get_context(request).community.source.folder):
        if path.name == name:
            return download(path.read_bytes(), name, "text/csv")
    raise NotFoundException


def _list_differences(folder: Path) -> Sequence[Path]:
    return sorted(folder.glob("differences/*.csv"), reverse=True)


def _list_meters(snapshot: Snapshot, month: CalendarMonth) -> list[MeterRow]:
    """Return the meters that take part in a month, those with the most missing days first."""
    rows: dict[Meter, MeterRow] = {}
    for person in snapshot.members:
        for holding in person.member.holdings:
            if count := sum(holding.first_day <= day <= holding.last_day for day in month.coverage):
                meter = Meter(person.id, person.member.name, holding.point)
                rows.setdefault(meter, MeterRow(meter)).day_count += count
    for day, coverage in month.coverage.items():
        for meter in coverage.missing:
            rows[meter].missing.append(day)
        for meter in coverage.estimated:
            rows[meter].estimated.append(day)
    return sorted(
        rows.values(), key=lambda row: (-len(row.missing), -len(row.estimated), row.meter.name)
    )


def _list_overdue(snapshot: Snapshot) -> list[_OverdueRow]:
    office = snapshot.office
    work = get_mode(office).list_overdue_work(snapshot.members)
    zone = office.settings.zone
    return [
        _OverdueRow(what, datetime.fromtimestamp(since_s, zone) if since_s else None, responsible)
        for what, since_s, responsible in work
    ]
