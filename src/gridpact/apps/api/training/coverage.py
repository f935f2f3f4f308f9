"""The scenarios and days that an environment can run exactly."""

from dataclasses import replace
from datetime import date, timedelta
from typing import TYPE_CHECKING, SupportsIndex

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Forecasting, Reporting
from gridpact.core.registry import MARKETS, order_books
from gridpact.energy.tables.calendar import parse_zone, row_of_days

if TYPE_CHECKING:
    from gridpact.core.model import Profiles, Scenario


def list_unsupported(scenario: Scenario) -> list[Problem]:
    """Return the settings that an episode cannot reproduce, each with its reason and remedy."""
    market = MARKETS[scenario.mechanism]
    if not market.match:
        text = (
            f"{scenario.mechanism!r} has no order book; choose one of: {', '.join(order_books())}"
        )
        return [Problem("market.mechanism", text)]
    gates = scenario.gates or market.gates
    checks = {
        "market.gates": (gates > 1, f"a step has one gate, not {gates}; set gates = 1"),
        "market.sealed_deposit_micro": (
            scenario.sealed_deposit_micro > 0,
            "an episode does not hold deposits for sealed orders; remove the key",
        ),
        "certificates": (
            scenario.certificates is not None,
            "premiums are billed by the day, so rewards would miss them; remove the table",
        ),
        "allowances": (
            scenario.allowances is not None,
            "allowances are paid by the day, so rewards would miss them; remove the table",
        ),
        "participant.tariff": (
            bool(scenario.own_tariffs),
            "observations and actions know only the scenario's tariff; remove the participants'",
        ),
        "metering.reporting": (
            scenario.metering.reporting is not Reporting.METER,
            'readings that arrive after the day leave a step without a result; choose "meter"',
        ),
        "scenario": (
            scenario.rule is not None or bool(scenario.strategies),
            "an episode cannot call the functions of an earlier run; pass the scenario itself",
        ),
        "agents.forecast": (
            scenario.forecasting is Forecasting.CERTAIN,
            "a certain forecast would show the future's true values; choose another",
        ),
    }
    return [Problem(key, text) for key, (fails, text) in checks.items() if fails]


def number_day(scenario: Scenario, day: object, where: str) -> int:
    """Return the number of a day, given as a date or as a number from 0.

    Raises:
        InputError: the scenario has no such day.
    """
    number = day.toordinal() - scenario.first_day.toordinal() if isinstance(day, date) else day
    if isinstance(number, SupportsIndex) and 0 <= int(number) < scenario.days:
        return int(number)
    last = scenario.first_day + timedelta(days=scenario.days - 1)
    allowed = (
        f"a number from 0 to {scenario.days - 1} or a date from {scenario.first_day} to {last}"
    )
    raise InputError([Problem(where, f"{day!r} is not a day of the scenario; give {allowed}")])


def select_days(
    scenario: Scenario, profiles: Profiles, first: int, days: int
) -> tuple[Scenario, Profiles]:
    """Return a scenario of consecutive days with its profiles; earlier days become history."""
    bounds = profiles.days[first : first + days]
    start, end = bounds[0][0], bounds[-1][1]
    first_day, zone = scenario.first_day + timedelta(days=first), parse_zone(scenario.time_zone)
    columns = slice(profiles.history + end)
    plant_wh = profiles.stated_plant_wh
    selected = replace(
        profiles,
        slots=profiles.slots[start:end],
        days=tuple((day_start - start, day_end - start) for day_start, day_end in bounds),
        history=profiles.history + start,
        load_wh=profiles.load_wh[:, columns],
        pv_wh=profiles.pv_wh[:, columns],
        stated_quality=profiles.quality[:, columns],
        stated_plant_wh=None if plant_wh is None else plant_wh[:, columns],
        stated_row=row_of_days(first_day, days, zone, scenario.slot_length_s),
        prices=profiles.prices[start:end],
    )
    return replace(scenario, first_day=first_day, days=days, profiles=selected), selected
