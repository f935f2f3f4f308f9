"""Routes of the public market page."""

from __future__ import annotations

from gridpact.apps.web.folder import MarketFolder
from gridpact.apps.web.market import old_community, old_live, old_validator
from gridpact.apps.web.site import Part


def build_market_parts(folder: MarketFolder) -> list[Part]:
    """Return the routes of the market page."""
    if folder.community is not None:
        return [old_community.visitor_pages(folder.community.source)]
    if folder.simulation is not None:
        return [old_live.market_pages(folder.simulation)]
    return [] if folder.node is None else [old_validator.visitor_pages(folder.node)]
