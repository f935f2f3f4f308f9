"""Shapes of the transactions about certificates. What names an owner or an amount is private."""

from __future__ import annotations

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model.certificates import DeviceTerms, Scheme

Counts = Annotated[list[Natural], Meta(max_length=4096)]


class OpenZone(Wire, frozen=True):
    """Starts certificates for a market. From the next barrier on, its final slots are kept."""

    market: Name
    zone: Name
    party: Name
    """The issuer."""
    scheme: Scheme
    submitted_ms: Natural


class RegisterDevice(Wire, frozen=True):
    """A new device of a member, as the issuer of its zone accepts it."""

    device: Name
    owner: Name
    submitted_ms: Natural


class DevicePayload(Wire, frozen=True):
    """What the device is."""

    terms: DeviceTerms


class ReportDevice(Wire, frozen=True):
    """Readings of a submetered device for consecutive slots; the payload is a `BatchPayload`."""

    market: Name
    first_start_s: Natural
    owner: Name
    device: Name


class IssueCertificates(Wire, frozen=True):
    """Issues certificates for what devices of a zone generated in the final slots of a day."""

    zone: Name
    day: Name
    submitted_ms: Natural


class IssuePayload(Wire, frozen=True):
    """For whom, and what the issuer signs for."""

    devices: list[Name]
    """Sorted; empty for all devices of the zone that have something to certify."""
    energy_wh: PositiveQuantity
    """Metered energy that gets its certificates now; every replica checks it."""


class Pick(Wire, frozen=True):
    """Certificates of one day of production, out of those that the sender holds."""

    day: Name
    device: Name | None
    """None: of any device."""
    counts: Counts
    """In each slot of the day, as `FinalSlots` lists them; empty for all."""


Picks = Annotated[list[Pick], Meta(min_length=1, max_length=1024)]


class TransferCertificates(Wire, frozen=True):
    """Gives certificates to another member: locked at once, delivered at the next barrier."""

    submitted_ms: Natural


class TransferPayload(Wire, frozen=True):
    """To whom, and which."""

    receiver: Name
    picks: Picks


class RetireCertificates(Wire, frozen=True):
    """Retires certificates for what the sender used. This is final."""

    submitted_ms: Natural


class RetirePayload(Wire, frozen=True):
    """Which, and for which use."""

    picks: Picks
    """Without `counts`: as many as the sender's use leaves room for."""
    used: list[Name]
    """Days of use, in the order in which they are covered. Empty where certificates are for the
    slot of their production."""
    storage: Name | None
    """The storage whose charging they cover; None where they cover what the sender used."""


class LockCertificates(Wire, frozen=True):
    """Locks certificates of the sender, as a pledge or for a sale elsewhere."""

    submitted_ms: Natural


class LockPayload(Wire, frozen=True):
    """Which."""

    picks: Picks


class FreeCertificates(Wire, frozen=True):
    """Frees what an earlier transaction of the sender locked. Who frees a transfer cancels it."""

    submitted_ms: Natural


class FreePayload(Wire, frozen=True):
    """Which transaction, and where its certificates are."""

    nonce: Natural
    days: Annotated[list[Name], Meta(min_length=1, max_length=1024)]


class StatePremium(Wire, frozen=True):
    """States what the sender pays on top for energy that comes with certificates."""

    day: Annotated[str, Meta(pattern=r"^\d{4}-\d\d-\d\d\Z")]
    """The first one for which it holds."""


class PremiumPayload(Wire, frozen=True):
    """How much."""

    premium_micro_per_kwh: Quantity
    """0 takes it back."""


class CorrectReading(Wire, frozen=True):
    """Corrects a reading of a slot that is final."""

    market: Name
    slot_start_s: Natural
    owner: Name
    submitted_ms: Natural


class CorrectionPayload(Wire, frozen=True):
    """What the register really saw."""

    meter: Name
    """Also where a device behind it is corrected."""
    device: Name | None
    """With registers of its own; None for the meter itself."""
    import_wh: Quantity
    export_wh: Quantity


class ReportOfficial(Wire, frozen=True):
    """Says that energy of a day has official certificates elsewhere.

    Those here are withdrawn, and it gets none later.
    """

    zone: Name
    day: Name
    submitted_ms: Natural


class OfficialPayload(Wire, frozen=True):
    """Whose energy, and in which slots."""

    device: Name
    slots: Counts
    """Their places in the day, as `FinalSlots` lists them; empty for all."""


class ExpireCertificates(Wire, frozen=True):
    """Takes certificates of a day that are too old out of all holdings."""

    zone: Name
    day: Name
    submitted_ms: Natural
