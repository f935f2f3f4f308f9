"""Records of a plant's day in a real market, which corrected readings would otherwise erase."""

from collections.abc import Collection
from datetime import date, timedelta
from itertools import zip_longest

from msgspec.structs import replace

from gridpact.core.model.certificates import MeasuredDay, PlantDay, Registers
from gridpact.ledger.certificates.keys import final_slots_key, measured_key, plant_day_key
from gridpact.ledger.certificates.zones import certified_market
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.days.trading import PRO_RATA_SINCE, DayPrices, day_prices_key
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.rules.terms import is_real_market

NOTHING_NOTED = PlantDay([], 0)


def is_tracked(rules: Rules, draft: Draft, owner: str, day: str) -> bool:
    """Return whether billing can still make a member's certificates of a day follow its meter."""
    market = certified_market(rules, draft) or ""
    measured = draft.get(measured_key(owner, day), MeasuredDay)
    return (
        rules_version(rules, draft) >= PRO_RATA_SINCE
        and is_real_market(draft, market)
        and not has_day_ended(draft, market, day)
        and measured is not None
        and len(measured.registers) == 1
    )


def get_plant_day(rules: Rules, draft: Draft, owner: str, day: str) -> PlantDay:
    """Return the record of a producer's day."""
    key = plant_day_key(owner, certified_market(rules, draft) or "", day)
    return draft.get(key, PlantDay) or NOTHING_NOTED


def note_plant_day(
    rules: Rules,
    draft: Draft,
    owner: str,
    day: str,
    register: Registers,
    *,
    withdrawn: int = 0,
    reported: Collection[int] = (),
) -> None:
    """Note which slots of a register are official, and count newly withdrawn certificates.

    Args:
        reported: the slots of a report of official certificates, which may have no output now.
    """
    if not is_tracked(rules, draft, owner, day):
        return
    before = get_plant_day(rules, draft, owner, day)
    known = _merge_marks(before, register)
    marks = [1 if place in reported else mark for place, mark in enumerate(known)]
    after = PlantDay(marks if any(marks) else [], before.withdrawn + withdrawn)
    if after != before:
        draft.put(plant_day_key(owner, certified_market(rules, draft) or "", day), after)


def list_official(noted: PlantDay, register: Registers) -> list[bool]:
    """Return for each slot whether its output has official certificates.

    A slot that never had output counts as official if another slot of its day is.
    """
    marks = _merge_marks(noted, register)
    default = any(marks)
    return [default if mark is None else bool(mark) for mark in marks]


def count_repaid(noted: PlantDay, register: Registers) -> int:
    """Return the Wh by which a day of 1 Wh certificates repaid a deficit; - if it caused one."""
    return sum(register.certified_wh) - (sum(register.numbered) - noted.withdrawn)


def list_open_days(draft: Draft, market: str, day: str) -> list[str]:
    """Return a final day and those around it that have not ended, the oldest first."""
    days = {day}
    for step in (timedelta(-1), timedelta(1)):
        other = date.fromisoformat(day) + step
        while draft.entry(final_slots_key(name := other.isoformat())) is not None:
            if not has_day_ended(draft, market, name):
                days.add(name)
            other += step
    return sorted(days)


def request_billing(draft: Draft, market: str, day: str) -> None:
    """Make a billed day due again, although its readings and memberships are the same."""
    key = day_prices_key(market, day)
    if (prices := draft.get(key, DayPrices)) is not None and prices.billed_inputs:
        draft.put(key, replace(prices, billed_inputs=b""))


def _merge_marks(noted: PlantDay, register: Registers) -> list[int | None]:
    slots = zip_longest(noted.is_official, register.given_wh, register.elsewhere_wh)
    return [
        1 if mark or official_wh else 0 if given_wh else mark
        for mark, given_wh, official_wh in slots
    ]
