"""Views of a running market. Energy is in Wh, prices in micro-currency per kWh, money in nano."""

from dataclasses import dataclass, field

from gridpact.core.model import Phase, Quality, Side
from gridpact.operations.agents.quoting import StandingLimits


@dataclass(frozen=True, slots=True)
class SlotNow:
    """Public data of a delivery slot."""

    start_s: int
    """Start of the slot, in Unix seconds."""
    end_s: int
    phase: Phase
    retail_micro_per_kwh: int
    feed_in_micro_per_kwh: int
    network_fee_micro_per_kwh: int
    orders: int
    trades: int
    traded_wh: int
    """Energy contracted before delivery."""
    shared_wh: int | None
    """Metered energy exchanged between members; None until the slot is settled."""
    price_micro_per_kwh: int | None
    """Mean price between members; None if nothing was traded or shared."""


@dataclass(frozen=True, slots=True)
class MarketNow:
    """Public state of the market at one time."""

    name: str
    market: str
    """ID of the market on the ledger."""
    currency: str
    time_s: int
    """Market time, in Unix seconds."""
    speed: int
    """Market seconds per real second."""
    day: str
    """Billing day as an ISO date; empty before the first day."""
    slot: SlotNow | None
    """The slot that is being delivered; None before the first trade."""
    gate_closes_s: int | None
    """Gate closure time of the next slot; None after the last slot of a run."""
    slots: tuple[SlotNow, ...]
    """The day's slots so far, in time order; `slot` is the last."""
    shared_wh: int
    """Energy exchanged between members in today's settled slots."""
    sellers: tuple[str, ...]
    """IDs of the members that sell in `slot`."""
    buyers: tuple[str, ...]
    late_meters: tuple[str, ...]
    """Members whose device missed the last settlement. That slot was settled with an estimate,
    which a late reading replaces."""
    dead_meters: tuple[str, ...]
    """Members whose device has been silent for several slots."""
    problem: str
    """Error that stopped the market; empty while it is running."""


@dataclass(frozen=True, slots=True)
class MemberOrder:
    """A member's order for one slot."""

    start_s: int
    """Start of the slot, in Unix seconds."""
    side: Side
    energy_wh: int
    price_micro_per_kwh: int
    traded_wh: int
    """Matched part of the order."""


@dataclass(frozen=True, slots=True)
class MemberSlot:
    """A member's settled slot."""

    start_s: int
    taken_wh: int
    """Energy imported in the slot."""
    given_wh: int
    """Energy exported in the slot."""
    bought_wh: int
    """Energy bought from other members."""
    sold_wh: int
    """Energy sold to other members."""
    price_micro_per_kwh: int | None
    """Mean price of the member's trades in the slot; None if it traded nothing."""
    total_nano: int
    """Amount that the slot adds to the bill; positive in the member's favour."""
    outside_nano: int
    """Amount for the same readings without a market."""
    quality: Quality
    """Worst quality among the readings."""


@dataclass(frozen=True, slots=True)
class MemberMoney:
    """A member's bill for a day so far, with and without the market; positive in its favour."""

    total_nano: int
    """Total of the bill with the market."""
    outside_nano: int
    """Total of the bill under the feed-in and retail tariffs alone."""


@dataclass(frozen=True, slots=True)
class MemberDay:
    """A member's orders, settled slots and bill totals of the current billing day."""

    participant_id: str
    day: str
    """Billing day as an ISO date."""
    slots: tuple[MemberSlot, ...]
    """Settled slots, in time order."""
    orders: tuple[MemberOrder, ...]
    """The day's orders in time order, including that of the slot being delivered."""
    money: MemberMoney
    earlier: tuple[tuple[str, MemberMoney], ...]
    """Amounts of the preceding billing days, including corrections."""
    limits: StandingLimits | None = None
    """Limits that apply from the next open gate; None if the member's agent quotes."""
    has_device: bool = False
    """Whether an external device reports the member's readings from the next slot on."""


@dataclass(frozen=True, slots=True)
class DeviceKey:
    """Credentials with which a device signs a member's readings."""

    owner: str
    device: str
    """ID of the device on the ledger."""
    key: bytes = field(repr=False)
    """Seed of its Ed25519 key, 32 bytes."""
