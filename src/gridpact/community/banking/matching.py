"""Which documents a bank's rows pay: by reference, else by IBAN and amount; nothing is guessed."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from datetime import timedelta
from itertools import groupby
from operator import eq

from gridpact.community.banking.items import (
    BankRow,
    Batch,
    OpenItem,
    Payment,
    open_items,
)
from gridpact.community.invoicing.types import Document

CANDIDATES_MAX = 3
SIGNS_MIN = 4
"""Letters and digits of a reference that is looked for: 17 would be found in many texts."""
BATCH_DAYS = timedelta(days=5)
"""How long after its day a bank books a batch at the latest: over Easter and Christmas."""


@dataclass(frozen=True, slots=True)
class Unmatched:
    """A row that nobody could match, and the open items that come nearest to it."""

    row: BankRow
    candidates: tuple[OpenItem, ...]


@dataclass(frozen=True, slots=True)
class Matches:
    """What a bank's file says about documents."""

    payments: tuple[Payment, ...] = ()
    """To be kept and passed in with the next file."""
    unmatched: tuple[Unmatched, ...] = ()
    known: int = 0
    """Rows that earlier payments hold already."""


def match(
    rows: Sequence[BankRow],
    documents: Sequence[Document],
    payments: Sequence[Payment] = (),
    batches: Sequence[Batch] = (),
) -> Matches:
    """Match the rows of a file to documents; each row counts once, however often it is read.

    Args:
        rows: of one file or of several, which may overlap.
        documents: all that members may still pay, also those paid already.
        payments: kept from earlier files, and those that people matched by hand.
        batches: all that were sent to the bank.
    """
    accounts = _Accounts(
        open_items(documents, payments), batches, {payment.batch for payment in payments}
    )
    fresh: list[BankRow] = []
    for _, file in groupby(rows, key=lambda row: row.place.rstrip("0123456789")):
        fresh += _without_known(list(file), [*(one.row for one in payments), *fresh], accounts)
    found, left = [], []
    for row in sorted(fresh, key=lambda row: (row.day, -row.cents)):  # what came back comes last
        if payment := accounts.payment(row):
            found.append(payment)
            accounts.book(payment)
        else:
            left.append(row)
    nearest = tuple(Unmatched(row, accounts.candidates(row)) for row in left)
    return Matches(tuple(found), nearest, len(rows) - len(fresh))


def _without_known(
    rows: list[BankRow], known: Iterable[BankRow], accounts: _Accounts
) -> list[BankRow]:
    """Leave out the rows of a file that are known, each as often as it is known.

    The same row may have another text in another download, such as a CSV after a CAMT.053, or a
    table saved by a spreadsheet. So rows that are alike are the same, once the equal ones are gone.
    """
    days = {row.day for row in rows}
    left = [row for row in known if row.day in days]
    for is_same in (eq, accounts.alike):
        fresh = []
        for row in rows:
            twin = next((old for old in left if is_same(old, row)), None)
            if twin is None:
                fresh.append(row)
            else:
                left.remove(twin)
        rows = fresh
    return rows


@dataclass(slots=True)
class _Accounts:
    """Open items while rows are booked on them, and how to find them in a text."""

    items: dict[str, OpenItem]
    batches: Sequence[Batch]
    booked: set[str]
    """Ids of batches that the bank has booked."""
    _numbers: dict[str, str] = field(default_factory=dict)
    """References and numbers of documents as letters and digits alone, to the reference."""
    _ibans: set[tuple[str, str]] = field(default_factory=set)
    """The same of IBANs, each with a member: some share one."""

    def __post_init__(self) -> None:
        for item in self.items.values():
            self._ibans.add((_signs(item.member.iban), item.member.id))
            for number in {_signs(name) for name in (item.reference, *item.documents)}:
                # 1-12 and 11-2 look alike in a text, so neither is looked for.
                self._numbers[number] = "" if number in self._numbers else item.reference

    def book(self, payment: Payment) -> None:
        """Count what a payment pays."""
        self.booked.add(payment.batch)
        for reference, cents in payment.parts:
            if reference in self.items:
                self.items[reference] = self.items[reference].after(cents)

    def named(self, text: str) -> list[str]:
        """Find the references that a text names, also with other signs or blanks in between."""
        whole = text.upper()
        plain = _signs(whole)
        spans = []
        for number, reference in self._numbers.items():
            if reference and len(number) >= SIGNS_MIN and number in plain:
                # Not inside of a longer number: 2026-1 is not in 2026-12.
                before = r"(?<!\d)" if number[0].isdecimal() else r"(?<![A-Z])"
                after = r"(?!\d)" if number[-1].isdecimal() else r"(?![A-Z])"
                pattern = before + r"[\W_]{0,3}".join(map(re.escape, number)) + after
                spans += [(*found.span(), reference) for found in re.finditer(pattern, whole)]
        # Of two that overlap the longer one is meant: GR-7 is not R-7.
        spans.sort(key=lambda span: (span[0] - span[1], span[0]))
        kept: list[tuple[int, int, str]] = []
        for start, end, reference in spans:
            if all(end <= other[0] or other[1] <= start for other in kept):
                kept.append((start, end, reference))
        return list(dict.fromkeys(reference for _, _, reference in sorted(kept)))

    def members(self, text: str) -> set[str]:
        """Find the members whose IBAN a text names."""
        plain = _signs(text)
        return {member for iban, member in self._ibans if iban and iban in plain}

    def alike(self, one: BankRow, other: BankRow) -> bool:
        """Whether two rows have the same day and amount, and name the same items or members."""
        if (one.day, one.cents) != (other.day, other.cents):
            return False
        if one.bank_id and other.bank_id and one.bank_id != other.bank_id:
            return False
        names = [self.named(row.text) or self.members(row.text) for row in (one, other)]
        return names[0] == names[1]

    def payment(self, row: BankRow) -> Payment | None:
        """Divide a row among the items that it pays; nothing when that is not certain."""
        named, members = self.named(row.text), self.members(row.text)
        for batch in self.batches:
            told = _signs(batch.id) in _signs(row.text) or not (named or members)
            in_time = batch.day <= row.day <= batch.day + BATCH_DAYS
            if told and in_time and batch.cents == row.cents and batch.id not in self.booked:
                parts = ((item.reference, item.cents) for item in batch.items)
                return Payment(row, tuple(parts), batch.id)
        if named:
            choices = [[self.items[reference] for reference in named]]
        elif len(members) == 1:
            theirs = [item for item in self.items.values() if item.member.id in members]
            theirs.sort(key=lambda item: (item.due, item.reference))
            choices = [*([item] for item in theirs), theirs]
        else:
            return None
        for items in choices:
            if sum(item.open_cents for item in items) == row.cents:
                parts = ((item.reference, item.open_cents) for item in items if item.open_cents)
                return Payment(row, tuple(parts))
        cents = self._part(self.items[named[0]], row.cents) if len(named) == 1 else 0
        return Payment(row, ((named[0], cents),)) if cents else None

    def _part(self, item: OpenItem, cents: int) -> int:
        """Return what a row books on the one item that it names."""
        sent = [
            part.cents
            for batch in self.batches
            for part in batch.items
            if part.reference == item.reference
        ]
        if cents > 0 or cents in sent:
            return cents
        # A collection came back. The bank's fee may be in the amount, and is none of the member's.
        back = max((one for one in sent if 0 < one <= -cents), default=0)
        if not back and item.open_cents < 0:
            return cents
        return -(back or min(-cents, max(item.paid_cents, 0)))

    def candidates(self, row: BankRow) -> tuple[OpenItem, ...]:
        """List the open items that have most in common with a row."""
        named, members = self.named(row.text), self.members(row.text)
        words = set(_words(row.text))
        ranked = []
        for item in self.items.values():
            name = _words(item.member.name)
            alike = (
                4 * (item.reference in named)
                + 4 * (item.member.id in members)
                + 2 * (item.open_cents == row.cents)
                + sum(word in words for word in name) / max(1, len(name))
            )
            if alike and item.open_cents * row.cents > 0:
                ranked.append((-alike, abs(item.open_cents - row.cents), item.reference))
        return tuple(self.items[reference] for *_, reference in sorted(ranked)[:CANDIDATES_MAX])


def _words(text: str) -> list[str]:
    return re.findall(r"\w{3,}", text.casefold())


def _signs(text: str) -> str:
    """Reduce a text to its letters and digits."""
    return re.sub(r"[\W_]", "", text.upper())
