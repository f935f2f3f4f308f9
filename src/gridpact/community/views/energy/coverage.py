"""The coverage of a market's coming slots, from which default agents quote.

It depends only on the public sums, so neither quotes nor prices reveal what those withhold.
"""

from __future__ import annotations

from datetime import date, timedelta, tzinfo
from itertools import chain, islice

from gridpact.community.views.energy.day_source import DaySource, read_memberships
from gridpact.community.views.energy.day_table import QUALITY, SOLD
from gridpact.community.views.energy.public_sums import sum_public_rows
from gridpact.community.views.energy.shared_days import divide_shared_day
from gridpact.community.views.energy.traded_days import divide_traded_day
from gridpact.community.views.energy.types import SlotQuality
from gridpact.core.text.times import zone_of
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import day_key
from gridpact.ledger.rules.terms import ReadingSource, get_terms_on
from gridpact.ledger.rules.timetable import Schedule, schedule_key
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.agents.contract import list_coming_plans
from gridpact.operations.agents.scarcity import (
    AGE_MIN_DAYS,
    PAST_DAYS,
    Coverage,
    PublicSum,
    estimate_coverage,
)
from gridpact.operations.view import LedgerView, StoreView

AGE_MAX_DAYS = 70
"""Age from which a day is ignored. With monthly files, the latest one can be 50 days old."""
_cache: dict[object, list[PublicSum]] = {}
"""Public sums by the records of their day. Computing them reads every member's day."""


def forecast_coverage(view: LedgerView, store: LedgerStore, now_s: int) -> dict[int, Coverage]:
    """Return the known coverage by slot start, on the coming days whose quotes follow scarcity."""
    market = view.genesis.markets[0]
    coverage: dict[int, Coverage] = {}
    for day in (plan.day for plan in list_coming_plans(view, market, now_s)):
        terms = get_terms_on(view, market.market, day.day)
        if terms is None or not terms.follows_scarcity:
            continue
        ages = range(AGE_MIN_DAYS, AGE_MAX_DAYS)
        earlier = (date.fromisoformat(day.day) - timedelta(age) for age in ages)
        sums = (_read_sums(store, str(other), zone_of(terms.time_zone)) for other in earlier)
        past = chain.from_iterable(islice(filter(None, sums), PAST_DAYS))
        starts_s = range(day.start_s, day.end_s, market.slot_length_s)
        coverage |= estimate_coverage(past, starts_s, market.slot_length_s)
    return coverage


def _read_sums(store: LedgerStore, day: str, zone: tzinfo) -> list[PublicSum]:
    """Return the public sums of a day's settled slots."""
    market = store.genesis.markets[0].market
    records = [store.encoded_value(key(market, day)) for key in (day_prices_key, day_key)]
    if not any(records):
        return []
    awaits_devices = _awaits_devices(StoreView(store), market, day)
    version = (store.folder, day, awaits_devices, *records)
    if (sums := _cache.get(version)) is None:
        if len(_cache) > 2 * AGE_MAX_DAYS:
            _cache.clear()
        # A view keeps every value that it has read, so each day gets its own.
        sums = _cache[version] = _compute_sums(StoreView(store), day, zone, awaits_devices)
    return sums


def _awaits_devices(view: StoreView, market: str, day: str) -> bool:
    """Return whether late readings of devices can still replace a day's estimates."""
    terms, schedule = get_terms_on(view, market, day), view.get(schedule_key(market), Schedule)
    if terms is None or schedule is None or terms.readings != ReadingSource.DEVICES:
        return False
    return any(unfinished.day == day for unfinished in schedule.days)


def _compute_sums(view: StoreView, day: str, zone: tzinfo, only_measured: bool) -> list[PublicSum]:
    prices = view.get(day_prices_key(view.genesis.markets[0].market, day), DayPrices)
    starts_s = [slot.start_s for slot in prices.slots] if prices else []
    source = DaySource(view, day, zone, read_memberships(view), starts_s, {}, {})
    if source.has_ended:
        return []
    if source.totals is not None and not starts_s:
        table = divide_shared_day(source, source.totals)
    else:
        table, _ = divide_traded_day(source)
    columns = sum_public_rows(table)[:SOLD].T.tolist()
    slots = zip(table.times, columns, table.sum_members()[QUALITY], strict=True)
    return [
        PublicSum(*span, *sums)
        for span, sums, quality in slots
        if quality == SlotQuality.MEASURED or not only_measured
    ]
