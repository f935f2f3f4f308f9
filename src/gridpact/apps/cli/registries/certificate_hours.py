"""Matching scores by the hour, as `ledger certificates show --hours` prints them."""

from datetime import UTC, datetime, tzinfo
from typing import TYPE_CHECKING

from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.ledger.certificates.hourly_matching import matched_by

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from gridpact.core.model.certificates import DailyUse


def every_hour(days: Iterable[DailyUse]) -> list[dict[str, object]]:
    """Return the score of each hour in which there were slots, in time order."""
    scores = matched_by(days, lambda start_s: start_s - start_s % SECONDS_PER_HOUR)
    return [
        {
            "start_utc": datetime.fromtimestamp(start_s, UTC).isoformat().replace("+00:00", "Z"),
            "used_wh": score.used_wh,
            "retired_wh": score.retired_wh,
            "matched_permille": score.permille,
        }
        for start_s, score in sorted(scores.items())
    ]


def scores_json(uses: Mapping[str, Iterable[DailyUse]]) -> dict[str, object]:
    """Return the scores of every hour, of all members together and of each."""
    everybody = [day for days in uses.values() for day in days]
    members = {name: every_hour(uses[name]) for name in sorted(uses)}
    return {"hours": every_hour(everybody), "members_hours": members}


def hours_table(days: Iterable[DailyUse], zone: tzinfo) -> list[list[str]]:
    """Return a header and one row per hour of the day in a time zone."""
    scores = matched_by(days, lambda start_s: datetime.fromtimestamp(start_s, zone).hour)
    rows = [
        [f"{hour:02d}:00", str(score.used_wh), str(score.retired_wh), str(score.permille)]
        for hour, score in sorted(scores.items())
        if score.permille is not None
    ]
    return [["hour", "used_wh", "retired_wh", "matched_permille"], *rows]
