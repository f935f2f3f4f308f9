"""Shared context of the operator pages: community snapshot, jobs and uploads."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import date, datetime
from typing import TYPE_CHECKING

from gridpact.apps.web.community.office.uploads import Uploads
from gridpact.community import clock

if TYPE_CHECKING:
    from gridpact.apps.web.community.office.jobs import Jobs
    from gridpact.apps.web.community.source import Copy, Source
    from gridpact.apps.web.request_context import Visit


@dataclass(frozen=True, slots=True)
class Workplace:
    """Services shared by all operator pages."""

    source: Source
    jobs: Jobs
    mail_password: str = ""
    """Password of the community's e-mail account."""
    uploads: Uploads = field(default_factory=Uploads)


def now_of(visit: Visit, copy: Copy) -> datetime:
    """Return the current time in the community's time zone."""
    return clock.now(copy.office, visit.site.now_s())


def today_of(visit: Visit, copy: Copy) -> date:
    """Return the community's current date."""
    return clock.today(copy.office, visit.site.now_s())
