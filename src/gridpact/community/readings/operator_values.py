"""The values in the grid operator's files, by series and day, without a member table."""

from itertools import pairwise
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.community.readings.meter_files import EXPORTS, select_grid_series
from gridpact.community.readings.operator_report import map_report
from gridpact.community.readings.series import ALLOCATED, FED_IN, SHARED, TAKEN
from gridpact.energy.metering.profile import Role
from gridpact.energy.metering.types import Flag

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import date, tzinfo

    from numpy.typing import NDArray

    from gridpact.core.quantize import IntArray
    from gridpact.energy.metering.types import MeterData, MeterSeries


class OperatorValues(NamedTuple):
    """One direction of a metering point in the T intervals of a day, as one delivery has it."""

    delivery: int
    """Number of the files that were read together. A higher number corrects a lower one."""
    feeds_in: bool
    is_direction_open: bool
    """Whether the file leaves the direction to the member table, so that `feeds_in` is a guess."""
    is_message: bool
    """Whether the other direction has a message of its own, so that it is not zero if absent."""
    wh: IntArray
    shared_wh: IntArray | None
    """The part that the grid operator has allocated to the community; None if it states none."""
    flags: NDArray[np.uint8]

    @property
    def gaps(self) -> NDArray[np.bool_]:
        """Whether the delivery has no value, for each interval."""
        return self.flags >= Flag.FILLED.value


def list_operator_values(
    data: MeterData, zone: tzinfo, delivery: int = 0
) -> Iterator[tuple[MeterSeries, dict[date, OperatorValues]]]:
    """Yield each series that the office's import would use, with the days on which it has values.

    Raises:
        InputError: the files mix reports with other files, or a report contradicts itself.
    """
    spans = [slice(*span) for span in pairwise([*data.first_slots, len(data.starts_s)])]
    for series, whole in _list_directions(data, zone, delivery):
        is_empty = np.logical_and.reduceat(whole.gaps, data.first_slots).tolist()
        by_day = {
            day: whole._replace(
                wh=whole.wh[span],
                shared_wh=None if whole.shared_wh is None else whole.shared_wh[span],
                flags=whole.flags[span],
            )
            for day, span, has_none in zip(data.days, spans, is_empty, strict=True)
            if not has_none
        }
        yield series, by_day


def _list_directions(
    data: MeterData, zone: tzinfo, delivery: int
) -> Iterator[tuple[MeterSeries, OperatorValues]]:
    """Yield the values of all days together."""
    is_message = any(item.delivery for item in data.formats)
    if (report := map_report(data, [], zone)) is None:
        for series in select_grid_series(data.series, []):
            # Some portals label every meter's energy as consumption.
            is_open = not series.role_is_stated or series.role is Role.LOAD
            kind = delivery, series.role in EXPORTS, is_open, is_message
            yield series, OperatorValues(*kind, series.energy_wh, None, series.flags)
        return
    rows = {meter: row for row, meter in enumerate(report.points)}
    sides: dict[tuple[str, bool], list[MeterSeries]] = {}
    for series in data.series:
        feeds_in = series.role in {*EXPORTS, Role.SURPLUS}
        sides.setdefault((series.meter, feeds_in), []).append(series)
    for (meter, feeds_in), side in sides.items():
        wh, shared_wh = report.wh[[FED_IN, SHARED] if feeds_in else [TAKEN, ALLOCATED], rows[meter]]
        flags = np.array([series.flags for series in side], np.uint8).max(axis=0)
        yield side[0], OperatorValues(delivery, feeds_in, False, is_message, wh, shared_wh, flags)
