"""Members' plants and grid buses, as the ledger of a trading community has them."""

from collections.abc import Sequence
from contextlib import suppress

from gridpact.community.database.technologies import read_technologies
from gridpact.community.member_types import Person
from gridpact.community.members.sites import PLANT_KW_MAX, Site
from gridpact.community.office import MARKET, Office
from gridpact.community.trading.agents import read_instructions
from gridpact.community.trading.fuels import read_fuel
from gridpact.community.trading.unit_limits import read_rating, read_registered_w
from gridpact.core.errors import InputError
from gridpact.core.model.certificates import Device
from gridpact.core.units import W_PER_KW
from gridpact.ledger.certificates.keys import device_key, zone_key
from gridpact.operations.carbon import read_buses


def read_sites(office: Office, people: Sequence[Person]) -> dict[str, Site]:
    """Return each member's current plant and grid bus by id, as the member table states them."""
    buses, sites = read_buses(office.folder), {}
    technologies = read_technologies(office.folder)
    has_certificates = zone_key(MARKET, MARKET) in office.entries
    for person in people:
        device = office.value(device_key(person.id, f"{person.id}-plant"), Device)
        plant_w = device.terms.capacity_w if device else 0
        # A power that a member entered for forecasts must register neither limits nor a plant.
        if (registered_w := read_registered_w(office, person.id)) is not None:
            plant_w = registered_w or plant_w
        elif device or not has_certificates:
            plant_w = _read_instructed_power_w(office, person) or plant_w
        technology = device.terms.technology if device else technologies.get(person.id, "")
        site = Site(plant_w, technology, buses.get(person.id, ""))
        site = site.apply_fuel(read_fuel(office, person.id))
        sites[person.id] = site.apply_rating(read_rating(office, person.id))
    return sites


def _read_instructed_power_w(office: Office, person: Person) -> int:
    with suppress(InputError):  # A member with its own key can store anything.
        kilowatts = read_instructions(office, person).get("plant_kw")
        if isinstance(kilowatts, int | float) and 0 < kilowatts <= PLANT_KW_MAX:
            return round(kilowatts * W_PER_KW)
    return 0
