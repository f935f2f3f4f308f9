"""Routes of the pages for going live."""

from __future__ import annotations

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.office.launch import checklist, circulars, invitations, legal_form, switching
from gridpact.apps.web.site import Part

_MODULES = (checklist, legal_form, invitations, circulars, switching)


def build_part(_: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    return Part([handler for module in _MODULES for handler in module.HANDLERS])
