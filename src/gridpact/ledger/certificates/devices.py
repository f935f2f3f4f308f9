"""Device registration, which ensures that each meter register counts for at most one device."""

from collections.abc import Collection

from msgspec.structs import replace

from gridpact.core.model import Metering, Verdict
from gridpact.core.model.certificates import Device, DeviceTerms, ListedDevice, PowerLimits, Scheme
from gridpact.core.units import PERMILLE, SECONDS_PER_HOUR, ceil_divide
from gridpact.ledger.certificates.keys import device_key, listed_key
from gridpact.ledger.certificates.transactions import (
    DevicePayload,
    EnlargeDevice,
    EnlargementPayload,
    RegisterDevice,
)
from gridpact.ledger.certificates.zones import may_issue, require_zone, zone_of
from gridpact.ledger.kernel import Draft, owner_of
from gridpact.ledger.rules.device_limits import limit_active_w
from gridpact.ledger.rules.fuel_history import get_fuel
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.keys import metering_key, power_key
from gridpact.ledger.rules.terms import StateReader

STORAGE, LOAD = "storage", "load"
"""Technologies that generate nothing."""
ENLARGEMENT_SINCE = 7
"""First version of the rules in which a plant can be enlarged."""
OVERRUN_PERMILLE = 100
"""Tolerated output above capacity, to allow for brief inverter overload and meter error."""


def apply_register_device(
    claimed: DeferredContext, body: RegisterDevice, payload: DevicePayload
) -> Verdict:
    """Store the device as private data of its owner, and list its id publicly.

    Rejections: UNKNOWN_PARTY, ALREADY_REGISTERED, UNKNOWN_ZONE, ISSUER_FOREIGN, DEVICE_WRONG.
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
        _store_power_limits(draft, body.owner)
    return verdict


def register_device(
    call: Call | DeferredContext, body: RegisterDevice, payload: DevicePayload
) -> Verdict:
    """Request a device's registration; its owner, meter and zone may be pending too.

    Rejections: ALREADY_REGISTERED, ISSUER_FOREIGN, DEVICE_WRONG.
    """
    draft, terms = call.draft, payload.terms
    if draft.entry(listed_key(body.device)) is not None:
        return Verdict.ALREADY_REGISTERED
    zone = zone_of(call.rules, draft, terms.zone)
    if zone is not None and not may_issue(call.rules, draft, zone, call.sender):
        return Verdict.ISSUER_FOREIGN
    behind = [
        device.terms
        for device in devices_of(draft, body.owner).values()
        if device.terms.meter == terms.meter
    ]
    if (zone is not None and not _are_valid_terms(terms, zone.scheme)) or not _is_measured_once(
        terms, behind
    ):
        return Verdict.DEVICE_WRONG
    return Verdict.ACCEPTED


def enlarge_device(
    call: Call | DeferredContext, body: EnlargeDevice, payload: EnlargementPayload
) -> Verdict:
    """Request a larger capacity for a plant.

    A capacity never falls, because the audit compares the certificates of all days with it.

    Rejections: UNKNOWN_DEVICE, ISSUER_FOREIGN, DEVICE_WRONG unless it is a plant that grows.
    """
    device = call.draft.get(device_key(body.owner, body.device), Device)
    if device is None:
        return Verdict.UNKNOWN_DEVICE
    terms = device.terms
    zone = require_zone(call.rules, call.draft, terms.zone)
    if not may_issue(call.rules, call.draft, zone, call.sender):
        return Verdict.ISSUER_FOREIGN
    if terms.technology in (STORAGE, LOAD) or payload.capacity_w <= terms.capacity_w:
        return Verdict.DEVICE_WRONG
    return Verdict.ACCEPTED


def apply_enlargement(
    claimed: DeferredContext, body: EnlargeDevice, payload: EnlargementPayload
) -> Verdict:
    """Store the capacity for all certificates that are issued from now on.

    Rejections: those of `enlarge_device`.
    """
    if (verdict := enlarge_device(claimed, body, payload)) != Verdict.ACCEPTED:
        return verdict
    draft, key = claimed.draft, device_key(body.owner, body.device)
    device = draft.require(key, Device)
    p_max_w = max(device.terms.p_max_w, payload.capacity_w)
    terms = replace(device.terms, capacity_w=payload.capacity_w, p_max_w=p_max_w)
    draft.put(key, replace(device, terms=terms))
    _store_power_limits(draft, body.owner)
    return Verdict.ACCEPTED


def _store_power_limits(draft: Draft, owner: str) -> None:
    owned = [device.terms for device in devices_of(draft, owner).values()]
    draft.put(power_key(owner), power_limits(owned))


def _are_valid_terms(terms: DeviceTerms, scheme: Scheme) -> bool:
    """Return whether a device's technology is admitted, and its efficiency and metering fit it."""
    if terms.technology == LOAD:
        return not terms.efficiency_ppm
    if terms.technology not in scheme.technologies:
        return False
    if terms.technology == STORAGE:
        return bool(terms.submetered and terms.efficiency_ppm)
    return not terms.efficiency_ppm


def _is_measured_once(terms: DeviceTerms, behind: list[DeviceTerms]) -> bool:
    """Return whether no Wh would be measured by two registers that earn certificates.

    A submetered plant's output also passes the meter's export register. A meter may therefore have
    either one plant that it measures itself or any number of submetered plants.
    """
    if terms.technology == LOAD:
        return True
    others = [other for other in behind if other.technology != LOAD]
    return not others or bool(terms.submetered and all(other.submetered for other in others))


def power_limits(devices: Collection[DeviceTerms]) -> PowerLimits:
    """Return the devices' combined export and import limits, each within its P and Q limits.

    Source: [XIONG23], (4)-(5).
    """
    gives_w = takes_w = 0
    for terms in devices:
        gives_w += limit_active_w(terms.p_max_w, terms.q_max_var, terms.power_factor_permille)
        takes_w += limit_active_w(-terms.p_min_w, -terms.q_min_var, terms.power_factor_permille)
    loads = sum(terms.technology == LOAD for terms in devices)
    return PowerLimits(gives_w if len(devices) > loads else None, takes_w if loads else None)


def output_max_wh(terms: DeviceTerms, length_s: int) -> int:
    """Return the maximum certifiable output of a device in a slot, rounded up to whole Wh.

    For a 9 kW rooftop plant in a quarter of an hour:

    >>> from gridpact.core.model.certificates import Support
    >>> terms = DeviceTerms(
    ...     "valley", "ann.meter", 0, "pv-rooftop", "valley", 9_000, 0, 9_000, 0, 0, 1_000, "",
    ...     Support.NONE, 0, 0,
    ... )
    >>> output_max_wh(terms, 900)
    2475
    """
    scaled_energy = terms.capacity_w * (PERMILLE + OVERRUN_PERMILLE) * length_s
    return ceil_divide(scaled_energy, PERMILLE * SECONDS_PER_HOUR)


def is_certifiable(state: StateReader, owner: str, device: Device, day: str) -> bool:
    """Return whether a device has output that can earn certificates on a day.

    A fuel outranks the technology with which the device was registered.
    """
    return device.terms.technology != LOAD and get_fuel(state, owner, day) is None


def devices_of(draft: Draft, owner: str) -> dict[str, Device]:
    """Return a member's devices by id."""
    keys = (key for key in draft.group("device") if owner_of(key) == owner)
    return {key.split("/")[2]: draft.require(key, Device) for key in keys}


def devices_by_owner(draft: Draft) -> dict[str, dict[str, Device]]:
    """Return all devices by owner and id, in the order of ids."""
    by_owner: dict[str, dict[str, Device]] = {}
    for key in draft.group("device"):
        _, owner, device = key.split("/")
        by_owner.setdefault(owner, {})[device] = draft.require(key, Device)
    return by_owner
