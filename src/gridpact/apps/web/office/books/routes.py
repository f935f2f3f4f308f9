"""Routes of the report pages."""

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office.books import (
    accountant,
    downloads,
    gains,
    lock,
    readings,
    shares,
    year,
)
from gridpact.community.modes.lookup import get_mode


def build_part(community: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    has_sellers = get_mode(community.read().office).issuer == "seller"
    return Part(
        [
            year.show_year,
            year.show_invoices,
            year.show_accounts,
            shares.show_shares,
            shares.save_shares,
            lock.lock_year,
            lock.unlock_year,
            gains.show_gains,
            readings.show_upload,
            readings.compare_upload,
            accountant.show_export,
            accountant.download_export,
            accountant.save_table,
            downloads.download_books,
            downloads.download_account,
            downloads.download_feed_in,
            *([year.show_sellers, downloads.download_sales] if has_sellers else []),
        ]
    )
