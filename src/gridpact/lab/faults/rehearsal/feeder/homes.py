"""Five members on a weak feeder: their table, their energy, and the power flow that it causes."""

import importlib
import math
import warnings
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from datetime import date
from functools import cache
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

from gridpact.lab.faults.rehearsal.documents import Terms
from gridpact.lab.faults.rehearsal.invoices import DayReadings
from gridpact.lab.faults.rehearsal.village import FEES_FROM, make_iban


class Home(NamedTuple):
    """A member, which either only consumes or only feeds in."""

    plant_kw: int
    load_w: int
    vat_status: str
    backed: str
    """The validator for which its conduct counts."""


HOMES = {
    "m1": Home(0, 7000, "private", "operator"),
    "m2": Home(0, 7000, "private", "validator-2"),
    "m3": Home(10, 0, "standard", "validator-3"),
    "m4": Home(2, 0, "private", "validator-4"),
    "m5": Home(12, 0, "flat_rate_farmer", "validator-5"),
}
"""As long as all deliver, the smallest plant has the lowest score, and its validator no vote."""
DEFAULTER, CERTIFICATE_SELLER, CERTIFICATE_BUYER = "m5", "m1", "m2"
INSTRUCTIONS = {
    "m1": (
        "annual_kwh=50000",
        "buy_from=['m3', 'm4']",
        "prefer=['m4']",
        "retire_certificates=false",
        "sell_certificates_above=2",
    ),
    "m2": ("annual_kwh=50000", "buy_from=['m5']", "buy_certificates_below=3"),
}
"""Each seller gets one buyer, so that no lot decides between two."""
BAD_DAYS = 2
"""Number of last days on which the defaulter's plant is broken."""
BROKEN_SHARE = 0.1
SUN_PERCENT = dict(enumerate((8, 20, 45, 70, 85, 95, 100, 100, 90, 70, 45, 25, 10), start=6))
"""A plant's output on a clear day, by hour."""
FAULTY_HOUR = 12
POWER_FACTOR = 0.93
Limits = Mapping[tuple[str, int], int]
"""A day's limits in Wh, by member and hour."""

MV_PU = 1.03
LINES_KM = (0.01, 0.01, 0.6, 0.04, 0.04)
"""Lengths of the cables from the station to the first home, and on to each next one.

The consumers are next to the station, so their load does not lower the voltage at the plants.
"""
CABLE = {"r_ohm_per_km": 1.2, "x_ohm_per_km": 0.35, "max_i_ka": 0.11}
TRANSFORMER = {"sn_mva": 0.05, "vn_hv_kv": 20, "vn_lv_kv": 0.4, "vk_percent": 4, "vkr_percent": 2}
BUSES_KV = {"mv": 20, "station": 0.4} | dict.fromkeys(HOMES, 0.4)
_LINES = list(zip(["station", *HOMES], HOMES, LINES_KM, strict=False))


@dataclass(frozen=True, slots=True)
class Neighbourhood:
    """The homes' seeded energy on some trading days."""

    days: Sequence[date]
    seed: int

    def write_table(self, path: Path) -> Path:
        """Write the member table. Each member's bus has the member's id."""
        details = "Name,IBAN,street,town,VAT status,VAT id"
        rows = [f"{details},metering point,direction,plant kW,technology,bus,from"]
        for number, (member, home) in enumerate(HOMES.items(), start=1):
            person = f"Home {number},{make_iban(number)},Weg {number},Linz"
            tax = f"{home.vat_status},{'' if home.vat_status == 'private' else 'ATU13585627'}"
            use = f"generation,{home.plant_kw},pv-rooftop" if home.plant_kw else "consumption,,"
            rows.append(f"{person},{tax},{_name_point(member)},{use},{member},{self.days[0]}")
        return _write_rows(path, rows)

    def build_terms(self) -> Terms:
        """Return the fees and VAT statuses."""
        return Terms(
            self.days[0],
            monthly_fee={FEES_FROM: 1_500_000},
            meter_fee={FEES_FROM: 870_000},
            single_fee={self.days[0]: 4_990_000},
            community_status="standard",
            statuses={member: home.vat_status for member, home in HOMES.items()},
            points=dict.fromkeys(HOMES, 1),
        )

    def measure(self, day: date, limits: Limits) -> DayReadings:
        """Return a day's readings, if the homes obey these limits."""
        rng, readings = Random(f"{self.seed} {day}"), DayReadings()
        for member, home in HOMES.items():
            share = BROKEN_SHARE if member == DEFAULTER and day in self.days[-BAD_DAYS:] else 1
            readings[member] = []
            for hour in range(24):
                peak_w = home.load_w or share * home.plant_kw * 10 * SUN_PERCENT.get(hour, 0)
                wanted_wh = round(peak_w * rng.uniform(0.85, 1))
                energy_wh = min(wanted_wh, limits.get((member, hour), wanted_wh))
                readings[member].append((0, energy_wh) if home.plant_kw else (energy_wh, 0))
        return readings


def drop_reading(readings: DayReadings) -> DayReadings:
    """Return the readings with one wrong value, which makes the defaulter look worse than it is."""
    hours = readings[DEFAULTER].copy()
    hours[FAULTY_HOUR] = 0, 0
    return readings | {DEFAULTER: hours}


def write_file(path: Path, day: date, readings: DayReadings) -> Path:
    """Write the grid operator's file of a day."""
    rows = [";".join(["Zeit", *map(_name_point, HOMES)])]
    for hour in range(24):
        values = (sum(readings[member][hour]) for member in HOMES)
        cells = (f"{wh // 1000},{wh % 1000:03}" for wh in values)
        rows.append(";".join([f"{day:%d.%m.%Y} {hour:02}:00", *cells]))
    return _write_rows(path, rows)


def write_grid(folder: Path) -> None:
    """Write the feeder as a grid model in CSV files."""
    tables: dict[str, list[Iterable[object]]] = {
        "buses": [("bus", "vn_kv"), *BUSES_KV.items()],
        "external_grids": [("external_grid", "bus", "vm_pu"), ("grid", "mv", MV_PU)],
        "lines": [
            ("line", "from_bus", "to_bus", "length_km", *CABLE),
            *((f"to-{end}", start, end, km, *CABLE.values()) for start, end, km in _LINES),
        ],
        "transformers": [
            ("transformer", "hv_bus", "lv_bus", *TRANSFORMER),
            ("transformer", "mv", "station", *TRANSFORMER.values()),
        ],
    }
    folder.mkdir()
    for name, rows in tables.items():
        _write_rows(folder / f"{name}.csv", [",".join(map(str, row)) for row in rows])


class Flow(NamedTuple):
    """The extremes of an hour's power flow."""

    lowest_pu: float
    highest_pu: float
    loading_percent: float

    @property
    def is_violation(self) -> bool:
        """Whether it breaks the default operating limits of `grid-limits.toml`."""
        return self.lowest_pu < 0.9 or self.highest_pu > 1.1 or self.loading_percent > 100


def solve_flows(*cases: Iterable[DayReadings]) -> list[list[Flow]]:
    """Solve each case's hours with pandapower, on a network that no gridpact code has read."""
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # It uses deprecated functions of pandas.
        pandapower: Any = importlib.import_module("pandapower")
        net = _build_net(pandapower)

        @cache  # The cases differ in only a few hours.
        def solve(*readings: tuple[int, int]) -> Flow:
            net.load["p_mw"] = [(import_wh - export_wh) / 1e6 for import_wh, export_wh in readings]
            net.load["q_mvar"] = net.load.p_mw.clip(lower=0) * math.tan(math.acos(POWER_FACTOR))
            pandapower.runpp(net, numba=False)
            voltages = net.res_bus.vm_pu
            loading = max(*net.res_line.loading_percent, *net.res_trafo.loading_percent)
            return Flow(float(voltages.min()), float(voltages.max()), float(loading))

        return [
            [solve(*(day[member][hour] for member in HOMES)) for day in days for hour in range(24)]
            for days in cases
        ]


def _build_net(pandapower: Any) -> Any:
    net = pandapower.create_empty_network()
    buses = {name: pandapower.create_bus(net, kv) for name, kv in BUSES_KV.items()}
    pandapower.create_ext_grid(net, buses["mv"], vm_pu=MV_PU)
    pandapower.create_transformer_from_parameters(
        net, buses["mv"], buses["station"], pfe_kw=0, i0_percent=0, **TRANSFORMER
    )
    for start, end, km in _LINES:
        pandapower.create_line_from_parameters(
            net, buses[start], buses[end], km, c_nf_per_km=0, **CABLE
        )
        pandapower.create_load(net, buses[end], 0)
    return net


def _name_point(member: str) -> str:
    return f"AT{member[1:]:0>31}"


def _write_rows(path: Path, rows: Sequence[str]) -> Path:
    path.write_text("\n".join(rows) + "\n", "utf-8")
    return path
