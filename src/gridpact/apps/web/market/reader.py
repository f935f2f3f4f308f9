"""Collects the market page's data from a folder, once for each phase of the market."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import UTC, date, datetime, timedelta, tzinfo
from pathlib import Path
from threading import Lock
from typing import NamedTuple

from gridpact.apps.web.data.folder import MarketFolder
from gridpact.apps.web.data.forecast import ForecastHour, forecast
from gridpact.apps.web.data.market_prices import SlotPrice
from gridpact.apps.web.market.auction import Auction, Trade, find_clearing_block, read_auction
from gridpact.apps.web.market.congestion import read_congestion
from gridpact.apps.web.market.day import (
    Exchange,
    MarketDay,
    hide_deviations,
    list_lapsed,
    locate_day,
    read_slot_states,
)
from gridpact.apps.web.market.details import Details, DetailsReader
from gridpact.apps.web.market.grid import Grid, GridSlot, Home
from gridpact.apps.web.market.intensity import DayFactors, mix_plants, read_fuels
from gridpact.apps.web.market.privacy import Step, find_street
from gridpact.apps.web.market.trade_list import TradeLog, list_trades, read_earlier_day
from gridpact.community.billing.grid_factor import read_grid_factor
from gridpact.community.views.energy.day_source import read_memberships
from gridpact.community.views.energy.types import Slot
from gridpact.core.errors import InputError
from gridpact.core.log import get_logger
from gridpact.core.model import Clock, Phase, Side, SlotState
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.energy.grid import load_network
from gridpact.ledger.carbon.factors import get_grid_mg_per_kwh
from gridpact.ledger.carbon.intensities import get_intensities
from gridpact.ledger.days.types import midnight_s
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.fuel_history import get_fuel
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.grid_limits import Congestion
from gridpact.ledger.rules.keys import CLOCK, metering_key
from gridpact.ledger.rules.terms import MarketTerms, ReadingSource, get_terms
from gridpact.operations.carbon import read_buses

RECENT_DAYS = 7
AGE_MAX_S = 900
"""Market time after which changed settings and addresses appear without a new block."""
MARGINAL_PRICING = ("uniform", "muda")
"""Markets in which a single order can set the price, so that the price would reveal it."""

_log = get_logger(__name__)


class Curves(NamedTuple):
    """Supply and demand of a cleared slot."""

    result: Exchange
    steps: dict[Side, list[Step]]
    is_merged: bool
    """Whether each step stands for several orders."""
    first_stage_micro_per_kwh: int | None = None
    """The mean price of stage 1, at which stage 2 trades; None unless this is a demo's auction."""


class Trades(NamedTuple):
    """The single trades of a slot, with addresses in place of member ids."""

    slot: Exchange
    rows: list[Trade]
    block: int | None


@dataclass(frozen=True, eq=False)
class MarketState:
    """Everything that the market page may show, in no particular language."""

    market: Market
    terms: MarketTerms | None
    members: int
    """Number of members that have not left."""
    is_complete: bool
    """Whether nothing is hidden, because the members are invented."""
    day: MarketDay | None
    """The day that the page shows; None while there is none."""
    recent: Mapping[date, list[Slot]]
    """Public sums of the latest days, for a community that does not trade."""
    carbon: DayFactors | None
    """The factors of `day`; None if the grid has no factor."""
    grid: GridSlot | None = None
    curves: Curves | None = None
    trades: Trades | None = None
    latest: Sequence[Exchange] = ()
    """The slots whose traded energy and price may be published, the latest first."""
    expected: Sequence[ForecastHour] = ()
    recent_members: int = 0
    """Number of members that took part on the days of `recent`."""
    congestion: list[Congestion] = field(default_factory=list)
    details: Details = field(default_factory=Details)
    has_fuel: bool = False
    """Whether a member's plant has a fuel on `day`."""
    pages: dict[object, object] = field(default_factory=dict)
    """Charts and maps by language, which expire with this state."""


class MarketReader:
    """Keeps a folder's `MarketState` current."""

    def __init__(self, folder: MarketFolder) -> None:
        self._folder, self._lock = folder, Lock()
        self._version: object = None
        self._state: MarketState | None = None
        self._auctions: dict[int, Auction] = {}
        self._grid: tuple[Mapping[str, Home], Grid | None] = {}, None
        self._grid_slot: GridSlot | None = None
        self._details = DetailsReader(folder)
        self._log = TradeLog()

    def read(self, now: datetime) -> MarketState:
        """Return the current state. While one visitor waits for it, the others get the last one."""
        with self._folder.read_ledger() as view:
            clock, market = view.get(CLOCK, Clock), view.genesis.markets[0]
            # Most blocks of a market bring orders or readings, which count from the next phase on.
            has_closed_slots = clock is not None and any(clock.closed_s)
            progress = clock, None if has_closed_slots else view.store.height()
        # The demo shows its devices' readings, which no phase follows.
        folder = self._folder
        has_devices = folder.is_demo and folder.community is not None
        measured = len(folder.history.read_public_slots(now.date())) if has_devices else 0
        version = progress, measured, int(now.timestamp()) // min(market.slot_length_s, AGE_MAX_S)
        if self._lock.acquire(blocking=self._state is None):
            try:
                if self._state is None or version != self._version:
                    self._state, self._version = self._collect(now), version
            finally:
                self._lock.release()
        assert self._state is not None  # noqa: S101
        return self._state

    def read_day(self, current: MarketDay, wanted: date) -> MarketDay | None:
        """Return the page's day, or in a demo an earlier one; None if there is no such day.

        A real community's earlier contracts stay hidden, because their difference from the
        readings that have been published since could describe a few members.
        """
        if wanted == current.day:
            return current
        with self._folder.read_ledger() as view:
            return read_earlier_day(view, current, wanted) if self._folder.is_demo else None

    def record_trades(self) -> None:
        """Remember a demo's new trades, so that they can be shown after their day is final."""
        members = list(self._list_homes())
        with self._folder.read_ledger() as view:
            self._log.record(view, members)

    def read_trades(self, slot: Exchange) -> Trades | None:
        """Return the single trades of a cleared slot; None unless this is a demo that has them."""
        if not self._folder.is_demo:
            return None
        names = {member: home.name for member, home in self._list_homes().items()}
        with self._folder.read_ledger() as view:
            market = view.genesis.markets[0].market
            trades = self._log.get_trades(slot.start_s)
            rows = [
                trade._replace(
                    seller=names.get(trade.seller, trade.seller), buyer=names[trade.buyer]
                )
                for trade in trades or list_trades(view, slot.start_s, list(names))
            ]
            return (
                Trades(slot, rows, find_clearing_block(view, market, slot.start_s))
                if rows
                else None
            )

    def _collect(self, now: datetime) -> MarketState:
        folder, now_s, homes = self._folder, int(now.timestamp()), self._list_homes()
        with folder.read_ledger() as view:
            market = view.genesis.markets[0]
            terms = get_terms(view, market.market, now_s) if folder.has_market else None
            slots = read_slot_states(view, now_s)
            congestion = read_congestion(view, now)
        zone = now.tzinfo or UTC
        is_complete, members = (
            folder.history.shows_everything,
            self._count_members(homes, now.date()),
        )
        if not slots:
            recent = self._read_recent_days()
            day = self._describe_shared_day(recent, zone) if recent else None
            grid = self._read_grid(homes, recent, now_s)
            fuels = self._read_fuels(day, homes) if day else {}
            carbon = self._read_factors(day, fuels) if day else None
            return MarketState(
                *(market, terms, members, is_complete, day, recent, carbon, grid),
                recent_members=self._count_members(homes, min(recent), max(recent))
                if recent
                else 0,
                congestion=congestion,
                has_fuel=bool(fuels),
            )

        knows_zone = terms is not None or folder.simulation is not None
        day = self._read_traded_day(slots, *locate_day(slots, zone, knows_zone=knows_zone), homes)
        measured = {day.day: list(day.measured)} if day.measured else self._read_recent_days()
        # All slots of a day-ahead market are cleared at once, and the current one matters most.
        is_day_ahead = terms is not None and terms.timetable and terms.timetable.day_ahead
        cleared = [slot for slot in day.contracted if slot.start_s <= now_s or not is_day_ahead]
        lapsed = {slot.start_s for slot in day.lapsed}
        cleared = [slot for slot in cleared if slot.start_s not in lapsed]
        traded = [slot for slot in cleared if slot.energy_wh]
        published = [
            SlotPrice(slot.start_s, slot.energy_wh, slot.price_micro_per_kwh)
            for slot in day.exchanges
            if slot.price_micro_per_kwh is not None
        ]
        expected = (
            forecast(folder, now, "", published) if day.measured and day.day == now.date() else None
        )
        fuels = self._read_fuels(day, homes)
        return MarketState(
            *(market, terms, members, is_complete, day, {}, self._read_factors(day, fuels)),
            self._read_grid(homes, measured, now_s),
            self._read_curves(cleared[-1], slots[cleared[-1].start_s], homes) if cleared else None,
            self.read_trades(traded[-1]) if traded else None,
            traded[::-1],
            expected.hours if expected else (),
            congestion=congestion,
            details=self._details.read(day, slots, self._auctions, homes, now_s, self._grid_slot),
            has_fuel=bool(fuels),
        )

    def _read_fuels(self, day: MarketDay, homes: Mapping[str, Home]) -> dict[str, int]:
        with self._folder.read_ledger() as view:
            return read_fuels(view, homes, day.day.isoformat())

    def _read_factors(self, day: MarketDay, fuels: Mapping[str, int]) -> DayFactors | None:
        folder, name = self._folder, day.day.isoformat()
        with folder.read_ledger() as view:
            market = view.genesis.markets[0]
            grid: int | None = get_grid_mg_per_kwh(view, market, name)
            series = get_intensities(view, market.market, name)
        if market.carbon is None:
            community = folder.community
            factor = read_grid_factor(community.read().office) if community else None
            grid = factor(day.day) if factor else None
        if grid is None:
            return None
        plants = market.carbon.generation_mg_per_kwh if market.carbon else 0
        slots = folder.history.read_members_slots(day.day) if fuels and day.measured else {}
        mixes = {
            start_s: mix_plants(members, fuels, plants, is_complete=day.is_complete)
            for start_s, members in slots.items()
        }
        return DayFactors(grid, plants, series, mixes)

    def _count_members(self, homes: Mapping[str, Home], first: date, last: date = date.max) -> int:
        """Count the members that take part on any day of a range."""
        first_s, last_s = midnight_s(first.isoformat()), midnight_s(last.isoformat())
        with self._folder.read_ledger() as view:
            memberships = read_memberships(view)
        # Only real communities have memberships; everybody in a simulation takes part.
        return sum(
            own is None
            or any(term.since_s <= last_s and first_s < term.until_s for term in own.participations)
            for own in map(memberships.get, homes)
        )

    def _read_recent_days(self) -> dict[date, list[Slot]]:
        history = self._folder.history
        if (span := history.find_span()) is None:
            return {}
        days = (span[1] - timedelta(days=back) for back in reversed(range(RECENT_DAYS)))
        slots = {day: history.read_public_slots(day) for day in days}
        return {day: own for day, own in slots.items() if any(slot.bought_wh for slot in own)}

    def _describe_shared_day(self, recent: Mapping[date, list[Slot]], zone: tzinfo) -> MarketDay:
        slots = recent[max(recent)]
        # A member can have a price of its own, so a mean price would reveal that member's energy.
        exchanges = [Exchange(slot.start_s, slot.end_s, slot.bought_wh, None) for slot in slots]
        return MarketDay(
            max(recent), zone, self._folder.history.shows_everything, slots, (), exchanges
        )

    def _read_traded_day(
        self, slots: Mapping[int, SlotState], day: date, zone: tzinfo, homes: Mapping[str, Home]
    ) -> MarketDay:
        history = self._folder.history
        is_complete, contracted = history.shows_everything, []
        with self._folder.read_ledger() as view:
            market = view.genesis.markets[0]
            terms = get_terms(view, market.market, min(slots))
            lapsed = list_lapsed(view, slots)
            cleared = {s: slot for s, slot in slots.items() if slot.phase >= Phase.CLEARED}
            private = {s for s, slot in cleared.items() if slot.traded_wh and not is_complete}
            self._auctions = {
                s: self._auctions.get(s) or read_auction(view, market.market, s, list(homes))
                for s in cleared
                if s in private or market.mechanism == "requests"
            }
            hidden = {s for s in private if not self._auctions[s].is_public}
            unpriced = hidden
            if market.mechanism in MARGINAL_PRICING and not is_complete:
                unpriced = private
            for start_s, slot in cleared.items():
                energy_wh = 0 if start_s in hidden else slot.traded_wh
                price = (
                    slot.turnover_nano // energy_wh
                    if energy_wh and start_s not in unpriced
                    else None
                )
                contracted.append(
                    Exchange(start_s, end_of_slot_s(view, market, start_s), energy_wh, price)
                )

        # Files arrive when the contracts are about to leave the ledger, so that their differences
        # from the readings could no longer be checked. The same holds for a final day.
        is_from_files = terms is not None and terms.readings is not ReadingSource.DEVICES
        is_final = any(slot.phase is Phase.FINAL for slot in slots.values())
        measured = (
            history.read_public_slots(day) if is_complete or not (is_from_files or is_final) else []
        )
        if measured and private:
            members = history.read_members_slots(day)
            measured = [
                hide_deviations(slot, self._auctions[slot.start_s], members[slot.start_s])
                if slot.start_s in private - hidden
                else slot
                for slot in measured
            ]
        exchanges = [
            Exchange(
                s.start_s,
                s.end_s,
                s.bought_wh,
                None if s.start_s in unpriced else s.price_micro_per_kwh,
            )
            for s in measured
        ]
        tariffs = {start_s: slot.tariff for start_s, slot in slots.items()}
        return MarketDay(
            day, zone, is_complete, measured, contracted, exchanges or contracted, tariffs, lapsed
        )

    def _read_curves(
        self, result: Exchange, slot: SlotState, homes: Mapping[str, Home]
    ) -> Curves | None:
        with self._folder.read_ledger() as view:
            auction = read_auction(
                view, view.genesis.markets[0].market, result.start_s, list(homes)
            )
        is_merged, price = not self._folder.is_demo, slot.reference_price_micro_per_kwh
        steps = auction.list_steps(is_merged=is_merged)
        # Beside the mean by energy, this mean by trades would say more about single orders.
        first_stage = None if is_merged or price < 0 else price
        return Curves(result, steps, is_merged, first_stage) if any(steps.values()) else None

    def _read_grid(
        self, homes: Mapping[str, Home], measured: Mapping[date, list[Slot]], now_s: int
    ) -> GridSlot | None:
        if homes != self._grid[0]:
            self._grid = homes, self._load_grid(homes)
        if (grid := self._grid[1]) is None or not measured:
            return None if grid is None else grid.solve(None, {})
        day = max(measured)
        slot = measured[day][-1]
        if now_s - slot.end_s > 3 * (slot.end_s - slot.start_s):
            # Of an earlier day, the same time of day says more than its last minutes.
            slot = min(measured[day], key=lambda slot: (now_s - slot.start_s) % SECONDS_PER_DAY)
        # A slot is summed only once, or a changed address would move one home between two sums.
        shown = self._grid_slot
        if shown is None or shown.slot is None or shown.slot.start_s != slot.start_s:
            members = self._folder.history.read_members_slots(day)[slot.start_s]
            with self._folder.read_ledger() as view:
                fuels = {
                    member: fuel.technology
                    for member in members
                    if (fuel := get_fuel(view, member, day.isoformat()))
                }
            self._grid_slot = grid.solve(slot, members, fuels)
        return self._grid_slot

    def _load_grid(self, homes: Mapping[str, Home]) -> Grid | None:
        folder = self._folder
        with folder.read_ledger() as view:
            reference = view.genesis.network
        if not reference or not any(home.bus for home in homes.values()):
            return None
        policy = folder.simulation and folder.simulation.scenario.network
        try:
            network = load_network(reference, Path(policy.folder if policy else folder.path))
        except InputError as error:
            _log.warning("the market page has no map", reason=str(error))
            return None
        return Grid(network, homes, by_home=folder.is_demo)

    def _list_homes(self) -> dict[str, Home]:
        folder = self._folder
        if folder.simulation is not None:
            members = folder.simulation.scenario.members
            return {m.participant_id: Home(m.participant_id, "", m.bus) for m in members}
        buses = read_buses(folder.path)
        if folder.community is not None:
            addresses = {p.id: p.member.party.street for p in folder.community.read().members}
        else:
            with folder.read_ledger() as view:
                addresses = dict.fromkeys(view.list_names(metering_key("")), "")
        return {
            member: Home(address or member, find_street(address), buses.get(member, ""))
            for member, address in addresses.items()
        }
