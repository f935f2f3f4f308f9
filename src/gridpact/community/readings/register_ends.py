"""The last readings of cumulative registers, which show the energy of a gap between two imports."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.member_types import key_of
from gridpact.community.readings.register_sums import read_sums
from gridpact.community.readings.series import RegisterReading, RegisterSum
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.metering.omitted_intervals import GAP_MINUTES_MAX
from gridpact.energy.metering.plausibility import HIGHEST_W

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Sequence
    from pathlib import Path

    from gridpact.energy.metering.types import RegisterEnds

ENDS = "differences/register-ends.json"


def combine_directions(
    point: str, taken: Sequence[RegisterEnds | None], given: Sequence[RegisterEnds | None]
) -> Iterator[tuple[RegisterReading, RegisterReading]]:
    """Yield a point's first and last reading, if all its series are registers read together."""
    registers = [ends for ends in (*taken, *given) if ends]
    times = {(ends.first_s, ends.last_s) for ends in registers}
    if len(registers) == len(taken) + len(given) and len(times) == 1:
        ((first_s, last_s),) = times
        sides = registers[: len(taken)], registers[len(taken) :]
        first = ([round(wh) for ends in side for wh in ends.first_wh] for side in sides)
        last = ([round(wh) for ends in side for wh in ends.last_wh] for side in sides)
        yield RegisterReading(point, first_s, *first), RegisterReading(point, last_s, *last)


def bridge_imports(folder: Path, firsts: Sequence[RegisterReading]) -> Iterator[RegisterSum]:
    """Yield the energy from each point's latest stored reading to its first new one."""
    if not firsts:
        return
    stored = _select_latest(read_list(folder / ENDS, RegisterReading))
    sums = read_sums(folder)
    for first in firsts:
        key = key_of(first.point)
        last = stored.get(key)
        if last is None or last.time_s >= first.time_s:
            # The same file may come again with estimates, or another may fill the end of a gap.
            own = sums.get(key, ())
            yield from (item for item in own if item.start_s < first.time_s <= item.end_s)
            continue
        gap_s = first.time_s - last.time_s
        sides = (last.taken_wh, first.taken_wh), (last.given_wh, first.given_wh)
        if gap_s > GAP_MINUTES_MAX * 60 or any(len(a) != len(b) for a, b in sides):
            continue
        rises = [[new - old for old, new in zip(*side, strict=True)] for side in sides]
        # Anything else is another meter, or a counter that starts at 0 in every file.
        if all(0 <= wh * SECONDS_PER_HOUR <= HIGHEST_W * gap_s for side in rises for wh in side):
            yield RegisterSum(first.point, last.time_s, first.time_s, *map(sum, rises))


def keep_ends(folder: Path, lasts: Sequence[RegisterReading]) -> None:
    """Store the last readings of an import."""
    if lasts:
        latest = _select_latest([*read_list(folder / ENDS, RegisterReading), *lasts])
        write_list(folder / ENDS, list(latest.values()))


def erase_ends(folder: Path, is_own: Callable[[str, int, int], bool]) -> None:
    """Remove the readings of a member, which `is_own` tells by a point and a span of time."""
    stored = read_list(folder / ENDS, RegisterReading)
    kept = [item for item in stored if not is_own(item.point, item.time_s - 1, item.time_s)]
    if len(kept) < len(stored):
        write_list(folder / ENDS, kept)


def _select_latest(readings: Iterable[RegisterReading]) -> dict[str, RegisterReading]:
    """Return each point's latest reading by its key; of two for one time, the second counts."""
    return {key_of(item.point): item for item in sorted(readings, key=lambda item: item.time_s)}
