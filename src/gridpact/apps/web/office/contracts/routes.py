"""Routes of the contract pages."""

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office.contracts import listing, steps


def build_part(_: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    handlers = [
        *(listing.show_contracts, listing.download_contract),
        *(listing.download_workbook, listing.download_csv),
        *(steps.show_offer_form, steps.record_offer, steps.show_contract, steps.record_step),
    ]
    return Part(handlers)
