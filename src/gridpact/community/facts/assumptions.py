"""The settings behind an invoice's saving and carbon, which decide no amount to pay."""

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.billing.grid_factor import build_entry
from gridpact.community.facts.base import Adoption, Comparison, Difference, FactKind, Scope
from gridpact.community.facts.descriptions import Part, describe_price
from gridpact.community.members.timeline import Entry, find_first_invoiced_day
from gridpact.community.tariffs.prices import micro_per_kwh
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from datetime import date

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter


_COMPARED = {
    "retail": Message("Price at members' own suppliers"),
    "feed_in": Message("Feed-in tariff"),
    "network_fee": Message("Network fee"),
}


class Assumption(FactKind[None]):
    """A fact that needs first days, so that pages agree with invoices, but has no correction."""

    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[None]]:
        return iter(())

    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[None], today: date
    ) -> None:
        pass

    def describe(self, settings: Settings, item: Difference[None], day: date) -> Iterator[Part]:
        return iter(())


class ComparisonPrices(Assumption):
    """The fact `comparison`: the prices of energy without the community."""

    name = "comparison"

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        settings, since = scope.office.settings, find_first_invoiced_day(scope.office)
        if since and not settings.has_own_prices(since):  # A market's terms are always dated.
            since = None
        for key, subject in _COMPARED.items():
            price = getattr(settings.prices, key)
            entry = Entry.from_setting(("prices", key), subject, price, since)
            yield entry._replace(fact=self.name)

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        return describe_price(micro_per_kwh(float(value or 0)), currency).text


class Carbon(Assumption):
    """The fact `carbon`: the grid's emission factor."""

    name = "carbon"

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        if entry := build_entry(scope.office):
            yield entry._replace(fact=self.name)

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        return Message("{grams} g/kWh", grams=Decimal(f"{value:g}"))


COMPARISON_PRICES = ComparisonPrices()
CARBON = Carbon()
