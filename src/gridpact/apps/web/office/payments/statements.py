"""Pages that upload a bank statement, preview its bookings, write them and undo them."""

from contextlib import suppress
from typing import Annotated, Any
from urllib.parse import urlencode

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, FromQuery, QueryParameter

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.framework.actions import perform, start
from gridpact.apps.web.framework.forms import Form, build_form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, get_finances
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.apps.web.office.payments.entry_rows import describe_entry
from gridpact.apps.web.office.payments.matching import UNMATCHED
from gridpact.apps.web.office.payments.questions import (
    ROLE_LABELS,
    list_options,
    list_questions,
    read_answers,
)
from gridpact.community.actions.payments.bank import (
    BookPayments,
    UndoImport,
)
from gridpact.community.actions.payments.bookings import BookingOutcome, Report
from gridpact.community.actions.types import ActionOutcome
from gridpact.community.banking.items import Statement
from gridpact.community.banking.readers.mapping import ASK, ColumnQuestionError
from gridpact.community.findings import Level
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

STATEMENTS = f"{PATH}/statements"


@get("/payments/statements", sync_to_thread=True)
def show_upload(request: WebRequest) -> Response[str]:
    """Show the upload form."""
    return _render_upload(request, Form())


@post("/payments/statements", request_max_body_size=REQUEST_BYTES_MAX)
async def upload_statements(request: WebRequest) -> Response[Any]:
    """Keep the uploaded files for the preview."""
    form = build_form((await request.form()).multi_items())
    try:
        upload = await get_context(request).community.uploads.receive(request)
    except InputError as error:
        form.add_problems(error, {"": "files"})
        return await sync_to_thread(_render_upload, request, form)
    query = urlencode(read_answers(form.values))
    return redirect(request, f"{STATEMENTS}/{upload}?{query}".rstrip("?"))


@get("/payments/statements/{upload:str}", sync_to_thread=True)
def preview_statements(request: WebRequest, upload: FromPath[str]) -> Response[Any]:
    """Preview the files' bookings, or ask for the settings that their reader needs."""
    context, finances = get_context(request), get_finances(request)
    try:
        paths = context.community.uploads.paths(upload)
    except NotFoundException:  # The files are booked, and their unmatched entries are stored.
        return redirect(request, UNMATCHED)
    answers: dict[str, Any] = read_answers(request.query_params)
    try:
        plan = BookPayments(paths, answers=answers).plan(
            context.community.read().office, context.today
        )
    except InputError as error:
        return _render_rejection(request, Form(answers), error)
    draft = plan.preview
    report = draft.preview()
    booked = [describe_entry(finances, entry) for _, entry in report.changes if entry.is_from_bank]
    unmatched = [describe_entry(finances, question.entry) for question in report.unmatched]
    return render(
        request,
        "office/payments/preview.html",
        names=[path.name for path in paths],
        answers=answers,
        report=report,
        findings=draft.findings,
        known_count=report.counts[BookingOutcome.KNOWN],
        booked=booked,
        unmatched=unmatched,
        skipped=[row for statement in report.statements for row in statement.skipped],
        has_news=draft.has_news,
        preview=plan.digest,
        mapping_query=urlencode({**answers, "columns": ASK}),
        direction_query=urlencode({**answers, "direction": "out"})
        if "direction" not in answers and all(map(_may_be_money_paid, report.statements))
        else "",
    )


@post("/payments/statements/{upload:str}/book", sync_to_thread=True)
def book_statements(request: WebRequest, upload: FromPath[str]) -> Response[Any]:
    """Book the previewed files."""
    context, form = get_context(request), get_form(request)
    community = context.community
    answers: dict[str, Any] = read_answers(form.values)
    try:
        paths = community.uploads.paths(upload)
    except NotFoundException:
        text = Message("This upload is booked already, or has expired. Nothing was changed.")
        return redirect(request, PATH, text)
    seen = form.values.get("preview") or "none"
    return _start_booking(request, upload, BookPayments(paths, answers=answers), seen)


def book_or_preview(request: WebRequest, upload: str, next_path: str) -> Response[Any]:
    """Book an upload and go to a page, unless something about it deserves the preview first."""
    context = get_context(request)
    action = BookPayments(context.community.uploads.paths(upload))
    with suppress(InputError):  # The preview explains it, or asks about the format.
        plan = action.plan(context.community.read().office, context.today)
        report = plan.preview.preview()
        # A statement that pays no invoice may be that of another account.
        is_own = any(entry.payment.parts for _, entry in report.changes)
        has_warning = any(item.level is not Level.NOTE for item in plan.preview.findings)
        if is_own and not (has_warning or any(item.skipped for item in report.statements)):
            return _start_booking(request, upload, action, plan.digest, next_path)
    return redirect(request, f"{STATEMENTS}/{upload}")


@post("/payments/imports/undo", sync_to_thread=True)
def undo_statements(
    request: WebRequest,
    first: FromQuery[int],
    last: FromQuery[int],
    matched: Annotated[list[int] | None, QueryParameter()] = None,
) -> Response[Any]:
    """Take the latest import out of the books."""
    outcome = perform(request, UndoImport(range(first, last + 1), matched or ()))
    return redirect(request, PATH, outcome.summary)


def _may_be_money_paid(statement: Statement) -> bool:
    """Return whether a statement is a table with one column of amounts, none of them negative."""
    has_one_column = len(statement.columns) == len(("date", "amount"))
    is_positive = min((row.cents for row in statement.rows), default=0) > 0
    return has_one_column and is_positive and not statement.balance_checked


def _start_booking(
    request: WebRequest, upload: str, action: BookPayments, seen: str, next_path: str = ""
) -> Response[Any]:
    uploads = get_context(request).community.uploads

    def present(outcome: ActionOutcome[Report]) -> JobResult:
        uploads.remove(upload)
        added, changes = outcome.result.added, outcome.result.changes
        matched = [old.id for old, _ in changes if old]
        query = urlencode(
            {"first": added.start, "last": added.stop - 1, "matched": matched}, doseq=True
        )
        path = next_path or (UNMATCHED if outcome.result.unmatched else PATH)
        undo = f"{PATH}/imports/undo?{query}" if added else ""
        return JobResult(outcome.summary, (), path, undo, outcome.findings)

    back = f"{STATEMENTS}/{upload}?{urlencode(action.answers)}"
    return start(request, action, back, seen, present)


def _render_upload(request: WebRequest, form: Form) -> Response[str]:
    until, status = get_finances(request).booked_until, 200 if form.is_valid else 422
    template = "office/payments/upload.html"
    return render(request, template, status=status, form=form, booked_until=until)


def _render_rejection(request: WebRequest, form: Form, error: InputError) -> Response[str]:
    """Render a form that resolves an ambiguous statement format, or else the upload's errors."""
    options = [list_options(problem) for problem in error.problems]
    is_answered = bool(form.values) or len(error.problems) > 1
    table = error if isinstance(error, ColumnQuestionError) else None
    if table:
        form.values |= {f"column-{role}": str(column + 1) for role, column in table.roles.items()}
    elif not all(options):
        form.add_problems(error)
        return _render_upload(request, form)
    questions = list_questions({name for names in options for name in names} | {*form.values})
    template = "office/payments/questions.html"
    return render(
        request,
        template,
        form=form,
        questions=questions,
        problems=error.problems,
        table=table,
        is_answered=is_answered,
        roles=ROLE_LABELS,
    )
