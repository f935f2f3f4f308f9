"""The community's date, which may differ from the date in the machine's time zone."""

from __future__ import annotations

import time
from datetime import date, datetime
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.community.settings import Settings


def today(settings: Settings, now_s: float | None = None) -> date:
    """Return the date in the community's time zone, at a Unix time or by the system clock."""
    return datetime.fromtimestamp(time.time() if now_s is None else now_s, settings.zone).date()
