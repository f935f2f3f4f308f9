"""The direct debits and payouts that the office sends next, and their ids."""

from collections import Counter, defaultdict
from dataclasses import replace
from datetime import date
from typing import TYPE_CHECKING

from stdnum import iban

from gridpact.community.banking.attempts import Attempt, sum_underway
from gridpact.community.banking.business_days import SUBMISSION_WINDOW, is_too_early
from gridpact.community.banking.items import Batch, BatchItem
from gridpact.community.banking.returns import ACCOUNT_GONE
from gridpact.community.banking.sepa import SepaFiles, write_files
from gridpact.community.banking.sepa_area import is_outside_sepa
from gridpact.community.banking.sepa_rules import (
    Order,
    check_community,
    deduct_underway,
    locate,
    schedule,
)
from gridpact.community.banking.sepa_xml import PaymentBlock
from gridpact.community.banking.swiss_transfers import SWISS, check_swiss_parties
from gridpact.community.billing.documents import account_of
from gridpact.community.database.connection import read_database
from gridpact.community.database.mandates import select_debited_mandates, select_mandate_versions
from gridpact.community.members.directory import read_people
from gridpact.community.members.mandates import reuses_reference
from gridpact.community.office import command_line
from gridpact.community.payments.balances import (
    account_items,
    payable_items,
    read_owners,
    read_set_offs,
    to_replace,
)
from gridpact.community.payments.debit_history import DebitHistory
from gridpact.community.payments.end_to_end_ids import EndToEndIds, derive_batch_id
from gridpact.community.payments.holds import (
    hold_for_gaps,
    hold_for_restored_mandates,
    hold_for_unmatched,
    hold_for_unrecorded,
    hold_payouts_to_debtors,
    limit_orders,
    skip_carried,
)
from gridpact.core.errors import Problem
from gridpact.core.text.translation import Message, Money, join_messages
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import datetime

    from gridpact.community.banking.items import OpenItem
    from gridpact.community.banking.sepa_xml import Transaction
    from gridpact.community.database.mandates import MandateVersion
    from gridpact.community.member_types import Member
    from gridpact.community.office import Office
    from gridpact.community.settings import Settings

PAYOUT_ORDER = Message("payout_after_collection").in_browser(Message("Payouts"))
"""The setting that makes payouts wait for the debits, as the place of that problem."""
RETRIES = {"AM04": 2, "MS03": 1, "ED05": 1}
"""How often a returned amount is sent again, by reason: insufficient funds; no reason given, which
is how German and Austrian banks often report insufficient funds; and a failed settlement between
the banks. Every return costs a fee."""

Attempts = dict[str, list[Attempt]]


def plan_files(
    office: Office, batches: Sequence[Batch], now: datetime, *, with_held: bool = False
) -> SepaFiles:
    """Return the direct debits and payouts that can be sent and are in none of `batches`.

    Args:
        with_held: whether to include the members who have arrears, an unmatched bank entry,
            an unrecorded booking, a doubtful mandate or a debit that may be in a missing statement.
    Raises:
        InputError: the community's own data are wrong.
    """
    community, items = account_of(office), account_items(office)
    debits = DebitHistory(office, batches)
    attempts = debits.attempts
    orders, problems = _make_orders(office, debits, batches)
    orders, carried = skip_carried(office, orders)
    orders, limited = limit_orders(office, orders, attempts)
    orders, unmatched = (orders, []) if with_held else hold_for_unmatched(office, orders)
    orders, unrecorded = (orders, []) if with_held else hold_for_unrecorded(office, orders)
    orders, in_gaps = (orders, []) if with_held else hold_for_gaps(office, orders, attempts)
    problems += [*carried, *limited, *unmatched, *unrecorded, *in_gaps]
    problems += _explain_cancelled(items, attempts, to_replace(office))
    if office.settings.writes_swiss_payouts:
        payouts = [order for order in orders if order.item.open_cents < 0]
        if not with_held:
            payouts, in_arrears = hold_payouts_to_debtors(office, payouts, attempts, now.date())
            problems += in_arrears
        transfers, rejected = schedule(community, payouts, now.date(), RETRIES, check_swiss_parties)
        check_community(community, transfers)
        blocks = _make_blocks(transfers, office.genesis_hash)
        return write_files(community, blocks, now, rejected + problems, SWISS)
    if not office.settings.general_profile.sepa or is_outside_sepa(community.iban):
        orders, in_arrears = hold_payouts_to_debtors(office, orders, attempts, now.date())
        manual = _list_manual_payments(orders, office.settings)
        return SepaFiles(b"", b"", (), (*manual, *problems, *in_arrears))
    if not with_held:
        # The hold comes first, or a payout that cannot be sent gets the advice to pay it by hand.
        claims = (order for order in orders if order.item.open_cents > 0)
        coming, _ = schedule(community, claims, now.date(), RETRIES)
        orders, in_arrears = hold_payouts_to_debtors(office, orders, attempts, now.date(), coming)
        problems += in_arrears
    transactions, rejected = schedule(community, orders, now.date(), RETRIES)
    check_community(community, transactions)
    problems = rejected + problems
    if not with_held:
        transactions, unconfirmed = hold_for_restored_mandates(office, transactions)
        problems += unconfirmed
    if office.settings.payout_after_collection:
        # The repetition of a debit that was not executed is a retry, which nobody waits for.
        repeated = {
            name for batch in batches if not batch.is_withdrawn for name in batch.unexecuted
        }
        awaited = [item for item in items if item.reference not in repeated]
        transactions, waiting = _hold_payouts(office, transactions, awaited, attempts)
        problems += waiting
    transactions, early = _hold_early_debits(office, transactions, now.date())
    blocks = _make_blocks(transactions, office.genesis_hash)
    return write_files(community, blocks, now, problems + early)


def add_sepa_command(office: Office, advice: Message, answers: Sequence[str] = ()) -> Message:
    """Name the command that writes the files later, since a finished run cannot be repeated."""
    flags = (word for answer in answers for word in ("--accept", answer))
    command = command_line("bank sepa", office.folder, *flags)
    hint = Message("The command for that is `{command}`.", command=command)
    return join_messages(" ", advice, hint).in_browser(advice)


def _make_orders(
    office: Office, debits: DebitHistory, batches: Sequence[Batch]
) -> tuple[list[Order], list[Problem]]:
    """Give each payable item its member's current account, holder, address and mandate."""
    people = {person.id: person for person in read_people(office.folder)}
    owners, attempts = read_owners(office), debits.attempts
    with read_database(office.folder) as db:
        versions, debited = select_mandate_versions(db), select_debited_mandates(db)
    ids = EndToEndIds(office, batches)
    first_billed_day = office.settings.first_billed_day or date.min
    by_member: Attempts = defaultdict(list)
    first_use: dict[str, tuple[str, str]] = {}
    for reference, earlier in attempts.items():
        by_member[owners[reference]] += earlier
        for attempt in earlier:
            first_use.setdefault(attempt.item.route, (owners[reference], attempt.item.iban))
    orders, problems, set_offs = [], [], read_set_offs(office)
    for booked in sorted(payable_items(office), key=lambda item: item.due):
        member_id, earlier = owners[booked.reference], attempts.get(booked.reference, [])
        member = people[member_id].member
        if people[member_id].is_forgotten:
            text = explain_erased_member(office, booked)
            problems.append(Problem(locate(booked), text, "member_erased"))
            continue
        # An invoice that asks for a transfer is never debited: the member was not notified.
        current = replace(booked, member=member.party, mandate=booked.mandate and member.mandate)
        if (item := deduct_underway(current, earlier)) is None:
            continue
        account, history = iban.compact(member.party.iban), by_member[member_id]
        if item.open_cents > 0 and item.mandate:
            brought_cents = max(0, -set_offs.get(item.reference, 0))
            if 0 < item.owed_cents < item.open_cents - brought_cents:
                text = Message(
                    "More is open than was invoiced, so nothing is debited. Check the bookings, "
                    "or ask the member to transfer the amount."
                )
                problems.append(Problem(locate(item), text))
                continue
            name = item.mandate.reference
            first_user, first_account = first_use.setdefault(name, (member_id, account))
            if first_user != member_id and first_account != account:
                text = Message(
                    "The mandate reference {reference} was used for another member's account. "
                    "Give this member's mandate a reference of its own.",
                    reference=name,
                )
                problems.append(Problem(locate(item), text))
                continue
            history = list_mandate_uses(member, versions.get(member_id, ()), history)
            uses = [attempt for attempt in history if attempt.item.iban in {"", account}]
            if question := debits.ask_for_reason(item, uses):
                if question not in problems:
                    problems.append(question)
                continue
        else:
            history = [
                attempt
                for attempt in history
                if attempt.item.iban == account and not _is_outdated_return(attempt, item)
            ]
        order = Order(
            item=item,
            history=history,
            end_to_end_id=ids.choose(item, len(earlier)),
            account_holder=member.account_holder,
            reuses_reference=reuses_reference(member, debited.get(member_id, ())),
            is_taken_over=bool(item.mandate and item.mandate.signed < first_billed_day),
        )
        orders.append(order)
    return orders, problems


def explain_erased_member(office: Office, item: OpenItem) -> Message:
    """Return the remedy for an open amount that no file can have, because its member is erased."""
    return Message(
        "The member was erased, so {amount} is in no file. Settle it by hand and book the "
        "statement, or write it off.",
        amount=Money(abs(item.open_cents) * NANO_PER_CENT, office.settings.currency),
    )


def _is_outdated_return(attempt: Attempt, item: OpenItem) -> bool:
    """Return whether a returned payout can be ignored because the sales account changed later.

    A seller's repayment looks like a returned payout, and must not block all further payouts.
    """
    row = attempt.returned
    is_return = row is not None and row.reason not in ACCOUNT_GONE and row.day <= item.due
    return is_return and item.is_sales_account and attempt.item.reference == item.reference


def list_mandate_uses(
    member: Member, versions: Sequence[MandateVersion], attempts: Sequence[Attempt]
) -> list[Attempt]:
    """List the debits under a member's current mandate, including the last one before gridpact.

    The date of the signature identifies the mandate: its reference and IBAN can be amended.
    """
    if (mandate := member.mandate) is None:
        return []
    uses = [
        attempt
        for attempt in attempts
        if attempt.item.signed == mandate.signed
        # A batch of format 1 may have no date; its reference then has to do.
        or (attempt.item.signed, attempt.item.route) == (None, mandate.reference)
    ]
    if (last_used := member.mandate_last_used) and last_used >= mandate.signed:
        first = next(version for version in versions if version.mandate.signed == mandate.signed)
        item = BatchItem("", 0, first.mandate.reference, first.iban, mandate.signed)
        uses.insert(0, Attempt(item, last_used, is_booked=True))
    return uses


def _explain_cancelled(
    items: Sequence[OpenItem], attempts: Attempts, periods: Mapping[str, str]
) -> Iterator[Problem]:
    for item in items:
        sent_cents = sum_underway(attempts.get(item.reference, ()))
        if item.reference in periods and item.open_cents != sent_cents:
            text = Message(
                "The document was cancelled, and no money moves until it is replaced. "
                "Close {period} again.",
                period=periods[item.reference],
            )
            if sent_cents:
                text = Message(
                    "The document was cancelled, but its amount is in a bank file already. "
                    "Close {period} again to settle the difference.",
                    period=periods[item.reference],
                )
            yield Problem(locate(item), text)


def _list_manual_payments(orders: Sequence[Order], settings: Settings) -> Iterator[Problem]:
    currency = settings.currency
    if orders:
        reason = Message("No files are written, because the account is outside the SEPA area.")
        if settings.general_profile.swiss_payouts:
            reason = Message("Payout files need an account in Switzerland or Liechtenstein.")
        elif not settings.general_profile.sepa:
            reason = Message("gridpact writes no payment files in {currency}.", currency=currency)
        remedy = Message(
            "Make the following payments by hand, each with its reference as the message. "
            "Then import the bank's statement."
        )
        yield Problem("", join_messages(" ", reason, remedy))
    for order in orders:
        item = order.item
        amount = Money(abs(item.open_cents) * NANO_PER_CENT, currency)
        if item.open_cents > 0:
            text = Message("Ask the member to transfer {amount}.", amount=amount)
        else:
            text = Message(
                "Transfer {amount} to {holder} by {day}, account {iban}.",
                amount=amount,
                holder=order.account_holder or item.member.name,
                day=item.due,
                iban=item.member.iban or Message("unknown", context="account"),
            )
        yield Problem(locate(item), text)


def _hold_payouts(
    office: Office,
    transactions: Sequence[Transaction],
    items: Sequence[OpenItem],
    attempts: Attempts,
) -> tuple[list[Transaction], list[Problem]]:
    """Hold back payouts until the direct debits that are due before or with them are booked."""
    # Retries are not awaited, or one member without funds would delay everybody's payout.
    awaited = [
        debit.item
        for debit in transactions
        if debit.sequence and debit.item.reference not in attempts
    ]
    # Nor is the debit of an invoice that is paid, whichever way the money came.
    awaited += [
        item
        for item in items
        if item.open_cents > 0
        for first in attempts.get(item.reference, [])[:1]
        if first.item.cents > 0 and not (first.is_booked or first.returned)
    ]
    if (earliest := min(awaited, key=lambda item: item.due, default=None)) is None:
        return list(transactions), []
    ready = [
        entry
        for entry in transactions
        # A sales account holds only money that is collected already.
        if entry.sequence or entry.item.is_sales_account or entry.item.due < earliest.due
    ]
    if len(ready) == len(transactions):
        return ready, []
    text = Message(
        "{count} payout waits for direct debits that are not booked yet, such as {item}. "
        "Book the statement that has them, then write the files again.",
        "{count} payouts wait for direct debits that are not booked yet, such as {item}. "
        "Book the statement that has them, then write the files again.",
        count=len(transactions) - len(ready),
        item=f"{earliest.member.name}, {earliest.documents[-1]}",
    )
    return ready, [Problem(PAYOUT_ORDER, add_sepa_command(office, text))]


def _hold_early_debits(
    office: Office, transactions: Sequence[Transaction], today: date
) -> tuple[list[Transaction], list[Problem]]:
    ready = []
    early: Counter[date] = Counter()
    for transaction in transactions:
        if transaction.sequence and is_too_early(transaction.day, today):
            early[transaction.day] += 1
        else:
            ready.append(transaction)
    problems = []
    for day, count in sorted(early.items()):
        text = Message(
            "{count} direct debit is held back, as banks accept none more than 14 days ahead. "
            "Write the files again from {day}.",
            "{count} direct debits are held back, as banks accept none more than 14 days ahead. "
            "Write the files again from {day}.",
            count=count,
            day=day - SUBMISSION_WINDOW,
        )
        problems.append(Problem(Message("Due on {day}", day=day), add_sepa_command(office, text)))
    return ready, problems


def _make_blocks(transactions: Sequence[Transaction], community_id: bytes) -> list[PaymentBlock]:
    """Group transactions into batches whose ids do not depend on the day of writing.

    After a crash or a restore, the bank thus sees the ids again and rejects the duplicate.
    """
    groups: dict[tuple[date, str], list[Transaction]] = defaultdict(list)
    for transaction in transactions:
        # The date of execution moves with the day of writing, but the due date does not.
        groups[transaction.item.due, transaction.sequence].append(transaction)
    blocks = []
    for _, group in sorted(groups.items()):
        items = tuple(transaction.batch_item for transaction in group)
        batch_id = derive_batch_id(community_id, items[0].end_to_end_id, items[0].cents)
        blocks.append(PaymentBlock(Batch(batch_id, group[0].day, items), group))
    return blocks
