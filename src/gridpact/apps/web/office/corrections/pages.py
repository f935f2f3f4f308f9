"""The page that asks about first days and about differences to invoices, and adds manual rows."""

from typing import TYPE_CHECKING, Any

from litestar import Response, get, post
from litestar.params import FromPath, FromQuery
from litestar.response import Redirect

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import finish, perform, start
from gridpact.apps.web.framework.forms import Form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.corrections.first_days import list_first_day_rows
from gridpact.apps.web.office.corrections.summary import summarize_correction
from gridpact.apps.web.office.next_question import CORRECTIONS, lead_to_question
from gridpact.apps.web.office.table_page import select_page
from gridpact.community.actions.corrections.differences import (
    AnswerDifferences,
    check_plan,
    hash_differences,
)
from gridpact.community.actions.corrections.manual_rows import AddManualRow, WithdrawManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.facts.differences import find_differences
from gridpact.community.findings import Level
from gridpact.community.governance.fee_checks import check_fees
from gridpact.community.modes.lookup import get_mode
from gridpact.community.views.corrections.pending import list_differences, list_waiting_rows
from gridpact.community.views.corrections.plan import plan_correction
from gridpact.community.views.corrections.questions import ENDED_DAYS_ONLY, list_open_differences
from gridpact.community.views.corrections.value_changes import list_value_changes
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import DayRange, Message

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.community.actions.types import ActionOutcome
    from gridpact.community.facts.base import Difference
    from gridpact.community.office import Office
    from gridpact.community.views.corrections.value_changes import ValueChange

_AMOUNT = "net:"
"""The prefix of the fields for the amounts that a person has to calculate."""


@get("/corrections", sync_to_thread=True)
def show_corrections(request: WebRequest) -> Response[str]:
    """Show the open question, the periods that were left as invoiced, and the manual rows."""
    return _render_page(request)


@post("/corrections/first-day", sync_to_thread=True)
def set_first_day(request: WebRequest) -> Response[Any]:
    """Answer from which day a value holds."""
    context, form = get_context(request), get_form(request)
    # The page has a form for each value, and numbers their fields.
    name = next((name for name in form.values if name.startswith("day")), "day")
    if day := form.read_date(name, required=True):
        action = SetFirstDay(form.values.get("key", ""), day)
        try:
            action.plan(context.community.read().office, context.today)
        except InputError as error:
            form.add_problems(error, {"day": name})
        else:

            def present(outcome: ActionOutcome[None]) -> JobResult:
                summary = Message("The new value holds from {day}.", day=action.day)
                return JobResult(summary, findings=outcome.findings)

            seen = form.values.get("seen", "")
            return start(request, action, CORRECTIONS, seen, lead_to_question(request, present))
    return _render_page(request, answer=form)


@post("/corrections/answer", sync_to_thread=True)
def answer_differences(request: WebRequest) -> Response[Any]:
    """Bill the differences that the page has shown, or leave their periods as invoiced."""
    context, form = get_context(request), get_form(request)
    action, summary = AnswerDifferences(is_billed=False), Message("The periods stay as invoiced.")
    fields = {name.removeprefix(_AMOUNT): name for name in form.values if name.startswith(_AMOUNT)}
    if form.read_choice("answer", ("bill", "leave")) == "bill":
        amounts = {
            key: int((form.read_decimal(name, 2, required=True) or 0) * 100)
            for key, name in fields.items()
        }
        action = AnswerDifferences(True, form.read_text("reason"), amounts)
        summary = Message("The next documents bill the difference.")
    if form.is_valid:
        # A job could not return the form with its text.
        with form.catch_problems(fields | {"reason": "reason"}):
            action.plan(context.community.read().office, context.today)
    if not form.is_valid:
        return _render_page(request, answer=form)

    def present(outcome: ActionOutcome[None]) -> JobResult:
        return JobResult(summary, findings=outcome.findings)

    # An answer covers only the differences that somebody has seen.
    return start(request, action, CORRECTIONS, form.values.get("seen") or "none", present)


@get("/corrections/periods/{name:str}", sync_to_thread=True)
def preview_correction(
    request: WebRequest, name: FromPath[str], fact: FromQuery[str] = ""
) -> Response[str]:
    """Show the correction of one fact of one period."""
    context = get_context(request)
    office = context.community.read().office
    plan = CorrectPeriod(name, [fact]).plan(office, context.today)
    return render(
        request,
        "office/billing/correction.html",
        plan=plan,
        summary=summarize_correction(office, plan.preview, context.translator),
        is_invoiced=name in office.issued_periods(),
        days={name: DayRange(*office.settings.days_of(name))},
        name=name,
        fact=fact,
    )


@post("/corrections/periods/{name:str}", sync_to_thread=True)
def correct_period(request: WebRequest, name: FromPath[str]) -> Redirect:
    """Correct a period."""
    form = get_form(request)
    settings = get_context(request).community.read().office.settings
    settings.days_of(name)  # This rejects an invalid name.

    def present(outcome: ActionOutcome[list[Difference[Any]]]) -> JobResult:
        summary = Message("The next documents bill the difference.")
        return JobResult(summary, findings=outcome.findings)

    action = CorrectPeriod(name, [form.read_text("fact")])
    return start(request, action, CORRECTIONS, form.values.get("seen", ""), present)


@post("/corrections/rows", sync_to_thread=True)
def add_row(request: WebRequest) -> Response[Any]:
    """Add a manual row."""
    form = get_form(request)
    action = AddManualRow(
        form.read_text("member", required=True),
        int((form.read_decimal("amount", 2, required=True) or 0) * 100),
        form.read_text("text", required=True),
        form.read_text("row_period"),
        form.values.get("kind") == "self_billed",
        form.read_flag("has_vat"),
    )
    if form.is_valid:
        try:
            context = get_context(request)
            findings = action.plan(context.community.read().office, context.today).findings
            outcome = perform(request, action, back=CORRECTIONS, strict=True)
        except InputError as error:
            fields = {name: name for name in ("member", "amount", "text")}
            form.add_problems(error, fields | {"period": "row_period"})
        else:
            notes = [finding for finding in findings if finding.level is Level.NOTE]
            result = JobResult(outcome.summary, findings=notes)
            return finish(request, action.title, CORRECTIONS, result)
    return _render_page(request, row=form)


@post("/corrections/rows/{number:int}/withdraw", sync_to_thread=True)
def withdraw_row(request: WebRequest, number: FromPath[int]) -> Redirect:
    """Withdraw a manual row."""
    return redirect(request, CORRECTIONS, perform(request, WithdrawManualRow(number)).summary)


def _render_page(
    request: WebRequest, *, answer: Form | None = None, row: Form | None = None
) -> Response[str]:
    answer, row = answer or Form(), row or Form({"kind": "invoice", "has_vat": "on"})
    snapshot, period = get_context(request).community.read(), request.query_params.get("period", "")
    office, settings = snapshot.office, snapshot.office.settings
    names = {*snapshot.closed_bills, *map(settings.period, office.open_days())}
    days = {
        name: DayRange(*settings.days_of(name))
        for name in sorted(filter(settings.bills_period, names), key=settings.days_of, reverse=True)
    }
    members = sorted(
        (
            (person.id, f"{person.member.name} ({person.member.party.id})")
            for person in snapshot.members
        ),
        key=lambda option: option[1].casefold(),
    )
    first_days = list_first_day_rows(office)
    for index, item in enumerate(first_days):
        answer.values.setdefault(f"day-{index}", str(item.proposal))
    values: dict[str, Any] = {"plan": None, "problems": (), "left": (), "waiting": ()}
    try:
        values |= _preview_answer(request, office)
        left = find_differences(get_mode(office).read_facts(), are_left=True)
        values |= {"left": _list_rows(office, left), "waiting": list_waiting_rows(office)}
    except InputError as error:  # For example, the tax profile has no rate for a new status.
        values["problems"] = [Problem("", problem.message_source) for problem in error.problems]
    return render(
        request,
        "office/billing/corrections.html",
        status=200 if answer.is_valid and row.is_valid else 422,
        answer=answer,
        form=row,
        first_days=first_days,
        fee_findings=check_fees(office),
        choice=Form({"period": period}),
        compared=_list_rows(office, {period: list_differences(office, period)} if period else {}),
        days=days,
        closed=[option for option in days.items() if option[0] in snapshot.closed_bills],
        members=members,
        page=select_page(request, values.pop("waiting"), lambda row: f"{row.name} {row.text}"),
        **values,
    )


def _preview_answer(request: WebRequest, office: Office) -> dict[str, Any]:
    """Return the template's values for the question about differences, if it is open."""
    if not (differences := list_open_differences(office)):
        return {}
    context = get_context(request)
    plan = plan_correction(office, differences, context.today)
    return {
        "plan": plan,
        "summary": summarize_correction(office, plan, context.translator),
        "findings": check_plan(office, plan),
        "seen": hash_differences(plan),
        "ended_days_only": ENDED_DAYS_ONLY,
        "amount_prefix": _AMOUNT,
    }


def _list_rows(
    office: Office, differences: Mapping[str, Sequence[Difference[Any]]]
) -> list[tuple[str, str, list[ValueChange]]]:
    """Return the period, the fact and the changed values of each difference."""
    return [
        (period, item.fact, list_value_changes(office.settings, {period: [item]}))
        for period, items in differences.items()
        for item in items
    ]
