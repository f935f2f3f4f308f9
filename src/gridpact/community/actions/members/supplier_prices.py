"""The action that enters the prices of a member's own supplier."""

from __future__ import annotations

from dataclasses import dataclass
from decimal import Decimal
from typing import TYPE_CHECKING

from gridpact.community.actions.types import Action, ActionOutcome, Plan, Session
from gridpact.community.database.connection import write_database
from gridpact.community.database.supplier_prices import SupplierPrices, save_supplier_prices
from gridpact.community.members.directory import person_named, read_people
from gridpact.community.tariffs.prices import cents_text, micro_per_kwh
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.formatting import get_price_unit
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CENT

if TYPE_CHECKING:
    from datetime import date

    from gridpact.community.office import Office


@dataclass(frozen=True)
class SetSupplierPrices(Action[str, None]):
    """Replace the prices with which a member's savings are compared; None is the community's."""

    member: str
    """The member's id, number, name or e-mail address."""
    retail_micro_per_kwh: int | None = None
    feed_in_micro_per_kwh: int | None = None
    name = "supplier-prices"
    title = Message("Own supplier's prices")

    def plan(self, office: Office, today: date) -> Plan[str]:
        """Find the member, and reject a price that has the wrong unit or lacks the grid's part."""
        member = person_named(read_people(office.folder), self.member, "member").id
        highest = micro_per_kwh(office.settings.general_profile.max_price)
        network_fee = office.settings.get_comparison(today).network_fee
        problems = [
            Problem(
                where,
                Message(
                    "{price} {unit} is not plausible. Enter a price from {lowest} to {highest}.",
                    price=Decimal(cents_text(price)),
                    unit=get_price_unit(office.settings.currency),
                    lowest=Decimal(cents_text(lowest)),
                    highest=Decimal(cents_text(highest)),
                ),
            )
            for where, price, lowest in (
                ("retail", self.retail_micro_per_kwh, network_fee + MICRO_PER_CENT),
                ("feed_in", self.feed_in_micro_per_kwh, 0),
            )
            if price is not None and not lowest <= price <= highest
        ]
        if problems:
            raise InputError(problems)
        return Plan(member, member=member, needs_key=False)

    def apply(self, session: Session, preview: str) -> ActionOutcome[None]:
        """Store the prices."""
        prices = SupplierPrices(self.retail_micro_per_kwh, self.feed_in_micro_per_kwh)
        with write_database(session.office.folder) as db:
            save_supplier_prices(db, preview, prices)
        return ActionOutcome(None, Message("The comparison prices are saved."))
