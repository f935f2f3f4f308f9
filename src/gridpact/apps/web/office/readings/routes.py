"""Routes of the readings pages."""

from __future__ import annotations

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.office.readings.inbox import InboxWatcher, inbox_routes
from gridpact.apps.web.office.readings.upload import reading_pages
from gridpact.apps.web.site import Part


def build_part(community: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part(
        [*inbox_routes(community), *reading_pages(community)], InboxWatcher(community).running
    )
