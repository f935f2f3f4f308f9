"""The prices of the tariffs that the member table names."""

from datetime import date
from typing import TYPE_CHECKING

from gridpact.community.billing.ended_holdings import complete_record, select_held
from gridpact.community.facts.base import Adoption, Comparison, Difference, FactKind, Scope, Sides
from gridpact.community.facts.descriptions import Part, describe_price
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.members.directory import read_people
from gridpact.community.members.timeline import Entry, get_tariffs, list_tariff_entries
from gridpact.community.tariffs.prices import cents_text, micro_per_kwh
from gridpact.community.tariffs.steps import convert_tariffs, get_tariff_price, replace_days
from gridpact.core.text.translation import Message
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter


class Tariffs(FactKind[int | None]):
    """The facts `tariff:NAME`: a price in millionths per kWh, or None for the common price."""

    name = "tariff"
    is_energy = True

    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[int | None]]:
        return self.read_prices(billing.office, period)

    def read_prices(self, office: Office, period: str) -> Iterator[Comparison[int | None]]:
        """Yield the prices of each changed tariff on the days on which a member has had it."""
        settings = office.settings
        configured = convert_tariffs(settings.tariffs)
        for name, billed in sorted(get_tariffs(office).items()):
            if billed == (present := configured.get(name, ())):
                continue
            people = read_people(office.folder)
            holdings = [h for person in people for h in person.member.holdings if h.tariff == name]
            days = days_between(*settings.days_of(period))
            by_day = {
                day: Sides(get_tariff_price(billed, day), get_tariff_price(present, day))
                for day in days
                if settings.has_own_prices(day) and select_held(holdings, day)
            }
            subject = Message("Tariff “{name}”, in cents per kWh", name=name)
            yield Comparison(name, subject, by_day, frozenset(days).difference(by_day))

    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[int | None], today: date
    ) -> None:
        office = billing.office
        billed = plan.tariffs.get(item.key, get_tariffs(office)[item.key])
        present = convert_tariffs(office.settings.tariffs).get(item.key, ())
        first_day, last_day = office.settings.days_of(item.period)
        plan.tariffs[item.key] = replace_days(billed, present, first_day, last_day)
        ended = list_ended_days(office)
        if not ended or ended[-1] < first_day:
            return
        # The new price would hide the one at which its members' ended days were settled.
        for member_id, person in billing.people.items():
            stored = billing.ended_holdings.get(member_id)
            record = complete_record(office, stored, person.member.holdings, ended[-1])
            if any(holding.tariff == item.key for holding in record.billed):
                plan.holdings.setdefault(member_id, record)

    def describe(
        self, settings: Settings, item: Difference[int | None], day: date
    ) -> Iterator[Part]:
        billed, present = (describe_price(price, settings.currency) for price in item.by_day[day])
        yield Part(
            ("tariffs", item.key), Message("Tariff “{name}”", name=item.key), billed, present
        )

    def write_value(self, value: int | None) -> str:
        return "-" if value is None else cents_text(value)

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        for name, entry in list_tariff_entries(scope.office).items():
            yield entry._replace(fact=self.name_fact(name))

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        return describe_price(None if value is None else micro_per_kwh(float(value)), currency).text


TARIFFS = Tariffs()
