"""An organiser's market, in which members sell to each other by contract."""

from collections.abc import Iterable, Sequence
from datetime import date
from types import MappingProxyType
from typing import Any

from gridpact.community.billing.bill_lines import BillLines
from gridpact.community.billing.drafts import Kind, Row
from gridpact.community.billing.issue_log import read_bills
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.contracts.listing import check_vat_status, describe_contracts
from gridpact.community.contracts.members import (
    add_seller_details,
    check_contract_members,
    list_contract_obstacles,
)
from gridpact.community.contracts.operator_allocation import compare_with_shares, describe_uncovered
from gridpact.community.contracts.seller_invoices import draft_seller_bills
from gridpact.community.contracts.supplier_duties import list_duty_warnings
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.invoicing.types import Day, Document
from gridpact.community.member_types import Member, Person
from gridpact.community.members.contract_parties import list_contracts
from gridpact.community.members.directory import read_people
from gridpact.community.members.table import TableEntry
from gridpact.community.modes.sharing import Sharing
from gridpact.community.office import Task
from gridpact.community.readings.operator_report import Difference
from gridpact.community.readings.quality import describe_placeholders
from gridpact.community.readings.series import Readings
from gridpact.community.readings.staleness import simulate
from gridpact.community.settings import Settings
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import days_between
from gridpact.node.privacy.export import to_json_value
from gridpact.node.storage.store import LedgerStore

_HINTS = {
    "plant": Message("Of a seller. Above a legal limit, a seller has the duties of a supplier."),
    "iban": Message("A seller's account, which its invoices name. Optional for buyers."),
    "vat_id": Message("A business that sells needs a VAT id or a tax number."),
    "signed": Message("Only for direct debits by the organiser."),
}


class Contracts(Sharing):
    """Days are settled as for sharing, but contracts are the key, and each seller invoices."""

    name = "contracts"
    issuer = "seller"
    setting_keys = frozenset(("contracts", "correction_days"))
    price_fields = ()
    site_fields = ("plant", "household")
    field_hints = MappingProxyType(_HINTS)
    fee_label = Message("Organiser's fee")
    estimate_note = Message(
        "to bill the other contracts now, estimate the missing readings; a metering point without "
        "earlier ones then counts as zero until its readings arrive"
    )

    @classmethod
    def allows_reverse_charge(cls, settings: Settings) -> bool:
        return False  # Neighbours consume the energy, and only a reseller may owe the VAT.

    @classmethod
    def has_shared_days(cls, settings: Settings) -> bool:
        return False

    def describe_status(self, people: Sequence[Person], today: date) -> Iterable[str]:
        yield from describe_contracts(self.office, people, today)
        yield from super().describe_status(people, today)

    def complete_entry(self, entry: TableEntry) -> TableEntry:
        return add_seller_details(entry)

    def check_members(self, known: Sequence[Person], people: Sequence[Person]) -> None:
        check_contract_members(self.office, known, people)

    def warn_about_duties(self, days: Sequence[date] = ()) -> list[Message]:
        return [
            text
            for person in self._read_members()
            for text in list_duty_warnings(self.office, person)
        ]

    def list_erasure_obstacles(self, person: Person) -> Iterable[Message]:
        return list_contract_obstacles(self.office, person)

    def export_records(self, person: Person) -> dict[str, Any]:
        # A buyer's contracts are in its sellers' entries, which the ledger's export leaves out.
        own = (
            item for item in list_contracts(self.office) if person.id in (item.seller, item.buyer)
        )
        return {"contracts": list(map(to_json_value, own))}

    def is_before_start(self, period: str) -> bool:
        # Once a month is closed, a contract that is recorded later can only correct it.
        last_day = self.office.settings.days_of(period)[1].isoformat()
        contracts = list_contracts(self.office)
        return not any(item.accepted and item.first_day <= last_day for item in contracts)

    def compare_allocation(self, readings: Readings, members: Sequence[Member]) -> list[Difference]:
        return list(compare_with_shares(self.office, readings))

    def describe_unbilled_energy(
        self, people: Sequence[Person], days: Iterable[date], pending: Sequence[Task] = ()
    ) -> Iterable[Message]:
        entries = simulate(self.office, pending)[0].entries if pending else self.office.entries
        return describe_uncovered(entries, people, days)

    def list_notes(
        self,
        member: str,
        kind: Kind,
        rows: Sequence[Row],
        days: Sequence[Day],
        on_readings: Sequence[Message],
    ) -> Sequence[Message]:
        return ()  # The organiser bills no energy.

    def draft_seller_bills(
        self,
        store: LedgerStore,
        index: BillLines,
        rows: OfficeRows,
        period: str,
        issue_date: date,
        code: str,
    ) -> Iterable[ClosedBill]:
        return draft_seller_bills(store, index, rows, period, issue_date, code)

    def check_documents(self, period: str, documents: Sequence[Document]) -> Iterable[Finding]:
        office = self.office
        if self.is_before_start(period) and not read_bills(office, period):
            text = Message(
                "No contract covers this month. If neighbours already have an agreement, record "
                "it under Contracts first."
            )
            yield Finding("no_contract", Level.CONFIRM, text)
        ids = {parse_issuer(item.number) for item in documents if not item.is_gift}
        sellers = (person for person in self._read_members() if person.id in ids)
        statuses = (check_vat_status(office, seller) for seller in sellers)
        yield from list_findings("seller_vat_status", Level.CONFIRM, statuses)
        days = days_between(*office.settings.days_of(period))
        texts = self.describe_unbilled_energy(read_people(office.folder), days)
        yield from list_findings("energy_without_contract", Level.CONFIRM, texts)
        unread = describe_placeholders(office, self._read_members(), days)
        yield from list_findings("contract_without_readings", Level.CONFIRM, unread)

    def require_movable(self) -> None:
        text = (
            "is an organiser's market, which cannot move to another market, because that would not "
            "honour its contracts; leave out --market, or create a new community"
        )
        raise InputError([Problem(str(self.office.folder), text)])

    def _read_members(self) -> list[Person]:
        return [person for person in read_people(self.office.folder) if not person.is_forgotten]
