"""The VAT on the sales of the community and of each member, which follows from their statuses."""

from datetime import date
from decimal import Decimal
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.billing.series import Series, classify_vat
from gridpact.community.database.period_facts import PeriodFacts
from gridpact.community.database.timeline import read_timeline
from gridpact.community.facts.base import Adoption, Comparison, Difference, FactKind, Scope, Sides
from gridpact.community.facts.descriptions import Part, ShownValue
from gridpact.community.governance.vat_checks import require_agreed_vat
from gridpact.community.invoicing import Vat
from gridpact.community.member_types import Member
from gridpact.community.members.point_terms import to_steps
from gridpact.community.members.timeline import Entry, find_since, find_start
from gridpact.community.settings import get_status_on
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter


class VatStatuses(FactKind[Vat]):
    """The facts `vat` for the community's sales, and `vat:ID` for a member's."""

    name = "vat"
    is_personal = True

    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[Vat]]:
        sellers = set()
        for series, taxed_days in _list_taxed_days(billing, period).items():
            seller = series.parties[0]
            if seller in sellers or not billing.has_parties(series):
                continue
            if self.find_changes(taxed := _read_vat(billing, series, taxed_days)):
                sellers.add(seller)  # The first series that differs stands for its seller.
                by_day = _read_vat(billing, series, billing.list_days(period))
                subject = _name_subject(billing.people.get(seller))
                # A month's fee can begin before the first day of a market.
                yield Comparison(seller, subject, by_day if self.find_changes(by_day) else taxed)

    def normalize(self, value: Vat, day: date) -> object:
        return classify_vat(value)

    def may_differ(self, billing: BillingFacts, period: str) -> bool:
        """Return whether a status has changed. This misses a changed rate in the tax profile."""
        recorded = billing.get(period).statuses
        days = billing.list_days(period)
        return any(
            # Version 0.2 recorded no member's status. One with dates may reach the period.
            isinstance(status, dict)
            if party not in recorded
            else status != recorded[party]
            and any(get_status_on(status, d) != get_status_on(recorded[party], d) for d in days)
            for party, status in billing.get_present(period).statuses.items()
        )

    def depends_on(self, billing: BillingFacts, item: Difference[Vat], entry: Entry) -> bool:
        """Return whether the entry is the seller's status, or a buyer's that decides the rate."""
        buyer = entry.member
        if entry.fact == item.fact or entry.fact != self.name_fact(buyer):
            return entry.fact == item.fact
        office = billing.office
        accepted = to_steps(entry.get_accepted(read_timeline(office.folder)))
        statuses = {"": office.settings.vat, buyer: {d: str(name) for d, name in accepted.items()}}
        return any(
            self.normalize(billing.apply_statuses(series, day, statuses), day)
            != self.normalize(billing.get_present_vat(series, day), day)
            for series in _list_taxed_days(billing, item.period)
            if series.parties == (item.key, buyer)
            for day in billing.list_days(item.period)
        )

    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[Vat], today: date
    ) -> None:
        recorded = plan.facts[item.period]
        if not item.key:
            # Of several corrections on one day, the first replaced the status of the days before.
            replaced = {today: recorded.statuses[""]} | recorded.replaced_statuses
            recorded = replace(recorded, replaced_statuses=replaced)
        plan.facts[item.period] = replace(
            recorded,
            statuses=_adopt_statuses(billing, recorded, item),
            corrected_sellers=recorded.corrected_sellers | {item.key},
        )

    def is_used_by(self, key: str, series: Series) -> bool:
        return series.parties[0] == key

    def changes_input_vat(self, key: str) -> bool:
        return not key

    def require_agreement(self, office: Office, item: Difference[Vat]) -> None:
        if not item.key:
            require_agreed_vat(office, item.period)

    def describe(self, settings: Settings, item: Difference[Vat], day: date) -> Iterator[Part]:
        billed, present = map(_describe_vat, item.by_day[day])
        yield Part((item.fact,), item.subject, billed, present)

    def write_value(self, value: Vat) -> str:
        return "reverse charge" if value.category == "AE" else f"{value.rate_permille / 10:g} %"

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        status = scope.office.settings.vat
        entry = Entry.from_setting(("vat",), _name_subject(None), status, find_since(scope.days))
        yield entry._replace(fact=self.name)
        for person in scope.people:
            member = person.member
            # A buyer's status matters only for the reverse charge, which sharing does not have.
            start = find_start(h for h in member.holdings if h.gives or not scope.priced_days)
            since = find_since(scope.days, start)
            name = self.name_fact(person.id)
            yield Entry(
                name, _name_subject(person), member.vat_timeline, since, fact=name, member=person.id
            )

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        return statuses.get(str(value), str(value))

    def date_member(self, member: Member, steps: Mapping[date, str]) -> Member:
        return member.with_vat_timeline(steps)


VAT_STATUSES = VatStatuses()


def _name_subject(seller: Person | None) -> Message:
    if seller is None:
        return Message("VAT of the community")
    return Message("VAT of {name}", name=seller.member.name)


def _read_vat(
    billing: BillingFacts, series: Series, days: Iterable[date]
) -> dict[date, Sides[Vat]]:
    return {
        day: Sides(billing.get_vat(series, day), billing.get_present_vat(series, day))
        for day in sorted(days)
    }


def _list_taxed_days(billing: BillingFacts, period: str) -> dict[Series, set[date]]:
    """Return for each series the few days of a period on which another VAT would show."""
    days = billing.list_days(period)
    taxed_days = {
        series: {
            day
            for item in lines
            if days[0].replace(day=1) <= item.first_day <= days[-1] and item.is_taxed_as_sale
            for day in (item.first_day, item.last_day)
        }
        for series, lines in billing.lines.items()
    }
    # The community's status matters even if it has billed nothing, since a correction may follow.
    if buyer := next((name for name in billing.people if not billing.is_own(name)), None):
        taxed_days.setdefault(Series(buyer, "invoice"), set()).update((days[0], days[-1]))
    # A status may hold only in the middle of a line's days.
    first_days = {
        day
        for version in (billing.get(period), billing.get_present(period))
        for status in version.statuses.values()
        for day in (status if isinstance(status, dict) else ())
    }
    return {
        series: own | {day for day in first_days if min(own) < day < max(own)}
        for series, own in taxed_days.items()
        if own
    }


def _adopt_statuses(
    billing: BillingFacts, recorded: PeriodFacts, item: Difference[Vat]
) -> dict[str, str | dict[date, str]]:
    """Return a period's statuses with a seller's present one, and its buyers' where they matter.

    A rate can depend on the buyer. Its status also decides the VAT of its own sales, so a change
    that was meant for later periods must not reach this one through another seller's correction.
    """
    present = billing.get_present(item.period).statuses
    statuses = recorded.statuses | {item.key: present[item.key]}
    for series in billing.lines:
        seller, buyer = series.parties
        is_sale_to_member = seller == item.key and buyer and billing.has_parties(series)
        if not is_sale_to_member or buyer in recorded.corrected_sellers:
            continue
        if statuses.setdefault(buyer, present[buyer]) != present[buyer] and any(
            billing.apply_statuses(series, day, statuses) != billing.get_present_vat(series, day)
            for day in billing.list_days(item.period)
        ):
            statuses[buyer] = present[buyer]
    return statuses


def _describe_vat(vat: Vat) -> ShownValue:
    if vat.category == "AE":
        return ShownValue(Message("reverse charge"))
    if not vat.rate_permille:
        return ShownValue(Message("no VAT"))
    return ShownValue(Message("{number} {unit}", number=Decimal(vat.rate_permille) / 10, unit="%"))
