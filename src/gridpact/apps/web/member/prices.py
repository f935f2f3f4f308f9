"""The conversion between a market's net prices and the prices that a member's pages show."""

from collections.abc import Iterable
from datetime import UTC, date, datetime, timedelta
from statistics import fmean
from typing import NamedTuple

from gridpact.apps.web.framework.request_context import RequestContext
from gridpact.community.views.contracts.savings import add_vat
from gridpact.community.views.summary.service import MoneyView
from gridpact.core.model import FeePayer, Side, SlotState, SlotTariff
from gridpact.core.units import PERMILLE
from gridpact.energy.tables.calendar import midnight_s
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.own_prices import get_own_tariff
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
    """Return the charges on a day's purchases or sales, by default of the signed-in member.

    With an office, they are those outside any time windows.
    """
    if context.folder.community is None:
        return _read_mean_charges(context, day, side)
    return _build_charges(context.community.read().money, member or context.member, day, side)


def read_slot_charges(
    context: RequestContext, starts_s: Iterable[int], side: Side
) -> dict[int, Charges]:
    """Return the signed-in member's charges in each slot, by its start."""
    if context.folder.community is None:
        return _read_tariffs(context, starts_s, side)
    money = context.community.read().money
    days = {at_s: datetime.fromtimestamp(at_s, context.now.tzinfo).date() for at_s in starts_s}
    return {s: _build_charges(money, context.member, day, side, s) for s, day in days.items()}


def _build_charges(
    money: MoneyView, member: str, day: date, side: Side, start_s: int | None = None
) -> Charges:
    prices = money.get_comparison(member, day, start_s)
    if side == Side.OFFER:
        return Charges(grid_micro_per_kwh=prices.feed_in)
    return Charges(prices.network_fee, money.get_purchase_rate(member, day), prices.retail)


def _read_mean_charges(context: RequestContext, day: date, side: Side) -> Charges:
    """Return the mean charges of a day's slots in a market without an office."""
    first_s, end_s = (midnight_s(day + timedelta(n), context.now.tzinfo or UTC) for n in (0, 1))
    with context.folder.read_ledger() as view:
        length_s = view.genesis.markets[0].slot_length_s
    slots = _read_tariffs(context, range(first_s + -first_s % length_s, end_s, length_s), side)
    known = [charges for charges in slots.values() if charges.grid_micro_per_kwh is not None]
    if not known:
        return Charges()
    fee = round(fmean(charges.fee_micro_per_kwh for charges in known))
    return Charges(fee, 0, round(fmean(charges.grid_micro_per_kwh or 0 for charges in known)))


def _read_tariffs(
    context: RequestContext, starts_s: Iterable[int], side: Side
) -> dict[int, Charges]:
    """Return the charges of slots in a market without an office, and so without VAT."""
    with context.folder.read_ledger() as view:
        market = view.genesis.markets[0]
        slots = {s: view.get(slot_key(market.market, s), SlotState) for s in starts_s}
        tariffs = {
            start_s: get_own_tariff(view, market.market, context.member, start_s, slot.tariff)
            for start_s, slot in slots.items()
            if slot
        }
    payer = getattr(market.rules, "fee_payer", FeePayer.BUYER)

    def convert(tariff: SlotTariff) -> Charges:
        fee = fee_micro_per_kwh(payer, side, tariff)
        if side == Side.OFFER:
            return Charges(-fee, 0, tariff.feed_in_micro_per_kwh)
        return Charges(fee, 0, tariff.retail_micro_per_kwh)

    return {s: convert(tariffs[s]) if s in tariffs else Charges() for s in slots}
