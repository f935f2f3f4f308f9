"""The steps that all settings pages share: show a form, check it and save it."""

from collections.abc import Sequence
from dataclasses import replace
from datetime import date, timedelta
from typing import Any

from litestar import Response

from gridpact.apps.web.data.jobs import JobResult
from gridpact.apps.web.framework.actions import start
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import RequestContext, WebRequest, get_context
from gridpact.apps.web.office.next_question import lead_to_question
from gridpact.apps.web.office.settings.fields import (
    SINCE,
    Dating,
    Group,
    Timeline,
    list_fields,
    show_values,
)
from gridpact.apps.web.sign_in.auth import guard_bank_accounts
from gridpact.apps.web.words import language_for
from gridpact.community.actions.settings.edits import SaveSettings
from gridpact.community.actions.settings.settings_file import (
    Changes,
    SettingsText,
    check_settings,
    edit_settings,
    read_settings_text,
)
from gridpact.community.actions.types import ActionOutcome
from gridpact.community.office import Office
from gridpact.community.readings.day_prices import first_unbilled_day
from gridpact.community.readings.gaps import days_with_readings
from gridpact.community.views.readings.completeness import find_first_day
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import FIRST_DATE

PATH = "/office/settings"
VERSION = "before"
"""Name of the hidden field with the version of the settings that a form was filled from."""
SAVED = Message("The settings are saved.")


def read_timeline(office: Office) -> Timeline:
    """Return the first uninvoiced day and whether any energy is recorded."""
    unbilled = first_unbilled_day(office)
    return Timeline(unbilled, find_first_day(office) is not None)


def propose_day(office: Office, today: date) -> date:
    """Return the start of the next billing period, so that energy used so far keeps its price.

    A community without invoices begins with the period of its first readings, or the current one.
    """
    settings, unbilled = office.settings, first_unbilled_day(office)
    if unbilled == FIRST_DATE:
        return settings.days_of(settings.period(min(days_with_readings(office), default=today)))[0]
    first, last = settings.days_of(settings.period(today))
    return max(unbilled, today if today == first else last + timedelta(days=1))


def fill_form(context: RequestContext, groups: Sequence[Group], entry: str = "") -> Form:
    """Return a form with the stored values."""
    # The version is read first: an edit between the two reads then causes a conflict, not a loss.
    version = read_settings_text(context.folder.path).version
    office, fields = context.community.read().office, list_fields(groups)
    values = show_values(fields, office.settings, context.translator, entry)
    # Before the first readings, a change more likely completes the setup than starts on a day.
    has_day = read_timeline(office).has_energy or any(f.dating is Dating.REQUIRED for f in fields)
    since = str(propose_day(office, context.today)) if has_day else ""
    return Form(values | {VERSION: version, SINCE: since})


def render_tab(request: WebRequest, template: str, form: Form, **values: object) -> Response[Any]:
    """Render a settings page with its form."""
    office = get_context(request).community.read().office
    return render(
        request,
        f"office/settings/{template}.html",
        status=200 if form.is_valid else 422,
        form=form,
        office=office,
        **values,
    )


def check_changes(
    request: WebRequest, form: Form, changes: Changes, blamed_field: str = ""
) -> SettingsText | None:
    """Return the edited settings file's text if it is valid; else record the errors in the form.

    Args:
        blamed_field: the field that shows errors which arise from a combination of values.
    """
    if not form.is_valid:
        return None
    stored = read_settings_text(get_context(request).folder.path)
    return check_text(request, form, edit_settings(stored.text, changes), blamed_field)


def check_text(
    request: WebRequest, form: Form, text: str, blamed_field: str = ""
) -> SettingsText | None:
    """Check a whole settings text, as `check_changes` does."""
    community = get_context(request).community
    new = SettingsText(text, form.values.get(VERSION, ""))
    try:
        community.jobs.require_key()
        check_settings(community.read().office, new)
    except InputError as error:
        for problem in error.problems:
            if blamed_field and problem.where:
                form.reject(blamed_field, Problem("", problem.message_source))
            else:
                form.problems.append(problem)
        return None
    return new


def begin_saving(
    request: WebRequest,
    new: SettingsText,
    back: str,
    mail_password: str = "",
    mailbox_password: str = "",
) -> Response[Any]:
    """Save validated settings in a background job, since new prices may re-settle many days."""

    def present(outcome: ActionOutcome[int]) -> JobResult:
        days, state = outcome.result, request.app.state
        settings = get_context(request).community.read().office.settings
        state.site = replace(
            state.site,
            name=settings.name,
            country=settings.country,
            language=language_for(settings.language, "en"),
        )
        repriced = Message(
            "The settings are saved. {count} day was settled again.",
            "The settings are saved. {count} days were settled again.",
            count=days,
        )
        return JobResult(repriced if days else SAVED, findings=outcome.findings)

    action = SaveSettings(new, mail_password, mailbox_password)
    context = get_context(request)
    guard_bank_accounts(
        request, action.plan(context.community.read().office, context.today).findings
    )
    return start(request, action, back, present=lead_to_question(request, present), strict=True)
