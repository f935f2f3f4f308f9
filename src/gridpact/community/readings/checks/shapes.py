"""Checks of the shape of imported readings, against each meter's history and its neighbours.

Each day is judged with the days before it, so that a daily message is checked like a monthly file.
`tools/measure_checks.py` measures the false alarms and the detection of planted faults.
"""

from collections import defaultdict
from datetime import timedelta
from functools import partial
from itertools import islice
from statistics import median, median_low
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.terms import point_id
from gridpact.community.readings.checks.day_totals import (
    CONSUMPTION,
    FEED_IN,
    HISTORY_DAYS,
    REFERENCE_DAYS_MIN,
    drop_covered_days,
    find_nearest,
    select_series,
)
from gridpact.community.readings.checks.level_shifts import find_shifts
from gridpact.community.readings.checks.shape_findings import (
    report_fault,
    report_part,
    report_shift,
)
from gridpact.community.readings.checks.silent_plants import SUMMER, check_silence
from gridpact.energy.metering.plausibility import SOLAR_WH_MIN

if TYPE_CHECKING:
    from collections.abc import Collection, Container, Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.findings import Finding
    from gridpact.community.member_types import Member
    from gridpact.community.readings.checks.day_totals import DayTotal, DayTotals

    Days = Mapping[date, DayTotal]
    Factors = dict[tuple[str, int], dict[date, float]]
    """Energies as multiples of the usual ones, by `point_id`, direction and day."""

NIGHT_WH_MIN, NIGHT_SHARE_MIN = 200, 0.03
"""Energy and share of the day above which a meter is active at night. Twilight stays below."""
SOLAR_NIGHT_SHARE, SOLAR_DAYTIME_SHARE = 0.01, 0.7
"""A day looks like sunshine with at most this share at night, and at least this by day."""
BASE_W_MIN = 10
"""Base load below which a meter has none, as behind a battery."""
SCALE_FACTOR, RANGE_FACTOR = 3, 1.5
"""A wrong factor moves energy, base load and peak alike, by at least `SCALE_FACTOR`, and takes the
peak `RANGE_FACTOR` beyond all known ones. A holiday, a car or a heater leaves the base load as it
is, and a hot night stays within the known peaks."""
PLANT_FACTOR, PLANT_EXCESS_W = 2.0, 1_000
"""Feed-in is scaled if its peak exceeds the highest known one by this factor and this margin."""
WEATHER_FACTOR, NEIGHBOURS = 2.0, range(2, 21)
"""The largest change of all neighbours that weather explains, and how many of them are asked."""
WEAK_FACTOR, WEAK_DAYS = 6, 3
"""A plant is weak if it is so many times below its neighbours on so many days in a row."""
WEEK_DAYS, BASELESS_FACTOR = 7, 5
"""A week's medians show a factor that no single day proves. Without a base load, energy and peak
must be `BASELESS_FACTOR` times off."""
DIM_WEEK_FACTOR = 3.5
"""Any plant is weak if a week's highest peak is so many times below the median day's."""
REFRESH_DAYS = 7
"""Number of a long file's days that share one set of reference days."""


class _Norm(NamedTuple):
    """A meter's behaviour on its reference days."""

    days: int
    solar_days: int
    night_days: int
    energy_wh: float
    """The median day's energy."""
    bases_w: list[int]
    """The days' base loads, in ascending order."""
    lowest_peak_w: int
    peak_w: int
    """The highest peak of all days."""
    median_peak_w: float
    resolution_wh: int


def check_shapes(
    members: Sequence[Member],
    new: DayTotals,
    stored: DayTotals,
    parts: Factors | None = None,
    engines: Container[Member] = (),
) -> list[Finding]:
    """Return a finding per metering point, direction and kind of fault in the new readings.

    Weak feed-in is only a warning while own use can explain it, or after it has been answered.

    Args:
        parts: the days of which a part has a wrong factor.
        engines: the members whose plant burns a fuel, and so runs whenever its owner likes.
    """
    meters, findings = _Meters(new, stored), []
    parts = {series: dict(days) for series, days in (parts or {}).items()}
    shifts = find_shifts(new, stored, list_solar_plants(members, meters.join_feed_in()))
    for member in members:
        plants = [(point_id(held.point), FEED_IN) for held in member.holdings if held.gives]
        # In Austria, a household's consumption and its surplus have a metering point each.
        has_own_use = any(held.takes for held in member.holdings)
        for point, direction, days in select_series(member, new):
            series = point_id(point), direction
            name = member.name if point == member.name else f"{member.name}, {point}"
            is_plant = not any(held.takes for held in member.holdings if held.point == point)
            faults = meters.find_faults(series, days, plants, has_own_use=has_own_use)
            if member in engines:
                faults.pop("night_feed_in", None)
            for day in faults.get("constant_factor", ()):
                parts.get(series, {}).pop(day, None)
            for code, faulty in faults.items():
                is_explained = (
                    code == "weak_plant"
                    and not (is_plant and _is_weak_in_summer(faulty))
                    and not meters.is_weak_too_long(series, faulty, has_own_use=has_own_use)
                )
                is_alone = meters.has_usual_neighbours(series, min(faulty))
                findings.append(
                    report_fault(
                        code, name, direction, faulty, is_explained=is_explained, is_alone=is_alone
                    )
                )
            shift = shifts.get(series)
            # A file can also end just before stored days, or before the meter's next holder.
            is_own = shift and (shift.first_day - max(days)).days <= 1
            if shift and is_own and not faults.keys() - {"weak_plant"}:
                findings.append(report_shift(name, direction, shift))
            if direction == FEED_IN:
                joined = meters.join(series)
                # A point with both directions that has never fed in may have no plant.
                if is_plant or any(total.energy_wh for total in joined.values()):
                    weather = partial(meters.ask_neighbours, series, count_min=1)
                    findings += check_silence(name, joined, days, weather, has_own_use=has_own_use)
        for point, direction, factors in select_series(member, parts):
            name = member.name if point == member.name else f"{member.name}, {point}"
            findings.append(report_part(name, direction, factors))
    return findings


def list_solar_plants(members: Sequence[Member], fed_in: DayTotals) -> dict[tuple[str, int], bool]:
    """Tell for each series that looks like sunshine whether its member consumes too."""
    return {
        (point_id(point), direction): any(held.takes for held in member.holdings)
        for member in members
        for point, direction, days in select_series(member, fed_in)
        if sum(map(_is_solar, days.values())) >= REFERENCE_DAYS_MIN
        and not any(map(_is_nightly, days.values()))
    }


def is_scaled_part(part: DayTotal, known: Days, day: date, direction: int) -> bool:
    """Return whether a part of a day fails the checks of a whole day for a wrong factor.

    Args:
        known: the same hours of the reference days.
    """
    norm = _find_norm(known, day, direction)
    if direction == CONSUMPTION:
        is_scaled = _is_scaled_day(part, norm)
    else:
        is_scaled = norm.solar_days >= REFERENCE_DAYS_MIN and part.peak_w > _compute_limit_w(norm)
    return is_scaled or _has_scaled_resolution(part, norm)


def _is_weak_in_summer(factors: Mapping[date, float]) -> bool:
    return any(day.month in SUMMER and factor * WEAK_FACTOR < 1 for day, factor in factors.items())


class _Meters:
    """The new and the stored days of all meters."""

    def __init__(self, new: DayTotals, stored: DayTotals) -> None:
        self._new, self._stored = new, stored
        self._ratios: dict[tuple[int, date], dict[str, float]] = {}

    def join(self, series: tuple[str, int]) -> dict[date, DayTotal]:
        """Return a meter's days as they will be after the import."""
        return self._stored.get(series, {}) | self._new.get(series, {})

    def join_feed_in(self) -> DayTotals:
        """Return all meters' feed-in as it will be after the import."""
        keys = self._stored.keys() | self._new.keys()
        return {series: self.join(series) for series in keys if series[1] == FEED_IN}

    def _get(self, series: tuple[str, int], day: date) -> DayTotal | None:
        return self._new.get(series, {}).get(day) or self._stored.get(series, {}).get(day)

    def _list_week(self, series: tuple[str, int], day: date) -> list[DayTotal]:
        """Return the week that ends on a day, or nothing if one of its days is not measured."""
        totals = (self._get(series, day - timedelta(back)) for back in range(WEEK_DAYS))
        week = [total for total in totals if total and total.shape]
        return week if len(week) == WEEK_DAYS else []

    def find_faults(
        self,
        series: tuple[str, int],
        days: Days,
        plants: Sequence[tuple[str, int]],
        *,
        has_own_use: bool,
    ) -> dict[str, dict[date, float]]:
        """Return the faulty days by code, each with its energy as a multiple of the usual one.

        Args:
            plants: the feed-in series of the same member.
            has_own_use: whether the member consumes too, and so may use all its power for days.
        """
        faults: dict[str, dict[date, float]] = defaultdict(dict)
        # Sound days of the file become reference days, so a first import is checked as well.
        known = dict(self._stored.get(series, {}))
        norm: _Norm | None = None
        norm_day = min(days)
        for day, total in sorted(days.items()):
            if total.shape is None or not total.energy_wh:
                continue
            if not norm or _needs_refresh(norm, (day - norm_day).days, total):
                known = {near: known[near] for near in find_nearest(known, day, HISTORY_DAYS)}
                norm, norm_day = _find_norm(known, day, series[1]), day
            # The wind can rise all day too, but the sum of a register's values is far higher.
            if total.shape.never_falls and total.energy_wh > SCALE_FACTOR * norm.energy_wh:
                code = "register_as_energy"
            elif _has_scaled_resolution(total, norm):
                code = "constant_factor"
            elif series[1] == CONSUMPTION:
                code = self._check_consumption(series, day, total, norm, plants)
                if not code and (scaled := self._find_scaled_week(series, day, known, norm)):
                    code = "constant_factor"
                    for earlier in scaled.keys() & days.keys():
                        faults[code][earlier] = scaled[earlier]
                        known.pop(earlier, None)
            else:
                code = self._check_feed_in(series, day, total, norm)
                recent = (day - timedelta(back) for back in range(WEAK_DAYS))
                is_weak = (self._is_weak(series, other, norm) for other in recent)
                if not code and not has_own_use and all(is_weak):
                    code = "weak_plant"
                if not code and self._had_dim_week(series, day, norm):
                    code = "weak_plant"
            if code:
                faults[code][day] = total.energy_wh / (norm.energy_wh or total.energy_wh)
            else:
                known[day] = total
        return faults

    def is_weak_too_long(
        self, series: tuple[str, int], days: Collection[date], *, has_own_use: bool
    ) -> bool:
        """Return whether weak days fill a week, or take a spell beyond what own use explains.

        Later days of that spell pass, so that snow does not hold each daily file.
        """
        stored, first = self._stored.get(series, {}), min(days)
        week = {day: stored[day] for day in stored if 0 < (first - day).days <= WEEK_DAYS}
        faults = self.find_faults(series, week, (), has_own_use=has_own_use) if week else {}
        known = len(faults.get("weak_plant", ()))
        explained = WEEK_DAYS - 1 if has_own_use else 0
        return len(days) >= WEEK_DAYS or known <= explained < known + len(days)

    def _check_consumption(
        self,
        series: tuple[str, int],
        day: date,
        total: DayTotal,
        norm: _Norm,
        plants: Sequence[tuple[str, int]],
    ) -> str:
        if _is_solar(total) and not norm.solar_days:
            fed_in = filter(None, (self._get(plant, day) for plant in plants))
            if norm.night_days == norm.days >= REFERENCE_DAYS_MIN or any(map(_is_nightly, fed_in)):
                return "swapped_directions"
        if not _is_scaled_day(total, norm):
            return ""
        ratio = total.energy_wh / norm.energy_wh / self._estimate_weather(series, day)
        return "constant_factor" if _is_off(ratio) else ""

    def _find_scaled_week(
        self, series: tuple[str, int], day: date, known: Days, norm: _Norm
    ) -> dict[date, float]:
        """Return the days that are off, with their factors, if the week up to a day is scaled."""
        week = self._list_week(series, day)
        # The last day must be off too, so that the return to true values is not reported.
        if not week or not norm.energy_wh or not _is_off(week[0].energy_wh / norm.energy_wh):
            return {}
        days = [day - timedelta(back) for back in range(WEEK_DAYS)]
        # The week's own days must not widen the range of known values.
        norm = _find_norm({d: known[d] for d in known.keys() - days}, day, CONSUMPTION)
        if not _is_scaled_week(week, norm):
            return {}
        ratios = (total.energy_wh / norm.energy_wh for total in week)
        return {other: ratio for other, ratio in zip(days, ratios, strict=True) if _is_off(ratio)}

    def _check_feed_in(
        self, series: tuple[str, int], day: date, total: DayTotal, norm: _Norm
    ) -> str:
        if _is_nightly(total) and not norm.night_days:
            # Water, wind and engines run at night too, but rarely at night alone.
            rests_by_day = total.shape and not total.shape.daytime_wh
            if norm.solar_days >= REFERENCE_DAYS_MIN or (rests_by_day and not norm.days):
                return "night_feed_in"
        if norm.solar_days < REFERENCE_DAYS_MIN:
            return ""
        limit_w = _compute_limit_w(norm)
        # Snow on the neighbours' roofs must not lower the limit.
        if total.peak_w > limit_w and total.peak_w > limit_w * self._estimate_weather(series, day):
            return "constant_factor"
        return ""

    def _is_weak(self, series: tuple[str, int], day: date, norm: _Norm) -> bool:
        total = self._get(series, day)
        if norm.solar_days < REFERENCE_DAYS_MIN or not total:
            return False
        if total.energy_wh * WEAK_FACTOR > norm.energy_wh * WEATHER_FACTOR:
            return False
        neighbours = self.ask_neighbours(series, day) or 0
        return total.energy_wh * WEAK_FACTOR < norm.energy_wh * neighbours

    def _had_dim_week(self, series: tuple[str, int], day: date, norm: _Norm) -> bool:
        """Return whether a plant stayed low for a week; a household's own use lasts only hours."""
        week = self._list_week(series, day)
        if norm.solar_days < REFERENCE_DAYS_MIN or not week:
            return False
        if max(total.peak_w for total in week) * DIM_WEEK_FACTOR > norm.median_peak_w:
            return False
        # Fog or snow on all roofs is no fault.
        return (self.ask_neighbours(series, day) or 1) * WEATHER_FACTOR >= 1

    def _estimate_weather(self, series: tuple[str, int], day: date) -> float:
        """Return the neighbours' change, unless it is too large to be right."""
        ratio = self.ask_neighbours(series, day) or 1
        return ratio if _is_weather(ratio) else 1

    def has_usual_neighbours(self, series: tuple[str, int], day: date) -> bool:
        """Return whether other meters of either direction show that the file's unit is right."""
        sides = series, ("", 1 - series[1])
        return any(_is_weather(self.ask_neighbours(side, day, count_min=1) or 0) for side in sides)

    def ask_neighbours(
        self, series: tuple[str, int], day: date, count_min: int = NEIGHBOURS.start
    ) -> float | None:
        """Return the other meters' median multiple of their usual energy; None if too few."""
        point, direction = series
        if (direction, day) not in self._ratios:
            self._ratios[direction, day] = dict(
                islice(self._list_ratios(direction, day), NEIGHBOURS.stop - 1)
            )
        ratios = [ratio for other, ratio in self._ratios[direction, day].items() if other != point]
        return median(ratios) if len(ratios) >= count_min else None

    def _list_ratios(self, direction: int, day: date) -> Iterator[tuple[str, float]]:
        for series in sorted(self._stored.keys() | self._new.keys()):
            if series[1] == direction and (total := self._get(series, day)) and total.shape:
                days = self.join(series)
                earlier = find_nearest([other for other in days if other < day], day, HISTORY_DAYS)
                norm = _find_norm({other: days[other] for other in earlier}, day, direction)
                if norm.days >= REFERENCE_DAYS_MIN:
                    yield series[0], total.energy_wh / norm.energy_wh


def _find_norm(known: Days, day: date, direction: int) -> _Norm:
    usable = {other: total for other, total in known.items() if total.shape and total.energy_wh}
    # Dim days count for this median, so that it follows the season.
    peaks_w = [usable[other].peak_w for other in find_nearest(usable, day)]
    if direction == FEED_IN:
        usable = drop_covered_days(usable)
    totals = [usable[other] for other in find_nearest(usable, day)]
    shapes = [total.shape for total in totals if total.shape]
    return _Norm(
        days=len(totals),
        solar_days=sum(map(_is_solar, totals)),
        night_days=sum(map(_is_nightly, totals)),
        energy_wh=median([total.energy_wh for total in totals] or [0]),
        bases_w=sorted(shape.base_w for shape in shapes),
        lowest_peak_w=min((total.peak_w for total in totals), default=0),
        peak_w=max((total.peak_w for total in totals), default=0),
        median_peak_w=median(peaks_w or [0]),
        resolution_wh=median_low([s.resolution_wh for s in shapes if s.resolution_wh] or [0]),
    )


def _needs_refresh(norm: _Norm, age_days: int, total: DayTotal) -> bool:
    if norm.days < REFERENCE_DAYS_MIN or age_days >= REFRESH_DAYS:
        return True
    # The days just before an unusual one may explain it, as in a heat wave.
    return total.energy_wh > norm.energy_wh * SCALE_FACTOR


def _compute_limit_w(norm: _Norm) -> float:
    """Return the highest plausible power of a solar plant."""
    return max(PLANT_FACTOR * norm.peak_w, norm.peak_w + PLANT_EXCESS_W)


def _is_weather(ratio: float) -> bool:
    return 1 / WEATHER_FACTOR <= ratio <= WEATHER_FACTOR


def _is_off(ratio: float) -> bool:
    return not 1 / SCALE_FACTOR <= ratio <= SCALE_FACTOR


def _has_scaled_resolution(total: DayTotal, norm: _Norm) -> bool:
    """Return whether the values have become multiples of a factor by which the energy has grown.

    A quarter-hour's kW, read as kWh, are multiples of 4 Wh. A new meter may also count in larger
    steps, but it shows the usual energy.
    """
    if norm.days < REFERENCE_DAYS_MIN or not norm.resolution_wh or not total.shape:
        return False
    factor = total.shape.resolution_wh / norm.resolution_wh
    return factor > SCALE_FACTOR and total.energy_wh > norm.energy_wh * max(2, factor / 3)


def _is_scaled_day(total: DayTotal, norm: _Norm) -> bool:
    """Return whether a day's base load and peak are both far outside those of all known days."""
    if norm.days < REFERENCE_DAYS_MIN or median(norm.bases_w) < BASE_W_MIN or not total.shape:
        return False
    base_w, ratio = total.shape.base_w, total.energy_wh / norm.energy_wh
    if ratio > SCALE_FACTOR:
        is_base_high = base_w > norm.bases_w[-1] * SCALE_FACTOR
        return is_base_high and total.peak_w > norm.peak_w * RANGE_FACTOR
    is_base_low = 0 < base_w * SCALE_FACTOR < norm.bases_w[0]
    return _is_off(ratio) and is_base_low and total.peak_w * RANGE_FACTOR < norm.lowest_peak_w


def _is_scaled_week(week: Sequence[DayTotal], norm: _Norm) -> bool:
    """Return whether a week's energy, peaks and base load are all off in the same direction."""
    if norm.days < REFERENCE_DAYS_MIN or not all(total.energy_wh for total in week):
        return False
    peak_w = median(total.peak_w for total in week)
    ratios = [
        median(total.energy_wh for total in week) / norm.energy_wh,
        peak_w / max(norm.median_peak_w, 1),
    ]
    # The lower quartile, because heating and cooling raise the base load of many nights.
    usual_base_w, factor = norm.bases_w[norm.days // 4], BASELESS_FACTOR
    if usual_base_w >= BASE_W_MIN:
        bases_w = sorted(total.shape.base_w for total in week if total.shape)
        ratios.append(bases_w[WEEK_DAYS // 4] / usual_base_w)
        factor = SCALE_FACTOR
    highest_w = max(total.peak_w for total in week)
    if min(ratios) > factor:
        return highest_w > norm.peak_w * RANGE_FACTOR
    return max(ratios) * factor < 1 and highest_w * RANGE_FACTOR < norm.median_peak_w


def _is_solar(total: DayTotal) -> bool:
    return (
        total.shape is not None
        and total.energy_wh >= SOLAR_WH_MIN
        and total.shape.night_wh <= SOLAR_NIGHT_SHARE * total.energy_wh
        and total.shape.daytime_wh >= SOLAR_DAYTIME_SHARE * total.energy_wh
    )


def _is_nightly(total: DayTotal) -> bool:
    limit_wh = max(NIGHT_WH_MIN, NIGHT_SHARE_MIN * total.energy_wh)
    return total.shape is not None and total.shape.night_wh > limit_wh
