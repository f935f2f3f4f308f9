"""The member table's columns for a market: each member's plant, its bus and its kind."""

import re
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.cells import parse_answer, parse_number
from gridpact.community.members.columns import column_key
from gridpact.community.members.row_groups import find_row
from gridpact.core.errors import shown
from gridpact.core.model.carbon_allocations import FUEL_MG_PER_KWH
from gridpact.core.model.certificate_schemes import RENEWABLE
from gridpact.core.text.translation import Message, Plain
from gridpact.energy.tables.fixed_point import ONE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.members.rows import Row
    from gridpact.ledger.rules.device_limits import Rating
    from gridpact.ledger.rules.fuel_history import Fuel

FUELS = (*FUEL_MG_PER_KWH, "other")
TECHNOLOGIES = (*RENEWABLE, *FUELS)
PLANT_KW_MAX = 100_000
CO2_G_PER_KWH_MAX = 2_000
_NAMES = {
    "plant": ("plant", "plant power", "anlage", "anlagenleistung", "engpassleistung"),
    "battery": ("battery", "battery power", "batterie", "speicher", "speicherleistung"),
    "technology": ("technology", "technologie"),
    "co2": ("co2", "co₂"),
    "bus": ("bus", "netzknoten"),
    "household": ("household", "haushalt", "haushaltskunde"),
}
"""The columns that a trading community and an organiser's market read."""
_KILOWATTS = re.compile(r"(?<![a-z])kwp?(?![a-z])", re.IGNORECASE)
_GRAMS = re.compile(r"(?<![a-z])g[ /_]*(?:(?:per|pro|je)[ _])?kwh(?![a-z])", re.IGNORECASE)
_UNITS = {"plant": _KILOWATTS, "battery": _KILOWATTS, "co2": _GRAMS}
_GERMAN_FUELS = {"erdgas": "gas", "öl": "oil", "heizöl": "oil"}


class Site(NamedTuple):
    """A member's plant and its place in the grid."""

    plant_w: int = 0
    """Total power of the member's plants; 0 without any."""
    technology: str = ""
    """One of `TECHNOLOGIES`; empty if it is not stated."""
    bus: str = ""
    is_household: bool = True
    battery_w: int | None = None
    """Total discharging power of the member's batteries; None if it is not stated."""
    is_plant_stated: bool = False
    """Whether the office has stated `plant_w`, even as 0. Only then can it limit offers."""
    co2_mg_per_kwh: int | None = None
    """Emission factor of a plant that burns a fuel; None if it is not stated."""

    def apply_fuel(self, fuel: Fuel | None) -> Site:
        """Return the site with a fuel, which outranks the technology of a registered plant."""
        if fuel is None or not fuel.technology:
            return self
        return self._replace(technology=fuel.technology, co2_mg_per_kwh=fuel.mg_per_kwh)

    def apply_rating(self, rating: Rating) -> Site:
        """Return the site with the power that the office has registered for it."""
        site = self._replace(battery_w=rating.battery_w)
        if rating.plant_w is None:
            return site
        return site._replace(plant_w=rating.plant_w, is_plant_stated=True)


def find_site_columns(header: Sequence[str], keys: Sequence[str]) -> dict[str, str]:
    """Return the names of the site columns that a table has. Numbers need their unit in the name.

    >>> keys = ["plant", "bus"]
    >>> find_site_columns(["Name", "Anlage (kWp)", "Bus"], keys), find_site_columns(["plant"], keys)
    ({'plant': 'Anlage (kWp)', 'bus': 'Bus'}, {})
    """
    return {
        key: name
        for name in header
        for key in keys
        for unit in [_UNITS.get(key, _KILOWATTS)]
        if column_key(unit.sub(" ", name)) in map(column_key, _NAMES[key])
        and (key in _UNITS) == bool(unit.search(name))
    }


def read_site(name: str, rows: Sequence[Row]) -> Site:
    """Read the site from a member's rows, and report cells that contradict each other."""
    for key in ("technology", "co2", "bus"):
        first = find_row(rows, key).text(key)
        for row in rows:
            if row.text(key) not in {"", first}:
                row.reject(
                    f"{name} has {row.columns[key]} {shown(first)} and {shown(row.text(key))}; "
                    "a member has one connection, so enter the other one as another member"
                )
    rule = Message("0 to {limit} kW", limit=Plain(PLANT_KW_MAX))
    technology = find_row(rows, "technology").read(
        "technology", _parse_technology, "", ", ".join(TECHNOLOGIES)
    )
    # An empty cell means the fuel's default, but a table without the column keeps a stored factor.
    default = FUEL_MG_PER_KWH.get(technology) if "co2" in rows[0].cells else None
    co2_rule = Message("a whole number from 0 to {limit}", limit=Plain(CO2_G_PER_KWH_MAX))
    co2_mg_per_kwh = find_row(rows, "co2").read("co2", _parse_factor_mg, default, co2_rule)
    plant_w, battery_w = (_sum_power_w(rows, key, rule) for key in ("plant", "battery"))
    answers = {row.read("household", parse_answer, None, Message("yes or no")) for row in rows}
    if answers >= {True, False}:
        rows[-1].reject(f"{name} is a household in one row but not in another; correct one")
    bus, is_household = find_row(rows, "bus").text("bus"), False not in answers
    return Site(
        plant_w=plant_w or 0,
        technology=technology,
        bus=bus,
        is_household=is_household,
        battery_w=battery_w,
        is_plant_stated=plant_w is not None,
        co2_mg_per_kwh=co2_mg_per_kwh,
    )


def check_factor(site: Site) -> Message | None:
    """Return the reason why a site's emission factor does not fit its technology, if any."""
    if site.technology not in FUELS and site.co2_mg_per_kwh:
        return Message(
            "Only a plant that burns a fuel has a value for CO2 g/kWh. Remove the value, or choose "
            "gas, oil or other as the technology."
        )
    if site.technology == "other" and site.co2_mg_per_kwh is None:
        return Message("The technology “other” has no default. Enter its CO2 g/kWh.")
    return None


def _sum_power_w(rows: Sequence[Row], key: str, rule: Message) -> int | None:
    """Return the sum of a column of kilowatts, or None if all its cells are empty."""
    powers_w = [row.read(key, _parse_power_w, 0, rule) for row in rows if row.text(key)]
    return sum(powers_w) if powers_w else None


def _parse_power_w(text: str) -> int | None:
    kilowatts = parse_number(text)
    if kilowatts is None or not 0 <= kilowatts <= PLANT_KW_MAX * ONE:
        return None
    return int(kilowatts * 1000 // ONE)


def _parse_factor_mg(text: str) -> int | None:
    grams = parse_number(text)
    # A fraction such as 0.45 is more likely meant in kilograms.
    if grams is None or grams % ONE or not 0 <= grams <= CO2_G_PER_KWH_MAX * ONE:
        return None
    return int(grams * 1000 // ONE)


def _parse_technology(text: str) -> str | None:
    name = _GERMAN_FUELS.get(text.casefold(), text.casefold())
    return name if name in TECHNOLOGIES else None
