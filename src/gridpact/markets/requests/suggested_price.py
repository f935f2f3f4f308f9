"""The price suggested to suppliers, derived from recent trades and optionally from scarcity."""

import msgspec

from gridpact.core.model import FeePayer, Phase, SlotPrices, SlotState, SlotTariff
from gridpact.core.units import floor_divide
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_group
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.markets.requests.rules import RequestRules, request_rules
from gridpact.markets.requests.terms import (
    NOTHING_RECENT,
    RecentTrades,
    SlotRequest,
    SupplyCall,
    call_key,
    recent_key,
)

PERCENT = 100


def band_of(tariff: SlotTariff | SlotPrices, payer: FeePayer = FeePayer.BUYER) -> range:
    """Return the prices at which neither side does worse than with the grid; there may be none."""
    lowest, highest = price_limits(payer, tariff)
    return range(max(0, lowest), highest + 1)


def suggested_price(rules: RequestRules, recent: RecentTrades, band: range) -> int:
    """Return the price around which suppliers offer.

    It is the mean of recent prices, or the middle of the band if there are none yet. The scarcity
    adjustment adds `scarcity_percent` of half the band, times (requested - offered) / (requested +
    offered). The band must not be empty.

    >>> from gridpact.markets.requests.rules import DEFAULT_RULES
    >>> recent, band = RecentTrades([120_000, 140_000], 3_000, 1_000), range(100_000, 300_001)
    >>> suggested_price(DEFAULT_RULES, recent, band)
    130000
    >>> scarce = msgspec.structs.replace(DEFAULT_RULES, scarcity_percent=50)
    >>> suggested_price(scarce, recent, band)
    155000

    Source: [CESDT23], (5) and (6), which each weight an energy and the mean price; our copy gives
    no weights. Ours: one price serves both sides; the energy term is the ratio above, and is off by
    default; the price stays in the band; all gates have equal weight.
    """
    lowest, highest = band[0], band[-1]
    prices = recent.prices_micro_per_kwh
    price = floor_divide(sum(prices), len(prices)) if prices else floor_divide(lowest + highest, 2)
    both_wh = recent.requested_wh + recent.offered_wh
    if both_wh:
        missing_wh = recent.requested_wh - recent.offered_wh
        price += floor_divide(
            rules.scarcity_percent * (highest - lowest) * missing_wh, 2 * PERCENT * both_wh
        )
    return min(max(price, lowest), highest)


def call_for_offers(draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
    """Publish the total requested energy and the suggested price; return the `closed` slot."""
    group = position_group("requests", market.market, start_s)
    requested_wh = sum(draft.require(key, SlotRequest).energy_wh for key in draft.group(group))
    if requested_wh:
        recent = draft.get(recent_key(market.market), RecentTrades) or NOTHING_RECENT
        rules = request_rules(market)
        price = suggested_price(rules, recent, band_of(slot.tariff, rules.fee_payer))
        draft.put(call_key(market.market, start_s), SupplyCall(requested_wh, price))
    return msgspec.structs.replace(slot, phase=Phase.CLOSED)
