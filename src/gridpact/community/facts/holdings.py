"""Members' metering points, each with its own price or the name of its tariff."""

from datetime import date
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.billing.ended_holdings import (
    HeldPoint,
    adopt_holdings,
    clip_holdings,
    compare_holdings,
    complete_record,
)
from gridpact.community.database.ended_holdings import read_ended_holdings
from gridpact.community.facts.base import Adoption, Comparison, Difference, FactKind, Scope, Sides
from gridpact.community.facts.descriptions import Part, ShownValue, describe_price
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.member_types import key_of
from gridpact.community.members.point_terms import PRICE
from gridpact.community.members.timeline import Entry, list_point_entries
from gridpact.community.tariffs.prices import cents_text
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.database.timeline import Value
    from gridpact.community.member_types import Person
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter


Points = tuple[HeldPoint, ...]


class Holdings(FactKind[Points]):
    """The facts `member:ID`: handovers and own prices."""

    name = "member"
    is_personal = True
    is_energy = True
    covers_only_ended_days = True
    first_day_note = Message(
        "If you name an invoiced day, the next documents correct the member's price from that day."
    )

    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[Points]]:
        office = billing.office
        if not (records := read_ended_holdings(office.folder)):
            return
        settled = office.entries.days
        billed = filter(office.settings.bills_day, days_between(*office.settings.days_of(period)))
        days = [day for day in billed if day in settled and day not in office.entries.open_days]
        for member_id, points in compare_holdings(records, billing.people.values(), days).items():
            name = billing.people[member_id].member.name
            subject = Message("Metering points and prices of {name}", name=name)
            yield Comparison(member_id, subject, {day: Sides(*points[day]) for day in points})

    def list_points(self, billing: BillingFacts, item: Difference[Points]) -> set[str]:
        days = billing.office.settings.days_of(item.period)
        sides = billing.get_billed_member(item.key, item.period), billing.people[item.key].member
        return {key_of(h.point) for member in sides for h in clip_holdings(member.holdings, *days)}

    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[Points], today: date
    ) -> None:
        office = billing.office
        present = billing.people[item.key].member.holdings
        record = plan.holdings.get(item.key) or complete_record(
            office, billing.ended_holdings.get(item.key), present, list_ended_days(office)[-1]
        )
        days = office.settings.days_of(item.period)
        plan.holdings[item.key] = adopt_holdings(record, present, *days)
        # Fees follow a handover too.
        plan.facts[item.period] = replace(plan.facts[item.period], are_fees_final=False)

    def describe(self, settings: Settings, item: Difference[Points], day: date) -> Iterator[Part]:
        billed, present = (
            ShownValue(self.write_value(points) if points else Message("no metering point"))
            for points in item.by_day[day]
        )
        yield Part((item.fact,), item.subject, billed, present)

    def write_value(self, value: Points) -> str:
        texts = []
        for point, tariff, price in value:
            terms = tariff if price is None else f"{cents_text(price)} ct/kWh"
            texts.append(f"{point.upper()} ({terms})" if terms else point.upper())
        return ", ".join(sorted(texts)) or "-"

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        for person in scope.people:
            subject = Message("Price of {name}", name=person.member.name)
            for entry in list_point_entries(PRICE, person, subject, scope.priced_days):
                yield entry._replace(fact=self.name_fact(person.id))

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        return str(value) if value else describe_price(None, currency).text

    def date_rows(self, person: Person, earlier: Mapping[str, tuple[Value, date]]) -> Person:
        return PRICE.date_rows(person, earlier)


HOLDINGS = Holdings()
