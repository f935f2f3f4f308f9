"""The issuer's ceilings on the export that earns certificates, if a battery shares a plant's meter.

Such a meter also counts energy that the battery took from the grid. The ceilings do not come with
the issuance, because the ledger needs them earlier and later too: it chooses the certificates'
first holders when a day becomes final, and issues for corrected readings when it bills the day.
"""

from collections.abc import Collection

from gridpact.core.model import SlotState, Verdict
from gridpact.core.model.certificate_schemes import SOLAR
from gridpact.core.model.certificates import Device, MeasuredDay
from gridpact.ledger.certificates.devices import LOAD, devices_of
from gridpact.ledger.certificates.keys import ceilings_key, measured_key
from gridpact.ledger.certificates.transactions import Ceilings, StateCeilings
from gridpact.ledger.certificates.zones import certified_market, may_issue, zone_of
from gridpact.ledger.days.closure import has_day_ended
from gridpact.ledger.rules.device_limits import get_rating
from gridpact.ledger.rules.interfaces import Call, DeferredContext, rules_version
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.terms import StateReader
from gridpact.ledger.rules.upgrades import read_opening_version

CEILINGS_SINCE = 11
"""First version of the rules with ceilings."""


def state_ceilings(
    call: Call | DeferredContext, body: StateCeilings, ceilings: Ceilings
) -> Verdict:
    """Request ceilings for a member's day that has no certificates yet.

    Rejections: UNKNOWN_SLOT unless the first slot is in the day, RULES_VERSION_WRONG if it opened
    before rules 11, UNKNOWN_ZONE, ISSUER_FOREIGN, UNKNOWN_DEVICE if the member has none in the
    zone, ALREADY_CERTIFIED, DAY_ENDED.
    """
    rules, draft = call.rules, call.draft
    market = certified_market(rules, draft) or ""
    slot = draft.get(slot_key(market, ceilings.first_start_s), SlotState)
    if slot is None or slot.tariff.billing_day != body.day:
        return Verdict.UNKNOWN_SLOT
    if read_opening_version(draft, rules_version(rules, draft), slot) < CEILINGS_SINCE:
        return Verdict.RULES_VERSION_WRONG
    if (zone := zone_of(rules, draft, body.zone)) is None:
        return Verdict.UNKNOWN_ZONE
    if not may_issue(rules, draft, zone, call.sender):
        return Verdict.ISSUER_FOREIGN
    if all(device.terms.zone != body.zone for device in devices_of(draft, ceilings.owner).values()):
        return Verdict.UNKNOWN_DEVICE
    measured = draft.get(measured_key(ceilings.owner, body.day), MeasuredDay)
    if measured and any(any(register.certified_wh) for register in measured.registers):
        return Verdict.ALREADY_CERTIFIED
    return Verdict.DAY_ENDED if has_day_ended(draft, market, body.day) else Verdict.ACCEPTED


def apply_ceilings(claimed: DeferredContext, body: StateCeilings, ceilings: Ceilings) -> Verdict:
    """Replace the member's ceilings of the day. Export above them earns no certificates.

    Rejections: those of `state_ceilings`.
    """
    verdict = state_ceilings(claimed, body, ceilings)
    if verdict == Verdict.ACCEPTED:
        market = certified_market(claimed.rules, claimed.draft) or ""
        claimed.draft.put(ceilings_key(ceilings.owner, market, body.day), ceilings)
    return verdict


def needs_ceilings(state: StateReader, owner: str, devices: Collection[Device]) -> bool:
    """Return whether a member has a battery, and only solar plants without meters of their own."""
    plants = [device.terms for device in devices if device.terms.technology != LOAD]
    is_solar = all(terms.technology in SOLAR and not terms.submetered for terms in plants)
    return bool(plants and is_solar and get_rating(state, owner).battery_w)
