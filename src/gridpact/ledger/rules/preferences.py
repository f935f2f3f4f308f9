"""Members say from whom they would rather buy; the operator says who are neighbours.

A preference decides who buys from whom, and never how much: see `ledger.settlement.partners`.
"""

from __future__ import annotations

from collections.abc import Iterable

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.model import Role, Verdict
from gridpact.core.model.certificates import Device
from gridpact.core.model.preferences import NO_PREFERENCE, Preference, SellerChoice
from gridpact.ledger.kernel import Account, Draft, account_key, owner_of
from gridpact.ledger.rules.interfaces import Call, Claimed
from gridpact.ledger.rules.keys import PREFERENCE, preference_key


class StatePreference(Wire, frozen=True):
    """Whose preference it is. In force from the next barrier."""

    participant: Name
    submitted_ms: Natural


def state_preference(call: Call, body: StatePreference, _: Preference) -> Verdict:
    """Ask for another preference. Refusals: PREFERENCE_FOREIGN."""
    if body.participant != call.sender and Role.OPERATOR not in call.roles:
        return Verdict.PREFERENCE_FOREIGN
    return Verdict.ACCEPTED


def apply_state_preference(
    claimed: Claimed, body: StatePreference, preference: Preference
) -> Verdict:
    """Write a member's preference, in place of its former one.

    An area decides whose neighbour one is, so members cannot choose it.

    Refusals: UNKNOWN_PARTY, AREA_FOREIGN.
    """
    draft, key = claimed.draft, preference_key(body.participant)
    if draft.get(account_key(body.participant), Account) is None:
        return Verdict.UNKNOWN_PARTY
    held = draft.get(key, Preference) or NO_PREFERENCE
    if body.participant == claimed.sender and preference.area != held.area:
        return Verdict.AREA_FOREIGN
    if preference != NO_PREFERENCE:
        draft.put(key, preference)
    elif held != NO_PREFERENCE:
        draft.delete(key)
    return Verdict.ACCEPTED


def standings(draft: Draft, members: Iterable[str]) -> dict[str, SellerChoice]:
    """Return what decides who of some members buys from whom; nothing where nobody minds."""
    stated = {owner_of(key): draft.require(key, Preference) for key in draft.group(PREFERENCE)}
    if not any(one.near or one.green for one in stated.values()):
        return {}
    devices = ((owner_of(key), draft.require(key, Device)) for key in draft.group("device"))
    green = green_members(devices)
    return {
        name: SellerChoice(stated.get(name, NO_PREFERENCE), is_green=name in green)
        for name in members
    }


def green_members(devices: Iterable[tuple[str, Device]]) -> set[str]:
    """Return whose devices give energy that certificates go with."""
    return {
        owner
        for owner, device in devices
        if device.terms.technology != "load" and not device.terms.official_go
    }
