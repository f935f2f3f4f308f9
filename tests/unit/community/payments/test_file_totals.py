"""One bank row for a whole file that has a batch of first debits and one of recurring debits."""

import shutil
from datetime import date

import pytest
from tests.support.folder_templates import copy_office
from tests.support.sepa_office import Run, book_entries
from tests.unit.apps.web.office_client import clicking, press, words_of
from tests.unit.community.payments.test_accounts import pay_cash, set_opening
from tests.unit.community.payments.test_batch_sums import TODAY, assign, book_sums, list_credits
from tests.unit.community.payments.test_planned_files import change_ada
from tests.unit.community.payments.test_unexecuted import ADA, BEN, book_row, list_debts, mark

from gridpact.apps.web.office.payments import suggestions
from gridpact.community.actions.payments.bookings import list_unmatched, undo
from gridpact.community.invoicing.types import Mandate
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.payments.balances import batches_of, dues, entries_of
from gridpact.community.payments.batches import take_back
from gridpact.community.views.payments.finances import Finances
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock


def write_mixed_file(parent, folder):
    office = Office.open(shutil.copytree(folder, parent / "c"))
    change_ada(office, mandate_last_used=date(2026, 6, 1))
    pay_cash(office, ADA, 30, date(2026, 7, 3))
    assert Run(office, 7, 3).texts("SeqTp") == ["FRST", "RCUR"]


@pytest.fixture
def mixed(june_folder, tmp_path):
    """A file with Ben's first debit of 0.96 and Ada's recurring one of 0.66, due on 17 July."""
    return copy_office(write_mixed_file, tmp_path, june_folder)


def list_ids(office):
    return [batch.id for batch in batches_of(office) if batch.cents > 0]


def sum_booked(office):
    entries = (entry for entry in entries_of(office).values() if entry.is_from_bank)
    return sum(cents for entry in entries for _, cents in entry.payment.parts)


@pytest.mark.parametrize("by_id", [True, False])
def test_an_early_total_is_offered_the_file_and_books_all_its_orders(mixed, by_id):
    before = dues(mixed)
    (question,) = book_row(mixed, "03", "Sammler 2 Posten", "1,62").unmatched
    (file,) = question.batches
    assert (file.id, file.cents) == (list_ids(mixed)[0], 162)
    assign(mixed, question.entry.label, *([file.id] if by_id else [ADA, BEN]))
    assert list_debts(mixed) == []
    set_opening(mixed, "Ada Moser;1")  # This matches Ada's orders again, without the first batch.
    assert not any(due.sent for due in dues(mixed) if due.cents > 0)
    set_opening(mixed, "Ada Moser;0")
    undo(mixed, [question.entry.label], unlock(mixed.folder / KEY), TODAY)
    assert (dues(mixed), list_unmatched(mixed)[0].batches) == (before, (file,))


@pytest.mark.parametrize("form", ["batches", "single"])
@pytest.mark.parametrize("is_total_first", [True, False])
def test_a_total_and_its_parts_count_once(mixed, form, is_total_first):
    batches = [batch for batch in batches_of(mixed) if batch.cents > 0]
    rows = [(item.cents, item.end_to_end_id, item.iban) for b in batches for item in b.items]
    parts = {
        "batches": lambda: book_sums(mixed, 17, *((batch.id, batch.cents) for batch in batches)),
        "single": lambda: book_entries(mixed, "2026-07-17", rows),
    }
    steps = [lambda: book_row(mixed, 17, f"Sammler {batches[0].id}", "1,62"), parts[form]]
    for step in steps if is_total_first else reversed(steps):
        step()
    assert (sum_booked(mixed), list_debts(mixed), list_unmatched(mixed)) == (162, [], ())


def test_a_total_is_not_covered_by_one_of_its_batches(mixed):
    first = list_ids(mixed)[0]
    book_sums(mixed, 17, (first, 96))
    (question,) = book_row(mixed, 17, f"Sammler {first}", "1,62").unmatched
    with pytest.raises(InputError):
        assign(mixed, question.entry.label, first)
    assert (question.batches, sum_booked(mixed)) == ((), 96)


def test_the_totals_of_a_withdrawn_file_and_its_replacement_both_count(mixed):
    old = batches_of(mixed)[0]
    take_back(mixed, old.file)
    Run(mixed, 7, 6)
    book_sums(mixed, 17, (old.id, 162), (list_ids(mixed)[0], 162))
    assert list_credits(mixed) == [66, 96]
    assert not any(sent for *_, sent in list_debts(mixed))


def test_a_return_follows_the_total_of_the_due_date(mixed):
    assert not book_row(mixed, 17, "Sammler", "1,62").unmatched
    (item,) = batches_of(mixed)[1].items
    book_entries(mixed, "2026-07-20", [(item.cents, item.end_to_end_id, item.iban)], "AM04")
    assert list_debts(mixed) == [(ADA, 66, False)]


def test_the_search_finds_a_file_and_counts_what_it_leaves_out(mixed, monkeypatch):
    monkeypatch.setattr(suggestions, "ITEMS_SHOWN", 1)
    (question,) = book_row(mixed, "03", "Sammler", "1,62").unmatched
    finances = Finances(mixed, TODAY, ())
    queries = "", list_ids(mixed)[0][:9].lower(), batches_of(mixed)[0].file
    results = [suggestions.search_items(finances, question.entry.row, q) for q in queries]
    assert [(len(items), more) for items, more in results] == [(1, 1), (2, 0), (2, 0)]


@pytest.mark.parametrize(("cents", "is_executed"), [(46, True), (46, False), (20, False)])
def test_a_pending_debit_frees_no_credit_that_was_set_off(june, cents, is_executed):
    office = set_opening(june, "Ben Kern;-0,50")
    written = Run(office, 7, 3)
    debit = written.entries()[1]
    book_entries(office, "2026-07-06", [(cents, f"For {debit[1]}", debit[2])], family="RCDT")
    assert (debit[0], Run(office, 7, 7).written) == (46, {})
    amounts = Finances(office, date(2026, 7, 7), ()).open_amounts
    states = [(amount.state, amount.due.cents) for amount in amounts if amount.member == "m3"]
    assert states == [("awaits_debit", -cents), ("at_bank", 46)]
    if is_executed:
        book_entries(office, "2026-07-17", [debit])
    else:
        mark(office, BEN)
    own = [due.cents for due in dues(office) if due.item.member.name == "Ben Kern"]
    assert sum(own) == 46 - cents - 46 * is_executed
    assert is_executed or min(own, default=0) >= 0


def test_mandates_from_before_the_first_billed_day_are_recurring(june):
    change_ada(june, mandate=Mandate("M-1", date(2026, 6, 1)))
    path = june.folder / SETTINGS
    path.write_text(f"first_billed_day = 2026-06-01\n{path.read_text('utf-8')}", "utf-8")
    written = Run(Office.open(june.folder), 7, 3)
    assert (written.texts("SeqTp"), written.texts("MndtId")) == (["FRST", "RCUR"], ["M-1", "M-3"])


def test_the_web_app_suggests_the_file_and_books_it(mixed):
    (question,) = book_row(mixed, "03", "Sammler", "1,62").unmatched
    with clicking(mixed.folder, today=TODAY) as client:
        page = client.get(f"/office/payments/entries/{question.entry.label}")
        assert list_ids(mixed)[0] in words_of(page)
        press(client, page, "Match")
    assert list_debts(mixed) == []
