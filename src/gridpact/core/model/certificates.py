"""Certificate records in the ledger state: zones, devices, final readings, bundles and usage.

Records are stored per day with one number per slot. Index n of each list belongs to the n-th slot
of the day that became final, as listed in `FinalSlots`, so a member needs only a few entries per
day.

A certificate has no record of its own. The certificates of a device and slot are numbered from 0,
and a bundle holds a range of these numbers for each slot of a day. Bundles are split and merged by
moving range boundaries, and a double-counted Wh shows as two overlapping ranges.
"""

from collections.abc import Sequence
from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Int64, Name, Natural, PositiveQuantity, Quantity, Text, Wire
from gridpact.core.model.market import Side
from gridpact.core.units import INT64_MAX

Flag = Annotated[int, Meta(ge=0, le=1)]
PartsPerMillion = Annotated[int, Meta(ge=0, le=1_000_000)]
FREE = 0
"""Value of `Bundle.locked_by` if the bundle is not locked, so that its owner may use it."""
ON_OFFER = INT64_MAX
"""Value of `Bundle.locked_by` while the bundle is on offer; no transaction has this nonce."""
SHARED = -1
"""Trade number for energy that was sold in a market without numbered trades."""
NO_TRADE = -2
"""Trade number for energy that was not sold to a member, or that has no certificates."""


class Scheme(Wire, frozen=True):
    """Rules for the certificates of a zone."""

    scheme: Name
    certificate_wh: PositiveQuantity
    """Energy of one certificate: 1 for granular ones, 1,000,000 for those of 1 MWh."""
    technologies: list[Name]
    """Eligible technologies, sorted."""
    valid_days: PositiveQuantity
    """Days after production during which a certificate can be transferred and retired."""
    transfers_max: Natural
    """Maximum number of transfers of a certificate; 0 means no limit."""
    same_slot: Flag
    """1 if a certificate can be retired only against consumption in its own slot."""
    with_trades: Flag
    """1: issued to the buyers of the energy (bundled). 0: issued to the producer (unbundled)."""
    correctable_days: Natural
    """Days after its slot during which a reading can be corrected although the slot is final."""
    official: Flag
    """1: the issuer is an official issuing body. 0: the certificates are only an internal claim."""


class Zone(Wire, frozen=True):
    """Area in which one issuer issues certificates under one scheme."""

    issuer: Name
    scheme: Scheme
    since_phase: Natural


class Support(IntEnum):
    """Public subsidy that a plant has received."""

    NONE = 0
    INVESTMENT = 1
    PRODUCTION = 2
    BOTH = 3


class DeviceTerms(Wire, frozen=True):
    """Master data of a plant, storage unit or load, as declared by its owner and the issuer."""

    zone: Name
    meter: Name
    """Meter at the owner's grid connection."""
    submetered: Flag
    """1 if the device has its own submeter; 0 if the readings of the owner's meter apply to it."""
    technology: Name
    """Technology name from the table in `docs/reference/carbon.md`; `storage` or `load` for
    non-generators."""
    location: Name
    capacity_w: Quantity
    p_min_w: Annotated[int, Meta(ge=-(2**31) + 1, le=0)]
    """Maximum active power drawn, as a negative number."""
    p_max_w: Quantity
    """Maximum active power fed in."""
    q_min_var: Annotated[int, Meta(ge=-(2**31) + 1, le=0)]
    q_max_var: Quantity
    power_factor_permille: Annotated[int, Meta(ge=1, le=1000)]
    """Operating power factor, which gives the reactive power; it has the active power's
    direction."""
    commissioned: Annotated[str, Meta(pattern=r"^(\d{4}-\d\d-\d\d)?\Z")]
    """Commissioning date; empty if not declared."""
    support: Support
    official_go: Flag
    """1 if the output gets official guarantees of origin elsewhere, so that none are issued
    here."""
    efficiency_ppm: PartsPerMillion
    """Round-trip efficiency of a storage unit; 0 for other devices."""


class PowerLimits(Wire, frozen=True):
    """Combined power limits of all registered devices of a member."""

    gives_w: Natural | None
    """Maximum active power that plants and storage units feed in; None if there are none."""
    takes_w: Natural | None
    """Maximum active power that loads and storage units draw; None if there is no load."""


class ListedDevice(Wire, frozen=True):
    """Public record of a device, which reserves its id permanently."""

    zone: Name
    since_phase: Natural


class Device(Wire, frozen=True):
    """Registered device with the balances that carry over to its next issuance."""

    terms: DeviceTerms
    since_phase: Natural
    carried_wh: Natural
    """Certified energy that does not yet amount to a whole certificate, or that repaid a deficit
    which a correction has since cancelled."""
    deficit_wh: Natural
    """Energy that was certified in excess, as a corrected reading showed after the certificates
    were gone. It is deducted from the next issuance."""
    stored_uwh: Natural
    """Micro-Wh that a storage unit may still discharge with certificates, because certificates were
    retired for its charging."""
    stored_until: Text
    """Last day on which a storage unit received certificates; empty before the first."""


class FinalSlots(Wire, frozen=True):
    """Final slots of a day, in the order in which they became final."""

    starts_s: list[Natural]


class Registers(Wire, frozen=True):
    """One day's readings of a meter or submetered device, and the certification of its output."""

    register: Text
    """Id of the meter, or `device/ID`."""
    taken_wh: list[Natural]
    given_wh: list[Natural]
    certified_wh: list[Natural]
    """Part of the exported energy `given_wh` that issuance has processed: it became certificates,
    repaid a deficit, or was carried over as a remainder."""
    elsewhere_wh: list[Natural]
    """Part of the exported energy `given_wh` that has official certificates in another registry."""
    numbered: list[Natural]
    """Count of serial numbers assigned so far in each slot."""
    charged_wh: list[Natural]
    """Part of a storage unit's charging energy `taken_wh` for which certificates were retired."""


class SoldPart(Wire, frozen=True):
    """Energy that a member sold in a slot and whose certificates go to one other member."""

    place: Natural
    """Index of the slot in the day."""
    part: Natural
    """Sequence number of this sale within its slot. The receiving member stores the same number in
    `MeasuredDay.bought`, so neither entry has to name the counterparty."""
    trade: Int64
    """Number of the trade in its slot, or `SHARED`."""
    energy_wh: PositiveQuantity


class BoughtPart(Wire, frozen=True):
    """A member's purchase of energy, as a reference into the seller's `MeasuredDay.sold`."""

    place: Natural
    part: Natural


class MeasuredDay(Wire, frozen=True):
    """A member's final readings of a day, by register, and its trades with other members."""

    starts_s: list[Natural]
    """Slot starts as in `FinalSlots`, so that the proof of a reading also proves its time."""
    registers: list[Registers]
    bought_wh: list[Natural]
    sold_wh: list[Natural]
    sold: list[SoldPart]
    """Breakdown of `sold_wh`, in trade order within each slot."""
    bought: list[BoughtPart]
    """References to other members' sales whose certificates go to this member."""
    given_up: list[BoughtPart]
    """References to energy that this member bought, but whose certificates go to a member that pays
    a higher premium."""


class DatedPremium(Wire, frozen=True):
    """Premium that a member pays for certified energy from a given day on."""

    day: Name
    premium_micro_per_kwh: Quantity


class Premiums(Wire, frozen=True):
    """A member's past, current and next premiums, sorted by day."""

    dated: list[DatedPremium]


class SlotTrade(Wire, frozen=True):
    """A member's purchase or sale of the certificates of one slot, at one barrier and price."""

    place: Natural
    """Index of the slot in its day."""
    phase: Natural
    """Number of the phase in which the trade was made."""
    booked: Text
    """The day on whose bill the trade is; empty for a transfer without a price."""
    price_nano: Natural
    """Price of one certificate."""
    side: Side
    count: Natural
    """Number of certificates as traded. Corrections never change it."""
    kept: Natural
    """The part of `count` that stands after the latest correction."""


class SlotTrades(Wire, frozen=True):
    """The record from which a correction repeats a member's trades of one production day."""

    trades: list[SlotTrade]
    has_retired: Flag
    """1 if a correction has withdrawn certificates that the member had retired."""
    is_absent: Flag
    """1 if the day lay outside the member's membership at the latest correction."""


class PlantDay(Wire, frozen=True):
    """The history of a plant's production day that a correction needs, until the day ends."""

    is_official: list[Flag | None]
    """1 for each slot with official certificates, and None for one that never had output. The list
    is empty if no slot is official."""
    withdrawn: Natural
    """Number of the plant's certificates of the day that were withdrawn."""


class Origin(Wire, frozen=True):
    """Attributes of the energy behind a certificate."""

    device: Name
    zone: Name
    scheme: Name
    issuer: Name
    technology: Name
    location: Name
    capacity_w: Quantity
    commissioned: str
    support: Support
    official: Flag
    """1 for an official certificate, 0 for an internal claim; exported as `official_go_status`."""


class Bundle(Wire, frozen=True):
    """Certificates of one device and day that one member holds."""

    origin: Origin
    firsts: list[Natural]
    """Number of the first certificate in each slot."""
    counts: list[Natural]
    """Certificates in each slot."""
    trades: list[Int64]
    """Trade that sold each slot's energy: its number, `SHARED` or `NO_TRADE`. The list is empty if
    nothing was sold."""
    transfers: Natural
    """Number of transfers so far."""
    locked_by: Natural
    """Nonce of the owner's transaction that locks the bundle, `ON_OFFER` or `FREE`."""
    lineage: Hash
    """Hash of these serial numbers and of the parent bundle."""


class Holding(Wire, frozen=True):
    """A member's certificates from one day of production."""

    bundles: list[Bundle]


class OwnCertificates(Wire, frozen=True):
    """Number of a zone's certificates that a member holds or has retired."""

    counts: list[tuple[Name, PositiveQuantity]]
    """Pairs of production day and certificate count."""


class DailyUse(Wire, frozen=True):
    """A member's consumption on one day and the certificates retired against it.

    This is the statement that a member proves to others. It names no meter and no generation.
    """

    starts_s: list[Natural]
    used_wh: list[Natural]
    retired_wh: list[Natural]
    """Retired energy in Wh; it exceeds `used_wh` only if a correction lowered the consumption."""
    carbon_ug: Natural
    """Market-based carbon of the consumption; 0 if the market has no carbon rules."""
    lines: Natural
    frontier: list[Hash]
    """Subtree hashes of the RFC 6962 tree over the salted `UseLine`s."""


class RetiredCertificates(Wire, frozen=True):
    """Retired certificates and the consumption that they cover."""

    produced: Name
    """Day of production."""
    origin: Origin
    firsts: list[Natural]
    counts: list[Natural]
    trades: list[Int64]
    """Trade numbers, as in `Bundle.trades`."""
    lineage: Hash
    storage: Name | None
    """Storage unit that was charged; None for direct consumption."""
    energy_wh: list[Natural]
    """Energy covered in each slot of the day of consumption."""


class CorrectedUse(Wire, frozen=True):
    """Compensating entry for a reading that was corrected after its slot became final."""

    slot_start_s: Natural
    before_wh: Natural
    after_wh: Natural


class UseLine(Wire, frozen=True):
    """Line of a statement of certificate use: a retirement, a correction or `WITHDRAWAL`."""

    retired: RetiredCertificates | None
    corrected: CorrectedUse | None


WITHDRAWAL = UseLine(None, None)
"""The line that withdraws the certificates of all earlier lines, after a correction."""


def drop_withdrawn(lines: Sequence[UseLine]) -> list[UseLine]:
    """Return the lines of one day's statement without the retirements that were withdrawn."""
    last = max((index for index, line in enumerate(lines) if line == WITHDRAWAL), default=0)
    return [line for index, line in enumerate(lines) if index >= last or line.retired is None]


class SourceSums(Wire, frozen=True):
    """Totals of one technology in a zone on one day, over all members."""

    technology: Name
    generated_wh: Natural
    """Generation of the registered devices."""
    issued: Natural
    """Number of certificates issued. `retired`, `expired` and `withdrawn` count certificates
    too."""
    retired: Natural
    expired: Natural
    withdrawn: Natural
    elsewhere_wh: Natural
    """Part of `generated_wh` that has official certificates."""


class ZoneDay(Wire, frozen=True):
    """Public totals of a zone for one day of production, by technology."""

    sources: list[SourceSums]
