"""`meter invest`: the earnings and payback time of a battery or of more solar power."""

import calendar
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

import typer

from gridpact.core.errors import InputError, Problem
from gridpact.core.files import read_text
from gridpact.core.toml_text import parse_toml

if TYPE_CHECKING:
    from gridpact.apps.meter.investment import Earnings, Investment
    from gridpact.apps.meter.settings import Meter
    from gridpact.apps.meter.store import MeterStore

_SETTINGS_BYTES_MAX = 100_000
"""A larger file is not tried as a meter's settings."""


def check_options(values: Mapping[str, float | None]) -> None:
    """Raise InputError for options, named as in `RANGES`, that are implausible or missing."""
    from gridpact.apps.meter.investment import RANGES

    problems = [
        Problem(f"--{name}", f"{value:g} is not plausible; enter a number from {low:g} to {high:,}")
        for name, (low, high) in RANGES.items()
        if (value := values.get(name)) is not None and not low <= value <= high
    ]
    if not (values["battery-kwh"] or values["plant-kw"]):
        problems.append(Problem("--battery-kwh, --plant-kw", "give one or both a size above 0"))
    elif values["battery-kw"] and not values["battery-kwh"]:
        problems.append(Problem("--battery-kw", "has no effect without --battery-kwh; add that"))
    if problems:
        raise InputError(problems)


class FileOptions(NamedTuple):
    """The options that apply only to meter files; None for those that were not given."""

    retail: float | None
    feed_in: float | None
    currency: str | None
    time_zone: str | None
    meter: list[str] | None
    set: list[str] | None

    def require_none(self, reason: str) -> None:
        """Raise InputError if any was given, because it would be ignored."""
        given = [name for name, value in self._asdict().items() if value not in (None, [])]
        text = f"applies only to meter files, because {reason}; remove it"
        if given:
            raise InputError([Problem(f"--{name.replace('_', '-')}", text) for name in given])


def is_settings_file(path: Path) -> bool:
    """Return whether a file holds a meter's settings, whatever its name."""
    if path.suffix == ".toml":
        return True
    try:
        return bool(parse_toml(read_text(path, _SETTINGS_BYTES_MAX)))
    except InputError, ValueError:
        return False


def replay_files(investment: Investment, files: Sequence[Path], options: FileOptions) -> Earnings:
    """Estimate the earnings on the last year of a household's meter files.

    Raises:
        InputError: a price is missing, or the files are not usable.
    """
    from gridpact.apps.cli.interpretations import read_with_questions
    from gridpact.apps.cli.meter_files import read_household
    from gridpact.apps.cli.simulation.init import profile_keys
    from gridpact.apps.meter.investment import estimate_earnings
    from gridpact.apps.meter.prices import OwnPrices
    from gridpact.energy.tables.calendar import parse_zone

    if any((path / "community.toml").is_file() for path in files):
        raise InputError([Problem("--member", "is needed for a community's folder; name one")])
    if options.retail is None or options.feed_in is None:
        text = "meter files hold no prices; give both in cents per kWh, such as 32 and 8"
        raise InputError([Problem("--retail, --feed-in", text)])
    time_zone = options.time_zone or "Europe/Berlin"
    try:
        zone = parse_zone(time_zone)
    except ValueError as error:
        raise InputError([Problem("--time-zone", str(error))]) from None
    data, slots = read_with_questions(
        partial(read_household, files, time_zone, options.meter or []),
        profile_keys(options.set or []),
    )
    # Shown so that a wrong unit or direction is noticed.
    for file_format in data.formats:
        typer.echo(str(file_format.description), err=True)
    prices = [OwnPrices(options.retail, options.feed_in).for_slot(0)] * len(slots)
    return estimate_earnings(investment, slots, prices, zone, data.slot_length_s)


def replay_member(investment: Investment, paths: Sequence[Path], name: str) -> tuple[Earnings, str]:
    """Estimate the earnings of a community's member, and return them with the currency.

    Raises:
        InputError: there is no such community or member, or the member has no usable readings.
    """
    if len(paths) > 1 or not paths[0].is_dir():
        text = "needs a community's folder; to choose a meter of a file, use --meter"
        raise InputError([Problem("--member", text)])
    from gridpact.apps.meter.investment import estimate_member_earnings
    from gridpact.community.views.energy_history.member_year import load_member_year

    year = load_member_year(paths[0], name)
    if not year.hours:
        text = (
            "has no settled day of measured hours or quarter-hours; import readings, or give the "
            "member's meter files instead of the folder"
        )
        raise InputError([Problem(name, text)])
    if year.has_grid_limits:
        typer.echo(
            "! This estimate ignores the community's grid limits. If your export is limited, "
            "additional panels can earn less.",
            err=True,
        )
    return estimate_member_earnings(investment, year), year.currency


def replay_last_year(investment: Investment, store: MeterStore, config: Meter) -> Earnings:
    """Estimate the earnings on a meter's last year of slots.

    Raises:
        InputError: there are no slots, or one has no prices.
    """
    from gridpact.apps.meter.investment import YEAR_S, estimate_earnings

    since_s, own = store.last_s() - YEAR_S, config.settings.prices
    slots = [slot.energy for slot in store.since(since_s)]
    if not slots:
        raise InputError([Problem(str(config.keep), "has no complete slot yet; try again later")])
    known = {price.start_s: price for price in store.prices(since_s)}
    if own.retail <= 0 and (count := sum(slot.start_s not in known for slot in slots)):
        text = f"{count:,} slots have no market price; set `retail` and `feed_in`, in cents per kWh"
        raise InputError([Problem("[prices]", text)])
    prices = [known.get(slot.start_s) or own.for_slot(slot.start_s) for slot in slots]
    return estimate_earnings(investment, slots, prices, config.zone, config.limits.length_s)


def describe_earnings(earnings: Earnings, cost: float | None, currency: str) -> Iterator[str]:
    """Yield the lines that the command prints."""
    export = "more" if earnings.export_added_kwh >= 0 else "less"
    days = round(earnings.days)
    yield f"On {days} {'day' if days == 1 else 'days'} of readings, you would have"
    yield f"  imported {earnings.import_saved_kwh:,.0f} kWh less,"
    yield f"  exported {abs(earnings.export_added_kwh):,.0f} kWh {export}, and"
    yield f"  earned {earnings.amount:,.2f} {currency}."
    if earnings.annual_amount is None:
        months = ", ".join(calendar.month_abbr[month] for month in earnings.missing_months)
        yield f"A payback time needs a week of readings from every month. Missing: {months}."
        return
    yield f"That is about {earnings.annual_amount:,.0f} {currency} a year."
    if cost is None:
        yield "Add --cost to see the payback time."
    elif (years := earnings.compute_payback_years(cost)) is None:
        yield "The investment never pays back at these prices."
    else:
        yield f"{cost:,.0f} {currency} pay back in {years:,.1f} years,"
        yield "without interest, ageing, maintenance or price changes."
