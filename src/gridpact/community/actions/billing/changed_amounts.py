"""Amounts that change for members when days are settled again after they were invoiced."""

from collections import Counter, defaultdict
from datetime import date
from itertools import product
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.documents import ENERGY_KINDS
from gridpact.community.billing.issue_log import list_unreplaced, read_closed_bills
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.billing.series import Series
from gridpact.community.findings import Finding, Level
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import MARKET, Task
from gridpact.community.readings.staleness import simulate
from gridpact.community.settings import get_status_on
from gridpact.community.views.trading.allowances import has_allowances
from gridpact.community.views.trading.certificates import has_certificates
from gridpact.core.text.amounts import money_text
from gridpact.core.text.translation import Message, Plain, join_messages
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.days.types import (
    BillDay,
    MemberDay,
    ReportDay,
    SetMembership,
    SettleDay,
    member_day_key,
)
from gridpact.ledger.supply.bills import parse_contract

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from gridpact.community.database.ended_holdings import EndedHoldings
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office
    from gridpact.core.model import LineKind
    from gridpact.ledger.kernel import Entry


class Correction(NamedTuple):
    """The change to a member's energy and fees of invoiced periods, on a future document."""

    member: str
    """The member's name."""
    amount_nano: int
    """Amount of the correction, positive in the member's favour."""
    before_vat: bool
    """Whether VAT is added. A member's taxed and untaxed amounts are separate corrections."""
    replaces: str
    """Number of the cancelled document whose replacement shows the change.

    It is empty if the change waits for the next period to be closed. A replacement takes only
    the amounts of its own period.
    """
    days: tuple[date, ...]
    """The days whose energy amounts change."""
    currency: str
    fee_nano: int = 0
    """The part of the amount that corrects the community's fees."""

    def __str__(self) -> str:
        return str(self.describe())

    def describe(self) -> Message:
        """Describe the correction in one sentence."""
        member, currency = self.member, self.currency
        amount: str | Message = money_text(abs(self.amount_nano))
        if 0 < abs(self.amount_nano) < NANO_PER_CENT:
            amount = Message("less than {amount}", amount=money_text(NANO_PER_CENT))
        return join_messages(
            " ",
            Message(
                "{member} owes {amount} {currency}", member=member, amount=amount, currency=currency
            )
            if self.amount_nano < 0
            else Message(
                "{member} gets {amount} {currency}", member=member, amount=amount, currency=currency
            ),
            Message("before VAT", context="correction") if self.before_vat else "",
            Message("on the document in place of {replaces},", replaces=self.replaces)
            if self.replaces
            else Message("on the next regular document,"),
            self._describe_days() if self.days else Message("for fees of invoiced periods"),
            Message("and for fees") if self.days and self.fee_nano else "",
        )

    def _describe_days(self) -> Message:
        first, last = Plain(self.days[0]), Plain(self.days[-1])
        if first == last:
            return Message("for the energy of {first}", first=first)
        return Message(
            "for the energy of {days} days from {first} to {last}",
            days=len(self.days),
            first=first,
            last=last,
        )


class _Change(NamedTuple):
    """A part of a correction: the energy of one day, or one row of fees."""

    series: Series
    period: str
    before_vat: bool
    amount_nano: int
    """Positive in the member's favour."""
    day: date | None = None
    """None for a fee."""


def corrections(
    office: Office,
    people: Sequence[Person],
    tasks: Sequence[Task],
    ended: Mapping[str, EndedHoldings] | None = None,
) -> Iterator[Correction]:
    """Yield the corrections to invoiced periods that planned members and transactions would cause.

    Args:
        ended: the records of ended days that are stored with `people`; None if no member changes.
    """
    changes = list(_compare_energy(office, people, tasks))
    if ended is not None:
        changes += _compare_fees(office, people, ended)
    if not changes:
        return
    known = read_closed_bills(office)
    replacing = {
        (Series(papers.member, old.kind, papers.seller), period): old.number
        for period in known
        for papers, old in list_unreplaced(known, period)
    }
    groups: dict[tuple[str, str, str, bool], list[_Change]] = defaultdict(list)
    for change in changes:
        where = replacing.get((change.series, change.period), "")
        groups[change.series.member, change.series.issuer, where, change.before_vat].append(change)
    positions = {person.id: index for index, person in enumerate(people)}
    for key in sorted(groups, key=lambda key: positions[key[0]]):
        member, _, where, before_vat = key
        days = tuple(sorted({change.day for change in groups[key] if change.day}))
        fee_nano = sum(change.amount_nano for change in groups[key] if not change.day)
        if days or fee_nano:
            name = people[positions[member]].member.name
            amount_nano = sum(change.amount_nano for change in groups[key])
            currency = office.settings.currency
            yield Correction(name, amount_nano, before_vat, where, days, currency, fee_nano)


def _compare_energy(
    office: Office, people: Sequence[Person], tasks: Sequence[Task]
) -> Iterator[_Change]:
    if not (days := _find_invoiced_days(office, tasks)):
        return
    relevant = {None, *days}  # changes of terms have no day
    settled, _ = simulate(office, (t for t in tasks if getattr(t.body, "day", None) in relevant))
    # The empty party is the community.
    statuses = {"": office.settings.vat} | {p.id: p.member.vat_timeline for p in people}
    rules = office.settings.general_profile.vat

    def is_taxed(seller: str, buyer: str, day: date) -> bool:
        rule = rules.get(get_status_on(statuses[seller], day))
        buyer_status = get_status_on(statuses[buyer], day)
        return rule is not None and rule.buyers.get(buyer_status, rule).category == "S"

    sellers_invoice = get_mode(office).issuer == "seller"
    for person in (person for person in people if not person.member.is_own):
        for day, (line, kind) in product(
            sorted(map(date.fromisoformat, days)), ENERGY_KINDS.items()
        ):
            if sellers_invoice and kind == "self_billed":  # The buyers' invoices show the change.
                continue
            key = member_day_key(person.id, MARKET, day.isoformat())
            before, after = (
                _sum_by_seller(entries, key, line) for entries in (office.entries, settled.entries)
            )
            for seller in sorted({*before, *after}):
                if amount_nano := after[seller] - before[seller]:
                    series = Series(person.id, kind, seller)
                    period = office.settings.period(day)
                    yield _Change(series, period, is_taxed(*series.parties, day), amount_nano, day)


def _compare_fees(
    office: Office, people: Sequence[Person], ended: Mapping[str, EndedHoldings]
) -> Iterator[_Change]:
    """Yield the fee corrections of the next invoices as they are now, less those with `people`."""
    if not read_closed_bills(office):
        return
    before, after = get_mode(office).read_facts(), get_mode(office).read_facts()
    periods = before.list_unfinished()
    after.changed |= before.changed  # Facts are inferred and stored before the members change.
    after.people = {person.id: person for person in people if not person.is_forgotten}
    after.ended_holdings = after.ended_holdings | dict(ended)
    changed = [key for key, person in after.people.items() if before.people.get(key) != person]
    for sign, facts in ((1, before), (-1, after)):
        rows = OfficeRows(facts)
        invoiced = filter(facts.has_parties, (Series(member, "invoice") for member in changed))
        for series, period in product(invoiced, periods):
            for row in rows.correct_fees(series, period):
                yield _Change(series, period, row.vat.category == "S", sign * row.amount_nano)


def note_further_corrections(office: Office, tasks: Sequence[Task]) -> list[Finding]:
    """Name the amounts besides energy that can change when invoiced days are billed again.

    A simulation would not give them in full, because a cycle's fines and the certificates of other
    days are billed with later days.
    """
    if not _find_invoiced_days(office, [task for task in tasks if isinstance(task.body, BillDay)]):
        return []
    market, items = office.market, []
    if market.mechanism == "bilateral" or market.deviations is not None:
        items.append(Message("damages and fines"))
    if market.mechanism == "bilateral":
        items.append(Message("fees for contracts"))
    if has_certificates(office.view):
        items.append(Message("green certificates and their premiums"))
    if has_allowances(office.view):
        items.append(Message("carbon allowances and their fines"))
    if not items:
        return []
    scope = Message(
        "The corrections shown here cover only energy and the community's fees. These amounts can "
        "change too, also on later documents: {items}.",
        items=join_messages(", ", *items),
    )
    advice = Message(
        "Before you issue a period, `gridpact community close --dry-run` shows its full totals."
    ).in_browser(Message("Before you issue a period, its preview under Billing shows all amounts."))
    return [Finding("further_corrections", Level.NOTE, join_messages(" ", scope, advice))]


def _find_invoiced_days(office: Office, tasks: Sequence[Task]) -> set[str]:
    """Return the invoiced days that the planned transactions settle or bill again."""
    days = {task.body.day for task in tasks if isinstance(task.body, SettleDay | BillDay)}
    if days and office.witness and not any(isinstance(t.body, SetMembership) for t in tasks):
        # Corrections that have waited for the witness were shown with the import that caused them.
        days &= {task.body.day for task in tasks if isinstance(task.body, ReportDay)}
    issued = office.issued_periods() if days else ()
    return {day for day in days if office.settings.period(date.fromisoformat(day)) in issued}


def _sum_by_seller(entries: Mapping[str, Entry], key: str, kind: LineKind) -> Counter[str]:
    """Sum a member's lines of one kind and day by seller, positive in the member's favour.

    The seller is empty for lines without a contract.
    """
    value = entries[key].value if key in entries else None
    sums: Counter[str] = Counter()
    for line in value.lines if isinstance(value, MemberDay) else ():
        if line.kind == kind:
            sums[parse_contract(line).partition(".")[0]] += line.amount_nano
    return sums
