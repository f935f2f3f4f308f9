"""The to-do entries that lead to the checklists for switching and for going live."""

from datetime import datetime

from gridpact.apps.web.office.tasks import Task
from gridpact.community.demo_guard import is_demo
from gridpact.community.views.launch import (
    has_legal_notice,
    is_dismissed,
    read_address_test,
    read_legal_details,
)
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import Message

PATH = "/office/launch"


def has_invoices(snapshot: Snapshot) -> bool:
    """Return whether the community has issued any document."""
    return any(bill.documents for bills in snapshot.closed_bills.values() for bill in bills)


def is_live(snapshot: Snapshot) -> bool:
    """Return whether a public address has passed its test, and has a legal notice."""
    folder, settings = snapshot.office.folder, snapshot.office.settings
    is_tested = read_address_test(folder) is not None
    return is_tested and has_legal_notice(read_legal_details(folder), settings)


def list_tasks(snapshot: Snapshot, _: datetime) -> list[Task]:
    """Suggest a switch's steps until the first invoices, and then going live."""
    folder = snapshot.office.folder
    if snapshot.office.settings.first_billed_day and not has_invoices(snapshot):
        title = Message("Switch from another program")
        detail = Message("A checklist leads from the member table to the trial month.")
        return [Task(title, detail, Message("Show checklist"), f"{PATH}/switch", "check")]
    if is_demo(folder) or is_dismissed(folder) or not has_invoices(snapshot) or is_live(snapshot):
        return []
    title = Message("Open the web app to your members")
    detail = Message("Optional. A checklist leads to a public address.")
    return [Task(title, detail, Message("Show checklist"), PATH, "globe")]
