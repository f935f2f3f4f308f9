"""SEPA files that are withdrawn, lost or never written, and the documents that count on them."""

import stat
from dataclasses import replace
from datetime import UTC, date, datetime

import pytest
from tests.support.sepa_office import SUN_IBAN, Run, book_entries
from tests.unit.community.payments.test_accounts import (
    ADA,
    BEN,
    LATE,
    euros,
    list_problems,
    pay,
    pay_cash,
)
from tests.unit.community.payments.test_batches import crash

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.bookings import book, confirm_refunds, undo
from gridpact.community.banking import BatchItem, batch_of
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import batches_of
from gridpact.community.payments.batches import find_batches, prepare, take_back
from gridpact.community.payments.double_payments import check_double_payments
from gridpact.core.errors import InputError
from gridpact.node.signer.keyfile import unlock

COLLECTION, PAYOUT = "2026-07-03-0900-collection.xml", "2026-07-03-0900-payout.xml"


@pytest.fixture(autouse=True)
def _skip_pdfs(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")


def replace_documents(office, *numbers):
    key = unlock(office.folder / KEY)
    for number in numbers:
        cancel(office, number, key, date(2026, 7, 4))
    close(office, "2026-06", key, date(2026, 7, 4))


def test_single_cents_go_into_private_files_whose_names_are_never_reused(june):
    cash = pay_cash(june, "2026-0001", 96)
    pay_cash(june, "2026-0002", 159)
    pay_cash(june, "2026-0003", 95)
    written = Run(june, 7, 3).written
    assert {path.name: summary for path, summary in written.items()} == {
        COLLECTION: "1 direct debit, 0.01 EUR together",
        PAYOUT: "1 payout, 0.01 EUR together",
    }
    for path in written:
        assert stat.S_IMODE(path.stat().st_mode) == 0o600
        path.unlink()
    undo(june, [cash.label], unlock(june.folder / KEY), LATE)
    Run(june, 7, 3)
    assert [(batch.file, batch.cents) for batch in batches_of(june)] == [
        (COLLECTION, 1),
        (PAYOUT, -1),
        ("2026-07-03-0900-collection-2.xml", 96),
    ]


def test_a_rehearsal_names_the_totals_instead_of_writing_files(june, monkeypatch):
    monkeypatch.setattr(Office, "is_rehearsal", True)
    with pytest.raises(InputError) as error:
        Run(june, 7, 3)
    assert [problem.code for problem in error.value.problems] == ["rehearsal"]
    totals = {"debits": euros(192), "payouts": euros(160)}
    assert list_problems(error.value.problems) == [(str(june.folder), totals)]
    assert (batches_of(june), list(june.folder.glob("payments/*"))) == ([], [])


def test_a_booking_prevents_the_withdrawal_of_its_own_file_only(june):
    book_entries(june, "2026-07-17", (run := Run(june, 7, 3)).entries())
    book_entries(june, "2026-07-20", run.entries()[:1], "AM04")
    retry = Run(june, 7, 21).paths["collection"].name
    assert take_back(june, retry) == ("1 payment, 0.96 EUR together", [])
    assert take_back(june, PAYOUT) == ("1 payment, 1.60 EUR together", [])
    with pytest.raises(InputError) as error:
        take_back(june, COLLECTION)
    references = ", ".join(reference for _, reference, _ in run.entries())
    assert list_problems(error.value.problems) == [(COLLECTION, {"references": references})]


def test_only_the_current_replacement_counts_on_a_withdrawn_payout(june):
    pay_cash(june, "2026-0002", 159)
    Run(june, 7, 3)
    replace_documents(june, "2026-0001", "2026-0002")  # by 2026-0006 and 2026-0007
    replace_documents(june, "2026-0007")
    assert take_back(june, PAYOUT) == ("1 payment, 0.01 EUR together", [("2026-0009", "2026-06")])


def test_a_replacement_stays_right_if_the_whole_withdrawn_amount_was_transferred(june):
    pay_cash(june, "2026-0001", 30)
    run = Run(june, 7, 3)
    replace_documents(june, "2026-0001", "2026-0002", "2026-0003")  # by 2026-0007 to 2026-0009
    pay(june, ADA, 66)
    pay(june, BEN, 95)
    by_hand = [(cents, f"For {name}", account) for cents, name, account in run.entries("payout")]
    book_entries(june, "2026-07-10", by_hand)  # before the file's day, and without its id
    assert take_back(june, COLLECTION)[1] == [("2026-0009", "2026-06")]
    assert take_back(june, PAYOUT)[1] == []


def test_a_replacement_that_counts_on_an_unwritten_file_is_named_unless_that_is_sent(
    june, monkeypatch
):
    crash(monkeypatch, june, "write_atomically")
    replace_documents(june, "2026-0001", "2026-0002")  # by 2026-0006 and 2026-0007
    _, problems = prepare(june, datetime(2026, 7, 2, tzinfo=UTC))  # too early for direct debits
    assert [batch.cents for batch in batches_of(june)] == [-160]
    assert [p.where for p in problems if p.where.startswith("2026-")] == ["2026-0006"]


def test_an_unwritten_file_is_dropped_if_nothing_is_open_any_more(june, monkeypatch):
    crash(monkeypatch, june, "write_atomically", calls_before=1)
    book_entries(june, "2026-07-10", [(-160, "RF0420260002", SUN_IBAN)])
    assert [path.name for path in Run(june, 7, 11).written] == [COLLECTION]
    assert [batch.file for batch in batches_of(june)] == [COLLECTION]


def test_a_batch_that_the_bank_has_booked_is_kept_even_if_its_file_is_gone(june, monkeypatch):
    crash(monkeypatch, june, "set_batch_state")
    before, path = batches_of(june), june.folder.parent / "bank.csv"
    (june.folder / "payments" / COLLECTION).unlink()
    path.write_text(f"Buchungstag;Verwendungszweck;Betrag\n17.07.2026;{before[0].id};1,92\n")
    book(june, [path], unlock(june.folder / KEY), LATE)
    assert [path.name for path in Run(june, 7, 18).written] == [PAYOUT]
    assert batches_of(june) == before


def test_a_file_of_an_early_version_has_the_unnamed_batches_of_its_kind_and_day():
    written, due = date(2026, 7, 3), date(2026, 7, 17)
    debit, payout = (batch_of(written, due, [BatchItem("RF1", cents, "M-1")]) for cents in (1, -1))
    batches = [debit, payout, replace(debit, file="other.xml"), batch_of(due, due, debit.items)]
    assert [find_batches(name, batches) for name in (COLLECTION, PAYOUT)] == [[debit], [payout]]


def test_only_the_next_attempt_names_a_withdrawn_file(june):
    def list_replaced(day):
        plan = CreateBankFiles().plan(june, date(2026, 7, day))
        assert plan.preview.batches
        return [item.values["file"] for item in plan.findings if item.code == "file_replaced"]

    Run(june, 7, 3)
    take_back(june, COLLECTION)
    assert list_replaced(4) == [COLLECTION]
    book_entries(june, "2026-07-17", (run := Run(june, 7, 4)).entries())
    book_entries(june, "2026-07-20", run.entries()[:1], "AM04")
    assert list_replaced(21) == []


def test_debits_from_a_withdrawn_file_and_its_replacement_can_be_refunded(june):
    first = Run(june, 7, 3).entries()
    take_back(june, COLLECTION)
    for entries in (first, Run(june, 7, 4).entries()):
        book_entries(june, "2026-07-17", entries)
    assert len(list(check_double_payments(june, {name for _, name, _ in first}))) == 2
    confirm_refunds(june, ["2026-0001", "2026-0003"])
    assert [cents for cents, _, _ in Run(june, 10, 1).entries("payout")] == [-96, -96]


def test_a_payout_from_a_withdrawn_file_and_its_replacement_is_reported(june):
    first = Run(june, 7, 3).entries("payout")
    take_back(june, PAYOUT)
    second, references = Run(june, 7, 4).entries("payout"), {first[0][1]}
    book_entries(june, "2026-07-17", first)
    assert list(check_double_payments(june, references)) == []
    book_entries(june, "2026-07-17", second)
    (finding,) = check_double_payments(june, references)
    assert (finding.values["file"], finding.message.parameters["amount"]) == (PAYOUT, euros(160))
    assert list(check_double_payments(june, set())) == []
