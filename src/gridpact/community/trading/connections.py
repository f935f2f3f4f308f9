"""Members' meters, plants and buses in a trading community.

A member's meter has a pseudonym, because the ledger's list of parties is public and cannot be
erased. It counts the energy of all the member's metering points.
"""

from datetime import date
from typing import TYPE_CHECKING, NamedTuple

import msgspec
from nacl.utils import random

from gridpact.community.members.keys import plan_key_change
from gridpact.community.members.sites import FUELS
from gridpact.community.office import MARKET, OFFICE, Task
from gridpact.community.trading.terms_update import find_first_unopened_day
from gridpact.community.trading.unit_limits import plan_unit_limits
from gridpact.core.errors import InputError, Problem, closest
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.core.model import Role
from gridpact.core.model.certificate_schemes import SCHEMES
from gridpact.core.model.certificates import Device, DeviceTerms, Support, Zone
from gridpact.core.registry import MARKETS, load
from gridpact.core.text.translation import Message
from gridpact.core.units import PERMILLE
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.certificates.devices import ENLARGEMENT_SINCE
from gridpact.ledger.certificates.keys import device_key, zone_key
from gridpact.ledger.certificates.transactions import (
    DevicePayload,
    EnlargeDevice,
    EnlargementPayload,
    OpenZone,
    RegisterDevice,
)
from gridpact.ledger.days.types import member_key_key
from gridpact.ledger.rules.fulfilment import FULFILMENT_SINCE
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.meters import DaySpan, ServiceDays, SetMeterService, service_days
from gridpact.ledger.rules.seats import get_seats
from gridpact.ledger.rules.transactions import Kind, RegisterMeter
from gridpact.node.signer.keyfile import SEED_BYTES, SigningKey
from gridpact.operations.carbon import BUSES, read_buses

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.member_types import Person
    from gridpact.community.members.sites import Site
    from gridpact.community.members.table import TableEntry
    from gridpact.community.office import Office


class Connections(NamedTuple):
    """The changes that a member table makes to meters, plants and buses."""

    tasks: list[Task]
    buses: dict[str, str]
    """Bus of the grid model by member id; empty without a model."""
    warnings: list[str | Message]


def name_meter(member_id: str) -> str:
    """Return the ledger id of a member's meter, which stays when the device is replaced."""
    return f"{member_id}-meter1"


def plan_connections(
    office: Office, people: Sequence[Person], entries: Sequence[TableEntry]
) -> Connections:
    """Plan the meters and plants that the ledger lacks.

    Args:
        people: the members in the order of `entries`, followed by those that the table omits.
    Raises:
        InputError: a member's bus is not in the grid model, or the market cannot clear so many.
    """
    _require_capacity(office, people)
    results: list[Task | str | Message] = []
    active = [pair for pair in zip(people, entries, strict=False) if pair[0].member.holdings]
    issuer, reporter = _find_node(office, Role.ISSUER), _find_node(office, Role.METERING_OPERATOR)
    zone = office.value(zone_key(MARKET, MARKET), Zone)
    wanted = office.settings.certificates
    if zone is None and wanted:
        zone = Zone(issuer, SCHEMES[wanted], 0)
        opening = OpenZone(MARKET, MARKET, issuer, zone.scheme, 0)
        results.append(Task(Kind.OPEN_ZONE, opening, None, "certificates"))
    elif zone is not None and zone.scheme.scheme != wanted:
        results.append(f"the certificate scheme cannot be changed, and stays {zone.scheme.scheme}")
    if any(
        holding.tariff or holding.share_ppm or holding.price_micro_per_kwh is not None
        for person, _ in active
        for holding in person.member.holdings
    ):
        results.append("the table's tariffs, prices and shares have no effect in a market")
    for person, entry in active:
        meter = name_meter(person.id)
        if party_key(meter) not in office.entries:
            # Once the member has a meter, a key without recorded custody counts as its own.
            if member_key_key(person.id, MARKET) not in office.entries:
                results.append(plan_key_change(person))
            # Nobody holds this key, so only metering operators report until a device gets one.
            key = SigningKey(random(SEED_BYTES)).public
            body = RegisterMeter(meter, key, person.id, reporter, 0)
            results.append(Task(Kind.REGISTER_METER, body, None, f"meter of {person.member.name}"))
        results += plan_unit_limits(office, person, entry.site.plant_w)
        if zone is not None and entry.site.technology not in FUELS:
            results += _plan_plant(office, zone, person, entry.site)
    for person in people:
        has_meter = person.member.holdings or party_key(name_meter(person.id)) in office.entries
        if has_meter and not person.is_forgotten:
            results += _plan_service(office, person)
    tasks = [result for result in results if isinstance(result, Task)]
    warnings = [result for result in results if not isinstance(result, Task)]
    return Connections(tasks, _find_buses(office, active), warnings)


def _find_node(office: Office, role: Role) -> str:
    """Return the longest-serving validator that has a role, or the office if none has it."""
    view = office.view
    holders = view.holders(role)
    names = get_seats(office.genesis, view).list_active()
    return next((name for name in names if name in holders), OFFICE)


def _require_capacity(office: Office, people: Sequence[Person]) -> None:
    """Raise InputError if more members would trade on a coming day than the market can clear."""
    market, next_day = office.market, find_first_unopened_day(office)
    if not (compute_limit := MARKETS[market.mechanism].members_max):
        return
    limit = load(compute_limit)(market)
    holdings = [person.member.holdings for person in people]
    for day in sorted({max(next_day, holding.first_day) for own in holdings for holding in own}):
        count = sum(any(h.first_day <= day <= h.last_day for h in own) for own in holdings)
        if count > limit:
            text = (
                f"{count} members would trade on {day}, but {market.mechanism} can clear at most "
                f"{limit} with slots of {market.slot_length_s // 60} minutes; admit fewer, or "
                "create a community with longer slots"
            )
            raise InputError([Problem("members", text)])


def _plan_service(office: Office, person: Person) -> Iterator[Task | str | Message]:
    """Yield the transaction that sets a meter's service days to the membership's, and warnings."""
    name, meter = person.member.name, name_meter(person.id)
    days = {(holding.first_day, holding.last_day) for holding in person.member.holdings}
    wanted = ServiceDays([DaySpan(str(first), str(last)) for first, last in sorted(days)])
    known = service_days(office.view, person.id, meter)
    if wanted == known:
        return
    yield Task(Kind.METER_SERVICE, SetMeterService(person.id, meter, 0), wanted, f"days of {name}")
    # The change does not reach the days that have opened.
    first_unopened = find_first_unopened_day(office)
    first_day = date.fromisoformat(office.terms.terms[0].first_day)
    opened = list(map(str, days_between(first_day, first_unopened)[:-1]))
    before = set(filter(known.includes, opened)) if known is not None else set()
    after = set(filter(wanted.includes, opened))
    coming = [max(first, first_unopened) for first, last in days if last >= first_unopened]
    if after - before and coming:
        yield Message(
            "{name} trades from {day}, because orders for earlier days have already opened.",
            name=name,
            day=min(coming),
        )
    elif after - before:
        yield Message(
            "{name} gets no new trades for the added days, because their orders have already "
            "opened.",
            name=name,
        )
    if lost := sorted(before - after):
        span = lost[0] if len(lost) == 1 else f"{lost[0]} to {lost[-1]}"
        effect = "are void, and the next documents take back anything that was billed for them"
        if office.rules_version < FULFILMENT_SINCE:
            effect = "stay in force, with any penalties"
        yield f"{name} no longer takes part on {span}; its orders and contracts {effect}"


def _plan_plant(office: Office, zone: Zone, person: Person, site: Site) -> Iterator[Task | str]:
    """Yield the registration of a member's plant, or the reason why it earns no certificates."""
    name, plant = person.member.name, f"{person.id}-plant"
    known = office.value(device_key(person.id, plant), Device)
    if known is not None:
        capacity_w, technology = known.terms.capacity_w, known.terms.technology
        is_larger = site.plant_w > capacity_w and site.technology == technology
        if is_larger and office.rules_version < ENLARGEMENT_SINCE:
            yield (
                f"{name}'s plant stays registered with {capacity_w / 1000:g} kW. To enlarge it, "
                "raise the rules version with `gridpact validator proposal new FOLDER --rules 7`, "
                "and read the table again"
            )
        elif is_larger:
            larger, what = EnlargementPayload(site.plant_w), f"larger plant of {name}"
            yield Task(Kind.ENLARGE_DEVICE, EnlargeDevice(plant, person.id, 0), larger, what)
        elif (capacity_w, technology) != (site.plant_w, site.technology):
            yield (
                f"{name}'s plant stays registered with {capacity_w / 1000:g} kW of {technology} "
                "for its certificates. It can only be enlarged; enter a plant of another "
                "technology as another member, with its own metering point"
            )
    elif not site.plant_w:
        if any(holding.gives for holding in person.member.holdings):
            yield f"{name} earns no certificates; give the plant's power in a column 'plant kW'"
    elif not site.technology:
        yield f"{name} earns no certificates; give the kind of plant in a column 'technology'"
    elif site.technology not in zone.scheme.technologies:
        yield f"{name} earns no certificates: {zone.scheme.scheme} excludes {site.technology}"
    else:
        terms = DeviceTerms(
            zone=MARKET,
            meter=name_meter(person.id),
            submetered=0,
            technology=site.technology,
            location=MARKET,
            capacity_w=site.plant_w,
            p_min_w=0,
            p_max_w=site.plant_w,
            q_min_var=0,
            q_max_var=0,
            power_factor_permille=PERMILLE,
            commissioned="",
            support=Support.NONE,
            official_go=0,
            efficiency_ppm=0,
        )
        body = RegisterDevice(plant, person.id, 0)
        yield Task(Kind.REGISTER_DEVICE, body, DevicePayload(terms), f"plant of {name}")


def _find_buses(office: Office, active: Sequence[tuple[Person, TableEntry]]) -> dict[str, str]:
    if not office.genesis.network:
        return {}
    from gridpact.energy.grid.reference import load_network  # slow to import, and rarely needed

    known = [bus.bus_id for bus in load_network(office.genesis.network, office.folder).buses]
    problems = [
        Problem(
            entry.place,
            f"the grid model has no bus {entry.site.bus!r} for {person.member.name}; name one in "
            f"a column 'bus'{closest(entry.site.bus, known)}",
        )
        for person, entry in active
        if entry.site.bus not in known
    ]
    if problems:
        raise InputError(problems)
    return {person.id: entry.site.bus for person, entry in active}


def write_buses(folder: Path, buses: Mapping[str, str]) -> None:
    """Store members' buses for the node that traces carbon.

    Other members keep theirs, because the days that have opened may still need them.
    """
    _store_buses(folder, {**read_buses(folder), **buses})


def remove_bus(folder: Path, member_id: str) -> None:
    """Remove the bus of an erased member."""
    buses = read_buses(folder)
    if buses.pop(member_id, None) is not None:
        _store_buses(folder, buses)


def _store_buses(folder: Path, buses: Mapping[str, str]) -> None:
    write_atomically(folder / BUSES, msgspec.json.encode(buses) + b"\n", OWNER_ONLY)
