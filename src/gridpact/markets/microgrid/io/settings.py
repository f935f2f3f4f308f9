"""Reading the scenario keys of microgrids: turbines, green demand and forecast errors."""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.core.errors import Problem
from gridpact.core.model.microgrids import PERIODS_MAX, STEPS_MAX
from gridpact.core.units import PERMILLE, QUANTITY_MAX
from gridpact.markets.microgrid.io.admission import list_bid_problems
from gridpact.markets.microgrid.io.default_prices import resolve_prices
from gridpact.markets.microgrid.rules import LONGEST_DAY_S, PLACES_MAX
from gridpact.markets.microgrid.settings import (
    BargainSettings,
    Site,
    SiteStep,
    compute_highest_cost,
    explain_random_errors,
    meters_of,
    site_of,
    turbine_of,
)
from gridpact.simulation.scenario.market_settings import OF_ORDERS, SettingsReader

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.core.model import Member, Profiles, Scenario
    from gridpact.energy.tables.toml_table import TableReader

SQUARE_MAX = 2**13
"""Largest quadratic cost coefficient of a turbine, in micro-currency per kW^2 and hour.

With this limit, the cost still fits into a bid for slots as short as half a minute.
"""
OF_HOMES = ("planning", "quoting", "shade_max_percent")
OWN_RULES = "microgrids have their own planning and bidding rules"


class MicrogridSettings(SettingsReader):
    """Reader of the microgrid keys in `[market]` and of `[participant.microgrid]`."""

    any_prices = False

    def market(self, market: TableReader, agents: TableReader) -> BargainSettings:
        """Read the bargaining prices and the forecast errors."""
        market.refuse(OF_ORDERS, "microgrids bid costs and limits, not orders")
        agents.refuse(OF_HOMES, OWN_RULES)

        def read(key: str, low: int, high: int) -> int | None:
            return market.integer(key, low, high) if market.has(key) else None

        return BargainSettings(
            end_micro_per_kwh=read("end_micro_per_kwh", 0, QUANTITY_MAX),
            price_max_micro_per_kwh=read("price_max_micro_per_kwh", 1, QUANTITY_MAX),
            forecast_error_permille=read("forecast_error_permille", 0, PERMILLE),
            forecast_news_permille=read("forecast_news_permille", 0, PERMILLE),
        )

    def member(self, row: TableReader, slot_length_s: int) -> Site:
        """Read [participant.microgrid]."""
        row.refuse(OF_HOMES, OWN_RULES)
        table = row.table("microgrid")
        site = Site(
            green_permille=table.integer("green_permille", 0, PERMILLE, default=0),
            shortage_micro_per_kwh=table.integer(
                "shortage_micro_per_kwh", 0, QUANTITY_MAX, default=0
            ),
            turbine=turbine_of(
                table.integer("turbine_w", 0, QUANTITY_MAX, default=0),
                table.integer("turbine_micro_per_kwh", 0, QUANTITY_MAX, default=0),
                table.integer("turbine_micro_per_kw2h", 0, SQUARE_MAX, default=0),
                slot_length_s,
            ),
        )
        steps = _lower_steps(table, site)
        table.finish()
        return replace(site, lower_steps=steps)

    def explain_unused_forecasts(self, scenario: Scenario) -> str:
        """Return why the bids do not rest on past readings, if they do not."""
        reason = explain_random_errors(scenario)
        return reason and f"{reason}, microgrids bid their true day with random errors"

    def problems(self, scenario: Scenario) -> list[Problem]:
        """Report windows that are too large, unsupported assets and prices above the maximum."""
        errors = []
        slots = LONGEST_DAY_S // scenario.slot_length_s
        if slots > PERIODS_MAX:
            shortest = -(-LONGEST_DAY_S // PERIODS_MAX)
            errors.append(
                Problem(
                    "slot_length_s",
                    f"{scenario.slot_length_s} gives {slots} slots on a 25-hour day; microgrids "
                    f"plan at most {PERIODS_MAX}; use {shortest} or more, such as 900",
                )
            )
        if slots * len(scenario.members) > PLACES_MAX:
            errors.append(
                Problem(
                    "slot_length_s",
                    f"{scenario.slot_length_s} gives {slots} slots on a 25-hour day, or "
                    f"{slots * len(scenario.members)} member-slots for {len(scenario.members)} "
                    f"members; one clearing supports at most {PLACES_MAX}; use longer slots or "
                    "fewer members",
                )
            )
        ids = {member.participant_id for member in scenario.members}
        for member in scenario.members:
            errors.extend(_member_problems(member, ids))
        price_max = resolve_prices(scenario).price_max_micro_per_kwh
        for member in scenario.members:
            site = site_of(member)
            highest_price = compute_highest_cost(site.shortage_micro_per_kwh, site.turbine)
            if highest_price > price_max:
                errors.append(
                    Problem(
                        f"participant {member.participant_id}: microgrid",
                        f"its shortage cost or marginal turbine cost is {highest_price} "
                        f"micro-currency per kWh; allowed: up to {price_max}; raise "
                        "market.price_max_micro_per_kwh",
                    )
                )
        return errors

    def check_bids(self, scenario: Scenario, profiles: Profiles) -> list[Problem]:
        """Report microgrids whose bids are too large, or lack headroom in version 1."""
        return list(list_bid_problems(scenario, profiles))


def _lower_steps(table: TableReader, site: Site) -> tuple[SiteStep, ...]:
    """Read [[participant.microgrid.lower_step]]: green demand with lower shortage costs."""
    rows = table.tables("lower_step")
    if len(rows) >= STEPS_MAX:
        message = f"has {len(rows)} steps; allowed: up to {STEPS_MAX - 1}; merge the lowest steps"
        table.problem("lower_step", message)
    before, left = site.shortage_micro_per_kwh, site.green_permille
    steps = []
    for row in rows:
        step = SiteStep(
            green_permille=row.integer("green_permille", 1, PERMILLE),
            shortage_micro_per_kwh=row.integer("shortage_micro_per_kwh", 0, QUANTITY_MAX),
        )
        row.finish()
        if row.is_valid and step.shortage_micro_per_kwh >= before:
            message = (
                f"{step.shortage_micro_per_kwh} is not below the previous step's shortage cost, "
                f"{before}"
            )
            row.problem(
                "shortage_micro_per_kwh", f"{message}; list the steps by decreasing shortage cost"
            )
        if row.is_valid and step.green_permille > left:
            message = f"{step.green_permille} exceeds the remaining green demand, {left}"
            row.problem(
                "green_permille", f"{message}; lower it, or raise the microgrid's green_permille"
            )
        before, left = step.shortage_micro_per_kwh, left - step.green_permille
        steps.append(step)
    return tuple(steps)


def _member_problems(member: Member, ids: set[str]) -> Iterator[Problem]:
    where = f"participant {member.participant_id}"
    home = member.home
    if home is not None and (home.deferrable or home.flexible or home.vehicles or home.heat_pump):
        message = "has controllable loads, vehicles or a heat pump, which microgrids do not plan"
        yield Problem(where, f"{message}; remove them, or choose another market")
    for meter in meters_of(member):
        if meter in ids:
            yield Problem(f"participant {meter}", f"is the name of a meter of {where}; rename it")
