"""The replacement of a member's device readings by the office's file, and its notice."""

from gridpact.core.model import Verdict
from gridpact.ledger.days.overrides import (
    DeviceOverride,
    OverrideDevices,
    is_device_overridden,
    override_key,
)
from gridpact.ledger.days.types import DayEnergy, energy_key
from gridpact.ledger.oversight.notices import note_override
from gridpact.ledger.rules.interfaces import Call
from gridpact.ledger.rules.terms import is_real_market


def override_devices(call: Call, body: OverrideDevices, _: None) -> Verdict:
    """Bill a member's imported readings of a day, and later versions, in place of its devices'.

    The partners get a notice of each version, unless the witness confirms it.

    Rejections: UNKNOWN_MARKET unless the market has terms; VERSION_STALE unless readings of this
    version are stored. A day that has ended has none.
    """
    draft, market, member, day = call.draft, body.market, body.participant, body.day
    if not is_real_market(draft, market):
        return Verdict.UNKNOWN_MARKET
    stored = draft.get(energy_key(member, market, day), DayEnergy)
    if stored is None or stored.version != body.version:
        return Verdict.VERSION_STALE
    if not is_device_overridden(draft, market, member, day):
        draft.put(override_key(member, market, day), DeviceOverride(0))
        note_override(call, market, member, day)
    return Verdict.ACCEPTED
