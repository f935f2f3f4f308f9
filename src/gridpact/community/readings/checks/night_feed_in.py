"""Members that feed in at night, which a solar plant cannot do."""

from collections import Counter
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.community.office import Office
    from gridpact.ledger.days.types import DayEnergy

_RECENT_DAYS = 14
_NIGHTS_MIN = 3
_NIGHT_HOURS = 3
"""The first hours of a day, which are dark in summer too."""
_NOISE_WH = 100
"""The feed-in of a night up to which a meter's rounding may explain it."""


def find_night_producers(office: Office) -> set[str]:
    """Return the ids of the members that fed in on several of the latest imported nights."""
    nights: Counter[str] = Counter()
    for day in office.entries.list_days("energy")[-_RECENT_DAYS:]:
        nights.update(office.entries.summarize_day("energy", day, _list_night_producers))
    return {member for member, count in nights.items() if count >= _NIGHTS_MIN}


def _list_night_producers(energies: Mapping[str, DayEnergy]) -> list[str]:
    return [
        member
        for member, energy in energies.items()
        if any(
            sum(point.given_wh[: len(point.given_wh) * _NIGHT_HOURS // 24]) > _NOISE_WH
            for point in energy.points
            if not point.estimated
        )
    ]
