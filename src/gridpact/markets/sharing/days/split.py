"""The split of a day's energy among metering points, by a sharing key or by contracts."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import msgspec

from gridpact.core.model import Verdict
from gridpact.ledger.days.types import (
    Energies,
    PointDay,
    PointEnergy,
    midnight_s,
)
from gridpact.markets.sharing.allocation import Community
from gridpact.markets.sharing.days.contracts import (
    Delivery,
    allocate_deliveries,
    list_points,
)
from gridpact.markets.sharing.rules import SharingRules


class Split(NamedTuple):
    """The allocation of a day's energy, per metering point and in total."""

    points: dict[str, PointDay]
    """Totals of the participating metering points."""
    taken_wh: list[int]
    """Total consumption of the participating metering points in each interval."""
    given_wh: list[int]
    shared_wh: list[int]
    """The energy that members shared in each interval."""
    intervals: dict[str, Registers]
    """Per-interval energies of each metering point, which `points` sums."""
    delivered_wh: Sequence[Sequence[int]] = ()
    """The energy of each supply contract in each interval."""


class Registers(NamedTuple):
    """Energies of a metering point in each interval of a day, with the fields of `PointEnergy`."""

    taken_wh: Energies
    given_wh: Energies
    allocated_wh: Energies
    sold_wh: Energies


def split_day(
    rules: SharingRules,
    day: str,
    readings: Mapping[str, PointEnergy],
    *,
    stated: bool,
    deliveries: Sequence[Delivery] | None = None,
) -> Split | Verdict:
    """Split a day's energy among the metering points that take part in it.

    Args and returns: as `split_intervals`, with sums in place of intervals. `deliveries` are the
    day's supply contracts, if they replace the sharing key.
    """
    delivered_wh: list[list[int]] = []
    if deliveries is None:
        points = split_intervals(rules, day, readings, stated=stated)
    else:
        points, delivered_wh = split_contracts(rules, day, readings, deliveries, stated=stated)
    if isinstance(points, Verdict):
        return points
    taken, given, allocated, _ = zip(*points.values(), strict=True) if points else ((),) * 4
    taken_wh, given_wh, shared_wh = (
        [sum(wh) for wh in zip(*rows, strict=True)] for rows in (taken, given, allocated)
    )
    return Split(
        {point: PointDay(point, *map(sum, columns)) for point, columns in points.items()},
        taken_wh,
        given_wh,
        shared_wh,
        points,
        delivered_wh,
    )


def split_contracts(
    rules: SharingRules,
    day: str,
    readings: Mapping[str, PointEnergy],
    deliveries: Sequence[Delivery],
    *,
    stated: bool,
) -> tuple[dict[str, Registers] | Verdict, list[list[int]]]:
    """Allocate a day by supply contracts; return interval energies by point and by contract.

    Only metering points with a contract need readings.
    """
    needed = list_points(deliveries)
    known = [
        term for term in rules.participations if term.meter in readings or term.meter in needed
    ]
    rules = msgspec.structs.replace(rules, participations=known)
    # This checks the readings, and computes no allocation because it takes the stated one.
    points = split_intervals(rules, day, readings, stated=True)
    if isinstance(points, Verdict):
        return points, []
    for name, (taken_wh, given_wh, _, _) in points.items():
        points[name] = Registers(taken_wh, given_wh, [0] * len(taken_wh), [0] * len(taken_wh))
    energies = allocate_deliveries(deliveries, readings, stated=stated)
    for (contract, _, _), delivered_wh in zip(deliveries, energies, strict=True):
        for index, energy_wh in enumerate(delivered_wh):
            points[contract.point].allocated_wh[index] += energy_wh
            points[contract.terms.plant].sold_wh[index] += energy_wh
    return points, energies


def split_intervals(
    rules: SharingRules, day: str, readings: Mapping[str, PointEnergy], *, stated: bool
) -> dict[str, Registers] | Verdict:
    """Allocate each interval of a day among the participating metering points.

    Args:
        rules: the sharing rules, including the terms of all members.
        readings: readings by metering point; non-participating points are ignored.
        stated: whether to use the grid operator's allocation instead of the sharing key.

    Returns:
        Energies by metering point, or READINGS_MISSING or RANGE_WRONG if allocation is impossible.
    """
    at_s = midnight_s(day)
    points = sorted(
        participation.meter
        for participation in rules.participations
        if participation.since_s <= at_s < participation.until_s
    )
    if any(point not in readings for point in points):
        return Verdict.READINGS_MISSING
    registers = [_registers(readings[point]) for point in points]
    count = max((len(column) for four in registers for column in four), default=0)
    taken, given, allocated, sold = (
        [four[which] or [0] * count for four in registers] for which in range(4)
    )
    if any(
        len(column) != count for register in (taken, given, allocated, sold) for column in register
    ):
        return Verdict.RANGE_WRONG
    if not stated and count:
        key = Community(rules, points)
        intervals = zip(zip(*given, strict=True), zip(*taken, strict=True), strict=True)
        parts = [key.split(at_s, given_wh, taken_wh) for given_wh, taken_wh in intervals]
        allocated = [list(wh) for wh in zip(*(part.allocated_wh for part in parts), strict=True)]
        sold = [list(wh) for wh in zip(*(part.shared_wh for part in parts), strict=True)]
    columns = zip(taken, given, allocated, sold, strict=True)
    return {point: Registers(*four) for point, four in zip(points, columns, strict=True)}


def _registers(energy: PointEnergy) -> Registers:
    return Registers(energy.taken_wh, energy.given_wh, energy.allocated_wh, energy.sold_wh)
