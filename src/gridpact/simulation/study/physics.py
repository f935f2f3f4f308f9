"""The power flows and carbon of a study's days, which runs with equal deliveries can share.

The runs of a sweep over seeds, prices or markets often differ only in money.
"""

from functools import lru_cache
from hashlib import sha256
from typing import TYPE_CHECKING, NamedTuple

import msgspec

from gridpact.simulation.runner.carbon import CarbonRun
from gridpact.simulation.study.transactions import measure_request

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, SlotCarbon, SlotGrid, TradeCut
    from gridpact.simulation.runner.grid_operator import GridOperator
    from gridpact.simulation.runner.market_agents import PhysicalFlows

SHARED_DAYS_MAX = 400
"""Number of days that a `PhysicsCache` holds, about 50 MB at 96 slots a day."""


class DayPhysics(NamedTuple):
    """The results of a day's deliveries."""

    grids: list[SlotGrid]
    carbon: list[SlotCarbon | None]
    """Each slot's traced totals; empty without carbon tracing."""
    held_ug: tuple[int, ...]
    """Carbon in each member's storage after the day."""
    allotment_bytes: list[int]
    """Size of each transaction that would record the carbon."""


PhysicsCache = dict[bytes, DayPhysics]
"""Days by the hash of all their inputs, which include the earlier days."""
_describe_network = lru_cache(maxsize=1)(repr)  # The runs of a sweep mostly share their network.


class Physics:
    """Solves and traces the days of one run in order, or takes them from a cache."""

    def __init__(
        self,
        scenario: Scenario,
        profiles: Profiles,
        lines: GridOperator,
        cache: PhysicsCache | None,
    ) -> None:
        self._profiles, self._lines, self._cache = profiles, lines, cache
        self.carbon: CarbonRun | None = None
        if (policy := scenario.carbon) is not None:
            self.carbon = CarbonRun(scenario, profiles, lines.network, policy, records_mix=False)
        imports = self.carbon.imports_mg_per_kwh if self.carbon else None
        network = _describe_network(lines.network)
        terms = network, lines.policy, lines.connections, policy, imports, scenario.market_id
        self._hash = sha256(repr(terms).encode())

    def observe_day(
        self, first: int, deliveries: Sequence[PhysicalFlows], cuts: Sequence[tuple[TradeCut, ...]]
    ) -> DayPhysics:
        """Return the results of the day that begins with the slot `first`."""
        end = first + len(deliveries)
        if self._cache is None:
            return self._compute_day(first, end, deliveries, cuts)
        self._hash.update(
            msgspec.msgpack.encode((self._profiles.slots[first:end], deliveries, cuts))
        )
        key = self._hash.digest()
        if (day := self._cache.get(key)) is None:
            if len(self._cache) >= SHARED_DAYS_MAX:
                self._cache.clear()
            day = self._cache[key] = self._compute_day(first, end, deliveries, cuts)
        elif self.carbon is not None:
            self.carbon.slots[first:end], self.carbon.held_ug = day.carbon, list(day.held_ug)
        return day

    def _compute_day(
        self,
        first: int,
        end: int,
        deliveries: Sequence[PhysicalFlows],
        cuts: Sequence[tuple[TradeCut, ...]],
    ) -> DayPhysics:
        flow, grids = self._lines.observe(first, self._profiles.slots[first:end], deliveries, cuts)
        if (carbon := self.carbon) is None:
            return DayPhysics(grids, [], (), [])
        carbon.trace(first, flow, deliveries)
        sizes = list(map(measure_request, carbon.list_allotments(first, end)))
        return DayPhysics(grids, carbon.slots[first:end], tuple(carbon.held_ug), sizes)
