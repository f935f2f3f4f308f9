"""Scenarios of the study: neighbourhoods whose households are sampled from measured profiles."""

from dataclasses import dataclass, replace
from datetime import date
from importlib import resources
from random import Random
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.model import (
    AccountMode,
    AccountPolicy,
    AgentPolicy,
    Member,
    Profiles,
    Quoting,
    Scenario,
    Slot,
    SlotPrices,
    Tariff,
    TieRule,
)
from gridpact.core.model.assets import Battery, Planning
from gridpact.core.model.members import HomePattern
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.markets.requests.settings import RequestConfig
from gridpact.simulation.scenario import builtin_scenario, load_profiles

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

HOURS = 24
FIRST_DAY = date(2012, 11, 15)
"""The simulated day. It is a Thursday, because the tariff has its peak only on working days."""
START_S = 1_352_898_000
"""Midnight of `FIRST_DAY` in Sydney, in Unix seconds."""
PEAK_HOURS = range(14, 20)
PLANT_W = 5_000
FEED_IN = 100_000
"""Feed-in price of about 10 cents per kWh. Source: [CESDT23], 4.1."""
OFF_PEAK, SHOULDER, PEAK = 131_000, 213_000, 525_000
RETAIL = [
    PEAK if hour in PEAK_HOURS else SHOULDER if hour in range(7, 22) else OFF_PEAK
    for hour in range(HOURS)
]
"""Hourly retail price, in micro-dollars per kWh.

Ours: our copy of the paper lacks table 2. The hours are those of Ausgrid's time-of-use tariff on
working days; the prices are invented within its range.
"""
BATTERY = Battery(
    capacity_wh=5_000,
    charge_w=5_000,
    discharge_w=5_000,
    charge_permille=950,
    discharge_permille=950,
    stored_initial_wh=0,
    stored_max_wh=5_000,
)
"""A battery of 5 kWh that never charges from the grid.

Source: [CESDT23], 4.1. Ours: power and efficiency.
"""
POSTPAID = AccountPolicy(AccountMode.POSTPAID, limit_micro=0, deposit_micro=0)
AGENT = AgentPolicy(season_days=1, quoting=Quoting.TRUTHFUL, shade_max_percent=0)


@dataclass(frozen=True, slots=True)
class ProfileSet:
    """Daily profiles from which households are sampled, in Wh per hour."""

    name: str
    load_wh: IntArray
    """Load profiles, shape (loads, 24)."""
    pv_wh: IntArray
    """Generation profiles of PV plants with the peak power `PLANT_W`, shape (plants, 24)."""

    def scale_loads(self) -> ProfileSet:
        """Scale the loads so that PV plants on half of the households cover the total consumption.

        Source: [CESDT23], 4.2: generation exceeds consumption if more than 50 % of the households
        generate. Ours: reading this as daily totals, and the scaling, because our copy lacks the
        loads of figure 4. It fits the loads to that result, so no amount that follows from them can
        test one of the paper's.
        """
        factor = self.pv_wh.sum(axis=1).mean() / 2 / self.load_wh.sum(axis=1).mean()
        return replace(self, load_wh=np.rint(self.load_wh * factor).astype(np.int64))


def sydney() -> ProfileSet:
    """Read the bundled profiles of households in New South Wales and PV plants in Sydney."""
    file = resources.files("gridpact").joinpath("data", "nsw_november", "homes.csv")
    days = pl.read_csv(file.read_bytes()).head(HOURS)
    loads, plants = (days.select(f"^{kind}.*$").to_numpy().T for kind in ("load", "pv"))
    return ProfileSet("New South Wales", loads, plants).scale_loads()


def simbench() -> ProfileSet:
    """Return the profiles of the built-in village's 99 customers and 8 plants on its sunny day."""
    village = builtin_scenario()
    profiles = load_profiles(village)
    traded = slice(profiles.history, None)
    per_hour = SECONDS_PER_HOUR // village.slot_length_s

    def hourly(energy_wh: IntArray) -> IntArray:
        summed: IntArray = energy_wh[:, traded].reshape(-1, HOURS, per_hour).sum(axis=2)
        return summed

    owners = [row for row, member in enumerate(village.members) if member.pv_column]
    nominal_w = [village.members[row].pv_nominal_w for row in owners]
    plants = hourly(profiles.pv_wh)[owners] * PLANT_W // np.array(nominal_w)[:, np.newaxis]
    return ProfileSet("SimBench", hourly(profiles.load_wh), plants).scale_loads()


def neighbourhood(
    types: ProfileSet, homes: int, generators: int, seed: int, *, trading: bool = True
) -> Scenario:
    """Sample households, of which the first `generators` have a PV plant and a battery.

    For a given seed, a household gets the same load and PV profile whatever the size of the
    neighbourhood.

    Args:
        trading: if false, the network fee is so high that no trade is possible, and all energy is
            exchanged with the grid.
    """
    rng = Random(seed)
    samples = [
        (rng.randrange(len(types.load_wh)), rng.randrange(len(types.pv_wh))) for _ in range(homes)
    ]
    load_wh = np.array([types.load_wh[load] for load, _ in samples])
    pv_wh = np.array([types.pv_wh[roof] for _, roof in samples])
    pv_wh[generators:] = 0
    fee = 0 if trading else PEAK
    profiles = Profiles(
        slots=tuple(
            Slot(START_S + SECONDS_PER_HOUR * hour, SECONDS_PER_HOUR) for hour in range(HOURS)
        ),
        days=((0, HOURS),),
        history=HOURS,
        load_wh=np.tile(load_wh, 2),
        pv_wh=np.tile(pv_wh, 2),
        sources=(),
        prices=tuple(SlotPrices(retail, FEED_IN, fee) for retail in RETAIL),
    )
    return Scenario(
        name="neighbourhood",
        seed=seed,
        currency="AUD",
        time_zone="Australia/Sydney",
        first_day=FIRST_DAY,
        days=1,
        slot_length_s=SECONDS_PER_HOUR,
        market_id="neighbourhood",
        tie=TieRule.PRO_RATA,
        orders_per_slot=1,
        network=None,
        tariff=Tariff("local", SHOULDER, FEED_IN, fee, ()),
        profiles=profiles,
        members=tuple(_member(number, number < generators) for number in range(homes)),
        mechanism="requests",
        settings=RequestConfig(),
    )


def _member(number: int, generates: bool) -> Member:
    name = f"home-{number + 1:03}"
    return Member(
        participant_id=name,
        bus="",
        load_column=f"load of {name}",
        pv_column=f"plant of {name}" if generates else "",
        load_nominal_w=0,
        pv_nominal_w=0,
        account=POSTPAID,
        agent=AGENT,
        home=HomePattern(planning=Planning.ARBITRAGE, battery=BATTERY) if generates else None,
    )
