"""A restored office that lacks its SEPA files never repeats an id that the bank has used."""

import shutil
from datetime import date

import pytest
from tests.support.sepa_office import Run, book_entries
from tests.unit.apps.cli.small_run import call
from tests.unit.community.payments.test_reconciliation import add, row
from tests.unit.community.payments.test_unexecuted import book_row
from tests.unit.community.payments.test_withdrawals import replace_documents

from gridpact.community.actions.payments.bookings import book
from gridpact.community.database.bank import State
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import batches_of
from gridpact.community.payments.batches import take_back
from gridpact.community.payments.reconciliation import Reconciliation
from gridpact.node.signer.keyfile import unlock


@pytest.fixture
def restored(june, tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    return Office.open(shutil.copytree(june.folder, tmp_path / "restored"))


def book_without_ids(office, entries):
    rows = "".join(f"17.07.2026;{name};{cents / 100:+.2f}\n" for cents, name, _ in entries)
    (path := office.folder.parent / "bank.csv").write_text(f"Buchungsdatum;Text;Betrag\n{rows}")
    assert not book(office, [path], unlock(office.folder / KEY), date(2026, 8, 1)).unmatched


@pytest.mark.parametrize("has_ids", [True, False])
def test_the_rest_of_a_replaced_invoice_gets_the_ids_of_the_original_office(
    june, restored, has_ids
):
    lost, runs = Run(june, 7, 3), []
    entries = lost.entries() + lost.entries("payout")
    for office in (june, restored):
        if has_ids:
            book_entries(office, "2026-07-17", entries)
        else:
            book_without_ids(office, entries)
        assert call("community", "row", "add", office.folder, "m1", "X", "--amount", 4).code == 0
        replace_documents(office, "2026-0001")
        runs.append(Run(office, 7, 24))
    assert [cents for cents, _, _ in runs[1].entries()] == [400]
    assert runs[0].ids == runs[1].ids
    assert set(lost.ids).isdisjoint(runs[1].ids)
    take_back(restored, runs[1].paths["collection"].name)
    assert {*lost.ids, *runs[1].ids}.isdisjoint(Run(restored, 7, 25).ids)


def test_a_further_payout_gets_a_new_id(june, restored):
    ((cents, reference, account),) = Run(june, 7, 3).entries("payout")
    book_entries(restored, "2026-07-17", [(cents + 60, reference, account)])
    assert Run(restored, 7, 24).entries("payout") == [(-60, f"{reference}-R2", account)]


def test_a_retry_follows_the_lost_ones(june, restored):
    used = set()
    for day in (3, 22):
        lost = Run(june, 7, day)
        used.update(lost.ids)
        for office in (june, restored):
            book_entries(office, f"2026-07-{max(17, day + 5)}", lost.entries())
            book_entries(office, f"2026-07-{max(18, day + 6)}", lost.entries()[:1], "AM04")
    ((_, end_to_end_id, _),) = Run(restored, 7, 29).entries()
    assert end_to_end_id == Run(june, 7, 29).entries()[0][1]
    assert end_to_end_id not in used


def test_a_sum_shows_the_id_of_a_lost_batch(june, restored):
    take_back(june, Run(june, 7, 3).paths["collection"].name)
    lost = Run(june, 7, 4)  # Its ids end in -R2.
    (entry,) = book_row(restored, 17, lost.texts("PmtInfId")[0], "1,92").unmatched
    run = ("community", "bank", "assign", restored.folder)
    assert call(*run, *(f"{entry.entry.label}=2026-000{n}" for n in (1, 3))).code == 0
    assert call("community", "row", "add", restored.folder, "m1", "X", "--amount", 4).code == 0
    replace_documents(restored, "2026-0001")
    (batch_id,) = Run(restored, 7, 24).texts("PmtInfId")
    assert batch_id not in lost.ids


def test_an_early_retry_from_a_lost_file_is_no_part_of_the_first_total(june):
    ((cents, reference, account), _) = first = Run(june, 7, 3).entries()
    book_row(june, 17, batches_of(june)[0].id, "1,92")
    book_entries(june, "2026-07-17", first[:1], "AM04")
    book_entries(june, "2026-07-17", [(cents, f"{reference}-R2", account)])
    assert Run(june, 7, 24).entries() == []


def test_an_ignored_debit_keeps_its_id_so_that_the_bank_rejects_a_second_one(june, restored):
    first = Run(june, 7, 3).entries()
    for office in (june, restored):
        book_entries(office, "2026-07-17", first)
        book_entries(office, "2026-07-18", first[:1], "AM04")
    retry = Run(june, 7, 22).entries()
    books = Reconciliation(restored)
    add(books, State.IGNORED, row(96, "Debit", 28, end_to_end_id=retry[0][1]))
    books.commit(unlock(restored.folder / KEY))
    assert Run(restored, 7, 29).entries() == retry
