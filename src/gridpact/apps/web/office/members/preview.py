"""The preview of an update: every field that changes, with its old and its new value."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import zip_longest
from typing import NamedTuple

from gridpact.apps.web.office.members.labels import Value, describe_value
from gridpact.community.actions.members.registration.update import Update
from gridpact.community.member_types import Member, key_of
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import LABELS, Fields, format_details, format_point
from gridpact.community.members.sites import Site
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.core.text.translation import Message
from gridpact.core.units import W_PER_KW
from gridpact.ledger.carbon.fuels import SetFuel
from gridpact.ledger.certificates.transactions import DevicePayload, RegisterDevice
from gridpact.ledger.rules.device_limits import Rating, SetRating, SetUnitLimits, UnitLimits
from gridpact.ledger.rules.fuel_history import Fuel, fuel_key

_BANK_KEYS = {"iban", "bic", "holder", "signed", "mandate", "last_used", "vat"}


class Difference(NamedTuple):
    """A field that changes. An empty value means that the field is not set."""

    key: str
    point: str
    """The metering point to which the field belongs, if any."""
    old: Value
    new: Value

    @property
    def label(self) -> Message:
        """The field's name."""
        return LABELS[self.key]


class Change(NamedTuple):
    """The differences of one member."""

    member: Member
    differences: list[Difference]


@dataclass(frozen=True, slots=True)
class Preview:
    """An update as the office sees it before confirming."""

    update: Update
    joined: list[Change]
    changed: list[Change]

    @property
    def is_empty(self) -> bool:
        """Whether the update would write nothing new."""
        return not (self.joined or self.changed or self.update.tasks or self.update.instructions)

    @property
    def needs_confirmation(self) -> bool:
        """Whether the update affects the ledger or money, or may be a mistaken handover."""
        keys = {item.key for change in self.changed for item in change.differences}
        has_effects = (
            self.joined or self.update.tasks or self.update.remarks or self.update.obstacles
        )
        return bool(has_effects or keys & {*_BANK_KEYS, "name", "id", "direction", "own", "group"})


def build_preview(office: Office, update: Update) -> Preview:
    """Compare an update with the stored members."""
    people, currency = read_people(office.folder), office.settings.currency
    known, old_sites = (
        {person.id: person.member for person in people},
        get_mode(office).read_sites(people),
    )
    new_sites = _plan_sites(office, old_sites, update)
    joined: list[Change] = []
    changed: list[Change] = []
    for person in update.people:
        old, new = known.get(person.id), person.member
        old_site, new_site = old_sites.get(person.id, Site()), new_sites[person.id]
        if (old, old_site) == (new, new_site):
            continue
        pairs = [
            ("", format_details(old, old_site) if old else {}, format_details(new, new_site)),
            *_pair_points(old, new),
        ]
        differences = [
            Difference(key, point, *(describe_value(key, text, currency) for text in texts))
            for point, before, after in pairs
            for key in {**before, **after}
            for texts in [(before.get(key, ""), after.get(key, ""))]
            if texts[0] != texts[1] and (key != "household" or old or new.plant_w)
        ]
        if differences:
            (changed if old else joined).append(Change(new, differences))
    return Preview(update, joined, changed)


def _plan_sites(office: Office, sites: dict[str, Site], update: Update) -> dict[str, Site]:
    """Return each member's plant and bus after an update; an empty cell removes no plant."""
    planned = defaultdict(Site, sites)
    if replaced := [fuel_key(t.body.owner) for t in update.tasks if isinstance(t.body, SetFuel)]:
        # A plant that loses its fuel has its registered technology again.
        office = office.with_changes(dict.fromkeys(replaced))
    planned |= get_mode(office).read_sites(update.people)
    for member_id, technology in update.technologies.items():
        planned[member_id] = planned[member_id]._replace(technology=technology)
    for member_id, bus in update.buses.items():
        planned[member_id] = planned[member_id]._replace(bus=bus)
    for person, instructions in update.instructions:
        if kilowatts := instructions.get("plant_kw"):
            planned[person.id] = planned[person.id]._replace(plant_w=round(kilowatts * W_PER_KW))
    for _, body, payload, _ in update.tasks:
        if isinstance(body, RegisterDevice) and isinstance(payload, DevicePayload):
            planned[body.owner] = planned[body.owner]._replace(
                plant_w=payload.terms.capacity_w, technology=payload.terms.technology
            )
        elif isinstance(body, SetUnitLimits) and isinstance(payload, UnitLimits):
            planned[body.owner] = planned[body.owner]._replace(plant_w=payload.p_max_w)
        elif isinstance(body, SetRating) and isinstance(payload, Rating):
            planned[body.owner] = planned[body.owner].apply_rating(payload)
        elif isinstance(body, SetFuel) and isinstance(payload, Fuel):
            planned[body.owner] = planned[body.owner].apply_fuel(payload)
    return planned


def _pair_points(old: Member | None, new: Member) -> Iterator[tuple[str, Fields, Fields]]:
    """Yield each metering point with its old and its new fields, ordered by start date."""
    sides: dict[str, tuple[list[Fields], list[Fields]]] = defaultdict(lambda: ([], []))
    for side, member in enumerate((old, new)):
        if member is not None:
            for holding in sorted(member.points, key=lambda holding: holding.first_day):
                fields = format_point(member, holding)
                sides[key_of(fields["point"])][side].append(fields)
    for olds, news in sides.values():
        for before, after in zip_longest(olds, news):
            yield (after or before)["point"], before or {}, after or {}
