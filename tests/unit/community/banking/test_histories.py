"""Months of a community at random: whatever happens, the books agree with the bank.

Documents are written, files are sent too often, collections and payouts come back, members pay
besides, in parts or twice, and the bank's files overlap. What is open must be what documents ask
for less what the bank moved, and no more may be collected than they ask for.
"""

from collections import Counter
from collections.abc import Callable
from datetime import date, datetime, timedelta
from random import Random

import pytest
from tests.unit.community.banking.books import COMMUNITY, document, mandate, member

from gridpact.community.banking import (
    BankRow,
    Batch,
    Payment,
    SepaFiles,
    match,
    open_items,
    sepa_files,
)
from gridpact.community.banking.matching import Matches
from gridpact.community.invoicing import Document

Matcher = Callable[..., Matches]
Sender = Callable[..., SepaFiles]
START = date(2026, 1, 5)


class History:
    """A community and its bank, which together take one step a week."""

    def __init__(self, seed: int) -> None:
        self.chance = Random(seed)
        self.one_reference = self.chance.random() < 0.3
        """Whether members keep one reference, or every document has its own."""
        self.documents: list[Document] = []
        self.payments: list[Payment] = []
        self.batches: list[Batch] = []
        self.rows: list[BankRow] = []
        self.sent: Counter[str] = Counter()
        """What files moved for each reference, without what came back."""
        self.besides: Counter[str] = Counter()
        """What members paid for each by themselves."""

    def write(self, day: date) -> None:
        who, number = self.chance.randrange(1, 4), f"D-{len(self.documents):05}"
        invoice = self.chance.random() < 0.7
        self.documents.append(
            document(
                number,
                member(who),
                self.chance.randrange(100, 5000),
                kind="invoice" if invoice else "self_billed",
                reference=f"M-{who:04}" if self.one_reference else number,
                due=day + timedelta(days=14),
                mandate=mandate(who) if invoice and who < 3 else None,
            )
        )

    def move(self, day: date, cents: int, text: str, reason: str = "") -> None:
        self.rows.append(BankRow(day, cents, text, str(len(self.rows)), reason))

    def send(self, day: date, sender: Sender, *, may_fail: bool = True) -> None:
        created = datetime(day.year, day.month, day.day)  # noqa: DTZ001 - banks want local time
        files = sender(COMMUNITY, self.documents, self.payments, self.batches, created)
        self.batches += files.batches
        owed = open_items(self.documents)
        for batch in files.batches:
            if self.chance.random() < 0.5:
                self.move(batch.day, batch.cents, self.chance.choice(["", f"PMT {batch.id}"]))
            else:
                for item in batch.items:
                    self.move(batch.day, item.cents, item.reference)
            for item in batch.items:
                self.sent[item.reference] += item.cents
                # With one reference for all, a payout may have come back that nobody knows of.
                if item.cents > 0 and not self.one_reference:
                    assert self.sent[item.reference] <= owed[item.reference].owed_cents
                if may_fail and self.chance.random() < 0.2:
                    self.sent[item.reference] -= item.cents
                    fee = 290 if item.cents > 0 and not self.one_reference else 0
                    later = batch.day + timedelta(days=self.chance.randrange(6))
                    reason = self.chance.choice(["AM04", "MD06", ""])
                    self.move(later, -item.cents - fee, f"back {item.reference}", reason)

    def pay_besides(self, day: date) -> None:
        paid = self.chance.choice(self.documents)
        if paid.kind == "invoice":
            cents = paid.total_cents // self.chance.randrange(1, 3)
            self.besides[paid.reference] += cents
            self.move(day, cents, f"{paid.number} {paid.buyer.iban}")

    def read(self, day: date, matcher: Matcher) -> Matches:
        rows = [row for row in self.rows if row.day <= day]
        found = matcher(rows, self.documents, self.payments, self.batches)
        self.payments += found.payments
        return found


def check(seed: int, matcher: Matcher = match, sender: Sender = sepa_files) -> None:
    history = History(seed)
    for week in range(40):
        day = START + timedelta(weeks=week)
        if not history.documents or (week < 30 and history.chance.random() < 0.5):
            history.write(day)
        if history.chance.random() < 0.6:
            history.send(day, sender)
        if history.chance.random() < 0.2:
            history.pay_besides(day)
        if history.chance.random() < 0.7:
            history.read(day, matcher)
    for month in range(1, 6):  # until all that can be sent is there
        history.read(date(2027, month, 25), matcher)
        history.send(date(2027, month, 26), sender, may_fail=False)
    assert not history.read(date(2027, 12, 31), matcher).unmatched
    for item in open_items(history.documents, history.payments).values():
        moved = history.sent[item.reference] + history.besides[item.reference]
        assert item.open_cents == item.owed_cents - moved
    assert not history.read(date(2027, 12, 31), matcher).payments


@pytest.mark.parametrize("seed", range(12))
def test_books_agree_with_the_bank(seed: int) -> None:
    check(seed)


def test_that_check_finds_who_forgets() -> None:
    with pytest.raises(AssertionError):
        check(0, matcher=lambda rows, documents, _, sent: match(rows, documents, (), sent))
    with pytest.raises(AssertionError):
        check(
            0, sender=lambda who, documents, paid, _, now: sepa_files(who, documents, paid, (), now)
        )
