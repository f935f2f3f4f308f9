"""The members as commands and pages read them: their records, fields, keys and sites."""

from gridpact.community.membership.cells import parse_price
from gridpact.community.membership.directory import person_named, read_people
from gridpact.community.membership.fields import (
    LABELS,
    MEMBER_LABELS,
    POINT_LABELS,
    SITE_LABELS,
    Fields,
    count_points,
    format_details,
    format_member,
    format_point,
)
from gridpact.community.membership.keys import (
    holds_own_key,
    is_key_pending,
    is_key_suspended,
    needs_key_approval,
    parse_public_key,
    read_ledger_key,
)
from gridpact.community.membership.preferences import (
    Preferences,
    read_all_preferences,
    read_preferences,
)
from gridpact.community.membership.sites import Site
from gridpact.community.membership.terms import point_id

__all__ = [
    "LABELS",
    "MEMBER_LABELS",
    "POINT_LABELS",
    "SITE_LABELS",
    "Fields",
    "Preferences",
    "Site",
    "count_points",
    "format_details",
    "format_member",
    "format_point",
    "holds_own_key",
    "is_key_pending",
    "is_key_suspended",
    "needs_key_approval",
    "parse_price",
    "parse_public_key",
    "person_named",
    "point_id",
    "read_all_preferences",
    "read_ledger_key",
    "read_people",
    "read_preferences",
]
