"""Erasure of a member that has left. Invoices and bank records stay, as the law requires."""

import shutil
from datetime import date
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.actions.backups.before_update import delete_update_backup
from gridpact.community.actions.members.mentions import erase_mentions
from gridpact.community.billing.day_endings import plan_endings
from gridpact.community.billing.issue_log import list_own_documents
from gridpact.community.database.connection import compact_database, write_database
from gridpact.community.database.json_files import erase_archived_member
from gridpact.community.database.manual_rows import delete_manual_rows
from gridpact.community.database.members import erase_member
from gridpact.community.database.meter_names import save_meter_names
from gridpact.community.database.requests import erase_findings
from gridpact.community.database.supplier_prices import SupplierHistory, save_supplier_history
from gridpact.community.eda.events import erase_events
from gridpact.community.findings import build_stop
from gridpact.community.members.applications import erase_applications
from gridpact.community.members.battery_reports import erase_battery_report
from gridpact.community.members.change_requests import erase_requests
from gridpact.community.members.circulars import erase_deliveries
from gridpact.community.members.directory import find_person, read_people
from gridpact.community.members.preferences import erase_preferences
from gridpact.community.office import LEDGER, MOVE, Task
from gridpact.community.payments.ledger_balances import require_ledger_balance
from gridpact.community.readings.copies import erase_copies
from gridpact.community.trading.connections import remove_bus
from gridpact.community.views.books.period_totals import erase_period_totals
from gridpact.community.views.energy.retained_sales import retain_sales
from gridpact.community.views.members.erasure import list_days_to_end, list_obstacles
from gridpact.core.errors import Problem
from gridpact.ledger.accounts.erasures import NameErasure, erasure_key
from gridpact.ledger.rules.keys import closure_key
from gridpact.ledger.rules.transactions import CloseAccount, Kind
from gridpact.node.client.submission import erase_closed, runs_by_itself
from gridpact.node.privacy.eraser import erase_from_predecessors
from gridpact.node.storage.store import delete_cache
from gridpact.operations.view import read_ledger

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.node.privacy.erasure import Forgotten
    from gridpact.node.signer.keyfile import SigningKey


class Erasure(NamedTuple):
    """The records of a member that were removed, and the documents that are retained."""

    member: str
    """The member's id on the ledger."""
    removed: Forgotten | None
    """The data removed from the ledger.

    None if it runs on validators, each of which erases its own files; see `describe_erasures`.
    """
    documents: list[Path]
    until: date | None
    """The day from which the last of the documents may be deleted."""


def forget(office: Office, name: str, key: SigningKey, today: date | None = None) -> Erasure:
    """Close a member's account and remove its data from the ledger and the office's records.

    Args:
        today: the day by which the member's old days are ended; without it, none is.
    Raises:
        InputError: there is no such member, or it has open days or an open amount.
    """
    office.finish(key)
    people = read_people(office.folder)
    person = find_person(people, name)
    ledger = office.folder / LEDGER
    if closure_key(person.id) not in office.entries:
        if obstacles := [
            Problem(person.member.name, text) for text in list_obstacles(office, person, today)
        ]:
            raise build_stop("erasure_blocked", obstacles)
        if office.settings.first_billed_day:
            require_ledger_balance(office, key, person.id)
        office.write(plan_endings(list_days_to_end(office, person, today)), key)
        with read_ledger(ledger) as view:
            retain_sales(office.folder, view, person)
        office.write([Task(Kind.CLOSE_ACCOUNT, CloseAccount(person.id, 0), None, name)], key)
    shutil.rmtree(office.folder / MOVE, ignore_errors=True)  # copies that a killed move has left
    # This precedes the request, or the office's validator would open the same files.
    erase_from_predecessors(ledger, office.genesis, person.id)
    removed = None if runs_by_itself(ledger) else erase_closed(ledger, person.id)
    if removed is None and erasure_key(person.id) not in office.entries:
        office.write([Task(Kind.REQUEST_ERASURE, NameErasure(person.id), None, name)], key)
    delete_cache(ledger)  # also where validators erase their ledgers later
    delete_update_backup(office.folder)
    erase_copies(office, person, people)
    erase_events(office.folder, person.id)
    remove_bus(office.folder, person.id)
    erase_applications(office.folder, person)
    erase_requests(office.folder, person.id)
    erase_preferences(office.folder, person.id)
    erase_battery_report(office.folder, person.id)
    erase_period_totals(office.folder, person.id)
    erase_mentions(office.folder, person, people)
    erase_deliveries(office.folder, person.id)
    erase_findings(office.folder)
    office.read()
    with write_database(office.folder) as db:
        erase_archived_member(office.folder, person.id)
        erase_member(db, person.id)
        delete_manual_rows(db, person.id)
        save_meter_names(db, person.id, {})
        save_supplier_history(db, person.id, SupplierHistory())
    compact_database(office.folder)
    documents = list_own_documents(office, person.id)
    paths = [
        path
        for period, _, document in documents
        for path in office.folder.glob(f"*/{period}/{document.number}.pdf")
    ]
    if not documents:
        return Erasure(person.id, removed, paths, None)
    last_year = max(issued.document.issued.year for issued in documents)
    years = office.settings.general_profile.retention_years
    return Erasure(person.id, removed, paths, date(last_year + years + 1, 1, 1))
