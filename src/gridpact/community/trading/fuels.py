"""The fuels of members' plants: the changes that a member table makes, and their findings."""

from datetime import date, timedelta
from decimal import Decimal
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.findings import Finding, Level, build_stop
from gridpact.community.members.sites import FUELS, check_factor
from gridpact.community.office import Task
from gridpact.community.trading.unit_limits import read_rating
from gridpact.core.errors import InputError, Problem
from gridpact.core.model.carbon_allocations import FUEL_MG_PER_KWH
from gridpact.core.model.certificate_schemes import SCHEMES, SOLAR
from gridpact.core.model.certificates import Device, MeasuredDay
from gridpact.core.text.translation import Energy, Message, join_messages
from gridpact.ledger.carbon.closed_days import find_last_closed_day
from gridpact.ledger.carbon.fuels import FUELS_SINCE, SetFuel
from gridpact.ledger.certificates.ceilings import CEILINGS_SINCE
from gridpact.ledger.certificates.keys import device_key, measured_key
from gridpact.ledger.rules.fuel_history import Fuel, list_fuels
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Kind
from gridpact.operations.daylight import read_regions

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.community.member_types import Person
    from gridpact.community.members.sites import Site
    from gridpact.community.members.table import TableEntry
    from gridpact.community.office import Office


class FuelPlan(NamedTuple):
    """The changes that a member table makes to fuels."""

    entries: list[TableEntry]
    """The table's entries, each with the fuel and the factor that hold from now on."""
    tasks: list[Task]
    findings: list[Finding]


def read_fuel(office: Office, member_id: str) -> Fuel | None:
    """Return the latest fuel of a member's plant, or None if it burns none."""
    fuels = list_fuels(office.view, member_id)
    return fuels[-1] if fuels and fuels[-1].technology else None


def find_first_open_day(office: Office) -> date:
    """Return the first trading day whose carbon and certificates are not fixed yet."""
    first_day = date.fromisoformat(office.terms.terms[0].first_day)
    if closed := find_last_closed_day(office.view, office.market):
        return max(first_day, date.fromisoformat(closed) + timedelta(days=1))
    return first_day


def _has_rules(office: Office, version: int) -> bool:
    # A ledger without partners gets the latest rules with the office's next write.
    is_shared = len(get_seats(office.genesis, office.view).active) > 1
    return not is_shared or office.rules_version >= version


def require_carbon_rules(office: Office, where: str) -> None:
    """Raise InputError if the validators' rules know neither fuels nor signed intensities."""
    if not _has_rules(office, FUELS_SINCE):
        text = Message(
            "Fuels and series of carbon intensities need rules version {version}. Propose it to "
            "the validators first.",
            version=FUELS_SINCE,
        )
        raise build_stop("rules_too_old", [Problem(where, text)])


def plan_fuels(office: Office, people: Sequence[Person], entries: Sequence[TableEntry]) -> FuelPlan:
    """Plan the fuels that differ from the ledger's.

    Raises:
        InputError: a factor is missing or has no fuel, or the rules have no fuels.
    """
    plan, problems = FuelPlan([], [], []), []
    for person, entry in zip(people, entries, strict=False):
        known = read_fuel(office, person.id)
        site = _complete_site(entry.site, known)
        plan.entries.append(entry._replace(site=site))
        if text := check_factor(site):
            problems.append(Problem(entry.place, text))
            continue
        if _adds_certified_battery(office, person, site):
            text = Message(
                "The plant of {name} earns certificates for all that the member feeds in, also "
                "from the battery. Continue only if the battery never feeds in energy that it "
                "took from the grid. Otherwise it needs its own metering point, entered as "
                "another member with a plant of 0 kW.",
                name=person.member.name,
            )
            plan.findings.append(Finding("fuel_unknown", Level.CONFIRM, text))
        technology = site.technology if site.technology in FUELS else ""
        wanted = technology, site.co2_mg_per_kwh or 0
        stored = (known.technology, known.mg_per_kwh) if known else ("", 0)
        # A member without active metering points may have no account on the ledger.
        if wanted != stored and person.member.holdings:
            name = person.member.name
            require_carbon_rules(office, name)
            fuel = Fuel(str(find_first_open_day(office)), *wanted)  # type: ignore[arg-type]
            plan.tasks.append(Task(Kind.FUEL, SetFuel(person.id, 0), fuel, f"fuel of {name}"))
            plan.findings.append(_describe_change(office, person, fuel, known))
    if problems:
        raise InputError(problems)
    return plan


def _adds_certified_battery(office: Office, person: Person, site: Site) -> bool:
    """Return whether a battery and a certified plant without ceilings begin to share a meter."""
    scheme = SCHEMES.get(office.settings.certificates)
    if not (scheme and site.technology in scheme.technologies and person.member.holdings):
        return False
    known_w = read_rating(office, person.id).battery_w
    plant = office.value(device_key(person.id, f"{person.id}-plant"), Device)
    technology = plant.terms.technology if plant else site.technology
    has_region = office.settings.time_zone in read_regions()
    if technology in SOLAR and has_region and _has_rules(office, CEILINGS_SINCE):
        return False
    if plant:
        return bool(site.battery_w and not known_w)
    return bool(site.plant_w and (known_w if site.battery_w is None else site.battery_w))


def _complete_site(site: Site, known: Fuel | None) -> Site:
    """Fill in the factor that a table leaves open."""
    if site.co2_mg_per_kwh is not None:
        return site
    if known and known.technology == site.technology:
        return site.apply_fuel(known)
    return site._replace(co2_mg_per_kwh=FUEL_MG_PER_KWH.get(site.technology))


def _describe_change(office: Office, person: Person, fuel: Fuel, known: Fuel | None) -> Finding:
    name, first_day = person.member.name, date.fromisoformat(fuel.first_day)
    if not fuel.technology:  # A table from before the fuel was entered would do this too.
        text = Message(
            "From {day}, the plant of {name} no longer burns a fuel, and counts as renewable.",
            day=first_day,
            name=name,
        )
        return Finding("fuel_removed", Level.CONFIRM, text)
    text = Message(
        "From {day}, the plant of {name} emits {grams} g of CO₂ per kWh, and earns no "
        "certificates.",
        day=first_day,
        name=name,
        grams=Decimal(fuel.mg_per_kwh) / 1000,
    )
    if known or not (certified_wh := _sum_certified_wh(office, person.id, fuel.first_day)):
        return Finding("fuel_set", Level.NOTE, text)
    before = Message(
        "Before that day, {energy} of its output were certified as renewable. If it burned the "
        "fuel then, those certificates are wrong; they are not withdrawn.",
        energy=Energy(certified_wh),
    )
    return Finding("fuel_was_certified", Level.CONFIRM, join_messages(" ", text, before))


def _sum_certified_wh(office: Office, member_id: str, before_day: str) -> int:
    days = office.view.scan_by_name(measured_key(member_id, ""), MeasuredDay)
    return sum(
        sum(register.certified_wh)
        for day, measured in days.items()
        if day < before_day
        for register in measured.registers
    )
