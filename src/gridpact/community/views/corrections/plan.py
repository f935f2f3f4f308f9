"""The changes and the amounts that follow from billing some differences of invoiced periods."""

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from datetime import date
from functools import cache, partial
from itertools import filterfalse, groupby, product
from typing import TYPE_CHECKING, Any, NamedTuple

from gridpact.community.billing.documents import ENERGY_KINDS
from gridpact.community.billing.ended_amounts import EndedAmounts, EndedTerms, compare_terms
from gridpact.community.billing.ended_holdings import (
    complete_record,
    list_changed_kinds,
)
from gridpact.community.billing.manual_rows import ENERGY_CORRECTION
from gridpact.community.billing.series import Series
from gridpact.community.database.ended_holdings import read_ended_holdings
from gridpact.community.database.manual_rows import ManualRow
from gridpact.community.facts.base import Adoption
from gridpact.community.ledger_days import list_ended_days
from gridpact.community.members.directory import read_people
from gridpact.community.members.enrolment import plan_enrolment
from gridpact.community.members.timeline import get_tariffs
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import MARKET
from gridpact.community.readings.day_prices import PriceRule
from gridpact.community.readings.settlement import plan_settlement
from gridpact.community.readings.staleness import simulate
from gridpact.community.views.corrections.pending import iterate_adjustments, iterate_waiting_energy
from gridpact.core.text.translation import DayRange, Message, Translator
from gridpact.core.units import NANO_PER_CENT, PERMILLE, floor_divide
from gridpact.ledger.days.types import MemberDay, member_day_key

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.billing.drafts import Kind
    from gridpact.community.billing.facts import BillingFacts
    from gridpact.community.facts.base import Difference
    from gridpact.community.office import Office, Task
    from gridpact.community.tariffs.steps import TariffSteps


class Amount(NamedTuple):
    """The change that one period brings to a member's next invoice or credit note."""

    period: str
    member: str
    name: str
    kind: Kind
    cents: int
    """The amount by which the document's total rises, with VAT."""


class MissingAmount(NamedTuple):
    """A member's correction of ended days that a person has to calculate."""

    period: str
    member: str
    name: str
    kind: Kind
    days: tuple[date, date]
    is_later_part: bool = False
    """Whether earlier days of the period have another VAT, and so an amount of their own."""

    @property
    def key(self) -> str:
        """The name under which its net amount is entered."""
        start = self.days[0] if self.is_later_part else self.period
        return f"{start}:{self.member}" + ("" if self.kind == "invoice" else ":credit-note")

    def describe(self) -> Message:
        """Ask for the amount."""
        return Message(
            "{name}, {kind}, {days}: The ledger no longer has the readings. Calculate by how much "
            "the net total must rise, or fall with a minus sign.",
            name=self.name,
            kind=Message("Invoice") if self.kind == "invoice" else Message("Credit note"),
            days=DayRange(*self.days),
        )


@dataclass
class CorrectionPlan(Adoption):
    """Everything that billing some differences changes."""

    differences: Mapping[str, Sequence[Difference[Any]]]
    """The differences by period."""
    enrolment: list[Task] = field(default_factory=list)
    settlement: list[Task] = field(default_factory=list)
    waiting: dict[date, list[str]] = field(default_factory=dict)
    """Open days that cannot be settled again, with the members whose readings they lack."""
    rows: list[ManualRow] = field(default_factory=list)
    """The corrections of ended days."""
    missing: list[MissingAmount] = field(default_factory=list)
    amounts: list[Amount] = field(default_factory=list)

    @property
    def leaves_out_open_days(self) -> bool:
        """Whether a change has corrected open days already, which the amounts do not include."""
        return any(item.kind.covers_only_ended_days for item in self.list_differences())

    def list_differences(self) -> list[Difference[Any]]:
        """Return the differences of all periods."""
        return [item for items in self.differences.values() for item in items]

    def merge_tariffs(self, office: Office) -> dict[str, TariffSteps]:
        """Return all tariffs as they are billed after the correction."""
        return {**get_tariffs(office), **self.tariffs}


def plan_correction(
    office: Office,
    differences: Mapping[str, Sequence[Difference[Any]]],
    today: date,
    entered: Mapping[str, int] | None = None,
) -> CorrectionPlan:
    """Plan to bill some differences with the next documents, without writing anything.

    Args:
        entered: net amounts in cents, by the key of a `MissingAmount`.
    """
    plan = CorrectionPlan(differences)
    before, after = get_mode(office).read_facts(), get_mode(office).read_facts()
    plan.facts = {period: before.get(period) for period in differences if period in before.closed}
    for item in plan.list_differences():
        item.kind.adopt(plan, before, item, today)
    energy = _plan_open_days(office, plan)
    ended = _compare_ended_days(office, plan, before)
    after.changed |= plan.facts
    after.ended_holdings = after.ended_holdings | plan.holdings
    _plan_rows(plan, after, ended, entered or {})
    for row in plan.rows:
        last_day = row.days[1] if row.days else today
        energy[Series(row.member, row.kind), last_day] += row.cents * NANO_PER_CENT
    plan.amounts = list(_sum_amounts(before, after, energy))
    return plan


def _plan_open_days(office: Office, plan: CorrectionPlan) -> Counter[tuple[Series, date]]:
    """Plan the transactions for the days that have not ended, and return their net amounts."""
    people, open_days = read_people(office.folder), office.open_days()
    if plan.tariffs:
        plan.enrolment = plan_enrolment(office.with_tariffs(plan.merge_tariffs(office)), people)
    # New terms also bring the tariffs that wait for days which are not invoiced.
    days = set(open_days) if plan.enrolment else plan.prices.keys() & open_days
    rule = PriceRule(office, set(map(office.settings.period, plan.prices)))
    plan.settlement, plan.waiting = plan_settlement(office, people, days, {}, rule)
    amounts: Counter[tuple[Series, date]] = Counter()
    if not (days := {day for day in days if office.settings.period(day) in plan.differences}):
        return amounts
    relevant = {None, *map(str, days)}  # Changes of terms have no day.
    tasks = (*plan.enrolment, *plan.settlement)
    state, _ = simulate(office, (t for t in tasks if getattr(t.body, "day", None) in relevant))
    for person, day in product(people, days):
        key = member_day_key(person.id, MARKET, day.isoformat())
        for sign, entries in ((-1, office.entries), (1, state.entries)):
            value = entries[key].value if key in entries else None
            for line in value.lines if isinstance(value, MemberDay) else ():
                if kind := ENERGY_KINDS.get(line.kind):  # + is in the member's favour.
                    direction = -1 if kind == "invoice" else 1
                    amounts[Series(person.id, kind), day] += sign * direction * line.amount_nano
    return amounts


def _compare_ended_days(office: Office, plan: CorrectionPlan, facts: BillingFacts) -> EndedAmounts:
    """Return the amounts that a plan changes on the days that have ended."""
    settings, ended = office.settings, list_ended_days(office)
    periods = {item.period for item in plan.list_differences() if item.kind.is_energy}
    if not (days := [day for day in ended if settings.period(day) in periods]):
        return EndedAmounts(Counter(), set())
    rule, stored = PriceRule(office), read_ended_holdings(office.folder)
    priced = filter(settings.bills_own_prices, days)
    old_prices = {day: prices for day in priced if (prices := rule.get_billed(day))}
    new_prices = {day: plan.prices.get(day, prices) for day, prices in old_prices.items()}
    present = {member: person.member.holdings for member, person in facts.people.items()}
    old = {m: complete_record(office, stored.get(m), present[m], ended[-1]) for m in present}
    new = old | plan.holdings
    amounts = compare_terms(
        office,
        {member: record.settled for member, record in old.items()},
        EndedTerms({m: old[m].billed for m in old}, get_tariffs(office), old_prices),
        EndedTerms({m: new[m].billed for m in new}, plan.merge_tariffs(office), new_prices),
    )
    # A market's amounts belong to a member's orders, and not to a metering point.
    for day, member in product(filterfalse(settings.has_own_prices, days), plan.holdings):
        kinds = list_changed_kinds(old[member].billed, new[member].billed, day)
        amounts.unknown.update((Series(member, kind), day) for kind in kinds)
    return amounts


def _plan_rows(
    plan: CorrectionPlan, facts: BillingFacts, ended: EndedAmounts, entered: Mapping[str, int]
) -> None:
    """Add a row for each member, period and VAT rate of the ended days."""
    settings = facts.office.settings
    translator = Translator(settings.language, settings.country)
    text = translator.render(ENERGY_CORRECTION)
    groups: dict[tuple[str, Series], list[date]] = defaultdict(list)
    for series, day in sorted({*ended.net_nano, *ended.unknown}):
        if facts.has_parties(series):
            groups[settings.period(day), series].append(day)
    for (period, series), days in groups.items():
        member, kind, _ = series
        for _, group in groupby(days, partial(facts.get_vat, series)):
            run = list(group)
            span, cents = (run[0], run[-1]), _round(sum(ended.net_nano[series, d] for d in run))
            if any((series, day) in ended.unknown for day in run):
                name = facts.people[member].member.name
                missing = MissingAmount(period, member, name, kind, span, run[0] > days[0])
                plan.missing.append(missing)
                cents = entered.get(missing.key, 0)
            if cents:
                row = ManualRow(0, member, kind, text, cents, period, has_vat=True, days=span)
                plan.rows.append(row._replace(is_entered=False))


def _sum_amounts(
    before: BillingFacts, after: BillingFacts, energy: Mapping[tuple[Series, date], int]
) -> Iterator[Amount]:
    """Yield the changes of the energy, the fees and the VAT together."""
    settings, get_vat = after.office.settings, cache(after.get_vat)
    scaled: Counter[tuple[str, str, Kind]] = Counter()
    for (series, day), nano in energy.items():
        if nano and after.has_parties(series):
            key = settings.period(day), series.member, series.kind
            scaled[key] += nano * (PERMILLE + get_vat(series, day).rate_permille)
    # An earlier correction that still waits on the ledger will be billed with the new VAT.
    taxed = [p for p, own in after.changed.items() if own.corrected_sellers]
    for series, day, _, nano in iterate_waiting_energy(before, taxed):
        rise = get_vat(series, day).rate_permille - before.get_vat(series, day).rate_permille
        scaled[settings.period(day), series.member, series.kind] += nano * rise
    for sign, facts in ((-1, before), (1, after)):
        for series, row in iterate_adjustments(facts):
            key = row.adjustment.period if row.adjustment else "", series.member, series.kind
            scaled[key] += sign * row.amount_nano * (PERMILLE + row.vat.rate_permille)
    for (period, member, kind), total in sorted(scaled.items()):
        if cents := _round(floor_divide(total, PERMILLE)):
            yield Amount(period, member, after.people[member].member.name, kind, cents)


def _round(amount_nano: int) -> int:
    """Round to cents, away from zero, so that correcting back cancels a correction exactly."""
    cents = floor_divide(abs(amount_nano) + NANO_PER_CENT // 2, NANO_PER_CENT)
    return cents if amount_nano > 0 else -cents
