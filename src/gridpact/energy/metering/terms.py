"""Translatable names for the terms that format profiles store in English."""

from gridpact.core.text.translation import Message
from gridpact.energy.metering.profile import Role

ROLE_NAMES = {
    Role.IMPORT: Message("import", context="role"),
    Role.EXPORT: Message("export", context="role"),
    Role.LOAD: Message("load", context="role"),
    Role.GENERATION: Message("generation", context="role"),
    Role.ALLOCATED: Message("allocated", context="role"),
    Role.RESIDUAL: Message("residual", context="role"),
    Role.SURPLUS: Message("surplus", context="role"),
}
"""The roles that a series can have; a net column becomes an import and an export."""

_UNUSED_REASONS = (
    Message("empty"),
    Message("another time"),
    Message("an identifier"),
    Message("the sum of all meters"),
    Message("the sum of other columns"),
    Message("a second table with daily sums"),
    Message("a register beside its interval energy"),
    Message("a part of other energy in the file"),
    Message("power beside energy"),
    Message("not active energy"),
    Message("a row number"),
    Message("a daily figure"),
    Message("the sum of a billing period"),
    Message("the same number in every row"),
    Message("gross consumption beside import and export"),
    Message("end of the interval"),
    Message("gas"),
    Message("identifier"),
    Message("money"),
    Message("neither the grid nor solar generation"),
    Message("not billed"),
    Message("not electrical energy per interval"),
    Message("not measured at the connection"),
    Message("part of the metered energy"),
    Message("peak power"),
    Message("reactive or apparent energy"),
    Message("register reading"),
    Message("revision number"),
    Message("self-consumption"),
    Message("share of the community's generation"),
    Message("temperature"),
    Message("the forward and reverse readings are used"),
    Message("the same energy as mean power"),
)
UNUSED_REASONS = {reason.text: reason for reason in _UNUSED_REASONS}
"""The reasons for skipping a column that detection and the bundled profiles give."""
