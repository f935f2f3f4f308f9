"""The public form with which a household applies for membership."""

import re
from typing import Any

from litestar import Response, Router, get, post

from gridpact.apps.web.credentials.rate_limit import RateLimitError
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.framework.site import Part
from gridpact.community.actions.members.registration.admission import compose_mandate
from gridpact.community.actions.members.registration.field_reader import read_fields
from gridpact.community.member_types import key_of
from gridpact.community.members.applications import JoiningTerms, is_accepting, store_application
from gridpact.community.settings import Settings
from gridpact.community.views.launch import read_legal_details
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

_REQUIRED_KEYS = ("name", "street", "postcode", "town", "email")


@get("/apply", sync_to_thread=True)
def show_application_form(request: WebRequest) -> Response[Any]:
    """Show the form, or say that the community takes no applications."""
    return _render_form(request, Form({"payment": "debit"}))


@post("/apply", sync_to_thread=True)
def submit_application(request: WebRequest) -> Response[Any]:
    """Store an application. It is not compared with the members, so it reveals none of them."""
    context, form = get_context(request), get_form(request)
    settings, folder = context.community.read().office.settings, context.folder.path
    if not is_accepting(folder):
        return _render_form(request, form)
    consent = read_consent(form, compose_mandate(settings, context.translator))
    terms = _read_accepted_terms(form, context)
    fields = _read_applicant(form, settings, context)
    if not form.is_valid:
        return _render_form(request, form, 422)
    try:
        address = request.client.host if request.client else ""
        context.site.application_limiter.begin(
            fields["email"].casefold(), address, context.site.now_s()
        )
        store_application(folder, fields, consent, context.now, terms)
    except RateLimitError as error:
        form.problems.append(
            Message(
                "Too many applications were sent from here. Try again in {count} minute.",
                "Too many applications were sent from here. Try again in {count} minutes.",
                count=-(-error.wait_s // 60),
            )
        )
    except InputError as error:
        form.add_problems(error)
    else:
        return redirect(request, "/apply/received")
    return _render_form(request, form, 429)


@get("/apply/received", sync_to_thread=True)
def confirm_application(request: WebRequest) -> Response[Any]:
    """Show an applicant the next steps."""
    sender = get_context(request).community.read().office.settings.sender
    return render(request, "applications/received.html", contact=sender.email)


def read_consent(form: Form, mandate: str) -> str:
    """Return the mandate's text if the applicant pays by direct debit."""
    if form.read_choice("payment", ("debit", "transfer")) != "debit":
        return ""
    if not mandate or form.values.get("wording") != digest_mandate(mandate):
        form.values["consent"] = ""
        form.problems.append(Message("The terms of payment have changed. Please read them again."))
    elif not form.read_flag("consent"):
        form.reject("consent", Message("Agree to the mandate, or choose payment by bank transfer."))
    return mandate


def _load_terms(context: RequestContext) -> tuple[JoiningTerms | None, str]:
    """Return the present terms, if there are any, and a hash of their wording."""
    details = read_legal_details(context.folder.path)
    terms = JoiningTerms(details.terms, details.terms_summary)
    return terms if terms.text else None, sha256("\0".join(terms).encode()).hex()


def _read_accepted_terms(form: Form, context: RequestContext) -> JoiningTerms | None:
    """Return the present terms, and reject the form unless it has accepted this very wording."""
    terms, digest = _load_terms(context)
    if terms and form.values.get("terms_wording") != digest:
        form.values["accepts_terms"] = ""
        form.reject("accepts_terms", Message("The terms have changed. Please read them again."))
    elif terms and not form.read_flag("accepts_terms"):
        form.reject("accepts_terms", Message("Accept the terms to apply."))
    return terms


def _read_applicant(form: Form, settings: Settings, context: RequestContext) -> dict[str, str]:
    """Return the applicant as a member's fields, and record their errors in the form."""
    fields = {key: form.read_text(key, required=True) for key in _REQUIRED_KEYS}
    fields |= {key: form.read_text(key) for key in ("iban", "holder", "plant")}
    directions: dict[str, tuple[str, str]] = {}
    for direction in ("consumption", "generation"):
        if point := _read_point(form, direction, settings):
            directions[key_of(point)] = point, "both" if key_of(point) in directions else direction
    if not directions:
        form.reject("consumption", Message("Enter at least one metering point."))
    if fields["plant"] and not form.values.get("generation", "").strip():
        form.reject("generation", Message("Enter the metering point at which the plant feeds in."))
    names = {key: key for key in fields} | {"point-0": "consumption"}
    for index, (point, direction) in enumerate(directions.values()):
        fields |= {f"point-{index}": point, f"direction-{index}": direction}
        names[f"point-{index}"] = "generation" if direction == "generation" else "consumption"
    signed = str(context.today) if form.values.get("payment") == "debit" else ""
    with form.catch_problems(names):
        fields["iban"] = read_fields(settings, fields | {"signed": signed}).member.party.iban
    return fields


def _read_point(form: Form, name: str, settings: Settings) -> str:
    """Return a metering point. Applicants tend to enter the meter's serial number instead."""
    point = form.read_text(name, max_length=60)
    length, country = settings.local_rules.point_length, settings.country
    if not (point and length):
        return point
    point = key_of(point).upper()
    if len(point) != length or not re.fullmatch(f"{country}[0-9A-Z]*", point):
        text = Message(
            "A metering point has {length} characters and begins with {country}.",
            length=length,
            country=country,
        )
        form.reject(name, text)
    return point


def _render_form(request: WebRequest, form: Form, status: int = 200) -> Response[str]:
    context = get_context(request)
    settings = context.community.read().office.settings
    if not is_accepting(context.folder.path):
        return render(
            request, "applications/closed.html", status=404, contact=settings.sender.email
        )
    mandate = compose_mandate(settings, context.translator)
    terms, terms_wording = _load_terms(context)
    return render(
        request,
        "applications/form.html",
        status=status,
        form=form,
        mandate=mandate,
        wording=digest_mandate(mandate),
        keeps_supplier=not settings.bills_grid_import(context.today),
        terms=terms,
        terms_wording=terms_wording,
    )


def digest_mandate(mandate: str) -> str:
    """Hash a direct debit mandate's text, so that consent is recorded for the wording shown."""
    return sha256(mandate.encode()).hex()


# An application copies a router, but would wrap a bare handler in a thread again each time.
APPLYING = Part(
    [Router("/", route_handlers=[show_application_form, submit_application, confirm_application])]
)
