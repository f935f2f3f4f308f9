"""Transactions and state of a community that settles whole days."""

from __future__ import annotations

from datetime import date
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import (
    Hash,
    Int64,
    Name,
    Natural,
    PositiveQuantity,
    PublicKey,
    Quantity,
    Text,
    Wire,
)
from gridpact.core.model import BillLine
from gridpact.core.model.certificates import Flag
from gridpact.markets.sharing.rules import Participation, Share

DAY_S = 86_400
INTERVALS_MAX = 1500
"""Of a day of 25 hours, each a minute long."""
WINDOWS_MAX = 32
"""Price windows of a day; this many fit a community's envelopes."""
Day = Annotated[str, Meta(pattern=r"^[0-9]{4}-[0-9]{2}-[0-9]{2}\Z")]
Energies = Annotated[list[Quantity], Meta(max_length=INTERVALS_MAX)]
"""Wh in each interval of a day, or none."""


def midnight_s(day: str) -> int:
    """Return a day as memberships count time: midnight UTC of its date, whatever the zone."""
    return (date.fromisoformat(day) - date(1970, 1, 1)).days * DAY_S


class PointPrice(Wire, frozen=True):
    """What the shared energy of a metering point costs or earns, in place of the day's price."""

    point: Name
    since_s: Natural
    until_s: Natural
    price_micro_per_kwh: Quantity


class Membership(Wire, frozen=True):
    """How a member's metering points take part, with times as of `midnight_s`."""

    participations: list[Participation]
    shares: list[Share]
    prices: list[PointPrice]
    """The first that holds counts; none for points with the day's price."""


class SetMembership(Wire, frozen=True):
    """Replaces a member's membership."""

    market: Name
    participant: Name
    submitted_ms: Natural


class SetMemberKey(Wire, frozen=True):
    """Replaces the key of a member that has lost it, brings its own or gives that up."""

    market: Name
    participant: Name
    public_key: PublicKey
    own: Flag
    """1: the member alone has the secret half; 0: the community keeps it for the member."""
    submitted_ms: Natural


class MemberKey(Wire, frozen=True):
    """What the last `SetMemberKey` said; the party's key differs once the member has rotated it."""

    public_key: PublicKey
    own: Flag


class PointEnergy(Wire, frozen=True):
    """What a metering point saw on a day."""

    point: Name
    taken_wh: Energies
    given_wh: Energies
    allocated_wh: Energies
    """Part of what was taken that came from the community, as the grid operator says it; empty
    where it says nothing."""
    sold_wh: Energies
    """The same of what was given."""
    estimated: list[Quantity]
    """Intervals whose energy is no reading."""


class ReportDay(Wire, frozen=True):
    """All that a member's metering points saw on a day."""

    market: Name
    participant: Name
    day: Day
    version: PositiveQuantity
    """Above the last one's."""


class DayEnergy(Wire, frozen=True):
    """Payload of `ReportDay`, and what the state keeps of it until the day ends."""

    version: PositiveQuantity
    points: list[PointEnergy]


class SettleDay(Wire, frozen=True):
    """Splits a day's energy and books it; again whenever something of it has changed."""

    market: Name
    day: Day
    period: Name
    """Bill that the lines go on: `2026-11`."""
    price_micro_per_kwh: Quantity
    """What members pay for energy of the community."""
    paid_micro_per_kwh: Quantity
    """What its producers get; the rest is the community's."""
    stated: Flag
    """1: the grid operator's split counts instead of the market's key."""
    submitted_ms: Natural


class PriceWindow(Wire, frozen=True):
    """Prices for the intervals of a day that begin in a half-open span of time."""

    name: Name
    """Ends the reference of the bill lines at these prices."""
    start_s: Quantity
    """Seconds that have elapsed since the day began, whatever the clocks show."""
    end_s: Quantity
    price_micro_per_kwh: Quantity
    paid_micro_per_kwh: Quantity


class TimedPrices(Wire, frozen=True):
    """The times of a day at which other prices apply. The ledger knows no time zone."""

    length_s: PositiveQuantity
    """Length of the day: 23 or 25 hours when the clocks change. Its intervals divide it evenly."""
    windows: Annotated[list[PriceWindow], Meta(min_length=1, max_length=WINDOWS_MAX)]
    """In order of time, without overlap."""


class SettleTimedDay(SettleDay, frozen=True):
    """Settles a day with prices by time of day; the day's own prices apply outside the windows."""

    timed: TimedPrices


class PointDay(Wire, frozen=True):
    """Sums of a metering point over a settled day."""

    point: Name
    taken_wh: Natural
    given_wh: Natural
    allocated_wh: Natural
    """Part of what was taken that came from the community."""
    sold_wh: Natural
    """Part of what was given that went to it."""


class MemberDay(Wire, frozen=True):
    """What a settled day came to for a member."""

    settled: PositiveQuantity
    """How often."""
    version: Quantity
    """Of the energies that it follows from; 0 without any."""
    lines: list[BillLine]
    points: list[PointDay]


class CommunityDay(Wire, frozen=True):
    """What everybody may know of a settled day, interval by interval."""

    taken_wh: Energies
    given_wh: Energies
    shared_wh: Energies
    price_micro_per_kwh: Quantity
    paid_micro_per_kwh: Quantity
    stated: Flag
    """1: the grid operator split it."""
    ended: Flag
    """1: nothing of it changes any more."""


class Charge(Wire, frozen=True):
    """An amount on a document that no energy stands for: a fee, a tax, what cents round."""

    text: Text
    amount_nano: Int64
    """+ the member gets it."""


class IssuedDocument(Wire, frozen=True):
    """An invoice or a credit note."""

    content: Hash
    """Of the file with what it says."""
    total_nano: Int64
    """+ the member gets it."""


class IssueDocuments(Wire, frozen=True):
    """Numbers the documents of a member's bill, and closes it."""

    market: Name
    participant: Name
    period: Name
    first_number: PositiveQuantity
    submitted_ms: Natural


class Issued(Wire, frozen=True):
    """Payload of `IssueDocuments`, and what the state keeps."""

    first_number: PositiveQuantity
    charges: list[Charge]
    documents: Annotated[list[IssuedDocument], Meta(max_length=4)]
    """None where all that a bill has is on documents of another period."""


class DocumentCount(Wire, frozen=True):
    """How many documents a community has issued; their numbers have no gap."""

    issued: Natural


class EndDay(Wire, frozen=True):
    """Ends all corrections of a day, and takes its energies out of the state."""

    market: Name
    day: Day
    submitted_ms: Natural


def membership_key(owner: str, market: str) -> str:
    """Name the key of a member's metering points."""
    return f"membership/{owner}/{market}"


def member_key_key(owner: str, market: str) -> str:
    """Name the key of who holds a member's key; absent while it is that of its registration."""
    return f"member-key/{owner}/{market}"


def energy_key(owner: str, market: str, day: str) -> str:
    """Name the key of what a member's metering points saw on a day."""
    return f"energy/{owner}/{market}/{day}"


def member_day_key(owner: str, market: str, day: str) -> str:
    """Name the key of what a settled day came to for a member."""
    return f"member-day/{owner}/{market}/{day}"


def day_key(market: str, day: str) -> str:
    """Name the key of what everybody may know of a settled day."""
    return f"day/{market}/{day}"


def timed_prices_key(market: str, day: str) -> str:
    """Name the key of a settled day's prices by time of day; absent if it has none."""
    return f"timed-prices/{market}/{day}"


def issued_key(owner: str, period: str) -> str:
    """Name the key of the documents of a member's bill."""
    return f"issued/{owner}/{period}"


def count_key(market: str) -> str:
    """Name the key of the number of a community's documents."""
    return f"documents/{market}"
