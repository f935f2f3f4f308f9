"""What pages show of a running market. Energy Wh, prices micro-currency per kWh, money nano."""

from __future__ import annotations

from dataclasses import dataclass, field

from gridpact.core.model import Phase, Quality, Side
from gridpact.simulation.runner.standing_limits import StandingLimits


@dataclass(frozen=True, slots=True)
class SlotNow:
    """What everybody may know of a delivery slot."""

    start_s: int
    """UTC."""
    end_s: int
    phase: Phase
    retail_micro_per_kwh: int
    feed_in_micro_per_kwh: int
    network_fee_micro_per_kwh: int
    orders: int
    trades: int
    traded_wh: int
    """Agreed before delivery."""
    shared_wh: int | None
    """What went from members to members by their meters; None until the slot is settled."""
    price_micro_per_kwh: int | None
    """Mean of what members pay each other; None when nothing was traded or shared."""


@dataclass(frozen=True, slots=True)
class MarketNow:
    """The market at one moment."""

    name: str
    market: str
    """Id on the ledger."""
    currency: str
    time_s: int
    """The market's time, seconds UTC."""
    speed: int
    """Seconds that pass in the market in a real second."""
    day: str
    """Billing day, ISO; empty before the first one."""
    slot: SlotNow | None
    """The slot that is being delivered; None before the first trade."""
    gate_closes_s: int | None
    """When the gate of the next slot closes; None after the last slot of a run."""
    slots: tuple[SlotNow, ...]
    """Of the day so far, in time order; `slot` is the last."""
    shared_wh: int
    """What members shared today, in settled slots."""
    sellers: tuple[str, ...]
    """Who sells in `slot`, by name."""
    buyers: tuple[str, ...]
    late_meters: tuple[str, ...]
    """Members whose device missed the last settlement: it has an estimate, which a reading that
    still comes replaces."""
    dead_meters: tuple[str, ...]
    """Members whose device has been silent for several slots."""
    problem: str
    """Why the market has stopped; empty while all is well."""


@dataclass(frozen=True, slots=True)
class MemberOrder:
    """What a member ordered for a slot."""

    start_s: int
    """Of the slot."""
    side: Side
    energy_wh: int
    price_micro_per_kwh: int
    traded_wh: int
    """What of it found another side."""


@dataclass(frozen=True, slots=True)
class MemberSlot:
    """A member's settled slot."""

    start_s: int
    taken_wh: int
    """Import register."""
    given_wh: int
    """Export register."""
    bought_wh: int
    """From other members."""
    sold_wh: int
    """To other members."""
    price_micro_per_kwh: int | None
    """Mean of what it paid or got for those; None when it traded nothing."""
    total_nano: int
    """What the slot adds to the bill, + = in the member's favour."""
    outside_nano: int
    """What the same readings would have come to without a market."""
    quality: Quality
    """Of the readings, the worst."""


@dataclass(frozen=True, slots=True)
class MemberMoney:
    """What a member's day has come to so far, + = in its favour."""

    total_nano: int
    """With the market."""
    outside_nano: int
    """With feed-in and retail tariff alone."""

    @property
    def gained_nano(self) -> int:
        """What the market made better."""
        return self.total_nano - self.outside_nano


@dataclass(frozen=True, slots=True)
class MemberDay:
    """A member's day so far."""

    participant_id: str
    day: str
    """Billing day, ISO."""
    slots: tuple[MemberSlot, ...]
    """Settled ones, in time order."""
    orders: tuple[MemberOrder, ...]
    """Of the day, in time order, that of the slot that is being delivered included."""
    money: MemberMoney
    earlier: tuple[tuple[str, MemberMoney], ...]
    """The last days before, by billing day, corrections included."""
    limits: StandingLimits | None = None
    """That count from the next open gate on; None: its agent quotes."""
    has_device: bool = False
    """Whether a device of its own sends its readings, from the next slot on."""


@dataclass(frozen=True, slots=True)
class DeviceKey:
    """What a device needs to sign a member's readings."""

    owner: str
    device: str
    """Its id on the ledger."""
    key: bytes = field(repr=False)
    """Seed of its Ed25519 key, 32 bytes."""
