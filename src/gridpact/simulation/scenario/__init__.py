"""Loading of scenarios, tariffs, profiles and homes from files, reporting all problems at once."""

from gridpact.energy.tables.calendar import parse_zone
from gridpact.simulation.scenario.carbon_policy import import_mg_per_kwh
from gridpact.simulation.scenario.homes import homes_of
from gridpact.simulation.scenario.loader import (
    builtin_scenario,
    check_scenario,
    load_scenario,
    scenario_file,
)
from gridpact.simulation.scenario.profiles import load_profiles
from gridpact.simulation.scenario.tariffs import prices_of, slot_prices

__all__ = [
    "builtin_scenario",
    "check_scenario",
    "homes_of",
    "import_mg_per_kwh",
    "load_profiles",
    "load_scenario",
    "parse_zone",
    "prices_of",
    "scenario_file",
    "slot_prices",
]
