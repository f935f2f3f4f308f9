"""The transactions and state entries of the partners' oversight."""

from enum import IntEnum
from typing import Annotated

from msgspec import Meta

from gridpact.core.codec import Hash, Int64, Name, Natural, PositiveQuantity, Wire
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.days.checks import PointDifference
from gridpact.ledger.days.types import Day
from gridpact.ledger.rules.terms import StateReader

NOTICES, NEW_POINTS, PROVENANCE = "notices", "new-points", "provenance"
STATEMENTS_MAX = 1000
"""Maximum number of members in one confirmation or release, so that its payload fits."""
REPLACEMENT_S = 14 * SECONDS_PER_DAY
"""Time in which the office can replace a cancelled document before the partners are told."""


class CheckDay(Wire, frozen=True):
    """The body of a confirmation, and of a release."""

    market: Name
    day: Day


class MemberStatement(Wire, frozen=True):
    """The witness's result for one member. Without differences, it confirms the readings."""

    member: Name
    digest: Hash
    """The hash of the readings that it has compared."""
    differences: list[PointDifference]


class Statements(Wire, frozen=True):
    """Payload of a confirmation."""

    members: Annotated[list[MemberStatement], Meta(min_length=1, max_length=STATEMENTS_MAX)]


class MemberRelease(Wire, frozen=True):
    """The readings of one member that a third validator accepts."""

    member: Name
    digest: Hash


class Releases(Wire, frozen=True):
    """Payload of a release."""

    members: Annotated[list[MemberRelease], Meta(min_length=1, max_length=STATEMENTS_MAX)]


class DayProvenance(Wire, frozen=True):
    """The validators that had accepted a day's readings when it was billed.

    A member's amount depends on everybody's readings, so this describes all members together.
    """

    day: Day
    witnesses: list[Name]
    """Those that confirmed some members' readings."""
    releasers: list[Name]
    """Those that released the others. Both lists are empty if the office acted alone."""


class Provenance(Wire, frozen=True):
    """The days on a period's bills, in order. Any other day is the office's word alone."""

    days: list[DayProvenance]


class NoticeKind(IntEnum):
    """A change by the office that moves money, and that raises a notice."""

    NEW_PRODUCER = 1
    """A new metering point, or one that only consumed, feeds in for the first time."""
    BACKDATED_MEMBERSHIP = 2
    """A membership is entered or changed for a day before yesterday."""
    MANUAL_ROWS = 3
    """Unexplained amounts add up.

    Within 30 days, the amounts that count against the approval threshold exceed a fifth of it for
    one member, or all of it for the members together. One notice has their sum, and takes in
    further ones until it is acknowledged.
    """
    FIRST_VAT = 4
    """The office records its first VAT status, unless that is zero."""
    FIRST_FEES = 5
    """The office records its first fees, unless they are zero."""
    UNDOCUMENTED_BILL = 6
    """A bill is closed without an invoice or credit note, as for a community-owned plant."""
    LOWERED_POWER = 7
    """A producer's registered power, which limits its offers, is lowered or first entered."""
    # Rules 9 have added the following ones.
    FIRST_PRICES = 8
    """The office records its first prices."""
    OWN_PRICE = 9
    """A member's individual price or tariff begins, changes or ends."""
    NEW_HOLDER = 10
    """A metering point passes to another member."""
    CONTRACT_PRICE = 11
    """A supply contract costs more than 0.50 per kWh."""
    # Rules 10 have added the following ones.
    CHANGED_FUEL = 12
    """A plant's fuel or its emission factor changes."""
    REPLACED_READINGS = 13
    """A file replaces the readings of a member's device, and no witness confirms it."""
    CANCELLED_DOCUMENT = 14
    """A cancelled invoice or credit note is not replaced in full.

    After 14 days, it has no replacement, or one that is lower by more than a quarter, or by more
    than a fifth of the threshold. The notice disappears when the missing amount is billed again. If
    corrected readings lowered the replacement, that happens at the next close.
    """
    CHANGED_IDENTITY = 15
    """A member's name, IBAN or VAT status changes. The notice lists members' ids and the fields."""


class Notice(Wire, frozen=True):
    """A change that no partner has acknowledged yet."""

    number: PositiveQuantity
    kind: NoticeKind
    member: str
    """Empty if it concerns the community, several members, or a member that has been erased."""
    time_s: Natural
    day: str
    """The first day with feed-in, or the first day that has changed; empty for other kinds."""
    amount_nano: Int64
    """The size of the bookings or of the bill, without a sign, or the highest price of a kWh."""
    acknowledged_by: list[Name]


class Notices(Wire, frozen=True):
    """The open notices of a community, oldest first."""

    last_number: Natural
    notices: list[Notice]
    first_table_until_s: Natural
    """Time up to which memberships belong to the first member table, which raises no notice."""
    manual_rows: list[tuple[Natural, Natural]]
    """Time and size of each recent day's manual rows without approval, of all members together.

    From rules 9, these are all unexplained bookings that no notice has covered yet.
    """


class NewPoints(Wire, frozen=True):
    """A member's metering points whose next feed-in raises a notice: new ones, and consumers."""

    points: list[Name]


class AcknowledgeNotices(Wire, frozen=True):
    """States that a partner has looked at some notices."""

    market: Name
    numbers: Annotated[list[PositiveQuantity], Meta(min_length=1, max_length=500)]


def notices_key(market: str) -> str:
    """Return the state key of a community's `Notices`."""
    return f"{NOTICES}/{market}"


def new_points_key(member: str) -> str:
    """Return the state key of a member's `NewPoints`; it is absent without any."""
    return f"{NEW_POINTS}/{member}"


def provenance_key(period: str) -> str:
    """Return the state key of a period's `Provenance`; it is absent if no day had a witness."""
    return f"{PROVENANCE}/{period}"


def list_notices(state: StateReader, market: str) -> list[Notice]:
    """Return the stored notices, oldest first, including those that are not due yet."""
    stored = state.get(notices_key(market), Notices)
    return [] if stored is None else stored.notices


def list_due_notices(state: StateReader, market: str, now_s: int) -> list[Notice]:
    """Return the notices that wait for a partner, oldest first.

    The reader's clock makes a cancellation due, because an idle ledger has no blocks.
    """
    return [
        notice
        for notice in list_notices(state, market)
        if notice.kind != NoticeKind.CANCELLED_DOCUMENT or notice.time_s + REPLACEMENT_S <= now_s
    ]
