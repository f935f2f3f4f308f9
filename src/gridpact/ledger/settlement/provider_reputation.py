"""Strikes and blacklisting of trace providers, tracked across jobs."""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from types import MappingProxyType

STRIKES_MAX = 2
"""Number of wrong results that put a provider on the blacklist."""
CYCLES_OUT = 3
"""Length of the ban, in whole cycles after the cycle of the last strike."""


@dataclass(frozen=True, slots=True)
class Standings:
    """Providers' strikes and blacklisting. A cycle is a settlement period, counted from 0.

    Source: [SUN23], section 4.3: two wrong results lead to a ban of three cycles. Ours: strikes
    accumulate across jobs, the ban also covers the rest of the current cycle, and a provider
    returns without strikes.
    """

    strikes: Mapping[str, int] = field(default_factory=lambda: MappingProxyType({}))
    """Strikes per provider, always below `STRIKES_MAX`; providers without strikes are omitted."""
    back_in_cycle: Mapping[str, int] = field(default_factory=lambda: MappingProxyType({}))
    """First cycle in which each blacklisted provider may be hired again, including expired bans."""

    def may_hire(self, provider: str, cycle: int) -> bool:
        """Whether a provider is off the blacklist in a cycle."""
        return cycle >= self.back_in_cycle.get(provider, 0)

    def struck(self, provider: str, cycle: int) -> Standings:
        """Return the standings after one more strike; a strike during a ban has no effect."""
        if not self.may_hire(provider, cycle):
            return self
        count = self.strikes.get(provider, 0) + 1
        if count < STRIKES_MAX:
            return replace(self, strikes=MappingProxyType({**self.strikes, provider: count}))
        left = {name: n for name, n in self.strikes.items() if name != provider}
        out = {**self.back_in_cycle, provider: cycle + 1 + CYCLES_OUT}
        return Standings(MappingProxyType(left), MappingProxyType(out))
