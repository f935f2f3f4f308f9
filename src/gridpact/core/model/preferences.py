"""Members' preferences for the sellers of their energy."""

from typing import NamedTuple

from gridpact.core.codec import Text, Wire
from gridpact.core.model.certificates import Flag


class Preference(Wire, frozen=True):
    """A member's area and its preferred sellers."""

    area: Text
    """Street, transformer or similar area shared with neighbours; empty if unknown."""
    near: Flag
    """1 if the member prefers sellers in its own area."""
    green: Flag
    """1 if the member prefers sellers whose plants get certificates."""


NO_PREFERENCE = Preference("", 0, 0)


class SellerChoice(NamedTuple):
    """Attributes of a member that are used to pair buyers with sellers."""

    preference: Preference
    is_green: bool
    """Whether the member has a plant that gets certificates."""


NO_CHOICE = SellerChoice(NO_PREFERENCE, is_green=False)
