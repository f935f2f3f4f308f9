"""The reasons in a member's account for which a direct debit or a payout has to wait."""

from collections import defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.community.banking.attempts import sum_underway
from gridpact.community.banking.business_days import SUBMISSION_WINDOW
from gridpact.community.banking.matching import CANDIDATES_MAX
from gridpact.community.banking.sepa_rules import Order, locate
from gridpact.community.database.bank import PENDING, select_refunds
from gridpact.community.database.connection import read_database
from gridpact.community.database.reminders import select_reminders
from gridpact.community.members import reversals
from gridpact.community.office import command_line
from gridpact.community.payments.bad_debts import describe_bad_debts
from gridpact.community.payments.balances import (
    account_items,
    dues,
    entries_of,
    find_account,
    list_billed_leavers,
    read_latest_documents,
    read_owners,
    to_replace,
)
from gridpact.community.payments.ledger_balances import sum_foreign_bookings
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.payments.statement_balances import list_discrepancies
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping, Sequence
    from datetime import date

    from gridpact.community.banking.attempts import Attempt
    from gridpact.community.banking.items import BankRow
    from gridpact.community.banking.matching import Matcher
    from gridpact.community.banking.sepa_xml import Transaction
    from gridpact.community.office import Office

PAYOUT_HELD = "payout_held"
MANDATE_UNCONFIRMED = "mandate_unconfirmed"


def find_suggested_members(books: Reconciliation) -> dict[str, str]:
    """Return the members to whom an unmatched bank entry may belong, each with the entry's id."""
    rows = {entry.label: entry.row for entry in books.entries.values() if entry.state in PENDING}
    matcher, owners = books.matcher, read_owners(books.office)
    by_number = {item.member.id: owners[name] for name, item in matcher.items.items()}
    members: dict[str, str] = {}
    for label, row in rows.items():
        best = [owners[name] for name in _list_best_suggestions(matcher, row)]
        # A return has the member's IBAN, but nothing may be open that it could be suggested for.
        mentions = matcher.scanner.scan(row)
        holders = [by_number[number] for number in mentions.members]
        # One transfer may name the invoices of several members, such as a son's and his mother's.
        named = [owners[name] for name in mentions.references if row.cents > 0]
        members = dict.fromkeys((*best, *holders, *named), label) | members
    return members


def has_unknown_payer(office: Office, debits_cents: Collection[int]) -> bool:
    """Return whether an unmatched entry may have paid one of these debits, but names no member.

    `hold_for_unmatched` cannot tell whose debit to leave out for such an entry.
    """
    # A member may round an amount or pay two months, but interest and grants are of another size.
    rows = [
        entry.row
        for entry in entries_of(office).values()
        if entry.state in PENDING
        and any(cents <= 2 * entry.row.cents <= 6 * cents for cents in debits_cents if cents > 0)
    ]
    if not rows:
        return False
    matcher = Reconciliation(office).matcher
    for row in rows:
        mentions = matcher.scanner.scan(row)
        is_named = mentions.members or mentions.references or matcher.scanner.find_batches(row)
        # A full list of equal suggestions may lack the payer, as when all pay the same fee.
        if not is_named and len(_list_best_suggestions(matcher, row)) in {0, CANDIDATES_MAX}:
            return True
    return False


def _list_best_suggestions(matcher: Matcher, row: BankRow) -> list[str]:
    scores = {item.reference: matcher.score(row, item) for item in matcher.suggest(row)}
    return [name for name, score in scores.items() if score == max(scores.values())]


def find_named_references(office: Office) -> set[str]:
    """Return the payment references that unmatched incoming transfers name."""
    entries = entries_of(office).values()
    if not (rows := [item.row for item in entries if item.state in PENDING and item.row.cents > 0]):
        return set()
    scanner = Reconciliation(office).matcher.scanner
    return {reference for row in rows for reference in scanner.scan(row).references}


def hold_for_unmatched(
    office: Office, orders: Sequence[Order]
) -> tuple[list[Order], list[Problem]]:
    """Leave out the members who may have paid, or been paid, with an unmatched bank entry."""
    if not any(entry.state in PENDING for entry in entries_of(office).values()):
        return list(orders), []
    suggested, owners = find_suggested_members(Reconciliation(office)), read_owners(office)
    ready, problems = [], []
    for order in orders:
        if label := suggested.get(owners[order.item.reference]):
            text = Message(
                "The unmatched bank entry {entry} may be this member's. Match it first.",
                entry=label,
            )
            problems.append(Problem(locate(order.item), text, "member_has_unmatched_entry"))
        else:
            ready.append(order)
    return ready, problems


def hold_for_unrecorded(
    office: Office, orders: Sequence[Order]
) -> tuple[list[Order], list[Problem]]:
    """Leave out the members who, as the ledger says, have payments that the books lack."""
    if not (orders and (members := sum_foreign_bookings(office))):
        return list(orders), []
    owners = read_owners(office)
    text = Message(
        "The ledger has payments of this member that the books lack. Book the bank's statements, "
        "or reverse the unrecorded entry."
    )
    return [order for order in orders if owners[order.item.reference] not in members], [
        Problem(locate(order.item), text, "member_has_unrecorded_booking")
        for order in orders
        if owners[order.item.reference] in members
    ]


def hold_for_gaps(
    office: Office, orders: Sequence[Order], attempts: Mapping[str, Sequence[Attempt]]
) -> tuple[list[Order], list[Problem]]:
    """Leave out further debits and refunds of an amount if a statement since the first is missing.

    A member's transfer may have been taken for a debit whose execution is in that statement.
    """
    gaps = [item for item in list_discrepancies(office) if item.is_gap]
    ready, problems = [], []
    for order in orders:
        # A bank may book a debit on any day from its submission on.
        debits = (a for a in attempts.get(order.item.reference, ()) if a.item.cents > 0)
        since = min((debit.day - SUBMISSION_WINDOW for debit in debits), default=None)
        if since and (gap := next((gap for gap in gaps if gap.last_day >= since), None)):
            text = Message(
                "The amount was debited before, and the bank statements from {first_day} to "
                "{last_day} are missing. Import them first.",
                first_day=gap.first_day,
                last_day=gap.last_day,
            )
            problems.append(Problem(locate(order.item), text, "debit_in_statement_gap"))
        else:
            ready.append(order)
    return ready, problems


def hold_for_restored_mandates(
    office: Office, transactions: Sequence[Transaction]
) -> tuple[list[Transaction], list[Problem]]:
    """Leave out the debits under a mandate that a table has brought back, until it is confirmed."""
    doubts = reversals.list_doubts(office.folder)
    owners = read_owners(office)
    ready, problems = [], []
    for entry in transactions:
        doubt = doubts.get((owners[entry.item.reference], reversals.MANDATE), [])
        # With the same day of signature, only the reference of a valid mandate has gone back.
        valid = {span.first_day for change in doubt[-1:] for span in change.expected or ()}
        if doubt and entry.sequence and entry.batch_item.signed not in valid:
            question = reversals.name_question(doubt[-1])
            text = Message(
                "The amount is not debited, because its mandate was ended or replaced. {remedy}",
                remedy=Message(
                    "If the mandate is valid again, run `{command}`.",
                    command=command_line("answer", office.folder, question, "leave"),
                ).in_browser(Message("Answer the question about it in the to-do list.")),
            )
            problems.append(Problem(locate(entry.item), text, MANDATE_UNCONFIRMED))
        else:
            ready.append(entry)
    return ready, problems


def skip_carried(office: Office, orders: Sequence[Order]) -> tuple[list[Order], list[Problem]]:
    """Leave out what is carried forward, unless a person has released it for a payout."""
    amounts, owners, former = dues(office), read_owners(office), list_billed_leavers(office)
    carried = {due.item.reference for due in amounts if due.carried_from}
    with read_database(office.folder) as db:
        released = select_refunds(db)
        reminded = {item.number for letter in select_reminders(db) for item in letter.items}
    for item in (order.item for order in orders if owners[order.item.reference] not in former):
        if item.is_sales_account and abs(item.open_cents) < office.settings.minimum_cents:
            carried.add(item.reference)
    carried -= released.keys()
    problems = []
    for due in amounts:
        if due.was_carried and due.cents > 0:
            carried.add(due.item.reference)
            if due.item.documents[-1] in reminded:  # It is an ordinary open amount now.
                continue
            text = Message(
                "{amount} was carried forward, but no further invoice is expected. Send a "
                "reminder, which asks for a bank transfer, or write the amount off.",
                amount=Money(due.cents * NANO_PER_CENT, office.settings.currency),
            )
            problems.append(Problem(locate(due.item), text, "debit_not_announced"))
    return [order for order in orders if order.item.reference not in carried], problems


def limit_orders(
    office: Office, orders: Sequence[Order], attempts: Mapping[str, Sequence[Attempt]]
) -> tuple[list[Order], list[Problem]]:
    """Debit no more than was announced, and pay no seller money that goes back to a buyer."""
    documents, owners = read_latest_documents(office), read_owners(office)
    reserved_cents = _sum_reserved(office)
    ready, problems = [], []
    for order in orders:
        item, excess_cents = order.item, 0
        document = documents.get(item.reference)
        if item.is_sales_account and item.open_cents < 0:
            excess_cents = max(item.open_cents, -reserved_cents[owners[item.reference]])
        elif document and document.account_cents and item.open_cents > 0:
            # The credit that the document deducts may have been returned or undone since.
            announced_cents = document.due_cents + document.paid_cents + document.sent_cents
            debits = (a.item.cents for a in attempts.get(item.reference, ()) if not a.returned)
            allowed_cents = max(0, document.sign * announced_cents - sum(debits))
            if excess_cents := max(0, item.open_cents - allowed_cents):
                text = Message(
                    "{amount} more is open than the invoice announces, and is not debited. "
                    "Ask the member to transfer it.",
                    amount=Money(excess_cents * NANO_PER_CENT, document.currency),
                )
                problems.append(Problem(locate(item), text, "debit_not_announced"))
        if excess_cents != item.open_cents:
            ready.append(replace(order, item=item.after(excess_cents)))
    return ready, problems


def _sum_reserved(office: Office) -> dict[str, int]:
    """Return by seller the refunds that its sales account does not show yet.

    The journal counts a buyer's credit towards its other invoices from the same seller. That is
    premature if the credit is on its way back, or waits for a replacement.
    """
    documents = read_latest_documents(office)
    debts: dict[tuple[str, str], int] = defaultdict(int)
    refunds: dict[tuple[str, str], int] = defaultdict(int)
    for item in account_items(office):
        if item.open_cents and (document := documents.get(item.reference)):
            side = debts if item.open_cents > 0 else refunds
            side[find_account(document)] += abs(item.open_cents)
    reserved_cents: dict[str, int] = defaultdict(int)
    for (buyer, seller), cents in refunds.items():
        reserved_cents[seller] += min(cents, debts[buyer, seller])
    return reserved_cents


def hold_payouts_to_debtors(
    office: Office,
    planned: Sequence[Order],
    attempts: Mapping[str, Sequence[Attempt]],
    today: date,
    debits: Sequence[Transaction] = (),
) -> tuple[list[Order], list[Problem]]:
    """Leave out the payouts to members who are in arrears, unless a person has released them.

    Args:
        debits: the transactions that go to the bank now or soon.
    """
    debited = {entry.item.reference: entry.item.open_cents for entry in debits}
    arrears, owners = dict(_list_arrears(office, attempts, debited, today)), read_owners(office)
    with read_database(office.folder) as db:
        released = select_refunds(db)
    ready, problems = [], []
    for entry in planned:
        item, reason = entry.item, arrears.get(owners[entry.item.reference])
        whole_cents = -item.open_cents - sum_underway(attempts.get(item.reference, ()))
        if item.open_cents > 0 or not reason or released.get(item.reference, 0) >= whole_cents:
            ready.append(entry)
            continue
        command = command_line("bank refund", office.folder, item.documents[-1])
        text = Message(
            "The payout of {amount} waits. {reason} {remedy}",
            amount=Money(-item.open_cents * NANO_PER_CENT, office.settings.currency),
            reason=reason,
            remedy=Message("To pay it anyway, run `{command}`.", command=command).in_browser(
                Message("To pay it, choose “Pay out anyway” under Open amounts.")
            ),
        )
        problems.append(Problem(locate(item), text, PAYOUT_HELD))
    return ready, problems


def _list_arrears(
    office: Office,
    attempts: Mapping[str, Sequence[Attempt]],
    debited: Mapping[str, int],
    today: date,
) -> Iterator[tuple[str, Message]]:
    """Yield each member that has not paid something, with a sentence that says what."""
    owners, documents = read_owners(office), read_latest_documents(office)
    cancelled, bad_debts = to_replace(office), describe_bad_debts(office)
    for item in account_items(office):
        reference, number = item.reference, item.documents[-1]
        sent = attempts.get(reference, ())
        # If the first debit is still to come, the delay is not the member's.
        coming_cents = max(0, sum_underway(sent)) + max(0, debited.get(reference, 0))
        # A share is no debt for energy, and may have been subscribed after the credit note.
        if item.is_sales_account or item.balance_type == "share":
            continue
        if reference in bad_debts:
            text = bad_debts[reference]
        elif reference in cancelled:
            document = documents[reference]
            if document.sign * document.total_cents + item.open_cents <= sum_underway(sent):
                continue
            text = Message("The unpaid {number} waits for a replacement.", number=document.cancels)
        elif item.open_cents > 0 and any(a.returned and a.item.cents > 0 for a in sent):
            text = Message("The direct debit for {number} was returned.", number=number)
        elif item.open_cents > coming_cents and item.due < today:
            # A member was not asked to pay a small amount yet, unlike an opening balance.
            if not item.balance_type and documents[reference].carried_forward:
                continue
            text = Message("{number} is overdue.", number=number)
        else:
            continue
        yield owners[reference], text
