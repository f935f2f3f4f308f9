"""Which slots a market has: they follow each other and never overlap.

A day's last slot may be shorter or longer than the others, where clocks change or the day is no
multiple of the slot length. The price authority says so; nothing here knows time zones.
"""

from __future__ import annotations

from gridpact.core.codec import Natural, PositiveQuantity, Wire
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market


class Run(Wire, frozen=True):
    """Slots in a row, all as long as their market says but the last one."""

    first_start_s: Natural
    slots: PositiveQuantity
    last_length_s: PositiveQuantity


class Calendar(Wire, frozen=True):
    """All slots of a market that ever had prices, in order of time."""

    runs: list[Run]


def calendar_key(market: str) -> str:
    """Name a market's slots."""
    return f"calendar/{market}"


def with_run(draft: Draft, market: Market, new: Run) -> Calendar | None:
    """Return the market's slots with more of them; None when any would overlap another.

    Slots that are there already may be named again with the same length.
    """
    length_s = market.slot_length_s
    held = draft.get(calendar_key(market.market), Calendar)
    apart: list[Run] = []
    for run in held.runs if held is not None else []:
        earlier, later = sorted((run, new), key=lambda each: each.first_start_s)
        joined = _joined(earlier, later, length_s)
        if joined is not None:
            new = joined
        elif _end_s(run, length_s) <= new.first_start_s or _end_s(new, length_s) <= (
            run.first_start_s
        ):
            apart.append(run)
        else:
            return None
    return Calendar(sorted([*apart, new], key=lambda run: run.first_start_s))


def _joined(earlier: Run, later: Run, length_s: int) -> Run | None:
    """Return two runs as one; None where they are apart or their slots do not fit together."""
    skipped, off_grid = divmod(later.first_start_s - earlier.first_start_s, length_s)
    if off_grid or skipped > earlier.slots:
        return None
    more = skipped + later.slots - earlier.slots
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


def end_of_slot_s(draft: Draft, market: Market, start_s: int) -> int:
    """Return where a slot ends."""
    held = draft.get(calendar_key(market.market), Calendar)
    for run in held.runs if held is not None else []:
        if _last_start_s(run, market.slot_length_s) == start_s:
            return start_s + run.last_length_s
    return start_s + market.slot_length_s
