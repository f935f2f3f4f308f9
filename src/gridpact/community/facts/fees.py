"""The monthly fee and the fees of `[fees]`, which are recorded when a period is closed."""

from datetime import date
from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

from msgspec.structs import replace

from gridpact.community.billing.series import Series
from gridpact.community.database.period_facts import FeeSchedule
from gridpact.community.facts.base import Adoption, Comparison, Difference, FactKind, Scope, Sides
from gridpact.community.facts.descriptions import Part, ShownValue, describe_fee
from gridpact.community.facts.fee_groups import FEE_GROUPS
from gridpact.community.governance.fee_checks import check_fees, require_agreed_fees
from gridpact.community.members.timeline import Entry, find_since
from gridpact.community.readings.day_prices import describe_by_day
from gridpact.community.tariffs.prices import get_fee_micro
from gridpact.core.text.translation import Message
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.energy.tables.calendar import FIRST_DATE

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.findings import Finding
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings
    from gridpact.community.tariffs.fees import Fee
    from gridpact.core.text.translation import Parameter


_MONTHLY = Message("Monthly fee")
_MONTHLY_PATH = "prices", "fee_per_month"
Schedule = FeeSchedule | None
"""A period's fees. None stands for invoices from before an upgrade that no schedule explains."""


class FeeTerms(NamedTuple):
    """Everything that decides the charges of one fee. Its text does not."""

    basis: str
    group: str
    role: str
    outside_vat: bool
    amounts_micro: list[int]
    """A monthly fee's amount on one day. Others can be due for earlier days, and have all."""
    first_days: list[date]
    """The first day of each amount, if there are several. A moved fee is not billed again."""


class Fees(FactKind[Schedule]):
    """The fact `fees`."""

    name = "fees"

    def read(self, billing: BillingFacts, period: str) -> Iterator[Comparison[Schedule]]:
        recorded = billing.get(period)
        schedules = recorded.fees, billing.get_present(period).fees
        if not recorded.accepted and schedules[0] == schedules[1]:
            return  # This saves reading all documents.
        days = billing.list_days(period)
        invoiced = {
            item.line.one_off_fee
            for member in billing.people
            for is_valid in (True, False)
            for item in billing.select_fees(member, period, is_valid=is_valid)
            if isinstance(item.line.one_off_fee, str)
        }
        billed, present = (_select_fees(schedule, invoiced, days[-1]) for schedule in schedules)
        by_day = dict.fromkeys(days, Sides[Schedule](billed, present))
        subject = Message("Fees")
        if recorded.accepted and not self.find_changes(by_day):
            by_day = dict.fromkeys(days, Sides(None, present))
            subject = Message(
                "Fees of {count} member, which were invoiced differently",
                "Fees of {count} members, which were invoiced differently",
                count=len(recorded.accepted),
            )
        yield Comparison("", subject, by_day)

    def normalize(self, value: Schedule, day: date) -> object:
        if value is None:
            return None
        others = {
            key: _get_terms(fee, day)
            for key, fee in value.others.items()
            if fee.cycle != "month" or get_fee_micro(fee.amount, day)
        }
        return get_fee_micro(value.per_month, day), others

    def changes_amounts(self, billing: BillingFacts, item: Difference[Schedule]) -> bool:
        period = item.period
        billed = billing.get(period).fees
        present = billing.get_present(period).fees
        return any(
            billing.sum_missing_fees(member_id, period, member, billed)
            != billing.sum_missing_fees(member_id, period, member, present)
            for member_id, person in billing.people.items()
            # A fee may matter only for a new holder whose handover is part of the same question.
            for member in (billing.get_billed_member(member_id, period), person.member)
        )

    def depends_on(self, billing: BillingFacts, item: Difference[Schedule], entry: Entry) -> bool:
        if entry.fact != FEE_GROUPS.name_fact(entry.member):
            return super().depends_on(billing, item, entry)
        # A period that was invoiced without groups adopts them along with the first fee for one.
        present = item.by_day[max(item.by_day)].present
        has_groups = present is not None and any(fee.group for fee in present.others.values())
        return has_groups and entry.member not in billing.get(item.period).groups

    def adopt(
        self, plan: Adoption, billing: BillingFacts, item: Difference[Schedule], today: date
    ) -> None:
        recorded = plan.facts[item.period]
        present = billing.get_present(item.period)
        plan.facts[item.period] = replace(
            recorded,
            fees=present.fees,
            groups=present.groups | recorded.groups,
            accepted=frozenset(),
            are_fees_final=False,
        )

    def is_used_by(self, key: str, series: Series) -> bool:
        return series.kind == "invoice" and not series.issuer

    def require_agreed_settings(self, office: Office, period: str) -> None:
        require_agreed_fees(office, period)

    def require_agreement(self, office: Office, item: Difference[Schedule]) -> None:
        require_agreed_fees(office, item.period)

    def describe(self, settings: Settings, item: Difference[Schedule], day: date) -> Iterator[Part]:
        def show(amount: float | dict[date, float]) -> ShownValue:
            return describe_fee(get_fee_micro(amount, day), settings.currency)

        old, new = item.by_day[day]
        if old and new:
            yield Part(_MONTHLY_PATH, _MONTHLY, show(old.per_month), show(new.per_month))
            for key, fee in (old.others | new.others).items():
                billed, present = (
                    show(s.others[key].amount if key in s.others else 0) for s in (old, new)
                )
                yield Part(("fees", key), Message("Fee “{name}”", name=fee.text), billed, present)

    def write(self, values: Mapping[date, Schedule]) -> str:
        if (schedule := values[max(values)]) is None:
            return "-"
        monthly = {"fee_per_month": schedule.per_month}
        parts = []
        for key, fee in sorted(schedule.others.items()):
            if fee.cycle == "month":
                monthly[_write_name(key, fee)] = fee.amount
            else:
                parts.append(f"{_write_name(key, fee)} {_write_amounts(fee.amount, fee.amount)}")
        for name, amount in monthly.items():
            if any(get_fee_micro(amount, day) for day in values):
                parts.append(f"{name} {_write_amounts(amount, values)}")
        return ", ".join(parts) or "0"

    def list_entries(self, scope: Scope) -> Iterator[Entry]:
        amount = scope.office.settings.prices.fee_per_month
        entry = Entry.from_setting(_MONTHLY_PATH, _MONTHLY, amount, find_since(scope.days))
        yield entry._replace(fact=self.name, has_gap=True, is_optional=True)

    def describe_entry(
        self, value: float | str | None, currency: str, statuses: Mapping[str, Message]
    ) -> Parameter:
        return describe_fee(get_fee_micro(float(value or 0), FIRST_DATE), currency).text

    def check_dated(self, office: Office) -> list[Finding]:
        return list(check_fees(office))


FEES = Fees()


def _select_fees(schedule: FeeSchedule, invoiced: set[str], last_day: date) -> FeeSchedule:
    """Return the fees and amounts that concern a period, given its invoiced one-off fees."""
    others = {}
    for key, fee in schedule.others.items():
        amounts = {day: fee.amount[day] for day in sorted(fee.amount) if day <= last_day}
        # A fee that is billed late goes on the next invoice by itself.
        is_relevant = key in invoiced if fee.is_billed_late else bool(amounts)
        if is_relevant:
            others[key] = replace(fee, amount=amounts)
    return replace(schedule, others=others)


def _get_basis(fee: Fee) -> str:
    """Return what a fee is charged for, unless each member pays it once in any case."""
    return "" if fee.is_billed_late else fee.per


def _get_terms(fee: Fee, day: date) -> FeeTerms:
    days = [next(run) for _, run in groupby(fee.amount, fee.amount.get)]
    if fee.cycle == "month":
        days = [day]
    amounts_micro = [get_fee_micro(fee.amount, first_day) for first_day in days]
    first_days = days if len(days) > 1 else []
    return FeeTerms(
        _get_basis(fee), fee.group, fee.role, fee.outside_vat, amounts_micro, first_days
    )


def _write_name(key: str, fee: Fee) -> str:
    group = f"“{fee.group}”" if fee.group else ""
    terms = _get_basis(fee), group, fee.role, "outside VAT" if fee.outside_vat else ""
    return f"{key} ({text})" if (text := ", ".join(filter(None, terms))) else key


def _write_amounts(amount: float | dict[date, float], days: Iterable[date]) -> str:
    return describe_by_day(
        (day, f"{get_fee_micro(amount, day) / MICRO_PER_CURRENCY:g}") for day in days
    )
