"""Routes of the report pages."""

from __future__ import annotations

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.office.reports import downloads, gains, year
from gridpact.apps.web.site import Part


def build_part(_: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part(
        [
            year.show_year,
            year.show_invoices,
            year.show_accounts,
            gains.show_gains,
            downloads.download_books,
            downloads.download_account,
            downloads.download_feed_in,
        ]
    )
