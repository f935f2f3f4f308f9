"""Transaction bodies and payloads of the certificate registry. Amounts are in private payloads."""

from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Name, Natural, PositiveQuantity, Quantity, Wire
from gridpact.core.model.certificates import DeviceTerms, Scheme

Counts = Annotated[list[Natural], Meta(max_length=4096)]


class OpenZone(Wire, frozen=True):
    """Opens a certificate zone; from the next barrier, the market retains its final readings."""

    market: Name
    zone: Name
    party: Name
    """The party that issues the zone's certificates."""
    scheme: Scheme
    submitted_ms: Natural


class RegisterDevice(Wire, frozen=True):
    """Registers a member's device, as approved by the issuer of its zone."""

    device: Name
    owner: Name
    submitted_ms: Natural


class DevicePayload(Wire, frozen=True):
    """The private attributes of a device."""

    terms: DeviceTerms


class EnlargeDevice(Wire, frozen=True):
    """Raises the capacity of a member's plant."""

    device: Name
    owner: Name
    submitted_ms: Natural


class EnlargementPayload(Wire, frozen=True):
    """The new capacity of a plant."""

    capacity_w: Quantity


class ReportDevice(Wire, frozen=True):
    """Readings of a submetered device for consecutive slots; the payload is a `BatchPayload`."""

    market: Name
    first_start_s: Natural
    owner: Name
    device: Name


class IssueCertificates(Wire, frozen=True):
    """Issues certificates for the output of a zone's devices in the final slots of a day."""

    zone: Name
    day: Name
    submitted_ms: Natural


class IssuePayload(Wire, frozen=True):
    """The devices to issue for and the energy that the issuer attests."""

    devices: list[Name]
    """Sorted device ids; empty for all devices of the zone with uncertified output."""
    energy_wh: PositiveQuantity
    """Metered energy to certify now, which every replica verifies."""


class StateCeilings(Wire, frozen=True):
    """Limits the part of a member's export that can earn certificates on a day."""

    zone: Name
    day: Name
    submitted_ms: Natural


class Ceilings(Wire, frozen=True):
    """The most that a member's plants can have generated in consecutive slots of a day."""

    owner: Name
    first_start_s: Natural
    energy_wh: Counts
    """The ceiling of each slot. Other slots have none."""


class Pick(Wire, frozen=True):
    """A selection of the sender's certificates from one production day."""

    day: Name
    device: Name | None
    """Device that the certificates must come from; None for any."""
    counts: Counts
    """Number of certificates per slot, in the order of `FinalSlots`; empty for all."""


Picks = Annotated[list[Pick], Meta(min_length=1, max_length=1024)]


class TransferCertificates(Wire, frozen=True):
    """Transfers certificates to a member: locked immediately and delivered at the next barrier."""

    submitted_ms: Natural


class TransferPayload(Wire, frozen=True):
    """The receiver and the certificates of a transfer."""

    receiver: Name
    picks: Picks


class RetireCertificates(Wire, frozen=True):
    """Retires certificates against the sender's consumption, irreversibly."""

    submitted_ms: Natural


class RetirePayload(Wire, frozen=True):
    """The certificates to retire and the consumption that they cover."""

    picks: Picks
    """Certificates to retire. A pick without `counts` retires as many as consumption allows."""
    used: list[Name]
    """Consumption days in the order to be covered; empty if the scheme matches by slot."""
    storage: Name | None
    """Storage device whose charging is covered; None to cover the sender's consumption."""


class LockCertificates(Wire, frozen=True):
    """Locks certificates of the sender, as a pledge or for a sale elsewhere."""

    submitted_ms: Natural


class LockPayload(Wire, frozen=True):
    """The certificates to lock."""

    picks: Picks


class FreeCertificates(Wire, frozen=True):
    """Unlocks the certificates of an earlier transaction; for a transfer, this cancels it."""

    submitted_ms: Natural


class FreePayload(Wire, frozen=True):
    """The nonce of the locking transaction and the production days of its certificates."""

    nonce: Natural
    days: Annotated[list[Name], Meta(min_length=1, max_length=1024)]


class StatePremium(Wire, frozen=True):
    """Sets the premium that the sender pays for energy with certificates."""

    day: Annotated[str, Meta(pattern=r"^\d{4}-\d\d-\d\d\Z")]
    """First day on which the premium applies."""


class PremiumPayload(Wire, frozen=True):
    """The amount of a premium."""

    premium_micro_per_kwh: Quantity
    """Surcharge that the sender pays for certified energy; 0 withdraws the premium."""


class CorrectReading(Wire, frozen=True):
    """Corrects a reading of a slot that is final."""

    market: Name
    slot_start_s: Natural
    owner: Name
    submitted_ms: Natural


class CorrectionPayload(Wire, frozen=True):
    """The corrected register values."""

    meter: Name
    """The meter to correct, or the meter behind which the device is installed."""
    device: Name | None
    """Submetered device to correct; None for the meter itself."""
    import_wh: Quantity
    export_wh: Quantity


class ReportOfficial(Wire, frozen=True):
    """Reports that energy of a day has official certificates in an external registry.

    Local certificates for that energy are withdrawn, and none are issued for it later.
    """

    zone: Name
    day: Name
    submitted_ms: Natural


class OfficialPayload(Wire, frozen=True):
    """The device and slots that have official certificates."""

    device: Name
    slots: Counts
    """Slot indexes in the order of `FinalSlots`; empty for all."""


class ExpireCertificates(Wire, frozen=True):
    """Removes a day's expired certificates from all holdings."""

    zone: Name
    day: Name
    submitted_ms: Natural
