"""Audit checks that every certified Wh is accounted for exactly once."""

from collections import Counter, defaultdict
from collections.abc import Iterable
from itertools import chain, pairwise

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
from gridpact.ledger.kernel import Draft, Entry, State, owner_of
from gridpact.ledger.rules.interfaces import Rules


def days_of(keys: Iterable[str]) -> list[str]:
    """Return the days whose certificates or readings are among these state entries."""
    prefixes = ("certificates/", "measured/", "zone-day/")
    return sorted({key.split("/")[2] for key in keys if key.startswith(prefixes)})


def certificate_residuals(state: State, days: Iterable[str]) -> list[str]:
    """Return a message for each inconsistency in the certificates of these days.

    Every certificate must be issued once and then be held, retired, expired or withdrawn. None may
    be held twice, exceed the metered energy, or exceed its producer's sale in the trade that it
    names. Holdings of closed accounts are deleted, so after a closure the held total may be lower.
    """
    problems = []
    for day in days:
        held: dict[tuple[str, str], int] = defaultdict(int)
        numbers: dict[tuple[str, int], list[tuple[int, int]]] = defaultdict(list)
        traded: Counter[tuple[str, int, int]] = Counter()
        for key in state.group(f"certificates/{day}"):
            holding = state.entries[key].value
            for bundle in holding.bundles if isinstance(holding, Holding) else ():
                held[bundle.origin.zone, bundle.origin.technology] += sum(bundle.counts)
                for index, (first, count) in enumerate(
                    zip(bundle.firsts, bundle.counts, strict=True)
                ):
                    if count:
                        numbers[bundle.origin.device, index].append((first, first + count))
                for index, (trade, count) in enumerate(
                    zip(bundle.trades, bundle.counts, strict=False)
                ):
                    if trade != NO_TRADE:
                        traded[bundle.origin.device, index, trade] += count
        for (device, index), runs in numbers.items():
            runs.sort()
            if any(end > first for (_, end), (first, _) in pairwise(runs)):
                problems.append(f"certificates of {device}, {day}, slot {index}: held twice")
        problems += _sums_that_differ(state, day, held)
        problems += _beyond_metered(state, day)
        problems += _beyond_sold(state, day, traded)
    return problems


def _has_closure(state: State) -> bool:
    return bool(state.entries.list_keys("closure/"))


def _sums_that_differ(state: State, day: str, held: dict[tuple[str, str], int]) -> list[str]:
    problems = []
    for key in state.group(f"zone-day/{day}"):
        sums, zone = state.entries[key].value, key.split("/")[1]
        for totals in sums.sources if isinstance(sums, ZoneDay) else ():
            outstanding = totals.issued - totals.retired - totals.expired - totals.withdrawn
            in_holdings = held.pop((zone, totals.technology), 0)
            if in_holdings > outstanding or (in_holdings < outstanding and not _has_closure(state)):
                text = f"{in_holdings} certificates are held, but {outstanding} are outstanding"
                problems.append(f"{key}, {totals.technology}: {text}")
    return problems + [f"certificates of {source}, {day}: never issued" for source in sorted(held)]


def _beyond_metered(state: State, day: str) -> list[str]:
    return [
        f"{measured_key(owner_of(key), day)}, {register.register}: more energy is certified than "
        "was metered"
        for key in state.group(f"measured/{day}")
        if isinstance(measured := state.entries[key].value, MeasuredDay)
        for register in measured.registers
        if any(
            certified_wh + elsewhere_wh > given_wh
            for certified_wh, elsewhere_wh, given_wh in zip(
                register.certified_wh, register.elsewhere_wh, register.given_wh, strict=True
            )
        )
    ]


def beyond_capacity(rules: Rules, state: State, days: Iterable[str]) -> list[str]:
    """Return a message for each device with more certified energy than its capacity allows.

    Devices of closed accounts cannot be checked.
    """
    draft = Draft(state, 0)
    market = certified_market(rules, draft)
    devices = devices_by_owner(draft) if market is not None else {}
    problems = []
    for day in days if devices else ():
        final = draft.get(final_slots_key(day), FinalSlots)
        if final is None or market is None:
            continue
        lengths_s = lengths_of(rules, draft, market, final.starts_s)
        for owner, owned in devices.items():
            measured = draft.get(measured_key(owner, day), MeasuredDay)
            registers = {entry.register: entry for entry in measured.registers} if measured else {}
            for name, device in owned.items():
                register = registers.get(register_of(name, device))
                if device.terms.technology == LOAD or register is None:
                    continue
                pairs = zip(register.certified_wh, lengths_s, strict=False)
                if any(wh > output_max_wh(device.terms, length_s) for wh, length_s in pairs):
                    problems.append(
                        f"certificates of {name}, {day}: they cover more energy than the device's "
                        "capacity allows"
                    )
    return problems


def _beyond_sold(state: State, day: str, traded: Counter[tuple[str, int, int]]) -> list[str]:
    """Check that certificates delivered with a trade do not exceed the producer's sale in it.

    Producers with closed accounts cannot be checked.
    """
    if not traded:
        return []
    owners = {key.split("/")[2]: owner_of(key) for key in state.group("device")}
    certified: Counter[tuple[str, int, int]] = Counter()
    for (device, index, trade), count in traded.items():
        if device in owners:
            certified[owners[device], index, trade] += count
    sold_wh: Counter[tuple[str, int, int]] = Counter()
    for key in state.group(f"measured/{day}"):
        measured = state.entries[key].value
        for part in measured.sold if isinstance(measured, MeasuredDay) else ():
            sold_wh[owner_of(key), part.place, part.trade] += part.energy_wh
    return [
        f"certificates of {owner}, {day}, slot {index}: exceed the energy sold in trade {trade}"
        for (owner, index, trade), count in sorted(certified.items())
        if count > sold_wh[owner, index, trade]
    ]


def zone_residuals(state: State, archived: Iterable[tuple[str, Entry]] = ()) -> list[str]:
    """Return a message for each zone whose issuance does not match its certified metered energy.

    Over all days, certified energy must equal the certificates not withdrawn, plus the devices'
    carried remainders, minus their deficits. The check is skipped once any account has been closed.
    """
    unit_wh = {
        key.split("/")[2]: Draft(state, 0).require(key, Zone).scheme.certificate_wh
        for key in state.entries.list_keys("zone/")
    }
    if not unit_wh or _has_closure(state):
        return []
    energy_wh: dict[str, int] = defaultdict(int)
    zones: dict[tuple[str, str], str] = {}
    for key in state.group("device"):
        device, (_, owner, name) = state.entries[key].value, key.split("/")
        if isinstance(device, Device) and device.terms.technology != LOAD:
            zones[owner, register_of(name, device)] = device.terms.zone
            energy_wh[device.terms.zone] += device.carried_wh - device.deficit_wh
    keys = state.entries.list_keys("zone-day/") + state.entries.list_keys("measured/")
    for key, entry in chain(archived, ((key, state.entries[key]) for key in keys)):
        if isinstance(entry.value, ZoneDay):
            zone = key.split("/")[1]
            for source in entry.value.sources:
                energy_wh[zone] += (source.issued - source.withdrawn) * unit_wh[zone]
        elif isinstance(entry.value, MeasuredDay):
            for register in entry.value.registers:
                if any(register.certified_wh):
                    energy_wh[zones[owner_of(key), register.register]] -= sum(register.certified_wh)
    return [
        f"zone {zone}: certificates and remainders exceed the metered energy by {wh} Wh"
        for zone, wh in sorted(energy_wh.items())
        if wh
    ]
