"""Routes of a member's own pages."""

from __future__ import annotations

from gridpact.apps.web.folder import MarketFolder
from gridpact.apps.web.member import old_community, old_live, old_validator
from gridpact.apps.web.member.account import ACCOUNT_PAGE
from gridpact.apps.web.member.devices import OFFICE_DEVICE_PAGE, device_pages
from gridpact.apps.web.member.energy_table import energy_table_page
from gridpact.apps.web.member.invoice_downloads import document_pages
from gridpact.apps.web.site import Part


def build_member_parts(folder: MarketFolder) -> list[Part]:
    """Return the routes of the members' pages, and of every user's account."""
    parts = [ACCOUNT_PAGE]
    if (community := folder.community) is not None:
        parts += [
            old_community.member_pages(community.source, community.devices),
            energy_table_page(community.source),
            document_pages(community.source),
            OFFICE_DEVICE_PAGE if folder.has_market else device_pages(community.devices),
        ]
    elif folder.simulation is not None:
        parts += [old_live.member_pages(folder.simulation), device_pages(folder.simulation)]
    elif folder.node is not None:
        parts.append(old_validator.member_pages(folder.node))
    return parts
