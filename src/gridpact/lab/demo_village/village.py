"""The households of Sonnfeld: SimBench's rural grid with invented names and addresses."""

from collections import Counter, defaultdict
from dataclasses import dataclass
from datetime import date, timedelta
from functools import cache
from itertools import product
from random import Random
from typing import TYPE_CHECKING
from zoneinfo import ZoneInfo

import numpy as np
from stdnum import iban

from gridpact.core.units import SECONDS_PER_DAY
from gridpact.simulation.scenario import simbench

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from gridpact.community.member_types import Person
    from gridpact.core.quantize import IntArray

TOWN, POST_CODE = "Sonnfeld", "19399"
ZONE = ZoneInfo("Europe/Berlin")
FIRST_DAY = date(2026, 4, 1)
"""The day from which the village has shared its energy."""
FIRST_TRADING_DAY = date(2026, 6, 29)
"""The day that is traded while the village is founded, so that its members have scores."""
FORECAST_DAYS = [FIRST_TRADING_DAY - timedelta(days=age) for age in (4, 3, 2, 1)]
"""Days from which agents forecast the first day. With that one, batteries have enough to plan."""
TRADING_DAY = date(2026, 6, 30)
"""The day on which the demo begins. It ends a month, so a guest's trades are soon invoiced."""
WITNESS = "town"
"""The validator that confirms the readings, if the village has validators."""
SEED = 2026

_INTERVALS_PER_DAY = SECONDS_PER_DAY // simbench.INTERVAL_S
_PROFILE_SHIFT_S = 522 * 7 * SECONDS_PER_DAY
"""Shift from SimBench's year 2016 to 2026, which keeps weekdays and the clock changes."""
_SUN_SHIFT_DAYS = 26
"""Days by which the solar profiles are shifted, so that trading begins amid five clear days."""
_STREET_OF_FIRST_BUS = {
    "bus-55": "Mühlweg",
    "bus-68": "Lindenweg",
    "bus-52": "Feldgasse",
    "bus-10": "Sonnenhang",
    "bus-16": "Kirchgasse",
    "bus-89": "Obstgarten",
    "bus-36": "Schulweg",
    "bus-96": "Am Bach",
}
"""Street names by their first bus, which lies at the transformer or at a fork of the cable."""
_GIVEN_NAMES = """Anna Ben Clara David Elif Felix Greta Hannes Ida Jonas Karin Lukas Mira Nils Olga
    Paul Rosa Stefan Thea Ulrich Vera Werner Yusuf Zoe"""
_FAMILY_NAMES = """Albrecht Brandt Conrad Demir Engel Fuchs Graf Hartmann Jansen Krüger Lindner
    Möller Nowak Otto Petersen Richter Seidel Thiele Vogt Winkler Yilmaz Ziegler"""
_BUSINESS_OF_PROFILE = {
    "G1-B": "Praxis {}",
    "G1-C": "Steuerbüro {}",
    "G2-A": "Gasthof {}",
    "G3-A": "Kühlhaus {}",
    "G4-A": "Dorfladen {}",
    "G5-A": "Bäckerei {}",
    "G6-A": "Ferienhof {}",
}


@dataclass(frozen=True, slots=True)
class Household:
    """A home or business with its load, and its solar plant if it has one."""

    number: int
    """Member number, from 1."""
    name: str
    street: str
    house_number: int
    load: simbench.GridUnit
    plant: simbench.GridUnit | None

    @property
    def address(self) -> str:
        """Street and house number."""
        return f"{self.street} {self.house_number}"

    @property
    def import_point(self) -> str:
        """Id of the metering point for consumption."""
        return f"DE000000{POST_CODE}1{self.number:019}"

    @property
    def export_point(self) -> str:
        """Id of the metering point for feed-in."""
        return f"DE000000{POST_CODE}2{self.number:019}"


@cache
def list_households() -> list[Household]:
    """Return the households street by street, with house numbers rising along the cable."""
    loads = defaultdict(list)
    for load in simbench.grid_loads().values():
        loads[load.bus].append(load)
    owners = simbench.owner_of_generator()
    plants = {owners[name]: plant for name, plant in simbench.grid_generators().items()}
    names = list(product(_GIVEN_NAMES.split(), _FAMILY_NAMES.split()))
    Random(SEED).shuffle(names)
    households: list[Household] = []
    houses: Counter[str] = Counter()
    for bus, street in _walk_streets(simbench.get_transformer_bus(), "", ""):
        for load in loads[bus]:
            given, family = names.pop()
            name = _BUSINESS_OF_PROFILE.get(load.profile, f"{given} {{}}").format(family)
            houses[street] += 1
            number, plant = len(households) + 1, plants.get(load.name)
            households.append(Household(number, name, street, houses[street], load, plant))
    return households


def build_iban(account: int) -> str:
    """Return a valid IBAN at a bank code that no German bank has."""
    return f"DE{iban.calc_check_digits(f'DE0099999999{account:010}')}99999999{account:010}"


def match_households(people: Iterable[Person]) -> list[tuple[Person, Household]]:
    """Return the members that are simulated; a guest in the office may have admitted others."""
    by_point = {holding.point: person for person in people for holding in person.member.holdings}
    return [
        (by_point[household.import_point], household)
        for household in list_households()
        if household.import_point in by_point
    ]


def _walk_streets(bus: str, previous: str, street: str) -> Iterator[tuple[str, str]]:
    """Yield a bus and all buses behind it, each with its street."""
    street = _STREET_OF_FIRST_BUS.get(bus, street)
    yield bus, street
    for _, neighbour in simbench.lines_of_bus()[bus]:
        if neighbour != previous:
            yield from _walk_streets(neighbour, bus, street)


def measure_wh(household: Household, start_s: int, end_s: int) -> tuple[list[int], list[int]]:
    """Return a household's import and export in each quarter-hour, without any devices."""
    first = (start_s - _PROFILE_SHIFT_S - simbench.START_S) // simbench.INTERVAL_S
    intervals = np.arange(first, first + (end_s - start_s) // simbench.INTERVAL_S)
    # SimBench has five household profiles. Each home shifts its profile by up to three weeks,
    # so that neighbours' peaks do not coincide. Solar profiles are the same for all.
    weeks = household.number % 7 - 3
    net_wh = _read_wh(household.load, intervals + weeks * 7 * _INTERVALS_PER_DAY)
    if household.plant is not None:
        net_wh = net_wh - _read_wh(
            household.plant, intervals + _SUN_SHIFT_DAYS * _INTERVALS_PER_DAY
        )
    return np.maximum(net_wh, 0).tolist(), np.maximum(-net_wh, 0).tolist()


def _read_wh(unit: simbench.GridUnit, intervals: IntArray) -> IntArray:
    share_ppm = simbench.read_profiles()[0][unit.profile].take(intervals, mode="wrap")
    energy_wh: IntArray = simbench.energy_wh([unit.nominal_w], share_ppm[np.newaxis])[0]
    return energy_wh
