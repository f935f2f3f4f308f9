"""To-do items about the contracts of an organiser's market."""

from datetime import datetime

from gridpact.apps.web.office.contracts.listing import PATH
from gridpact.apps.web.office.tasks import Task
from gridpact.community.contracts.listing import (
    check_organiser_account,
    list_contract_rows,
    list_seller_warnings,
)
from gridpact.community.views.snapshot import Snapshot
from gridpact.core.text.translation import Message


def list_tasks(snapshot: Snapshot, now: datetime) -> list[Task]:
    """List a market without contracts, and the warnings about sellers and the organiser."""
    office, tasks = snapshot.office, []
    if not (office.settings.has_contracts and snapshot.members):
        return []
    rows = list_contract_rows(office, snapshot.people.values(), now.date())
    if not rows:
        detail = Message("Invite the sellers to make offers, or record a contract on paper.")
        tasks.append(Task(Message("No contracts yet"), detail, Message("Review"), PATH, "exchange"))
    warnings = list(list_seller_warnings(office, rows))
    if incomplete := [warning for warning in warnings if warning.topic == "details"]:
        title = Message(
            "{count} seller lacks details for invoices",
            "{count} sellers lack details for invoices",
            count=len(incomplete),
        )
        path = f"/office/members/{incomplete[0].seller.id}/edit"
        tasks.append(Task(title, incomplete[0].text, Message("Enter details"), path, "people"))
    if statuses := [warning for warning in warnings if warning.topic == "vat"]:
        title = Message(
            "Check the VAT status of {count} seller",
            "Check the VAT status of {count} sellers",
            count=len(statuses),
        )
        path = f"/office/members/{statuses[0].seller.id}/edit"
        tasks.append(Task(title, statuses[0].text, Message("Review"), path, "alert"))
    if text := check_organiser_account(office, rows):
        title, path = Message("Your bank account is missing"), "/office/settings/sender"
        tasks.append(Task(title, text, Message("Enter details"), path, "bank"))
    return tasks
