"""The page on which a cash auditor compares meter files with the billed readings.

The files are deleted before the response leaves, so each new attempt uploads them again.
"""

from datetime import date, timedelta
from typing import TYPE_CHECKING, NamedTuple

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread

from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX, Uploads
from gridpact.apps.web.framework.forms import Form, build_form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.readings.options import CODE_FIELDS, list_options, read_settings
from gridpact.apps.web.office.readings.upload import list_ranges
from gridpact.community.views.readings.audit.days import AuditedDay, Outcome
from gridpact.community.views.readings.audit.files import ReadingsAudit, audit_readings
from gridpact.core.errors import InputError
from gridpact.core.text.translation import DayRange, Message, join_messages
from gridpact.energy.metering.types import AmbiguousFormatError

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from pathlib import Path

    from gridpact.community.office import Office

ROWS_MAX = 500
"""Maximum number of rows in a table. A wrong unit makes every day of every point differ."""


class _Row(NamedTuple):
    """Consecutive days of a metering point with the same outcome."""

    first: AuditedDay
    days: DayRange
    billed_wh: tuple[int, int]
    file_wh: tuple[int, int]


@get("/reports/readings", sync_to_thread=True)
def show_upload(request: WebRequest) -> Response[str]:
    """Show the form for the grid operator's files."""
    return _render(request, Form())


@post("/reports/readings", status_code=200, request_max_body_size=REQUEST_BYTES_MAX)
async def compare_upload(request: WebRequest) -> Response[str]:
    """Compare uploaded meter files with the billed readings."""
    # The office's own uploads are elsewhere, so that this one cannot displace them.
    uploads, form = Uploads(), Form()
    try:
        key = await uploads.receive(request)
    except InputError as error:
        form.add_problems(error, {"": "files"})
        return await sync_to_thread(_render, request, form)
    try:
        form = build_form((await request.form()).multi_items())
        return await sync_to_thread(_compare, request, form, uploads.paths(key))
    finally:
        uploads.remove(key)


def _compare(request: WebRequest, form: Form, paths: Sequence[Path]) -> Response[str]:
    snapshot, settings = get_context(request).community.read(), read_settings(form)
    chosen: list[str] = []
    if not form.is_valid:
        return _render(request, form)
    try:
        audit = _audit(snapshot.office, paths, form, settings, chosen)
    except AmbiguousFormatError as error:
        return _render(request, form, ambiguity=error, chosen=chosen)
    except InputError as error:
        return _render(request, form, problems=error.problems)
    rows = _merge_days(audit.results)
    compared_days = {row.day for row in audit.results}
    ended_days = {row.day for row in audit.results if not row.point}
    doubtful_days = {row.day for row in audit.results if row.outcome is not Outcome.EQUAL}
    return _render(
        request,
        form,
        audit=audit,
        span=DayRange(audit.days[0], audit.days[-1]),
        equal_rows=[row for row in rows if row.first.outcome is Outcome.EQUAL],
        other_rows=[row for row in rows if row.first.outcome is not Outcome.EQUAL],
        equal_count=len(compared_days - doubtful_days),
        other_count=len(doubtful_days),
        summed_count=len(ended_days - doubtful_days),
        skipped=_describe_days(audit.skipped_days),
        ended=_describe_days(ended_days),
        has_erased=len(snapshot.members) < len(snapshot.people),
        rows_max=ROWS_MAX,
    )


def _audit(
    office: Office, paths: Sequence[Path], form: Form, settings: dict[str, str], chosen: list[str]
) -> ReadingsAudit:
    """Compare the files. Each `choice` selects an interpretation, and is added to `chosen`."""
    choices = iter(form.selections.get("choice", ()))
    while True:
        try:
            return audit_readings(office, paths, settings, stored_formats=form.read_flag("stored"))
        except AmbiguousFormatError as error:
            answers = {str(index): item for index, item in enumerate(error.interpretations)}
            if (choice := next(choices, "")) not in answers:
                raise
            settings.update(answers[choice].settings)
            chosen.append(choice)


def _describe_days(days: Iterable[date]) -> Message | None:
    spans = [span for span, _ in list_ranges({day: [""] for day in days})]
    return join_messages(", ", *spans) if spans else None


def _merge_days(results: Iterable[AuditedDay]) -> list[_Row]:
    """Join consecutive days, except different ones, whose differences could cancel out."""
    rows: list[_Row] = []
    ranks = {outcome: rank for rank, outcome in enumerate(Outcome)}
    for item in sorted(results, key=lambda r: (ranks[r.outcome], r.member, r.point, r.day)):
        row = _Row(item, DayRange(item.day, item.day), item.billed_wh or (0, 0), item.file_wh)
        if rows and _continues(rows[-1], item):
            last = rows.pop()
            days = DayRange(last.days.first_day, item.day)
            billed_wh, file_wh = (
                _add(last.billed_wh, row.billed_wh),
                _add(last.file_wh, row.file_wh),
            )
            row = _Row(last.first, days, billed_wh, file_wh)
        rows.append(row)
    return rows


def _continues(row: _Row, item: AuditedDay) -> bool:
    first = row.first
    return (
        (first.member, first.point, first.outcome) == (item.member, item.point, item.outcome)
        and item.outcome is not Outcome.DIFFERENT
        and (first.billed_wh is None) == (item.billed_wh is None)
        and row.days.last_day + timedelta(days=1) == item.day
    )


def _add(first: tuple[int, int], second: tuple[int, int]) -> tuple[int, int]:
    return first[0] + second[0], first[1] + second[1]


def _render(request: WebRequest, form: Form, **values: object) -> Response[str]:
    return render(
        request,
        "office/books/readings.html",
        status=200 if form.is_valid and "problems" not in values else 422,
        form=form,
        options=list_options(),
        code_fields=CODE_FIELDS,
        **values,
    )
