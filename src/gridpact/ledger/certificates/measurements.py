"""Retention of final meter readings as the basis for issuing and retiring certificates.

Readings are archived when a slot becomes final. In a market with a certificate zone, their values
are retained as one list per register and day.
"""

from collections.abc import Mapping, Sequence
from typing import cast

from gridpact.core.model import SlotReadings, SlotState
from gridpact.core.model.certificates import (
    DailyUse,
    Device,
    FinalSlots,
    MeasuredDay,
    Registers,
)
from gridpact.ledger.certificates.bundles import pad_to_slots
from gridpact.ledger.certificates.devices import devices_by_owner, is_certifiable, output_max_wh
from gridpact.ledger.certificates.export_limits import deduct_excess
from gridpact.ledger.certificates.keys import (
    DEVICE_READINGS,
    final_slots_key,
    measured_key,
    use_key,
)
from gridpact.ledger.certificates.premiums import premiums_on
from gridpact.ledger.certificates.pro_rata import CertifiedOutput, list_green_buyers, pair_again
from gridpact.ledger.certificates.sales import MemberTrades, sum_by_member
from gridpact.ledger.certificates.usage import NO_USE, write_use
from gridpact.ledger.certificates.zone_totals import Change, add_to_sums
from gridpact.ledger.certificates.zones import require_zone
from gridpact.ledger.days.trading import PRO_RATA_SINCE, has_estimated_output
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Rules
from gridpact.ledger.rules.keys import position_group, slot_key
from gridpact.ledger.rules.terms import StateReader, is_real_market
from gridpact.ledger.settlement import choose_readings

RegisterReadings = dict[str, dict[str, tuple[list[int], list[int]]]]
"""Import and export per slot, by owner and register."""
NOTHING_MEASURED = MeasuredDay([], [], [], [], [], [], [])
"""The empty readings of a day that has no final slot yet."""


def keep_final_slots(draft: Draft, rules: Rules, market: Market, starts: range) -> None:
    """Retain the readings of slots that are becoming final, if the market has a zone."""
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
    """Append newly final slots, with members' readings and trades, to the records of their day."""
    final = draft.get(final_slots_key(day), FinalSlots) or FinalSlots([])
    slots, before = [*final.starts_s, *starts], len(final.starts_s)
    draft.put(final_slots_key(day), FinalSlots(slots))
    opened = openings(draft, market.market, slots)
    by_owner = _collect_readings(draft, market.market, starts)
    premiums = premiums_on(rules, draft, market.market, day)
    list_sales = rules.mechanism(market.market).sales
    sales = [
        list_sales(draft, market, at_s, draft.require(slot_key(market.market, at_s), SlotState))
        for at_s in starts
    ]
    plants = {
        owner: {
            name: unit for name, unit in owned.items() if is_certifiable(draft, owner, unit, day)
        }
        for owner, owned in devices.items()
    }
    allowed_wh = {}
    for owner in filter(devices.__contains__, by_owner):
        given_wh = {register: given for register, (_, given) in by_owner[owner].items()}
        allowed_wh[owner] = deduct_excess(
            draft, draft.rules_version, market, owner, day, starts, given_wh
        )
    certified_wh: list[dict[str, int]] = [{} for _ in starts]
    if draft.rules_version >= PRO_RATA_SINCE and is_real_market(draft, market.market):
        lengths_s = lengths_of(rules, draft, market.market, starts)
        measured_devices = {
            owner: owned
            for owner, owned in plants.items()
            if not has_estimated_output(draft, market.market, owner, day)
        }
        outputs = _list_outputs(
            draft, rules, measured_devices, allowed_wh, opened[before:], lengths_s
        )
        green_buyers = list_green_buyers(draft)
        sales = [pair_again(*slot, green_buyers) for slot in zip(sales, outputs, strict=True)]
        certified_wh = _get_energies(outputs)
    elif premiums:
        certified_wh = _get_energies(
            _list_outputs(draft, rules, plants, allowed_wh, opened[before:])
        )
    traded = sum_by_member(sales, before, premiums, certified_wh)
    generated: dict[tuple[str, str], int] = {}
    elsewhere: dict[tuple[str, str], int] = {}
    for key in draft.group(f"measured/{day}"):
        by_owner.setdefault(owner_of(key), {})  # owners without new readings need padding
    for owner, readings in sorted(by_owner.items()):
        owned = devices.get(owner, {})
        measured = draft.get(measured_key(owner, day), MeasuredDay) or NOTHING_MEASURED
        registers = _extend_registers(measured, readings, before, len(starts))
        for name, device in plants.get(owner, {}).items():
            register = register_of(name, device)
            if register not in readings:
                continue
            new_wh = active_wh(device, registers[register].given_wh, opened)[before:]
            source = (device.terms.zone, device.terms.technology)
            generated[source] = generated.get(source, 0) + sum(new_wh)
            if device.terms.official_go:
                registers[register].elsewhere_wh[before:] = new_wh
                elsewhere[source] = elsewhere.get(source, 0) + sum(new_wh)
        exchanged = traded.get(owner) or MemberTrades.nothing(len(starts))
        draft.put(
            measured_key(owner, day),
            MeasuredDay(
                slots,
                [registers[name] for name in sorted(registers)],
                [*pad_to_slots(measured.bought_wh, before), *exchanged.bought_wh],
                [*pad_to_slots(measured.sold_wh, before), *exchanged.sold_wh],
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
            used_wh=[
                *pad_to_slots(use.used_wh, before),
                *used_wh(registers, owned, opened, before),
            ],
            retired_wh=pad_to_slots(use.retired_wh, len(slots)),
        )
    for (zone, technology), energy_wh in sorted(generated.items()):
        change = Change(generated_wh=energy_wh, elsewhere_wh=elsewhere.get((zone, technology), 0))
        add_to_sums(draft, zone, day, technology, change)


def _list_outputs(
    draft: Draft,
    rules: Rules,
    devices: Mapping[str, Mapping[str, Device]],
    outputs_wh: Mapping[str, Mapping[str, Sequence[int]]],
    opened: Sequence[int],
    lengths_s: Sequence[int] = (),
) -> list[dict[str, CertifiedOutput]]:
    """Return, per slot and owner, the output whose certificates are delivered with trades.

    Args:
        devices: the devices that can earn certificates, by owner and id.
        outputs_wh: the output within the export limits, by owner and register.
        lengths_s: the lengths of the slots, if output beyond a device's capacity is left out.
    """
    by_slot: list[dict[str, CertifiedOutput]] = [{} for _ in opened]
    for owner, registers in outputs_wh.items():
        for name, device in devices.get(owner, {}).items():
            register, terms = register_of(name, device), device.terms
            if register not in registers or terms.official_go:
                continue
            if require_zone(rules, draft, terms.zone).scheme.with_trades:
                given_wh = active_wh(device, registers[register], opened)
                if lengths_s:
                    given_wh = certifiable_wh(device, given_wh, opened, lengths_s)
                for outputs, energy_wh in zip(by_slot, given_wh, strict=True):
                    technology, earlier_wh = outputs.get(owner, (terms.technology, 0))
                    outputs[owner] = CertifiedOutput(technology, earlier_wh + energy_wh)
    return by_slot


def _get_energies(by_slot: Sequence[Mapping[str, CertifiedOutput]]) -> list[dict[str, int]]:
    return [{owner: output.energy_wh for owner, output in slot.items()} for slot in by_slot]


def certifiable_wh(
    device: Device, given_wh: Sequence[int], opened: Sequence[int], lengths_s: Sequence[int]
) -> list[int]:
    """Return a device's output per slot since its registration, up to its capacity."""
    return [
        min(energy_wh, output_max_wh(device.terms, length_s))
        for energy_wh, length_s in zip(active_wh(device, given_wh, opened), lengths_s, strict=True)
    ]


def openings(state: StateReader, market: str, starts: Sequence[int]) -> list[int]:
    """Return the number of the phase that opened each slot."""
    slots = (state.get(slot_key(market, start_s), SlotState) for start_s in starts)
    return [cast("SlotState", slot).opened_phase for slot in slots]


def lengths_of(rules: Rules, draft: Draft, market: str, starts: Sequence[int]) -> list[int]:
    """Return the length of each slot, in seconds."""
    terms = rules.markets[market]
    return [end_of_slot_s(draft, terms, start_s) - start_s for start_s in starts]


def active_wh(device: Device, given_wh: Sequence[int], opened: Sequence[int]) -> list[int]:
    """Return a device's output per slot, with 0 for slots opened before its registration."""
    return [
        energy_wh if device.since_phase <= phase else 0
        for energy_wh, phase in zip(given_wh, opened, strict=True)
    ]


def register_of(device_id: str, device: Device) -> str:
    """Return the name of the register that measures a device.

    A meter id contains no slash, so it never equals the name of a submeter's register.
    """
    return f"device/{device_id}" if device.terms.submetered else device.terms.meter


def _collect_readings(draft: Draft, market: str, starts: Sequence[int]) -> RegisterReadings:
    """Return the effective readings by owner, and delete the device readings from the state."""
    by_owner: RegisterReadings = {}
    for index, start_s in enumerate(starts):
        for namespace in ("readings", DEVICE_READINGS):
            for key in draft.group(position_group(namespace, market, start_s)):
                registers = by_owner.setdefault(owner_of(key), {})
                for reading in choose_readings(draft.require(key, SlotReadings).readings):
                    name = (
                        f"device/{reading.meter}" if namespace == DEVICE_READINGS else reading.meter
                    )
                    if name not in registers:
                        registers[name] = [0] * len(starts), [0] * len(starts)
                    taken, given = registers[name]
                    taken[index], given[index] = reading.import_wh, reading.export_wh
                if namespace == DEVICE_READINGS:
                    draft.delete(key)
    return by_owner


def _extend_registers(
    measured: MeasuredDay,
    readings: Mapping[str, tuple[list[int], list[int]]],
    before: int,
    more: int,
) -> dict[str, Registers]:
    """Append `more` slots to the readings of each meter and device; missing readings are zeros."""
    known = {entry.register: entry for entry in measured.registers}
    nothing = [0] * more
    extended = {}
    for register in known.keys() | readings.keys():
        taken, given = readings.get(register, (nothing, nothing))
        previous = known.get(register) or Registers(register, [], [], [], [], [], [])
        extended[register] = Registers(
            register,
            [*pad_to_slots(previous.taken_wh, before), *taken],
            [*pad_to_slots(previous.given_wh, before), *given],
            pad_to_slots(previous.certified_wh, before + more),
            pad_to_slots(previous.elsewhere_wh, before + more),
            pad_to_slots(previous.numbered, before + more),
            pad_to_slots(previous.charged_wh, before + more),
        )
    return extended


def used_wh(
    registers: Mapping[str, Registers],
    devices: Mapping[str, Device],
    opened: Sequence[int],
    first: int,
) -> list[int]:
    """Return a member's consumption in each slot of a day, starting at index `first`.

    A meter measures only the exchange with the grid. With submetered devices behind it,
    self-consumed output is added and storage charging is subtracted.
    """
    used = [0] * (len(opened) - first)
    for register, meter in registers.items():
        if "/" in register:
            continue
        inside = [
            (device.since_phase, registers[behind])
            for name, device in devices.items()
            if device.terms.submetered
            and device.terms.meter == register
            and (behind := register_of(name, device)) in registers
        ]
        for index in range(first, len(opened)):
            energy_wh = meter.taken_wh[index]
            present = [submeter for since, submeter in inside if since <= opened[index]]
            if present:
                energy_wh += sum(
                    submeter.given_wh[index] - submeter.taken_wh[index] for submeter in present
                )
                energy_wh -= meter.given_wh[index]
            used[index - first] += max(0, energy_wh)
    return used
