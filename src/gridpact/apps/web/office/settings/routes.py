"""Routes of the settings pages."""

from __future__ import annotations

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.office.settings.prices import settings_pages
from gridpact.apps.web.site import Part


def build_part(community: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part([*settings_pages(community)])
