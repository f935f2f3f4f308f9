"""The technologies of members' plants, on which certificates and traced carbon depend."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.technologies import read_technologies
from gridpact.community.members.directory import read_people
from gridpact.community.members.sites import FUELS
from gridpact.community.office import MARKET
from gridpact.community.trading.connections import name_meter
from gridpact.community.trading.fuels import find_first_open_day
from gridpact.community.trading.sites import read_sites
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.certificates.keys import device_key, zone_key
from gridpact.ledger.rules.keys import party_key

if TYPE_CHECKING:
    from collections.abc import Sequence
    from datetime import date

    from gridpact.community.member_types import Person
    from gridpact.community.members.sites import Site
    from gridpact.community.members.table import TableEntry
    from gridpact.community.office import Office


class TechnologyPlan(NamedTuple):
    """The changes that a member table makes to technologies."""

    entries: list[TableEntry]
    """The table's entries, in which an empty cell has become the stored technology."""
    changes: dict[str, str]
    """The rows of the office's database that change, by member id."""


def plan_technologies(
    office: Office, people: Sequence[Person], entries: Sequence[TableEntry]
) -> TechnologyPlan:
    """Plan the technologies of `people`, who begin with the members of `entries`.

    Raises:
        InputError: a new plant has no technology, although the community needs one.
    """
    pairs = list(zip(people, entries, strict=False))
    missing = find_missing_technologies(office, [(person, entry.site) for person, entry in pairs])
    if missing:
        places = [(person, entry.place) for person, entry in pairs if person.id in missing]
        raise InputError([Problem(place, ask_for_technology(person)) for person, place in places])
    plan = TechnologyPlan([], {})
    sites, stored = read_sites(office, people), read_technologies(office.folder)
    for person, entry in pairs:
        technology = entry.site.technology or sites[person.id].technology
        plan.entries.append(entry._replace(site=entry.site._replace(technology=technology)))
        renewable = "" if technology in FUELS else technology
        is_registered = device_key(person.id, f"{person.id}-plant") in office.entries
        if renewable != stored.get(person.id, "") and not is_registered:
            plan.changes[person.id] = renewable
    return plan


def find_missing_technologies(office: Office, wanted: Sequence[tuple[Person, Site]]) -> set[str]:
    """Return the members whose plant would begin to count without a known technology.

    A plant that already counts needs none, because earlier releases took it for solar.
    """
    has_carbon, has_certificates = office.market.carbon is not None, office.settings.certificates
    if not (has_carbon or has_certificates):
        return set()
    unstated = [(person, site) for person, site in wanted if not site.technology]
    sites = read_sites(office, [person for person, _ in unstated])
    known = {person.id: person for person in read_people(office.folder)}
    first_day = find_first_open_day(office)
    begins_certificates = has_certificates and zone_key(MARKET, MARKET) not in office.entries
    missing = set()
    for person, site in unstated:
        before = sites[person.id]
        if before.technology or not person.member.holdings:
            continue
        is_counted = person.id in known and _may_generate(known[person.id], before, first_day)
        if has_carbon and party_key(name_meter(person.id)) not in office.entries:
            is_counted = False  # The community has just moved to this market.
        is_new_producer = _may_generate(person, site, first_day) and not is_counted
        is_new_plant = site.plant_w and (begins_certificates or not before.plant_w)
        if is_new_producer or is_new_plant:
            missing.add(person.id)
    return missing


def require_technologies(office: Office) -> None:
    """Raise InputError for each producer without a technology, before carbon is first traced."""
    people = read_people(office.folder)
    sites, first_day = read_sites(office, people), find_first_open_day(office)
    problems = [
        Problem("--carbon", ask_for_technology(person))
        for person in people
        if _may_generate(person, sites[person.id], first_day) and not sites[person.id].technology
    ]
    if problems:
        raise InputError(problems)


def ask_for_technology(person: Person) -> Message:
    """Return the error for a producer without a technology."""
    text = Message(
        "{name} can feed in, and certificates and CO₂ depend on the kind of plant. Enter it in a "
        "column 'technology', for example pv-rooftop, hydro or gas. Without a plant, enter 0 in a "
        "column 'plant kW'.",
        name=person.member.name,
    )
    return text.in_browser(
        Message(
            "{name} can feed in, and certificates and CO₂ depend on the kind of plant. Enter its "
            "technology. Without a plant, enter 0 kW as its power.",
            name=person.member.name,
        )
    )


def _may_generate(person: Person, site: Site, first_day: date) -> bool:
    if site.is_plant_stated and not site.plant_w:  # It feeds in only from a battery, if at all.
        return False
    return any(item.gives and item.last_day >= first_day for item in person.member.holdings)
