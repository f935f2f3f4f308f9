"""The community's date, which may differ from the date in the machine's time zone."""

import time
from datetime import date, datetime
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.community.office import Office


def now(office: Office, wall_s: float | None = None) -> datetime:
    """Return the time in the community's zone: a rehearsal's own, or else the wall clock's.

    Args:
        wall_s: the Unix time, if it is not to be read from the system clock.
    """
    if office.is_rehearsal:
        wall_s = office.now_s()
    return datetime.fromtimestamp(time.time() if wall_s is None else wall_s, office.settings.zone)


def today(office: Office, wall_s: float | None = None) -> date:
    """Return the community's date, as `now`."""
    return now(office, wall_s).date()
