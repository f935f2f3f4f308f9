"""The tables of a scenario file that give a tariff price as a time series."""

from dataclasses import replace
from datetime import timedelta
from fractions import Fraction
from typing import TYPE_CHECKING

from gridpact.core.errors import InputError, shown
from gridpact.core.model.named_frame import NamedFrame
from gridpact.core.model.price_series import PriceSeries
from gridpact.core.quantize import divide_half_even
from gridpact.core.text.amounts import HIGHEST_PRICES
from gridpact.core.units import MICRO_PER_CURRENCY, QUANTITY_MAX
from gridpact.energy.prices.units import CENT, PriceUnit, parse_unit
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE, parse_zone, slots_of_days
from gridpact.simulation.scenario.own_tariffs import price_own_tariffs
from gridpact.simulation.scenario.profile_table import read_zone
from gridpact.simulation.scenario.series_prices import describe_closed_slots
from gridpact.simulation.scenario.tariffs import price_slots

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.core.errors import Problem
    from gridpact.core.model import Scenario, Slot, SlotPrices, Tariff
    from gridpact.energy.tables.toml_table import TableReader

PRICES = ("retail", "feed_in", "network_fee")
FACTOR_MAX = 1000.0
SEQUENCE_MAX = 9
LOWEST_PEAK_MICRO_PER_KWH = 1000
"""A series whose prices all stay below 0.001 per kWh was read in the wrong unit."""


def add_series(
    tariff: Tariff,
    owner: TableReader,
    folder: Path,
    first_day: date,
    currency: str,
    prices: Sequence[str] = PRICES,
) -> Tariff:
    """Read the series of a scenario's or participant's tariff, recording problems in `owner`."""
    if owner.faulty("tariff"):
        return tariff
    table = owner.table("tariff")
    series = (
        _read_table(table, price, folder, currency, first_day)
        for price in prices
        if table.has(f"{price}_series")
    )
    return replace(tariff, series=tuple(filter(None, series)))


def check_series(scenario: Scenario) -> Sequence[Problem]:
    """Return the problems if the series do not give the market a price for every slot."""
    try:
        slots, _ = _price_run(scenario)
        if slots:
            price_own_tariffs(scenario, slots)
    except InputError as error:
        return error.problems
    return ()


def list_series_warnings(scenario: Scenario) -> list[str]:
    """Return the remarks about the price and weather series of a valid scenario."""
    remarks = scenario.weather.notes.list_remarks("weather") if scenario.weather else []
    for series in scenario.price_series:
        remarks += [*series.remarks, *series.notes.list_remarks(series.key)]
        day = scenario.first_day + timedelta(days=series.shift_days)
        if series.shift_days % 7:
            remarks.append(
                f"{series.key} moves prices to other weekdays: {scenario.first_day:%A %Y-%m-%d} "
                f"uses those of {day:%A %Y-%m-%d}"
            )
    if closed := describe_closed_slots(scenario, *_price_run(scenario)):
        remarks.append(f"Members cannot trade while {closed}")
    return remarks


def has_negative_retail(scenario: Scenario) -> bool:
    """Return whether a series makes the retail price negative in a traded slot."""
    return any(price.retail_micro_per_kwh < 0 for price in _price_run(scenario)[1])


def _price_run(scenario: Scenario) -> tuple[list[Slot], list[SlotPrices]]:
    """Return the traded slots and their prices, or nothing if no tariff has a series."""
    if not scenario.price_series:
        return [], []
    zone = parse_zone(scenario.time_zone)
    days = slots_of_days(scenario.first_day, scenario.days, zone, scenario.slot_length_s)
    slots = [slot for day in days for slot in day]
    return slots, price_slots(scenario, slots)


def _read_table(
    tariff: TableReader, price: str, folder: Path, currency: str, first_day: date
) -> PriceSeries | None:
    # Imported here, because these modules load polars.
    from gridpact.energy.prices.reader import PriceFormat, read_prices
    from gridpact.energy.tables.fixed_point import ONE

    table = tariff.table(f"{price}_series")
    if tariff.faulty(f"{price}_series"):
        return None
    paths: Sequence[Path | NamedFrame]
    if table.has("file") and isinstance(frame := table.get_raw("file"), NamedFrame):
        paths = [frame]
    else:
        files = table.text("file", "a path, or a list of paths", joined="\n")
        paths = [folder / name for name in files.split("\n")]
    form = PriceFormat(
        currency=currency,
        unit=_read_unit(table, currency) if table.has("unit") else None,
        column=table.text("column", "the name of a column", default=""),
        time_zone=read_zone(table, default="") if table.has("time_zone") else "",
        sequence=table.integer("sequence", 1, SEQUENCE_MAX, default=0),
    )
    factor = Fraction(str(table.real("factor", 0, FACTOR_MAX, default=1.0)))
    markup_micro_per_kwh = _read_markup(table, currency, is_required=price == "retail")
    day = table.day("first_day", FIRST_DATE, LAST_DATE) if table.has("first_day") else first_day
    # `has` alone would list the key among the allowed ones.
    if "vat" in table.unknown() and table.has("vat"):
        remedy = "for 19 % VAT, write factor = 1.19 and include VAT in markup"
        table.problem("vat", f"is not a known key; {remedy}")
    table.finish()
    has_valid_keys = table.is_valid
    if not has_valid_keys:
        return None
    try:
        (rows, unit, notes), sources = read_prices(paths, form)
    except InputError as error:
        for problem in error.problems:
            table.problem("file", str(problem))
        return None
    starts_s, ends_s, values, _, _ = zip(*rows, strict=True)
    scale = unit.micro_per_kwh
    _check_magnitude(table, [abs(value) * scale // ONE for value in values], unit, currency)
    numerator, denominator = scale * factor.numerator, ONE * factor.denominator
    prices = (divide_half_even(v * numerator, denominator) + markup_micro_per_kwh for v in values)
    key = tariff.where(price)
    warn = f"{key} has no effect, also in windows: {key}_series replaces it"
    remarks = (warn,) if _has_constant(tariff, price) else ()
    shift_days = (day - first_day).days
    series = PriceSeries(
        price, starts_s, ends_s, (*prices,), shift_days, (*sources,), remarks, float(factor), notes
    )
    return replace(series, table=key.removesuffix(f".{price}")) if table.is_valid else None


def _has_constant(tariff: TableReader, price: str) -> bool:
    windows = tariff.tables("window") if isinstance(tariff.get_raw("window"), list) else []
    return any(table.has(f"{price}_micro_per_kwh") for table in (tariff, *windows))


def _read_unit(table: TableReader, currency: str) -> PriceUnit:
    allowed = f'"{currency}/MWh", "{currency}/kWh" or "{CENT}/kWh"'
    text = table.text("unit", allowed)
    unit = parse_unit(text)
    if unit is None and text:
        table.problem("unit", f"{shown(text)} is not a unit of prices; allowed: {allowed}")
    elif unit is not None and unit.money not in {currency, CENT}:
        table.problem(
            "unit",
            f"{shown(text)} is not in the scenario's currency, and gridpact converts none; "
            f"allowed: {allowed}; change currency, or convert the file",
        )
    return unit or PriceUnit(currency, "kWh")


def _read_markup(table: TableReader, currency: str, *, is_required: bool) -> int:
    key = "markup_micro_per_kwh"
    if is_required and not table.has(key):
        table.problem(
            "markup",
            "is missing; a spot price lacks network charges, levies and taxes; add them per kWh, "
            "such as markup = 0.20, or write markup = 0 if the file has final prices",
        )
    markup = table.integer(key, -QUANTITY_MAX, QUANTITY_MAX, default=0)
    per_kwh = markup / MICRO_PER_CURRENCY
    if abs(per_kwh) > HIGHEST_PRICES.get(currency, QUANTITY_MAX) and not table.faulty(key):
        table.problem(
            "markup",
            f"is {per_kwh:g} {currency} per kWh; give it in {currency} per kWh whatever the "
            f"file's unit is: {per_kwh:g} cents are {per_kwh / 100:g}",
        )
    return markup


def _check_magnitude(
    table: TableReader, sizes_micro_per_kwh: Sequence[int], unit: PriceUnit, currency: str
) -> None:
    """Reject prices that are implausible in the stated unit; single spikes are real."""
    ordered = sorted(sizes_micro_per_kwh)
    typical, peak = ordered[len(ordered) // 2], ordered[-1]
    if typical > HIGHEST_PRICES.get(currency, QUANTITY_MAX) * MICRO_PER_CURRENCY:
        fact = f"the median price is {typical / MICRO_PER_CURRENCY:g}"
    elif 0 < peak < LOWEST_PEAK_MICRO_PER_KWH:
        fact = f"no price exceeds {peak / MICRO_PER_CURRENCY:f}"
    else:
        return
    table.problem("unit", f'in "{unit}", {fact} {currency} per kWh; state the unit of the file')
