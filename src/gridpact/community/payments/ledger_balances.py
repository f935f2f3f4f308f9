"""The deposits and payouts that make each balance on the ledger equal its bills plus payments."""

from collections import defaultdict
from contextlib import contextmanager
from functools import cache
from typing import TYPE_CHECKING, NamedTuple

from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.bank import WRITTEN_OFF, Entry, State
from gridpact.community.database.cache import read_member_numbers
from gridpact.community.database.connection import write_database
from gridpact.community.database.decisions import read_booked_payments, save_booked_payments
from gridpact.community.database.opening_balances import OPENING_BALANCE, parse_account_reference
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.invoicing.references import parse_issuer
from gridpact.community.members.directory import read_people
from gridpact.community.office import MARKET, Task
from gridpact.community.payments.approvals import (
    check_limit,
    find_excesses,
    has_limit,
    request_approvals,
    require_approval,
    withdraw_requests,
)
from gridpact.community.payments.balances import entries_of, read_owners
from gridpact.community.payments.other_items import read_opening_balances, read_shares
from gridpact.community.trading.unbilled_amounts import sum_unbilled_nano
from gridpact.core.model import Clock
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.days.types import day_key
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.limits.types import Purpose, requests_key
from gridpact.ledger.rules.keys import CLOCK
from gridpact.ledger.rules.transactions import Deposit, Kind, MoneyPayload
from gridpact.ledger.supply.bills import parse_seller
from gridpact.markets.sharing.rules import has_supply_contracts
from gridpact.node.client.outages import NodeDownError

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Mapping

    from gridpact.community.office import Office
    from gridpact.node.signer.keyfile import SigningKey

BY_BANK = "by the community's bank account"
IN_CASH = "in cash"
DIRECTLY = "between buyer and seller"
ELSEWHERE = "billed by another program"
ADJUSTED = "adjustment"
"""Notes on the ledger's deposits and payouts that say how the money was paid."""


def update_ledger_balances(office: Office, key: SigningKey) -> None:
    """Write deposits and payouts so that ledger balances match the books; safe to repeat.

    Money that has moved is in the books whatever its size. If it exceeds a member's limit, only
    that member's balance on the ledger waits, until a call after the approval.
    """
    tasks = list(_list_tasks(office, entries_of(office)))
    excesses = find_excesses(office, tasks)
    waiting = [Deposit(excess.member, 0) for excess in excesses]
    with _track_bookings(office):
        office.write([task for task in tasks if task.body not in waiting], key)
    request_approvals(office, key, excesses)
    members = office.view.list_names(requests_key(""))
    # The request of a member with a foreign booking may be for the reversal of that.
    foreign = sum_foreign_bookings(office) if members else {}
    members = [member for member in members if member not in foreign]
    withdraw_requests(office, key, Purpose.PAYMENT, members, excesses)


def require_ledger_balance(office: Office, key: SigningKey, member: str) -> None:
    """Update the ledger's balances; raise InputError if one member's waits for an approval."""
    tasks = _list_tasks(office, entries_of(office))
    require_approval(office, key, [task for task in tasks if task.body == Deposit(member, 0)])
    update_ledger_balances(office, key)


def follow_booking(office: Office, key: SigningKey, *, is_new: bool) -> None:
    """Update the ledger's balances. After a new booking, an outage only leaves them behind."""
    try:
        update_ledger_balances(office, key)
    except NodeDownError:
        if not is_new:
            raise
        # The entries are booked, and an error would lead people to enter them again.
        office.is_ledger_behind = True


def check_balances(office: Office, entries: Mapping[int, Entry]) -> list[Finding]:
    """Return a plan's findings about the approvals that these bank entries would need."""
    return check_limit(office, list(_list_tasks(office, entries))) if has_limit(office) else []


def check_manual_bookings(office: Office, cents: Mapping[str, int], note: str) -> list[Finding]:
    """Return the findings on write-offs or opening balances; positive cents credit a member."""
    repeated = _find_repeated_nano(office, cents)
    texts = (
        Message(
            "{name}: the ledger has {amount} that the books lack, and this booking counts as "
            "that amount. If it was a payment instead, book that too before you write bank files.",
            name=person.member.name,
            amount=Money(abs(repeated[person.id]), office.settings.currency),
        )
        for person in read_people(office.folder)
        if person.id in repeated
    )
    return [
        *list_findings("booking_taken_as_repeated", Level.CONFIRM, texts),
        *check_limit(office, _plan_manual_bookings(office, cents, note)),
    ]


def _find_repeated_nano(office: Office, cents: Mapping[str, int]) -> dict[str, int]:
    """Return the part of each booking that the ledger seems to have from before a restore."""
    return {
        member: min(cents[member] * NANO_PER_CENT, booked_nano, key=abs)
        for member, booked_nano in sum_foreign_bookings(office).items()
        if cents.get(member, 0) * booked_nano > 0
    }


def _plan_manual_bookings(office: Office, cents: Mapping[str, int], note: str) -> list[Task]:
    """Return the tasks for write-offs or opening balances, given in the members' favour.

    They are labelled so that they count against the limit. Without one, they need no own tasks.
    """
    if not (cents and has_limit(office)):
        return []
    repeated, tasks = _find_repeated_nano(office, cents), []
    for member, amount_cents in cents.items():
        nano = amount_cents * NANO_PER_CENT - repeated.get(member, 0)
        if nano and account_key(member) in office.entries:
            tasks.append(_make_task(office, member, nano, note))
    return tasks


@contextmanager
def book_manually(
    office: Office, key: SigningKey, cents: Mapping[str, int], note: str
) -> Iterator[None]:
    """Let the caller store write-offs or opening balances, and then put them on the ledger.

    Raises:
        InputError: they wait for an approval or the node, so the caller has not stored them.
    """
    begin_tracking(office)
    if tasks := _plan_manual_bookings(office, cents, note):
        office.require_node()  # Sent later, they would lack their label.
    require_approval(office, key, tasks)
    yield
    with _track_bookings(office):
        office.write(tasks, key)
    purpose = Purpose.WRITE_OFF if note == WRITTEN_OFF else Purpose.OPENING_BALANCE
    withdraw_requests(office, key, purpose, cents)


def _make_task(office: Office, member: str, amount_nano: int, note: str) -> Task:
    # The ledger books a reference once, and the phase differs after every booking.
    phase = (office.value(CLOCK, Clock) or Clock(0, [])).phase
    payload = MoneyPayload(abs(amount_nano), f"{note}, phase {phase}")
    kind = Kind.DEPOSIT if amount_nano > 0 else Kind.PAYOUT
    return Task(kind, Deposit(member, 0), payload, f"payment of {member}")


def _list_tasks(office: Office, entries: Mapping[int, Entry]) -> Iterator[Task]:
    # With a limit these have their own tasks, so what remains here is a payment or a reversal.
    counted = (WRITTEN_OFF, OPENING_BALANCE) if has_limit(office) else ()
    for member, gap in _find_gaps(office, entries).items():
        if gap.own_nano:
            note = ADJUSTED if gap.note in counted else gap.note
            yield _make_task(office, member, gap.own_nano, note)


class _Gap(NamedTuple):
    """The amount that a member's balance on the ledger lacks, by its cause."""

    paid_nano: int
    """The member's payments according to the books."""
    own_nano: int
    """The part that the office has booked, and not put on the ledger yet."""
    foreign_nano: int
    """The part that is due to deposits and payouts which the books do not know."""
    note: str


def _find_gaps(office: Office, entries: Mapping[int, Entry]) -> dict[str, _Gap]:
    booked = read_booked_payments(office.folder)
    members = read_member_numbers(office.folder) if office.has_partners else {}
    paid_nano: dict[str, int] = dict.fromkeys((*read_owners(office).values(), *members), 0)
    notes: dict[str, str] = defaultdict(lambda: BY_BANK)
    billed_nano, is_billed = sum_unbilled_nano(office).copy(), cache(office.settings.bills_period)
    for member, period, nano in _list_posted_bills(office):
        billed_nano[member] += nano
        # Such a bill counts as paid, because an opening balance has whatever is left of it.
        if not is_billed(period):
            paid_nano[member] = paid_nano.get(member, 0) - nano
            notes[member] = ELSEWHERE
    for member, cents, note in _list_payments(office, entries):
        paid_nano[member] = paid_nano.get(member, 0) + cents * NANO_PER_CENT
        notes[member] = note
    gaps = {}
    for member, nano in paid_nano.items():
        if (account := office.value(account_key(member), Account)) is None:
            continue
        missing_nano = nano + billed_nano[member] - account.available_nano - account.escrow_nano
        own_nano = missing_nano
        if booked is not None:
            # A statement that is imported again after a restore is on the ledger already.
            new_nano = nano - booked.get(member, 0)
            own_nano = min(new_nano, missing_nano, key=abs) if new_nano * missing_nano > 0 else 0
        gaps[member] = _Gap(nano, own_nano, missing_nano - own_nano, notes[member])
    return gaps


def sum_pending_nano(office: Office, member: str) -> int:
    """Return the amount that the next update adds to a member's balance on the ledger."""
    gap = _find_gaps(office, entries_of(office)).get(member)
    return gap.own_nano if gap else 0


def sum_foreign_bookings(office: Office) -> dict[str, int]:
    """Return the deposits less the payouts that only the ledger has, in nano-units by member."""
    is_tracked = read_booked_payments(office.folder) is not None
    gaps = _find_gaps(office, entries_of(office)) if office.has_partners else {}
    sums = {name: -(gap.foreign_nano if is_tracked else gap.own_nano) for name, gap in gaps.items()}
    return {member: nano for member, nano in sums.items() if nano}


def begin_tracking(office: Office) -> None:
    """Tell the office's own bookings from others' from now on, if it has partners."""
    if office.has_partners and read_booked_payments(office.folder) is None:
        gaps = _find_gaps(office, entries_of(office))
        with write_database(office.folder) as db:
            save_booked_payments(db, {member: gap.paid_nano for member, gap in gaps.items()})


@contextmanager
def _track_bookings(office: Office) -> Iterator[None]:
    """Record how much of the books is on the ledger after the caller's writes."""
    before = _find_gaps(office, entries_of(office)) if office.has_partners else {}
    yield
    if office.has_partners:
        booked = {
            member: gap.paid_nano - gap.own_nano - gap.foreign_nano + before[member].foreign_nano
            for member, gap in _find_gaps(office, entries_of(office)).items()
            if member in before
        }
        if booked != read_booked_payments(office.folder):
            with write_database(office.folder) as db:
                save_booked_payments(db, booked)


def reverse_foreign_bookings(office: Office, members: Collection[str], key: SigningKey) -> None:
    """Take back members' deposits and payouts that only the ledger has.

    Raises:
        InputError: that waits for an approval.
    """
    sums = sum_foreign_bookings(office)
    tasks = [_make_task(office, name, -sums[name], ADJUSTED) for name in sums if name in members]
    require_approval(office, key, tasks)
    office.write(tasks, key)


def _list_payments(office: Office, entries: Mapping[int, Entry]) -> Iterator[tuple[str, int, str]]:
    """Yield each member, the cents that it has paid, and the note for them."""
    owners, sellers = read_owners(office), {}
    for member, balance in read_opening_balances(office.folder).items():
        yield member, -balance.cents, OPENING_BALANCE
    # The ledger knows one label for amounts without a document, which count against the limit.
    for member, shares in read_shares(office.folder).items():
        yield member, shares.totals["repaid"] - shares.totals["new"], OPENING_BALANCE
    for _, buyer, document in issued_documents(office):
        if document.organiser:
            seller = sellers[document.reference] = parse_issuer(document.number)
            if document.is_direct:  # Paid or not, it is never owed to the organiser.
                yield buyer, document.owed_cents, DIRECTLY
                yield seller, -document.owed_cents, DIRECTLY
    for entry in entries.values():
        is_write_off = entry.state is State.WRITE_OFF
        note = WRITTEN_OFF if is_write_off else IN_CASH if entry.is_cash else BY_BANK
        for reference, cents in entry.payment.parts:
            # A first payment on account has no stored reference while it is planned.
            yield owners.get(reference) or parse_account_reference(reference), cents, note
            if is_write_off and reference in sellers:
                yield sellers[reference], -cents, note


def _list_posted_bills(office: Office) -> Iterator[tuple[str, str, int]]:
    """Yield each bill's member, period and total, counting each of the market's postings once."""
    has_sellers = has_supply_contracts(office.market)
    corrections = [(key, note.change) for key, note in office.entries.credit_notes.items()]
    for key, bill in (*office.entries.bills.items(), *corrections):
        member, name = key
        # Slots post to daily bills, and billing a day copies those onto the period's.
        if day_key(MARKET, name) not in office.entries:
            yield member, key.period, bill.total_nano
        if has_sellers and (seller := parse_seller(name)) and account_key(member) in office.entries:
            yield seller, key.period, -bill.total_nano
    for key, issued in office.entries.issued.items():
        if day_key(MARKET, key.name) in office.entries:  # The office closes no daily bill.
            yield key.member, key.period, sum(charge.amount_nano for charge in issued.charges)
    # The bills of an erased buyer are gone, but its sellers keep what they were credited.
    for period, buyer, document in issued_documents(office):
        if document.organiser and account_key(buyer) not in office.entries:
            yield parse_issuer(document.number), period, document.owed_cents * NANO_PER_CENT
