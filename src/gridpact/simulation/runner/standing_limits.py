"""Standing limits: a member's own limit prices, which override the quotes of its agent."""

from typing import TYPE_CHECKING, Protocol, runtime_checkable

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.operations.agents.quoting import StandingLimits


class LimitSource(Protocol):
    """The standing limits of all members over time."""

    def at(self, start_s: int) -> Mapping[str, StandingLimits]:
        """Return the limits that apply to a slot with an open gate, by member.

        The first call for a slot fixes its limits; later changes apply to later slots.
        """


@runtime_checkable
class TakesLimits(Protocol):
    """Simulated members of a market that supports standing limits."""

    standing: LimitSource | None
    """Source of the limits; None if all members use their agents' quotes."""
