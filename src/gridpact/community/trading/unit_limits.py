"""The power of members' plants and batteries as the limit of their sales."""

from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.community.office import Task
from gridpact.core.model import Side
from gridpact.core.text.translation import Message
from gridpact.core.units import PERMILLE, QUANTITY_MAX
from gridpact.ledger.rules.device_limits import (
    RATING_SINCE,
    UNKNOWN_RATING,
    Rating,
    SetRating,
    SetUnitLimits,
    UnitLimits,
    get_rating,
    read_power_range,
    unit_limits_key,
)
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Kind
from gridpact.operations.agents.contract import has_schedule

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.community.member_types import Person
    from gridpact.community.members.sites import Site
    from gridpact.community.office import Office


def read_rating(office: Office, member_id: str) -> Rating:
    """Return a member's registered power. Before rules 7, the plant's was stored as unit limits."""
    rating = get_rating(office.view, member_id)
    if rating == UNKNOWN_RATING:
        limits = office.value(unit_limits_key(member_id), UnitLimits)
        if limits is not None:  # also after a move to another market, where it still limits offers
            return Rating(limits.p_max_w or None, None, limits.p_max_w)
    return rating


def read_registered_w(office: Office, member_id: str) -> int | None:
    """Return the plant's power that the office has registered, or None if the market needs none."""
    plant_w = read_rating(office, member_id).plant_w
    return 0 if plant_w is None and office.market.mechanism == "bilateral" else plant_w


def lacks_limits(office: Office, person: Person) -> bool:
    """Return whether a member feeds in, but cannot sell because its plant's power is unknown."""
    if office.market.mechanism != "bilateral" or not feeds_in(office, person):
        return False
    is_unknown = read_rating(office, person.id).plant_w is None
    return is_unknown and not read_power_range(office.view, person.id, Side.OFFER).max_w


def plan_rating(office: Office, person: Person, site: Site) -> Iterator[Task | Message]:
    """Yield the registration of a plant's or battery's new power, and warnings about it."""
    name = person.member.name
    if not (site.plant_w or site.is_plant_stated) and lacks_limits(office, person):
        yield Message(
            "{name} cannot sell by contract. Give the plant's power in a column 'plant kW'.",
            name=name,
        )
    if _has_ratings(office):
        rating = _choose_rating(office, person, site)
        if rating != get_rating(office.view, person.id):
            yield Task(Kind.RATING, SetRating(person.id, 0), rating, f"power of {name}")
    elif site.battery_w:
        yield Message(
            "The battery of {name} is not registered. Upgrade the ledger to rules version "
            "{version}, and enter it again.",
            name=name,
            version=RATING_SINCE,
        )


def plan_unit_limits(office: Office, person: Person, plant_w: int) -> Iterator[Task]:
    """Yield the registration of a plant's new power on a ledger whose rules have no ratings."""
    # An empty cell keeps the registered power, so a table without the column stops nobody.
    if _has_ratings(office) or (not plant_w and feeds_in(office, person)):
        return
    if read_registered_w(office, person.id) not in {None, plant_w}:
        limits, what = UnitLimits(0, plant_w, 0, 0, PERMILLE), f"power of {person.member.name}"
        yield Task(Kind.UNIT_LIMITS, SetUnitLimits(person.id, 0), limits, what)


def _choose_rating(office: Office, person: Person, site: Site) -> Rating:
    """Return the power to register. An empty cell keeps the power that was stated before."""
    known, is_producer = read_rating(office, person.id), feeds_in(office, person)
    battery_w = known.battery_w if site.battery_w is None else site.battery_w
    kept_w = (known.plant_w or None) if is_producer else None
    plant_w = site.plant_w if site.is_plant_stated else kept_w
    is_plant_unknown = plant_w is None and (is_producer or site.plant_w > 0)
    # Where the market schedules batteries, members name them in instructions of their own.
    is_battery_unknown = battery_w is None and has_schedule(office.market.mechanism)
    if is_plant_unknown or is_battery_unknown:
        return Rating(plant_w, battery_w, None)
    return Rating(plant_w, battery_w, min((plant_w or 0) + (battery_w or 0), QUANTITY_MAX))


def _has_ratings(office: Office) -> bool:
    """Return whether the rules have ratings, or get them with the office's next write."""
    is_shared = len(get_seats(office.genesis, office.view).active) > 1
    return office.rules_version >= RATING_SINCE or not is_shared


def feeds_in(office: Office, person: Person) -> bool:
    """Return whether a member has a metering point that feeds in, today or later."""
    today = datetime.fromtimestamp(office.now_s(), office.settings.zone).date()
    return any(holding.gives and holding.last_day >= today for holding in person.member.holdings)
