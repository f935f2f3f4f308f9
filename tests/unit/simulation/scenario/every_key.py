"""Scenarios that together use every key, and a recorder of the keys that the loader reads."""

import re
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from gridpact.energy.tables.toml_table import TableReader
from gridpact.simulation.scenario import check_scenario

HEAD = """\
version = 1
name = "all"
seed = 7
currency = "EUR"
time_zone = "Europe/Berlin"
first_day = 2024-06-02
days = 1
slot_length_s = 3600
[tariff]
retail = 0.32
feed_in = 0.08
network_fee = 0.05
[[tariff.window]]
days = "mon-fri"
from = "17:00"
to = "20:00"
retail = 0.38
feed_in_micro_per_kwh = 80_000
"""
BATTERY = """\
capacity_wh = 5_000
charge_w = 2_500
discharge_w = 2_500
charge_permille = 950
discharge_permille = 950
stored_min_wh = 100
stored_max_wh = 4_000
stored_initial_wh = 200
stored_final_wh = 300
self_discharge_ppm_per_hour = 10
wear = 0.01
allow_grid_charging = true"""
OF_ORDERS = f"""
[market]
id = "local"
mechanism = "auction"
tie = "time"
orders_per_slot = 2
settlement = "firm"
fee_payer = "shared"
sealed_deposit = 0.1
[network]
reference = "csv:grid"
region = "here"
curtailment = "last_in_first_out"
vm_min_pu = 0.9
vm_max_pu = 1.1
loading_max_percent = 100
power_factor_permille = 950
routing = "greedy"
[carbon]
import_mg_per_kwh = 400_000
generation_mg_per_kwh = 0
supplier_mg_per_kwh = 300_000
validator_checks = false
[certificates]
scheme = "granular"
submetered = false
official_every = 2
premium = 0.02
premium_every = 4
[allowances]
policy = "personal"
emissions = "contractual"
unit_g = 1_000
per_member_day = 3
cycle_days = 7
allocation = "benchmark"
benchmark_mg_per_kwh = 350_000
fine = 0.1
[accounts]
mode = "credit_limit"
limit = 20
deposit = 50
[agents]
season_days = 1
forecast = "seasonal_naive"
quoting = "shaded"
shade_max_percent = 10
planning = "arbitrage"
peak_premium_micro_per_kwh = 30_000
prefers = "green"
[battery]
{BATTERY}
[[import_limit]]
from = "16:00"
to = "20:00"
[metering]
reporting = "metering_operator"
late_permille = 10
"""
WIDE = """
[profiles]
source = "csv"
file = "wide.csv"
format = "wide"
time_zone = "+01:00"
time_column = ["date", "time"]
dates = "day_first"
unit = "wh"
values = "interval"
label = "start"
delimiter = ";"
decimal = ","
split = "even"
gaps = "substitute"
duplicates = "last"
absurd = "substitute"
highest_w = 30_000
"""
HOMES = f"""
[[participant]]
id = "ada"
load = ["a", "b"]
pv = "c"
technology = "gas"
generation_mg_per_kwh = 550_000
commissioned = 2019-05-01
premium = 0.02
area = "elm street"
prefers = "near"
bus = "house 1"
own_battery = true
export_max_w = 5_000
from = 2024-06-02
to = 2024-06-02
mode = "prepaid"
deposit_micro = 1_000_000
limit_micro = 0
season_days = 1
quoting = "adaptive"
shade_max_percent = 5
planning = "self_consumption"
[participant.battery]
{BATTERY}
[[participant.deferrable]]
name = "dishwasher"
energy_wh = 1_200
power_w = 2_000
interruptible = true
from = "20:00"
to = "06:00"
days = "all"
[[participant.flexible]]
name = "heat-pump"
power_min_w = 200
power_nominal_w = 600
power_max_w = 900
disutility_micro_per_kw2h = 200_000
[[participant.vehicle]]
name = "car"
capacity_wh = 40_000
charge_w = 3_700
charge_permille = 950
discharge_w = 1_000
discharge_permille = 950
from = "18:00"
to = "07:00"
days = "mon-fri"
arrival_wh = 12_000
needed_wh = 20_000
[[participant]]
id = "ben"
import = "d"
export = "e"
bus = "house 1"
"""
LONG = """
[profiles]
source = "csv"
file = ["long.csv"]
format = "long"
meter_column = "meter"
value_column = "energy_wh"
quality_column = "quality"
"""
REGISTERS = """
[profiles]
file = "long.csv"
format = "long"
import_column = "import_wh"
export_column = "export_wh"
"""
SIMPLE_HOME = '[[participant]]\nid = "ada"\nload = "m1"\n'
MICROGRID = """
[market]
mechanism = "microgrid"
end = 1
price_max = 1
forecast_error_permille = 50
forecast_news_permille = 9
"""
SITE = """
[participant.microgrid]
green_permille = 100
shortage = 0.5
turbine_w = 1_000
turbine = 0.1
turbine_micro_per_kw2h = 100
[[participant.microgrid.lower_step]]
green_permille = 50
shortage = 0.2
"""
SHARING = """
[market]
mechanism = "sharing"
key = "priority"
price = 0.12
shares = { ada = 62.5, ben = 30 }
participation_percent = { ada = 100 }
priority = { ada = 1 }
"""
PAIRS = """
[market]
mechanism = "sharing"
key = "pairs"
[market.shares.ben]
ada = 100
"""
BILATERAL = """
[market]
mechanism = "bilateral"
scores = true
voting = "scores"
participation_permille = 300
tolerance_permille = 50
contracts_per_slot = 2
handling_fee = 0.01
split = "pro-rata"
fine = "points"
fine_permille = 10
fine_floor_permille = 0
joint_default = "free"
scored_pair_wh = 50_000
contract_percent = 50
"""
LIMITS = "[participant.limits]\np_max_w = 5_000\n"
REQUESTS = """
[market]
mechanism = "requests"
recent_gates = 2
scarcity_percent = 50
gates = 3
offer_spread_permille = 100
energy_weight_percent = 25
spill = true
"""
IMPORTS = """
[carbon]
imports = "imports.csv"
"""
BY_PROFILE = '\n[profiles]\nfile = "long.csv"\nprofile = "nem12"\n'
SIMBENCH = '\n[profiles]\nsource = "simbench"\n'
POPULATION = "[population]\nhomes = 2\npv_percent = 50\n"
DEVICES = """
[participant.heat_pump]
[[participant.vehicle]]
name = "car"
capacity_wh = 60_000
charge_w = 11_000
discharge_w = 1_000
from = "18:00"
to = "07:00"
needed_wh = 48_000
distance_km = 40
[weather]
column = "t"
file = "wide.csv"
time_zone = "UTC"
"""
SERIES = "".join(
    f'[tariff.{price}_series]\nfile = "prices.csv"\nunit = "EUR/MWh"\nmarkup = 0.2\n'
    'time_zone = "UTC"\nfirst_day = 2025-06-01\n'
    for price in ("retail", "feed_in", "network_fee")
)
OWN_TARIFF = """
[participant.tariff]
retail = 0.3
feed_in = 0.1
window = [{days = "all", from = "17:00", to = "20:00", retail = 0.4, feed_in = 0.2}]
""" + SERIES.partition("[tariff.network_fee")[0].replace("[tariff", "[participant.tariff")
VOTERS = """
[consensus]
engine = "sdbft"
profile = "paper"
validators = 4
score = "xiong23"
[[misconduct]]
members = ["home-1"]
does = "offline"
from = 2024-06-02
to = 2024-06-02
"""
SCENARIOS = {
    "voters": HEAD + SIMBENCH + POPULATION + VOTERS,
    "own tariff": HEAD.replace("version = 1", "version = 2") + LONG + SIMPLE_HOME + OWN_TARIFF,
    "devices": HEAD + LONG + SIMPLE_HOME + DEVICES,
    "constant weather": HEAD + LONG + SIMPLE_HOME + "[weather]\ntemperature_c = 0\n",
    "population": HEAD + SIMBENCH + POPULATION,
    "population from files": HEAD + LONG + POPULATION + 'load = ["m1"]\npv = "m2"\n',
    "orders": HEAD + OF_ORDERS + WIDE + HOMES,
    "long": HEAD + LONG + SIMPLE_HOME,
    "registers": HEAD + REGISTERS + SIMPLE_HOME,
    "profile": HEAD + BY_PROFILE + SIMPLE_HOME,
    "microgrid": HEAD + MICROGRID + LONG + SIMPLE_HOME + SITE,
    "sharing": HEAD + SHARING + LONG + SIMPLE_HOME,
    "bilateral": HEAD + BILATERAL + LONG + SIMPLE_HOME + LIMITS,
    "requests": HEAD + REQUESTS + LONG + SIMPLE_HOME,
    "series": HEAD + SERIES + SIMBENCH,
    "pairs": HEAD + PAIRS + IMPORTS + SIMBENCH,
}
"""Not all of these are valid, because some combine mutually exclusive keys."""
FILES = {
    "wide.csv": "date;time;a;b;c;d;e\n",
    "long.csv": "meter,start,energy_wh,import_wh,export_wh,quality\n",
    "grid/buses.csv": "bus,vn_kv\nhouse 1,0.4\n",
    "grid/external_grids.csv": "external_grid,bus,vm_pu\ng1,house 1,1.02\n",
}
METHODS = ("integer", "real", "boolean", "text", "name", "choice", "day", "table")


@dataclass(frozen=True, slots=True)
class Ask:
    """One key lookup by the loader."""

    path: str
    """Dotted path of the table and key, without indices."""
    kind: str
    """Name of the reader method."""
    allowed: tuple[object, ...]
    """The allowed range or choices."""
    default: object
    """The value that applies without the key; None if the key is required."""


@contextmanager
def _recorded(patch: pytest.MonkeyPatch) -> Iterator[set[Ask]]:
    asked: set[Ask] = set()

    def wrap(kind: str) -> None:
        read = getattr(TableReader, kind)

        def record(self: TableReader, key: str, *given: Any, **named: Any) -> Any:
            path = re.sub(r"\[\d+\]", "", self.where(key))
            allowed: tuple[object, ...] = ()
            if kind in {"integer", "real"}:
                allowed = given[:2]
            elif kind == "choice" and isinstance(given[0], Mapping):
                allowed = tuple(given[0])
            asked.add(Ask(path, kind, allowed, named.get("default")))
            return read(self, key, *given, **named)

        patch.setattr(TableReader, kind, record)

    for kind in (*METHODS, "tables"):
        wrap(kind)
    yield asked


def asks(folder: Path) -> set[Ask]:
    """Return all key lookups that loading the scenarios makes."""
    for name, text in FILES.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")
    with pytest.MonkeyPatch.context() as patch, _recorded(patch) as asked:
        for name, text in SCENARIOS.items():
            path = folder / f"{name}.toml"
            path.write_text(text, encoding="utf-8")
            check_scenario(path)
    return asked
