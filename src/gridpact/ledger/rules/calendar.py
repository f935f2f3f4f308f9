"""A market's calendar of non-overlapping slots.

The last slot of a day may be shorter or longer than the others when clocks change or the day is not
a multiple of the slot length. The price authority states that length, so the ledger needs no time
zone data.
"""

from gridpact.core.codec import Natural, PositiveQuantity, Wire
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.terms import StateReader


class Run(Wire, frozen=True):
    """Consecutive slots, all of the market's slot length except possibly the last."""

    first_start_s: Natural
    slots: PositiveQuantity
    last_length_s: PositiveQuantity


class Calendar(Wire, frozen=True):
    """All slots of a market that ever had a tariff, in chronological order."""

    runs: list[Run]


def calendar_key(market: str) -> str:
    """Return the state key of a market's calendar."""
    return f"calendar/{market}"


def with_run(draft: Draft, market: Market, new: Run) -> Calendar | None:
    """Return the calendar extended by a run, or None if slots would overlap.

    The run may repeat existing slots if their lengths are unchanged.
    """
    length_s = market.slot_length_s
    calendar = draft.get(calendar_key(market.market), Calendar)
    disjoint: list[Run] = []
    for run in calendar.runs if calendar is not None else []:
        earlier, later = sorted((run, new), key=lambda item: item.first_start_s)
        joined = _merge_runs(earlier, later, length_s)
        if joined is not None:
            new = joined
        elif _end_s(run, length_s) <= new.first_start_s or _end_s(new, length_s) <= (
            run.first_start_s
        ):
            disjoint.append(run)
        else:
            return None
    return Calendar(sorted([*disjoint, new], key=lambda run: run.first_start_s))


def _merge_runs(earlier: Run, later: Run, length_s: int) -> Run | None:
    """Merge two runs, or return None if they have a gap or their slot boundaries differ."""
    skipped, off_grid = divmod(later.first_start_s - earlier.first_start_s, length_s)
    if off_grid or skipped > earlier.slots:
        return None
    more = skipped + later.slots - earlier.slots
    # A last slot that ends up inside the merged run must have the regular length, and a last slot
    # that both runs share must have the same length in both.
    if skipped == earlier.slots or more > 0:
        fits = earlier.last_length_s == length_s
    elif more == 0:
        fits = earlier.last_length_s == later.last_length_s
    else:
        fits = later.last_length_s == length_s
    if not fits:
        return None
    last = later if more > 0 else earlier
    return Run(earlier.first_start_s, max(earlier.slots, skipped + later.slots), last.last_length_s)


def _last_start_s(run: Run, length_s: int) -> int:
    return run.first_start_s + (run.slots - 1) * length_s


def _end_s(run: Run, length_s: int) -> int:
    return _last_start_s(run, length_s) + run.last_length_s


def has_slots(state: StateReader, market: Market, start_s: int, end_s: int) -> bool:
    """Return whether any slot of a market that ever had a tariff overlaps a half-open interval."""
    calendar = state.get(calendar_key(market.market), Calendar)
    return calendar is not None and any(
        run.first_start_s < end_s and start_s < _end_s(run, market.slot_length_s)
        for run in calendar.runs
    )


def compute_calendar_end_s(calendar: Calendar, market: Market) -> int:
    """Return the end of the latest slot that has a tariff, in Unix seconds."""
    return _end_s(calendar.runs[-1], market.slot_length_s)


def end_of_slot_s(draft: StateReader, market: Market, start_s: int) -> int:
    """Return the end of a slot in Unix seconds."""
    calendar = draft.get(calendar_key(market.market), Calendar)
    for run in calendar.runs if calendar is not None else []:
        if _last_start_s(run, market.slot_length_s) == start_s:
            return start_s + run.last_length_s
    return start_s + market.slot_length_s
