"""Pages that preview, create, send and list payment reminders."""

import io
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any

from litestar import Response, get, post
from litestar.exceptions import NotFoundException
from litestar.params import FromPath, FromQuery
from pypdf import PdfWriter

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import perform, start, start_job
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import download, render
from gridpact.apps.web.framework.request_context import (
    RequestContext,
    WebRequest,
    get_context,
    get_finances,
)
from gridpact.apps.web.office.payments.amount_links import PATH
from gridpact.apps.web.office.payments.listing import build_listing
from gridpact.community.actions.payments.reminders import (
    REASONS,
    Remind,
    SendReminders,
    describe_uncovered,
    identify_reminder,
)
from gridpact.community.actions.types import Progress
from gridpact.community.billing.mail import list_paper_members
from gridpact.community.mail.server import address_of
from gridpact.community.views.backups.office_copy import require_copied
from gridpact.community.views.books.letters import compose_reminder, name_reminder
from gridpact.community.views.books.pdf import write_pdf
from gridpact.community.views.payments.finances import Finances
from gridpact.community.views.payments.reminders import (
    DAYS,
    DAYS_MAX,
    path_of,
)
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from gridpact.community.database.reminders import Reminder

REMINDERS = f"{PATH}/reminders"
_PDF = "application/pdf"


@get("/payments/reminders", sync_to_thread=True)
def show_reminders(request: WebRequest, member: FromQuery[str] = "") -> Response[str]:
    """Show the reminders that are due, with all or one member's selected, and the earlier ones."""
    finances = get_finances(request)
    due = finances.reminder_plan.reminders
    members = {member}
    if not member:
        members = {item.member for item in due} - finances.likely_payers
        members -= finances.reminder_plan.uncovered
    selected = [identify_reminder(reminder) for reminder in due if reminder.member in members]
    return _render(request, Form({"days": str(DAYS)}, selections={"letter": selected}))


@post("/payments/reminders", sync_to_thread=True)
def create_reminders(request: WebRequest) -> Response[Any]:
    """Record the selected reminders, and e-mail them if that was asked for."""
    context, form = get_context(request), get_form(request)
    days, selected = int(form.read_decimal("days", 0) or 0), set(form.selections.get("letter", ()))
    if not 1 <= days <= DAYS_MAX:
        form.reject("days", Message("Enter a number from 1 to {limit}.", limit=DAYS_MAX))
    if not selected:
        form.problems.append(Message("Select at least one member."))
    if not form.is_valid:
        return _render(request, form)
    action = Remind(days, selected)
    if not (form.read_flag("send") and _can_mail(context)):
        return start(request, action, REMINDERS)

    def work(progress: Progress) -> JobResult:
        return _send(request, perform(request, action).result, progress)

    return start_job(request, SendReminders.title, REMINDERS, work)


@post("/payments/reminders/send", sync_to_thread=True)
def send_earlier(request: WebRequest) -> Response[Any]:
    """E-mail reminders that were recorded but not sent."""
    context, ids = get_context(request), get_form(request).selections.get("id", ())
    reminders = [item for item in get_finances(request).reminders if str(item.id) in ids]
    if not reminders or not _can_mail(context):
        raise NotFoundException
    return start_job(request, SendReminders.title, REMINDERS, partial(_send, request, reminders))


@get("/payments/reminders/drafts/{member:str}", sync_to_thread=True)
def show_draft(request: WebRequest, member: FromPath[str]) -> Response[bytes]:
    """Render a member's next reminder without recording it."""
    finances = get_finances(request)
    for reminder in finances.reminder_plan.reminders:
        if reminder.member == member:
            letter = compose_reminder(finances.records, reminder, finances.booked_until)
            letter = replace(letter, title=Message("Preview: {title}", title=letter.title))
            return download(write_pdf(finances.office, letter), "preview.pdf", _PDF, inline=True)
    raise NotFoundException


@get("/payments/reminders/letters/{number:int}", sync_to_thread=True)
def download_letter(request: WebRequest, number: FromPath[int]) -> Response[bytes]:
    """Send a recorded reminder."""
    finances = get_finances(request)
    for reminder in finances.reminders:
        if reminder.id == number and (path := path_of(finances.office, reminder)).exists():
            require_copied(finances.office.folder, [path])
            return download(path.read_bytes(), path.name, _PDF)
    raise NotFoundException


@get("/payments/reminders/print.pdf", sync_to_thread=True)
def download_unsent(request: WebRequest) -> Response[bytes]:
    """Send the current letters that were not e-mailed, in one file."""
    finances, content = get_finances(request), io.BytesIO()
    paths = [path_of(finances.office, reminder) for reminder in _list_unsent(finances)]
    if not paths or not all(path.exists() for path in paths):
        raise NotFoundException
    require_copied(finances.office.folder, paths)
    with PdfWriter() as writer:
        for path in paths:
            writer.append(path, import_outline=False)
        writer.write(content)
    return download(content.getvalue(), "reminders.pdf", _PDF)


def _can_mail(context: RequestContext) -> bool:
    return not context.folder.is_demo and bool(context.community.read().office.settings.mail.server)


def _list_unsent(finances: Finances) -> list[Reminder]:
    """Return the reminders without a confirmed e-mail whose deadline and amounts still hold."""
    open_cents = {a.due.item.documents[-1]: a.due.cents for a in finances.open_amounts}
    for row, reason in finances.reminder_plan.skipped:
        if reason == "unassigned_payment":  # The payment was read after the letter was written.
            open_cents.pop(row.number, None)
    return [
        reminder
        for reminder in finances.reminders
        if reminder.mail != "sent"
        and finances.today < reminder.due
        and all(open_cents.get(item.number) == item.cents for item in reminder.items)
    ]


def _send(request: WebRequest, reminders: Sequence[Reminder], progress: Progress) -> JobResult:
    ids = {reminder.id for reminder in reminders}
    warnings: list[Problem | Message] = []
    try:
        outcome = perform(request, SendReminders(ids), progress=progress)
        warnings += (finding.message for finding in outcome.findings)
    except InputError as rejection:  # The reminders are recorded, so this is only a warning.
        warnings += rejection.problems
    sent_count = sum(
        item.id in ids and item.mail == "sent" for item in get_finances(request).reminders
    )
    if rest := len(ids) - sent_count:
        message = Message(
            "{count} reminder was not e-mailed. You can download and print it.",
            "{count} reminders were not e-mailed. You can download and print them.",
            count=rest,
        )
        warnings.append(message)
    summary = Message(
        "{count} reminder was sent.", "{count} reminders were sent.", count=sent_count
    )
    return JobResult(summary, warnings)


def _render(request: WebRequest, form: Form) -> Response[str]:
    finances = get_finances(request)
    plan, parties, unsent = finances.reminder_plan, finances.records.parties, _list_unsent(finances)
    history = build_listing(
        request,
        finances.reminders[::-1],
        lambda letter: (parties[letter.member].name, *(item.number for item in letter.items)),
    )
    on_paper = list_paper_members(finances.office)
    addresses = {key: "" if key in on_paper else address_of(item) for key, item in parties.items()}
    return render(
        request,
        "office/payments/reminders.html",
        status=200 if form.is_valid else 422,
        finances=finances,
        form=form,
        due=[(reminder, identify_reminder(reminder)) for reminder in plan.reminders],
        skipped=[(row, reason, REASONS[reason]) for row, reason in plan.skipped],
        likely_payers=finances.likely_payers,
        uncovered=plan.uncovered,
        statement_hint=describe_uncovered(finances.office, len(plan.uncovered)),
        unsent=unsent,
        mailable=[r.id for r in unsent if r.mail == "unsent" and addresses[r.member]],
        history=history,
        parties=parties,
        can_mail=_can_mail(get_context(request)),
        addresses=addresses,
        name_reminder=name_reminder,
    )
