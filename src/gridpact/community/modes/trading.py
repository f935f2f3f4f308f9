"""A community whose members trade in a market, which a node runs slot by slot."""

from collections.abc import Callable, Iterable, Sequence
from datetime import date

from gridpact.community.billing.drafts import Kind, Row
from gridpact.community.billing.market_notes import note_market
from gridpact.community.billing.market_rows import sum_market_rows
from gridpact.community.findings import Finding
from gridpact.community.invoicing.types import Day, Document, Vat
from gridpact.community.member_types import Member, Person
from gridpact.community.members.sites import Site
from gridpact.community.members.table import TableEntry
from gridpact.community.modes.base import Mode, SitePlan
from gridpact.community.modes.market_status import describe_market, list_overdue_work
from gridpact.community.office import Task
from gridpact.community.readings.backlog import Backlog, plan_backlog
from gridpact.community.readings.operator_report import Difference
from gridpact.community.readings.series import Readings
from gridpact.community.settings import Settings
from gridpact.community.trading.agents import plan_site_instructions
from gridpact.community.trading.connections import plan_connections
from gridpact.community.trading.fuels import plan_fuels
from gridpact.community.trading.grid_limits import plan_grid_rules, plan_routes
from gridpact.community.trading.market_days import (
    list_deferred_days,
    list_unbilled_days,
    plan_day_billing,
)
from gridpact.community.trading.own_price_checks import check_bound_prices, check_lost_prices
from gridpact.community.trading.retail_vat import check_retail_vat
from gridpact.community.trading.sites import read_sites
from gridpact.community.trading.technologies import plan_technologies
from gridpact.community.trading.terms import format_terms
from gridpact.community.trading.unit_limits import feeds_in, plan_rating, read_registered_w
from gridpact.core.model import BillLine
from gridpact.core.text.translation import Message, Translator
from gridpact.energy.tables.calendar import LAST_DATE, days_between
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.operations.duty import OverdueWork


class Trading(Mode):
    """The market settles the slots, and the office bills the days that have become final.

    The market ignores members' shares and prices, but the days before its first one use them.
    """

    name = "trading"
    setting_keys = frozenset(("terms", "certificates", "sharing_from", "billing", "netting"))
    site_fields = ("plant", "battery", "technology", "co2", "bus")
    correction_note = Message(
        "Correction: a member's readings or participation on those days changed later, "
        "which can affect every member's share."
    )
    imported_state = "complete"
    has_market = True
    has_voted_term = True
    has_devices_on_ledger = True

    @classmethod
    def has_shared_days(cls, settings: Settings) -> bool:
        return bool(settings.sharing_until)

    def bills_files(self, day: date) -> bool:
        terms = self.office.terms.on(day.isoformat())
        return self.office.is_shared(day) or terms.readings != ReadingSource.DEVICES

    def describe_status(self, people: Sequence[Person], today: date) -> Iterable[str]:
        return describe_market(self.office, people)

    def check_prices(self, day: date = LAST_DATE) -> list[Finding]:
        return check_retail_vat(self.office.settings, day)

    def check_documents(self, period: str, documents: Sequence[Document]) -> Iterable[Finding]:
        yield from super().check_documents(period, documents)
        days = days_between(*self.office.settings.days_of(period))
        yield from check_lost_prices(self.office)
        yield from check_bound_prices(self.office, days)

    def list_overdue_work(self, people: Sequence[Person]) -> list[OverdueWork]:
        return list_overdue_work(self.office, people)

    def read_sites(self, people: Sequence[Person]) -> dict[str, Site]:
        return read_sites(self.office, people)

    def list_unknown_plants(self, people: Sequence[Person]) -> list[Person]:
        producers = [person for person in people if feeds_in(self.office, person)]
        sites = self.read_sites(producers)
        return [
            person
            for person in producers
            if not (sites[person.id].plant_w or sites[person.id].is_plant_stated)
        ]

    def plan_sites(self, people: Sequence[Person], entries: Sequence[TableEntry]) -> SitePlan:
        office, instructions = self.office, []
        entries, technologies = plan_technologies(office, people, entries)
        entries, fuels, findings = plan_fuels(office, people, entries)
        tasks, buses, warnings = plan_connections(office, people, entries)
        for person, entry in zip(people, entries, strict=False):
            # While the registered power stays, so does a member's own figure for its forecasts.
            is_known = entry.site.plant_w == read_registered_w(office, person.id)
            plant_w = 0 if is_known else entry.site.plant_w
            if wanted := plan_site_instructions(office, person, plant_w):
                instructions.append((person, wanted))
            for step in plan_rating(office, person, entry.site) if person.member.holdings else ():
                if isinstance(step, Task):
                    tasks.append(step)
                else:
                    warnings.append(step)
        # The choice comes first, because several validators accept it only before any meter.
        choice, notes = plan_grid_rules(office)
        tasks = [*choice, *tasks, *fuels, *plan_routes(office, people, buses, choice)]
        return SitePlan(tasks, buses, instructions, [*warnings, *notes], findings, technologies)

    def get_first_day(self) -> date:
        return max(super().get_first_day(), self._get_first_settled_day())

    def _get_first_settled_day(self) -> date:
        first_trading_day = date.fromisoformat(self.office.terms.terms[0].first_day)
        return min(first_trading_day, self.office.settings.sharing_from or date.max)

    def compare_allocation(self, readings: Readings, members: Sequence[Member]) -> list[Difference]:
        return []  # Trades follow from orders, which no grid operator's key reproduces.

    def list_unbilled_days(self) -> list[date]:
        return [*list_deferred_days(self.office), *list_unbilled_days(self.office)]

    def plan_backlog(self, people: Sequence[Person]) -> Backlog:
        return plan_backlog(self.office, people, has_devices=True)

    def plan_day_billing(self, pending: Sequence[Task] = ()) -> list[Task]:
        return plan_day_billing(self.office, pending)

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
        calendar = self.office.settings.calendar
        return sum_market_rows(lines, kind, period, calendar, translator, get_vat)

    def list_notes(
        self,
        member: str,
        kind: Kind,
        rows: Sequence[Row],
        days: Sequence[Day],
        on_readings: Sequence[Message],
    ) -> Sequence[Message]:
        notes = super().list_notes(member, kind, rows, days, on_readings)
        return [*note_market(self.office, member, rows, days), *notes]

    def inherit_terms(self, first_day: date) -> dict[str, str]:
        present = format_terms(self.office.terms.on(first_day.isoformat()))
        names = ["retail", "feed_in", "network_fee", "readings", "wait", "correction_days"]
        names += ["supplier_prices", "time_of_day"]
        if present["quotes"] == "limits":  # Scarcity is the default of every market that allows it.
            names.append("quotes")
        return {name: present[name] for name in names if name in present}

    def list_move_settings(self, first_day: date) -> dict[str, object]:
        return {"sharing_from": min(first_day, self._get_first_settled_day())}

    def describe_move(self, first_day: str) -> Iterable[str]:
        yield f"days that are not traded before {first_day} are shared pro rata"
