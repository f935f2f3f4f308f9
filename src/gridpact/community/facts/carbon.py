"""The grid's emission factor, with which invoices estimate carbon."""

from __future__ import annotations

from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.billing.grid_factor import build_entry
from gridpact.community.facts.base import Adoption, Comparison, Difference, FactKind, Scope
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping
    from datetime import date

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.facts.descriptions import Part
    from gridpact.community.members.timeline import Entry
    from gridpact.community.settings import Settings
    from gridpact.core.text.translation import Parameter


class Carbon(FactKind[None]):
    """The fact `carbon`. It needs first days, but decides no amount that could be corrected."""

    name = "carbon"

    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[None]]:
        return iter(())

    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[None], today: date
    ) -> None:
        pass

    def describe(self, settings: Settings, item: Difference[None], day: date) -> Iterator[Part]:
        return iter(())

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        if entry := build_entry(scope.office):
            yield entry._replace(fact=self.name)

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        return Message("{grams} g/kWh", grams=Decimal(f"{value:g}"))


CARBON = Carbon()
