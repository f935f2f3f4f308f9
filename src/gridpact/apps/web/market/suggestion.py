"""The request market's suggested price, beside the hours in which the grid is dearest."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.apps.web.market.day import MarketDay
from gridpact.apps.web.market.volumes import Requests
from gridpact.core.model import SlotTariff
from gridpact.markets.requests.rules import request_rules
from gridpact.markets.requests.suggested_price import band_of, suggested_price
from gridpact.markets.requests.terms import NOTHING_RECENT, RecentTrades, recent_key
from gridpact.operations.view import LedgerView


class DearHours(NamedTuple):
    """A day's first run of slots at its highest retail price."""

    start_s: int
    end_s: int
    retail_micro_per_kwh: int


class Suggestion(NamedTuple):
    """The price that the next call for offers suggests, and the latest round."""

    price_micro_per_kwh: int | None
    """None if it would reveal a hidden slot, or if the tariff leaves no price band."""
    latest: Requests
    dear: DearHours | None


def find_dear_hours(tariffs: Mapping[int, SlotTariff], length_s: int) -> DearHours | None:
    """Return the dearest hours of a day's slots; None if the retail price is flat."""
    prices = {start_s: tariff.retail_micro_per_kwh for start_s, tariff in tariffs.items()}
    if len(set(prices.values())) < 2:
        return None
    start_s = end_s = max(sorted(prices), key=prices.__getitem__)
    while prices.get(end_s) == prices[start_s]:
        end_s += length_s
    return DearHours(start_s, end_s, prices[start_s])


def read_suggestion(view: LedgerView, day: MarketDay, rounds: Sequence[Requests]) -> Suggestion:
    """Compute the next suggested price as the ledger will, if all its inputs are public."""
    market = view.genesis.markets[0]
    rules, latest = request_rules(market), rounds[-1]
    recent = view.get(recent_key(market.market), RecentTrades) or NOTHING_RECENT
    has_prices = {*recent.prices_micro_per_kwh} <= {row.slot.price_micro_per_kwh for row in rounds}
    has_energy = (recent.requested_wh, recent.offered_wh) == (
        latest.requested_wh,
        latest.offered_wh,
    )
    is_public = day.is_complete or (has_prices and (has_energy or not rules.scarcity_percent))
    tariff = day.tariffs.get(latest.slot.end_s, day.tariffs[latest.slot.start_s])
    band = band_of(tariff, rules.fee_payer)
    price = suggested_price(rules, recent, band) if band and is_public else None
    return Suggestion(price, latest, find_dear_hours(day.tariffs, market.slot_length_s))
