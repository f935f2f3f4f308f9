"""Microgrid scenarios that are built in or come from a JSON window file."""

from dataclasses import replace
from datetime import UTC, datetime
from importlib import resources
from pathlib import Path
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import (
    AccountMode,
    AccountPolicy,
    Member,
    MeteringPolicy,
    Profiles,
    Scenario,
    Slot,
    SlotPrices,
    Storage,
    Tariff,
    TieRule,
)
from gridpact.core.units import (
    MICRO_PER_CURRENCY,
    QUANTITY_MAX,
    SECONDS_PER_HOUR,
    UWH_PER_WH,
    ceil_divide,
)
from gridpact.markets.microgrid.demand_steps import lower_steps
from gridpact.markets.microgrid.io.window import MicrogridWindow, load_microgrids
from gridpact.markets.microgrid.settings import (
    BargainSettings,
    Site,
    SiteStep,
    compute_highest_cost,
)
from gridpact.simulation.scenario.loader import builtin_scenario
from gridpact.simulation.scenario.market_settings import ORDERS_PER_SLOT
from gridpact.simulation.scenario.members import DEFAULT_AGENT
from gridpact.simulation.scenario.profiles import load_profiles

if TYPE_CHECKING:
    from gridpact.core.quantize import IntArray

START_S = 1_717_200_000
"""2024-06-01 00:00 UTC, the start assumed for window files, which have no date."""
BUILT_IN = ("aeps22", "rural-quarters", "rural-quarters-v1")
"""Names of the days that `microgrid_scenario` builds without a file."""
QUARTERS = 4
NAMES = ("north", "east", "south", "west")
ACCOUNT = AccountPolicy(AccountMode.PREPAID, limit_micro=0, deposit_micro=200_000 * 10**6)
"""Deposit that covers the hourly liabilities of a megawatt-scale microgrid, at prices up to 1."""
DEPOSIT_FACTOR_MAX = 50
"""Largest multiple of it. That covers any admissible bid, and 512 such deposits fit in 64 bits."""


def microgrid_scenario(source: Path | None, days: int = 1) -> Scenario:
    """Build a scenario with its profiles in memory.

    Args:
        source: the name of a built-in one, a JSON file like that of `aeps22`, or None for `aeps22`.
        days: number of days to simulate. A window file counts as one day, regardless of its length.
    Raises:
        InputError: the file cannot be read, or is invalid; all problems are listed.
    """
    if source is None or str(source) == "aeps22":
        return build_scenario(standin_window(), "aeps22", days)
    if str(source) == "rural-quarters":
        return rural_quarters(days)
    if str(source) == "rural-quarters-v1":
        return rural_quarters(days, "rural-day-v1")
    window = load_microgrids(source)
    digest = sha256(source.read_bytes()).hex()
    return build_scenario(window, source.stem.lower(), days, (f"{source.name} {digest}",))


def standin_window() -> MicrogridWindow:
    """Load four microgrids that stand in for those of [AEPS22], whose data our copy lacks."""
    file = resources.files("gridpact").joinpath("data", "microgrids", "aeps22.json")
    with resources.as_file(file) as path:
        return load_microgrids(path)


def build_scenario(
    window: MicrogridWindow, name: str, days: int = 1, sources: tuple[str, ...] = ()
) -> Scenario:
    """Build the scenario of a window, with its ids in lower case."""
    names = [microgrid_id.lower() for microgrid_id in window.ids]
    if len(set(names)) != len(names):
        message = "some ids differ only in letter case; rename them"
        raise InputError([Problem(f"{name}: microgrids", message)])
    terms = window.terms
    prices = zip(terms.retail_micro_per_kwh, terms.feed_in_micro_per_kwh, strict=True)
    fee = terms.fee_per_side_micro_per_kwh
    slots = [
        Slot(START_S + SECONDS_PER_HOUR * hour, SECONDS_PER_HOUR)
        for hour in range(len(window.bids[0].load_wh))
    ]
    profiles = Profiles(
        slots=tuple(slots),
        days=((0, len(slots)),),
        history=0,
        load_wh=np.array([bid.load_wh for bid in window.bids], dtype=np.int64),
        pv_wh=np.array([bid.renewable_wh for bid in window.bids], dtype=np.int64),
        sources=sources,
        prices=tuple(SlotPrices(retail, feed_in, fee) for retail, feed_in in prices),
    )
    sites = [
        Site(
            storage=bid.storage,
            turbine=bid.turbine,
            shortage_micro_per_kwh=bid.shortage_micro_per_kwh,
            green_wh=tuple(bid.green_demand_wh),
            lower_steps=tuple(
                SiteStep(
                    shortage_micro_per_kwh=step.shortage_micro_per_kwh,
                    green_wh=tuple(step.energy_wh),
                )
                for step in lower_steps(bid)
            ),
        )
        for bid in window.bids
    ]
    # A window file cannot set the price cap or the deposit, so both grow with its prices.
    costs = (compute_highest_cost(site.shortage_micro_per_kwh, site.turbine) for site in sites)
    price_max = min(max(MICRO_PER_CURRENCY, *costs), QUANTITY_MAX)
    tariff = map(abs, [*terms.retail_micro_per_kwh, *terms.feed_in_micro_per_kwh])
    units = ceil_divide(max(price_max, terms.end_micro_per_kwh, *tariff), MICRO_PER_CURRENCY)
    account = replace(ACCOUNT, deposit_micro=min(units, DEPOSIT_FACTOR_MAX) * ACCOUNT.deposit_micro)
    return Scenario(
        name=name,
        seed=1,
        currency="USD",
        time_zone="UTC",
        first_day=datetime.fromtimestamp(START_S, UTC).date(),
        days=days,
        slot_length_s=SECONDS_PER_HOUR,
        market_id="microgrids",
        tie=TieRule.PRO_RATA,
        orders_per_slot=ORDERS_PER_SLOT,
        network=None,
        tariff=Tariff(
            "local", terms.retail_micro_per_kwh[0], terms.feed_in_micro_per_kwh[0], fee, ()
        ),
        profiles=profiles,
        members=_members(names, sites, account),
        mechanism="microgrid",
        settings=BargainSettings(
            end_micro_per_kwh=terms.end_micro_per_kwh, price_max_micro_per_kwh=price_max
        ),
    )


def _members(
    names: list[str], sites: list[Site], account: AccountPolicy = ACCOUNT
) -> tuple[Member, ...]:
    return tuple(
        Member(
            participant_id=name,
            bus="",
            load_column="",
            pv_column="",
            load_nominal_w=0,
            pv_nominal_w=0,
            account=account,
            agent=DEFAULT_AGENT,
            settings=site,
        )
        for name, site in zip(names, sites, strict=True)
    )


def rural_quarters(days: int = 1, village: str = "rural-day") -> Scenario:
    """Group the households of a built-in scenario into four microgrids of similar size.

    Loads and generation come from SimBench. Ours: green demand is half of the load, each storage
    holds two hours of the first day's mean load, and there are no turbines.

    Raises:
        InputError: the profiles have fewer days than requested.
    """
    homes = replace(builtin_scenario(village), days=days)
    profiles = load_profiles(homes)
    per_hour = SECONDS_PER_HOUR // homes.slot_length_s
    load, sun = (_quarters(wh, per_hour) for wh in (profiles.load_wh, profiles.pv_wh))
    first_day = slice(*((profiles.history + index) // per_hour for index in profiles.days[0]))
    return replace(
        homes,
        name="rural-quarters",
        seed=1,
        slot_length_s=SECONDS_PER_HOUR,
        market_id="microgrids",
        network=None,
        carbon=None,
        metering=MeteringPolicy(),
        profiles=Profiles(
            slots=tuple(
                Slot(slot.start_s, SECONDS_PER_HOUR) for slot in profiles.slots[::per_hour]
            ),
            days=tuple((first // per_hour, end // per_hour) for first, end in profiles.days),
            history=profiles.history // per_hour,
            load_wh=load,
            pv_wh=sun,
            sources=profiles.sources,
        ),
        members=_members(list(NAMES), [_site(int(row[first_day].mean())) for row in load]),
        mechanism="microgrid",
    )


def _quarters(energy_wh: IntArray, per_hour: int) -> IntArray:
    """Sum the members' profiles by hour and by microgrid."""
    members, slots = energy_wh.shape
    hourly = energy_wh.reshape(members, slots // per_hour, per_hour).sum(axis=2)
    groups = np.array_split(np.arange(members), QUARTERS)
    summed: IntArray = np.array([hourly[group].sum(axis=0) for group in groups])
    return summed


def _site(mean_wh: int) -> Site:
    capacity = 2 * mean_wh * UWH_PER_WH
    return Site(
        storage=Storage(mean_wh // 2, 950, 950, 0, capacity, capacity // 2, capacity // 2),
        shortage_micro_per_kwh=50_000,
        green_permille=500,
    )
