"""Files for the bank: ids after crashes and restores, and withdrawing a file."""

import re
import shutil
from datetime import date
from unittest.mock import patch

import pytest
from tests.support.community_folder import statement
from tests.support.monthly_run import open_session
from tests.support.questions import perform
from tests.support.sepa_office import Run, book_entries, close_month
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.monthly_run.approval import ApproveRun, ContinueRun
from gridpact.community.actions.payments.bank import BookPayments, WriteOff
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.reminders import Remind, SendReminders
from gridpact.community.actions.requests import Request
from gridpact.community.banking import BatchItem, batch_of
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.batches import insert_batch
from gridpact.community.database.connection import write_database
from gridpact.community.office import Office
from gridpact.community.payments import batches
from gridpact.community.payments.balances import account_items, batches_of, dues
from gridpact.community.payments.batches import take_back
from gridpact.community.views.payments.finances import read_finances
from gridpact.community.views.payments.open_amounts import list_debts
from gridpact.community.views.snapshot import CommunitySource
from gridpact.core.errors import InputError
from gridpact.node.client import submission


def copy_office(office):
    return Office.open(shutil.copytree(office.folder, office.folder.with_name("copy")))


def crash(monkeypatch, office, step, calls_before=0):
    real, calls = getattr(batches, step), []

    def interrupt(*args):
        calls.append(args)
        if len(calls) > calls_before:
            raise KeyboardInterrupt
        real(*args)

    with monkeypatch.context() as context, pytest.raises(KeyboardInterrupt):  # noqa: PT012
        context.setattr(batches, step, interrupt)
        Run(office, 7, 3)


def test_a_restored_folder_writes_the_same_ids_on_another_day(june):
    restored = copy_office(june)
    first, again = Run(june, 7, 3), Run(restored, 9, 20)
    assert first.ids == again.ids
    assert again.texts("ReqdColltnDt") == ["2026-09-28"]


@pytest.mark.parametrize(
    ("step", "calls_before", "files"),
    [
        ("insert_batch", 1, 0),
        ("write_atomically", 0, 0),
        ("write_atomically", 1, 1),
        ("set_batch_state", 0, 2),
    ],
)
def test_the_next_run_completes_a_killed_one(june, monkeypatch, step, calls_before, files):
    expected = Run(copy_office(june), 7, 3)
    crash(monkeypatch, june, step, calls_before)
    names = {path.name for path in june.folder.glob("payments/*.xml")}
    assert len(names) == files
    assert names <= {batch.file for batch in batches_of(june)}
    run = Run(june, 7, 5)
    assert run.ids == expected.ids
    assert set(run.written) == set(june.folder.glob("payments/*.xml"))
    assert not Run(june, 7, 6).written


def test_a_file_that_a_crash_left_unwritten_has_only_what_is_still_open(june, monkeypatch):
    entries = Run(copy_office(june), 7, 3).entries()
    crash(monkeypatch, june, "write_atomically")
    book_entries(june, "2026-07-18", entries[:1])  # Ada transfers the amount herself
    run = Run(june, 7, 20)
    assert (run.entries(), run.texts("ReqdColltnDt")) == (entries[1:], ["2026-07-27"])


def test_a_withdrawn_file_is_written_again_with_new_ids_and_what_is_open(june):
    first = Run(june, 7, 3)
    lost = first.paths["collection"]
    lost.unlink()
    _, reference, account = first.entries()[0]
    book_entries(june, "2026-07-04", [(36, f"Part of {reference}", account)])
    assert not Run(june, 7, 5).written
    command = ["community", "bank", "withdraw", str(june.folder), str(lost)]
    output = CliRunner().invoke(app, [*command, "--accept", "file_maybe_sent"]).output
    assert f"withdrawn: {lost.name}: 2 payments, 1.92 EUR together\n" in output
    second = Run(june, 7, 5)
    assert (second.texts("InstdAmt"), second.texts("SeqTp")) == (["0.60", "0.96"], ["FRST"])
    assert second.texts("EndToEndId") == [f"{name}-R2" for name in first.texts("EndToEndId")]
    assert not set(first.ids) & set(second.ids)
    book_entries(june, "2026-07-17", second.entries() + first.entries("payout"))
    assert not any(item.open_cents for item in account_items(june))


def test_a_file_with_a_booking_cannot_be_withdrawn(june):
    run = Run(june, 7, 3)
    book_entries(june, "2026-07-17", run.entries()[:1])
    before = batches_of(june)
    for name, text in ((run.paths["collection"].name, "it has booked"), ("x.xml", "No file")):
        with pytest.raises(InputError, match=text):
            take_back(june, name)
    assert batches_of(june) == before


def test_files_of_the_same_minute_have_names_of_their_own(june):
    first = Run(june, 7, 3).paths["payout"]
    sent = first.read_bytes()
    take_back(june, first.name)
    (second,) = Run(june, 7, 3).written
    assert (second.name, first.read_bytes()) == ("2026-07-03-0900-payout-2.xml", sent)


def test_a_lost_file_of_an_early_version_is_found_by_the_day_in_its_name(june):
    item = BatchItem(account_items(june)[1].reference, -160, "AT026000000001349870")
    with write_database(june.folder) as db:
        insert_batch(db, batch_of(date(2026, 7, 4), date(2026, 7, 17), [item]))
    for wrong in ("2026-07-03-0900-payout.xml", "2026-07-04-payout.xml", ""):
        with pytest.raises(InputError, match="No file"):
            take_back(june, wrong)
    assert take_back(june, "2026-07-04-0900-payout.xml") == ("1 payment, 1.60 EUR together", [])


AUGUST = date(2026, 8, 3)


def apply(office, action):
    return perform(action, open_session(office.folder, AUGUST), Request("command", "test"))


def read_stop(office, action):
    with pytest.raises(InputError) as error:
        apply(office, action)
    return error.value.problems[0]


@pytest.mark.parametrize(
    "step", ["actions.billing.issuance.issue._make_task", "billing.pdf_files._move_files"]
)
def test_no_money_moves_until_an_interrupted_close_is_finished(june, step):
    with (
        patch(f"gridpact.community.{step}", side_effect=KeyboardInterrupt),
        pytest.raises(KeyboardInterrupt),
    ):
        close_month(june, 7)
    source = CommunitySource(june.folder)
    assert read_stop(june, CreateBankFiles()).code == "close_interrupted"
    with pytest.raises(InputError):
        Run(june, 8, 3)
    assert not batches_of(june)
    assert not read_finances(source.read(), AUGUST).next_files.batches
    close_month(june, 7)
    assert read_finances(source.read(), AUGUST).next_files.batches
    assert Run(june, 8, 3).written


def test_an_interrupted_cancellation_stops_all_orders_and_names_its_command(june):
    cancellation = CancelDocument("2026-0001")
    with (
        patch.object(Office, "write", side_effect=KeyboardInterrupt),
        pytest.raises(KeyboardInterrupt),
    ):
        apply(june, cancellation)
    for action in (CreateBankFiles(), Remind(), SendReminders()):
        problem = read_stop(june, action)
        assert (problem.code, "community cancel" in str(problem)) == ("close_interrupted", True)
    apply(june, cancellation)
    assert apply(june, CreateBankFiles()).result.summaries


def test_a_stopped_validator_takes_no_number_and_keeps_the_runs_approval(june):
    before, pdf = issued_documents(june), june.folder / "documents/2026-06/2026-0001.pdf"
    pdf.unlink()
    with patch.multiple(submission, runs_by_itself=lambda _: True, ANSWER_S=0.01):
        apply(june, ClosePeriod("2026-06"))
        assert pdf.exists()
        for action in (ClosePeriod("2026-07"), CancelDocument("2026-0001"), ApproveRun("2026-07")):
            assert read_stop(june, action).code == "node_stopped"
            assert issued_documents(Office.open(june.folder)) == before
    apply(june, ContinueRun("2026-07"))
    assert len(issued_documents(Office.open(june.folder))) == 2 * len(before)


def test_an_invoice_paid_by_transfer_is_no_debt_while_its_debit_is_pending(june):
    ada, ben = Run(june, 7, 3).entries()
    path = statement(june.folder.parent, ("2026-0001", f"{ada[0] / 100:.2f}".replace(".", ",")))
    path.write_text(re.sub(r"\d\d\.12\.2026", "05.07.2026", path.read_text("utf-8")), "utf-8")
    apply(june, BookPayments([path]))
    amounts = dues(Office.open(june.folder))
    assert [due.cents for due in amounts if due.cents > 0] == [ada[0], ben[0]]
    assert list_debts(amounts) == [ben[0]]


def test_a_write_off_that_counts_against_a_limit_waits_for_the_validator(june):
    before = account_items(june)
    with (
        patch("gridpact.community.payments.ledger_balances.has_limit", return_value=True),
        patch.multiple(submission, runs_by_itself=lambda _: True, ANSWER_S=0.01),
    ):
        assert read_stop(june, WriteOff(["2026-0001"])).code == "node_stopped"
    assert account_items(june) == before
