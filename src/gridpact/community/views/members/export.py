"""Export of everything that a community stores about one member."""

from typing import Any

import msgspec

from gridpact.community.billing.issue_log import (
    list_own_documents,
)
from gridpact.community.database.answers import read_answers
from gridpact.community.database.ended_holdings import read_ended_holdings
from gridpact.community.database.manual_rows import read_manual_rows
from gridpact.community.database.meter_names import read_meter_names
from gridpact.community.database.operator_totals import read_operator_totals
from gridpact.community.database.replaced_values import read_replaced_values
from gridpact.community.database.supplier_prices import read_supplier_history
from gridpact.community.database.technologies import read_technologies
from gridpact.community.eda.events import read_events
from gridpact.community.member_types import Person
from gridpact.community.members.applications import find_approved
from gridpact.community.members.battery_reports import list_battery_reports, read_battery_report
from gridpact.community.members.change_requests import list_own_requests
from gridpact.community.members.circulars import export_deliveries
from gridpact.community.members.predecessors import export_from_predecessors
from gridpact.community.members.preferences import read_all_preferences
from gridpact.community.members.terms import ledger_point_id
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import LEDGER, Office
from gridpact.community.payments.balances import entries_of, read_owners
from gridpact.community.payments.other_items import read_shares
from gridpact.community.views.books.period_totals import list_own_totals
from gridpact.community.views.books.shares import describe_holder
from gridpact.community.views.energy.retained_sales import list_own_sales
from gridpact.community.views.readings.devices.readings import list_stored_readings
from gridpact.ledger.rules.keys import metering_key
from gridpact.node.privacy.export import export_participant


def export_member(office: Office, person: Person) -> dict[str, Any]:
    """Return the office's records of a member and the result of `ledger export`, as JSON values.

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
            "terms": application.terms and application.terms._asdict(),
        }
    folder = office.folder
    preferences = read_all_preferences(folder).get(person.id)
    prices = read_supplier_history(folder)[person.id].entries
    shares = read_shares(folder).get(person.id)
    optional = {
        "shares": shares and describe_holder(person.id, person.member.party, shares),
        "change_requests": list_own_requests(folder, person.id),
        "preferences": preferences and msgspec.structs.asdict(preferences),
        "battery_report": read_battery_report(folder, person.id),
        "battery_history": list_battery_reports(folder, person.id),
        "device_readings": list_stored_readings(folder, person.id),
        "period_totals": list_own_totals(folder, person.id),
        "retained_sales": list_own_sales(folder, person.id),
        "circulars": export_deliveries(folder, person.id),
        "manual_rows": [
            row._asdict() for row in read_manual_rows(folder) if row.member == person.id
        ],
        "answers": [a._asdict() for a in read_answers(folder).values() if a.member == person.id],
        "replaced_values": {
            subject: [[span._asdict() for span in item.value] for item in items]
            for (member, subject), items in read_replaced_values(folder).items()
            if member == person.id
        },
        "ended_holdings": read_ended_holdings(folder).get(person.id),
        "supplier_prices": prices and prices[-1][1].to_json(),
        "supplier_price_history": [{"first_day": day} | item.to_json() for day, item in prices],
        "meter_names": read_meter_names(folder).get(person.id),
        "technology": read_technologies(folder).get(person.id),
        "operator_totals": [
            row._asdict() for row in read_operator_totals(folder) if row.member == person.id
        ],
        "pseudonyms": office.pseudonyms.secret
        and {held.point: ledger_point_id(office, held.point) for held in person.member.holdings},
        "eda_messages": read_events(folder, person.id),
    }
    records |= {key: value for key, value in optional.items() if value}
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
