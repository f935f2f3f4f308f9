"""The page for the logo and the texts on invoices, with a sample."""

from contextlib import suppress
from typing import TYPE_CHECKING

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.datastructures import UploadFile

from gridpact.apps.web.data.uploads import FILE_BYTES_MAX
from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.forms import Form, build_form
from gridpact.apps.web.framework.rendering import download, redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.billing.periods import PATH
from gridpact.community.actions.billing.documents import SaveDesign
from gridpact.community.billing.design import Design, build_sample, read_design, read_logo
from gridpact.community.billing.mail import compose_body
from gridpact.community.invoicing import write_pdf
from gridpact.community.invoicing.logo import BYTES_MAX, convert_logo
from gridpact.community.invoicing.pdf import MissingFontError, draw_first_page
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.invoicing import Document

LENGTH_MAX, LINES_MAX, MAIL_LENGTH_MAX = 400, 5, 2000


@get("/closing/design", sync_to_thread=True)
def show_design(request: WebRequest) -> Response[str]:
    """Show the form beside a sample invoice."""
    design = _read_or_start_anew(get_context(request).community.source.folder)
    values = {name: getattr(design, name) for name in ("introduction", "closing", "mail_text")}
    return _render(request, Form(values))


@post("/closing/design", request_max_body_size=FILE_BYTES_MAX)
async def change_design(request: WebRequest) -> Response[str]:
    """Check and store the logo and the texts."""
    fields = await request.form()
    file = fields.get("logo")
    logo = await file.read(BYTES_MAX + 1) if isinstance(file, UploadFile) else None
    return await sync_to_thread(_save, request, build_form(fields.multi_items()), logo)


@get("/closing/design/sample.pdf", sync_to_thread=True)
def download_sample(request: WebRequest) -> Response[bytes]:
    """Send the sample invoice."""
    document, logo = _build_sample(request)
    return download(write_pdf(document, logo=logo), "sample.pdf", "application/pdf", inline=True)


@get("/closing/design/sample.png", sync_to_thread=True)
def draw_sample(request: WebRequest) -> Response[bytes]:
    """Send the sample invoice as a picture."""
    return Response(draw_first_page(*_build_sample(request)), media_type="image/png")


def _build_sample(request: WebRequest) -> tuple[Document, bytes]:
    context = get_context(request)
    office = context.community.read().office
    design = _read_or_start_anew(office.folder)
    return build_sample(office, design, context.today), read_logo(office.folder, design.logo)


def _save(request: WebRequest, form: Form, upload: bytes | None) -> Response[str]:
    context = get_context(request)
    folder, logo = context.community.source.folder, b""
    design = Design(
        "" if form.read_flag("remove_logo") else _read_or_start_anew(folder).logo,
        _read_printed_text(request, form, "introduction"),
        _read_printed_text(request, form, "closing"),
        form.read_text("mail_text", max_length=MAIL_LENGTH_MAX, multiline=True),
    )
    with form.catch_problems({"logo": "logo"}):
        logo = b"" if upload is None else convert_logo(upload)
        if form.is_valid:
            outcome = perform(request, SaveDesign(design, logo))
            return redirect(request, f"{PATH}/design", outcome.summary)
    return _render(request, form, is_logo_lost=bool(logo))


def _read_printed_text(request: WebRequest, form: Form, name: str) -> str:
    """Return a text, and reject it now if it would keep a document from being rendered."""
    context = get_context(request)
    text = form.read_text(name, max_length=LENGTH_MAX, multiline=True).replace("\t", " ")
    if len(text.splitlines()) > LINES_MAX:
        form.reject(name, Message("Enter at most {limit} lines.", limit=LINES_MAX))
    if text and name not in form.errors:
        sample = build_sample(context.community.read().office, Design(closing=text), context.today)
        try:
            write_pdf(sample)
        except MissingFontError as error:
            message = Message(
                "No installed font can display {text}. Change the text, or install a font that "
                "has it.",
                text=repr(error.text),
            )
            form.reject(name, message)
        except InputError as error:
            form.reject(name, error.problems[0])
    return text


def _read_or_start_anew(folder: Path) -> Design:
    """Return the stored design, or an empty one, so that saving repairs a damaged file."""
    with suppress(InputError):
        return read_design(folder)
    return Design()


def _render(request: WebRequest, form: Form, *, is_logo_lost: bool = False) -> Response[str]:
    context = get_context(request)
    office = context.community.read().office
    design = _read_or_start_anew(office.folder)
    sample = build_sample(office, design, context.today)
    if is_logo_lost:  # Browsers cannot keep a file in a form that is shown again.
        form.reject("logo", Message("Choose the logo again."))
    return render(
        request,
        "office/billing/design.html",
        status=200 if form.is_valid else 422,
        form=form,
        has_logo=bool(design.logo),
        is_logo_damaged=bool(design.logo) and not read_logo(office.folder, design.logo),
        mail=compose_body(office, sample.member.name, [sample], design.mail_text),
        language=office.settings.language.replace("_", "-"),
        megabytes=BYTES_MAX // 2**20,
    )
