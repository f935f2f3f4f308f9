"""The days on which a meter is in service, and the replacement of its device.

A slot needs the readings of the meters that were in service when it opened. Later changes never
reach an open slot, because its orders and contracts rely on those readings.
"""

from typing import Annotated

import msgspec
from msgspec import Meta

from gridpact.core.codec import Name, Natural, Wire
from gridpact.core.model import Meter, Metering, Party, SlotState, Verdict
from gridpact.ledger.kernel import Draft, Privacy
from gridpact.ledger.rules.interfaces import Call, DeferredContext
from gridpact.ledger.rules.keys import Leaf, metering_key, party_key
from gridpact.ledger.rules.terms import Date, StateReader
from gridpact.ledger.rules.transactions import RegisterMeter

LAST_DAY = "9999-12-31"
"""Last day of a span that has no end."""


class DaySpan(Wire, frozen=True):
    """Consecutive billing days, including the first and the last."""

    first_day: Date
    last_day: Date


class SetMeterService(Wire, frozen=True):
    """Sets the days on which a meter is in service, for slots that open from the next barrier."""

    owner: Name
    meter: Name
    submitted_ms: Natural


class ServiceDays(Wire, frozen=True):
    """The billing days on which a meter is in service; without any, the meter has ended."""

    spans: Annotated[list[DaySpan], Meta(max_length=256)]

    def includes(self, day: str) -> bool:
        """Return whether the meter is in service on a billing day."""
        return any(span.first_day <= day <= span.last_day for span in self.spans)


class ServiceChange(Wire, frozen=True):
    """A meter's days of service, for slots opened at or after a barrier."""

    meter: Name
    since_phase: Natural
    days: ServiceDays


class MeterService(Wire, frozen=True):
    """All changes to the service of a member's meters, oldest first."""

    changes: list[ServiceChange]


def service_key(owner: str) -> str:
    """Return the key of a member's `MeterService`; without it, all its meters are in service."""
    return f"service/{owner}"


LEAVES = (Leaf("service", MeterService, Privacy.OWNED),)


def service_days(
    state: StateReader, owner: str, meter: str, phase: int | None = None
) -> ServiceDays | None:
    """Return a meter's days of service as of a barrier or now, or None if they are unlimited."""
    service = state.get(service_key(owner), MeterService)
    for change in reversed(service.changes) if service is not None else ():
        if change.meter == meter and (phase is None or change.since_phase <= phase):
            return change.days
    return None


def active_meters(state: StateReader, owner: str, slot: SlotState) -> list[Meter]:
    """Return the member's meters whose readings a slot needs."""
    metering = state.get(metering_key(owner), Metering)
    active = []
    for meter in metering.meters if metering is not None else ():
        if meter.since_phase <= slot.opened_phase:
            days = service_days(state, owner, meter.meter, slot.opened_phase)
            if days is None or days.includes(slot.tariff.billing_day):
                active.append(meter)
    return active


def find_meter(state: StateReader, owner: str, name: str) -> Meter | None:
    """Return a member's meter, whether it is in service or not."""
    metering = state.get(metering_key(owner), Metering)
    meters = metering.meters if metering is not None else []
    return next((meter for meter in meters if meter.meter == name), None)


def set_service(call: Call, body: SetMeterService, payload: ServiceDays) -> Verdict:
    """Request new days of service. Rejections: RANGE_WRONG if a span ends before it begins."""
    if any(span.last_day < span.first_day for span in payload.spans):
        return Verdict.RANGE_WRONG
    return Verdict.ACCEPTED


def apply_service(claimed: DeferredContext, body: SetMeterService, payload: ServiceDays) -> Verdict:
    """Record the days of service for slots that open from now on. Rejections: UNKNOWN_PARTY."""
    draft = claimed.draft
    if find_meter(draft, body.owner, body.meter) is None:
        return Verdict.UNKNOWN_PARTY
    service = draft.get(service_key(body.owner), MeterService) or MeterService([])
    change = ServiceChange(body.meter, draft.phase, payload)
    draft.put(service_key(body.owner), MeterService([*service.changes, change]))
    return Verdict.ACCEPTED


def replace_meter(call: Call, body: RegisterMeter, _: None) -> Verdict:
    """Request a new key and reporter for a meter. Rejections: none before the barrier."""
    return Verdict.ACCEPTED


def apply_replacement(claimed: DeferredContext, body: RegisterMeter, _: None) -> Verdict:
    """Replace the meter's key and reporter. Its id, nonce, readings and plants stay.

    Rejections: UNKNOWN_PARTY.
    """
    draft = claimed.draft
    meter = find_meter(draft, body.owner, body.meter)
    if meter is None or draft.entry(party_key(body.reporter)) is None:
        return Verdict.UNKNOWN_PARTY
    enter_replacement(draft, claimed.sender, body)
    return Verdict.ACCEPTED


def enter_replacement(draft: Draft, sender: str, body: RegisterMeter) -> None:
    """Write the meter's new key and reporter."""
    party = draft.require(party_key(body.meter), Party)
    draft.put(party_key(body.meter), msgspec.structs.replace(party, public_key=body.public_key))
    meters = [
        Meter(body.meter, body.reporter, meter.since_phase) if meter.meter == body.meter else meter
        for meter in draft.require(metering_key(body.owner), Metering).meters
    ]
    draft.put(metering_key(body.owner), Metering(meters))
