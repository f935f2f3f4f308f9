"""A member's own transfer that has a direct debit's end-to-end id and amount."""

from dataclasses import replace
from datetime import date, datetime, time, timedelta
from random import Random

import pytest
from tests.support.clock import move_clock
from tests.support.sepa_office import BEN_IBAN, Run, book_entries
from tests.support.trading_community import run
from tests.unit.community.banking.books import COMMUNITY, document, mandate, member

from gridpact.community.banking import BankRow, attempts, match, open_items, sepa_files
from gridpact.community.payments.balances import batches_of, dues, unconfirmed_refunds
from gridpact.community.payments.batches import take_back
from gridpact.community.views.payments.bank_files import check_files

BEN, NAME, START = "2026-0003", "D-00001", date(2026, 6, 1)


def list_debts(office):
    return [(due.cents, bool(due.sent)) for due in dues(office) if BEN in due.item.documents]


@pytest.mark.parametrize("day", ["2026-07-02", "2026-07-03"])
def test_an_earlier_transfer_of_one_half_leads_to_no_second_debit(june, monkeypatch, day):
    reference = next(due.item.reference for due in dues(june) if BEN in due.item.documents)
    book_entries(june, day, [(48, reference, BEN_IBAN)])
    with monkeypatch.context() as patch:  # Earlier releases kept the id that the member had used.
        patch.setattr("gridpact.community.payments.end_to_end_ids.entries_of", lambda _: {})
        assert Run(june, 7, 3).entries()[1] == (48, reference, BEN_IBAN)
    move_clock(date(2026, 7, 6))
    batches = batches_of(june)
    run("community", "bank", "sepa", june.folder)
    assert (batches_of(june), list_debts(june)) == (batches, [(48, True)])
    book_entries(june, "2026-07-17", [(48, reference, BEN_IBAN)])
    assert (list_debts(june), unconfirmed_refunds(june)) == ([], {})


@pytest.mark.parametrize(("day", "family"), [(2, ""), (6, "RCDT"), (20, "RRCT")])
def test_a_transfer_that_is_read_later_leaves_the_file_outdated(june, day, family):
    written = Run(june, 7, 3)
    name = written.paths["collection"].name
    batches = batches_of(june)
    book_entries(june, f"2026-07-{day:02}", written.entries()[1:], family=family)
    assert [finding.code for finding in check_files(june)[name]] == ["payment_settled"]
    take_back(june, name)
    assert batches_of(june) == [batch for batch in batches if batch.file != name]


class History:
    """One invoice, a member who also pays by transfer, and a bank that books on any day."""

    def __init__(self, seed):
        self.rng, self.day = Random(seed), START
        self.documents = [document(NAME, member(1), 6400, mandate=mandate(1))]
        self.has_codes = self.rng.random() < 0.5
        self.rows, self.payments, self.batches = [], [], []
        self.transfers, self.returns = set(), set()

    def add_row(self, day, cents, name, **fields):
        number = str(len(self.rows))
        self.rows.append(BankRow(day, cents, NAME, number, end_to_end_id=name, **fields))
        return self.rows[-1]

    def transfer(self):
        paid_cents = sum(row.cents for row in self.rows if row.day <= self.day)
        if (cents := (6400 - paid_cents) // self.rng.choice([1, 2, 2, 2])) > 0:
            name = self.rng.choice([NAME, NAME, ""])
            self.transfers.add(self.add_row(self.day, cents, name, is_transfer=self.has_codes))

    def read(self):
        rows = [row for row in self.rows if row.day <= self.day]
        self.payments += match(rows, self.documents, self.payments, self.batches).payments

    def send(self, *, may_fail=True):
        created = datetime.combine(self.day, time())
        files = sepa_files(COMMUNITY, self.documents, self.payments, self.batches, created)
        self.batches += files.batches
        for batch in files.batches:
            (item,) = batch.items
            if item.cents > 0:
                assert item.cents <= self.sum_collectable()
            day = self.day + timedelta(self.rng.randint(0, (batch.day - self.day).days + 3))
            # On the day of writing, only the mandate tells a debit from an earlier transfer.
            route = item.route if day == self.day or self.rng.random() < 0.5 else ""
            self.add_row(day, item.cents, item.end_to_end_id, mandate_id=route)
            if may_fail and item.cents > 0 and self.rng.random() < 0.5:
                day += timedelta(self.rng.randint(1, 5))
                self.returns.add(self.add_row(day, -item.cents, item.end_to_end_id, reason="AM04"))

    def sum_collectable(self):
        """Return the invoice less all that was ordered, and the transfers and returns once read."""
        unread = (self.transfers | self.returns) - {payment.row for payment in self.payments}
        return 6400 - sum(row.cents for row in self.rows if row not in unread)


def check_history(seed):
    history = History(seed)
    for _ in range(30):
        history.day += timedelta(history.rng.choice([0, 0, 1, 3]))
        steps = history.transfer, history.read, history.send
        history.rng.choices(steps, [1, 3, 3])[0]()
    for _ in range(3):
        history.day += timedelta(30)
        history.read()
        history.send(may_fail=False)
    open_cents = open_items(history.documents, history.payments)[NAME].open_cents
    # A refund may wait for a person, if a transfer looks like the return of an earlier one.
    assert open_cents == 6400 - sum(row.cents for row in history.rows) <= 0


def test_no_more_than_is_open_is_collected_and_all_of_it_in_the_end():
    for seed in range(300):
        check_history(seed)


def test_the_histories_fail_if_an_id_counts_on_any_day(monkeypatch):
    has_own_id = attempts._has_own_id
    monkeypatch.setattr(
        attempts,
        "_has_own_id",
        lambda row, item, batch: has_own_id(row, item, replace(batch, created=date.min)),
    )
    with pytest.raises(AssertionError):
        test_no_more_than_is_open_is_collected_and_all_of_it_in_the_end()
