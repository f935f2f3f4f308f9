"""Energy sharing as a market mechanism: each metered slot is split by an allocation key.

There are no orders and no escrow, because members' liabilities are known only after delivery.
"""

from gridpact.core.model import BillLine, Phase, Side, SlotPrices, SlotState, SlotTariff
from gridpact.core.units import floor_divide
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Mechanism
from gridpact.ledger.rules.metered_settlement import (
    Division,
    MeteredMarket,
    Readings,
    shared_residual_wh,
)
from gridpact.ledger.rules.slots import advance
from gridpact.ledger.settlement.sharing import exchange_lines, shared_id
from gridpact.markets.sharing.allocation import Community
from gridpact.markets.sharing.days.balance import unbalanced_days
from gridpact.markets.sharing.days.handlers import DAY_KINDS, DAY_LEAVES
from gridpact.markets.sharing.days.participation import has_plant_shares
from gridpact.markets.sharing.rules import (
    MIDDLE,
    SharingRules,
    has_supply_contracts,
    market_problems,
    sharing_rules,
)


def price_of(rules: SharingRules, tariff: SlotTariff | SlotPrices) -> int | None:
    """Return the price of shared energy in a slot, or None if no price benefits both sides.

    The price lies between the feed-in tariff and the retail tariff minus the network fee.
    """
    lowest = tariff.feed_in_micro_per_kwh
    highest = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
    if highest <= lowest:
        return None
    if rules.price_micro_per_kwh == MIDDLE:
        return floor_divide(lowest + highest, 2)
    return min(max(rules.price_micro_per_kwh, lowest), highest)


def divide(_: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings) -> Division:
    """Allocate a slot's metered feed-in to its metered consumption, and return the bill lines."""
    rules = sharing_rules(market)
    price = price_of(rules, slot.tariff)
    if price is None or has_supply_contracts(market):
        return Division({}, 0, None)
    owners = {
        reading.meter: owner for owner, own_readings in readings.items() for reading in own_readings
    }
    by_meter = {
        reading.meter: reading for own_readings in readings.values() for reading in own_readings
    }
    meters = sorted(by_meter)
    allocation = Community(rules, meters).split(
        start_s,
        [by_meter[meter].export_wh for meter in meters],
        [by_meter[meter].import_wh for meter in meters],
    )
    reference = shared_id(market.market, start_s)
    lines: dict[str, list[BillLine]] = {owner: [] for owner in readings}
    for side, parts in ((Side.BID, allocation.allocated_wh), (Side.OFFER, allocation.shared_wh)):
        sums = dict.fromkeys(readings, 0)
        for meter, part in zip(meters, parts, strict=True):
            sums[owners[meter]] += part
        for owner, energy_wh in sums.items():
            lines[owner] += exchange_lines(
                start_s, side, reference, energy_wh, 2 * price, slot.tariff
            )
    return Division(lines, 0, price)


_METERED = MeteredMarket(divide, archived=("readings", "parts"))
_STEPS = _METERED.steps((Phase.CLOSED, advance(Phase.CLOSED)))
SHARING = Mechanism(
    name="sharing",
    rules=SharingRules,
    steps=lambda _: _STEPS,
    cancel=lambda *_: False,
    residual_wh=shared_residual_wh,
    purchases_wh=_METERED.purchases_wh,
    sales=_METERED.sales,
    problems=market_problems,
    has_plant_shares=has_plant_shares,
    audit=unbalanced_days,
    any_tariff=lambda _: True,
    kinds=DAY_KINDS,
    leaves=DAY_LEAVES,
    has_supply_contracts=has_supply_contracts,
)
