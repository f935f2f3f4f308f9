"""Routes of the member pages."""

from gridpact.apps.web.data.community import Community
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.office.members import (
    access,
    applications,
    change_requests,
    eda,
    editing,
    instructions,
    keys,
    personal_data,
    table_upload,
)
from gridpact.apps.web.office.members.details import edit_supplier_prices, show_member
from gridpact.apps.web.office.members.listing import list_members
from gridpact.apps.web.office.members.standing import list_standings, show_standing

_MODULES = (
    *(access, applications, change_requests, eda, editing),
    *(instructions, keys, personal_data, table_upload),
)


def build_part(_: Community) -> Part:
    """Return the section's routes, relative to `/office`."""
    handlers = (handler for module in _MODULES for handler in module.HANDLERS)
    standing = list_standings, show_standing
    return Part([list_members, show_member, edit_supplier_prices, *standing, *handlers])
