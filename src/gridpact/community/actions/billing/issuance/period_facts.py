"""The life of a period's facts: recorded at its close, corrected by a replacement, made final."""

from typing import TYPE_CHECKING, Any

from msgspec.structs import replace

from gridpact.community.billing.facts import BillingFacts
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.billing.series import Series
from gridpact.community.database.answers import read_answers
from gridpact.community.database.connection import write_database
from gridpact.community.database.period_facts import save_period_facts
from gridpact.community.facts.differences import is_left, list_differences
from gridpact.community.facts.replacements import adopt_later_edits, split_differences
from gridpact.community.findings import Finding, Level
from gridpact.community.governance.fee_checks import check_fees
from gridpact.community.governance.price_checks import check_agreed_prices
from gridpact.community.governance.vat_checks import check_vat
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import command_line
from gridpact.community.readings.day_prices import PriceRule
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator
    from datetime import date

    from gridpact.community.facts.base import Difference
    from gridpact.community.office import Office


def plan_facts(office: Office, period: str, issue_date: date) -> BillingFacts:
    """Return the facts for closing a period. Their `changed` ones are stored with its bills."""
    facts = get_mode(office).read_facts()
    if period not in facts.closed:
        facts.changed[period] = facts.get_present(period)
    elif facts.get(period).cancelled:
        facts.changed[period] = adopt_later_edits(facts, period, issue_date)
    facts.list_unfinished()  # This infers the facts that an earlier release has not stored.
    return facts


def store_inferred_facts(office: Office, periods: Iterable[str] = ()) -> None:
    """Store the facts that version 0.2 did not record, for unfinished periods and for `periods`."""
    facts = get_mode(office).read_facts()
    for period in (*facts.list_unfinished(), *periods):
        facts.get(period)
    if facts.changed:
        with write_database(office.folder) as db:
            save_period_facts(db, facts.changed)


def finalize_fees(office: Office, periods: Collection[str]) -> None:
    """Stop correcting the fees of those periods that have no open day and no correction due."""
    facts = get_mode(office).read_facts()
    rows = OfficeRows(facts)
    final = {
        period: replace(facts.get(period), are_fees_final=True)
        for period in facts.list_unfinished()
        if period in periods
        and period not in facts.open_periods
        and not any(rows.correct_fees(Series(member, "invoice"), period) for member in facts.people)
    }
    if final:
        with write_database(office.folder) as db:
            save_period_facts(db, final)


def check_facts(office: Office, period: str) -> Iterator[Finding]:
    """Yield the settings that differ from those with which a period is about to be billed."""
    facts = get_mode(office).read_facts()
    is_closed = period in facts.closed
    adopted, kept = (
        split_differences(facts, period) if is_closed else ([], _list_kept_prices(facts, period))
    )
    if not is_closed or any(name == period for _, name in facts.unreplaced):
        yield from check_fees(office, period)
        yield from check_agreed_prices(office, period)
        yield from check_vat(office, period)
    for item in adopted:
        text = Message(
            "{subject}: {billed} on the cancelled document, and {present} now. The replacement "
            "uses {present}, and other documents that this affects are corrected on the next ones.",
            subject=item.subject,
            billed=item.billed,
            present=item.present,
        )
        yield Finding("setting_adopted", Level.CONFIRM, text)
    answers = read_answers(office.folder)
    for item in (item for item in kept if not is_left(answers, item)):
        text = Message(
            "{subject}: {billed} when this period was settled or invoiced, and {present} now. "
            "The documents use {billed}.",
            subject=item.subject,
            billed=item.billed,
            present=item.present,
        )
        remedy = Message(
            "If that was a mistake, run `{command}` first.",
            command=command_line("correct", office.folder, period, item.fact),
        ).in_browser(
            Message("If that was a mistake, first choose “Corrections” on the Billing page.")
        )
        yield Finding("setting_differs", Level.CONFIRM, join_messages(" ", text, remedy))
    for name in facts.list_unfinished():
        if accepted := sorted(facts.get(name).accepted & facts.people.keys()):
            text = Message(
                "The fees that were invoiced for {period} before an upgrade or a restore do not "
                "fit the office's database, and stay as they are: {names}.",
                period=name,
                names=", ".join(facts.people[member].member.name for member in accepted),
            )
            yield Finding("fees_accepted", Level.NOTE, text)


def _list_kept_prices(facts: BillingFacts, period: str) -> list[Difference[Any]]:
    """Return the differences of an open period that remain once its outdated days are settled."""
    rule = PriceRule(facts.office)
    return [
        item
        for item in list_differences(facts, period)
        if any(rule.choose(day) != sides.present for day, sides in item.by_day.items())
    ]
