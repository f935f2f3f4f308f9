"""The energy that the witness's own files have for the metering points that it objects to."""

from collections import defaultdict
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.readings.comparison import join_deliveries, strip_rank
from gridpact.community.witness.points import PointMatcher
from gridpact.community.witness.store import DATABASE, open_store
from gridpact.ledger.oversight.pending import OBJECTIONS

if TYPE_CHECKING:
    from collections.abc import Iterable
    from pathlib import Path

    from gridpact.ledger.oversight.pending import PendingDay


class OwnReading(NamedTuple):
    """A metering point in the witness's files."""

    name: str
    """The real metering point, as the file names it."""
    energy_wh: int
    """Consumption and feed-in together, since a file may leave the direction open."""


def sum_own_readings(folder: Path, days: Iterable[PendingDay]) -> dict[str, OwnReading]:
    """Return the sums of the latest files by the ledger's id; none in another party's folder."""
    sums: dict[str, OwnReading] = {}
    objected = {
        day.day: {
            strip_rank(point.point): point.point
            for member in day.members
            for point in member.points
            if point.cause in OBJECTIONS
        }
        for day in days
    }
    keys = {key for points in objected.values() for key in points}
    if not keys or not (folder / DATABASE).is_file():
        return sums
    with open_store(folder) as store:
        matcher, labels = PointMatcher(store.read_secret(), keys), store.read_series()
        for day, points in objected.items():
            names, deliveries = {}, defaultdict(list)
            for series, values in store.read_values(day):
                # The node may have added a series just now, and one that names two points is vague.
                matches = matcher.match(labels[series]) if series in labels else []
                if len(matches) == 1 and matches[0] in points:
                    names[points[matches[0]]] = labels[series][0]
                    deliveries[points[matches[0]], values.feeds_in].append(values)
            for (point, _), own in deliveries.items():
                earlier_wh = sums[point].energy_wh if point in sums else 0
                energy_wh = int(join_deliveries(own).wh.sum())
                sums[point] = OwnReading(names[point], earlier_wh + energy_wh)
    return sums
