"""Upload of meter files, their preview and their import."""

from dataclasses import dataclass
from typing import TYPE_CHECKING
from urllib.parse import urlencode

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.params import FromPath
from litestar.response import Redirect

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.framework.actions import (
    apply_plan,
    open_session,
    report,
    start_job,
)
from gridpact.apps.web.framework.forms import Form, build_form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.payments.statements import STATEMENTS
from gridpact.apps.web.office.readings.mapping import load_mappings
from gridpact.apps.web.office.readings.options import CODE_FIELDS, list_options, read_settings
from gridpact.apps.web.office.readings.overview import render_readings
from gridpact.apps.web.office.readings.tasks import PATH
from gridpact.apps.web.office.table_page import select_page
from gridpact.community.actions.execution import require_confirmed_digest
from gridpact.community.actions.readings.imports.statements import Resemblance, classify_file
from gridpact.community.actions.readings.imports.types import Import
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.actions.types import Plan, Progress
from gridpact.community.readings.checks.amounts import compare_meters
from gridpact.community.readings.checks.day_totals import DayTotals, sum_ledger
from gridpact.community.readings.gaps import spans_of
from gridpact.community.views.readings.devices.replacement import REPLACE
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import DayRange, Message
from gridpact.energy.metering.messages.files import is_message_file
from gridpact.energy.metering.types import AmbiguousFormatError

if TYPE_CHECKING:
    from collections.abc import Mapping
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.community.views.snapshot import Snapshot


@dataclass(frozen=True, slots=True)
class _Upload:
    """Uploaded files and the user's decisions about them, which the query string carries."""

    key: str
    paths: list[Path]
    form: Form
    today: date

    @property
    def estimates(self) -> bool:
        return self.form.values.get("estimates", "").lower() in {"true", "1"}

    @property
    def replaces_devices(self) -> bool:
        return self.form.values.get("devices") == REPLACE

    def link(self, **added: object) -> str:
        """Return the URL that previews and imports the upload, with added query parameters."""
        pairs = [(name, text) for name, texts in self.form.selections.items() for text in texts]
        kept = [(name, text) for name, text in pairs if text and name not in {"q", "page"}]
        return f"{PATH}/{self.key}?{urlencode([*kept, *added.items()])}".rstrip("?")

    def plan(self, office: Office) -> tuple[ImportReadings, Plan[Import]]:
        """Plan the import. Each `choice` selects one interpretation of an ambiguous file."""
        settings, choices = read_settings(self.form), iter(self.form.selections.get("choice", ()))
        if not self.form.is_valid:
            raise InputError([Problem("", Message("Correct the marked reading options."))])
        mapped = load_mappings(self.paths)
        while True:
            action = ImportReadings(
                self.paths, self.estimates, dict(settings), mapped, self.replaces_devices
            )
            try:
                return action, action.plan(office, self.today)
            except AmbiguousFormatError as error:
                answers = {str(index): item for index, item in enumerate(error.interpretations)}
                if (answer := answers.get(next(choices, ""))) is None:
                    raise
                settings.update(answer.settings)


def _find_upload(request: WebRequest, key: str) -> _Upload:
    context = get_context(request)
    form = build_form(request.query_params.multi_items())
    return _Upload(key, context.community.uploads.paths(key), form, context.today)


@post("/readings", request_max_body_size=REQUEST_BYTES_MAX)
async def upload_readings(request: WebRequest) -> Response[str]:
    """Store uploaded meter files and redirect to their preview."""
    try:
        key = await get_context(request).community.uploads.receive(request)
    except InputError as error:
        form = Form()
        form.add_problems(error, {"": "files"})
        return await sync_to_thread(render_readings, request, form)
    return redirect(request, f"{PATH}/{key}")


@get("/readings/{key:str}", sync_to_thread=True)
def preview_import(request: WebRequest, key: FromPath[str]) -> Response[str]:
    """Preview an import's changes, or ask how its files are to be read."""
    upload, snapshot = _find_upload(request, key), get_context(request).community.read()
    values = {"upload": upload, "options": list_options(), "code_fields": CODE_FIELDS}
    try:
        _, planned = upload.plan(snapshot.office)
    except InputError as error:
        if all(
            classify_file(snapshot.office, path) >= Resemblance.BANK_TABLE for path in upload.paths
        ):
            return redirect(request, f"{STATEMENTS}/{key}")
        answers = error.interpretations if isinstance(error, AmbiguousFormatError) else []
        return render(
            request,
            "office/readings/format.html",
            status=200 if answers else 422,
            problems=error.problems,
            answers=answers,
            has_tables=not all(map(is_message_file, upload.paths)),
            **values,
        )
    plan = planned.preview
    return render(
        request,
        "office/readings/preview.html",
        status=200,
        plan=plan,
        planned=planned,
        gaps=list_ranges(plan.gaps),
        estimated=list_ranges(plan.estimated),
        waiting=list_ranges(plan.waiting),
        **summarize_totals(request, snapshot, plan.totals, plan.settled),
        **values,
    )


@post("/readings/{key:str}", sync_to_thread=True)
def import_readings(request: WebRequest, key: FromPath[str]) -> Redirect:
    """Import uploaded files."""
    upload, community = _find_upload(request, key), get_context(request).community
    seen = get_form(request).values.get("seen", "")
    community.jobs.require_key()

    def work(progress: Progress) -> JobResult:
        # Planning also resolves the user's choices, so `perform` would read the files twice.
        with community.jobs.open_locked() as office:
            action, plan = upload.plan(office)
            require_confirmed_digest(action, plan, seen)
            session = open_session(request, office, progress)
            outcome = apply_plan(request, action, plan, session, back=upload.link())
        community.uploads.remove(key)
        days = plan.preview.days
        return report(outcome, f"{PATH}?month={days[-1]:%Y-%m}" if days else PATH)

    return start_job(request, ImportReadings.title, upload.link(), work)


def list_ranges(names_by_day: Mapping[date, list[str]]) -> list[tuple[DayRange, list[str]]]:
    """Group consecutive days that concern the same members."""
    return [(DayRange(first, last), names) for first, last, names in spans_of(names_by_day)]


def summarize_totals(
    request: WebRequest, snapshot: Snapshot, totals: DayTotals, settled: list[date]
) -> dict[str, object]:
    """Return the values of `amounts.html` for new readings and the days that they complete."""
    members = [person.member for person in snapshot.members]
    meters = compare_meters(members, totals, sum_ledger(snapshot.office, near=totals))
    days = sorted({day for by_day in totals.values() for day in by_day})
    return {
        "meters": meters,
        "page": select_page(request, meters, lambda meter: meter[0]),
        "days": days,
        "day_range": DayRange(days[0], days[-1]) if days else "",
        "settled": settled,
        "settled_ranges": [pair[0] for pair in list_ranges({day: [""] for day in settled})],
    }
