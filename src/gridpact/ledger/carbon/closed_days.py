"""The days whose carbon and certificates are fixed, so that their inputs can no longer change."""

from collections.abc import Iterator

from gridpact.core.model import Phase, SlotCarbon, SlotState
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.rules.archived_days import ArchivedDays, archived_days_key
from gridpact.ledger.rules.calendar import Calendar, calendar_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import slot_carbon_key, slot_key
from gridpact.ledger.rules.terms import StateReader


def is_day_closed(state: StateReader, market: Market, day: str) -> bool:
    """Return whether a day has ended, or is no later than `find_last_closed_day`."""
    return has_day_ended(state, market.market, day) or day <= find_last_closed_day(state, market)


def find_last_closed_day(state: StateReader, market: Market) -> str:
    """Return the latest day that is archived, or has a slot that is final or has its carbon.

    Returns:
        An empty text if there is no such day.
    """
    archived = state.get(archived_days_key(market.market), ArchivedDays)
    last_archived = archived.spans[-1][1] if archived and archived.spans else ""
    for start_s in _list_starts_backwards(state, market):
        slot = state.get(slot_key(market.market, start_s), SlotState)
        if slot is not None and (
            slot.phase == Phase.FINAL
            or state.get(slot_carbon_key(market.market, start_s), SlotCarbon) is not None
        ):
            return max(last_archived, slot.tariff.billing_day)
    return last_archived


def _list_starts_backwards(state: StateReader, market: Market) -> Iterator[int]:
    calendar = state.get(calendar_key(market.market), Calendar)
    for run in reversed(calendar.runs if calendar else []):
        for index in reversed(range(run.slots)):
            yield run.first_start_s + index * market.slot_length_s
