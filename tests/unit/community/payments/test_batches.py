"""Files for the bank: ids after crashes and restores, and withdrawing a file."""

import shutil
from datetime import date

import pytest
from tests.support.sepa_office import Run, book_entries
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.banking import BatchItem, batch_of
from gridpact.community.database.batches import insert_batch
from gridpact.community.database.connection import write_database
from gridpact.community.office import Office
from gridpact.community.payments import batches
from gridpact.community.payments.balances import account_items, batches_of
from gridpact.community.payments.batches import take_back
from gridpact.core.errors import InputError


def copy_office(office):
    return Office.open(shutil.copytree(office.folder, office.folder.with_name("copy")))


def crash(monkeypatch, office, step, calls_before=0):
    real, calls = getattr(batches, step), []

    def interrupt(*args):
        calls.append(args)
        if len(calls) > calls_before:
            raise KeyboardInterrupt
        real(*args)

    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):  # noqa: PT012
        patch.setattr(batches, step, interrupt)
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
    command = ["community", "pay", str(june.folder), "--not-at-bank", str(lost)]
    output = CliRunner().invoke(app, command).output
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
