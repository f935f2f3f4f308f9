"""What members ask of the energy that others sell them."""

from __future__ import annotations

from typing import NamedTuple

from gridpact.core.codec import Text, Wire
from gridpact.core.model.certificates import Flag


class Preference(Wire, frozen=True):
    """Where a member is, and from whom it would rather buy."""

    area: Text
    """Street, transformer or the like that it shares with its neighbours; empty when not known."""
    near: Flag
    """1: from members of its area."""
    green: Flag
    """1: from members whose plants get certificates."""


NO_PREFERENCE = Preference("", 0, 0)


class SellerChoice(NamedTuple):
    """What decides who buys from whom."""

    preference: Preference
    is_green: bool
    """Whether the member has a plant that gets certificates."""


NO_CHOICE = SellerChoice(NO_PREFERENCE, is_green=False)
