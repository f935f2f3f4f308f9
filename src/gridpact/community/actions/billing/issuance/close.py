"""Closing of a billing period: the checks before it, and the drafts of its documents."""

import dataclasses
from datetime import date, timedelta
from typing import TYPE_CHECKING

import msgspec

from gridpact.community.actions.billing.issuance.archiving import archive_periods
from gridpact.community.actions.billing.issuance.correction_notes import explain_corrections
from gridpact.community.actions.billing.issuance.issue import issue_bills
from gridpact.community.actions.billing.issuance.member_documents import documents_of
from gridpact.community.actions.billing.issuance.outdated_days import plan_days
from gridpact.community.actions.billing.issuance.period_facts import finalize_fees, plan_facts
from gridpact.community.actions.billing.issuance.readings_claims import claim_for_drafts
from gridpact.community.actions.billing.issuance.receivables import add_accounts
from gridpact.community.actions.billing.issuance.replacements import draft_replacements
from gridpact.community.actions.billing.issuance.totals import require_explained_totals
from gridpact.community.backups.restore import (
    require_confirmed_restore,
    require_known_cancellations,
)
from gridpact.community.billing.bill_lines import BillLines
from gridpact.community.billing.day_endings import (
    list_expired_periods,
    list_history_days,
    list_old_days,
    plan_endings,
)
from gridpact.community.billing.design import apply_design, read_design
from gridpact.community.billing.issue_log import (
    Numbering,
    read_bills,
    read_closed_bills,
    require_issued,
)
from gridpact.community.billing.office_rows import OfficeRows
from gridpact.community.billing.provenance import read_entries
from gridpact.community.billing.recipients import (
    list_identity_keys,
)
from gridpact.community.billing.tax_checks import add_tax_notes
from gridpact.community.database.connection import read_database
from gridpact.community.database.invoices import ClosedBill, select_issued_between
from gridpact.community.database.year_lock import require_open_year
from gridpact.community.findings import build_stop
from gridpact.community.governance.fee_checks import plan_fee_declaration, require_recorded_fees
from gridpact.community.governance.vat_checks import plan_vat_declaration, require_agreed_vat
from gridpact.community.invoicing.references import make_reference
from gridpact.community.ledger_days import settled_day
from gridpact.community.members.directory import read_people
from gridpact.community.members.enrolment import require_enrolled
from gridpact.community.members.identity_hashes import (
    record_identities,
)
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import command_line
from gridpact.community.readings.gaps import silent_days, waiting_days
from gridpact.community.readings.quality import explain_wait_for_final_values
from gridpact.community.readings.staleness import find_stale_days, require_current
from gridpact.community.trading.market_days import (
    explain_open_days,
    project_billing,
)
from gridpact.community.trading.unconfirmed_days import list_blocking_days, require_confirmed
from gridpact.community.views.billing.periods import days_to_settle
from gridpact.community.views.summary.member_prices import MemberPrices
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Plain, join_messages, verbatim
from gridpact.energy.tables.calendar import days_between
from gridpact.ledger.kernel import account_key
from gridpact.ledger.kernel.check_code import code_of
from gridpact.ledger.rules.keys import bill_key
from gridpact.node.storage.store import LedgerStore

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.core.model import BillLine
    from gridpact.node.signer.keyfile import SigningKey


def close(
    office: Office,
    period: str,
    key: SigningKey,
    today: date,
    progress: Callable[[int, int], None] | None = None,
    *,
    issue_date: date | None = None,
    drafted: list[ClosedBill] | None = None,
) -> list[Path]:
    """Issue the documents of a period and return their PDFs.

    For a closed period this completes an interrupted run, replaces cancelled documents and writes
    missing files again.

    Args:
        issue_date: the date on the documents, if it is not today.
        drafted: the result of `preview` for this state of the office, if the caller has it.
    Raises:
        InputError: as `preview_closed_bills`, or a document cannot be rendered. Nothing was
            changed.
    """
    drafted_entries = office.entries
    office.finish(key)
    require_confirmed_restore(office)
    office.write(plan_days(office, period), key)
    if drafted != []:  # Missing PDFs need no node.
        record_identities(office, key)
    # Every write replaces the entries, and the proofs of a preview lack what was written since.
    if drafted is not None and office.entries is drafted_entries:
        bills = drafted
    else:
        bills = preview_closed_bills(office, period, today, issue_date)
    facts = {}
    if bills:
        planned = plan_facts(office, period, issue_date or today)
        # A back-dated document must not shorten the time for corrections.
        recorded = msgspec.structs.replace(planned.get(period), closed_on=today)
        facts = planned.changed | {period: recorded}
        office.write([*plan_fee_declaration(office), *plan_vat_declaration(office)], key)
    paths = issue_bills(office, period, bills, key, progress, facts)
    # A day with outdated results must not become final. Drafting new bills has ruled that out.
    if bills or not (
        find_stale_days(office, read_people(office.folder)) or list_blocking_days(office, period)
    ):
        end_days(office, key, issue_date or today)
    return paths


def preview(
    office: Office, period: str, today: date, issue_date: date | None = None
) -> list[ClosedBill]:
    """Return the bills that `close` would issue, with the days that it settles or bills first."""
    office, lines = project_billing(office, plan_days(office, period))
    return preview_closed_bills(office, period, today, issue_date, projected=lines)


def preview_closed_bills(
    office: Office,
    period: str,
    today: date,
    issue_date: date | None = None,
    *,
    projected: Mapping[str, Sequence[BillLine]] | None = None,
) -> list[ClosedBill]:
    """Return the bills that closing a period would add, without writing anything.

    Args:
        projected: lines that are not on the ledger yet, as for `BillLines`.
    Raises:
        InputError: the period is not over or not settled, the date is impossible, closing another
            period was interrupted, or the folder is an unconfirmed backup.
    """
    require_confirmed_restore(office)
    issue_date = issue_date or today
    if issue_date > today:
        text = Message(
            "{day} is in the future. Today is {today} in the community's time zone.",
            day=issue_date,
            today=today,
        )
        raise build_stop("date_in_future", [Problem("--date", text)])
    if not require_issued(office, period):
        require_enrolled(office, read_people(office.folder))
        return []  # the stored bills are completed first
    closed = read_closed_bills(office)
    if is_closed := period in closed:
        closed[period] = read_bills(office, period)  # A replacement repeats the proofs.
    else:
        _require_settled(office, period, issue_date)
        _require_final_values(office, period)
        _require_no_stranded_corrections(office, period)
    # A running node adds blocks, but all proofs and the check code must be of the same one.
    with office.ledger() as store, store.one_moment():
        index = BillLines(store, office, closed, projected)
        rows = OfficeRows(plan_facts(office, period, issue_date))
        if is_closed:
            bills = draft_replacements(index, rows, closed, period, issue_date)
        else:
            bills = list(draft_bills(store, index, rows, period, issue_date))
            require_known_cancellations(office, bills)
        require_explained_totals(index, rows, period, bills)
    if bills or not is_closed:  # stale days must not keep missing files from being written
        if is_closed:
            require_confirmed(office, period, list_blocking_days(office, period))
        require_current(office, period)
    if any(bill.documents for bill in bills):
        require_recorded_fees(office)
        require_agreed_vat(office, period)
        _require_chronological(office, issue_date, today)
        require_open_year(office.folder, issue_date)
        complete_drafts(office, bills)
    return bills


def complete_drafts(office: Office, bills: Sequence[ClosedBill]) -> None:
    """Add the members' accounts and ways to pay, notes and the design to numbered drafts."""
    add_accounts(office, bills)
    design = read_design(office.folder)
    for bill in bills:
        explained = [
            explain_corrections(office, bill.member, document) for document in bill.documents
        ]
        noted = [add_tax_notes(document, office.settings) for document in explained]
        bill.documents[:] = [apply_design(document, design) for document in noted]


def _require_chronological(office: Office, issue_date: date, today: date) -> None:
    # Version 0.1 accepted future dates. One such typo must not block all later documents.
    with read_database(office.folder) as db:
        later = select_issued_between(db, issue_date, today) if issue_date < today else []
    if later:
        latest, number = max(later)
        text = Message(
            "{day} is before the date of the previous document, {number} of {latest}. "
            "Choose that date or a later one.",
            day=issue_date,
            number=number,
            latest=latest,
        )
        raise build_stop("date_before_last_document", [Problem("--date", text)])


def _require_settled(office: Office, period: str, today: date) -> None:
    _, last_day = office.settings.days_of(period)
    if (first_billed := office.settings.first_billed_day) and last_day < first_billed:
        message = Message(
            "This period is before the first billed day, {day}, and is never billed. `{command}` "
            "compares it with the other program's totals.",
            day=first_billed,
            command=command_line("close", office.folder, period, "--dry-run", "--compare", "TABLE"),
        ).in_browser(
            Message(
                "This period is before the first billed day, {day}, and is never billed.",
                day=first_billed,
            )
        )
        raise build_stop("period_before_start", [Problem(period, message)])
    if last_day >= today:
        message = Message("The period ends on {day}. Close it after that.", day=last_day)
        raise build_stop("period_not_over", [Problem(period, message)])
    if last_day < (first_day := get_mode(office).get_first_day()):
        message = Message("Trading begins on {day}. Close a later period.", day=first_day)
        raise build_stop("period_before_start", [Problem(period, message)])
    if not (people := read_people(office.folder)):
        message = Message(
            "The community has no members, so there is nothing to bill. Add them with `{command}`.",
            command=command_line("members", office.folder, "TABLE"),
        ).in_browser(Message("The community has no members yet. Add them under Members."))
        raise build_stop("no_members", [Problem("", message)])
    require_confirmed(office, period, list_blocking_days(office, period))
    if open_days := days_to_settle(office, people, period):
        if traded_days := [day for day in open_days if not office.is_shared(day)]:
            reasons = explain_open_days(office, traded_days)
            raise build_stop("days_not_final", [Problem(period, reason) for reason in reasons])
        waiting = list(waiting_days(office, people, open_days))
        # Readings of an interrupted import are settled by the next one.
        waiting = waiting or [
            Message("{day} is not settled, though all readings are there", day=Plain(open_days[0]))
        ]
        command = "run `gridpact community import` with them"
        remedy = verbatim(command).in_browser(
            Message("upload them on the Readings page, or choose “Fill gaps” there")
        )
        if open_days[0] < min(office.open_days(), default=date.max):
            remedy = verbatim(f"{command}, or let members take part from a later day").in_browser(
                Message(
                    "upload them on the Readings page, or let members take part from a later day"
                )
            )
        problems = [Problem(period, join_messages("; ", text, remedy)) for text in waiting]
        remedy = verbatim("import with --estimate").in_browser(
            Message("choose “Fill gaps” on the Readings page")
        )
        if note := get_mode(office).estimate_note:
            problems.append(Problem(period, join_messages("; ", note, remedy)))
        elif not set(open_days).isdisjoint(silent_days(office, people)):
            text = Message(
                "readings that will never arrive can be estimated from the previous week; {remedy}",
                remedy=remedy,
            )
            problems.append(Problem(period, text))
        raise build_stop("readings_missing", problems)


def _require_final_values(office: Office, period: str) -> None:
    if reasons := explain_wait_for_final_values(office, read_people(office.folder), period):
        raise build_stop("provisional_values", [Problem(period, reason) for reason in reasons])


def _require_no_stranded_corrections(office: Office, period: str) -> None:
    """Refuse to skip a period that has no days of its own but has received corrections.

    Such a period looks empty, so nobody would come back to close it.
    """
    settings, first_day = office.settings, office.settings.days_of(period)[0]
    billed = {key.period for key in office.list_recent_bills()}
    issued = office.issued_periods()
    # Corrections only go to a period after one that is closed.
    first_closed = min((settings.days_of(name)[0] for name in issued), default=date.max)
    for name in sorted(billed - issued):
        if (
            name not in settings.calendar
            or not first_closed < settings.days_of(name)[1] < first_day
        ):
            continue
        if all(settled_day(office, day) is None for day in days_between(*settings.days_of(name))):
            text = Message("It has corrections that are on no invoice yet. Close it first.")
            raise build_stop("earlier_corrections_open", [Problem(name, text)])


def draft_bills(
    store: LedgerStore, index: BillLines, rows: OfficeRows, period: str, issue_date: date
) -> Iterator[ClosedBill]:
    """Yield the bills of a period that is not closed, with their numbered documents."""
    office = rows.facts.office
    mode, numbering = get_mode(office), Numbering(office, issue_date)
    # Members without energy are included, because they may owe a fee.
    people = [person for person in read_people(office.folder) if not person.is_forgotten]
    obsolete = {person.id: index.list_obsolete_bills(person.id, period) for person in people}
    misplaced = {person.id: index.find_misplaced(person.id, period) for person in people}
    bills = [(m, name) for m in obsolete for name in (period, *obsolete[m], *misplaced[m])]
    keys = [*(bill_key(*bill) for bill in bills), *read_entries(office, {n for _, n in bills})]
    keys += list_identity_keys(office, (person.id for person in people))
    proofs = dict(zip(keys, map(msgspec.json.encode, office.cache.prove(store, keys)), strict=True))
    last = store.last_filled()
    code = code_of(last[1]) if last else ""
    # Empty bills are the only record that a period is closed if an organiser charges no fees, or if
    # members exchanged no energy. Without that record, its days would never end or be archived.
    needs_empty_bills = mode.issuer == "seller" or _has_only_unbilled_days(office, period)
    prices = MemberPrices(office)
    problems: list[Problem] = []
    for person in people:
        member, own_key = person.id, bill_key(person.id, period)
        own, deferred = index.split_bill(member, period, period)
        sources = misplaced[member]
        for name in obsolete[member]:
            sources[name], later = index.split_bill(member, name, period)
            proof = proofs[bill_key(member, name)]
            yield ClosedBill(member, numbering.next_sequence, [], proof, name, deferred=later)
        moved = [line for lines in sources.values() for line in lines]
        try:
            unnumbered = documents_of(
                office, person, period, own + moved, issue_date, rows, prices=prices
            )
        except InputError as error:
            problems += error.problems
            continue
        names = [period, *(name for name in sources if sources[name])]
        sequence, documents = numbering.next_sequence, []
        for document in claim_for_drafts(office, index, member, names, unnumbered):
            number = numbering.take_number()
            documents.append(
                dataclasses.replace(
                    document, number=number, reference=make_reference(number), check_code=code
                )
            )
        # A bill is closed even without documents, as all its lines may be on another period's.
        marks_period = needs_empty_bills and account_key(member) in office.entries
        if documents or obsolete[member] or own_key in office.entries or marks_period:
            further = [
                *(bill_key(member, name) for name in names[1:]),
                *read_entries(office, names),
                *list_identity_keys(office, [member]),
            ]
            source_proofs = [proofs[key] for key in further]
            yield ClosedBill(
                member, sequence, documents, proofs[own_key], "", moved, deferred, source_proofs
            )
    try:
        yield from mode.draft_seller_bills(store, index, rows, period, issue_date, code)
    except InputError as error:
        problems += error.problems
    if problems:
        raise build_stop("document_incomplete", list(dict.fromkeys(problems)))


def _has_only_unbilled_days(office: Office, period: str) -> bool:
    """Return whether a period has settled days, but no member has a bill for it."""
    days = days_between(*office.settings.days_of(period))
    return any(settled_day(office, day) is not None for day in days) and not any(
        key.name == period for key in office.list_recent_bills()
    )


def end_days(office: Office, key: SigningKey, today: date) -> None:
    """End the days that can no longer be corrected; then archive the periods that are complete."""
    settings, mode = office.settings, get_mode(office)
    expired = list_expired_periods(office, today, has_voted_term=mode.has_voted_term)
    limit = today - timedelta(days=settings.correction_days)
    first_day = mode.get_first_day()
    history = [day for day in list_history_days(office, first_day) if day < limit]
    billed = [
        day
        for day in list_old_days(office, today)
        if mode.has_voted_term or settings.period(day) in expired
    ]
    office.write(plan_endings([*history, *billed]), key)
    finalize_fees(office, expired)
    archive_periods(office, key, expired)
