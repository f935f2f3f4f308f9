"""The plants' power as the limit of members' sales in a market of bilateral contracts."""

from __future__ import annotations

from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.community.office import Task
from gridpact.core.model import Side
from gridpact.core.text.translation import Message
from gridpact.core.units import PERMILLE
from gridpact.ledger.rules.device_limits import (
    SetUnitLimits,
    UnitLimits,
    read_power_range,
    unit_limits_key,
)
from gridpact.ledger.rules.transactions import Kind

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.member_types import Person
    from gridpact.community.office import Office


def read_registered_w(office: Office, member_id: str) -> int | None:
    """Return the maximum power that the office has registered, or None if the market needs none."""
    limits = office.value(unit_limits_key(member_id), UnitLimits)
    if limits is not None:  # also after a move to another market, where it still limits offers
        return limits.p_max_w
    return 0 if office.market.mechanism == "bilateral" else None


def lacks_limits(office: Office, person: Person) -> bool:
    """Return whether a member feeds in, but cannot sell because its plant's power is unknown."""
    if read_registered_w(office, person.id) is None or not _feeds_in(office, person):
        return False
    view = office.view
    return not read_power_range(view, person.id, Side.OFFER).max_w


def plan_unit_limits(office: Office, person: Person, plant_w: int) -> Iterator[Task | Message]:
    """Yield the registration of a plant's new power, or a warning that the power is missing."""
    name, registered_w = person.member.name, read_registered_w(office, person.id)
    if not plant_w and _feeds_in(office, person):
        # An empty cell keeps the registered power, so a table without the column stops nobody.
        if lacks_limits(office, person):
            yield Message(
                "{name} cannot sell by contract. Give the plant's power in a column 'plant kW'.",
                name=name,
            )
    elif registered_w not in {None, plant_w}:
        limits = UnitLimits(0, plant_w, 0, 0, PERMILLE)
        yield Task(Kind.UNIT_LIMITS, SetUnitLimits(person.id, 0), limits, f"power of {name}")


def _feeds_in(office: Office, person: Person) -> bool:
    today = datetime.fromtimestamp(office.now_s(), office.settings.zone).date()
    return any(holding.gives and holding.last_day >= today for holding in person.member.holdings)
