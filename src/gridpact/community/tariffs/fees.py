"""Fees in `community.toml`, and the charges that they cause for a member."""

from __future__ import annotations

from calendar import monthrange
from datetime import date
from fractions import Fraction
from typing import TYPE_CHECKING, Annotated, Literal, NamedTuple

import msgspec
from msgspec import Meta

from gridpact.community.tariffs.prices import DatedAmount, get_fee_micro

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence

    from gridpact.community.member_types import Member


class Fee(msgspec.Struct, forbid_unknown_fields=True, frozen=True):
    """A fee, as configured in a table `[fees.KEY]`."""

    text: Annotated[str, Meta(pattern=r"\S", max_length=100)]
    """Description on the invoice."""
    per: Literal["member-month", "meter-month", "joining", "once"]
    """What the fee is charged for."""
    amount: DatedAmount
    """Amounts by their first day; a fee that is due once has a single day."""


class FeeCharge(NamedTuple):
    """The part of a fee that falls on one day."""

    day: date
    text: str
    price_micro: int
    quantity: Fraction
    """Months, or 1 for a one-off fee."""
    one_off_fee: str = ""
    """Key of the fee, if it is a one-off fee."""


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
    member: Member, fees: Mapping[str, Fee], days: Sequence[date], billed: Collection[str]
) -> Iterator[FeeCharge]:
    """Charge the fees of `[fees]` for the days of a billing period.

    Args:
        billed: keys of the one-off fees that are on the member's valid invoices already.
    """
    for key, fee in fees.items():
        if fee.per in {"member-month", "meter-month"}:
            yield from _charge_by_day(member, fee, days)
        elif key not in billed and member.holdings:
            joined = min(holding.first_day for holding in member.holdings)
            day = joined if fee.per == "joining" else min(fee.amount)
            # A fee of an earlier period is due too: it was entered after that period was closed.
            if day <= days[-1] and _list_points(member, day):
                yield FeeCharge(day, fee.text, get_fee_micro(fee.amount, day), Fraction(1), key)


def _charge_by_day(member: Member, fee: Fee, days: Sequence[date]) -> Iterator[FeeCharge]:
    points = {day: _list_points(member, day) for day in days}
    has_several = len({point for day in days for point in points[day]}) > 1
    for day in days:
        if fee.per == "meter-month" and has_several:
            texts = [f"{fee.text}, {point}" for point in points[day]]
        else:
            texts = [fee.text] if points[day] else []
        share = Fraction(1, monthrange(day.year, day.month)[1])
        for text in texts:
            yield FeeCharge(day, text, get_fee_micro(fee.amount, day), share)


def _list_points(member: Member, day: date) -> list[str]:
    """List the metering points with which a member takes part on a day."""
    return sorted({row.point for row in member.holdings if row.first_day <= day <= row.last_day})
