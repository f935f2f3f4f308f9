"""The rise of a cumulative register between the end of one file and the start of the next."""

from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.text.translation import Message, Plain, join_messages
from gridpact.energy.metering.omitted_intervals import GAP_MINUTES_MAX
from gridpact.energy.metering.types import Flag
from gridpact.energy.tables.calendar import local_text

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import tzinfo

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.slots import SlotEnergy
    from gridpact.energy.metering.types import RegisterEnds


def describe_rise(
    file: str, column: str, wh: int, time: str, *, is_plausible: bool, divides: bool = True
) -> Message:
    """Return the warning that a register rose where readings are missing."""
    fault = Message(
        "{file}: the register {column} rose by {energy} kWh where readings are missing, "
        "first before {time}",
        file=file,
        column=column,
        energy=Plain(wh / 1000),
        time=time,
    )
    if not is_plausible:
        outcome = Message("that energy belongs to no interval until they are added")
    elif divides:
        outcome = Message("each gap's energy is divided evenly over it, as provisional values")
    else:
        outcome = Message("estimates of these readings add up to that energy")
    return join_messages("; ", fault, outcome)


def add_ends(terms: Sequence[RegisterEnds | None]) -> RegisterEnds | None:
    """Return the ends of a sum, if all its terms are registers that were read at the same times."""
    registers = [ends for ends in terms if ends]
    if len(registers) < len(terms) or len({(e.first_s, e.last_s) for e in registers}) != 1:
        return None
    first_wh = tuple(ends.first_wh[0] for ends in registers)
    return replace(registers[0], first_wh=first_wh, last_wh=tuple(e.last_wh[0] for e in registers))


def merge_ends(parts: Sequence[RegisterEnds | None]) -> RegisterEnds | None:
    """Return the outer ends of a series in several files, if all of them hold registers."""
    registers = [ends for ends in parts if ends]
    if len(registers) < len(parts):
        return None
    first = min(registers, key=lambda ends: ends.first_s)
    last = max(registers, key=lambda ends: ends.last_s)
    return replace(first, last_s=last.last_s, last_wh=last.last_wh)


def matches_rises(energy: SlotEnergy, parts: Sequence[SlotEnergy]) -> bool:
    """Return whether each gap that is still open in the merged `parts` has its register's rise.

    If a file has readings for some of another's gap, the rest keeps a share that no longer fits.
    """
    rises_wh: dict[tuple[int, int], set[int]] = {}
    for part in parts:
        if part.ends and len(parts) > 1:
            is_gap = part.flags == Flag.PROVISIONAL
            bounds = np.flatnonzero(np.diff(is_gap, prepend=False, append=False))
            for first, end in bounds.reshape(-1, 2).tolist():
                gap = part.first + first, part.first + end
                rises_wh.setdefault(gap, set()).add(int(part.wh[first:end].sum()))
    return all(
        int(energy.wh[first:end].sum()) in own_wh
        for (first, end), own_wh in rises_wh.items()
        if (energy.flags[first:end] == Flag.PROVISIONAL).any()
    )


def join_registers(
    energy: SlotEnergy, parts: Sequence[SlotEnergy], edges_s: IntArray, files: str, zone: tzinfo
) -> tuple[SlotEnergy, list[Message]]:
    """Divide each rise between two of the merged `parts` evenly; return the series and warnings."""
    registers = sorted((part.ends for part in parts if part.ends), key=lambda ends: ends.first_s)
    # A file with the energy of each interval may already cover the time between two others.
    if len(parts) < 2 or len(registers) < len(parts):
        return energy, []
    wh, covered_s, flags = energy.wh.copy(), energy.covered_s.copy(), energy.flags.copy()
    rises: dict[bool, list[tuple[int, int]]] = {}
    latest = registers[0]
    for ends in registers[1:]:
        before = latest
        latest = max(latest, ends, key=lambda ends: ends.last_s)
        gap_s = ends.first_s - before.last_s
        if gap_s < 0 or len(ends.first_wh) != len(before.last_wh):
            continue
        steps = [new - old for new, old in zip(ends.first_wh, before.last_wh, strict=True)]
        if round(min(steps)) < 0:
            continue  # a new meter, or a counter that starts at 0 every day
        rise = round(sum(steps))
        is_divided = max(steps) <= ends.step_max_wh * max(gap_s // ends.interval_s, 1)
        is_divided &= gap_s <= GAP_MINUTES_MAX * 60
        if rise:
            rises.setdefault(is_divided, []).append((rise, ends.first_s))
        if not is_divided:
            continue
        # Readings at 23:58 and 00:02 both stand for midnight, so their rise gets the second before.
        start_s = ends.first_s - max(gap_s, 1)
        first, last = np.searchsorted(edges_s, [start_s + 1, ends.first_s]).tolist()
        slots = slice(max(first - 1, 0), last)
        elapsed_s = (edges_s[slots.start : last + 1] - start_s).clip(0, max(gap_s, 1))
        wh[slots] += np.diff(elapsed_s.astype(object) * rise // max(gap_s, 1)).astype(np.int64)
        covered_s[slots] += np.diff(elapsed_s.clip(0, gap_s))
        flags[slots] = np.maximum(flags[slots], Flag.PROVISIONAL if rise else Flag.MEASURED)
    column = energy.name.replace("column ", "", 1)
    notes = [
        describe_rise(
            files,
            column,
            sum(rise for rise, _ in gaps),
            local_text(gaps[0][1], zone),
            is_plausible=key,
        )
        for key, gaps in rises.items()
    ]
    covered_s = np.minimum(covered_s, np.diff(edges_s))  # omitted zeros cover a gap too
    return replace(energy, wh=wh, covered_s=covered_s, flags=flags), notes
