"""The conversion between a market's net prices and the prices that a member's pages show."""

from __future__ import annotations

from datetime import UTC, date, timedelta
from statistics import fmean
from typing import NamedTuple

from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.community.views.contracts.savings import add_vat
from gridpact.core.model import FeePayer, Side, SlotState
from gridpact.core.units import PERMILLE
from gridpact.energy.tables.calendar import midnight_s
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh


class Charges(NamedTuple):
    """The additions to a net price. A seller's price has no VAT, like the feed-in tariff."""

    fee_micro_per_kwh: int = 0
    """The network fee with VAT; negative if it lowers a seller's price."""
    vat_permille: int = 0
    grid_micro_per_kwh: int | None = None
    """The supplier's price or the feed-in tariff on the same basis; None if it is unknown."""

    def add(self, net_micro_per_kwh: int) -> int:
        """Return a net price with all charges."""
        return add_vat(net_micro_per_kwh, self.vat_permille) + self.fee_micro_per_kwh

    def remove(self, full_micro_per_kwh: int) -> int:
        """Return the net price within a price with all charges."""
        gross = full_micro_per_kwh - self.fee_micro_per_kwh
        return round(gross * PERMILLE / (PERMILLE + self.vat_permille))


def read_charges(context: RequestContext, day: date, side: Side, member: str = "") -> Charges:
    """Return the charges on a day's purchases or sales, by default of the signed-in member."""
    if context.folder.community is None:
        return _read_tariffs(context, day, side)
    member = member or context.member
    money = context.community.read().money
    prices = money.get_comparison(member, day)
    if side == Side.OFFER:
        return Charges(grid_micro_per_kwh=prices.feed_in)
    return Charges(prices.network_fee, money.get_purchase_rate(member, day), prices.retail)


def _read_tariffs(context: RequestContext, day: date, side: Side) -> Charges:
    """Return the mean charges of a day's slots in a market without an office, and so no VAT."""
    first_s, end_s = (midnight_s(day + timedelta(n), context.now.tzinfo or UTC) for n in (0, 1))
    with context.folder.read_ledger() as view:
        market = view.genesis.markets[0]
        starts_s = range(first_s + -first_s % market.slot_length_s, end_s, market.slot_length_s)
        slots = (view.get(slot_key(market.market, start_s), SlotState) for start_s in starts_s)
        tariffs = [slot.tariff for slot in slots if slot]
    if not tariffs:
        return Charges()
    payer = getattr(market.rules, "fee_payer", FeePayer.BUYER)
    fee = round(fmean(fee_micro_per_kwh(payer, side, tariff) for tariff in tariffs))
    if side == Side.OFFER:
        return Charges(-fee, 0, round(fmean(tariff.feed_in_micro_per_kwh for tariff in tariffs)))
    return Charges(fee, 0, round(fmean(tariff.retail_micro_per_kwh for tariff in tariffs)))
