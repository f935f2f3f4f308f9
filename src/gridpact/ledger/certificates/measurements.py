"""Keep what meters saw of final slots, as the ground on which certificates are issued and retired.

Readings leave the state when a slot is final. Where a market has a zone of certificates, their
numbers stay: one list for each register and day.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from gridpact.core.model import SlotReadings, SlotState
from gridpact.core.model.certificates import (
    DailyUse,
    Device,
    FinalSlots,
    MeasuredDay,
    Registers,
)
from gridpact.ledger.certificates.bundles import fitted
from gridpact.ledger.certificates.devices import LOAD, devices_by_owner
from gridpact.ledger.certificates.keys import (
    DEVICE_READINGS,
    final_slots_key,
    measured_key,
    use_key,
)
from gridpact.ledger.certificates.premiums import premiums_on
from gridpact.ledger.certificates.sales import Traded, traded_in
from gridpact.ledger.certificates.usage import NO_USE, write_use
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.certificates.zones import require_zone
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import position_group, slot_key
from gridpact.ledger.settlement import choose_readings

Seen = dict[str, dict[str, tuple[list[int], list[int]]]]
"""Owner -> register -> (taken, given), slot by slot."""
NOTHING_MEASURED = MeasuredDay([], [], [], [], [], [], [])
"""A day before its first final slot."""


def keep_final_slots(draft: Draft, rules: Rules, market: Market, starts: range) -> None:
    """Keep the readings of slots that are about to become final, where a zone is open."""
    if not draft.group(f"zone/{market.market}"):
        return
    by_day: dict[str, list[int]] = {}
    for start_s in starts:
        slot = draft.require(slot_key(market.market, start_s), SlotState)
        by_day.setdefault(slot.tariff.billing_day, []).append(start_s)
    devices = devices_by_owner(draft)
    for day, of_day in by_day.items():
        _keep_day(draft, rules, market, day, of_day, devices)


def _keep_day(
    draft: Draft,
    rules: Rules,
    market: Market,
    day: str,
    starts: Sequence[int],
    devices: Mapping[str, Mapping[str, Device]],
) -> None:
    """Add slots to the lists of a day, which all have the same length afterwards."""
    held = draft.get(final_slots_key(day), FinalSlots) or FinalSlots([])
    slots, before = [*held.starts_s, *starts], len(held.starts_s)
    draft.put(final_slots_key(day), FinalSlots(slots))
    opened = openings(draft, market.market, slots)
    by_owner = _seen(draft, market.market, starts)
    premiums = premiums_on(draft, day)
    certified_wh = (
        _certified_wh(draft, rules, devices, by_owner, opened[before:])
        if premiums
        else [{} for _ in starts]
    )
    traded = traded_in(draft, rules, market, starts, before, premiums, certified_wh)
    generated: dict[tuple[str, str], int] = {}
    elsewhere: dict[tuple[str, str], int] = {}
    for key in draft.group(f"measured/{day}"):
        by_owner.setdefault(owner_of(key), {})  # all lists of a day are as long
    for owner, seen in sorted(by_owner.items()):
        mine = devices.get(owner, {})
        measured = draft.get(measured_key(owner, day), MeasuredDay) or NOTHING_MEASURED
        registers = _with_more(measured, seen, before, len(starts))
        for name, device in mine.items():
            register = register_of(name, device)
            if register not in seen or device.terms.technology == LOAD:
                continue
            new_wh = active_wh(device, registers[register].given_wh, opened)[before:]
            source = (device.terms.zone, device.terms.technology)
            generated[source] = generated.get(source, 0) + sum(new_wh)
            if device.terms.official_go:
                registers[register].elsewhere_wh[before:] = new_wh
                elsewhere[source] = elsewhere.get(source, 0) + sum(new_wh)
        exchanged = traded.get(owner) or Traded.nothing(len(starts))
        draft.put(
            measured_key(owner, day),
            MeasuredDay(
                slots,
                [registers[name] for name in sorted(registers)],
                [*fitted(measured.bought_wh, before), *exchanged.bought_wh],
                [*fitted(measured.sold_wh, before), *exchanged.sold_wh],
                [*measured.sold, *exchanged.sold],
                [*measured.bought, *exchanged.bought],
                [*measured.given_up, *exchanged.given_up],
            ),
        )
        use = draft.get(use_key(owner, day), DailyUse) or NO_USE
        write_use(
            draft,
            market,
            owner,
            day,
            starts_s=slots,
            used_wh=[*fitted(use.used_wh, before), *used_wh(registers, mine, opened, before)],
            retired_wh=fitted(use.retired_wh, len(slots)),
        )
    for (zone, technology), energy_wh in sorted(generated.items()):
        change = Change(generated_wh=energy_wh, elsewhere_wh=elsewhere.get((zone, technology), 0))
        add_to_sums(draft, zone, day, technology, change)


def _certified_wh(
    draft: Draft,
    rules: Rules,
    devices: Mapping[str, Mapping[str, Device]],
    seen: Seen,
    opened: Sequence[int],
) -> list[dict[str, int]]:
    """Return by slot and owner what devices gave whose certificates go with sold energy."""
    found: list[dict[str, int]] = [{} for _ in opened]
    for owner, registers in seen.items():
        for name, device in devices.get(owner, {}).items():
            register, terms = register_of(name, device), device.terms
            if register not in registers or terms.technology == LOAD or terms.official_go:
                continue
            if require_zone(rules, draft, terms.zone).scheme.with_trades:
                given_wh = active_wh(device, registers[register][1], opened)
                for of_slot, energy_wh in zip(found, given_wh, strict=True):
                    of_slot[owner] = of_slot.get(owner, 0) + energy_wh
    return found


def openings(draft: Draft, market: str, starts: Sequence[int]) -> list[int]:
    """Return the number of the phase that opened each slot."""
    return [draft.require(slot_key(market, start_s), SlotState).opened_phase for start_s in starts]


def lengths_of(rules: Rules, draft: Draft, market: str, starts: Sequence[int]) -> list[int]:
    """Return the length of each slot, in seconds."""
    terms = rules.markets[market]
    return [end_of_slot_s(draft, terms, start_s) - start_s for start_s in starts]


def active_wh(device: Device, given_wh: Sequence[int], opened: Sequence[int]) -> list[int]:
    """Return what a device gave in the slots that opened after it was registered."""
    return [
        energy_wh if device.since_phase <= phase else 0
        for energy_wh, phase in zip(given_wh, opened, strict=True)
    ]


def register_of(device_id: str, device: Device) -> str:
    """Return the name of the register that sees a device's output. Meters' ids have no slash."""
    return f"device/{device_id}" if device.terms.submetered else device.terms.meter


def _seen(draft: Draft, market: str, starts: Sequence[int]) -> Seen:
    """Return the readings that count, by owner. Those of devices leave the state."""
    found: Seen = {}
    for place, start_s in enumerate(starts):
        for what in ("readings", DEVICE_READINGS):
            for key in draft.group(position_group(what, market, start_s)):
                registers = found.setdefault(owner_of(key), {})
                for reading in choose_readings(draft.require(key, SlotReadings).readings):
                    name = f"device/{reading.meter}" if what == DEVICE_READINGS else reading.meter
                    if name not in registers:
                        registers[name] = [0] * len(starts), [0] * len(starts)
                    taken, given = registers[name]
                    taken[place], given[place] = reading.import_wh, reading.export_wh
                if what == DEVICE_READINGS:
                    draft.delete(key)
    return found


def _with_more(
    measured: MeasuredDay,
    seen: Mapping[str, tuple[list[int], list[int]]],
    before: int,
    more: int,
) -> dict[str, Registers]:
    """Return a member's registers of a day with more slots. Who has not reported saw nothing."""
    known = {one.register: one for one in measured.registers}
    nothing = [0] * more
    found = {}
    for register in known.keys() | seen.keys():
        taken, given = seen.get(register, (nothing, nothing))
        held = known.get(register) or Registers(register, [], [], [], [], [], [])
        found[register] = Registers(
            register,
            [*fitted(held.taken_wh, before), *taken],
            [*fitted(held.given_wh, before), *given],
            fitted(held.certified_wh, before + more),
            fitted(held.elsewhere_wh, before + more),
            fitted(held.numbered, before + more),
            fitted(held.charged_wh, before + more),
        )
    return found


def used_wh(
    registers: Mapping[str, Registers],
    devices: Mapping[str, Device],
    opened: Sequence[int],
    first: int,
) -> list[int]:
    """Return what a member used in each slot of a day, from place `first` on.

    A meter sees only what the home lacked. Where plants or storages behind it have registers of
    their own, what the home used of their output is added, and what a storage took is left out.
    """
    used = [0] * (len(opened) - first)
    for register, seen in registers.items():
        if "/" in register:
            continue
        inside = [
            (device.since_phase, registers[behind])
            for name, device in devices.items()
            if device.terms.submetered
            and device.terms.meter == register
            and (behind := register_of(name, device)) in registers
        ]
        for place in range(first, len(opened)):
            energy_wh = seen.taken_wh[place]
            present = [one for since, one in inside if since <= opened[place]]
            if present:
                energy_wh += sum(one.given_wh[place] - one.taken_wh[place] for one in present)
                energy_wh -= seen.given_wh[place]
            used[place - first] += max(0, energy_wh)
    return used
