"""The comparison of a day's certificates with its latest readings, which `restatement` acts on."""

from collections.abc import Sequence
from dataclasses import dataclass

from msgspec.structs import replace

from gridpact.core.model import Metering, SlotState
from gridpact.core.model.certificates import (
    Device,
    FinalSlots,
    MeasuredDay,
    PlantDay,
    Registers,
    Scheme,
    SlotTrades,
    Zone,
)
from gridpact.ledger.certificates.devices import devices_by_owner, is_certifiable
from gridpact.ledger.certificates.export_limits import deduct_excess
from gridpact.ledger.certificates.holdings import is_expired
from gridpact.ledger.certificates.keys import SLOT_TRADES, final_slots_key
from gridpact.ledger.certificates.measurements import (
    certifiable_wh,
    lengths_of,
    openings,
)
from gridpact.ledger.certificates.plant_days import count_repaid, get_plant_day, list_official
from gridpact.ledger.days.corrections import DividedDay, Exchange, SlotShare
from gridpact.ledger.days.memberships import takes_part
from gridpact.ledger.days.records import read_by_member
from gridpact.ledger.days.trading import NO_ENERGY, PRO_RATA_SINCE
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Rules, Sale, rules_version
from gridpact.ledger.rules.keys import metering_key, slot_key


@dataclass(frozen=True, slots=True)
class Restatement:
    """A day whose certificates do not match its latest readings."""

    rules: Rules
    market: str
    day: str
    zone_name: str
    zone: Zone
    starts_s: list[int]
    opened: list[int]
    """Number of the phase that opened each slot."""
    shares: dict[str, list[SlotShare]]
    """Each member's corrected energy, in the order of `starts_s`."""
    registers: dict[str, Registers]
    """Each member's corrected readings, with the energy that is certified so far."""
    plants: dict[str, tuple[str, Device]]
    """The id and record of each producer's plant."""
    due_wh: dict[str, list[int]]
    """The energy that should be certified, by producer."""
    trades: dict[str, SlotTrades]
    absent: set[str]
    """The members with readings or trades whose membership does not include the day."""
    contracts: dict[int, list[Sale]]
    """The corrected contracts, by the start of each slot whose pairs the ledger has."""


def plan_restatement(
    rules: Rules,
    draft: Draft,
    market: str,
    day: str,
    slots_s: Sequence[int],
    divided: DividedDay,
) -> Restatement | None:
    """Compare a day's certificates with its latest energy; return None if nothing is to be done.

    Args:
        slots_s: the starts of the day's slots.
        divided: each member's energy in these slots.
    """
    final, zones = draft.get(final_slots_key(day), FinalSlots), draft.group(f"zone/{market}")
    version = rules_version(rules, draft)
    if final is None or len(zones) != 1 or version < PRO_RATA_SINCE:
        return None
    zone, starts_s = draft.require(zones[0], Zone), final.starts_s
    shares = divided.corrected
    plants, measured = {}, read_measured(draft, day)
    trades = read_by_member(draft, SLOT_TRADES, market, day, SlotTrades)
    absent = {
        owner
        for owner in {*shares, *measured, *trades}
        if not takes_part(draft, market, owner, day)
    }
    # The meter of a member that had left or not yet joined counts nothing for the community.
    shares = {owner: own for owner, own in shares.items() if owner not in absent}
    for owner in sorted(absent.intersection(measured)):
        shares[owner] = _list_empty_shares(draft, market, slots_s)
    for owner, devices in devices_by_owner(draft).items():
        for name, unit in devices.items():
            if unit.terms.submetered:
                return None  # The daily files have no readings of a submeter.
            if is_certifiable(draft, owner, unit, day) and owner in shares:
                plants[owner] = name, unit
    if is_expired(rules, draft, zone, day) or not set(starts_s) <= set(slots_s):
        return None
    if any(len(m.registers) > 1 for m in measured.values()):
        return None  # A member's energy is a sum, which cannot be divided among several meters.
    opened, lengths_s = (
        openings(draft, market, starts_s),
        lengths_of(rules, draft, market, starts_s),
    )
    places = [slots_s.index(start_s) for start_s in starts_s]
    ordered = {owner: [own[place] for place in places] for owner, own in shares.items()}
    registers, due_wh = {}, {}
    is_changed = is_reissuable(zone.scheme) and any(
        bool(own.is_absent) != (owner in absent) for owner, own in trades.items()
    )
    for owner, own in ordered.items():
        if (before := get_register(draft, owner, measured.get(owner), len(starts_s))) is None:
            continue
        device = plants[owner][1] if owner in plants else None
        noted = get_plant_day(rules, draft, owner, day)
        after = registers[owner] = _correct_register(before, own, device, noted)
        is_changed |= after != before
        is_changed |= bool(zone.scheme.with_trades) and _differs(measured.get(owner), own)
        if device is not None and device.terms.meter == after.register:
            given_wh = {after.register: after.given_wh}
            allowed_wh = deduct_excess(
                draft, version, rules.markets[market], owner, day, starts_s, given_wh
            )
            output_wh = certifiable_wh(device, allowed_wh[after.register], opened, lengths_s)
            is_estimated = any(share.energy.estimated and share.energy.export_wh for share in own)
            due_wh[owner] = [
                0 if is_estimated else max(0, energy_wh - official_wh)
                for energy_wh, official_wh in zip(output_wh, after.elsewhere_wh, strict=True)
            ]
            is_changed |= due_wh[owner] != after.certified_wh
            if is_reissuable(zone.scheme):
                # The day has certificates without energy, or repaid a deficit that is cancelled.
                repaid_wh = count_repaid(noted, after)
                is_changed |= repaid_wh < 0 or bool(repaid_wh and device.carried_wh)
    if not is_changed:
        return None
    plants = {owner: plants[owner] for owner in due_wh}
    name = zones[0].rpartition("/")[2]
    return Restatement(
        rules,
        market,
        day,
        name,
        zone,
        starts_s,
        opened,
        ordered,
        registers,
        plants,
        due_wh,
        trades,
        absent,
        divided.contracts,
    )


def is_reissuable(scheme: Scheme) -> bool:
    """Return whether a scheme's certificates concern only their own day, so it can be redone."""
    return bool(scheme.with_trades and scheme.same_slot and scheme.certificate_wh == 1)


def _list_empty_shares(draft: Draft, market: str, slots_s: Sequence[int]) -> list[SlotShare]:
    slots = (draft.require(slot_key(market, start_s), SlotState) for start_s in slots_s)
    nothing = Exchange(0, 0, 0, 0)
    return [SlotShare(slot.tariff, NO_ENERGY, nothing, nothing) for slot in slots]


def read_measured(draft: Draft, day: str) -> dict[str, MeasuredDay]:
    """Return every member's final readings of a day."""
    return {
        owner_of(key): draft.require(key, MeasuredDay) for key in draft.group(f"measured/{day}")
    }


def get_register(
    draft: Draft, owner: str, measured: MeasuredDay | None, slots: int
) -> Registers | None:
    """Return a member's stored readings, or zeros if its membership was entered after the day."""
    if measured is not None and measured.registers:
        return measured.registers[0]
    metering = draft.get(metering_key(owner), Metering)
    if metering is None or not metering.meters:
        return None
    return Registers(metering.meters[0].meter, *([0] * slots for _ in range(6)))


def _correct_register(
    before: Registers, shares: Sequence[SlotShare], device: Device | None, noted: PlantDay
) -> Registers:
    given_wh = [share.energy.export_wh for share in shares]
    is_official = bool(device and device.terms.official_go)
    elsewhere_wh = [
        energy_wh if is_official or is_reported else 0
        for energy_wh, is_reported in zip(given_wh, list_official(noted, before), strict=True)
    ]
    taken_wh = [share.energy.import_wh for share in shares]
    return replace(before, taken_wh=taken_wh, given_wh=given_wh, elsewhere_wh=elsewhere_wh)


def _differs(measured: MeasuredDay | None, shares: Sequence[SlotShare]) -> bool:
    """Return whether a member's purchases or sales are not those that certificates followed."""
    nothing = [0] * len(shares)
    before = (measured.bought_wh, measured.sold_wh) if measured else (nothing, nothing)
    return before != ([s.bought.total_wh for s in shares], [s.sold.total_wh for s in shares])
