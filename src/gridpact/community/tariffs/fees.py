"""Fees in `community.toml`, and the charges that they cause for a member."""

from calendar import monthrange
from datetime import date, timedelta
from fractions import Fraction
from typing import TYPE_CHECKING, Annotated, Literal, NamedTuple

import msgspec
from msgspec import Meta

from gridpact.community.member_types import key_of
from gridpact.community.tariffs.prices import DatedAmount, get_fee_micro

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Member


Basis = Literal[
    "member-month",
    "meter-month",
    "member-quarter",
    "meter-quarter",
    "member-year",
    "meter-year",
    "joining",
    "meter-joining",
    "once",
]
Role = Literal["", "consumer", "producer"]
_MONTHS = {"quarter": 3, "year": 12}


class Fee(msgspec.Struct, forbid_unknown_fields=True, frozen=True, omit_defaults=True):
    """A fee, as configured in a table `[fees.KEY]`."""

    text: Annotated[str, Meta(pattern=r"\S", max_length=100)]
    """Description on the invoice."""
    per: Basis
    """What the fee is charged for."""
    amount: DatedAmount
    """Amounts by their first day; a fee that is due once has a single day."""
    group: Annotated[str, Meta(max_length=100)] = ""
    """The fee group whose members pay it; empty for all members."""
    role: Role = ""
    """Only metering points of this direction count; empty for all points."""
    outside_vat: bool = False
    """Whether it is not payment for a supply, and so has no VAT under any status."""

    @property
    def cycle(self) -> str:
        """`month`, `quarter`, `year`, `joining` or `once`."""
        return self.per.rpartition("-")[2]

    @property
    def is_billed_late(self) -> bool:
        """Whether the next invoice bills it if its day is invoiced. Others need a correction."""
        return self.per in ("joining", "once") and not self.group

    def is_for(self, member: Member, day: date) -> bool:
        """Return whether a member has the fee's group and role on a day."""
        return bool(_list_charged_points(member, self, day))


class FeeCharge(NamedTuple):
    """The part of a fee that falls on one day."""

    day: date
    text: str
    price_micro: int
    quantity: Fraction
    """Months, or 1 for a one-off fee."""
    one_off_fee: str = ""
    """The key under which it is billed only once, such as `entry` or `dues/2027`, if any."""
    is_untaxed: bool = False


def get_fee_name(one_off_fee: str) -> str:
    """Return the name of the fee that is billed under a one-off key.

    >>> get_fee_name("entry"), get_fee_name("dues/2027")
    ('entry', 'dues')
    """
    return one_off_fee.partition("/")[0]


def charge_whole_months(
    member: Member, amount: float | dict[date, float], text: str, days: Sequence[date]
) -> Iterator[FeeCharge]:
    """Charge `fee_per_month` in full, at the rate of the member's first day in each month."""
    first_days: dict[tuple[int, int], date] = {}
    for day in days:
        if _list_points(member, day):
            first_days.setdefault((day.year, day.month), day)
    for day in first_days.values():
        yield FeeCharge(day, text, get_fee_micro(amount, day), Fraction(1))


def charge_fees(
    member: Member,
    fees: Mapping[str, Fee],
    days: Sequence[date],
    billed: Collection[str],
    since: date | None = None,
) -> Iterator[FeeCharge]:
    """Charge the fees of `[fees]` for the days of a billing period.

    Args:
        billed: keys of the one-off fees that are on the member's valid invoices already.
        since: the first day whose one-off fees belong to the period, if that is before its own.
    """
    for key, fee in fees.items():
        if fee.cycle == "month":
            yield from _charge_by_day(member, fee, days)
        first_day = date.min if fee.is_billed_late else since or days[0]
        for charge in charge_one_off(member, {key: fee}, days):
            if first_day <= charge.day <= days[-1] and charge.one_off_fee not in billed:
                yield charge


def charge_one_off(
    member: Member, fees: Mapping[str, Fee], days: Sequence[date] = ()
) -> Iterator[FeeCharge]:
    """Charge the one-off fees of any day, and those of the quarters and years that `days` touch."""
    for key, fee in fees.items():
        starts = {row.first_day for row in member.holdings}
        if fee.cycle in ("joining", "once"):
            yield from _charge_first_day(
                member, key, fee, fee.amount if fee.per == "once" else starts
            )
        elif months := _MONTHS.get(fee.cycle):
            for first in sorted({date(d.year, d.month - (d.month - 1) % months, 1) for d in days}):
                end = (first + timedelta(days=31 * months)).replace(day=1)
                name = f"{first.year}" if months == 12 else f"{first.year}-Q{first.month // 3 + 1}"
                candidates = (day for day in (first, *starts, *fee.amount) if first <= day < end)
                charged = (day for day in candidates if get_fee_micro(fee.amount, day))
                yield from _charge_first_day(member, key, fee, charged, name)


def _charge_first_day(
    member: Member, key: str, fee: Fee, days: Iterable[date], *names: str
) -> Iterator[FeeCharge]:
    """Charge a fee on the first of some days on which the member, or each point, takes part."""
    first_days: dict[tuple[str, ...], date] = {}
    for day in sorted(days):
        for point in _list_points(member, day, fee.role):
            first_days.setdefault((*names, point) if fee.per.startswith("meter") else names, day)
    for parts, day in first_days.items():
        # Only the group of that day counts, so that a change does not cost both groups' fees.
        if fee.is_for(member, day):
            text, price_micro = ", ".join([fee.text, *parts]), get_fee_micro(fee.amount, day)
            own_key = "/".join([key, *map(key_of, parts)])
            yield FeeCharge(day, text, price_micro, Fraction(1), own_key, fee.outside_vat)


def _charge_by_day(member: Member, fee: Fee, days: Sequence[date]) -> Iterator[FeeCharge]:
    points = {day: _list_charged_points(member, fee, day) for day in days}
    has_several = len({point for day in days for point in points[day]}) > 1
    for day in days:
        if fee.per == "meter-month" and has_several:
            texts = [f"{fee.text}, {point}" for point in points[day]]
        else:
            texts = [fee.text] if points[day] else []
        share = Fraction(1, monthrange(day.year, day.month)[1])
        for text in texts:
            yield FeeCharge(day, text, get_fee_micro(fee.amount, day), share, "", fee.outside_vat)


def _list_charged_points(member: Member, fee: Fee, day: date) -> list[str]:
    return _list_points(member, day, fee.role) if fee.group in ("", member.get_group(day)) else []


def _list_points(member: Member, day: date, role: Role = "") -> list[str]:
    """List the metering points for which a member pays fees on a day."""
    if member.is_own:
        return []
    rows = [row for row in member.holdings if row.first_day <= day <= row.last_day]
    if role:
        rows = [row for row in rows if (row.gives if role == "producer" else row.takes)]
    return sorted({row.point for row in rows})
