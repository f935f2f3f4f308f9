"""Plausibility check of imported readings against each member's usual consumption and feed-in."""

from collections import defaultdict
from dataclasses import replace
from datetime import date
from decimal import Decimal
from itertools import chain, islice
from statistics import median, median_low, quantiles
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.terms import point_id
from gridpact.community.readings.checks.day_totals import (
    CONSUMPTION,
    DIRECTIONS,
    FEED_IN,
    LOW_USUAL_WH,
    REFERENCE_DAYS,
    REFERENCE_DAYS_MIN,
    DayTotal,
    DayTotals,
    drop_covered_days,
    find_nearest,
    find_percentile,
    select_series,
)
from gridpact.community.readings.checks.dead_meters import (
    find_dead_days,
    find_dead_end,
    find_dead_hours,
    find_outage,
)
from gridpact.community.readings.checks.shape_findings import name_quantity
from gridpact.community.readings.checks.shapes import BASE_W_MIN, WEEK_DAYS
from gridpact.core.text.translation import Energy, Message

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Member

HIGH_FACTOR, HIGH_EXCESS_WH = 3, 15_000
"""Factor and margin by which mean daily energy must exceed a high reference day to be flagged."""
DEVICE_WH, DEVICE_W = 100_000, 25_000
"""Daily energy and power that a new car, heat pump or heater can add to a household.

They replace the margins for consumption whose shape is known, since that shows a smaller factor.
"""
LOW_FACTOR = 20
"""Consumption is flagged if a low reference day has `LOW_FACTOR` times as much.

That day must have at least `LOW_USUAL_WH`. A holiday stays above the limit. Feed-in has no lower
limit, because snow can stop it.
"""
LOW_DAY_FACTOR = 200
"""The factor for a single day, which a power cut can nearly empty. A wrong unit gives 1000."""
PEAK_FACTOR, PEAK_HARMLESS_W = 5, 5_000
"""Power is flagged above both `PEAK_FACTOR` times a high daily peak and `PEAK_HARMLESS_W`."""
RATING_FACTOR = 2
"""Factor above a plant's stated power. `PEAK_HARMLESS_W` allows for an unstated home battery."""
RECORD_DAYS = 3
"""Number of days on which a plant must exceed its highest known peak by that factor."""
SHIFT_FACTOR, SHIFT_POINTS_MIN = 1.8, 5
"""Factor and minimum number of metering points for the warning that most of them deviate.

One household may double its consumption, but if most do, the file is probably wrong.
"""
SHIFT_QUARTILE_FACTOR = 1.5
"""Three quarters of the metering points must deviate so much. Weather moves only some of them."""


class MemberAmount(NamedTuple):
    """A member's energy in an import. The usual amounts are for the same number of days."""

    member: str
    days: int
    consumption_wh: int
    usual_consumption_wh: int | None
    """None while too few days are known."""
    feed_in_wh: int
    usual_feed_in_wh: int | None
    outlier: bool


class Comparison(NamedTuple):
    """The members' amounts in an import, and warnings about the implausible ones."""

    amounts: list[MemberAmount]
    outliers: list[Message]
    note: Message | None
    """A caveat if the usual amounts do not come from earlier readings."""


def compare_amounts(members: Sequence[Member], new: DayTotals, stored: DayTotals) -> Comparison:
    """Compare new readings with the stored ones, or with their own days if few are stored."""
    amounts, outliers = [], []
    ratios: dict[date | None, list[float]] = defaultdict(list)  # None stands for all days.
    note = None
    for member in members:
        series = list(select_series(member, new))
        has_plant = any(holding.gives for holding in member.holdings)
        energies_wh, usuals_wh, unknown, warnings = [0, 0], [0, 0], set(), []
        for point, direction, days in series:
            energy_wh = sum(total.energy_wh for total in days.values())
            energies_wh[direction] += energy_wh
            history = stored.get((point_id(point), direction), {})
            reference = _select_reference(history, days)
            if reference is None:
                unknown.add(direction)
                continue
            usual_wh = median_low(total.energy_wh for total in reference) * len(days)
            usuals_wh[direction] += usual_wh
            singles = list(_list_single_days(days, history))
            if direction == CONSUMPTION:
                ratios[None] += _estimate_factor(days.values(), reference)
                for day, earlier in singles:
                    ratios[day] += _estimate_factor([days[day]], earlier)
            name = member.name if point == member.name else f"{member.name}, {point}"
            if direction == FEED_IN and history:
                reference = _select_reference(drop_covered_days(history), days)
            if not reference:
                continue
            if warning := _find_outlier(name, direction, days, reference, usual_wh):
                warnings.append(warning)
                continue
            for day, earlier in singles:
                # Zeros have checks of their own, and a thaw is an outlier only among covered days.
                wh = days[day].energy_wh
                if wh and all(_is_far(direction, [days[day]], x) for x in (reference, earlier)):
                    place = Message("{name}, on {day}", name=name, day=day)
                    usual_wh = median_low(total.energy_wh for total in earlier)
                    warnings.append(_describe_energy(place, direction, wh, usual_wh))
            if direction == CONSUMPTION:
                dead = chain(
                    find_dead_days(name, days, reference, series),
                    find_dead_end(name, direction, days, history),
                    find_dead_hours(name, days, history),
                    # The first sunny day of a year gives a home with a plant hours of zeros.
                    () if has_plant else find_outage(name, days, reference),
                )
                warnings += islice(dead, 1)
        if not series:
            continue
        if not any((point_id(point), direction) in stored for point, direction, _ in series):
            note = Message(
                "For members without earlier readings, the usual amount comes from the median day "
                "of these files."
            )
        usual = [None if side in unknown else usuals_wh[side] for side in DIRECTIONS]
        amounts.append(
            MemberAmount(
                member=member.name,
                days=len({day for _, _, days in series for day in days}),
                consumption_wh=energies_wh[CONSUMPTION],
                usual_consumption_wh=usual[CONSUMPTION],
                feed_in_wh=energies_wh[FEED_IN],
                usual_feed_in_wh=usual[FEED_IN],
                outlier=bool(warnings),
            )
        )
        outliers += warnings
    if not any(amount.usual_consumption_wh or amount.usual_feed_in_wh for amount in amounts):
        note = None
    return Comparison(amounts, [*_find_shifts(ratios), *outliers], note)


def find_scaled_replacements(
    members: Sequence[Member], new: DayTotals, stored: DayTotals
) -> Iterator[Message]:
    """Warn if most meters' measured days are replaced by values that are further from the usual.

    The other days of an overlapping file would hide that in the file's total.
    """
    ratios = []
    for member in members:
        for point, direction, days in select_series(member, new):
            history = stored.get((point_id(point), direction), {})
            replaced = [day for day in days if day in history and history[day].shape]
            others = {day: history[day] for day in history.keys() - days.keys()}
            if direction != CONSUMPTION or not replaced or len(others) < REFERENCE_DAYS_MIN:
                continue
            nearest = find_nearest(others, min(replaced))
            usual_wh = median_low(others[day].energy_wh for day in nearest) * len(replaced)
            old_wh, new_wh = (sum(x[day].energy_wh for day in replaced) for x in (history, days))
            if old_wh:
                is_worse = abs(new_wh - usual_wh) > abs(old_wh - usual_wh)
                ratios.append(new_wh / old_wh if is_worse else 1)
    if (factor := _find_common_factor(ratios)) is not None:
        yield Message(
            "On days that have readings already, the typical member now consumes {factor} times "
            "as much; check the unit and the columns of the files",
            factor=factor,
        )


def find_new_records(
    members: Sequence[Member], new: DayTotals, stored: DayTotals
) -> Iterator[Message]:
    """Warn of a plant that runs day and night, and is far above its highest stored peak for days.

    Its output can rise a long way with the rain, but not beyond its generator's power.
    """
    for member in members:
        for point, direction, days in select_series(member, new):
            history = stored.get((point_id(point), direction), {}) if direction == FEED_IN else {}
            if sum(bool(t.shape and t.shape.base_w) for t in history.values()) < REFERENCE_DAYS:
                continue
            known_w = max(total.peak_w for total in history.values())
            high = [day for day in days if days[day].peak_w > RATING_FACTOR * known_w]
            if len(high) >= RECORD_DAYS:
                day = max(high, key=lambda day: days[day].peak_w)
                name = member.name if point == member.name else f"{member.name}, {point}"
                yield _describe_peak(name, FEED_IN, day, days[day].peak_w, known_w)


def check_rating(member: Member, power_w: int, new: DayTotals, old: DayTotals) -> Iterator[Message]:
    """Warn of feed-in that a member's plants and batteries cannot deliver, unless it is known."""
    limit_w = max(RATING_FACTOR * power_w, power_w + PEAK_HARMLESS_W)
    for point, direction, days in select_series(member, new):
        peak_w, day = max((total.peak_w, day) for day, total in days.items())
        history = old.get((point_id(point), direction), {})
        # Somebody has confirmed a stored day above the limit, so each further file need not ask.
        known_w = max((total.peak_w for total in history.values()), default=0)
        if direction == FEED_IN and known_w <= limit_w < peak_w:
            yield Message(
                "{name}: feed-in reaches {peak} kW on {day}, but the member's plants and batteries "
                "have {rated} kW; check the readings, the unit and the stated power",
                name=member.name if point == member.name else f"{member.name}, {point}",
                peak=Decimal(peak_w // 100) / 10,
                day=day,
                rated=Decimal(power_w // 100) / 10,
            )


def compare_meters(
    members: Sequence[Member], new: DayTotals, stored: DayTotals
) -> list[tuple[str, MemberAmount]]:
    """Return each metering point with its new and its usual energy, the outliers first."""
    meters = []
    for member in members:
        for point in dict.fromkeys(holding.point for holding in member.holdings):
            holdings = tuple(holding for holding in member.holdings if holding.point == point)
            comparison = compare_amounts([replace(member, holdings=holdings)], new, stored)
            meters += [(point, amount) for amount in comparison.amounts]
    return sorted(meters, key=lambda meter: not meter[1].outlier)


def _select_reference(
    stored: Mapping[date, DayTotal], new: Mapping[date, DayTotal]
) -> list[DayTotal] | None:
    """Return the days that define the usual amount, or None if there are too few."""
    reference = [stored[day] for day in find_nearest(stored, min(new))]
    if len(reference) < REFERENCE_DAYS_MIN:
        reference += new.values()
    return reference if len(reference) >= REFERENCE_DAYS_MIN else None


def _list_single_days(
    new: Mapping[date, DayTotal], stored: Mapping[date, DayTotal]
) -> Iterator[tuple[date, list[DayTotal]]]:
    """Yield each of several days with the reference days that a file of its own would have.

    Otherwise the sound days that follow would hide a day that has raised a question.
    """
    if len(new) > 1 and len(stored) >= REFERENCE_DAYS_MIN:
        reference = [stored[day] for day in find_nearest(stored, min(new))]
        for day in sorted(new):
            yield day, reference
            reference = [new[day], *reference[: REFERENCE_DAYS - 1]]


def _is_far(direction: int, days: Collection[DayTotal], reference: Sequence[DayTotal]) -> bool:
    """Return whether the mean energy of some days is far from that of the reference days."""
    # Percentiles instead of extremes, because some reference days may be wrong themselves.
    daily_wh = [total.energy_wh for total in reference]
    low_wh, high_wh = find_percentile(daily_wh, 10), find_percentile(daily_wh, 90)
    mean_wh = sum(total.energy_wh for total in days) // len(days)
    excess_wh = DEVICE_WH if _allows_device(direction, days) else HIGH_EXCESS_WH
    low_factor = LOW_FACTOR if len(days) > 1 else LOW_DAY_FACTOR
    too_low = direction == CONSUMPTION and low_wh >= max(LOW_USUAL_WH, low_factor * mean_wh)
    return too_low or mean_wh > max(HIGH_FACTOR * high_wh, high_wh + excess_wh)


def _allows_device(direction: int, days: Collection[DayTotal]) -> bool:
    return direction == CONSUMPTION and all(total.shape for total in days)


def _find_outlier(
    name: str,
    direction: int,
    days: Mapping[date, DayTotal],
    reference: Sequence[DayTotal],
    usual_wh: int,
) -> Message | None:
    """Return a warning if a metering point's energy or power is far from its reference days."""
    if _is_far(direction, days.values(), reference):
        energy_wh = sum(total.energy_wh for total in days.values())
        return _describe_energy(name, direction, energy_wh, usual_wh)
    harmless_w = DEVICE_W if _allows_device(direction, days.values()) else PEAK_HARMLESS_W
    peaks_w = [total.peak_w for total in reference if total.peak_w]
    if len(peaks_w) < REFERENCE_DAYS_MIN:
        return None
    usual_w = find_percentile(peaks_w, 90)
    day = max(days, key=lambda day: days[day].peak_w)
    if days[day].peak_w <= max(PEAK_FACTOR * usual_w, harmless_w):
        return None
    return _describe_peak(name, direction, day, days[day].peak_w, usual_w)


def _describe_energy(name: str | Message, direction: int, wh: int, usual_wh: int) -> Message:
    return Message(
        "{name}: {quantity} is {energy}, but usually {usual}; check the readings and the unit",
        name=name,
        quantity=name_quantity(direction),
        energy=Energy(wh),
        usual=Energy(usual_wh),
    )


def _describe_peak(name: str, direction: int, day: date, peak_w: int, usual_w: int) -> Message:
    return Message(
        "{name}: {quantity} reaches {peak} kW on {day}, but usually at most {usual} kW; "
        "check the readings",
        name=name,
        quantity=name_quantity(direction),
        peak=Decimal(peak_w // 100) / 10,
        day=day,
        usual=Decimal(usual_w // 100) / 10,
    )


def _estimate_factor(days: Collection[DayTotal], reference: Sequence[DayTotal]) -> list[float]:
    """Return the factor that all of a meter's values show; nothing if it cannot show one."""
    if not median_low(total.energy_wh for total in reference):
        return []
    energy = _divide_by_usual(*([total.energy_wh for total in x] for x in (days, reference)))
    shapes, usual = ([total.shape for total in x if total.shape] for x in (days, reference))
    if not (shapes and usual):
        # By its energy alone, a cold, hot or rainy day looks like a doubled one.
        return [energy] if len(days) >= WEEK_DAYS else []
    # Rain raises what a solar home draws, but at night only if the home has a battery.
    if median_low(shape.base_w for shape in usual) < BASE_W_MIN:
        return []
    night = _divide_by_usual(*([shape.night_wh for shape in x] for x in (shapes, usual)))
    peak = _divide_by_usual(*([total.peak_w for total in x] for x in (days, reference)))
    # Heaters and air conditioners run at night too, but longer rather than with more power.
    # So the ratio nearest to 1 counts. The square allows for the nights' own variation.
    ratios = energy, night**2, peak
    return [median((1, min(ratios), max(ratios)))]


def _divide_by_usual(values: Sequence[int], usual: Sequence[int]) -> float:
    return sum(values) / len(values) / max(median_low(usual), 1)


def _find_shifts(ratios: Mapping[date | None, Sequence[float]]) -> Iterator[Message]:
    """Warn if most metering points deviate alike, as with a wrong unit or a column read twice."""
    if (factor := _find_common_factor(ratios.get(None, ()))) is not None:
        yield Message(
            "The typical member consumed {factor} times the usual amount; check the unit and the "
            "columns of the files",
            factor=factor,
        )
        return
    for day in sorted(filter(None, ratios)):
        if (factor := _find_common_factor(ratios[day])) is not None:
            yield Message(
                "On {day}, the typical member consumed {factor} times the usual amount; check the "
                "unit and the columns of the files",
                day=day,
                factor=factor,
            )


def _find_common_factor(ratios: Sequence[float]) -> Decimal | None:
    """Return the median ratio if most of them are far from 1, and in the same direction."""
    if len(ratios) < SHIFT_POINTS_MIN:
        return None
    lower, middle, upper = quantiles(ratios, method="inclusive")
    is_high = middle >= SHIFT_FACTOR and lower >= SHIFT_QUARTILE_FACTOR
    is_low = max(middle * SHIFT_FACTOR, upper * SHIFT_QUARTILE_FACTOR) <= 1
    return Decimal(f"{middle:.2g}") if is_high or is_low else None
