"""Register devices, so that every register of a meter counts for one device at most."""

from __future__ import annotations

from collections.abc import Collection
from math import isqrt

from gridpact.core.model import Metering, Verdict
from gridpact.core.model.certificates import Device, DeviceTerms, ListedDevice, PowerLimits, Scheme
from gridpact.core.units import ceil_divide, floor_divide
from gridpact.ledger.certificates.keys import device_key, listed_key
from gridpact.ledger.certificates.transactions import DevicePayload, RegisterDevice
from gridpact.ledger.certificates.zones import zone_of
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.interfaces import Call, Claimed
from gridpact.ledger.rules.keys import metering_key, power_key

STORAGE, LOAD = "storage", "load"
"""Technologies that generate nothing."""
PERMILLE = 1000
OVERRUN_PERMILLE = 100
"""Above its capacity, what a device may give: inverters exceed it for a while, and meters err."""
SECONDS_PER_HOUR = 3600


def apply_register_device(
    claimed: Claimed, body: RegisterDevice, payload: DevicePayload
) -> Verdict:
    """Write the device with its owner's salt, and its id for everybody.

    Refusals: UNKNOWN_PARTY, ALREADY_REGISTERED, UNKNOWN_ZONE, ISSUER_FOREIGN, DEVICE_WRONG.
    """
    draft, terms = claimed.draft, payload.terms
    metering = draft.get(metering_key(body.owner), Metering)
    if metering is None or all(meter.meter != terms.meter for meter in metering.meters):
        return Verdict.UNKNOWN_PARTY
    verdict = register_device(claimed, body, payload)
    if verdict == Verdict.ACCEPTED and zone_of(claimed.rules, draft, terms.zone) is None:
        return Verdict.UNKNOWN_ZONE
    if verdict == Verdict.ACCEPTED:
        draft.put(listed_key(body.device), ListedDevice(terms.zone, draft.phase))
        draft.put(device_key(body.owner, body.device), Device(terms, draft.phase, 0, 0, 0, ""))
        mine = [device.terms for device in devices_of(draft, body.owner).values()]
        draft.put(power_key(body.owner), power_limits(mine))
    return verdict


def register_device(call: Call | Claimed, body: RegisterDevice, payload: DevicePayload) -> Verdict:
    """Ask for a new device. Its owner, meter and zone may still wait for the same barrier.

    Refusals: ALREADY_REGISTERED, ISSUER_FOREIGN, DEVICE_WRONG.
    """
    draft, terms = call.draft, payload.terms
    if draft.entry(listed_key(body.device)) is not None:
        return Verdict.ALREADY_REGISTERED
    zone = zone_of(call.rules, draft, terms.zone)
    if zone is not None and zone.issuer != call.sender:
        return Verdict.ISSUER_FOREIGN
    behind = [
        device.terms
        for device in devices_of(draft, body.owner).values()
        if device.terms.meter == terms.meter
    ]
    if (zone is not None and not _is_sound(terms, zone.scheme)) or not _is_apart(terms, behind):
        return Verdict.DEVICE_WRONG
    return Verdict.ACCEPTED


def _is_sound(terms: DeviceTerms, scheme: Scheme) -> bool:
    """Tell whether the technology gets certificates here and the numbers belong to it."""
    if terms.technology == LOAD:
        return not terms.efficiency_ppm
    if terms.technology not in scheme.technologies:
        return False
    if terms.technology == STORAGE:
        return bool(terms.submetered and terms.efficiency_ppm)
    return not terms.efficiency_ppm


def _is_apart(terms: DeviceTerms, behind: list[DeviceTerms]) -> bool:
    """Tell whether no Wh would be seen by two registers that get certificates.

    What a submetered plant generates passes the meter's export register too. So behind one meter
    there is one plant that the meter itself measures, or any number with registers of their own.
    """
    if terms.technology == LOAD:
        return True
    others = [other for other in behind if other.technology != LOAD]
    return not others or bool(terms.submetered and all(other.submetered for other in others))


def power_limits(devices: Collection[DeviceTerms]) -> PowerLimits:
    """Return what devices can give and take together, each within its own limits of P and Q.

    Source: [XIONG23], (4)-(5).
    """
    gives_w = takes_w = 0
    for one in devices:
        gives_w += _active_w(one.p_max_w, one.q_max_var, one.power_factor_permille)
        takes_w += _active_w(-one.p_min_w, -one.q_min_var, one.power_factor_permille)
    loads = sum(one.technology == LOAD for one in devices)
    return PowerLimits(gives_w if len(devices) > loads else None, takes_w if loads else None)


def output_max_wh(terms: DeviceTerms, length_s: int) -> int:
    """Return the most that can be certified of a device's output in a slot, begun Wh included.

    A roof of 9 kW in a quarter of an hour:

    >>> from gridpact.core.model.certificates import Support
    >>> terms = DeviceTerms(
    ...     "valley", "ann.meter", 0, "pv-rooftop", "valley", 9_000, 0, 9_000, 0, 0, 1_000, "",
    ...     Support.NONE, 0, 0,
    ... )
    >>> output_max_wh(terms, 900)
    2475
    """
    most = terms.capacity_w * (PERMILLE + OVERRUN_PERMILLE) * length_s
    return ceil_divide(most, PERMILLE * SECONDS_PER_HOUR)


def _active_w(most_w: int, most_var: int, factor_permille: int) -> int:
    """Return the most active power at which reactive power is within its limit too.

    >>> _active_w(9_000, 3_000, 800)
    4000
    """
    rest = PERMILLE**2 - factor_permille**2
    if not rest:
        return most_w
    return min(most_w, isqrt(floor_divide((most_var * factor_permille) ** 2, rest)))


def devices_of(draft: Draft, owner: str) -> dict[str, Device]:
    """Return a member's devices by id."""
    keys = (key for key in draft.group("device") if owner_of(key) == owner)
    return {key.split("/")[2]: draft.require(key, Device) for key in keys}


def devices_by_owner(draft: Draft) -> dict[str, dict[str, Device]]:
    """Return all devices by owner and id, in the order of ids."""
    found: dict[str, dict[str, Device]] = {}
    for key in draft.group("device"):
        _, owner, device = key.split("/")
        found.setdefault(owner, {})[device] = draft.require(key, Device)
    return found
