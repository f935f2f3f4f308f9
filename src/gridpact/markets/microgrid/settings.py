"""Scenario settings of microgrids: turbines, storage, green demand and forecast errors.

As in bids, plant limits are energies per slot of the scenario's length.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.model import Storage, Turbine
from gridpact.core.units import (
    PERMILLE,
    PICO_PER_NANO,
    QUANTITY_MAX,
    SECONDS_PER_HOUR,
    UWH_PER_WH,
    ceil_divide,
)

if TYPE_CHECKING:
    from collections.abc import Iterable

    from gridpact.core.model import Member, Scenario
    from gridpact.core.model.assets import Battery

NO_TURBINE = Turbine(0, 0, 0)
NO_STORAGE = Storage(0, PERMILLE, PERMILLE, 0, 0, 0, 0)
PLANT_SUFFIX = ".plant"
PRICE_FACTOR = 3
"""Default penalty and price cap, as a multiple of the highest price or cost.

A stored kWh can save the retail price plus a shortage cost, and charging it again has losses.
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class SiteStep:
    """A part of a microgrid's green demand that is worth less than the parts before it."""

    shortage_micro_per_kwh: int
    green_permille: int = 0
    green_wh: tuple[int, ...] = ()
    """Energy of the step in each slot; it is part of `Site.green_wh`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """`Member.settings` of one microgrid."""

    turbine: Turbine = NO_TURBINE
    storage: Storage | None = None
    """Storage; None uses the member's battery, if it has one."""
    shortage_micro_per_kwh: int = 0
    """Shortage cost of each kWh of unmet green demand."""
    green_permille: int = 0
    """Share of the load that should be green."""
    green_wh: tuple[int, ...] = ()
    """Green demand of each slot of the run, if a file lists it."""
    lower_steps: tuple[SiteStep, ...] = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class BargainSettings:
    """`Scenario.settings` of the microgrid market."""

    end_micro_per_kwh: int | None = None
    """Penalty for stored energy that is missing at the end of a day, if set."""
    price_max_micro_per_kwh: int | None = None
    """Highest shortage or turbine cost that a bid may state, if set; deposits depend on it."""
    forecast_error_permille: int | None = None
    """Standard deviation of the last generation forecast's error, if set; half of it for loads."""
    forecast_news_permille: int | None = None
    """Standard deviation of the error that each further slot of lead time adds, if set."""


def bargaining_of(scenario: Scenario) -> BargainSettings:
    """Return the settings of all microgrids; defaults for a scenario of another market."""
    return (
        scenario.settings if isinstance(scenario.settings, BargainSettings) else BargainSettings()
    )


def explain_random_errors(scenario: Scenario) -> str:
    """Return why bids are the true day with random errors; empty if they rest on past readings."""
    settings = bargaining_of(scenario)
    if scenario.version == 1:
        return "in version 1"
    if (settings.forecast_error_permille, settings.forecast_news_permille) != (None, None):
        return "with forecast_error_permille or forecast_news_permille"
    if SECONDS_PER_HOUR % scenario.slot_length_s:
        return "in slots that do not divide an hour"  # No real community has such slots.
    return ""


def site_of(member: Member) -> Site:
    """Return a member's plants and green demand; an empty site in another market."""
    return member.settings if isinstance(member.settings, Site) else Site()


def compute_highest_cost(shortage_micro_per_kwh: int, turbine: Turbine) -> int:
    """Return the higher of a shortage cost and a turbine's marginal cost at full power."""
    slope = ceil_divide(2 * turbine.quadratic_pico_per_wh2 * turbine.energy_max_wh, PICO_PER_NANO)
    return max(shortage_micro_per_kwh, turbine.linear_micro_per_kwh + slope)


def derive_default_price(prices_micro_per_kwh: Iterable[int]) -> int:
    """Return the default penalty and price cap of a market with these prices and costs."""
    highest = max(map(abs, prices_micro_per_kwh), default=0)
    return min(max(1, PRICE_FACTOR * highest), QUANTITY_MAX)


def meters_of(member: Member) -> tuple[str, str]:
    """Return the ids of a microgrid's generation meter and consumption meter."""
    return member.participant_id + PLANT_SUFFIX, member.meter_id


def turbine_of(
    power_w: int, micro_per_kwh: int, micro_per_kw2h: int, slot_length_s: int
) -> Turbine:
    """Return a turbine whose hourly cost at power p is a p^2 + b p.

    Args:
        power_w: maximum power.
        micro_per_kwh: b.
        micro_per_kw2h: a.
        slot_length_s: the scenario's slot length.
    """
    return Turbine(
        quadratic_pico_per_wh2=micro_per_kw2h * SECONDS_PER_HOUR // slot_length_s,
        linear_micro_per_kwh=micro_per_kwh,
        energy_max_wh=power_w * slot_length_s // SECONDS_PER_HOUR,
    )


def storage_of(member: Member, slot_length_s: int) -> Storage:
    """Return a member's storage, which by default is its battery."""
    site = site_of(member)
    if site.storage is not None:
        return site.storage
    battery = member.home.battery if member.home is not None else None
    return NO_STORAGE if battery is None else convert_battery(battery, slot_length_s)


def convert_battery(battery: Battery, slot_length_s: int) -> Storage:
    """Convert a battery to a `Storage`, whose content is the energy left after discharge losses.

    The smaller of the battery's two power limits applies in both directions.
    """
    power_w = min(battery.charge_w, battery.discharge_w)
    return Storage(
        energy_max_wh=power_w * slot_length_s // SECONDS_PER_HOUR,
        charge_permille=battery.charge_permille,
        discharge_permille=battery.discharge_permille,
        content_min_uwh=_output_uwh(battery, battery.stored_min_wh),
        content_max_uwh=_output_uwh(battery, battery.stored_max_wh),
        content_start_uwh=_output_uwh(battery, battery.start_wh),
        content_end_uwh=_output_uwh(battery, battery.stored_final_wh),
    )


def leave_headroom(storage: Storage) -> Storage:
    """Lower the target of a storage that must end full by the Wh that the ledger requires.

    A plan makes up a missed target in whole Wh, and these must fit below the capacity.
    """
    end_max_uwh = max(storage.content_min_uwh, storage.content_max_uwh - (UWH_PER_WH - 1))
    return msgspec.structs.replace(
        storage, content_end_uwh=min(storage.content_end_uwh, end_max_uwh)
    )


def _output_uwh(battery: Battery, stored_wh: int) -> int:
    return stored_wh * battery.discharge_permille * UWH_PER_WH // PERMILLE


def in_slot(
    turbine: Turbine, storage: Storage, length_s: int, usual_s: int
) -> tuple[Turbine, Storage]:
    """Rescale a turbine's and a storage's per-slot values from `usual_s` to `length_s` seconds."""
    if length_s == usual_s:
        return turbine, storage
    return (
        msgspec.structs.replace(
            turbine,
            quadratic_pico_per_wh2=turbine.quadratic_pico_per_wh2 * usual_s // length_s,
            energy_max_wh=turbine.energy_max_wh * length_s // usual_s,
        ),
        msgspec.structs.replace(storage, energy_max_wh=storage.energy_max_wh * length_s // usual_s),
    )
