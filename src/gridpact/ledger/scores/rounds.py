"""Settlement rounds: billing days, each of which ends when its last slot is final."""

from collections.abc import Iterator

from gridpact.core.model import Phase, SlotState, SlotTariff
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.calendar import Calendar, calendar_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import slot_key, tariff_key

DAY_MAX_S = 25 * SECONDS_PER_HOUR
"""Length of the longest billing day, on which daylight saving time ends."""


def ended_days(draft: Draft, market: Market, starts: range) -> list[SlotTariff]:
    """Return one tariff for each billing day that these newly final slots complete."""
    ended: dict[str, SlotTariff] = {}
    unfinished = set()
    for start_s in list_nearby_slots(draft, market, starts):
        slot = draft.get(slot_key(market.market, start_s), SlotState)
        if slot is None:
            tariff = draft.get(tariff_key(market.market, start_s), SlotTariff)
            unfinished.add("" if tariff is None else tariff.billing_day)
        elif slot.phase != Phase.FINAL:
            unfinished.add(slot.tariff.billing_day)
        elif start_s in starts:
            ended[slot.tariff.billing_day] = slot.tariff
    return [ended[day] for day in sorted(ended.keys() - unfinished)]


def list_nearby_slots(draft: Draft, market: Market, starts: range) -> Iterator[int]:
    """Return the starts of all slots that may share a billing day with these."""
    calendar = draft.get(calendar_key(market.market), Calendar)
    length_s = market.slot_length_s
    for run in calendar.runs if calendar is not None and starts else []:
        first = max(0, (starts[0] - DAY_MAX_S - run.first_start_s) // length_s)
        end = min(run.slots, (starts[-1] + DAY_MAX_S - run.first_start_s) // length_s + 1)
        for number in range(first, end):
            yield run.first_start_s + number * length_s
