"""A batch that a restored backup does not know is adopted only on the bank's full evidence."""

from dataclasses import replace
from datetime import date, datetime, time

import pytest
from tests.support.sepa_office import ADA_IBAN, Run, configure
from tests.unit.community.payments.test_reconciliation import (
    ADA_JUNE,
    BEN_JUNE,
    add,
    key_of,
    row,
)

from gridpact.community.actions.books.entries import CategorizeEntry
from gridpact.community.actions.payments.bank import BookPayments
from gridpact.community.backups.restore import confirm_restore
from gridpact.community.database.bank import State
from gridpact.community.findings import Level
from gridpact.community.office import Office
from gridpact.community.payments.batches import files_for_bank
from gridpact.community.payments.lost_batches import find_lost_batches
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.community.views.books.entries import Category

TODAY = date(2026, 7, 25)


@pytest.fixture(scope="module")
def planned(june_folder):
    """June's payout and direct debits."""
    return files_for_bank(Office.open(june_folder), datetime.combine(TODAY, time())).batches


def test_a_batch_needs_its_id_with_the_total_or_with_every_item(june, planned):
    def find(*rows):
        return find_lost_batches(june, rows, TODAY)

    payout, debits = (replace(batch, day=date(2026, 7, 17)) for batch in planned)
    total = row(192, debits.id)
    ada, ben = row(96, ADA_JUNE, 18, batch_id=debits.id), row(96, BEN_JUNE, batch_id=debits.id)
    assert find(total) == find(ada, ben) == find(total, ada, ben) == [debits]
    assert find(row(-170, payout.id, charge_cents=-10), total) == [payout, debits]
    for rows in (
        [replace(total, cents=191)],
        [replace(total, reason="AM04")],
        [ada],
        [ada, replace(ben, cents=95)],
        [ada, replace(ben, batch_id="")],
        [ada, replace(ben, batch_id=f"DD-{'0' * 20}")],
    ):
        assert find(*rows) == []


def test_only_an_undecided_entry_is_evidence_and_it_holds_back_no_member(june, planned):
    payout, debits = planned
    books = Reconciliation(june)
    add(books, State.IGNORED, row(-160, payout.id))
    add(books, State.UNMATCHED, row(192, debits.id))
    add(books, State.UNMATCHED, row(5, iban=ADA_IBAN))
    books.commit(key_of(june))
    assert find_lost_batches(june, [], TODAY) == [replace(debits, day=date(2026, 7, 17))]


def test_a_known_batch_is_not_lost(june, planned):
    Run(june, 7, 3)
    assert find_lost_batches(june, [row(192, planned[1].id)], TODAY) == []


def test_a_wrong_creditor_identifier_does_not_stop_an_import(june, planned):
    office = configure(june, creditor_id='""')
    assert find_lost_batches(office, [row(192, planned[1].id)], TODAY) == []


@pytest.mark.parametrize("day", [22, 25])  # Up to the 22nd, the amount alone identifies a batch.
@pytest.mark.parametrize("is_transfer", [False, True])
def test_a_batch_whose_items_are_booked_takes_no_other_sum(june, planned, day, is_transfer):
    debits = replace(planned[1], day=date(2026, 7, 17))
    books = Reconciliation(june, [debits])
    items = [row(96, name, is_transfer=is_transfer) for name in (ADA_JUNE, BEN_JUNE)]
    books.match(books.read(items))
    books.match(books.read([other := row(192, "Donation", day)]))
    # The members' own transfers leave the debits pending.
    paid_cents = 192 if is_transfer and day == 22 else 96
    assert books.matcher.items[ADA_JUNE].paid_cents == paid_cents
    assert books.matcher.list_open_batches(other) == ([debits] if is_transfer and day > 22 else [])


@pytest.mark.parametrize(
    ("cents", "text", "is_restored", "is_asked"),
    [
        (250, f"DD-{'A' * 20}", False, True),
        (-250, f"CT-{'A' * 20}", False, True),
        (-30, f"Entgelt DD-{'A' * 20}", True, False),
        (192, "Sammler", True, True),
        (-160, "Sammler", True, True),
        (250, "Sammellastschrift", True, True),
        (192, "Spende", False, False),
        (250, "Spende", True, False),
    ],
)
def test_ignoring_the_sum_of_a_lost_batch_is_a_question(june, cents, text, is_restored, is_asked):
    if is_restored:
        confirm_restore(june)
    books = Reconciliation(june)
    add(books, State.UNMATCHED, row(cents, text))
    books.commit(key_of(june))
    for action in BookPayments(ignored=["E1"]), CategorizeEntry("E1", Category("Other")):
        findings = action.plan(june, TODAY).findings
        questions = [item.code for item in findings if item.level is Level.CONFIRM]
        assert questions == (["file_maybe_sent"] if is_asked else [])
