"""Collects the data of the cards that depend on a community's market and ledger."""

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, fields
from datetime import date, timedelta
from typing import cast

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.demo.homes import suggest_homes
from gridpact.apps.web.market.allowance_needs import AllowanceNeeds, read_allowance_needs
from gridpact.apps.web.market.auction import Auction
from gridpact.apps.web.market.bargain import Bargain, read_bargain
from gridpact.apps.web.market.carbon_map import CarbonMap, trace_map
from gridpact.apps.web.market.chains import Chains, read_chains
from gridpact.apps.web.market.day import Exchange, MarketDay
from gridpact.apps.web.market.defaults import Defaults, read_defaults
from gridpact.apps.web.market.grid import GridSlot, Home
from gridpact.apps.web.market.grid_peak import GridPeak, read_grid_peak
from gridpact.apps.web.market.moved_load import MovedLoad, read_moved_cars, read_moved_load
from gridpact.apps.web.market.privacy import has_anonymous_rest
from gridpact.apps.web.market.street_carbon import StreetCarbon, read_street_carbon
from gridpact.apps.web.market.suggestion import Suggestion, read_suggestion
from gridpact.apps.web.market.volumes import Requests, Stages, list_requests, list_stages
from gridpact.community.views.governance.elections import ElectionReport, read_election
from gridpact.core.model import SlotState


@dataclass(slots=True)
class Details:
    """The data of each card; empty if the market has none, or if all of it is hidden."""

    stages: Sequence[Stages] = ()
    suggestion: Suggestion | None = None
    requests: Sequence[Requests] = ()
    peak: GridPeak | None = None
    moved: Sequence[MovedLoad] = ()
    cars: Sequence[MovedLoad] = ()
    defaults: Defaults | None = None
    allowances: AllowanceNeeds | None = None
    election: ElectionReport | None = None
    costs: Bargain | None = None
    solver: Bargain | None = None
    cables: CarbonMap | None = None
    chains: Chains | None = None
    streets: StreetCarbon | None = None

    def list_cards(self) -> list[str]:
        """Return the names of the fields that have data."""
        return [field.name for field in fields(self) if getattr(self, field.name)]


class DetailsReader:
    """Reads each sum only once, because two versions of it could differ by one member."""

    def __init__(self, folder: MarketFolder) -> None:
        self._folder = folder
        self._results: dict[str, tuple[Hashable, object]] = {}
        self._moved: list[MovedLoad] = []
        self._moved_until_s: int | None = None

    def read(
        self,
        day: MarketDay,
        states: Mapping[int, SlotState],
        auctions: Mapping[int, Auction],
        homes: Mapping[str, Home],
        now_s: int,
        grid: GridSlot | None = None,
    ) -> Details:
        """Return the details of a trading day, and those of the last final day."""
        details = Details()
        names = {member: home.name for member, home in homes.items()}
        with self._folder.read_ledger() as view:
            market = view.genesis.markets[0]
            unfinished = [date.fromisoformat(plan.day.day) for plan in view.list_plans(market)]
            if market.mechanism == "bilateral":
                details.election = read_election(view)
        if market.mechanism == "auction":
            details.stages = list_stages(day, states, auctions)
        if market.mechanism == "requests":
            details.requests = list_requests(day, auctions)
        if details.requests:
            with self._folder.read_ledger() as view:
                details.suggestion = read_suggestion(view, day, details.requests)
        if self._folder.paper and "peak" in self._folder.paper.cards:
            details.peak = read_grid_peak(self._folder, day)
        if self._folder.paper and "cables" in self._folder.paper.cards:
            details.cables = self._trace_map(day, grid)
            details.chains = read_chains(self._folder)
        with_bids = [slot for slot in day.contracted if states[slot.start_s].orders]
        if market.mechanism == "microgrid" and with_bids:
            details.solver = self._read_bargain("latest", with_bids[-1], names)
            # The windows of a day overlap, so the difference of two could be one member's bid.
            costs = details.solver
            if not day.is_complete:
                costs = self._read_bargain("first", with_bids[0], names)
            details.costs = costs if costs and costs.total else None
        if not unfinished:  # A scenario has neither daily records, addresses nor battery reports.
            return details
        details.moved = self._read_moved_load(day, names, now_s - market.slot_length_s)
        if self._folder.is_demo:
            details.cars = read_moved_cars(self._folder.path, day.contracted)
        final = unfinished[0] - timedelta(days=1)
        if market.mechanism == "bilateral":
            details.defaults = self._recall(
                "defaults", final, lambda: self._read_defaults(final, names)
            )
        if market.mechanism == "bilateral" and self._folder.is_demo:
            with self._folder.read_ledger() as view:
                details.allowances = read_allowance_needs(view, final, names)
        details.streets = self._recall("streets", final, lambda: self._read_streets(final, homes))
        return details

    def _recall[Result](
        self, name: str, version: Hashable, compute: Callable[[], Result]
    ) -> Result:
        if name not in self._results or self._results[name][0] != version:
            self._results[name] = version, compute()
        return cast("Result", self._results[name][1])

    def _trace_map(self, day: MarketDay, grid: GridSlot | None) -> CarbonMap | None:
        if grid is None or grid.slot is None:
            return None
        shown = day.localize(grid.slot.start_s).date()  # At midnight, it is the day before.
        readings = self._folder.history.read_members_slots(shown)[grid.slot.start_s]
        marked = [home.member for home, _ in suggest_homes(self._folder)]
        with self._folder.read_ledger() as view:
            return trace_map(view, grid, shown.isoformat(), readings, marked)

    def _read_bargain(self, name: str, slot: Exchange, names: Mapping[str, str]) -> Bargain | None:
        def read() -> Bargain | None:
            is_complete = self._folder.history.shows_everything
            with self._folder.read_ledger() as view:
                return read_bargain(view, slot, names, is_complete=is_complete)

        return self._recall(name, slot.start_s, read)

    def _read_moved_load(
        self, day: MarketDay, names: Mapping[str, str], until_s: int
    ) -> list[MovedLoad]:
        if self._moved_until_s is None:
            # A member may have changed its battery since an earlier server showed the past slots.
            self._moved_until_s = 0 if day.is_complete else until_s
        self._moved = [row for row in self._moved if row.slot.start_s in day.tariffs]
        if slots := [s for s in day.contracted if self._moved_until_s < s.end_s <= until_s]:
            with self._folder.read_ledger() as view:
                self._moved += read_moved_load(
                    self._folder.path, view, names, slots, is_complete=day.is_complete
                )
            self._moved_until_s = slots[-1].end_s
        return [row for row in self._moved if row.raised_wh or row.lowered_wh]

    def _read_defaults(self, day: date, names: Mapping[str, str]) -> Defaults | None:
        with self._folder.read_ledger() as view:
            defaults = read_defaults(view, day, names, is_complete=self._folder.is_demo)
        return Defaults(day, None, None) if defaults and not self._may_sum(day) else defaults

    def _read_streets(self, day: date, homes: Mapping[str, Home]) -> StreetCarbon | None:
        streets = {member: home.street for member, home in homes.items()}
        with self._folder.read_ledger() as view:
            carbon = read_street_carbon(view, day, streets, is_complete=self._folder.is_demo)
        return carbon if carbon and self._may_sum(day) else None

    def _may_sum(self, day: date) -> bool:
        history = self._folder.history
        return self._folder.is_demo or has_anonymous_rest(
            history.read_public_slots(day), history.read_members_slots(day)
        )
