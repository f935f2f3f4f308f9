"""Sharing as a mechanism of the ledger: no orders, and each slot split by a key once it is metered.

Nothing is escrowed, since what members owe each other is known only after delivery.
"""

from __future__ import annotations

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
from gridpact.markets.sharing.rules import (
    MIDDLE,
    SharingRules,
    market_problems,
    sharing_rules,
)


def price_of(rules: SharingRules, tariff: SlotTariff | SlotPrices) -> int | None:
    """Return the price of shared energy in a slot, or None where nobody would gain by it.

    It lies between what a plant gets outside the community and what a consumer would pay there.
    """
    lowest = tariff.feed_in_micro_per_kwh
    highest = tariff.retail_micro_per_kwh - tariff.network_fee_micro_per_kwh
    if highest <= lowest:
        return None
    if rules.price_micro_per_kwh == MIDDLE:
        return floor_divide(lowest + highest, 2)
    return min(max(rules.price_micro_per_kwh, lowest), highest)


def divide(_: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings) -> Division:
    """Split what the export registers of a slot gave among its import registers."""
    rules = sharing_rules(market)
    price = price_of(rules, slot.tariff)
    if price is None:
        return Division({}, 0, None)
    owners = {reading.meter: owner for owner, held in readings.items() for reading in held}
    seen = {reading.meter: reading for held in readings.values() for reading in held}
    meters = sorted(seen)
    found = Community(rules, meters).split(
        start_s,
        [seen[meter].export_wh for meter in meters],
        [seen[meter].import_wh for meter in meters],
    )
    reference = shared_id(market.market, start_s)
    lines: dict[str, list[BillLine]] = {owner: [] for owner in readings}
    for side, parts in ((Side.BID, found.allocated_wh), (Side.OFFER, found.shared_wh)):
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
    audit=unbalanced_days,
    any_tariff=lambda _: True,
    kinds=DAY_KINDS,
    leaves=DAY_LEAVES,
)
