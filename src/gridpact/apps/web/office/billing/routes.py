"""Routes of the billing pages."""

from __future__ import annotations

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.office.billing.cancellation import cancelling_pages
from gridpact.apps.web.office.billing.close import closing_pages
from gridpact.apps.web.office.billing.documents import document_pages
from gridpact.apps.web.office.billing.drafts import draft_pages
from gridpact.apps.web.office.billing.mail import letter_pages
from gridpact.apps.web.site import Part


def build_part(community: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part(
        [
            *cancelling_pages(community),
            *closing_pages(community),
            *document_pages(community),
            *draft_pages(community),
            *letter_pages(community),
        ]
    )
