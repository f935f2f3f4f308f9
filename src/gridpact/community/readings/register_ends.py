"""The earliest and latest readings of registers, which show the energy between two imports."""

from operator import attrgetter
from typing import TYPE_CHECKING

from gridpact.community.json_lists import read_list, write_list
from gridpact.community.member_types import key_of
from gridpact.community.readings.series import RegisterReading, RegisterSum
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.metering.plausibility import HIGHEST_W

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from pathlib import Path

    from gridpact.energy.metering.types import RegisterEnds

ENDS = "differences/register-ends.json"

Ends = tuple[RegisterReading, RegisterReading]
"""The first and the last of a point's readings."""


def combine_directions(
    point: str, taken: Sequence[RegisterEnds | None], given: Sequence[RegisterEnds | None]
) -> Iterator[Ends]:
    """Yield a point's first and last reading, if all its series are registers read together."""
    registers = [ends for ends in (*taken, *given) if ends]
    times = {(ends.first_s, ends.last_s) for ends in registers}
    if len(registers) == len(taken) + len(given) and len(times) == 1:
        ((first_s, last_s),) = times
        sides = registers[: len(taken)], registers[len(taken) :]
        first = ([round(wh) for ends in side for wh in ends.first_wh] for side in sides)
        last = ([round(wh) for ends in side for wh in ends.last_wh] for side in sides)
        yield RegisterReading(point, first_s, *first), RegisterReading(point, last_s, *last)


def measure_rise(first: RegisterReading, last: RegisterReading) -> RegisterSum | None:
    """Return the energy between two readings, unless they cannot be of the same registers."""
    sides = (first.taken_wh, last.taken_wh), (first.given_wh, last.given_wh)
    if any(len(old) != len(new) for old, new in sides):
        return None
    rises = [[new - old for old, new in zip(*side, strict=True)] for side in sides]
    limit = HIGHEST_W * (last.time_s - first.time_s)
    # Anything else is another meter, or a counter that starts at 0 in every file.
    if all(0 <= wh * SECONDS_PER_HOUR <= limit for side in rises for wh in side):
        return RegisterSum(first.point, first.time_s, last.time_s, *map(sum, rises))
    return None


def read_ends(folder: Path, new: Sequence[RegisterReading] = ()) -> dict[str, Ends]:
    """Return each point's earliest and latest reading by its key, among the stored and `new`."""
    ends: dict[str, Ends] = {}
    for item in (*read_list(folder / ENDS, RegisterReading), *new):
        key = key_of(item.point)
        # Of two readings for one time, the second counts.
        readings = item, *ends.get(key, ())
        by_time = attrgetter("time_s")
        ends[key] = min(readings, key=by_time), max(readings, key=by_time)
    return ends


def keep_ends(folder: Path, new: Sequence[RegisterReading]) -> None:
    """Store the first and last readings of an import, if no stored ones lie further out."""
    if new:
        ends = read_ends(folder, new)
        write_list(folder / ENDS, [item for pair in ends.values() for item in pair])


def erase_ends(folder: Path, is_own: Callable[[str, int, int], bool]) -> None:
    """Remove the readings of a member, which `is_own` tells by a point and a span of time."""
    stored = read_list(folder / ENDS, RegisterReading)
    # A reading at midnight belongs to the holders of both days.
    kept = [item for item in stored if not is_own(item.point, item.time_s - 1, item.time_s + 1)]
    if len(kept) < len(stored):
        write_list(folder / ENDS, kept)
