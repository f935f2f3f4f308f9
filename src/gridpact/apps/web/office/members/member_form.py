"""The form with a member's fields, which adding, editing and admitting an applicant share."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from litestar import Response

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import apply_fresh_plan, start
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.members import labels
from gridpact.apps.web.office.members.preview import build_preview
from gridpact.apps.web.office.next_question import lead_to_question
from gridpact.apps.web.sign_in.auth import guard_bank_accounts
from gridpact.community.actions.members.registration.editing import Edit, list_buses
from gridpact.community.actions.types import Action, ActionOutcome
from gridpact.community.member_types import Person
from gridpact.community.members.applications import Application
from gridpact.community.members.fields import (
    GROUP_FROM,
    LABELS,
    MEMBER_LABELS,
    POINT_LABELS,
    PRICE_FROM,
    SITE_LABELS,
    VAT_FROM,
    Fields,
    count_points,
)
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.views.members.table import get_hints
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE

NEW_POINT = {"point": "", "direction": "consumption", "state": "active"}
_RARE_KEYS = ("percent", "share", "tariff", "price")


@dataclass(frozen=True, slots=True)
class MemberForm:
    """The member form's texts and callbacks for one purpose: adding, editing or admitting."""

    title: Message
    path: str
    """The address to which the form posts."""
    back: str
    button: Message
    """Label of the button that confirms the preview."""
    build_action: Callable[[Fields], Action[Edit, Person]]
    present: Callable[[ActionOutcome[Person]], JobResult]
    stored_points: int = 0
    application: Application | None = None
    stored_vat: str = ""
    """The field `vat` of a stored member, which names its statuses with their first days."""


def render_form(request: WebRequest, use: MemberForm, form: Form) -> Response[str]:
    """Render the form with its values and errors."""
    office = get_context(request).community.read().office
    if not count_points(form.values):
        _add_point(form)
    points = range(count_points(form.values))
    if use.stored_points:
        first_day = first_unbilled_day(office)
        for name in _list_first_days(use.stored_points):
            form.values.setdefault(name, str(first_day) if first_day > FIRST_DATE else "")
    filled = (name for name, text in form.values.items() if text not in {"", "100"})
    opened = {*(name for name in filled if not name.startswith(PRICE_FROM)), *form.errors}
    return render(
        request,
        "office/members/form.html",
        status=200 if form.is_valid else 422,
        use=use,
        form=form,
        labels=LABELS,
        hints=get_hints(office.settings),
        names=labels,
        points=[
            (index, any(f"{key}-{index}" in opened for key in (*_RARE_KEYS, PRICE_FROM)))
            for index in points
        ],
        vat_statuses=[
            (status, labels.describe_value("vat", status, office.settings.currency))
            for status in _list_vat_statuses(office, use.stored_vat)
        ],
        buses=[(bus, bus) for bus in ("", *list_buses(office))],
    )


def submit_form(request: WebRequest, use: MemberForm, form: Form) -> Response[Any]:
    """Take the form's next step: show it again, preview its effects, or save it."""
    community, step = get_context(request).community, form.values.get("step", "")
    if step == "add-point":
        _add_point(form)
    if step in {"add-point", "back"}:
        return render_form(request, use, form)
    snapshot = community.read()
    # Some communities have no metering point ids, and match meter files by the members' names.
    uses_names = any(
        holding.point == person.member.name
        for person in snapshot.members
        for holding in person.member.points
    )
    fields = _read_fields(form, use.stored_points, needs_points=not uses_names)
    action = use.build_action(fields)
    try:
        plan = action.plan(snapshot.office, get_context(request).today)
    except InputError as error:
        form.add_problems(error, {name: name for name in fields})
        return render_form(request, use, form)
    if not form.is_valid:
        return render_form(request, use, form)
    guard_bank_accounts(request, plan.findings, plan.preview.update.people)
    preview = build_preview(snapshot.office, plan.preview.update)
    needs_confirmation = preview.needs_confirmation or bool(plan.questions)
    if needs_confirmation and step != "confirm":
        hidden = fields | {"version": form.values.get("version", "")}
        return render(
            request,
            "office/members/confirm.html",
            use=use,
            preview=preview,
            plan=plan,
            fields=hidden,
        )
    present = lead_to_question(request, use.present)
    if needs_confirmation:
        return start(request, action, use.back, present=present)
    if preview.is_empty:
        return redirect(request, use.back, Message("Nothing has changed."))
    result = present(apply_fresh_plan(request, action, plan, snapshot))
    return redirect(request, result.path, result.summary)


def _list_vat_statuses(office: Office, stored: str) -> list[str]:
    """Return the statuses to choose from. Reverse charge never applies to sales to neighbours."""
    settings = office.settings
    statuses = (
        status
        for status, rule in settings.general_profile.vat.items()
        if not (get_mode(office).issuer == "seller" and rule.category == "AE")
    )
    return list(dict.fromkeys(filter(None, ("private", *statuses, stored))))


def _list_first_days(stored_points: int) -> list[str]:
    return [VAT_FROM, GROUP_FROM, *(f"{PRICE_FROM}-{index}" for index in range(stored_points))]


def _add_point(form: Form) -> None:
    index = count_points(form.values)
    form.values |= {f"{key}-{index}": text for key, text in NEW_POINT.items()}


def _read_fields(form: Form, stored_points: int, *, needs_points: bool) -> dict[str, str]:
    """Return the form's fields, without added metering points that were left empty."""
    rows = [
        {key: form.values.pop(f"{key}-{index}", "") for key in POINT_LABELS}
        for index in range(count_points(form.values))
    ]
    kept = [
        row
        for index, row in enumerate(rows)
        if row["point"].strip() or index < max(1, stored_points)
    ]
    points = {f"{key}-{index}": text for index, row in enumerate(kept) for key, text in row.items()}
    form.values |= points
    return {
        name: form.read_text(name, required=needs_points and name.startswith("point-"))
        for name in (*MEMBER_LABELS, *SITE_LABELS, *points, *_list_first_days(stored_points))
    }
