"""A member's fees of a period, and their difference from those that were invoiced."""

from calendar import monthrange
from collections import Counter
from datetime import date
from fractions import Fraction
from itertools import accumulate, pairwise
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.community.billing.drafts import NO_VAT, Row, fee_rows
from gridpact.community.database.period_facts import FeeSchedule
from gridpact.community.tariffs.fees import charge_fees, charge_one_off, charge_whole_months
from gridpact.community.tariffs.prices import get_fee_micro
from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CENT
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Sequence

    from gridpact.community.billing.series import BilledLine
    from gridpact.community.invoicing import Vat
    from gridpact.community.member_types import Member
    from gridpact.community.tariffs.fees import FeeCharge


def list_charges(
    member: Member,
    schedule: FeeSchedule,
    days: Sequence[date],
    billed: Collection[str],
    since: date | None = None,
) -> list[FeeCharge]:
    """Return a member's fees for a period's days, without the one-off fees that are `billed`."""
    return [
        *charge_whole_months(member, schedule.per_month, schedule.label, days),
        *charge_fees(member, schedule.others, days, billed, since),
    ]


def list_one_off_fees(lines: Iterable[BilledLine]) -> set[str]:
    """Return the keys of the one-off fees that some lines charge and do not take back."""
    counts: Counter[str] = Counter()
    for item in lines:
        if item.line.one_off_fee:
            counts[item.line.one_off_fee] += item.line.quantity_milli
    return set(+counts)


def list_fee_differences(
    member: Member,
    schedule: FeeSchedule,
    days: Sequence[date],
    billed: Sequence[BilledLine],
    get_vat: Callable[[date], Vat] = lambda _: NO_VAT,
    *,
    since: date | None = None,
    billed_elsewhere: Collection[str] = (),
) -> list[Row]:
    """Return the rows that turn a period's `billed` fees into those that are due.

    A fee that is billed late counts only if this period has billed it.

    Args:
        since: as for `charge_fees`.
        billed_elsewhere: keys of the one-off fees that are billed for other periods.
    """
    keys = list_one_off_fees(billed)
    late = {key for key, fee in schedule.others.items() if fee.is_billed_late}
    charges = [
        *list_charges(member, schedule, days, {*keys, *late, *billed_elsewhere}, since),
        # A billed fee stays due if its day, such as that of joining, moves to another period.
        *(c for c in charge_one_off(member, schedule.others, days) if c.one_off_fee in keys),
    ]
    rows = fee_rows(charges, (days[0], days[-1]), get_vat)
    due = [
        row._replace(first_day=row.first_day or days[0], last_day=row.last_day or days[-1])
        for row in rows
    ]
    return subtract_fees(due, billed, get_vat)


def subtract_fees(
    due: Sequence[Row], billed: Sequence[BilledLine], get_vat: Callable[[date], Vat]
) -> list[Row]:
    """Return the rows that reverse `billed` and charge `due`; none if the amounts are equal."""
    reversals = [
        Row(
            line.adjustment.key if line.adjustment else line.what,
            *(-line.quantity_milli, line.price_micro, first_day, last_day, line.unit),
            NO_VAT if line.is_untaxed else get_vat(taxed_on or first_day),
            line.one_off_fee,
            is_untaxed_fee=line.is_untaxed_fee,
        )
        for line, first_day, last_day, *_, taxed_on in billed
    ]
    rows = [*reversals, *due]
    if all(2 * abs(total_nano) < NANO_PER_CENT for total_nano in sum_fees(rows)):
        return []
    quantities: Counter[Row] = Counter()
    for row in rows:
        quantities[row._replace(quantity_milli=0)] += row.quantity_milli
    return [row._replace(quantity_milli=milli) for row, milli in quantities.items() if milli]


def sum_fees(rows: Sequence[Row]) -> tuple[int, int]:
    """Return the nano-units of the fees that follow the VAT status, and of those outside VAT."""
    untaxed_nano = sum(row.amount_nano for row in rows if row.is_untaxed_fee)
    return sum(row.amount_nano for row in rows) - untaxed_nano, untaxed_nano


def divide_fee(
    member: Member, schedule: FeeSchedule, days: Sequence[date], item: BilledLine
) -> dict[date, int]:
    """Return a billed fee's quantity in thousandths, by the days on which it is charged."""
    line, span = item.line, list(days_between(item.first_day, item.last_day))
    text = line.adjustment.key if line.adjustment else line.what
    shares = {
        charge.day: charge.quantity
        for charge in list_charges(member, schedule, days, schedule.others)
        if (charge.text, charge.price_micro) == (text, line.price_micro) and charge.day in span
    }
    # The member's days or the fee may have changed since. Then only the line's own days are known.
    if not shares or round(1000 * sum(shares.values())) != abs(line.quantity_milli):
        if text == schedule.label:
            shares = {day: Fraction(1) for day in span if day == span[0] or day.day == 1}
        else:
            shares = {day: Fraction(1, monthrange(day.year, day.month)[1]) for day in span}
    factor = line.quantity_milli / sum(shares.values())
    totals = [0, *(round(factor * total) for total in accumulate(shares.values()))]
    return dict(zip(shares, (end - start for start, end in pairwise(totals)), strict=True))


def infer_schedule(
    present: FeeSchedule, labels: Collection[str], lines: Sequence[BilledLine]
) -> FeeSchedule:
    """Return the fees that a period's lines show, with the present definitions where they fit.

    Args:
        labels: the texts of `fee_per_month` in the languages of the documents.
    """

    def fit(amount: float | dict[date, float], own: list[BilledLine]) -> float | dict[date, float]:
        if own and all(get_fee_micro(amount, i.first_day) == i.line.price_micro for i in own):
            return amount
        return {item.first_day: item.line.price_micro / MICRO_PER_CURRENCY for item in own} or 0.0

    others = {}
    for key, fee in present.others.items():
        own = [
            item
            for item in lines
            if f"{item.line.one_off_fee or ''}/".startswith(f"{key}/")
            or (
                not item.line.one_off_fee
                and fee.text in (item.line.what, item.line.what.rpartition(", ")[0])
            )
        ]
        if isinstance(amount := fit(fee.amount, own), dict):
            others[key] = replace(fee, amount=amount)
    monthly = [item for item in lines if item.line.what in labels and not item.line.one_off_fee]
    if any(fee.text in labels for fee in others.values()) and not present.per_month:
        monthly = []  # A fee of `[fees]` has the same text.
    label = monthly[0].line.what if monthly else present.label
    return FeeSchedule(label, fit(present.per_month, monthly), others)
