"""The open questions as entries of the to-do list, and the button that leaves one as it is."""

from typing import TYPE_CHECKING
from urllib.parse import urlencode

from litestar import post
from litestar.response import Redirect

from gridpact.apps.web.framework.actions import perform
from gridpact.apps.web.framework.addresses import own_path
from gridpact.apps.web.framework.forms import get_form
from gridpact.apps.web.framework.rendering import redirect
from gridpact.apps.web.framework.request_context import WebRequest
from gridpact.apps.web.office.tasks import Task
from gridpact.community.actions.questions import LeaveAsItIs, hash_question
from gridpact.community.views.questions import list_questions
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from datetime import datetime

    from gridpact.community.question_types import Question
    from gridpact.community.views.snapshot import Snapshot

_SETTINGS = "/office/settings"
_REMEDIES = {
    "tariff_without_price": (
        Message("A tariff has no price"),
        Message("Enter price"),
        f"{_SETTINGS}/prices/tariffs",
    ),
    "price_below_cost": (
        Message("Some energy is sold at a loss"),
        Message("Review prices"),
        f"{_SETTINGS}/prices",
    ),
    "large_change": (
        Message("A price or fee changes by more than half"),
        Message("Review prices"),
        f"{_SETTINGS}/prices",
    ),
    "low_price": (
        Message("A price is below one cent"),
        Message("Review prices"),
        f"{_SETTINGS}/prices",
    ),
    "high_price": (
        Message("A price is far above the suppliers' price"),
        Message("Review prices"),
        f"{_SETTINGS}/prices",
    ),
    "membership_gap": (
        Message("Readings belong to no member"),
        Message("Show members"),
        "/office/members",
    ),
    "distant_start": (
        Message("A price or fee begins years ahead"),
        Message("Review prices"),
        f"{_SETTINGS}/prices",
    ),
    "unused_price": (
        Message("A price or fee never applies"),
        Message("Review prices"),
        f"{_SETTINGS}/prices",
    ),
    "group_without_fee": (
        Message("A fee group has no fee"),
        Message("Add fee"),
        f"{_SETTINGS}/prices/fees",
    ),
    "fee_without_members": (
        Message("Nobody pays a fee"),
        Message("Show members"),
        "/office/members",
    ),
    "one_off_fee_moved": (
        Message("A billed fee has a new date"),
        Message("Edit the settings file"),
        f"{_SETTINGS}/file",
    ),
    "one_off_fee_replaced": (
        Message("A fee may be billed twice"),
        Message("Edit the settings file"),
        f"{_SETTINGS}/file",
    ),
    "eda_differs": (
        Message("The grid operator contradicts the member table"),
        Message("Show members"),
        "/office/members",
    ),
    "retail_without_vat": (
        Message("A market's retail price is without VAT"),
        Message("Review prices"),
        f"{_SETTINGS}/market",
    ),
    "creditor_id_missing": (
        Message("Direct debits need a creditor id"),
        Message("Enter details"),
        f"{_SETTINGS}/sender",
    ),
    "own_iban": (
        Message("A member has the community's IBAN"),
        Message("Show members"),
        "/office/members",
    ),
    "shared_iban": (
        Message("Members have the same IBAN"),
        Message("Show members"),
        "/office/members",
    ),
    "transfer_diverted": (
        Message("A member may have paid already"),
        Message("Review"),
        "/office/payments/entries",
    ),
    "mandate_restored": (
        Message("An ended mandate is back"),
        Message("Show members"),
        "/office/members",
    ),
    "table_reverts_member": (
        Message("A member table may have been outdated"),
        Message("Show members"),
        "/office/members",
    ),
    "column_doubtful": (
        Message("A column of the member table is not used"),
        Message("Import the table"),
        "/office/members/table",
    ),
    "plant_size_missing": (
        Message("A plant size is missing"),
        Message("Show members"),
        "/office/members",
    ),
    "fuel_unknown": (
        Message("A solar plant feeds in at night"),
        Message("Show members"),
        "/office/members",
    ),
    "device_differs": (
        Message("A member's meter reader differs"),
        Message("Show readings"),
        "/office/readings",
    ),
    "device_readings_differ": (
        Message("A meter reader differs from the file"),
        Message("Replace readings"),
        "/office/readings/devices",
    ),
    "gross_values": (
        Message("Does a plant have its own grid connection?"),
        Message("Show readings"),
        "/office/readings",
    ),
    "grid_price_partial": (
        Message("A grid price covers only some hours"),
        Message("Review prices"),
        f"{_SETTINGS}/prices",
    ),
    "total_differs": (
        Message("A total contradicts the readings"),
        Message("Show readings"),
        "/office/readings",
    ),
    "unknown_message": (
        Message("A message was not understood"),
        Message("Show readings"),
        "/office/readings",
    ),
    "share_not_repaid": (
        Message("A former member holds shares"),
        Message("Repay"),
        "/office/reports/shares",
    ),
    "supplier_duties": (
        Message("Large plants bring a supplier's duties"),
        Message("Show members"),
        "/office/members",
    ),
}
"""The title of each question by its code, and the button to the page that removes its cause."""
_CORRECTIONS = {
    "invoiced_differently": Message("Invoices differ from the present values"),
    "first_day_missing": Message("A changed value needs its first day"),
}
"""The titles of the questions that the page of corrections answers."""
_latest: list[tuple[object, list[Task]]] = []
"""Cache of the last tasks, since comparing all invoices would slow down every page."""


def list_tasks(snapshot: Snapshot, now: datetime) -> list[Task]:
    """Return a task for each open question."""
    # A consortium changes fees and terms without the office, so the hour is part of the version.
    version = snapshot.office.folder, snapshot.office_marks, now.date(), now.hour
    for cached_version, tasks in _latest[:]:
        if cached_version == version:
            return tasks
    tasks = list(map(_build_task, list_questions(snapshot.office)))
    _latest[:] = [(version, tasks)]
    return tasks


@post("/questions/leave", sync_to_thread=True)
def leave_question(request: WebRequest) -> Redirect:
    """Answer a question with `leave`, and return to the list that has shown it."""
    values = get_form(request).values
    action = LeaveAsItIs(values.get("question", ""))
    perform(request, action, values.get("seen") or "none")
    back = own_path(values.get("back") or "/office")
    return redirect(request, back, Message("Answered. The question returns only after a change."))


def _build_task(question: Question) -> Task:
    finding = question.finding
    if finding.code in _CORRECTIONS:
        title, action = _CORRECTIONS[finding.code], Message("Answer")
        return Task(
            title, finding.message, action, "/office/corrections", "help", code=finding.code
        )
    title, action, path = _REMEDIES[finding.code]
    if finding.code == "tariff_without_price":
        path += f"?{urlencode({'tariff': finding.values['tariff']})}"
    elif finding.code == "transfer_diverted":
        path += f"/{finding.values['entry']}"
    elif finding.code == "device_readings_differ":
        path += f"?{urlencode({'question': question.id})}"
    elif finding.code == "share_not_repaid":
        path += f"?repay={question.member}#enter"
    elif question.member and path != "/office/readings":
        action, path = Message("Enter details"), f"/office/members/{question.member}/edit"
    answer = {"question": question.id, "seen": hash_question(question)}
    return Task(title, finding.message, action, path, "help", answer=answer, code=finding.code)
