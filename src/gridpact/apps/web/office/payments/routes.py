"""Routes of the payment pages."""

from __future__ import annotations

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.office.payments.balances import bank_file_pages, payment_pages
from gridpact.apps.web.office.payments.statements import statement_pages
from gridpact.apps.web.site import Part


def build_part(community: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part(
        [*bank_file_pages(community), *payment_pages(community), *statement_pages(community)]
    )
