"""The public sums of settled days for agents and battery plans, which run without a history."""

from datetime import tzinfo
from typing import NamedTuple

from gridpact.community.views.energy.day_source import DaySource, read_memberships
from gridpact.community.views.energy.day_table import QUALITY, DayTable, list_slots
from gridpact.community.views.energy.public_sums import sum_public_rows
from gridpact.community.views.energy.shared_days import divide_shared_day
from gridpact.community.views.energy.traded_days import divide_traded_day
from gridpact.community.views.energy.types import Slot, SlotQuality
from gridpact.ledger.days.trading import DayPrices, day_prices_key
from gridpact.ledger.days.types import day_key
from gridpact.ledger.rules.terms import ReadingSource, get_terms_on
from gridpact.ledger.rules.timetable import Schedule, schedule_key
from gridpact.node.storage.store import LedgerStore
from gridpact.operations.agents.contract import find_instructions
from gridpact.operations.view import StoreView

AGE_MAX_DAYS = 70
"""Age from which a day is ignored. With monthly files, the latest one can be 50 days old."""


class _Day(NamedTuple):
    version: object
    public: list[Slot]
    owners: set[str]
    """The members whose own slots `table` keeps. Those of all members would fill the memory."""
    table: DayTable


_cache: dict[object, _Day] = {}
"""Days by ledger and date. Computing one reads every member's day."""


def read_public_day(
    store: LedgerStore, day: str, zone: tzinfo, member: str = ""
) -> tuple[list[Slot], list[Slot]]:
    """Return the public sums of a day's settled slots, and a member's own slots."""
    market = store.genesis.markets[0].market
    records = [store.encoded_value(key(market, day)) for key in (day_prices_key, day_key)]
    if not any(records):
        return [], []
    view = StoreView(store)  # A view keeps every value that it has read, so each day gets its own.
    awaits_devices = _awaits_devices(view, market, day)
    version = awaits_devices, records
    known = _cache.get((store.folder, day))
    if known is None or known.version != version or (member and member not in known.owners):
        if len(_cache) > AGE_MAX_DAYS:
            _cache.clear()
        table = _divide_day(view, day, zone)
        slots = zip(
            list_slots(table.times, sum_public_rows(table)),
            table.sum_members()[QUALITY],
            strict=True,
        )
        public = [
            s for s, quality in slots if quality == SlotQuality.MEASURED or not awaits_devices
        ]
        owners = {m for m in table.members if getattr(find_instructions(view, m), "battery", None)}
        owners |= {member, *(known.owners if known else ())}
        kept = DayTable(table.times, {m: rows for m, rows in table.members.items() if m in owners})
        known = _cache[store.folder, day] = _Day(version, public, owners, kept)
    rows = known.table.members.get(member)
    return known.public, [] if rows is None else list_slots(known.table.times, rows)


def _awaits_devices(view: StoreView, market: str, day: str) -> bool:
    """Return whether late readings of devices can still replace a day's estimates."""
    terms, schedule = get_terms_on(view, market, day), view.get(schedule_key(market), Schedule)
    if terms is None or schedule is None or terms.readings != ReadingSource.DEVICES:
        return False
    return any(unfinished.day == day for unfinished in schedule.days)


def _divide_day(view: StoreView, day: str, zone: tzinfo) -> DayTable:
    prices = view.get(day_prices_key(view.genesis.markets[0].market, day), DayPrices)
    starts_s = [slot.start_s for slot in prices.slots] if prices else []
    source = DaySource(view, day, zone, read_memberships(view), starts_s, {}, {})
    if source.has_ended:
        return DayTable([], {})
    if source.totals is not None and not starts_s:
        return divide_shared_day(source, source.totals)
    return divide_traded_day(source)[0]
