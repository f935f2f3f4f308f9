"""The prices of a member's own supplier, against which the member must not lose.

A member's record has only its latest prices. When slots open, the ledger copies their prices into
an entry of their day, which stays until the day ends. A new record therefore changes no slot that
has opened, and corrections need neither old records nor old terms.
"""

from collections import defaultdict
from collections.abc import Iterable
from itertools import product
from typing import Annotated

from msgspec import Meta
from msgspec.structs import replace

from gridpact.core.codec import Name, Natural, SignedQuantity, Wire
from gridpact.core.model import Phase, SlotState, SlotTariff, Verdict
from gridpact.ledger.kernel import Account, Draft, Privacy, account_key, owner_of
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.keys import Leaf, of_slot, slot_key
from gridpact.ledger.rules.schedule import find_next_day
from gridpact.ledger.rules.terms import (
    MarketTerms,
    StateReader,
    get_terms,
    is_real_market,
    only_shares,
)
from gridpact.ledger.rules.time_of_day import TimeOfDay
from gridpact.ledger.rules.timetable import Schedule, schedule_key

OWN_PRICES_SINCE = 10
"""First version of the rules with members' own prices."""
SERIES_MAX = 1_560
"""Slots of one minute in the longest day."""


class SetOwnPrices(Wire, frozen=True):
    """Replaces the sender's own prices in all slots that have not opened."""

    market: Name


class OwnPriceRun(Wire, frozen=True):
    """Consecutive slots with the same own prices. Where one is None, the market's price applies."""

    first_start_s: Natural
    last_start_s: Natural
    retail_micro_per_kwh: SignedQuantity | None
    feed_in_micro_per_kwh: SignedQuantity | None

    def apply(self, tariff: SlotTariff) -> SlotTariff:
        """Return a tariff with the prices that this run has."""
        retail = self.retail_micro_per_kwh
        feed_in = self.feed_in_micro_per_kwh
        return replace(
            tariff,
            retail_micro_per_kwh=tariff.retail_micro_per_kwh if retail is None else retail,
            feed_in_micro_per_kwh=tariff.feed_in_micro_per_kwh if feed_in is None else feed_in,
        )


def _find_run(runs: Iterable[OwnPriceRun], start_s: int) -> OwnPriceRun | None:
    return next((run for run in runs if run.first_start_s <= start_s <= run.last_start_s), None)


class OwnPrices(Wire, frozen=True):
    """The prices of a member's own supplier. Where one is None, the market's price applies."""

    retail_micro_per_kwh: SignedQuantity | None
    """Import price with the network fee and without VAT, like the tariff's."""
    feed_in_micro_per_kwh: SignedQuantity | None
    time_of_day: TimeOfDay | None
    """The hours with other prices. Its windows have no network fee."""
    series: Annotated[tuple[OwnPriceRun, ...], Meta(max_length=SERIES_MAX)]
    """Prices of single slots, which replace all others. Only a simulated market accepts them."""
    serial: Natural
    """How often the member has entered prices at the office, or 0 if it signs them itself. By this
    number, an office that was restored from an older copy knows that the record is newer."""

    @property
    def has_prices(self) -> bool:
        """Whether any price differs from the market's; otherwise only the serial is left."""
        return replace(self, serial=0) != NO_OWN_PRICES

    def build_run(self, start_s: int) -> OwnPriceRun:
        """Return the prices of the slot that starts at a Unix time."""
        if (run := _find_run(self.series, start_s)) is not None:
            return replace(run, first_start_s=start_s, last_start_s=start_s)
        retail = self.retail_micro_per_kwh
        feed_in = self.feed_in_micro_per_kwh
        window = self.time_of_day.find_window(start_s) if self.time_of_day else None
        if window is not None and window.retail_micro_per_kwh is not None:
            retail = window.retail_micro_per_kwh
        if window is not None and window.feed_in_micro_per_kwh is not None:
            feed_in = window.feed_in_micro_per_kwh
        return OwnPriceRun(start_s, start_s, retail, feed_in)


NO_OWN_PRICES = OwnPrices(None, None, None, (), 0)


class OwnPriceDay(Wire, frozen=True):
    """The own prices that bind in the opened slots of a day."""

    runs: list[OwnPriceRun]

    def apply(self, tariff: SlotTariff, start_s: int) -> SlotTariff:
        """Return a slot's tariff with the member's prices."""
        run = _find_run(self.runs, start_s)
        return tariff if run is None else run.apply(tariff)


OWN_PRICES_LEAF = Leaf("own-prices", OwnPrices, Privacy.OWNED, of_slot)
OWN_PRICE_DAY_LEAF = Leaf("own-price-day", OwnPriceDay, Privacy.OWNED, of_slot)


def own_prices_key(member: str, market: str) -> str:
    """Return the key of a member's latest `OwnPrices`, which may be absent."""
    return f"{OWN_PRICES_LEAF.name}/{member}/{market}"


def own_price_day_key(member: str, market: str, day: str) -> str:
    """Return the key of a member's `OwnPriceDay`; it is absent if no own price binds that day."""
    return f"{OWN_PRICE_DAY_LEAF.name}/{member}/{market}/{day}"


def set_own_prices(call: Call, body: SetOwnPrices, prices: OwnPrices) -> Verdict:
    """Replace the prices of the sender's own supplier, or remove them with `NO_OWN_PRICES`.

    They bind on the days that open from now on, if the terms of these days say so.

    Rejections: UNKNOWN_MARKET, UNKNOWN_PARTY, TARIFF_WRONG if a window has a network fee or a
    real market gets a series.
    """
    if body.market not in call.rules.markets:
        return Verdict.UNKNOWN_MARKET
    if call.draft.get(account_key(call.sender), Account) is None:
        return Verdict.UNKNOWN_PARTY
    windows = prices.time_of_day.windows if prices.time_of_day else ()
    has_fee = any(window.network_fee_micro_per_kwh is not None for window in windows)
    if has_fee or (prices.series and is_real_market(call.draft, body.market)):
        return Verdict.TARIFF_WRONG
    key = own_prices_key(call.sender, body.market)
    call.draft.put_or_delete(key, None if prices == NO_OWN_PRICES else prices)
    return Verdict.ACCEPTED


def find_first_unopened_day(state: StateReader, market: str) -> str | None:
    """Return the day from which a new record holds, or None if no timetable opens days."""
    schedule = state.get(schedule_key(market), Schedule)
    if schedule is None or only_shares(state, market):
        return None
    waiting = (day.day for day in schedule.days if not day.count(Phase.OPEN))
    return next(waiting, None) or find_next_day(state, market)


def get_own_tariff(
    state: StateReader, market: str, member: str, start_s: int, tariff: SlotTariff
) -> SlotTariff:
    """Return a slot's tariff with the own prices that bind for a member, if there are any.

    For a slot that has not opened, these are the prices that would bind if it opened now.
    """
    if state.get(slot_key(market, start_s), SlotState) is not None:
        day = state.get(own_price_day_key(member, market, tariff.billing_day), OwnPriceDay)
        return tariff if day is None else day.apply(tariff, start_s)
    prices = state.get(own_prices_key(member, market), OwnPrices)
    if prices is None or not _do_bind(state, market, start_s):
        return tariff
    return prices.build_run(start_s).apply(tariff)


def read_own_tariffs(
    draft: Draft, market: str, start_s: int, tariff: SlotTariff
) -> dict[str, SlotTariff]:
    """Return `get_own_tariff` in an opened slot, for the members with own prices on its day."""
    keys = draft.group(f"{OWN_PRICE_DAY_LEAF.name}/{market}/{tariff.billing_day}")
    return {owner_of(key): draft.require(key, OwnPriceDay).apply(tariff, start_s) for key in keys}


def fix_own_prices(draft: Draft, market: Market, opened_s: Iterable[int]) -> None:
    """Copy the members' prices into the days of the slots that have just opened."""
    name = market.market
    keys = draft.group(f"{OWN_PRICES_LEAF.name}/{name}")
    if not keys:
        return
    starts_by_day: dict[str, list[int]] = defaultdict(list)
    for start_s in opened_s:
        if _do_bind(draft, name, start_s):
            day = draft.require(slot_key(name, start_s), SlotState).tariff.billing_day
            starts_by_day[day].append(start_s)
    for key, (day, starts_s) in product(keys, starts_by_day.items()):
        prices = draft.require(key, OwnPrices)
        if not prices.has_prices:
            continue
        day_key = own_price_day_key(owner_of(key), name, day)
        stored = draft.get(day_key, OwnPriceDay)
        runs = [] if stored is None else list(stored.runs)
        for start_s in starts_s:
            _append_run(runs, prices.build_run(start_s), market)
        draft.put(day_key, OwnPriceDay(runs))


def _append_run(runs: list[OwnPriceRun], new: OwnPriceRun, market: Market) -> None:
    """Append a slot to the runs; it extends the last one if it follows it at the same prices."""
    if runs and runs[-1].last_start_s + market.slot_length_s == new.first_start_s:
        joined = replace(new, first_start_s=runs[-1].first_start_s)
        if joined == replace(runs[-1], last_start_s=new.last_start_s):
            runs[-1] = joined
            return
    runs.append(new)


def _do_bind(state: StateReader, market: str, start_s: int) -> bool:
    """Return whether own prices bind in a slot. In a simulated market, they always do."""
    terms = get_terms(state, market, start_s)
    return terms is None or do_prices_bind(terms)


def do_prices_bind(terms: MarketTerms) -> bool:
    """Return whether own prices bind under some terms."""
    # If the community supplies the grid energy, a member that stays out pays the market's prices.
    return terms.binds_own_prices and bool(terms.own_supplier)
