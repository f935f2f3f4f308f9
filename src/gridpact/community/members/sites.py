"""The member table's columns for a market: each member's plant, its bus and its kind."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.members.cells import parse_answer, parse_number
from gridpact.community.members.columns import column_key
from gridpact.community.members.row_groups import find_row
from gridpact.core.errors import shown
from gridpact.core.model.certificate_schemes import RENEWABLE
from gridpact.core.text.translation import Message, Plain
from gridpact.energy.tables.fixed_point import ONE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.members.rows import Row
    from gridpact.ledger.rules.device_limits import Rating

DEFAULT_TECHNOLOGY = "pv-rooftop"
PLANT_KW_MAX = 100_000
_NAMES = {
    "plant": ("plant", "plant power", "anlage", "anlagenleistung", "engpassleistung"),
    "battery": ("battery", "battery power", "batterie", "speicher", "speicherleistung"),
    "technology": ("technology", "technologie"),
    "bus": ("bus", "netzknoten"),
    "household": ("household", "haushalt", "haushaltskunde"),
}
"""The columns that a trading community and an organiser's market read."""
_KILOWATTS = re.compile(r"(?<![a-z])kwp?(?![a-z])", re.IGNORECASE)


class Site(NamedTuple):
    """A member's plant and its place in the grid."""

    plant_w: int = 0
    """Total power of the member's plants; 0 without any."""
    technology: str = DEFAULT_TECHNOLOGY
    bus: str = ""
    is_household: bool = True
    battery_w: int | None = None
    """Total discharging power of the member's batteries; None if it is not stated."""
    is_plant_stated: bool = False
    """Whether the office has stated `plant_w`, even as 0. Only then can it limit offers."""

    def apply_rating(self, rating: Rating) -> Site:
        """Return the site with the power that the office has registered for it."""
        site = self._replace(battery_w=rating.battery_w)
        if rating.plant_w is None:
            return site
        return site._replace(plant_w=rating.plant_w, is_plant_stated=True)


def find_site_columns(header: Sequence[str], keys: Sequence[str]) -> dict[str, str]:
    """Return the names of the site columns that a table has. Power needs its unit in the name.

    >>> keys = ["plant", "bus"]
    >>> find_site_columns(["Name", "Anlage (kWp)", "Bus"], keys), find_site_columns(["plant"], keys)
    ({'plant': 'Anlage (kWp)', 'bus': 'Bus'}, {})
    """
    return {
        key: name
        for name in header
        for key in keys
        if column_key(_KILOWATTS.sub(" ", name)) in map(column_key, _NAMES[key])
        and (key in {"plant", "battery"}) == bool(_KILOWATTS.search(name))
    }


def read_site(name: str, rows: Sequence[Row]) -> Site:
    """Read the site from a member's rows, and report cells that contradict each other."""
    for key in ("technology", "bus"):
        first = find_row(rows, key).text(key)
        for row in rows:
            if row.text(key) not in {"", first}:
                row.reject(
                    f"{name} has {row.columns[key]} {shown(first)} and {shown(row.text(key))}; "
                    "a member has one connection, so enter the other one as another member"
                )
    rule = Message("0 to {limit} kW", limit=Plain(PLANT_KW_MAX))
    technology = find_row(rows, "technology").read(
        "technology", _parse_technology, DEFAULT_TECHNOLOGY, ", ".join(RENEWABLE)
    )
    plant_w, battery_w = (_sum_power_w(rows, key, rule) for key in ("plant", "battery"))
    answers = {row.read("household", parse_answer, None, Message("yes or no")) for row in rows}
    if answers >= {True, False}:
        rows[-1].reject(f"{name} is a household in one row but not in another; correct one")
    bus, is_household = find_row(rows, "bus").text("bus"), False not in answers
    return Site(plant_w or 0, technology, bus, is_household, battery_w, plant_w is not None)


def _sum_power_w(rows: Sequence[Row], key: str, rule: Message) -> int | None:
    """Return the sum of a column of kilowatts, or None if all its cells are empty."""
    powers_w = [row.read(key, _parse_power_w, 0, rule) for row in rows if row.text(key)]
    return sum(powers_w) if powers_w else None


def _parse_power_w(text: str) -> int | None:
    kilowatts = parse_number(text)
    if kilowatts is None or not 0 <= kilowatts <= PLANT_KW_MAX * ONE:
        return None
    return int(kilowatts * 1000 // ONE)


def _parse_technology(text: str) -> str | None:
    return text.casefold() if text.casefold() in RENEWABLE else None
