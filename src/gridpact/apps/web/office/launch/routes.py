"""Routes of the pages for going live."""

from __future__ import annotations

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.site import Part


def build_part(_: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part([])
