"""Routes of the network and audit pages."""

from __future__ import annotations

from gridpact.apps.web.folder import MarketFolder
from gridpact.apps.web.network import old_community, old_validator
from gridpact.apps.web.site import Part


def build_network_parts(folder: MarketFolder) -> list[Part]:
    """Return the routes of the network and audit pages."""
    if folder.community is not None:
        return [old_community.auditor_pages(folder.community.source)]
    return [] if folder.node is None else [old_validator.auditor_pages(folder.node)]
