"""Members' seller preferences and the neighbourhood areas assigned by the operator.

A preference affects the pairing of buyers and sellers, never the quantities; see
`ledger.settlement.partners`.
"""

from collections.abc import Iterable

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.model import Role, Verdict
from gridpact.core.model.certificates import Device
from gridpact.core.model.preferences import NO_PREFERENCE, Preference, SellerChoice
from gridpact.ledger.kernel import Account, Draft, account_key, owner_of
from gridpact.ledger.rules.fuel_history import get_fuel
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.keys import PREFERENCE, preference_key


class StatePreference(Wire, frozen=True):
    """Sets a participant's seller preference from the next barrier."""

    participant: Name
    submitted_ms: Natural


def state_preference(call: Call, body: StatePreference, _: Preference) -> Verdict:
    """Request a change of preference. Rejections: PREFERENCE_FOREIGN."""
    if body.participant != call.sender and Role.OPERATOR not in call.roles:
        return Verdict.PREFERENCE_FOREIGN
    return Verdict.ACCEPTED


def apply_state_preference(
    claimed: DeferredContext, body: StatePreference, preference: Preference
) -> Verdict:
    """Replace a member's preference.

    The area determines a member's neighbours, so members cannot change their own.

    Rejections: UNKNOWN_PARTY, AREA_FOREIGN.
    """
    draft, key = claimed.draft, preference_key(body.participant)
    if draft.get(account_key(body.participant), Account) is None:
        return Verdict.UNKNOWN_PARTY
    current = draft.get(key, Preference) or NO_PREFERENCE
    if body.participant == claimed.sender and preference.area != current.area:
        return Verdict.AREA_FOREIGN
    if preference != NO_PREFERENCE:
        draft.put(key, preference)
    elif current != NO_PREFERENCE:
        draft.delete(key)
    return Verdict.ACCEPTED


def standings(draft: Draft, members: Iterable[str], day: str) -> dict[str, SellerChoice]:
    """Return the members' pairing criteria on a day; empty if no member has a preference."""
    stated = {owner_of(key): draft.require(key, Preference) for key in draft.group(PREFERENCE)}
    if not any(preference.near or preference.green for preference in stated.values()):
        return {}
    devices = ((owner_of(key), draft.require(key, Device)) for key in draft.group("device"))
    green = {owner for owner in green_members(devices) if get_fuel(draft, owner, day) is None}
    return {
        name: SellerChoice(stated.get(name, NO_PREFERENCE), is_green=name in green)
        for name in members
    }


def green_members(devices: Iterable[tuple[str, Device]]) -> set[str]:
    """Return the owners of generators that are eligible for certificates."""
    return {
        owner
        for owner, device in devices
        if device.terms.technology != "load" and not device.terms.official_go
    }
