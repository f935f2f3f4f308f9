"""A scenario's days as planning windows, each cleared again before every slot."""

from dataclasses import dataclass
from functools import cached_property
from typing import TYPE_CHECKING

import msgspec
import numpy as np

from gridpact.core.model import MicrogridBid, MicrogridTerms
from gridpact.core.units import PERMILLE
from gridpact.markets.microgrid.agents.battery_plan import plan_battery_mode
from gridpact.markets.microgrid.agents.bids import (
    build_bid,
    compute_spent_uwh,
    limit_battery_wh,
    reserve_for_next_day,
)
from gridpact.markets.microgrid.agents.own_costs import apply_own_prices
from gridpact.markets.microgrid.io.default_prices import BargainPrices, resolve_prices
from gridpact.markets.microgrid.network_fee import halve_fee
from gridpact.markets.microgrid.settings import (
    BargainSettings,
    bargaining_of,
    explain_random_errors,
    in_slot,
    leave_headroom,
    site_of,
    storage_of,
)
from gridpact.markets.microgrid.settlement import NO_AGREEMENT, MicrogridReading
from gridpact.markets.microgrid.simulated.forecasts import SiteForecasts, forecast_sites
from gridpact.markets.microgrid.simulated.sites import (
    PERFECT,
    STAND_IN,
    ForecastError,
    MicrogridSites,
)
from gridpact.operations.agents.controller import compute_setpoints_wh
from gridpact.simulation.scenario import load_profiles, prices_of
from gridpact.simulation.scenario.homes import list_member_days, precharge_batteries
from gridpact.simulation.scenario.own_tariffs import MemberPrices, price_members

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Agreement, Profiles, Scenario, SlotPrices, Storage
    from gridpact.core.quantize import IntArray


@dataclass(frozen=True)
class Data:
    """The scenario, load and generation profiles, and tariffs of a simulated run."""

    scenario: Scenario
    profiles: Profiles
    prices: Sequence[SlotPrices]
    """Tariff of every slot."""

    @cached_property
    def own_prices(self) -> MemberPrices | None:
        """The members' supplier prices; None if all have the scenario's tariff."""
        return price_members(self.scenario, self.profiles)

    @cached_property
    def bargain_prices(self) -> BargainPrices:
        """The market's penalty and price cap."""
        return resolve_prices(self.scenario)

    @cached_property
    def storages(self) -> list[Storage]:
        """Each microgrid's storage as its bids state it."""
        scenario = self.scenario
        storages = [storage_of(member, scenario.slot_length_s) for member in scenario.members]
        return list(map(leave_headroom, storages)) if scenario.version > 1 else storages

    @cached_property
    def battery_rows(self) -> list[int]:
        """The microgrids with a home's battery, which from version 2 on is bid like a real one."""
        return [
            row
            for row, member in enumerate(self.scenario.members)
            if self.scenario.version > 1 and site_of(member).storage is None and member.home
        ]

    @cached_property
    def forecasts(self) -> SiteForecasts | None:
        """The forecasts from past readings; None if bids are the true day with random errors."""
        if explain_random_errors(self.scenario):
            return None
        return forecast_sites(self.scenario, self.profiles)

    def get_prices(self, row: int, index: int) -> SlotPrices:
        """Return the prices of a member's supplier in a slot."""
        own = self.own_prices
        return self.prices[index] if own is None else own.get_prices(row, index)

    def terms(self, first: int, end: int) -> MicrogridTerms:
        """Return the prices of a window of slots."""
        window = self.prices[first:end]
        fee = window[0].network_fee_micro_per_kwh
        return MicrogridTerms(
            retail_micro_per_kwh=[price.retail_micro_per_kwh for price in window],
            feed_in_micro_per_kwh=[price.feed_in_micro_per_kwh for price in window],
            fee_per_side_micro_per_kwh=halve_fee(fee) if self.scenario.version > 1 else fee,
            end_micro_per_kwh=self.bargain_prices.end_micro_per_kwh,
        )

    def truth(self, first: int, end: int) -> list[MicrogridBid]:
        """Return the bids of a window with perfect foresight."""
        columns = slice(self.profiles.history + first, self.profiles.history + end)
        return self.build_bids(
            first, self.profiles.load_wh[:, columns], self.profiles.pv_wh[:, columns]
        )

    def build_bids(
        self, first: int, load_wh: IntArray, renewable_wh: IntArray
    ) -> list[MicrogridBid]:
        """Return the bids of a window from slot `first`; energies are by microgrid and slot."""
        return [
            build_bid(
                site_of(member),
                self.storages[row],
                load_wh[row].tolist(),
                renewable_wh[row].tolist(),
                first,
            )
            for row, member in enumerate(self.scenario.members)
        ]


class Day:
    """The microgrids of one day, with their forecasts and their actual storage contents.

    Args:
        data: input data of the run.
        number: index of the day in the run, from 0.
        content_uwh: initial content of each storage; None for the scenario's values.
    """

    def __init__(self, data: Data, number: int, content_uwh: Sequence[int] | None) -> None:
        self._data = data
        self.first, self.end = data.profiles.days[number]
        self.truth = data.truth(self.first, self.end)
        self.is_member = [
            number in list_member_days(data.scenario, member) for member in data.scenario.members
        ]
        """Whether each microgrid takes part today. The others neither bid nor run their plants."""
        if data.forecasts is None:
            expected, error = self.truth, _read_error(bargaining_of(data.scenario))
        else:
            today_wh = data.forecasts.energies_wh[:, :, self.first : self.end]
            expected, error = data.build_bids(self.first, *today_wh), PERFECT
        self.sites = MicrogridSites(expected, error, data.scenario.seed, day=number)
        if content_uwh is not None:
            self.sites.content_uwh = list(content_uwh)
        self._spent_uwh = dict.fromkeys(data.battery_rows, 0)

    def bids(self, index: int) -> list[MicrogridBid]:
        """Return the bids for the rest of the day; only the first slot will be executed."""
        bids = self.sites.bids(index - self.first)
        length_s = self._data.profiles.slots[index].length_s
        usual_s = self._data.scenario.slot_length_s
        plants = [in_slot(bid.turbine, bid.storage, length_s, usual_s) for bid in bids]
        bids = [
            msgspec.structs.replace(bid, turbine=turbine, storage=storage)
            for bid, (turbine, storage) in zip(bids, plants, strict=True)
        ]
        for row, spent_uwh in self._spent_uwh.items():
            today = self.sites.truth[row]  # Its forecast stands in for that of the next day.
            bids[row] = reserve_for_next_day(
                bids[row], today.load_wh, today.renewable_wh, spent_uwh
            )
        return bids

    def operate_batteries(self, index: int, agreements: Sequence[Agreement]) -> list[Agreement]:
        """Run homes' batteries in their modes, and return the agreements with that energy."""
        operated = list(agreements)
        bids = self.bids(index) if self._data.battery_rows else []
        window = self._data.prices[index : self.end]
        gross = self.read_meters(index)
        for row in self._data.battery_rows:
            agreed = agreements[row]
            wanted_wh = gross[row].generated_wh + agreed.turbine_wh - gross[row].consumed_wh
            if agreed is not NO_AGREEMENT:
                self._spent_uwh[row] += compute_spent_uwh(bids[row], agreed)
                plan = plan_battery_mode(bids[row], agreed, window)
                wanted_wh = compute_setpoints_wh(*map(np.array, (*plan, wanted_wh))).item()
            battery_wh = limit_battery_wh(bids[row].storage, wanted_wh)
            operated[row] = msgspec.structs.replace(
                agreed, charge_wh=max(battery_wh, 0), discharge_wh=max(-battery_wh, 0)
            )
        return operated

    def price_bids(self, index: int, bids: Sequence[MicrogridBid]) -> list[MicrogridBid]:
        """Return the bids for the rest of the day with the prices of members' own suppliers."""
        data, priced = self._data, list(bids)
        price_max = data.bargain_prices.price_max_micro_per_kwh
        for row in data.own_prices.rows if data.own_prices else ():
            own = [data.get_prices(row, later) for later in range(index, self.end)]
            priced[row] = apply_own_prices(bids[row], data.prices[index : self.end], own, price_max)
        return priced

    def read_meters(self, index: int) -> list[MicrogridReading]:
        """Return each microgrid's gross generation and load in a slot."""
        period = index - self.first
        return [
            MicrogridReading(bid.renewable_wh[period], bid.load_wh[period], "")
            for bid in self.truth
        ]


def _read_error(settings: BargainSettings) -> ForecastError:
    first, growth = settings.forecast_error_permille, settings.forecast_news_permille
    return ForecastError(
        STAND_IN.first if first is None else first / PERMILLE,
        STAND_IN.growth if growth is None else growth / PERMILLE,
    )


def first_window(scenario: Scenario) -> tuple[MicrogridTerms, list[MicrogridBid]]:
    """Return the terms and the perfect-foresight bids of a scenario's first day.

    Raises:
        InputError: its data are wrong.
    """
    profiles = load_profiles(scenario)
    data = Data(precharge_batteries(scenario, profiles), profiles, prices_of(scenario, profiles))
    first, end = profiles.days[0]
    return data.terms(first, end), data.truth(first, end)
