"""The price between members that a market is expected to have before a slot is cleared."""

from collections.abc import Callable, Sequence
from statistics import fmean
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.views.energy.public_sums import MEMBERS_MIN
from gridpact.core.model import FeePayer, Phase, SlotState, SlotTariff
from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.terms import get_terms
from gridpact.ledger.settlement.network_fees import price_limits

if TYPE_CHECKING:
    from gridpact.operations.view import LedgerView

HALF_LIFE_S = 4 * SECONDS_PER_HOUR
"""Time in which the last slot loses half of its weight. A scarce dusk says little about noon."""


class SlotPrice(NamedTuple):
    """The energy and mean net price between members in a slot."""

    start_s: int
    energy_wh: int
    price_micro_per_kwh: float


class PriceShift(NamedTuple):
    """The excess of a market's prices over the usual ones, in its last day and its last slot."""

    day_micro_per_kwh: float = 0
    last_micro_per_kwh: float = 0
    last_s: int = 0
    """Start of the last slot with a price."""

    def predict(self, start_s: int) -> float:
        """Return a slot's expected excess, which fades from the last slot's to the day's."""
        weight: float = 0.5 ** (abs(start_s - self.last_s) / HALF_LIFE_S)
        return weight * self.last_micro_per_kwh + (1 - weight) * self.day_micro_per_kwh


NO_SHIFT = PriceShift()


def get_cleared_price(slot: SlotState | None, *, shows_everything: bool) -> float | None:
    """Return a slot's mean price, if it is cleared and has enough trades to be shown to members."""
    if slot is None or slot.phase < Phase.CLEARED or not slot.traded_wh:
        return None
    is_shown = shows_everything or slot.trades >= MEMBERS_MIN
    return slot.turnover_nano / slot.traded_wh if is_shown else None


def list_cleared_prices(
    view: LedgerView, hour_s: int, *, shows_everything: bool
) -> list[SlotPrice]:
    """Return the cleared prices within a day of a full hour, in chronological order."""
    market = view.genesis.markets[0]
    prices = []
    first_s = hour_s - hour_s % market.slot_length_s - SECONDS_PER_DAY
    for start_s in range(first_s, hour_s + SECONDS_PER_DAY, market.slot_length_s):
        slot = view.get(slot_key(market.market, start_s), SlotState)
        price = get_cleared_price(slot, shows_everything=shows_everything)
        if slot and price is not None:
            prices.append(SlotPrice(start_s, slot.traded_wh, price))
    return prices


def compute_middle(tariff: SlotTariff) -> float:
    """Return the middle of a tariff's price band."""
    return sum(price_limits(FeePayer.BUYER, tariff)) / 2


def compute_window_effect(view: LedgerView, hour_s: int) -> float:
    """Return how far time windows move the middle of an hour's price band; + is dearer."""
    market = view.genesis.markets[0]
    terms = get_terms(view, market.market, hour_s)
    if not (terms and terms.time_of_day and terms.has_trading and terms.start_s <= hour_s):
        return 0
    starts = range(hour_s, hour_s + SECONDS_PER_HOUR, market.slot_length_s)
    middle = fmean(compute_middle(terms.build_slot_tariff(terms.first_day, s)) for s in starts)
    return middle - compute_middle(terms.build_tariff(terms.first_day))


def measure_shift(
    view: LedgerView, prices: Sequence[SlotPrice], predict_usual: Callable[[int], float | None]
) -> PriceShift:
    """Compare prices, in chronological order, with the usual ones, weighted by their energy.

    Args:
        predict_usual: returns the usual price at a Unix time, or None for the band's middle.
    """
    market = view.genesis.markets[0].market
    excesses = []
    for start_s, energy_wh, price in prices:
        slot = view.get(slot_key(market, start_s), SlotState)
        if slot and start_s > prices[-1].start_s - SECONDS_PER_DAY:
            usual = predict_usual(start_s)
            usual = compute_middle(slot.tariff) if usual is None else usual
            excesses.append(SlotPrice(start_s, energy_wh, price - usual))
    if not excesses:
        return NO_SHIFT
    _, energies_wh, values = zip(*excesses, strict=True)
    return PriceShift(fmean(values, energies_wh), values[-1], excesses[-1].start_s)
