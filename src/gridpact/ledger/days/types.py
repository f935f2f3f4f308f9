"""Transactions and state of a community that settles whole days."""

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
from gridpact.core.units import SECONDS_PER_DAY

WHOLE_PERCENT = 100
INTERVALS_MAX = 1500
"""Maximum number of intervals in a day: 25 hours of one minute each."""
WINDOWS_MAX = 32
"""Maximum number of price windows in a day, chosen to fit a community's envelope size."""
GRID_PRICES, GRID_PRICES_SINCE = "grid-prices", 8
"""The namespace of the days' grid prices, and the first version of the rules that has it."""
Day = Annotated[str, Meta(pattern=r"^[0-9]{4}-[0-9]{2}-[0-9]{2}\Z")]
Energies = Annotated[list[Quantity], Meta(max_length=INTERVALS_MAX)]
"""Energy in Wh for each interval of a day; may be empty."""


def midnight_s(day: str) -> int:
    """Return midnight UTC of a date, the time scale of memberships in every time zone."""
    return (date.fromisoformat(day) - date(1970, 1, 1)).days * SECONDS_PER_DAY


class Participation(Wire, frozen=True):
    """A meter's participation in the half-open interval from `since_s` to `until_s`."""

    meter: Name
    since_s: Natural
    until_s: Natural
    percent: Annotated[int, Meta(ge=1, le=WHOLE_PERCENT)]
    """Participation factor: the percentage of the meter's feed-in and consumption that takes part
    in the community.
    """
    priority: Quantity
    """Rank under the sharing key PRIORITY; the smallest number is served first."""


class Share(Wire, frozen=True):
    """A meter's fixed share of the feed-in during an interval."""

    meter: Name
    plant: Text
    """The producing meter under the sharing key PAIRS; empty for keys that split all feed-in."""
    since_s: Natural
    until_s: Natural
    share_ppm: Annotated[int, Meta(ge=0, le=1_000_000)]


class PointPrice(Wire, frozen=True):
    """A metering point's own price for shared energy, which replaces the day's price."""

    point: Name
    since_s: Natural
    until_s: Natural
    price_micro_per_kwh: Quantity


class Membership(Wire, frozen=True):
    """Participation terms of a member's metering points, with times from `midnight_s`."""

    participations: list[Participation]
    shares: list[Share]
    prices: list[PointPrice]
    """The first applicable price is used; a metering point without one has the day's price."""


class SetMembership(Wire, frozen=True):
    """Replaces a member's membership."""

    market: Name
    participant: Name
    submitted_ms: Natural


class SetMemberKey(Wire, frozen=True):
    """Replaces a member's key after a loss, or when its custody changes."""

    market: Name
    participant: Name
    public_key: PublicKey
    own: Flag
    """1 if only the member holds the private key; 0 if the community holds it in custody."""
    submitted_ms: Natural


class MemberKey(Wire, frozen=True):
    """The last key set by `SetMemberKey`. The party's key differs after the member rotates it."""

    public_key: PublicKey
    own: Flag


class PointEnergy(Wire, frozen=True):
    """A metering point's readings for one day."""

    point: Name
    taken_wh: Energies
    given_wh: Energies
    allocated_wh: Energies
    """The part of the consumption that came from the community, if the grid operator states it."""
    sold_wh: Energies
    """The part of the feed-in that went to the community, if the grid operator states it."""
    estimated: list[Quantity]
    """Indices of the intervals whose energy is estimated."""


class ReportDay(Wire, frozen=True):
    """Reports the readings of all metering points of a member for one day."""

    market: Name
    participant: Name
    day: Day
    version: PositiveQuantity
    """Version of the readings, which must be higher than the stored one."""


class DayEnergy(Wire, frozen=True):
    """Payload of `ReportDay`, which stays in the state until the day ends."""

    version: PositiveQuantity
    points: list[PointEnergy]


class MarkedPoint(PointEnergy, frozen=True):
    """A metering point's readings for one day, with the grid operator's quality marks."""

    substitute: list[Quantity]
    """Ascending indices of the intervals with a final substitute value (L2 in Austria)."""
    provisional: list[Quantity]
    """Ascending indices of the intervals whose value will be replaced (L3 in Austria)."""


class MarkedEnergy(Wire, frozen=True):
    """Payload of `ReportDay` with quality marks, which is stored as `DayEnergy` and `DayMarks`."""

    version: PositiveQuantity
    points: list[MarkedPoint]


class PointMarks(Wire, frozen=True):
    """The quality marks of a `MarkedPoint`."""

    point: Name
    substitute: list[Quantity]
    provisional: list[Quantity]


class DayMarks(Wire, frozen=True):
    """The quality marks of a member's stored readings, for the metering points that have any."""

    points: list[PointMarks]


def split_marks(energy: MarkedEnergy) -> tuple[DayEnergy, DayMarks]:
    """Separate readings from their quality marks."""
    readings, marks = [], []
    for point in energy.points:
        registers = point.taken_wh, point.given_wh, point.allocated_wh, point.sold_wh
        readings.append(PointEnergy(point.point, *registers, point.estimated))
        if point.substitute or point.provisional:
            marks.append(PointMarks(point.point, point.substitute, point.provisional))
    return DayEnergy(energy.version, readings), DayMarks(marks)


def join_marks(energy: DayEnergy, marks: DayMarks | None) -> MarkedEnergy:
    """Combine readings with their quality marks; the inverse of `split_marks`."""
    by_point = {mark.point: mark for mark in marks.points} if marks else {}
    points = []
    for point in energy.points:
        mark = by_point.get(point.point) or PointMarks(point.point, [], [])
        registers = point.taken_wh, point.given_wh, point.allocated_wh, point.sold_wh
        points.append(
            MarkedPoint(point.point, *registers, point.estimated, mark.substitute, mark.provisional)
        )
    return MarkedEnergy(energy.version, points)


class SettleDay(Wire, frozen=True):
    """Allocates a day's shared energy and bills it. It is sent again after any change."""

    market: Name
    day: Day
    period: Name
    """The billing period to which the lines are posted, such as `2026-11`."""
    price_micro_per_kwh: Quantity
    """The price that consumers pay for shared energy."""
    paid_micro_per_kwh: Quantity
    """The price that producers get; the community keeps the difference."""
    stated: Flag
    """1 if the grid operator's allocation is used instead of the market's sharing key."""
    submitted_ms: Natural


class PriceWindow(Wire, frozen=True):
    """Prices for the intervals of a day that begin in a half-open span of time."""

    name: Name
    """Suffix of the reference of the bill lines at these prices."""
    start_s: Quantity
    """Elapsed seconds since the start of the day, regardless of daylight saving changes."""
    end_s: Quantity
    price_micro_per_kwh: Quantity
    paid_micro_per_kwh: Quantity


class TimedPrices(Wire, frozen=True):
    """Time-of-use prices of a day, in elapsed seconds because the ledger has no time zone."""

    length_s: PositiveQuantity
    """Length of the day: 23 or 25 hours when the clocks change. Its intervals divide it evenly."""
    windows: Annotated[list[PriceWindow], Meta(min_length=1, max_length=WINDOWS_MAX)]
    """The price windows, in chronological order and without overlap."""


class SettleTimedDay(SettleDay, frozen=True):
    """Settles a day with prices by time of day; the day's own prices apply outside the windows."""

    timed: TimedPrices


class GridPrices(Wire, frozen=True):
    """A day's prices for the energy that is not shared. Energy without a price is not billed."""

    price_micro_per_kwh: Quantity
    """The price that consumers pay for energy from the grid, or 0 for none."""
    paid_micro_per_kwh: Quantity
    """The price that producers get for their surplus, or 0 for none."""
    timed: TimedPrices | None
    """Prices by time of day. Where a window has 0, the day's price applies."""


class SettleGridDay(SettleDay, frozen=True):
    """Settles a day, and also bills the energy from and to the grid, as a Swiss ZEV does."""

    timed: TimedPrices | None
    """The prices of shared energy by time of day."""
    grid: GridPrices


class BillDay(Wire, frozen=True):
    """Copies a final trading day onto a period's bills. It is sent again after any change."""

    market: Name
    day: Day
    period: Name
    """The open billing period that gets the lines, such as `2026-11`."""
    submitted_ms: Natural


class PointDay(Wire, frozen=True):
    """Sums of a metering point over a settled day."""

    point: Name
    taken_wh: Natural
    given_wh: Natural
    allocated_wh: Natural
    """The part of the consumption that came from the community."""
    sold_wh: Natural
    """The part of the feed-in that went to the community."""


class MemberDay(Wire, frozen=True):
    """A member's energy sums and bill lines for a settled day."""

    settled: PositiveQuantity
    """The number of times the day was settled."""
    version: Quantity
    """The version of the readings that were used, or 0 without readings."""
    lines: list[BillLine]
    points: list[PointDay]


class CommunityDay(Wire, frozen=True):
    """The public totals of a settled day, interval by interval."""

    # Sums and means can exceed the range of one reading, and a stored entry must decode again.
    taken_wh: list[Natural]
    given_wh: list[Natural]
    shared_wh: list[Natural]
    price_micro_per_kwh: Natural
    paid_micro_per_kwh: Natural
    stated: Flag
    """1 if the grid operator supplied the allocation."""
    ended: Flag
    """1 if the day is final."""


class Charge(Wire, frozen=True):
    """An amount on a document that is not for energy: a fee, a tax or a rounding difference."""

    text: Text
    amount_nano: Int64
    """Amount in nano-currency; positive if the member receives it."""


class IssuedDocument(Wire, frozen=True):
    """An invoice or a credit note."""

    content: Hash
    """The hash of the document's JSON."""
    total_nano: Int64
    """Amount in nano-currency; positive if the member receives it."""


class IssueDocuments(Wire, frozen=True):
    """Numbers the documents of a member's bill, and closes it."""

    market: Name
    participant: Name
    period: Name
    first_number: PositiveQuantity
    submitted_ms: Natural


class Issued(Wire, frozen=True):
    """Payload of `IssueDocuments`, which stays in the state."""

    first_number: PositiveQuantity
    charges: list[Charge]
    documents: Annotated[list[IssuedDocument], Meta(max_length=4)]
    """The invoices and credit notes; empty if documents of another period have all the lines."""


class DocumentCount(Wire, frozen=True):
    """The number of documents that a community has issued; their numbering has no gaps."""

    issued: Natural


class EndDay(Wire, frozen=True):
    """Makes a day final and removes its members' readings from the state."""

    market: Name
    day: Day
    submitted_ms: Natural


def membership_key(owner: str, market: str) -> str:
    """Return the state key of a member's participation terms."""
    return f"membership/{owner}/{market}"


def member_key_key(owner: str, market: str) -> str:
    """Return the state key of a member's key custody; absent while the registered key applies."""
    return f"member-key/{owner}/{market}"


def energy_key(owner: str, market: str, day: str) -> str:
    """Return the state key of a member's readings for a day."""
    return f"energy/{owner}/{market}/{day}"


def marks_key(owner: str, market: str, day: str) -> str:
    """Return the state key of the quality marks of a member's day; absent if it has none."""
    return f"marks/{owner}/{market}/{day}"


def member_day_key(owner: str, market: str, day: str) -> str:
    """Return the state key of a member's energy sums and bill lines for a settled day."""
    return f"member-day/{owner}/{market}/{day}"


def day_key(market: str, day: str) -> str:
    """Return the state key of a settled day's public totals."""
    return f"day/{market}/{day}"


def timed_prices_key(market: str, day: str) -> str:
    """Return the state key of a settled day's time-of-use prices; absent if it has none."""
    return f"timed-prices/{market}/{day}"


def grid_prices_key(market: str, day: str) -> str:
    """Return the state key of a settled day's grid prices; absent if it has none."""
    return f"{GRID_PRICES}/{market}/{day}"


def issued_key(owner: str, period: str) -> str:
    """Return the state key of the documents issued for a member's bill."""
    return f"issued/{owner}/{period}"


def count_key(market: str, seller: str = "") -> str:
    """Return the state key of the document counter of a community, or of one of its sellers."""
    return f"seller-documents/{seller}/{market}" if seller else f"documents/{market}"
