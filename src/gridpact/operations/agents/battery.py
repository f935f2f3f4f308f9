"""The measured state of charge that a member's home reports to its agent."""

from __future__ import annotations

import msgspec

from gridpact.core.units import SECONDS_PER_HOUR

REPORT_AGE_MAX_S = SECONDS_PER_HOUR
"""Age after which a report is ignored. The bids that were placed meanwhile carry its value on."""


class BatteryReport(msgspec.Struct, frozen=True):
    """A battery's state of charge at one moment."""

    at_s: int
    """Market time at which the server received the value, in Unix seconds."""
    charge_permille: int
    """Stored energy in thousandths of the capacity."""

    def is_current(self, now_s: int) -> bool:
        """Return whether an agent may still start from this report."""
        # The web server's clock may be a little ahead of the agent's.
        return abs(now_s - self.at_s) <= REPORT_AGE_MAX_S
