"""Pages that upload a bank statement, preview its bookings, write them and undo them."""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any
from urllib.parse import urlencode

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, FromQuery, QueryParameter

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.data.uploads import REQUEST_BYTES_MAX
from gridpact.apps.web.forms import Form, build_form, get_form
from gridpact.apps.web.office.payments.entry_rows import describe_entry
from gridpact.apps.web.office.payments.finances import get_finances
from gridpact.apps.web.office.payments.matching import UNMATCHED
from gridpact.apps.web.office.payments.open_amounts import PATH
from gridpact.apps.web.office.payments.previews import digest, require_previewed
from gridpact.apps.web.office.payments.questions import list_options, list_questions, read_answers
from gridpact.apps.web.office.progress import to_job
from gridpact.apps.web.rendering import redirect, render
from gridpact.apps.web.request_context import WebRequest, get_context
from gridpact.community.payments.bookings import Draft, Outcome, Report, draft_booking
from gridpact.community.payments.imports import undo_import
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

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
    """Show what the files would book, or ask what their reader needs to know."""
    context, finances = get_context(request), get_finances(request)
    try:
        paths = context.community.uploads.paths(upload)
    except NotFoundException:  # The files are booked, and their unmatched entries are stored.
        return redirect(request, UNMATCHED)
    answers: dict[str, Any] = read_answers(request.query_params)
    try:
        draft = draft_booking(context.community.read().office, paths, context.today, **answers)
    except InputError as error:
        return _render_rejection(request, Form(answers), error)
    report = draft.preview()
    booked = [describe_entry(finances, entry) for _, entry in report.changes]
    unmatched = [describe_entry(finances, question.entry) for question in report.unmatched]
    return render(
        request,
        "office/payments/preview.html",
        names=[path.name for path in paths],
        answers=answers,
        report=report,
        known_count=report.counts[Outcome.KNOWN],
        booked=booked,
        unmatched=unmatched,
        skipped=[row for statement in report.statements for row in statement.skipped],
        has_news=draft.books.entries != draft.books.stored,
        preview=digest(_list_decisions(report)),
    )


@post("/payments/statements/{upload:str}/book", sync_to_thread=True)
def book_statements(request: WebRequest, upload: FromPath[str]) -> Response[Any]:
    """Book the previewed files."""
    context, form = get_context(request), get_form(request)
    community, today = context.community, context.today
    answers: dict[str, Any] = read_answers(form.values)
    title = Message("Import bank statement")
    try:
        paths = community.uploads.paths(upload)
    except NotFoundException:
        text = Message("This upload is booked already, or has expired. Nothing was changed.")
        return redirect(request, PATH, text)

    def work(office: Office, key: SigningKey, _: object) -> JobResult:
        draft = draft_booking(office, paths, today, **answers)
        require_previewed(form, _list_decisions(draft.preview()))
        report = draft.commit(key)
        community.uploads.remove(upload)
        return _summarize(draft, report)

    community.jobs.begin(title, f"{STATEMENTS}/{upload}?{urlencode(answers)}", work)
    return to_job()


@post("/payments/imports/undo", sync_to_thread=True)
def undo_statements(
    request: WebRequest,
    first: FromQuery[int],
    last: FromQuery[int],
    matched: Annotated[list[int] | None, QueryParameter()] = None,
) -> Response[Any]:
    """Take the latest import out of the books."""
    count = get_context(request).community.jobs.run_now(
        lambda office, key: undo_import(office, range(first, last + 1), matched or (), key)
    )
    message = Message(
        "The import was undone: {count} row is no longer in the books.",
        "The import was undone: {count} rows are no longer in the books.",
        count=count,
    )
    return redirect(request, PATH, message if count else Message("The import was already undone."))


def _list_decisions(report: Report) -> object:
    return [entry for _, entry in report.changes], [question.entry for question in report.unmatched]


def _summarize(draft: Draft, report: Report) -> JobResult:
    first, last = len(draft.books.stored) + 1, len(draft.books.entries)
    matched = [old.id for old, _ in report.changes if old]
    query = urlencode({"first": first, "last": last, "matched": matched}, doseq=True)
    undo = f"{PATH}/imports/undo?{query}" if first <= last else ""
    if not report.unmatched:
        return JobResult(Message("Bank statement imported."), path=PATH, undo=undo)
    message = Message(
        "Bank statement imported. {count} payment needs matching.",
        "Bank statement imported. {count} payments need matching.",
        count=len(report.unmatched),
    )
    return JobResult(message, path=UNMATCHED, undo=undo)


def _render_upload(request: WebRequest, form: Form) -> Response[str]:
    until, status = get_finances(request).booked_until, 200 if form.is_valid else 422
    template = "office/payments/upload.html"
    return render(request, template, status=status, form=form, booked_until=until)


def _render_rejection(request: WebRequest, form: Form, error: InputError) -> Response[str]:
    """Render a form that resolves an ambiguous statement format, or else the upload's errors."""
    options = [list_options(problem) for problem in error.problems]
    if not all(options):
        form.add_problems(error)
        return _render_upload(request, form)
    questions = list_questions({name for names in options for name in names} | {*form.values})
    template = "office/payments/questions.html"
    return render(request, template, form=form, questions=questions, problems=error.problems)
