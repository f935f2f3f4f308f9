"""Warnings about valid values that are probably mistakes, mostly of the unit."""

from contextlib import suppress
from datetime import timedelta
from math import inf
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError
from gridpact.core.model import LaterAllocation
from gridpact.core.model.devices import MC_PER_C
from gridpact.core.text.amounts import HIGHEST_PRICES
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.simulation.scenario.carbon_policy import read_imports

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.core.model import Scenario

IMPLAUSIBLE = " is implausible: "
SIZE_MIN = 100
"""Smallest plausible device, in W or Wh. Sizes of household devices in kW or kWh are below it."""
MEAN_OUTDOOR_MAX_C = 30
"""Highest plausible mean temperature of a study of heating. In Fahrenheit, it is light frost."""
FACTOR_AS_PERCENT = 5
"""Factors of a price series from this one up are probably tax rates in percent."""
FACTOR_AS_RATE = 0.3
"""Factors of a retail series below this one are probably tax rates without the leading 1."""
REGIONAL_FEE_SHARE = 1 / 10
"""Share of the highest plausible price that the regional fee stays below: 0.30 EUR."""
AMOUNT_MIN_MICRO = 10_000
"""Smallest plausible deposit or credit limit: a hundredth of the currency."""
SMALL_PRICE_SHARE = 1 / 3
"""Share of the highest plausible price that feed-in and the peak premium stay below: 1 EUR."""
NEGATIVE_PRICE_SHARE = -1 / 10
"""Lowest plausible mean of a price series, as a share of the highest price: -0.30 EUR."""
CARBON_MIN_MG_PER_KWH = 1500
"""Smallest plausible emission factor other than 0. In g/kWh, even that of lignite is below it."""


def list_implausible_values(scenario: Scenario) -> list[str]:
    """Return one warning for each key with an implausible value."""
    reasons: dict[str, str] = {}
    for key, size, unit in _list_sizes(scenario):
        if 0 < size < SIZE_MIN and key not in reasons:  # 0 switches a device off
            reasons[key] = describe_small_size(size, unit)
    if scenario.weather and (series_mc := scenario.weather.series_mc):
        mean_c = sum(series_mc) / len(series_mc) / MC_PER_C
        if mean_c > MEAN_OUTDOOR_MAX_C:
            reasons["weather.column"] = (
                f"the mean is {mean_c:.0f} degrees Celsius; convert the file if it has Fahrenheit"
            )
    reasons.update(_check_prices(scenario))
    reasons.update(_check_carbon(scenario))
    reasons.update(_check_members(scenario))
    reasons.update(_check_areas(scenario))
    reasons.update(_check_allocation(scenario))
    return [f"{key}{IMPLAUSIBLE}{reason}" for key, reason in reasons.items()]


def describe_small_size(size: int, unit: str) -> str:
    """Return the reason and the remedy for a size below `SIZE_MIN`."""
    return f"{size} {unit}; if you mean {size} k{unit}, write {size * 1000}"


def _check_prices(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yield the key of each implausible price, with the reason."""
    currency, highest = scenario.currency, HIGHEST_PRICES.get(scenario.currency, inf)
    for series in scenario.price_series:
        prices = series.prices_micro_per_kwh
        mean = sum(prices) / max(1, len(prices)) / MICRO_PER_CURRENCY
        limit = highest * SMALL_PRICE_SHARE if series.price == "feed_in" else highest
        if not highest * NEGATIVE_PRICE_SHARE <= mean <= limit:
            reason = f"the mean price is {mean:.2f} {currency} per kWh; check factor and markup"
            yield series.key, reason
        elif series.factor >= FACTOR_AS_PERCENT:
            remedy = f"to add {series.factor:g} %, write {1 + series.factor / 100:g}"
            yield f"{series.key}.factor", f"it multiplies prices by {series.factor:g}; {remedy}"
        # A small share of the spot price is plausible for feed-in and fees.
        elif series.price == "retail" and 0 < series.factor < FACTOR_AS_RATE:
            remedy = f"to add {100 * series.factor:g} %, write {1 + series.factor:g}"
            yield f"{series.key}.factor", f"it multiplies prices by {series.factor:g}; {remedy}"
    premiums = (m.home.peak_premium_micro_per_kwh or 0 for m in scenario.members if m.home)
    regional = scenario.grid_charges.regional_micro_per_kwh if scenario.grid_charges else 0
    for key, micro_per_kwh, share in (
        ("agents.peak_premium", max(premiums, default=0), SMALL_PRICE_SHARE),
        ("grid_charges.regional", regional, REGIONAL_FEE_SHARE),
    ):
        if (price := micro_per_kwh / MICRO_PER_CURRENCY) > highest * share:
            remedy = f"if you mean {price:g} cents, write {price / 100:g}"
            yield key, f"{price:g} {currency} per kWh; {remedy}"


def _check_carbon(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yield the key of each emission factor with a doubtful unit, with the reason."""
    if (carbon := scenario.carbon) is None:
        return
    factors = {
        "import_mg_per_kwh": carbon.import_mg_per_kwh,
        "generation_mg_per_kwh": carbon.rules.generation_mg_per_kwh,
    }
    if carbon.rules.supplier_mg_per_kwh != carbon.import_mg_per_kwh:  # Equal is the default.
        factors["supplier_mg_per_kwh"] = carbon.rules.supplier_mg_per_kwh
    if carbon.imports is not None:
        with suppress(InputError):  # The loader reports the problems of the file.
            factors["imports"] = int(read_imports(carbon.imports).mg_per_kwh.max())
    factors = {f"carbon.{key}": factor for key, factor in factors.items()}
    for member in scenario.members:
        key = f"participant[{member.participant_id}].generation_mg_per_kwh"
        factors[key] = member.plant.stated_mg_per_kwh or 0
    for key, factor in factors.items():
        if 0 < factor < CARBON_MIN_MG_PER_KWH:
            remedy = f"if you mean {factor} g/kWh, write {factor * 1000}"
            yield key, f"{factor} mg/kWh; {remedy}"


def _check_members(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yield the key of each tiny amount and of each membership outside the run, with the reason."""
    first, last = scenario.first_day, scenario.first_day + timedelta(days=scenario.days - 1)
    for member in scenario.members:
        account = member.account
        for name, micro in (("deposit", account.deposit_micro), ("limit", account.limit_micro)):
            if 0 < micro < AMOUNT_MIN_MICRO:
                remedy = f"if you mean {micro} {scenario.currency}, write {name} = {micro}"
                yield f"accounts.{name}_micro", f"{micro} millionths, less than a cent; {remedy}"
        key = f"participant[{member.participant_id}]"
        effect = "so the member takes no part; check the date, or simulate more days"
        if member.to_day and member.to_day < first:
            yield f"{key}.to", f"{member.to_day} is before the run starts on {first}, {effect}"
        if member.from_day and member.from_day > last:
            yield f"{key}.from", f"{member.from_day} is after the run ends on {last}, {effect}"


def _check_areas(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yield the key of each area that differs from an earlier one only in case, with the reason."""
    spellings: dict[str, str] = {}
    for member in scenario.members:
        area = member.preference.area
        if area != (first := spellings.setdefault(area.casefold(), area)):
            reason = f'"{area}" and "{first}" count as two areas; if you mean one, spell them alike'
            yield f"participant[{member.participant_id}].area", reason


def _check_allocation(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Warn if allowances follow the previous cycle although the members change."""
    policy, first = scenario.allowances, scenario.first_day
    if not policy or policy.later is LaterAllocation.EQUAL or scenario.days <= policy.cycle_days:
        return
    last = first + timedelta(days=scenario.days - 1)
    if any((m.from_day or first) > first or (m.to_day or last) < last for m in scenario.members):
        reason = (
            "it follows the previous cycle, so members who join get too little, and those who "
            'leave get one more allocation; "equal" follows the days of membership'
        )
        yield "allowances.allocation", reason


def _list_sizes(scenario: Scenario) -> Iterator[tuple[str, int, str]]:
    """Yield the key, value and unit of each power and capacity."""
    for limit in scenario.import_limits:
        yield "import_limit.power_w", limit.power_w, "W"
    # Only a population sets the size of plants; its smallest is at least pv_min_w.
    if plants_w := [member.pv_nominal_w for member in scenario.members if member.pv_nominal_w]:
        yield "population.pv_min_w", min(plants_w), "W"
        yield "population.pv_max_w", max(plants_w), "W"
    for home in filter(None, (member.home for member in scenario.members)):
        if home.battery:
            yield "battery.capacity_wh", home.battery.capacity_wh, "Wh"
            yield "battery.charge_w", home.battery.charge_w, "W"
        if home.heat_pump:
            yield "participant.heat_pump.power_w", home.heat_pump.power_w, "W"
        for vehicle in home.vehicles:
            yield "participant.vehicle.capacity_wh", vehicle.capacity_wh, "Wh"
            yield "participant.vehicle.charge_w", vehicle.charge_w, "W"
