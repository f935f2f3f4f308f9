"""Book what the bank says that members paid or got.

It is written down first. The ledger then gets what it lacks of it: the difference between a
member's balance and its bills.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

from gridpact.community.banking import (
    BankRow,
    Matches,
    Payment,
    match,
    open_items,
    read_bank_file,
)
from gridpact.community.database.bank import WRITTEN_OFF, save_payments
from gridpact.community.database.connection import write_database
from gridpact.community.invoicing.types import NANO_PER_CENT
from gridpact.community.office import Task
from gridpact.community.payments.balances import (
    account_items,
    batches_of,
    dues,
    payments_of,
)
from gridpact.community.payments.reassignment import after, booked_rows, moves, place_of
from gridpact.community.periods.issue_log import issued_documents
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Bill
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.rules.transactions import Deposit, Kind, MoneyPayload

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence
    from datetime import date
    from pathlib import Path

    from gridpact.community.office import Office
    from gridpact.community.payments.reassignment import Move
    from gridpact.node.signer.keyfile import SigningKey

BY_BANK = "by the community's bank account"
"""What the ledger says of money that was not written off."""
WRITE_OFF_MAX_CENTS = 100


@dataclass(frozen=True, slots=True)
class Booked(Matches):
    """What was booked of files of the bank."""

    moved: tuple[Move, ...] = ()
    """Payments that were booked on other documents before."""
    kept: tuple[str, ...] = ()
    """References that a person named and that had a payment of these files before."""


def book(
    office: Office,
    files: Sequence[Path],
    key: SigningKey,
    today: date,
    meant: Sequence[str] = (),
    ignored: Sequence[str] = (),
    paid: Mapping[str, str] | None = None,
) -> Booked:
    """Match files of the bank to documents, and bring the ledger to what was paid.

    Payments that are booked already move to where a person says they belong.

    Args:
        meant: references that a person knows to be paid by rows that name none, or another one.
        ignored: places of rows that are for no document; they are not asked about again.
        paid: references by the places of rows, where a person said what each row is for.
    Raises:
        InputError: a file cannot be read, has rows of days to come, or lacks such a row; or there
            is no such reference.
    """
    rows = [row for path in files for row in read_bank_file(path)]
    if early := [row for row in rows if row.day > today]:
        text = "which is to come; correct the day, or read the file again then"
        raise InputError([Problem(row.place, f"is booked on {row.day}, {text}") for row in early])
    documents = [one.document for one in issued_documents(office)]
    references, places = {one.reference for one in documents}, {row.place for row in rows}
    aliases = {document.number: document.reference for document in documents}
    meant = [aliases.get(name, name) for name in meant]
    paid = {place: aliases.get(name, name) for place, name in (paid or {}).items()}
    wrong = [one for one in (*meant, *paid.values()) if one not in references]
    if wrong := [*wrong, *(one for one in (*ignored, *paid) if one not in places)]:
        text = "is no reference that `community status` names, and no row of these files"
        raise InputError([Problem(one, text) for one in wrong])
    payments = payments_of(office)
    found = match(rows, documents, payments, batches_of(office))
    by_hand, unmatched = [], []
    for left in found.unmatched:
        row, aside = left.row, left.row.place in ignored
        named = [one.reference for one in left.candidates if one.reference in meant and not aside]
        named = [paid[row.place]] if row.place in paid else named
        if aside or len(named) == 1:
            by_hand.append(Payment(row, tuple((one, row.cents) for one in named)))
        else:
            unmatched.append(left)
    new = [*found.payments, *by_hand]
    rest = [left.row for left in unmatched]
    booked = booked_rows([row for row in rows if row not in rest], [*payments, *new])
    items = open_items(documents, [*payments, *new])
    near = {one.reference for left in unmatched for one in left.candidates}
    fresh = {name for one in new for name, _ in one.parts}
    asked = {one: place_of(items[one], booked, rest) for one in {*meant} - near - fresh}
    wishes = {place: one for one, place in asked.items() if place}
    moved = moves({**paid, **dict.fromkeys(ignored, ""), **wishes}, booked)
    _require_accounts(office, moved)
    _enter(office, after([*payments, *new], moved), key)
    kept = tuple(sorted(one for one, place in asked.items() if not place))
    return Booked(tuple(new), tuple(unmatched), found.known, tuple(moved), kept)


def write_off(
    office: Office, references: Sequence[str], key: SigningKey, today: date
) -> dict[str, int]:
    """Let go the few cents that are left of documents; return them by reference.

    Raises:
        InputError: no such reference, more than a euro is open, or it was sent to the bank.
    """
    items = account_items(office)
    aliases = {number: item.reference for item in items for number in item.documents}
    references = [aliases.get(name, name) for name in references]
    open_cents = {one.reference: one.open_cents for one in items}
    found = {one: open_cents.get(one, WRITE_OFF_MAX_CENTS + 1) for one in references}
    if sent := [one for one in dues(office) if one.sent and one.item.reference in found]:
        texts = (f"{one.item.reference} is with the bank for {one.sent}" for one in sent)
        raise InputError([Problem("--write-off", text) for text in texts])
    if wrong := [one for one, cents in found.items() if abs(cents) > WRITE_OFF_MAX_CENTS]:
        text = f"no reference with up to 1.00 EUR open: {', '.join(wrong)}; see `community status`"
        raise InputError([Problem("--write-off", text)])
    rows = {one: BankRow(today, cents, WRITTEN_OFF) for one, cents in found.items() if cents}
    new = [Payment(row, ((one, row.cents),)) for one, row in rows.items()]
    _enter(office, [*payments_of(office), *new], key)
    return {one: row.cents for one, row in rows.items()}


def _require_accounts(office: Office, moved: Sequence[Move]) -> None:
    """Refuse to move payments of members who were forgotten."""
    members = {one.document.reference: one.member for one in issued_documents(office)}
    names = {name for each in moved for one in each for name, _ in one.parts}
    if gone := [one for one in names if office.value(account_key(members[one]), Account) is None]:
        text = "is of a member that was forgotten, and its payments stay as they are"
        raise InputError([Problem(one, text) for one in sorted(gone)])


def _enter(office: Office, payments: Sequence[Payment], key: SigningKey) -> None:
    """Save all payments, then book what the ledger lacks of them."""
    office.finish(key)
    if list(payments) != payments_of(office):
        with write_database(office.folder) as db:
            save_payments(db, payments)
    members = {one.document.reference: one.member for one in issued_documents(office)}
    paid_cents = dict.fromkeys(members.values(), 0)
    texts = dict.fromkeys(members.values(), BY_BANK)
    for payment in payments:
        for reference, cents in payment.parts:
            paid_cents[members[reference]] += cents
            texts[members[reference]] = WRITTEN_OFF if payment.row.text == WRITTEN_OFF else BY_BANK
    tasks = []
    for member, cents in paid_cents.items():
        account = office.value(account_key(member), Account)
        if account is None:
            continue
        bills = sum(
            entry.value.total_nano
            for key, entry in office.entries.items()
            if key.startswith(f"bill/{member}/") and isinstance(entry.value, Bill)
        )
        lacking = cents * NANO_PER_CENT - (account.available_nano - bills)
        if lacking:
            kind = Kind.DEPOSIT if lacking > 0 else Kind.PAYOUT
            amount = MoneyPayload(abs(lacking), texts[member])
            tasks.append(Task(kind, Deposit(member, 0), amount, f"payment of {member}"))
    office.write(tasks, key)
