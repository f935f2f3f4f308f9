"""The checklist for a community that comes from another billing program."""

from datetime import date, timedelta
from typing import Any

from litestar import Response, get

from gridpact.apps.web.framework.rendering import render
from gridpact.apps.web.framework.request_context import WebRequest, get_context
from gridpact.apps.web.office.launch.checklist import Step
from gridpact.apps.web.office.launch.tasks import has_invoices
from gridpact.community.banking.sepa_rules import MANDATE_LIFETIME
from gridpact.community.ledger_days import settled_day
from gridpact.community.payments.other_items import read_opening_balances
from gridpact.community.views.members.questions import ask_about_terms
from gridpact.community.views.questions import select_open
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import DayRange, Message, join_names
from gridpact.energy.tables.calendar import days_between

_TABLE = "/office/members/table"


@get("/launch/switch", sync_to_thread=True)
def show_switch(request: WebRequest) -> Response[Any]:
    """Show the steps with their states."""
    context = get_context(request)
    steps = list_switch_steps(context.community.read(), context.today)
    return render(request, "office/launch/switching.html", checklist=steps)


def list_switch_steps(snapshot: Snapshot, today: date) -> list[Step]:
    """Return the steps up to the trial month. Without a first billed day, that is the only one."""
    day = snapshot.office.settings.first_billed_day
    detail = (
        Message("gridpact bills from {day} on, and never before.", day=day)
        if day
        else Message("Enter the day after the last period that the other program bills.")
    )
    title, button = Message("First billed day"), Message("Open settings")
    first = Step("day", title, bool(day), detail, button, "/office/settings/payments")
    if day is None:
        return [first]
    return [
        first,
        _check_members(snapshot),
        _check_mandates(snapshot, max(day, today)),
        _check_prices(snapshot),
        _check_balances(snapshot),
        *_check_trial(snapshot, day - timedelta(days=1)),
    ]


def _check_members(snapshot: Snapshot) -> Step:
    count = len(snapshot.members)
    detail = (
        Message(
            "The community has {count} member.", "The community has {count} members.", count=count
        )
        if count
        else Message("Upload the other program's member table. eegfaktura's export works as it is.")
    )
    return Step("members", Message("Members"), bool(count), detail, Message("Upload table"), _TABLE)


def _check_mandates(snapshot: Snapshot, day: date) -> Step:
    uses = [
        (member.name, member.mandate.signed, member.mandate_last_used)
        for member in (person.member for person in snapshot.members)
        if member.mandate
    ]
    expired = [
        name for name, signed, used in uses if day > max(signed, used or signed) + MANDATE_LIFETIME
    ]
    if not snapshot.members:
        detail = Message("They stay valid if the table has their references and dates.")
    elif expired:
        detail = Message(
            "{count} mandate has no known use in the last 36 months: {names}. Enter its last "
            "direct debit.",
            "{count} mandates have no known use in the last 36 months: {names}. Export the member "
            "table, fill in “Last direct debit”, and upload it again.",
            count=len(expired),
            names=join_names(expired),
        )
    else:
        detail = Message(
            "Members with a mandate: {mandates} of {total}.",
            mandates=len(uses),
            total=len(snapshot.members),
        )
    is_done = bool(snapshot.members) and not expired
    return Step("mandates", Message("Mandates"), is_done, detail, Message("Upload table"), _TABLE)


def _check_prices(snapshot: Snapshot) -> Step:
    office = snapshot.office
    members = [person.member for person in snapshot.members]
    question = next(iter(select_open(office, ask_about_terms(office, members))), None)
    detail = Message("Enter the other program's tariffs and fees, so that the totals can agree.")
    if question:
        detail = question.finding.message
    title, is_done = Message("Prices and fees"), bool(members) and question is None
    return Step(
        "prices", title, is_done, detail, Message("Open settings"), "/office/settings/prices"
    )


def _check_balances(snapshot: Snapshot) -> Step:
    is_done = bool(read_opening_balances(snapshot.office.folder))
    detail = Message(
        "Enter what members still owe or are owed after the other program's last invoices, if "
        "anything. A cooperative also enters its shares, under Reports."
    )
    title, button = Message("Opening balances"), Message("Enter opening balances")
    return Step("balances", title, is_done, detail, button, "/office/payments/opening")


def _check_trial(snapshot: Snapshot, last_day: date) -> list[Step]:
    office = snapshot.office
    period = office.settings.period(last_day)
    days = DayRange(*office.settings.days_of(period))
    is_read = all(settled_day(office, day) for day in days_between(*days))
    readings = Message("Upload the readings of {period}. They are never billed.", period=days)
    trial = Message(
        "Compare each member's total of {period} with the other program's. Nothing is issued.",
        period=days,
    )
    return [
        Step(
            *("readings", Message("Readings"), is_read, readings),
            *(Message("Upload readings"), "/office/readings#upload"),
        ),
        # A comparison stores nothing, so only the first invoices show that it is over.
        Step(
            *("trial", Message("Trial month"), has_invoices(snapshot), trial),
            *(Message("Compare totals"), f"/office/closing/{period}/compare"),
            is_tracked=False,
        ),
    ]


HANDLERS = [show_switch]
