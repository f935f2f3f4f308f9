"""The checks before money moves, which `close` and `bank sepa` run in every mode."""

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from datetime import date
from itertools import groupby, product
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.database.cache import cache_query
from gridpact.community.database.connection import read_database
from gridpact.community.database.invoices import select_bills
from gridpact.community.database.totals import (
    Totals,
    select_reference_periods,
    select_totals,
    sum_recurring_cents,
)
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.members.directory import read_people
from gridpact.community.modes.lookup import get_mode
from gridpact.community.payments.balances import read_owners
from gridpact.community.payments.double_payments import note_replaced_files
from gridpact.community.payments.manual_payouts import check_manual_payouts
from gridpact.community.payments.returned_debits import check_new_attempts
from gridpact.community.payments.statement_balances import list_discrepancies
from gridpact.community.readings.allocation_balance import describe_imbalance
from gridpact.community.readings.cancellations import describe_cancelled
from gridpact.community.readings.gaps import find_market_estimates
from gridpact.community.readings.inbox import describe_held_days
from gridpact.community.readings.quality import describe_market_estimates, find_marks
from gridpact.community.views.corrections.debits import check_corrected_debits
from gridpact.community.views.members.change_requests import check_pending_requests
from gridpact.community.views.readings.completeness import assess_days
from gridpact.community.views.readings.devices.gaps import (
    count_estimated_hours,
    describe_device_gaps,
)
from gridpact.core.text.translation import DayRange, Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT, floor_divide
from gridpact.energy.tables.calendar import days_between

if TYPE_CHECKING:
    from gridpact.community.banking import Batch
    from gridpact.community.banking.continuity import Discrepancy
    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.member_types import Person
    from gridpact.community.office import Office

USUAL_PERIODS = 12
"""The number of earlier periods with which an amount is compared; a year has all seasons."""
HIGH_FACTOR, LOW_FACTOR = 3, 10
"""An amount per day is unusual if it is so many times above or below all earlier ones."""
PROSUMER_FACTOR = 4
"""It replaces `HIGH_FACTOR` for a member with a plant behind its meter, whose amounts are the
remainders of load and generation, and swing more with the seasons than either."""
MARGIN_CENTS = 2_000
"""The least difference that is worth a warning, since small amounts vary much with the weather."""
SILENT_HOURS = 24
"""The hours without a device's readings in a period that raise a question; fewer are ordinary."""
NAMED_MAX = 10
"""The number of unusual amounts that are named; the others are counted."""
STATEMENT_CODES = ("statement_gap", "balance_differs")
"""The findings of `check_statements`, which hold back bank files but no documents."""
_ON_DOCUMENTS = {"estimated_values", "marked_values"}
"""Findings that `close` has given and the documents state, so that paying does not repeat them."""
_read_totals, _read_periods = cache_query(select_totals), cache_query(select_reference_periods)


class _Unusual(NamedTuple):
    """A member's amount in a period, with the nearest of its earlier amounts."""

    period: str
    name: str
    cents: int
    usual_cents: int


def check_drafts(
    office: Office, period: str, bills: Sequence[ClosedBill], today: date
) -> list[Finding]:
    """Return the findings on the documents that closing a period would issue."""
    drafted: Counter[tuple[str, str, bool]] = Counter()
    for bill in bills:
        for document in bill.documents:
            cents = sum_recurring_cents(document)
            drafted[bill.member, period, cents > 0] += abs(cents)
    corrected = _list_corrected_days(office, bills, {period})
    spans = [*corrected, office.settings.days_of(period)]
    held = (
        text
        for days in spans
        for text in describe_held_days(office.folder, DayRange(min(days), max(days)))
    )
    members, closed = {member for member, *_ in drafted}, {bill.member for bill in bills}
    own = (
        Message("{name} is community-owned, and gets no document.", name=person.member.name)
        for person in read_people(office.folder)
        if person.member.is_own and person.id in closed
    )
    return [
        *list_findings("community_owned", Level.NOTE, own),
        *list_findings("held_files", Level.CONFIRM, held),
        *check_pending_requests(office, members, office.settings.days_of(period)[1]),
        *_check(office, {period: members}, drafted, corrected, today),
    ]


def check_batches(office: Office, batches: Sequence[Batch], today: date) -> list[Finding]:
    """Return the findings on the documents that SEPA batches would collect or pay out."""
    periods, members = _read_periods(office.folder), defaultdict(set)
    owners, member_ids = read_owners(office), set()
    debits = []
    for batch in batches:
        for item in batch.items:
            member_ids.add(owners[item.reference])
            if item.reference in periods:  # A seller's sales account has no documents.
                member, period = periods[item.reference]
                members[period].add(member)
                if item.cents > 0:
                    debits.append((member, item.cents))
    with read_database(office.folder) as db:
        bills = [
            bill
            for period, ids in members.items()
            for bill in select_bills(db, period, with_proofs=False).get(period, ())
            if bill.member in ids
        ]
    corrected = _list_corrected_days(office, bills, members)
    doubts = _check(office, members, Counter(), corrected, today)
    return [
        *check_pending_requests(office, member_ids),
        *check_corrected_debits(office, debits),
        *check_new_attempts(office, batches, today),
        *check_manual_payouts(office, (item for batch in batches for item in batch.items)),
        *(item for item in doubts if item.code not in _ON_DOCUMENTS),
        *note_replaced_files(office, batches),
    ]


def list_paid_periods(office: Office, batches: Sequence[Batch]) -> list[DayRange]:
    """Return the periods of the documents that SEPA batches collect or pay out."""
    periods = _read_periods(office.folder)
    references = (item.reference for batch in batches for item in batch.items)
    names = {periods[reference][1] for reference in references if reference in periods}
    return sorted(DayRange(*office.settings.days_of(name)) for name in names)


def check_statements(office: Office, known: Iterable[Discrepancy] = ()) -> list[Finding]:
    """Report the gaps between bank statements, and books that differ from the bank's balance.

    Args:
        known: the discrepancies before an import, which it leaves to the status.
    """
    findings = []
    # A difference lasts through later statements, which only move its last day.
    old = {(item.first_day, item.closing_cents - item.booked_cents) for item in known}
    for item in list_discrepancies(office):
        if (item.first_day, item.closing_cents - item.booked_cents) in old:
            continue
        opening, closing, booked, difference = (
            _to_money(office, cents)
            for cents in (
                *(item.opening_cents, item.closing_cents, item.booked_cents),
                item.closing_cents - item.booked_cents,
            )
        )
        if item.is_gap:
            text = Message(
                "A bank statement is missing: one ends on {first_day} with {closing}, but the next "
                "has {opening} before its entries of {last_day}. A change of {difference} is not "
                "in the books. Import the statements for the days between.",
                first_day=item.first_day,
                closing=opening,
                last_day=item.last_day,
                opening=closing,
                difference=difference,
            )
            findings.append(Finding("statement_gap", Level.CONFIRM, text))
        else:
            text = Message(
                "The bank's balance on {last_day} is {closing}, but the entries since {first_day} "
                "lead to {booked}. Decide any possible duplicates, and compare the entries with "
                "the statements: a payment is missing or counts twice.",
                first_day=item.first_day,
                last_day=item.last_day,
                closing=closing,
                booked=booked,
            )
            findings.append(Finding("balance_differs", Level.CONFIRM, text))
    return findings


def _list_corrected_days(
    office: Office, bills: Iterable[ClosedBill], periods: Collection[str]
) -> list[list[date]]:
    """Return the days outside `periods` whose energy the bills correct, grouped by period."""
    spans = {
        (line.first_day, line.last_day)
        for bill in bills
        for document in bill.documents
        for line in document.lines
        if line.is_on_ledger and line.first_day and line.last_day
    }
    days = sorted({day for span in spans for day in days_between(*span)})
    groups = groupby(days, office.settings.period)
    return [list(group) for period, group in groups if period not in periods]


def _check(
    office: Office,
    members: Mapping[str, Collection[str]],
    drafted: Counter[tuple[str, str, bool]],
    corrected: Iterable[Sequence[date]],
    today: date,
) -> list[Finding]:
    """Check periods, given with the ids of the members whose money moves, and corrected days."""
    people = [person for person in read_people(office.folder) if not person.is_forgotten]
    totals = drafted + Counter(_read_totals(office.folder))
    return [
        *(item for days in corrected for item in _check_deliveries(office, people, days)),
        *(
            item
            for name in sorted(members)
            for item in _check_readings(office, people, name, today)
        ),
        *_check_amounts(office, people, members, totals),
        *check_statements(office),
    ]


def _check_deliveries(
    office: Office, people: Sequence[Person], days: Sequence[date]
) -> Iterator[Finding]:
    """Check for cancelled readings and unbalanced allocations on days in ascending order."""
    cancelled = describe_cancelled(office, days[0], days[-1])
    yield from list_findings("cancelled_readings", Level.CONFIRM, cancelled)
    settled = office.entries.days
    stated = {day for day in days if day in settled and settled[day].stated}
    billed = stated.union(get_mode(office).list_unbilled_days()).intersection(days)
    unequal = describe_imbalance(office, people, billed)
    yield from list_findings("allocation_unbalanced", Level.CONFIRM, unequal)


def _check_readings(
    office: Office, people: Sequence[Person], period: str, today: date
) -> Iterator[Finding]:
    span = DayRange(*office.settings.days_of(period))
    yield from _check_deliveries(office, people, days_between(*span))
    coverage = [item for item in assess_days(office, people, *span, today) if item.estimated]
    if not coverage:
        return
    days = [item.day for item in coverage]
    unread = describe_market_estimates(find_market_estimates(office, people, days))
    yield from list_findings("market_estimates", Level.CONFIRM, unread)
    meters = {meter for item in coverage for meter in item.estimated}
    text = Message(
        "{period}: {count} meter has estimates or other values that were not measured. "
        "The documents say so.",
        "{period}: {count} meters have estimates or other values that were not measured. "
        "The documents say so.",
        count=len(meters),
        period=span,
    )
    hours = count_estimated_hours(office, coverage)
    level = Level.CONFIRM if max(hours.values(), default=0) >= SILENT_HOURS else Level.WARNING
    yield Finding("estimated_values", level, join_messages(" ", text, *describe_device_gaps(hours)))
    ids = {meter.member for meter in meters}
    marks = find_marks(office, [person for person in people if person.id in ids], days)
    yield from list_findings("marked_values", Level.WARNING, marks.describe())


def _check_amounts(
    office: Office, people: Sequence[Person], members: Mapping[str, Collection[str]], totals: Totals
) -> list[Finding]:
    """Name the members whose amounts are furthest from their usual ones."""
    unusual = [
        item
        for period, ids in sorted(members.items())
        for item in _find_unusual(office, [p for p in people if p.id in ids], period, totals)
    ]
    unusual.sort(key=lambda item: -abs(item.cents - item.usual_cents))
    texts = [
        Message(
            "{period}: the amount of {name} is {amount}, but earlier periods suggest about "
            "{usual}. Check the readings and prices.",
            period=DayRange(*office.settings.days_of(item.period)),
            name=item.name,
            amount=_to_money(office, item.cents),
            usual=_to_money(office, item.usual_cents),
        )
        for item in unusual[:NAMED_MAX]
    ]
    if count := len(unusual[NAMED_MAX:]):
        texts.append(
            Message(
                "{count} more amount is unusual.", "{count} more amounts are unusual.", count=count
            )
        )
    return list_findings("unusual_total", Level.CONFIRM, texts)


def _find_unusual(
    office: Office, people: Sequence[Person], period: str, totals: Totals
) -> Iterator[_Unusual]:
    """Compare members' charges and credits with earlier ones, scaled to the same number of days."""
    spans = {name: office.settings.days_of(name) for name in {period, *(key[1] for key in totals)}}
    earlier = sorted((span, name) for name, span in spans.items() if span < spans[period])
    start = get_mode(office).get_first_day()
    for person, is_owed in product(people, (True, False)):
        cents = totals.get((person.id, period, is_owed))
        if not cents or not (days := _count_days(person, start, *spans[period])):
            continue
        usual = [
            floor_divide(past_cents * days, past_days)
            for span, name in earlier[-USUAL_PERIODS:]
            if (past_cents := totals.get((person.id, name, is_owed)))
            and (past_days := _count_days(person, start, *span))
        ]
        if usual and (usual_cents := _find_exceeded(person, cents, usual)) is not None:
            yield _Unusual(period, person.member.name, cents, usual_cents)


def _find_exceeded(person: Person, cents: int, usual: Sequence[int]) -> int | None:
    """Return the highest or the lowest usual amount if an amount is far beyond it."""
    high, low = max(usual), min(usual)
    has_plant = any(holding.gives for holding in person.member.holdings)
    is_prosumer = has_plant and any(holding.takes for holding in person.member.holdings)
    if cents > max((PROSUMER_FACTOR if is_prosumer else HIGH_FACTOR) * high, high + MARGIN_CENTS):
        return high
    # Winter can end a plant's surplus, and summer its owner's purchases.
    is_low = not has_plant and low > max(LOW_FACTOR * cents, cents + MARGIN_CENTS)
    return low if is_low else None


def _count_days(person: Person, start: date, first_day: date, last_day: date) -> int:
    """Count the days from a member's first to its last one in a period, but none before `start`."""
    first_day = max(start, first_day)
    held = [
        (max(first_day, item.first_day), min(last_day, item.last_day))
        for item in person.member.holdings
        if max(first_day, item.first_day) <= min(last_day, item.last_day)
    ]
    return (max(last for _, last in held) - min(held)[0]).days + 1 if held else 0


def _to_money(office: Office, cents: int) -> Money:
    return Money(cents * NANO_PER_CENT, office.settings.currency)
