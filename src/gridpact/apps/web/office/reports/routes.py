"""Routes of the report pages."""

from __future__ import annotations

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.office.reports.gains import gain_pages
from gridpact.apps.web.site import Part


def build_part(community: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part([*gain_pages(community)])
