"""Simulated households: their forecasts, plans, and dispatch of batteries and loads.

Rows are members in scenario order and columns are traded slots. Net energy is positive for export.
"""

from collections.abc import Mapping
from functools import cache, partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.errors import invariant
from gridpact.core.model import Forecasting
from gridpact.core.model.assets import Planning, PlanOutcome
from gridpact.core.registry import MARKETS, Feature
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.operations.agents.forecast import OPENING_AGE_DAYS
from gridpact.simulation.agents import (
    LearnedForecast,
    LinearSolver,
    expected_prices,
    forecast_errors,
    seasonal_path,
)
from gridpact.simulation.agents.backtested_forecast import BacktestedForecast
from gridpact.simulation.agents.fleet import Fleet
from gridpact.simulation.agents.forecast_risk import estimate_errors_wh
from gridpact.simulation.agents.local_shares import LocalShares
from gridpact.simulation.agents.planned_home import PlannedHome
from gridpact.simulation.agents.planner import HomeControls
from gridpact.simulation.runner.device_log import DeviceLog
from gridpact.simulation.runner.location_fees import expect_fees_micro_per_kwh
from gridpact.simulation.runner.market_agents import PhysicalFlows
from gridpact.simulation.runner.peak_prices import PeakPrices
from gridpact.simulation.scenario import homes_of, parse_zone
from gridpact.simulation.scenario.grid_terms import build_limit_schedule
from gridpact.simulation.scenario.homes import build_member_row, list_member_days
from gridpact.simulation.scenario.own_tariffs import price_members
from gridpact.simulation.scenario.price_level import compute_price_scale
from gridpact.simulation.scenario.profiles import has_season

if TYPE_CHECKING:
    from collections.abc import Container, Sequence

    from gridpact.core.model import (
        ForecastErrors,
        HomeResult,
        Profiles,
        Scenario,
        SlotPrices,
        Tariff,
    )
    from gridpact.core.model.assets import Battery, PlanPrices
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.agents.home_state import HomeState, Run

type Energies = Sequence[int] | IntArray
"""Energy of each member in one slot, in Wh."""


class Positions(NamedTuple):
    """Ordered, matched and curtailed energy of all members in one slot."""

    ordered_wh: Energies
    """Ordered energy; positive for an offer, negative for a bid."""
    matched_wh: Energies
    """Energy that was matched or needs no counterparty, with the same sign."""
    curtailed_wh: Energies
    """Part of the matched energy that the grid could not carry; never negative."""
    firm_wh: Energies | None = None
    """Sales (positive) or purchases before curtailment that are due whatever the meter shows."""


def _build_forecasts(
    scenario: Scenario, profiles: Profiles, planners: Container[int]
) -> list[BacktestedForecast]:
    """Return the forecasts of real members' agents, one for each age of the latest readings.

    The office's agents order when a day opens, from the grid operator's files. A home that plans
    devices reads its own meter.
    """
    zone, rows = parse_zone(scenario.time_zone), range(len(scenario.members))
    if scenario.version == 1:
        return [BacktestedForecast(profiles, zone)]
    registers = [row for row in rows if scenario.members[row].registers]
    by_age = {
        1: [row for row in rows if row in planners],
        OPENING_AGE_DAYS: [row for row in rows if row not in planners],
    }
    return [
        BacktestedForecast(profiles, zone, age_days, own, registers)
        for age_days, own in by_age.items()
        if own
    ]


class Population:
    """Forecasts and homes of all members.

    Args:
        has_market: False in the paired run, in which homes plan by the grid's tariffs alone.
    """

    def __init__(
        self,
        scenario: Scenario,
        profiles: Profiles,
        prices: Sequence[SlotPrices],
        *,
        has_market: bool = True,
    ) -> None:
        self.has_market = has_market
        self._scenario, self._profiles, self._prices = scenario, profiles, prices
        self._per_day = SECONDS_PER_DAY // scenario.slot_length_s
        homes = homes_of(scenario, profiles)
        needs_solver = any(home.planning is Planning.OPTIMISED for home in homes.values())
        scale = compute_price_scale(scenario.tariff, scenario.version)
        solver = LinearSolver(float(scale)) if needs_solver else None
        limits = build_limit_schedule(scenario, profiles.row)
        self._all_homes: dict[int, PlannedHome] = {}
        self._memberships: dict[int, range] = {}
        """Slots in which they are members, for the rows that join or leave."""
        for row, member in enumerate(scenario.members):
            if (home := homes.get(member.participant_id)) is not None:
                slots = build_member_row(scenario, member, profiles.row)
                self._all_homes[row] = PlannedHome(home, slots, solver, limits)
            if member.from_day or member.to_day:
                days = [profiles.days[day] for day in list_member_days(scenario, member)]
                self._memberships[row] = range(days[0][0], days[-1][1]) if days else range(0)
        self._homes = self._all_homes
        """The homes of those who are members on the current day; no others are simulated."""
        self._rows: IntArray = np.array(list(self._homes), np.int64)
        self.own_prices = price_members(scenario, profiles)
        """The members' supplier prices; None if all have the scenario's tariff."""
        self._peaks = PeakPrices(scenario, profiles, self._expect_prices)
        self._fleet: Fleet | None = None
        self._controls = {row: HomeControls(home) for row, home in self._homes.items()}
        self.log = DeviceLog(self._all_homes)
        self._stores_unsold = Feature.LOCAL_PRICES in MARKETS[scenario.mechanism].lacks
        """Whether batteries react to unmatched orders; they do unless tariffs set their plans."""
        devices = {row: home.home for row, home in self._homes.items()}
        self.shares = LocalShares(scenario, profiles, prices, devices, has_market=has_market)
        self.shares.own_prices = self.own_prices
        if has_market:
            self.shares.fees_micro_per_kwh = expect_fees_micro_per_kwh(scenario, profiles)
        self._learned: LearnedForecast | None = None
        if scenario.forecasting is Forecasting.LEARNED:
            zone = parse_zone(scenario.time_zone)
            self._learned = LearnedForecast(profiles, zone, scenario.seed)
        self._backtested: list[BacktestedForecast] = []
        if scenario.forecasting is Forecasting.BACKTESTED:
            self._backtested = _build_forecasts(scenario, profiles, self._all_homes)
        shape = (len(scenario.members), len(profiles.slots))
        self.expected_wh: IntArray = np.zeros(shape, dtype=np.int64)
        """Forecast net energy of the profiles, before batteries and load shifting."""
        self.naive_wh: IntArray = np.zeros(shape, dtype=np.int64)
        """The seasonal naive forecast."""
        self.metered_wh: IntArray = np.zeros(shape, dtype=np.int64)
        """Measured net energy."""
        self.spilled_wh: IntArray = np.zeros(shape, dtype=np.int64)
        """Generation that was switched off."""
        self.exempt_wh: IntArray = np.zeros(shape, dtype=np.int64)
        """Curtailed sales that need not be spilled; set before the slot is delivered."""
        self._is_influenced = np.zeros(len(scenario.members), np.bool_)
        """Whether the market's results have reached a member's devices."""
        self._ahead_wh: IntArray = np.zeros((0, 0), dtype=np.int64)
        """Forecast over the planning horizon of the current day."""
        self._bands: dict[float, IntArray] = {}
        self.days = len(profiles.days)
        self.unlearned_days = 0
        """Number of days on which the history was too short for the learned forecast."""

    def begin_day(self, first: int, end: int) -> None:
        """Forecast a day and let every home plan it and half of the next."""
        slots = min(end + self._per_day // 2, len(self._profiles.slots)) - first
        path_wh = self._path_wh(first, slots)
        today = slice(first, end)
        self.naive_wh[:, today] = path_wh[:, : end - first]
        if self._learned is not None and has_season(self._scenario, self._profiles, first):
            band = self._learned.path(first, slots)
            path_wh = band.middle_wh
            self.unlearned_days += not band.learned
            for share, quantile_wh in band.quantiles().items():
                band_wh = self._bands.setdefault(share, np.zeros_like(self.expected_wh))
                band_wh[:, today] = quantile_wh[:, : end - first]
        for forecast in self._backtested:
            path_wh[forecast.rows] = forecast.path(first, slots)
        # Forecasts come from past days, so a former member would go on ordering.
        absent = [row for row, own in self._memberships.items() if first not in own]
        path_wh[absent] = self.naive_wh[absent, today] = 0
        rows = sorted(self._all_homes.keys() - absent)
        self._homes = {row: self._all_homes[row] for row in rows}
        self._rows = np.array(rows, np.int64)
        self.expected_wh[:, today] = path_wh[:, : end - first]
        self._ahead_wh = path_wh
        ahead = self.shares.look_ahead(first, path_wh, self.metered_wh, absent)
        for row, outlooks in ahead.items():
            self._all_homes[row].outlooks = outlooks
        self.plan_homes(first, end)

    def plan_homes(self, first: int, end: int) -> None:
        """Let every home plan the current day; repeated calls use the same forecast."""
        self._fleet, self._controls = None, {}
        if not self._homes:
            return
        horizon = range(first, first + self._ahead_wh.shape[1])
        prices: dict[tuple[Tariff | None, int], PlanPrices] = {}
        start_s = self._profiles.slots[first].start_s
        forecast = cache(partial(self._path_wh, first))
        errors_wh: dict[int, IntArray] = {}
        if rows := [row for row, home in self._homes.items() if home.plans_battery]:
            past_wh = self.expected_wh[:, :first]
            cases_wh = estimate_errors_wh(self._profiles, rows, past_wh, self._ahead_wh)
            errors_wh = dict(zip(rows, cases_wh, strict=True))
        for row, home in self._homes.items():
            # A home that leaves must not postpone anything to the day after.
            slots = min(horizon.stop, self._memberships.get(row, horizon).stop) - first
            if home.home.planning is Planning.PLAIN and not home.home.deferrable:
                slots = end - first  # Only a load that runs past midnight needs the next day.
            key = self._scenario.members[row].tariff, slots
            if key not in prices:
                prices[key] = self._expect_prices(row, first, first + slots)
            path_wh = self._ahead_wh[row, :slots].tolist()
            home.errors_wh = errors_wh[row][:, :slots] if row in errors_wh else None
            home.peak = self._peaks.price_peak(row, home, horizon[:slots], forecast)
            plan = home.make_plan(start_s, path_wh, prices[key], [end - first])
            self.log.fallback_plans[row] += plan.outcome is not PlanOutcome.AS_ASKED
        self._fleet = Fleet(list(self._homes.values()), self._profiles.slots[first:end])
        for number, (row, home) in enumerate(self._homes.items()):
            self._controls[row] = HomeControls(home, self._fleet, number)
        self.log.begin_day(self._rows)

    def _expect_prices(self, row: int, first: int, end: int) -> PlanPrices:
        """Return the prices by which a member's home plans some slots."""
        tariffs = self._prices[first:end]
        if self.own_prices is not None and self._scenario.members[row].tariff is not None:
            return expected_prices(self.own_prices.adapt_expected(row, first, tariffs), signed=True)
        return expected_prices(tariffs, signed=bool(self._scenario.tariff.series))

    def get_planner(self, row: int) -> HomeControls | None:
        """Return the controls of a member's home, or None if the member has no devices."""
        return self._controls.get(row)

    def get_home_state(self, row: int) -> HomeState | None:
        """Return the state of a member's devices, also before it joins and after it leaves."""
        home = self._controls.get(row) or self._all_homes.get(row)
        return None if home is None else home.state

    def list_planners(self, rows: IntArray) -> list[tuple[int, HomeControls]]:
        """Return the position in `rows` and the controls of each of these members with devices."""
        homes = self._controls
        return [(i, homes[row]) for i, row in enumerate(rows.tolist()) if row in homes]

    def movable_runs(self) -> list[tuple[int, Run, Sequence[int]]]:
        """Return (member's row, load, planned Wh) for each non-interruptible load yet to start."""
        runs = [
            (row, run, planned_wh)
            for row, home in self._controls.items()
            for run, planned_wh in home.movable_runs()
        ]
        self._is_influenced[[row for row, _, _ in runs]] = True  # The caller may move them.
        return runs

    def mark_all_influenced(self) -> None:
        """Record that the homes plan by prices that they expect from the market."""
        self._is_influenced[:] = True

    def list_influenced_homes(self) -> list[int]:
        """Return the rows of the homes that may have acted differently without the market."""
        return [
            row
            for row, home in self._all_homes.items()
            if self._is_influenced[row] or home.home.planning is Planning.LOCAL_MARKET
        ]

    def _path_wh(self, first: int, slots: int) -> IntArray:
        """Return the seasonal naive forecast, or the actual net energy under perfect foresight."""
        profiles = self._profiles
        if self._scenario.forecasting is Forecasting.CERTAIN:
            columns = slice(profiles.history + first, profiles.history + first + slots)
            return profiles.pv_wh[:, columns] - profiles.load_wh[:, columns]
        if not has_season(self._scenario, profiles, first):  # Only in sharing and microgrids.
            zone = parse_zone(self._scenario.time_zone)
            return BacktestedForecast(profiles, zone).path(first, slots)
        season_days = [member.agent.season_days for member in self._scenario.members]
        return seasonal_path(profiles, self._per_day, season_days, first, slots)

    def planned_wh(self, first: int, end: int) -> IntArray:
        """Return the members' planned net energy for the current day, before its first slot.

        The shape is (members, slots), for the slots in `range(first, end)`.
        """
        planned_wh = self.expected_wh[:, first:end].copy()
        for row, home in self._homes.items():
            planned_wh[row] = home.plan.net_wh[: end - first]
        return planned_wh

    def orders_wh(self, index: int) -> list[int]:
        """Return the net energy that each member expects at its meter in a slot."""
        expected_wh: list[int] = self.compute_orders_wh(index).tolist()
        return expected_wh

    def compute_orders_wh(self, index: int) -> IntArray:
        """Return `orders_wh` as an array."""
        expected = self.expected_wh[:, index].copy()
        if (fleet := self._get_fleet(index)) is not None:
            expected[self._rows] = fleet.anticipate_wh()
        return expected

    def read_battery(self, row: int) -> tuple[Battery | None, int]:
        """Return a member's battery and its usable energy in Wh, or None and 0."""
        home = self._controls.get(row)
        return (None, 0) if home is None else (home.home.battery, home.stored_uwh // 10**6)

    def deliver(
        self,
        index: int,
        expected_wh: Energies,
        positions: Positions | None = None,
        caps_wh: Mapping[int, int] | None = None,
    ) -> PhysicalFlows:
        """Simulate the physical delivery of a slot.

        A curtailed seller reduces its feed-in by the curtailed energy: its battery absorbs as much
        as it can and the remaining PV output is spilled, except for `exempt_wh`. A curtailed buyer
        still draws its full demand. An unmatched order changes no plan that was priced at the
        grid's tariffs. Without positions, nobody has traded. The rows in `caps_wh` spill the PV
        output that would take their feed-in above their cap.
        """
        column = self._profiles.history + index
        pv_wh, base_load_wh = self._profiles.pv_wh[:, column], self._profiles.load_wh[:, column]
        zeros = np.zeros(len(pv_wh), np.int64)
        ordered_wh, matched_wh, curtailed_wh, firm_wh = (
            zeros if wh is None else np.asarray(wh) for wh in positions or (None,) * 4
        )
        net_wh = np.subtract(pv_wh, base_load_wh, out=self.metered_wh[:, index])
        spilled_wh, load_wh, rows = self.spilled_wh[:, index], base_load_wh, self._rows
        batteries = np.zeros((3, len(pv_wh)), np.int64)
        is_curtailed = np.count_nonzero(curtailed_wh)
        if (fleet := self._get_fleet(index)) is not None:
            undelivered_wh = ordered_wh - matched_wh if self._stores_unsold else zeros
            if is_curtailed:
                undelivered_wh = undelivered_wh + np.where(ordered_wh > 0, 1, -1) * curtailed_wh
                firm_wh = np.sign(firm_wh) * np.maximum(abs(firm_wh) - curtailed_wh, 0)
            if fleet.devices.batteries.exist:
                self._is_influenced |= np.logical_or(undelivered_wh, firm_wh)
            flows = fleet.deliver(net_wh[rows], undelivered_wh[rows], firm_wh[rows])
            self.log.add(index, flows)
            net_wh[rows], spilled_wh[rows] = flows.net_wh, flows.spilled_wh
            batteries[:, rows] = flows.charged_wh, flows.discharged_wh, flows.stored_uwh
            load_wh = pv_wh - net_wh - spilled_wh - batteries[0] + batteries[1]
        if is_curtailed:
            self._is_influenced |= curtailed_wh != 0
            curtailed_wh = curtailed_wh - self.exempt_wh[:, index]
            allowed_wh = np.maximum(0, expected_wh - curtailed_wh)
            over_wh = np.minimum(net_wh - allowed_wh, np.minimum(curtailed_wh, pv_wh))
            over_wh = np.where(ordered_wh > 0, np.maximum(0, over_wh), 0)
            net_wh -= over_wh
            spilled_wh += over_wh
        for row, cap_wh in (caps_wh or {}).items():
            withheld_wh = max(0, min(net_wh[row] - cap_wh, pv_wh[row] - spilled_wh[row]))
            net_wh[row] -= withheld_wh
            spilled_wh[row] += withheld_wh
            self._is_influenced[row] = True
        charged_wh, discharged_wh, left_uwh = batteries.tolist()
        return PhysicalFlows(
            net_wh.tolist(),
            load_wh.tolist(),
            int(pv_wh.sum()),
            charged_wh,
            discharged_wh,
            left_uwh,
            int(spilled_wh.sum()),
        )

    def _get_fleet(self, index: int) -> Fleet | None:
        """Return today's homes, if there are any; their next slot must have this index."""
        if (fleet := self._fleet) is not None:
            is_next = fleet.slots[fleet.number] is self._profiles.slots[index]
            invariant(is_next, "the homes were asked for another slot than their next")
        return fleet

    def forecast_errors(self) -> ForecastErrors:
        """Compare the forecasts with the actual profiles."""
        traded = slice(self._profiles.history, None)
        actual_wh = self._profiles.pv_wh[:, traded] - self._profiles.load_wh[:, traded]
        return forecast_errors(actual_wh, self.expected_wh, self.naive_wh, self._bands)

    def homes(self) -> tuple[HomeResult, ...]:
        """Return the totals of each home's battery, loads and vehicle, sorted by participant."""
        results = [
            self.log.summarize(row, self._controls.get(row, home).state, self.spilled_wh[row])
            for row, home in self._all_homes.items()
        ]
        return tuple(sorted(results, key=lambda result: result.participant_id))
