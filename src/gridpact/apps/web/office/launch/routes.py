"""Routes of the pages for going live."""

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office.launch import checklist, circulars, invitations, legal_form, switching

_MODULES = (checklist, legal_form, invitations, circulars, switching)


def build_part(_: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part([handler for module in _MODULES for handler in module.HANDLERS])
