"""Routes of the member pages."""

from __future__ import annotations

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.office.members.invitations import invitation_pages
from gridpact.apps.web.office.members.table_upload import member_table_pages
from gridpact.apps.web.site import Part


def build_part(community: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part([*invitation_pages(community), *member_table_pages(community)])
