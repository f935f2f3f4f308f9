"""Whether every certified Wh is in one place: what auditors check beside money and energy."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable
from itertools import pairwise

from gridpact.core.model.certificates import (
    NO_TRADE,
    Device,
    FinalSlots,
    Holding,
    MeasuredDay,
    Zone,
    ZoneDay,
)
from gridpact.ledger.certificates.devices import LOAD, devices_by_owner, output_max_wh
from gridpact.ledger.certificates.keys import final_slots_key, measured_key
from gridpact.ledger.certificates.measurements import lengths_of, register_of
from gridpact.ledger.certificates.zones import certified_market
from gridpact.ledger.kernel import Draft, State, owner_of
from gridpact.ledger.rules.interfaces import Rules


def days_of(keys: Iterable[str]) -> list[str]:
    """Return the days whose certificates or readings are among these state entries."""
    kinds = ("certificates", "measured", "zone-day")
    return sorted({key.split("/")[2] for key in keys if key.partition("/")[0] in kinds})


def certificate_residuals(state: State, days: Iterable[str]) -> list[str]:
    """Return everything about the certificates of these days that does not add up, in words.

    Each was issued once and is held, retired, expired or withdrawn; none is held twice; none stands
    for energy that no meter saw; none names a trade in which its producer sold less. Members who
    left took what they held with them.
    """
    found = []
    left = any(key.startswith("closure/") for key in state.entries)
    for day in days:
        held: dict[tuple[str, str], int] = defaultdict(int)
        numbers: dict[tuple[str, int], list[tuple[int, int]]] = defaultdict(list)
        traded: Counter[tuple[str, int, int]] = Counter()
        for key in state.group(f"certificates/{day}"):
            holding = state.entries[key].value
            for bundle in holding.bundles if isinstance(holding, Holding) else ():
                held[bundle.origin.zone, bundle.origin.technology] += sum(bundle.counts)
                for place, (first, count) in enumerate(
                    zip(bundle.firsts, bundle.counts, strict=True)
                ):
                    if count:
                        numbers[bundle.origin.device, place].append((first, first + count))
                for place, (trade, count) in enumerate(
                    zip(bundle.trades, bundle.counts, strict=False)
                ):
                    if trade != NO_TRADE:
                        traded[bundle.origin.device, place, trade] += count
        for (device, place), runs in numbers.items():
            runs.sort()
            if any(end > first for (_, end), (first, _) in pairwise(runs)):
                found.append(f"certificates of {device}, {day}, slot {place}: two hold the same")
        found += _sums_that_differ(state, day, held, left=left)
        found += _beyond_metered(state, day)
        found += _beyond_sold(state, day, traded)
    return found


def _sums_that_differ(
    state: State, day: str, held: dict[tuple[str, str], int], *, left: bool
) -> list[str]:
    found = []
    for key in state.group(f"zone-day/{day}"):
        sums, zone = state.entries[key].value, key.split("/")[1]
        for one in sums.sources if isinstance(sums, ZoneDay) else ():
            there = one.issued - one.retired - one.expired - one.withdrawn
            here = held.pop((zone, one.technology), 0)
            if here != there and not (left and here < there):
                text = f"{here} certificates held, {there} issued and not used up"
                found.append(f"{key}, {one.technology}: {text}")
    return found + [f"certificates of {source}, {day}: never issued" for source in sorted(held)]


def _beyond_metered(state: State, day: str) -> list[str]:
    return [
        f"{measured_key(owner_of(key), day)}, {seen.register}: more is certified than it saw"
        for key in state.group(f"measured/{day}")
        if isinstance(measured := state.entries[key].value, MeasuredDay)
        for seen in measured.registers
        if any(
            certified_wh + elsewhere_wh > given_wh
            for certified_wh, elsewhere_wh, given_wh in zip(
                seen.certified_wh, seen.elsewhere_wh, seen.given_wh, strict=True
            )
        )
    ]


def beyond_capacity(rules: Rules, state: State, days: Iterable[str]) -> list[str]:
    """Name registers of which more is certified than their devices can give, in words.

    Nothing can be said of devices whose owners have left.
    """
    draft = Draft(state, 0)
    market = certified_market(rules, draft)
    devices = devices_by_owner(draft) if market is not None else {}
    found = []
    for day in days if devices else ():
        final = draft.get(final_slots_key(day), FinalSlots)
        if final is None or market is None:
            continue
        lengths_s = lengths_of(rules, draft, market, final.starts_s)
        for owner, mine in devices.items():
            measured = draft.get(measured_key(owner, day), MeasuredDay)
            registers = {one.register: one for one in measured.registers} if measured else {}
            for name, device in mine.items():
                seen = registers.get(register_of(name, device))
                if device.terms.technology == LOAD or seen is None:
                    continue
                pairs = zip(seen.certified_wh, lengths_s, strict=False)
                if any(wh > output_max_wh(device.terms, length_s) for wh, length_s in pairs):
                    found.append(f"certificates of {name}, {day}: more than its capacity allows")
    return found


def _beyond_sold(state: State, day: str, traded: Counter[tuple[str, int, int]]) -> list[str]:
    """Compare certificates that went with trades with what their producers sold in these.

    Nothing can be said of producers who have left.
    """
    if not traded:
        return []
    owners = {key.split("/")[2]: owner_of(key) for key in state.group("device")}
    certified: Counter[tuple[str, int, int]] = Counter()
    for (device, place, trade), count in traded.items():
        if device in owners:
            certified[owners[device], place, trade] += count
    sold_wh: Counter[tuple[str, int, int]] = Counter()
    for key in state.group(f"measured/{day}"):
        measured = state.entries[key].value
        for part in measured.sold if isinstance(measured, MeasuredDay) else ():
            sold_wh[owner_of(key), part.place, part.trade] += part.energy_wh
    return [
        f"certificates of {owner}, {day}, slot {place}: more went with trade {trade} than was sold"
        for (owner, place, trade), count in sorted(certified.items())
        if count > sold_wh[owner, place, trade]
    ]


def zone_residuals(state: State) -> list[str]:
    """Compare what meters bear out with what was issued, over all days; in words.

    Certified energy is that of the certificates that were not withdrawn, and what devices carry on,
    less their deficits. Nothing can be said of zones in which a device's owner has left.
    """
    if any(key.startswith("closure/") for key in state.entries):
        return []
    energy_wh: dict[str, int] = defaultdict(int)
    unit_wh = {
        key.split("/")[2]: entry.value.scheme.certificate_wh
        for key, entry in state.entries.items()
        if isinstance(entry.value, Zone)
    }
    zones: dict[tuple[str, str], str] = {}
    for key in state.group("device"):
        device, (_, owner, name) = state.entries[key].value, key.split("/")
        if isinstance(device, Device) and device.terms.technology != LOAD:
            zones[owner, register_of(name, device)] = device.terms.zone
            energy_wh[device.terms.zone] += device.carried_wh - device.deficit_wh
    for key, entry in state.entries.items():
        if isinstance(entry.value, ZoneDay):
            zone = key.split("/")[1]
            for one in entry.value.sources:
                energy_wh[zone] += (one.issued - one.withdrawn) * unit_wh[zone]
        elif isinstance(entry.value, MeasuredDay):
            for seen in entry.value.registers:
                if any(seen.certified_wh):
                    energy_wh[zones[owner_of(key), seen.register]] -= sum(seen.certified_wh)
    return [
        f"zone {zone}: certificates and remainders stand for {wh} Wh more than meters saw"
        for zone, wh in sorted(energy_wh.items())
        if wh
    ]
