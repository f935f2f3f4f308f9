"""The facts by which each period is billed, and the documents that have billed it so far."""

from collections import defaultdict
from contextlib import suppress
from dataclasses import astuple, replace
from datetime import date, timedelta
from functools import cached_property
from typing import TYPE_CHECKING

from gridpact.community.billing.agreed_fees import get_billed_fees
from gridpact.community.billing.ended_holdings import clip_holdings
from gridpact.community.billing.fees import (
    infer_schedule,
    list_fee_differences,
    list_one_off_fees,
    sum_fees,
)
from gridpact.community.billing.issue_log import list_unreplaced, read_closed_bills
from gridpact.community.billing.manual_rows import match_rows, parse_row
from gridpact.community.billing.series import BilledLine, Series, VatSpan, classify_vat
from gridpact.community.database.cache import cache_query
from gridpact.community.database.ended_holdings import read_ended_holdings
from gridpact.community.database.invoices import select_with_one_off_fees
from gridpact.community.database.manual_rows import ManualRow, read_manual_rows
from gridpact.community.database.period_facts import FeeSchedule, PeriodFacts, read_period_facts
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.members.directory import read_people
from gridpact.community.settings import get_status_on
from gridpact.community.settings.billing_calendar import parse_first_day
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Translator
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.invoicing import Document, Vat
    from gridpact.community.member_types import GroupSteps, Member, Person
    from gridpact.community.office import Office
    from gridpact.core.text.translation import Message

_read_with_one_off_fees = cache_query(select_with_one_off_fees)


def _index_lines(issued: Sequence[tuple[str, str, Document]]) -> dict[Series, list[BilledLine]]:
    """Sort the lines of documents into series. Each document comes with its period and member."""
    lines: dict[Series, list[BilledLine]] = defaultdict(list)
    cancelled = {document.cancels for _, _, document in issued}
    for period, member, document in issued:
        if not document.cancels and document.purpose != "penalties":
            issuer = parse_issuer(document.number) if document.organiser else ""
            lines[Series(member, document.kind, issuer)] += (
                BilledLine(
                    line.restore_category(),
                    line.first_day or document.first_day,
                    line.last_day or document.last_day,
                    *(period, document, document.number not in cancelled),
                )
                for line in document.lines
            )
    return dict(lines)


class BillingFacts:
    """The recorded facts of invoiced periods, and the present settings for all others.

    Args:
        fee_label: the mode's text for `fee_per_month`.
        first_day: the first day that the mode bills.
    """

    def __init__(self, office: Office, fee_label: Message, first_day: date) -> None:
        self.office, self._fee_label, self._first_day = office, fee_label, first_day
        self.closed = read_closed_bills(office)
        self._lines: dict[str, dict[Series, list[BilledLine]]] = {}
        self._later_periods: dict[str, list[str]] = {}
        self.stored = read_period_facts(office.folder)
        self.changed: dict[str, PeriodFacts] = {}
        """Facts that replace the stored ones in a plan, or are inferred because none are stored."""
        self.ended_holdings = read_ended_holdings(office.folder)
        """The members' metering points on ended days, which a plan may replace."""
        self.fees = get_billed_fees(office)
        """The fees of the periods that are not invoiced yet."""

    @cached_property
    def people(self) -> dict[str, Person]:
        """The members that are not erased, by id."""
        return {item.id: item for item in read_people(self.office.folder) if not item.is_forgotten}

    @cached_property
    def _statuses(self) -> dict[str, str | dict[date, str]]:
        return {member: person.member.vat_timeline for member, person in self.people.items()}

    @cached_property
    def _groups(self) -> dict[str, GroupSteps]:
        return {member: person.member.group_steps for member, person in self.people.items()}

    @cached_property
    def lines(self) -> dict[Series, list[BilledLine]]:
        """The lines of all invoices and credit notes but penalties, ordered by period."""
        lines: dict[Series, list[BilledLine]] = defaultdict(list)
        for period in self.closed:
            for series, own in self.get_lines(period).items():
                lines[series] += own
        return dict(lines)

    def get_lines(self, period: str) -> dict[Series, list[BilledLine]]:
        """Return those of `lines` that are on a period's documents, without reading others."""
        if period not in self._lines:
            bills = self.closed.get(period, ())
            self._lines[period] = _index_lines(
                [(period, bill.member, item) for bill in bills for item in bill.documents]
            )
        return self._lines[period]

    def list_lines_since(self, series: Series, period: str) -> list[BilledLine]:
        """Return a series' lines, without documents too old to bill or correct a period."""
        if period not in self._later_periods:
            first_day = parse_first_day(period) or date.min
            self._later_periods[period] = [
                name
                for name in self.closed
                # Periods can be closed out of order, and their documents replaced at any time.
                if self.closed.has_bill_since(name, period)
                or self.office.settings.days_of(name)[1] >= first_day
            ]
        names = self._later_periods[period]
        return [item for name in names for item in self.get_lines(name).get(series, ())]

    @cached_property
    def one_off_lines(self) -> dict[Series, list[BilledLine]]:
        """A part of `lines` that has all one-off fees."""
        return _index_lines(_read_with_one_off_fees(self.office.folder))

    @cached_property
    def unreplaced(self) -> set[tuple[Series, str]]:
        """Each series and period with a cancelled document that waits for its replacement."""
        return {
            (Series(bill.member, document.kind, bill.seller), period)
            for period in self.closed
            for bill, document in list_unreplaced(self.closed, period)
            if document.purpose != "penalties"
        }

    @cached_property
    def billed_rows(self) -> list[ManualRow]:
        """The manual rows as valid documents have them."""
        return [
            row
            for series, lines in self.lines.items()
            for item in lines
            if item.is_valid and (row := parse_row(series.member, item.document, item.line))
        ]

    @cached_property
    def manual_rows(self) -> list[ManualRow]:
        """The manual rows that are on no valid document."""
        stored = read_manual_rows(self.office.folder)
        return match_rows(stored, self.billed_rows).unmatched if stored else []

    @cached_property
    def open_periods(self) -> set[str]:
        """The periods with a day that the ledger can still settle again."""
        return set(map(self.office.settings.period, self.office.open_days()))

    def get(self, period: str) -> PeriodFacts:
        """Return the facts by which a period is billed."""
        if facts := self.changed.get(period) or self.stored.get(period):
            return facts
        if period not in self.closed:
            return self.get_present(period)
        self.changed[period] = self._infer(period)
        return self.changed[period]

    def get_present(self, period: str) -> PeriodFacts:
        """Return the facts that the settings give for a period."""
        settings = self.office.settings
        first_day, last_day = settings.days_of(period)
        label = Translator(settings.language).render(self._fee_label)
        return PeriodFacts(
            self._first_day if first_day < self._first_day <= last_day else first_day,
            FeeSchedule(label, self.fees.per_month, self.fees.others),
            {"": settings.vat} | self._statuses,
            groups=self._groups if any(fee.group for fee in self.fees.others.values()) else {},
        )

    def get_billed_member(self, member_id: str, period: str) -> Member:
        """Return a member with the metering points and groups by which a period's fees are billed.

        On ended days, fees follow a handover only once it is billed, as the energy does.
        """
        member, record = self.people[member_id].member, self.ended_holdings.get(member_id)
        if period not in self.closed:
            return member
        if (steps := self.get(period).groups.get(member_id)) is not None:
            member = replace(member, group_steps=steps)
        if record is None:
            return member
        later = clip_holdings(member.holdings, record.last_day + timedelta(days=1))
        return replace(member, holdings=(*record.billed, *later))

    def has_parties(self, series: Series) -> bool:
        """Return whether a series can get documents: no party is erased or community-owned."""
        return all(p in self.people and not self.is_own(p) for p in series.parties if p)

    def is_own(self, member_id: str) -> bool:
        """Return whether a member is the community itself."""
        return member_id in self.people and self.people[member_id].member.is_own

    def list_days(self, period: str) -> list[date]:
        """Return a period's billed days."""
        return list(
            days_between(self.get(period).first_day, self.office.settings.days_of(period)[1])
        )

    def list_unfinished(self) -> list[str]:
        """Return the closed periods whose fees still follow the member table."""
        return [
            period
            for period in self.closed
            # Inferring facts takes a while, and without open days they would be final.
            if (period in self.open_periods or period in self.stored or period in self.changed)
            and not self.get(period).are_fees_final
        ]

    def select_fees(
        self, member: str, period: str, *, is_valid: bool = True
    ) -> Iterator[BilledLine]:
        """Yield the fees of a period on a member's valid or cancelled invoices."""
        for item in self.list_lines_since(Series(member, "invoice"), period):
            if item.line.is_fee and (item.billed_period, item.is_valid) == (period, is_valid):
                yield item

    def list_billed_elsewhere(self, member: str, period: str) -> set[str]:
        """Return the keys of the one-off fees that a member is billed for other periods."""
        return list_one_off_fees(
            item
            for item in self.one_off_lines.get(Series(member, "invoice"), ())
            if item.is_valid and item.billed_period != period
        )

    def find_first_due_day(self, period: str) -> date:
        """Return the first day whose one-off fees a period bills.

        The first invoiced period also bills those of earlier days, such as its year's fee, unless
        another program has billed these days.
        """
        first_day = self.office.settings.days_of(period)[0]
        if first_day > self._first_invoiced_day:
            return first_day
        return min(first_day, self.office.settings.first_billed_day or date.min)

    @cached_property
    def _first_invoiced_day(self) -> date:
        return min((self.office.settings.days_of(p)[0] for p in self.closed), default=date.max)

    def sum_missing_fees(
        self, member_id: str, period: str, member: Member, schedule: FeeSchedule
    ) -> tuple[int, int]:
        """Return `sum_fees` of the correction that a version of a member and the fees needs."""
        rows = list_fee_differences(
            *(member, schedule, self.list_days(period), list(self.select_fees(member_id, period))),
            since=self.find_first_due_day(period),
            billed_elsewhere=self.list_billed_elsewhere(member_id, period),
        )
        return sum_fees(rows)

    def get_vat(self, series: Series, day: date) -> Vat:
        """Return the VAT on a day's delivery: as it was invoiced, unless that has been corrected.

        Raises:
            InputError: the tax profile has no such rate.
        """
        period = self.office.settings.period(day)
        if period not in self.closed:
            return self.get_present_vat(series, day)
        facts = self.get(period)
        vat = self.apply_statuses(series, day, facts.statuses)
        if series.parties[0] in facts.corrected_sellers:
            return vat
        first_day, last_day = self.office.settings.days_of(period)
        lines = [
            item
            for item in reversed(self.list_lines_since(series, period))
            if first_day <= item.first_day <= last_day and item.is_taxed_as_sale
            # A fee or a manual row has one rate, even if the VAT changes within its days.
            if item.line.is_on_ledger or self._has_one_rate(series, item, facts)
        ]
        if not lines:
            return vat
        nearest = min(
            lines,
            key=lambda item: (
                max(item.first_day - day, day - item.last_day, day - day),
                item.period,
            ),
        )
        # A line of other days tells nothing if the rate or the status has changed in between.
        other_day = max(nearest.first_day, min(day, nearest.last_day))
        if self.apply_statuses(series, other_day, facts.statuses) != vat:
            return vat
        return vat if classify_vat(vat) == classify_vat(nearest.line.vat) else nearest.line.vat

    def list_vat_spans(self, series: Series, period: str) -> list[VatSpan]:
        """Return a period's days, divided where the VAT of its recorded statuses changes."""
        settings, statuses = self.office.settings, self.get(period).statuses
        first_day, last_day = settings.days_of(period)
        timelines = [statuses.get(party) or self._statuses[party] for party in series.parties]
        rules = (rule for own in settings.tax.vat.values() for rule in (own, *own.buyers.values()))
        changes = {
            day
            for dated in (*timelines, *(rule.rates for rule in rules))
            for day in (dated if isinstance(dated, dict) else ())
            if first_day < day <= last_day
        }
        spans: list[VatSpan] = []
        for day in sorted({first_day, *changes}):
            vat = self.apply_statuses(series, day, statuses)
            if not spans or classify_vat(vat) != classify_vat(spans[-1].vat):
                spans[-1:] = [
                    span._replace(last_day=day - timedelta(days=1)) for span in spans[-1:]
                ]
                spans.append(VatSpan(day, last_day, vat))
        return spans

    def get_present_vat(self, series: Series, day: date) -> Vat:
        """Return the VAT that the settings and the member table give for a day's delivery."""
        return self.apply_statuses(series, day, {"": self.office.settings.vat})

    def apply_statuses(
        self, series: Series, day: date, statuses: dict[str, str | dict[date, str]]
    ) -> Vat:
        """Return a day's VAT by some parties' statuses, and by the member table for the others."""
        seller, buyer = (
            get_status_on(statuses.get(party) or self._statuses[party], day)
            for party in series.parties
        )
        settings = self.office.settings
        return settings.tax.get_vat(seller, buyer, day, settings.language)

    def _has_one_rate(self, series: Series, item: BilledLine, facts: PeriodFacts) -> bool:
        first = self.apply_statuses(series, item.first_day, facts.statuses)
        return first == self.apply_statuses(series, item.last_day, facts.statuses)

    def _infer(self, period: str) -> PeriodFacts:
        """Return the facts that the documents of a period show, which version 0.2 has closed."""
        present, settings = self.get_present(period), self.office.settings
        fees = {
            member: list(self.select_fees(member, period))
            or list(self.select_fees(member, period, is_valid=False))
            for member in self.people
        }
        shown = [item for items in fees.values() for item in items]
        languages = {item.document.language for item in shown}
        labels = {Translator(language).render(self._fee_label) for language in languages}
        schedule = infer_schedule(present.fees, labels, shown)
        days = list(days_between(present.first_day, settings.days_of(period)[1]))
        accepted = frozenset(
            member
            for member, items in fees.items()
            if shown and list_fee_differences(self.people[member].member, schedule, days, items)
        )
        return PeriodFacts(
            *(present.first_day, schedule, {"": self._infer_status(period)}),
            accepted=accepted,
            are_fees_final=period not in self.open_periods,
        )

    def _infer_status(self, period: str) -> str | dict[date, str]:
        """Return the community's VAT status that explains a period's first invoice."""
        settings = self.office.settings
        lines = (
            (series, item)
            for series, items in self.lines.items()
            if not series.parties[0] and series.member in self.people
            for item in items
            if settings.period(item.first_day) == item.period == period and item.is_taxed_as_sale
        )
        if first := next(lines, None):
            series, item = first
            for status in (settings.vat, *settings.tax.vat):
                with suppress(InputError):  # A status may have no rate on that day.
                    vat = self.apply_statuses(series, item.first_day, {"": status})
                    if (vat.category, vat.rate_permille) == astuple(item.line.vat)[:2]:
                        return status
        return settings.vat
