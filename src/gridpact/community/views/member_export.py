"""Export of everything that a community stores about one member."""

from __future__ import annotations

from typing import Any

import msgspec

from gridpact.community.database.manual_rows import read_manual_rows
from gridpact.community.database.meter_names import read_meter_names
from gridpact.community.database.supplier_prices import read_supplier_prices
from gridpact.community.eda.events import read_events
from gridpact.community.member_types import Person
from gridpact.community.membership.applications import find_approved
from gridpact.community.membership.change_requests import list_own_requests
from gridpact.community.membership.predecessors import export_from_predecessors
from gridpact.community.membership.preferences import read_all_preferences
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import LEDGER, Office
from gridpact.community.payments.balances import entries_of, read_owners
from gridpact.community.periods.issue_log import (
    list_own_documents,
)
from gridpact.ledger.rules.keys import metering_key
from gridpact.node.privacy.export import export_participant


def export_member(office: Office, person: Person) -> dict[str, Any]:
    """Return the office's records of a member and the result of `gridpact export`, as JSON values.

    Raises:
        StoreError: stored data cannot be decoded.
    """
    documents = [row.document for row in list_own_documents(office, person.id)]
    owners = read_owners(office)
    # A bank entry can also pay other members' invoices, so only the member's own part is listed.
    payments = [
        {"day": entry.row.day, "state": entry.state, "reference": reference, "cents": cents}
        for entry in entries_of(office).values()
        for reference, cents in entry.payment.parts
        if owners[reference] == person.id
    ]
    records: dict[str, Any] = {
        "member": person.member,
        "documents": documents,
        "payments": payments,
    }
    if application := find_approved(office.folder, person.id):
        records["application"] = {
            "received": application.received,
            "fields": application.fields,
            "consent": application.consent,
        }
    if requests := list_own_requests(office.folder, person.id):
        records["change_requests"] = requests
    if preferences := read_all_preferences(office.folder).get(person.id):
        records["preferences"] = msgspec.structs.asdict(preferences)
    if rows := [
        row._asdict() for row in read_manual_rows(office.folder) if row.member == person.id
    ]:
        records["manual_rows"] = rows
    if prices := read_supplier_prices(office.folder).get(person.id):
        records["supplier_prices"] = prices._asdict()
    if names := read_meter_names(office.folder).get(person.id):
        records["meter_names"] = names
    if events := read_events(office.folder, person.id):
        records["eda_messages"] = events
    records |= get_mode(office).export_records(person)
    if earlier := export_from_predecessors(office, person.id):
        records["earlier_ledgers"] = earlier
    is_registered = metering_key(person.id) in office.entries
    return {
        "format": "gridpact-member-export",
        "version": 1,
        "community": office.settings.name,
        "id": person.id,
        **msgspec.to_builtins(records),
        "ledger": export_participant(office.folder / LEDGER, person.id) if is_registered else None,
    }
