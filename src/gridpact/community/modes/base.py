"""The questions in which the kinds of community differ.

Everything else is the same for all of them: fees, VAT, corrections, accounts, reminders and books.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import date
from functools import partial
from typing import Any, ClassVar, Literal, NamedTuple

from gridpact.community.billing.bill_lines import BillLines
from gridpact.community.billing.carbon_note import note_carbon
from gridpact.community.billing.drafts import MEMBERSHIP_FEE, Kind, Row
from gridpact.community.billing.facts import BillingFacts
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.billing.shared_rows import name_priced_points, sum_shared_rows
from gridpact.community.contracts.supplier_duties import list_community_duties
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.findings import Finding, list_findings
from gridpact.community.invoicing.types import Day, Document, Vat
from gridpact.community.member_types import Member, Person
from gridpact.community.members.directory import read_people
from gridpact.community.members.sites import Site
from gridpact.community.members.table import TableEntry
from gridpact.community.office import Office, Task
from gridpact.community.readings.backlog import Backlog, plan_backlog
from gridpact.community.readings.operator_report import Difference
from gridpact.community.readings.series import Readings
from gridpact.community.settings import Settings
from gridpact.community.trading.market_days import list_deferred_days, plan_deferred_days
from gridpact.core.errors import Problem
from gridpact.core.model import BillLine
from gridpact.core.text.translation import Message, Translator
from gridpact.energy.tables.calendar import LAST_DATE, days_between
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.duty import OverdueWork

PRICE_FIELDS = ("share", "tariff", "price")


class SitePlan(NamedTuple):
    """The changes to members' plants and connections that a member table makes."""

    tasks: Sequence[Task] = ()
    buses: Mapping[str, str] = {}
    """Bus of the grid model by member id; empty without a model."""
    instructions: Sequence[tuple[Person, dict[str, Any]]] = ()
    warnings: Sequence[str | Message | Problem] = ()
    findings: Sequence[Finding] = ()
    technologies: Mapping[str, str] = {}
    """The changed technologies that the ledger does not record, by member id."""


class Mode(ABC):
    """The rules of one kind of community. A default is the rule that most kinds have."""

    name: ClassVar[str]
    issuer: ClassVar[Literal["community", "seller"]] = "community"
    """The party in whose name energy is invoiced, and whose sequence of numbers an invoice has."""
    setting_keys: ClassVar[frozenset[str]]
    """The settings that apply here, among those that do not apply in every mode."""
    price_fields: ClassVar[tuple[str, ...]] = PRICE_FIELDS
    """The fields in which a metering point has its own share or price."""
    site_fields: ClassVar[tuple[str, ...]] = ()
    """The fields about a member's plant and its connection to the grid."""
    field_hints: ClassVar[Mapping[str, Message]] = {}
    """Explanations of member fields that differ from the usual ones."""
    fee_label: ClassVar[Message] = MEMBERSHIP_FEE
    estimate_note: ClassVar[Message | None] = None
    """The advice to estimate, if it fits every period that waits for readings."""
    correction_note: ClassVar[Message] = Message(
        "Correction: readings or prices of those days were changed later."
    )
    has_market: ClassVar[bool] = False
    """Whether the ledger is founded with a market design, a first trading day and a timetable."""
    has_voted_term: ClassVar[bool] = False
    """Whether the time for corrections runs from a day's delivery, and not from its invoice."""
    has_devices_on_ledger: ClassVar[bool] = False
    """Whether members' own devices report to the ledger, and not to the web server's file."""

    def __init__(self, office: Office) -> None:
        self.office = office

    @classmethod
    def allows_reverse_charge(cls, settings: Settings) -> bool:
        """Return whether members can sell under reverse charge, which needs the buyer's id."""
        return bool(settings.sender.vat_id or settings.sender.register_id)

    @classmethod
    def has_shared_days(cls, settings: Settings) -> bool:
        """Return whether any day is shared by a key, at the prices in the settings."""
        return True

    @abstractmethod
    def describe_status(self, people: Sequence[Person], today: date) -> Iterable[str]:
        """Return the mode's lines of `community status`."""

    def list_overdue_work(self, people: Sequence[Person]) -> list[OverdueWork]:
        """Return the work that a market's parties have failed to do in time."""
        return []

    @property
    def imported_state(self) -> str:
        """The word for a day whose readings are all imported."""
        return "complete" if self.office.witness else "settled"

    def bills_files(self, day: date) -> bool:
        """Return whether a day's imported readings are billed, and not those of devices."""
        return True

    # Members

    def complete_entry(self, entry: TableEntry) -> TableEntry:
        """Return an entry of the member table with everything that the office stores of it."""
        return entry

    def check_members(self, known: Sequence[Person], people: Sequence[Person]) -> None:
        """Raise InputError unless the `known` members may become `people`."""
        return

    def list_unknown_plants(self, people: Sequence[Person]) -> list[Person]:
        """Return the producers whose plant size a market needs, and does not have."""
        return []

    def warn_about_duties(self, days: Sequence[date] = ()) -> list[Message]:
        """Warn about the legal duties that the stored members' plants bring.

        Args:
            days: the days whose readings show how large the plants are at least.
        """
        people = [person for person in read_people(self.office.folder) if not person.is_forgotten]
        plants_w = {member: site.plant_w for member, site in self.read_sites(people).items()}
        return list(list_community_duties(self.office, people, plants_w, days))

    def check_prices(self, day: date = LAST_DATE) -> list[Finding]:
        """Return the findings on a day's prices, by default on the latest ones."""
        return []

    def read_sites(self, people: Sequence[Person]) -> dict[str, Site]:
        """Return each member's plant and grid bus by id, as the member table states them."""
        return {
            person.id: Site(person.member.plant_w, is_household=person.member.is_household)
            for person in people
        }

    def plan_sites(self, people: Sequence[Person], entries: Sequence[TableEntry]) -> SitePlan:
        """Plan the plants and connections of `people`, who begin with the members of `entries`."""
        return SitePlan()

    def list_erasure_obstacles(self, person: Person) -> Iterable[Message]:
        """Return the mode's reasons why a member cannot be erased yet."""
        return ()

    def export_records(self, person: Person) -> dict[str, Any]:
        """Return a member's records that the ledger's own export lacks, as JSON values."""
        return {}

    # Days

    def get_first_day(self) -> date:
        """Return the first day that is billed; `date.min` if the readings decide that."""
        return self.office.settings.first_billed_day or date.min

    def is_before_start(self, period: str) -> bool:
        """Return whether a period is best left open, because nothing can be billed for it yet."""
        return False

    @abstractmethod
    def compare_allocation(self, readings: Readings, members: Sequence[Member]) -> list[Difference]:
        """Return the intervals in which the grid operator's allocation differs from ours."""

    def describe_unbilled_energy(
        self, people: Sequence[Person], days: Iterable[date], pending: Sequence[Task] = ()
    ) -> Iterable[Message]:
        """Describe energy that the grid operator has allocated, but that nobody is billed for.

        Args:
            pending: transactions that are about to be written.
        """
        return ()

    def list_unbilled_days(self) -> list[date]:
        """Return a market's final or complete shared days that are on no period's bill yet."""
        return list_deferred_days(self.office)

    def plan_backlog(self, people: Sequence[Person]) -> Backlog:
        """Plan the stored changes of members and prices that the ledger still lacks."""
        return plan_backlog(self.office, people, has_devices=False)

    def plan_day_billing(self, pending: Sequence[Task] = ()) -> list[Task]:
        """Plan the billing of the days that had to wait, after `pending` is written."""
        return plan_deferred_days(self.office, pending)

    # Documents

    def read_facts(self) -> BillingFacts:
        """Return the fees and VAT by which each period is billed."""
        return BillingFacts(self.office, self.fee_label, self.get_first_day())

    def sum_rows(
        self,
        member: Member,
        lines: Sequence[BillLine],
        kind: Kind,
        period: str,
        days: Sequence[date],
        translator: Translator,
        get_vat: Callable[[date], Vat],
    ) -> list[Row]:
        """Return the rows of a document for its bill lines. `days` are the period's billed days."""
        labels = {name: price.label for name, price in self.office.settings.time_of_day.items()}
        name_points = partial(name_priced_points, self.office, member, kind)
        return sum_shared_rows(lines, kind, translator, days, get_vat, labels, name_points)

    def list_notes(
        self,
        member: str,
        kind: Kind,
        rows: Sequence[Row],
        days: Sequence[Day],
        on_readings: Sequence[Message],
    ) -> Sequence[Message]:
        """Return the notes of a document that the community issues, given those on its readings."""
        if kind != "invoice":
            return on_readings
        carbon = note_carbon(self.office, member, days, has_estimates=bool(on_readings))
        return [carbon, *on_readings] if carbon else on_readings

    def draft_seller_bills(
        self,
        store: LedgerStore,
        index: BillLines,
        rows: OfficeRows,
        period: str,
        issue_date: date,
        code: str,
    ) -> Iterable[ClosedBill]:
        """Draft the invoices in members' names; `code` is the period's check code."""
        return ()

    def check_documents(self, period: str, documents: Sequence[Document]) -> Iterable[Finding]:
        """Return the mode's findings on the drafts of a period."""
        if not documents:
            return
        settings = self.office.settings
        first_day, last_day = settings.days_of(period)
        yield from self.check_prices(last_day)
        duties = self.warn_about_duties(list(days_between(first_day, last_day)))
        level = settings.get_warning_level("supplier_duties")
        yield from list_findings("supplier_duties", level, duties)

    # The move to another ledger

    @abstractmethod
    def inherit_terms(self, first_day: date) -> dict[str, str]:
        """Return the terms with which a new market continues the present prices."""

    @abstractmethod
    def list_move_settings(self, first_day: date) -> dict[str, object]:
        """Return the settings that keep the days before a new market's first day billable."""

    @abstractmethod
    def describe_move(self, first_day: str) -> Iterable[str]:
        """Describe what becomes of the days before a new market's first day."""

    def require_movable(self) -> None:
        """Raise InputError if a community of this kind cannot move to another market."""
        return
