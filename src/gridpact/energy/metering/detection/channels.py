"""Channels, the candidate series of a table, with the numerical evidence about each."""

from dataclasses import dataclass
from datetime import datetime
from itertools import batched
from typing import TYPE_CHECKING, Literal

import numpy as np

from gridpact.core.units import SECONDS_PER_DAY, SECONDS_PER_HOUR
from gridpact.energy.metering.detection import vocabulary as words
from gridpact.energy.metering.detection.layout import combine_codes
from gridpact.energy.metering.numbers import BLOCK_CELLS
from gridpact.energy.metering.plausibility import find_dropouts, may_be_morning, register_in
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.rows import concatenate
from gridpact.energy.tables import fixed_point
from gridpact.energy.tables.dictionary_text import split_distinct

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from datetime import tzinfo

    from gridpact.core.quantize import FloatArray, IntArray
    from gridpact.energy.metering.detection.layout import Layout
    from gridpact.energy.metering.detection.time_axis import TimeAxis

SAMPLE_SIZE = 4_000
"""Number of readings at which channels are compared. It bounds the memory of wide files."""
REGISTER_STEPS_MIN = 4
NIGHT_HOURS = (22, 23, 0, 1, 2, 3)
NIGHT_SHARE_MAX = 0.002
"""Largest share of a curve's energy at night for which it is classified as PV generation."""
NIGHT_SHARE_DOUBTFUL = 0.02
"""Largest share of a curve's energy at night for which it may still be PV generation, as in a
northern summer."""
Trend = Literal["varying", "constant", "register", "mostly_rising"]


@dataclass(slots=True, eq=False)
class Channel:
    """A candidate series: one value column in the rows of one direction, register or unit."""

    column: str
    where: dict[str, str]
    name: str
    """The name in messages and in the setting `columns.NAME`."""
    text: str
    """Text that is searched for keywords: the column's name and the cells that select the rows."""
    sample: FloatArray
    """Sample for comparing channels: values at the same meters and times in each; NaN if
    missing."""
    trend: Trend
    positive: float
    """Sum of the positive values, in the file's unit."""
    negative: float
    """Sum of the magnitudes of the negative values."""
    rise: float
    """Sum of the increases, which is the energy if the channel is a register."""
    readings: int
    is_solar: bool
    """Whether the positive values, or the increases of a register, occur only by day."""
    is_solar_below_zero: bool
    may_be_solar: bool
    """Whether the curve has so little energy at night that it might be PV generation."""
    may_be_morning: bool
    """Whether values that rise like a register might be a solar plant's intervals until noon."""
    # The remaining fields are the decisions, which `roles` and `units` make.
    owner: str = ""
    role: Role | None = None
    is_chosen: bool = False
    """Whether the user's settings gave this channel its role, such as import or export."""
    is_assumed: bool = False
    is_register: bool = False
    is_energy: bool = False
    """Whether the values add up to the rise of a register, so that they cannot be power."""
    is_negated: bool = False
    unit: words.Unit | None = None
    reason: str = ""
    """Why the channel is not used."""

    @property
    def amount(self) -> float:
        """Sum of all intervals, in the file's unit."""
        return self.rise if self.is_register else self.positive + self.negative

    def discard(self, reason: str) -> None:
        """Mark the channel as unused."""
        self.role, self.reason = Role.UNUSED, reason


def local_hours(instants_s: IntArray, zone: tzinfo) -> IntArray:
    """Return the hour of the local day at each instant."""
    hours, index = np.unique(instants_s // SECONDS_PER_HOUR, return_inverse=True)
    local = [datetime.fromtimestamp(hour * SECONDS_PER_HOUR, zone).hour for hour in hours.tolist()]
    return np.array(local, dtype=np.int64)[index]


def is_solar(
    hours: IntArray, energies: FloatArray | IntArray, night_share: float = NIGHT_SHARE_MAX
) -> bool:
    """Test whether a curve that covers the night has nearly all of its energy by day."""
    if not energies.any():
        return False
    by_hour = np.bincount(hours, weights=energies, minlength=24)
    covers_night = np.bincount(hours, minlength=24)[list(NIGHT_HOURS)].all()
    night, noon, total = by_hour[list(NIGHT_HOURS)].sum(), by_hour[9:17].sum(), by_hour.sum()
    return bool(covers_night and total > 0 and night <= night_share * total < noon - total / 2)


def read_channels(axis: TimeAxis, layout: Layout, zone: tzinfo) -> list[Channel]:
    """Return a `Channel` with statistics per value column and row direction, register or unit."""
    times = len(axis.instants_s)
    meters = combine_codes(axis, [layout.meter] if layout.meter else [], np.zeros_like(axis.rows))
    # Sorting by this key orders the rows by meter, and each meter's rows by time.
    keys = np.where(axis.rows >= 0, meters * times + axis.rows, -1)
    sampled = np.unique(keys[:: len(keys) // SAMPLE_SIZE + 1])
    hours = local_hours(axis.instants_s, zone)
    varying = [name for name in layout.selectors if len(axis.data.text(name).texts) > 1]
    channels = []
    selections = list(_select_rows(axis, layout, keys))
    for column, numbers in _parse_floats(axis, layout.values, layout.decimal or "."):
        for where, selected in selections:
            rows = selected[~np.isnan(numbers[selected])]
            if not len(rows):
                continue
            values, row_keys = numbers[rows], keys[rows]
            places = np.searchsorted(row_keys, sampled).clip(max=len(rows) - 1)
            # Sorting interleaves the passes of the repeated hour, in which a register would seem
            # to fall. So only the first row of each time counts for the trend.
            levels, repeats = values.copy(), np.flatnonzero(np.diff(row_keys) == 0) + 1
            levels[repeats] = values[np.searchsorted(row_keys, row_keys[repeats])]
            steps = np.diff(levels, prepend=levels[0])
            steps[np.diff(meters[rows], prepend=-1) != 0] = 0
            text = " ".join([column, *where.values()])
            trend = _find_trend(levels, steps, text, several_meters=bool(np.ptp(meters[rows])))
            # A flat load with a few steps looks like a register that hardly moves. It is taken
            # for one only if its name or the other columns suggest that, as a constant column is.
            is_flat = np.count_nonzero(steps) < REGISTER_STEPS_MIN and text not in words.REGISTER
            if trend in {"register", "mostly_rising"} and is_flat and len(layout.values) > 1:
                trend = "constant" if trend == "register" else "varying"
            energies = (steps if trend == "register" else values).clip(min=0)
            row_hours = hours[axis.rows[rows]]
            parts = [column] if len(layout.values) > 1 or not varying else []
            channels.append(
                Channel(
                    column=column,
                    where=where,
                    name=" ".join([*parts, *(where[name] for name in varying)]).strip() or column,
                    text=text,
                    sample=np.where(row_keys[places] == sampled, values[places], np.nan),
                    trend=trend,
                    positive=float(values.clip(min=0).sum()),
                    negative=float(-values.clip(max=0).sum()),
                    rise=float(steps.clip(min=0).sum()),
                    readings=len(rows),
                    is_solar=is_solar(row_hours, energies),
                    is_solar_below_zero=is_solar(row_hours, -values.clip(max=0)),
                    may_be_solar=is_solar(row_hours, energies, NIGHT_SHARE_DOUBTFUL),
                    may_be_morning=may_be_morning(values, axis.interval_s)
                    and not energies[np.isin(row_hours, NIGHT_HOURS)].any(),
                )
            )
    return channels


def _parse_floats(
    axis: TimeAxis, columns: Sequence[str], decimal: str
) -> Iterator[tuple[str, FloatArray]]:
    """Parse columns approximately, many in one call; cells without a number become NaN."""
    width = BLOCK_CELLS // (len(axis.rows) + 1) + 1
    for names in batched(columns, width):
        texts, codes = split_distinct(concatenate([axis.data.columns[name] for name in names]))
        numbers, _ = fixed_point.parse(texts.str.strip_chars_end("kKwWhH "), decimal)
        floats = (numbers.cast(float).to_numpy() / float(fixed_point.ONE)).round(9)
        yield from zip(names, floats[codes].reshape(len(names), -1), strict=True)


def _select_rows(
    axis: TimeAxis, layout: Layout, keys: IntArray
) -> Iterator[tuple[dict[str, str], IntArray]]:
    """Group rows by their stated direction, register or unit, each sorted by meter and time."""
    groups = combine_codes(axis, layout.selectors, np.zeros_like(keys))
    order = np.lexsort((keys, groups))
    order = order[keys[order] >= 0]
    columns = {name: axis.data.text(name) for name in layout.selectors}
    for rows in np.split(order, np.flatnonzero(np.diff(groups[order])) + 1):
        cells = {name: c.texts[int(c.codes[rows[0]])].strip() for name, c in columns.items()}
        yield cells, rows


def _find_trend(values: FloatArray, steps: FloatArray, text: str, *, several_meters: bool) -> Trend:
    rises, falls = int((steps > 0).sum()), int((steps < 0).sum())
    if not rises and not falls:
        return "constant"
    is_far_above = values.max() > 10 * steps.max() and len(values) >= 24
    if not falls and (is_far_above or (text in words.REGISTER and values.min() > 0)):
        return "register"
    # Interval values fall about as often as they rise. A counter falls only when it is reset,
    # which some do every night. A ramp of equal steps is no evidence either way.
    is_counter = rises >= 20 and falls * 8 <= rises and np.ptp(steps[steps > 0].round(6)) > 0
    if is_counter and not several_meters and (np.diff(values[~find_dropouts(values)]) >= 0).all():
        return "register"  # It only drops and returns, which the reader reports.
    was_reset = not several_meters and register_in(values) is not None
    return "mostly_rising" if is_counter or was_reset else "varying"


def daily_amount(channel: Channel, interval_s: int) -> float:
    """Return a channel's mean daily total per meter, in the file's unit."""
    return channel.amount / channel.readings * SECONDS_PER_DAY / interval_s
