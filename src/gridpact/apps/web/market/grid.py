"""A market's grid model with its members, and the power flow of one slot."""

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from gridpact.apps.web.market.map.drawing import Flow, Place
from gridpact.apps.web.market.map.plan import draw_plan
from gridpact.apps.web.market.map.streets import build_streets
from gridpact.apps.web.market.privacy import ELSEWHERE, group_by_street
from gridpact.community.views.energy.public_sums import MEMBERS_MIN
from gridpact.community.views.energy.types import Slot
from gridpact.core.model.grid import Network
from gridpact.core.units import SECONDS_PER_HOUR, W_PER_MW
from gridpact.energy.grid import GridModel, lagging_q_var, load_at_buses
from gridpact.energy.grid.route_network import route_network
from gridpact.energy.routing.shortest_paths import NOTHING_FULL, Ways
from gridpact.ledger.rules.grid_limits import Cause, Congestion
from gridpact.operations.carbon import POWER_FACTOR_PERMILLE

FRAMES = {"wide": 814 + 492j, "upright": 310 + 560j}
"""Sizes of the map on large screens and on phones, where 320 px must leave its text 11 px."""
ELSEWHERE_MAX = 0.2
"""Largest share of the power that may belong to no street for cable flows to be shown."""


class Home(NamedTuple):
    """A member's address and grid connection, for the map."""

    name: str
    """Address, or the member's id if it has none."""
    street: str
    bus: str
    """The member's bus; empty if the member is not in the grid model."""


class Powers(NamedTuple):
    """The mean power of homes or streets in one slot, for the map and the power flow."""

    places: list[Place]
    loads_w: dict[str, tuple[float, float]] | None
    """Import and export by member for the power flow; None if part of them is hidden."""
    is_located: bool = True
    """Whether the loads are placed well enough for the flows in cables to be shown."""


@dataclass(frozen=True, slots=True)
class GridSlot:
    """The state of the grid in one slot."""

    grid: Grid
    slot: Slot | None
    """The public sums; None before the first readings."""
    places: list[Place]
    flow: Flow | None


class Grid:
    """A grid model, laid out once for its members.

    Args:
        by_home: whether single homes may be shown, as opposed to whole streets.
    """

    def __init__(self, network: Network, homes: Mapping[str, Home], *, by_home: bool) -> None:
        self.by_home, self.homes, self.model = by_home, homes, GridModel(network)
        self.reference = network.reference
        self.buses = {m: home.bus for m, home in homes.items() if home.bus in self.model.position}
        sizes = Counter(homes[member].street for member in self.buses)
        # A small street's name would tell where a member lives.
        self._streets = {
            member: street
            for member in self.buses
            if (street := homes[member].street) and (by_home or sizes[street] >= MEMBERS_MIN)
        }
        self.tree = build_streets(network, self.buses)
        self.plans = {
            frame: draw_plan(self.tree, size, self._streets, shows_homes=by_home)
            for frame, size in FRAMES.items()
        }

    def solve(
        self,
        public: Slot | None,
        members: Mapping[str, Slot],
        fuels: Mapping[str, str] | None = None,
    ) -> GridSlot:
        """Return the grid's state, given a slot's published totals and the members' readings.

        Args:
            fuels: the fuel of each member whose plant burns one. Sums by street do not show it.
        """
        if self.by_home:
            powers = self._list_homes(members, fuels or {})
        else:
            powers = sum_streets(public, members, self._streets)
        flow = self._solve_flow(powers.loads_w) if powers.loads_w else None
        if flow is not None and not powers.is_located:
            flow = flow._replace(loading_percent=[], p_from_mw=[], busiest_cable_percent=None)
        return GridSlot(self, public, powers.places, flow)

    def find_branches(self, congestion: Sequence[Congestion]) -> set[int]:
        """Return the congested branches. For a voltage, these lead from the source to its bus."""
        indices = {name: index for index, name in enumerate(self.model.branch_ids)}
        names = {item.element for item in congestion if item.cause != Cause.VOLTAGE}
        if buses := {item.element for item in congestion if item.cause == Cause.VOLTAGE}:
            network = self.model.network
            ways = Ways(route_network(network))
            busbars = ways.network.busbars
            sources = [busbars[grid.bus] for grid in network.external_grids if grid.bus in busbars]
            for bus in buses & busbars.keys():
                paths = (ways.cheapest(source, busbars[bus], NOTHING_FULL) for source in sources)
                names |= set(ways.branch_ids(min(filter(None, paths))))
        return {indices[name] for name in names & indices.keys()}

    def _list_homes(self, members: Mapping[str, Slot], fuels: Mapping[str, str]) -> Powers:
        loads_w = {
            member: (compute_power_w(slot.import_wh, slot), compute_power_w(slot.export_wh, slot))
            for member, slot in members.items()
        }
        places = [
            Place(self.homes[m].name, [m], *loads_w.get(m, (0, 0)), fuels.get(m, ""))
            for m in self.buses
        ]
        return Powers(places, dict(loads_w))

    def _solve_flow(self, loads_w: Mapping[str, tuple[float, float]]) -> Flow | None:
        if any(any(loads_w[member]) for member in loads_w.keys() - self.buses.keys()):
            return None  # A flow without this member's power would be wrong.
        loads_w = {member: loads_w.get(member, (0, 0)) for member in self.buses}
        network, buses = self.model.network, [self.buses[member] for member in loads_w]
        import_w, export_w = np.array(list(loads_w.values()), dtype=np.float64).T[:, :, np.newaxis]
        q_var = lagging_q_var(import_w, POWER_FACTOR_PERMILLE / 1000)
        bus_w, bus_var = (load_at_buses(network, buses, x) for x in (import_w - export_w, q_var))
        flow = self.model.flow(bus_w, bus_var)
        if not flow.converged[0]:
            return None
        loading = flow.loading_percent[0]

        def find_max(branches: range | list[int]) -> float | None:
            return max(
                (float(loading[b]) for b in branches if np.isfinite(loading[b])), default=None
            )

        return Flow(
            np.nan_to_num(loading).tolist(),
            np.nan_to_num(flow.p_from_mw[0]).tolist(),
            -round(float(np.nansum(flow.p_external_mw[0])) * W_PER_MW),
            find_max(range(len(network.lines))),
            find_max(self.tree.transformers),
        )


def sum_streets(
    public: Slot | None, members: Mapping[str, Slot], streets: Mapping[str, str]
) -> Powers:
    """Return the street sums that visitors may see, and loads that follow from these sums alone.

    Two neighbouring cables differ by one home. So the power flow gets no true readings: each sum is
    spread evenly over all members of its streets, including those who had no part in it.
    """
    by_street: dict[str, list[str]] = {street: [] for street in sorted({*streets.values()})}
    for member, street in streets.items():
        by_street[street].append(member)
    sums_w: list[dict[str, int]] = [{}, {}]
    loads_w, is_known = {member: [0.0, 0.0] for member in members}, public is not None
    for side, (metered, shared) in enumerate(
        (("import_wh", "bought_wh"), ("export_wh", "sold_wh"))
    ):
        if public is None or not getattr(public, metered):
            # A hidden sum must not pass for zero, and the night must not stop the power flow.
            is_known &= not any(getattr(slot, metered) for slot in members.values())
            continue
        amounts = {
            member: (getattr(slot, metered), getattr(slot, shared) if public.bought_wh else 0)
            for member, slot in members.items()
        }
        groups = group_by_street(amounts, streets) or {}
        is_known &= bool(groups)
        for street, group in groups.items():
            power_w = compute_power_w(sum(amounts[member][0] for member in group), public)
            sums_w[side][street] = power_w
            homes = [
                m
                for m in members
                if (streets[m] if streets.get(m) in groups else ELSEWHERE) == street
            ]
            for member in homes:
                loads_w[member][side] = power_w / len(homes)
    places = [
        Place(street, homes, sums_w[0].get(street), sums_w[1].get(street))
        for street, homes in by_street.items()
    ]
    if not is_known:
        return Powers(places, None)
    is_located = all(s.get(ELSEWHERE, 0) <= ELSEWHERE_MAX * sum(s.values()) for s in sums_w)
    return Powers(places, {m: (w[0], w[1]) for m, w in loads_w.items()}, is_located)


def compute_power_w(energy_wh: int, slot: Slot) -> int:
    """Return the mean power of an energy in a slot."""
    return energy_wh * SECONDS_PER_HOUR // (slot.end_s - slot.start_s)
