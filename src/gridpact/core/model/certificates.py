"""What the state holds about certificates: zones, devices, readings of final slots, bundles, use.

Everything is kept by day, with one number for each slot: place n of each list belongs to the n-th
slot of the day that became final, as `FinalSlots` lists them. A member-day is a few entries.

A certificate has no record of its own. Those of a device for one slot are numbered from 0, and a
bundle is a run of such numbers in each slot of a day. So bundles are split and merged by moving
borders, and a Wh that is in two bundles is two runs that overlap.
"""

from __future__ import annotations

from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Int64, Name, Natural, PositiveQuantity, Quantity, Text, Wire
from gridpact.core.units import INT64_MAX

Flag = Annotated[int, Meta(ge=0, le=1)]
PartsPerMillion = Annotated[int, Meta(ge=0, le=1_000_000)]
FREE = 0
"""`locked_by` of a bundle that its owner may use."""
ON_OFFER = INT64_MAX
"""`locked_by` of a bundle on the order book: no transaction has such a nonce."""
SHARED = -1
"""In lists of trades: the energy was sold, in a market whose sales have no numbers."""
NO_TRADE = -2
"""In lists of trades: the energy was not sold to a member, or there are no certificates."""


class Scheme(Wire, frozen=True):
    """Rules for the certificates of a zone."""

    scheme: Name
    certificate_wh: PositiveQuantity
    """Energy of one certificate: 1 for granular ones, 1,000,000 for those of 1 MWh."""
    technologies: list[Name]
    """That get certificates, sorted."""
    valid_days: PositiveQuantity
    """So long after its day of production a certificate can be transferred and retired."""
    transfers_max: Natural
    """How often a certificate may change its owner; 0 without a limit."""
    same_slot: Flag
    """1: retired only for use in the slot in which the energy was generated."""
    with_trades: Flag
    """1: issued to the members who bought the energy. 0: to who generated it, to be sold apart."""
    correctable_days: Natural
    """So long after its slot a reading can be corrected although the slot is final."""
    official: Flag
    """1: the issuer is an official issuing body. 0: documents call these an internal claim."""


class Zone(Wire, frozen=True):
    """Where one issuer issues certificates by one scheme."""

    issuer: Name
    scheme: Scheme
    since_phase: Natural


class Support(IntEnum):
    """Public money that a plant has received."""

    NONE = 0
    INVESTMENT = 1
    PRODUCTION = 2
    BOTH = 3


class DeviceTerms(Wire, frozen=True):
    """A plant, storage or load as its owner and issuer describe it."""

    zone: Name
    meter: Name
    """At the owner's connection."""
    submetered: Flag
    """1: registers of its own behind that meter count. 0: the meter's registers do."""
    technology: Name
    """As in the table of `docs/carbon.md`; `storage` or `load` for what generates nothing."""
    location: Name
    capacity_w: Quantity
    p_min_w: Annotated[int, Meta(ge=-(2**31) + 1, le=0)]
    """Most active power that it draws, below 0."""
    p_max_w: Quantity
    """Most active power that it feeds in."""
    q_min_var: Annotated[int, Meta(ge=-(2**31) + 1, le=0)]
    q_max_var: Quantity
    power_factor_permille: Annotated[int, Meta(ge=1, le=1000)]
    """At which it works; reactive power follows from active power by it, in the same direction."""
    commissioned: Annotated[str, Meta(pattern=r"^(\d{4}-\d\d-\d\d)?\Z")]
    """Day on which it began to generate; empty when nobody has stated it."""
    support: Support
    official_go: Flag
    """1: its output gets official certificates elsewhere, so none are issued here."""
    efficiency_ppm: PartsPerMillion
    """Of a storage: energy given back by energy taken in; 0 for others."""


class PowerLimits(Wire, frozen=True):
    """What all registered devices of a member can do together."""

    gives_w: Natural | None
    """Most active power that plants and storages feed in; None without any."""
    takes_w: Natural | None
    """Most active power that loads and storages draw; None without a load."""


class ListedDevice(Wire, frozen=True):
    """The public part of a device: its id is taken for ever."""

    zone: Name
    since_phase: Natural


class Device(Wire, frozen=True):
    """A registered device and what its next certificates start from."""

    terms: DeviceTerms
    since_phase: Natural
    carried_wh: Natural
    """Certified energy that does not make a whole certificate yet."""
    deficit_wh: Natural
    """Certified energy that a correction took back when the certificates were gone already; the
    next issuance is smaller by it."""
    stored_uwh: Natural
    """Of a storage: micro-Wh that it may still give back with certificates, since some were retired
    for its charging."""
    stored_until: Text
    """Last day on which a storage got certificates; empty before the first."""


class FinalSlots(Wire, frozen=True):
    """Slots of a day that are final, in the order in which they became so."""

    starts_s: list[Natural]


class Registers(Wire, frozen=True):
    """What one meter or submetered device saw on a day, and what became of its output."""

    register: Text
    """Id of the meter, or `device/ID`."""
    taken_wh: list[Natural]
    given_wh: list[Natural]
    certified_wh: list[Natural]
    """Part of `given_wh` that certificates, deficits or remainders account for."""
    elsewhere_wh: list[Natural]
    """Part of `given_wh` that has official certificates."""
    numbered: list[Natural]
    """How many certificates were ever numbered in each slot."""
    charged_wh: list[Natural]
    """Part of `taken_wh` of a storage for which certificates were retired."""


class SoldPart(Wire, frozen=True):
    """Energy that a member sold in a slot, and whose certificates go to one other member."""

    place: Natural
    """Of the slot in the day."""
    part: Natural
    """Number among all such parts of the slot. The other member has it in `MeasuredDay.bought`, so
    neither entry names the other side."""
    trade: Int64
    """Number that the trade has in its slot, or `SHARED`."""
    energy_wh: PositiveQuantity


class BoughtPart(Wire, frozen=True):
    """Energy that another member sold in a slot, as that has it in `MeasuredDay.sold`."""

    place: Natural
    part: Natural


class MeasuredDay(Wire, frozen=True):
    """Final readings of a member, by register, and what it traded with other members."""

    starts_s: list[Natural]
    """Of the slots, as in `FinalSlots`: who proves a reading proves its time too."""
    registers: list[Registers]
    bought_wh: list[Natural]
    sold_wh: list[Natural]
    sold: list[SoldPart]
    """What `sold_wh` consists of: in each slot in the order of trades."""
    bought: list[BoughtPart]
    """Whose certificates are for this member."""
    given_up: list[BoughtPart]
    """That this member bought, and whose certificates are for one who pays a higher premium."""


class DatedPremium(Wire, frozen=True):
    """What a member pays on top for energy that comes with certificates, from a day on."""

    day: Name
    premium_micro_per_kwh: Quantity


class Premiums(Wire, frozen=True):
    """All premiums of a member that have been in force, and the next one, by day."""

    dated: list[DatedPremium]


class Origin(Wire, frozen=True):
    """What every certificate says about the energy behind it."""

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
    """`official_go_status`: 1 for an official certificate, 0 for an internal claim."""


class Bundle(Wire, frozen=True):
    """Certificates of one device and day that one member holds."""

    origin: Origin
    firsts: list[Natural]
    """Number of the first certificate in each slot."""
    counts: list[Natural]
    """Certificates in each slot."""
    trades: list[Int64]
    """With which trade the energy of each slot was sold: its number there, `SHARED` or `NO_TRADE`.
    Empty where none was."""
    transfers: Natural
    """How often they have changed their owner."""
    locked_by: Natural
    """Nonce of the owner's transaction that holds them, `ON_OFFER` or `FREE`."""
    lineage: Hash
    """Of these numbers and of the bundle from which they were taken."""


class Holding(Wire, frozen=True):
    """Certificates that a member holds, of one day of production."""

    bundles: list[Bundle]


class OwnCertificates(Wire, frozen=True):
    """How many certificates of a zone count for a member: those that it holds or has retired."""

    counts: list[tuple[Name, PositiveQuantity]]
    """(day of production, certificates)."""


class DailyUse(Wire, frozen=True):
    """What a member used on a day, and the certificates that were retired for it.

    This is the statement that a member proves to others. It names no meter and no generation.
    """

    starts_s: list[Natural]
    used_wh: list[Natural]
    retired_wh: list[Natural]
    """Never above `used_wh`, unless a correction lowered that afterwards."""
    carbon_ug: Natural
    """Contractual carbon of what was used; 0 where the market has no carbon rules."""
    lines: Natural
    frontier: list[Hash]
    """Subtree hashes of the RFC 6962 tree over the salted `UseLine`s."""


class Retired(Wire, frozen=True):
    """Certificates that were retired, and the use that they stand for."""

    produced: Name
    """Day of production."""
    origin: Origin
    firsts: list[Natural]
    counts: list[Natural]
    trades: list[Int64]
    """As in `Bundle`."""
    lineage: Hash
    storage: Name | None
    """The storage that was charged; None for what was used at once."""
    energy_wh: list[Natural]
    """In each slot of the day of use."""


class CorrectedUse(Wire, frozen=True):
    """A compensating entry: what a reading that was corrected after `final` changed."""

    slot_start_s: Natural
    before_wh: Natural
    after_wh: Natural


class UseLine(Wire, frozen=True):
    """One line of a statement: either of the two."""

    retired: Retired | None
    corrected: CorrectedUse | None


class SourceSums(Wire, frozen=True):
    """One technology of a zone on one day, over all members."""

    technology: Name
    generated_wh: Natural
    """By registered devices."""
    issued: Natural
    """Certificates; so are the others."""
    retired: Natural
    expired: Natural
    withdrawn: Natural
    elsewhere_wh: Natural
    """Part of `generated_wh` that has official certificates."""


class ZoneDay(Wire, frozen=True):
    """Public sums of a zone's day of production, by technology."""

    sources: list[SourceSums]
