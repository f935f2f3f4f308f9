"""End a billing period: number its documents on the ledger, and write them as pages.

What is to be issued is written down first, with proofs under one record. A command that was killed
goes on from there, so that nothing is issued twice and no number is left out.
"""

from __future__ import annotations

import dataclasses
from datetime import date, timedelta
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.database.invoices import ClosedBill
from gridpact.community.invoicing import write_pdf
from gridpact.community.invoicing.references import make_reference
from gridpact.community.invoicing.types import NANO_PER_CENT
from gridpact.community.ledger_days import settled_day
from gridpact.community.membership.directory import read_people
from gridpact.community.office import MARKET, Task
from gridpact.community.periods.documents import documents_of, list_billed_fees
from gridpact.community.periods.issue_log import (
    DOCUMENTS,
    document_count,
    exclude_forgotten,
    plans,
    read_bills,
    require_issued,
    save_bills,
)
from gridpact.community.periods.replacements import lines_of, replacements
from gridpact.community.readings.gaps import silent_days, waiting_days
from gridpact.community.readings.staleness import require_current
from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, write_atomically
from gridpact.core.model import Bill
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.kernel.check_code import code_of
from gridpact.ledger.rules.keys import bill_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.sharing.days.types import (
    Charge,
    EndDay,
    Issued,
    IssuedDocument,
    IssueDocuments,
)
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.prover import prove_states

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Sequence
    from pathlib import Path

    from gridpact.community.invoicing import Document
    from gridpact.community.membership.types import Person
    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey


def close(
    office: Office,
    period: str,
    key: SigningKey,
    today: date,
    progress: Callable[[int, int], None] | None = None,
) -> list[Path]:
    """Issue the documents of a period, or what is left of them; return their pages.

    Documents that were cancelled get one in their place.

    Raises:
        InputError: the period is not over or not settled, or another one was interrupted.
    """
    papers = read_bills(office, period) + drafts(office, period, today)
    save_bills(office, period, papers)
    papers = exclude_forgotten(office, papers)
    issue(office, period, papers, key)
    end_days(office, key, today)
    return write_papers(office, period, papers, progress)


def drafts(office: Office, period: str, today: date) -> list[ClosedBill]:
    """Return what closing a period would add to its documents; nothing is written.

    Raises:
        InputError: the period is not over or not settled, or another one was interrupted.
    """
    if not require_issued(office, period):
        return []  # what was written down comes first
    known = read_bills(office, period)
    if not known:
        _require_settled(office, period, today)
    require_current(office, period)
    with office.ledger() as store:
        write = replacements if known else _period_papers
        return list(write(store, office, period, today))


def _require_settled(office: Office, period: str, today: date) -> None:
    _, last_day = office.settings.days_of(period)
    if last_day >= today:
        raise InputError([Problem("period", f"{period} ends on {last_day}; close it after that")])
    people = read_people(office.folder)
    if open_days := days_to_settle(office, people, period):
        waiting = list(waiting_days(office, people, open_days))
        # Readings of an interrupted import are settled by the next one.
        waiting = waiting or [f"{open_days[0]} is not settled, though all readings are there"]
        remedy = "run `gridpact community import` with them"
        if open_days[0] < min(office.open_days(), default=date.max):
            remedy += ", or let members take part from a later day"
        problems = [Problem(period, f"{text}; {remedy}") for text in waiting]
        if not set(open_days).isdisjoint(silent_days(office, people)):
            text = "days that never come are filled from the week before; import with --estimate"
            problems.append(Problem(period, text))
        raise InputError(problems)


def days_to_settle(office: Office, people: Sequence[Person], period: str) -> list[date]:
    """Return the days of a period on which members took part, and which are not settled."""
    holdings = [held for one in people for held in one.member.holdings]
    return [
        day
        for day in days_between(*office.settings.days_of(period))
        if settled_day(office, day) is None
        and any(held.first_day <= day <= held.last_day for held in holdings)
    ]


def _period_papers(
    store: LedgerStore, office: Office, period: str, today: date
) -> Iterator[ClosedBill]:
    known, count = plans(office), document_count(office)
    # A fee is due without energy too.
    billed = [one for one in read_people(office.folder) if not one.is_forgotten]
    proofs = prove_states(store, [bill_key(one.id, period) for one in billed])
    last = store.last_filled()
    code = code_of(last[1]) if last else ""
    billed_fees = list_billed_fees(known)
    problems: list[Problem] = []
    for person, proof in zip(billed, proofs, strict=True):
        lines = lines_of(store, known, person.id, period)
        try:
            papers = documents_of(office, person, period, lines, today, billed_fees[person.id])
        except InputError as error:
            problems += error.problems
            continue
        # All that a bill has may be on documents of another period.
        if papers or bill_key(person.id, period) in office.entries:
            names = [f"{today.year}-{count + n:04}" for n in range(1, len(papers) + 1)]
            numbered = [
                dataclasses.replace(
                    paper, number=name, reference=make_reference(name), check_code=code
                )
                for name, paper in zip(names, papers, strict=True)
            ]
            yield ClosedBill(person.id, count + 1, numbered, msgspec.json.encode(proof))
            count += len(papers)
    if problems:
        raise InputError(list(dict.fromkeys(problems)))


def issue(office: Office, period: str, papers: Sequence[ClosedBill], key: SigningKey) -> None:
    """Give the documents their numbers on the ledger, as far as that has not been done."""
    office.finish(key)
    tasks = []
    for one in papers:
        if one.issued_as(period) in office.entries:
            continue
        bill_name = one.bill or period
        bill = office.value(bill_key(one.member, bill_name), Bill)
        documents = [
            IssuedDocument(sha256(msgspec.json.encode(paper)), _total_nano(paper))
            for paper in one.documents
        ]
        rest = sum(paper.total_nano for paper in documents) - (bill.total_nano if bill else 0)
        charges = [Charge("fees, taxes and rounding", rest)] if rest else []
        body = IssueDocuments(MARKET, one.member, bill_name, one.first_number, 0)
        payload = Issued(one.first_number, charges, documents)
        what = f"documents of {one.member}, {bill_name}"
        tasks.append(Task(Kind.ISSUE_DOCUMENTS, body, payload, what))
    office.write(tasks, key)


def end_days(office: Office, key: SigningKey, today: date) -> None:
    """End the days that can no longer be corrected; their readings leave the state."""
    last = today - timedelta(days=office.settings.correction_days)
    days = [day for day in office.open_days() if day < last]
    issued = office.issued_periods()
    tasks = [
        Task(Kind.END_DAY, EndDay(MARKET, day.isoformat(), 0), None, f"end of {day}")
        for day in days
        if office.settings.period(day) in issued
    ]
    office.write(tasks, key)


def write_papers(
    office: Office,
    period: str,
    papers: Sequence[ClosedBill],
    progress: Callable[[int, int], None] | None = None,
) -> list[Path]:
    """Write the pages that are not there yet; return all of the period."""
    found = []
    for done, one in enumerate(papers, start=1):
        for paper in one.documents:
            path = office.folder / DOCUMENTS / period / f"{paper.number}.pdf"
            if not path.exists():
                write_atomically(path, write_pdf(paper, {"bill.proof.json": one.proof}), OWNER_ONLY)
            found.append(path)
        if progress is not None:
            progress(done, len(papers))
    return found


def _total_nano(paper: Document) -> int:
    """Return a document's total as the ledger has it, + for the member."""
    sign = -1 if paper.kind == "invoice" else 1
    return sign * paper.owed_cents * NANO_PER_CENT
