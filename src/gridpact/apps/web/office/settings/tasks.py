"""To-do items about the settings, the copy, backups and the server's disk."""

import shutil
import time
from collections.abc import Iterator
from datetime import date, datetime, timedelta
from pathlib import Path

from gridpact.apps.web.office.settings.backups.copy_state import is_holding_back
from gridpact.apps.web.office.tasks import Task
from gridpact.community.actions.backups.schedule import (
    read_failure,
    read_last_backup,
    read_schedule,
)
from gridpact.community.actions.backups.unconfirmed_code import find_code
from gridpact.community.backups.restore import read_restore
from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.demo_guard import is_demo
from gridpact.community.governance.fee_checks import find_fee_proposal, list_unagreed_fees
from gridpact.community.governance.price_checks import (
    find_open_price_proposal,
    list_unagreed_prices,
)
from gridpact.community.modes.lookup import get_mode
from gridpact.community.settings import Settings, get_status_on
from gridpact.community.views.backups.office_copy import (
    check_damage,
    check_deletions,
    describe_state,
    list_held_back,
    list_statuses,
)
from gridpact.community.views.governance.anchoring import check_anchors
from gridpact.community.views.snapshot import Snapshot
from gridpact.community.views.trading.default_quotes import DefaultQuotes
from gridpact.core.text.translation import Message, join_messages
from gridpact.node.office_copy.status import CopyStatus

BACKUPS = "/office/settings/backups"
DAILY_AGE_MAX, MANUAL_AGE_MAX = timedelta(days=2), timedelta(days=7)
"""Age at which a backup is overdue, with and without a daily schedule."""
FREE_BYTES_MIN = 2**30
"""Free disk space below which a warning is shown. A month of 300 households takes a tenth."""
NEW_PRICE_AGE_MAX = timedelta(days=30)
"""How long a supplier's price can cause a task. The office may well keep the default quotes."""


def is_complete(settings: Settings, today: date) -> bool:
    """Return whether the community's sender details are sufficient for invoices."""
    sender, profile = settings.sender, settings.general_profile
    is_untaxed = profile.get_status(get_status_on(settings.vat, today)).category == "O"
    has_address = sender.street and sender.town and (sender.post_code or not profile.qr_bill)
    return bool(has_address and sender.iban and (sender.tax_number or sender.vat_id or is_untaxed))


def list_tasks(snapshot: Snapshot, now: datetime) -> list[Task]:
    """Return the open tasks of this section."""
    office, tasks = snapshot.office, []
    # An organiser without a fee issues no invoices in its own name.
    issues_invoices = get_mode(office).issuer == "community" or office.settings.has_fees
    if issues_invoices and not is_complete(office.settings, now.date()):
        title = Message("Your details for invoices are incomplete")
        detail = Message("Invoices need the community's address, tax number and bank account.")
        path = "/office/settings/sender"
        tasks.append(Task(title, detail, Message("Enter details"), path, "settings"))
    if list_unagreed_fees(office) and not find_fee_proposal(office):
        title = Message("The validators have not agreed to the fees")
        detail = Message("Fees from the settings are billed only after a proposal.")
        path = "/network/proposals/new?kind=fees"
        tasks.append(Task(title, detail, Message("Propose"), path, "network"))
    if list_unagreed_prices(office) and not find_open_price_proposal(office):
        title = Message("The validators have not agreed to the prices")
        detail = Message("Prices from the settings are billed only after a proposal.")
        path = "/network/proposals/new?kind=prices"
        tasks.append(Task(title, detail, Message("Propose"), path, "network"))
    if is_demo(office.folder):
        return tasks
    if code := find_code(office.folder):
        title = Message("The recovery code is not confirmed")
        detail = Message("Only the person who has created it can see it and write it down.")
        tasks.append(Task(title, detail, Message("Show the code"), code.page, "shield", "bad"))
    tasks += _list_quote_tasks(snapshot, now.date())
    if not (restore := read_restore(office.folder)).is_reviewed:
        title = restore.title
        detail = Message(
            "Later changes of mandates, bank accounts, memberships, suppliers' prices, logins and "
            "passwords are missing. Repeat them before the next direct debit."
        )
        tasks.append(Task(title, detail, Message("Check the records"), BACKUPS, "alert", "bad"))
    # Backups are dated by the wall clock, even in a rehearsal.
    wall_time = datetime.fromtimestamp(time.time(), now.tzinfo) if office.is_rehearsal else now
    statuses = list_statuses(office.folder)
    tasks += _check_copies(office.folder, statuses)
    tasks += _check_backups(office.folder, wall_time, has_copy=bool(statuses))
    tasks += _check_anchors(snapshot)
    if (free := shutil.disk_usage(office.folder).free) < FREE_BYTES_MIN:
        title = Message("The server's disk is almost full")
        detail = Message("{size} MB are free. Delete or move other files.", size=free // 10**6)
        tasks.append(Task(title, detail, Message("Review backups"), BACKUPS, "alert", "bad"))
    return tasks


def _check_anchors(snapshot: Snapshot) -> Iterator[Task]:
    findings = check_anchors(snapshot.office.folder, snapshot.office.settings)
    # New documents alone are no task, because the server anchors them within seconds.
    if any(item.level == "warning" and item.code != "documents_unanchored" for item in findings):
        title, detail = Message("Anchoring needs attention"), (item.message for item in findings)
        path = "/manual/how-to/child-chains.md"
        yield Task(title, join_messages(" ", *detail), Message("Read the manual"), path, "network")


def _check_copies(folder: Path, statuses: list[CopyStatus]) -> Iterator[Task]:
    action = Message("Review the copy")
    if not statuses:
        title, action = Message("There is no copy yet"), Message("Set up the copy")
        detail = Message(
            "With a copy on another disk or a WebDAV server, a lost disk loses nothing."
        )
        yield Task(title, detail, action, BACKUPS, "shield")
    for status in statuses:
        if status.is_retired:
            title = Message("This folder can no longer act as the office")
        elif status.state == "diverged":
            title = Message("The copy has other data")
        # Files wait for the first copy only. Listing them is slow, so the state is asked first.
        elif status is statuses[0] and is_holding_back(folder, status) and list_held_back(folder):
            title = Message("Files are waiting for the copy")
        elif status.is_stale(time.time()):
            title = Message("The copy is out of date")
        else:
            continue
        yield Task(title, describe_state(folder, status), action, BACKUPS, "shield", "bad")
    for finding in check_deletions(folder):
        yield Task(Message("Old copies are not deleted"), finding.message, action, BACKUPS, "alert")
    for finding in check_damage(folder) if any(status.damaged for status in statuses) else ():
        title, action = Message("Files are damaged"), Message("Review the files")
        yield Task(title, finding.message, action, f"{BACKUPS}#damage", "alert", "bad")


def _check_backups(folder: Path, now: datetime, *, has_copy: bool) -> Iterator[Task]:
    action = Message("Review backups")
    schedule, last = read_schedule(folder), read_last_backup(folder)
    age_max = DAILY_AGE_MAX if schedule is not None and schedule.is_daily else MANUAL_AGE_MAX
    if failure := read_failure(folder):
        detail = Message("The last attempt was on {time}.", time=failure.time)
        yield Task(Message("The backup failed"), detail, action, BACKUPS, "shield", "bad")
    elif not has_copy and last is not None and now - last.made > age_max:
        detail = Message("The last one is from {day}.", day=last.made.astimezone(now.tzinfo).date())
        yield Task(Message("A backup is overdue"), detail, action, BACKUPS, "shield", "bad")


def _list_quote_tasks(snapshot: Snapshot, today: date) -> Iterator[Task]:
    histories = read_supplier_history(snapshot.office.folder)
    recent = [
        person
        for person in snapshot.members
        if any(day >= today - NEW_PRICE_AGE_MAX for day, _ in histories[person.id].entries)
    ]
    for finding in DefaultQuotes(snapshot.office).check_members(recent):
        title = Message("Default quotes can shut members out")
        yield Task(title, finding.message, Message("Review"), "/office/settings/market", "exchange")
