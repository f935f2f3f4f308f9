"""Writing the office's SEPA files, and withdrawing a file that the bank did not execute."""

from contextlib import suppress
from dataclasses import replace
from datetime import datetime
from typing import TYPE_CHECKING

from gridpact.community.backups.restore import (
    finish_restore,
    is_restored,
    require_confirmed_restore,
    require_matched_entries,
)
from gridpact.community.banking import batch_of
from gridpact.community.banking.attempts import sum_underway
from gridpact.community.banking.batch_groups import BatchGroups
from gridpact.community.billing.issue_log import issued_documents, require_payable
from gridpact.community.database.batches import (
    delete_batches,
    insert_batch,
    select_batch_ids,
    set_batch_state,
)
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.findings import build_stop
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.office import command_line
from gridpact.community.payments.balances import FOLDER, batches_of, payments_of, read_attempts
from gridpact.community.payments.held_files import HELD, locate_file
from gridpact.community.payments.orders import plan_files
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY, free_name, make_folder, write_atomically
from gridpact.core.text.amounts import counted
from gridpact.core.text.translation import Message, Money
from gridpact.core.units import NANO_PER_CENT

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence
    from pathlib import Path

    from gridpact.community.banking import Batch, SepaFiles
    from gridpact.community.banking.items import BatchItem
    from gridpact.community.office import Office

TIME = "%Y-%m-%d-%H%M"
SIGNS = {"collection": 1, "payout": -1}
"""The two kinds of file, as they appear in file names, and the signs of their amounts."""
RESTORED_FILES = "restored-files.json"
"""The names of the SEPA files that were written before the latest restore from a backup."""


def files_for_bank(office: Office, now: datetime) -> SepaFiles:
    """Return the direct debits and payouts that `prepare` would write.

    Raises:
        InputError: the community's own data are wrong.
    """
    _, unwritten = _find_interrupted(office)
    return plan_files(office, _list_batches(office, without=unwritten), now)


def list_next_payments(office: Office, now: datetime) -> list[BatchItem]:
    """Return the payments in `files_for_bank`; none if no file can be written."""
    try:
        batches = files_for_bank(office, now).batches
    except InputError:  # Writing the files reports the community's wrong bank data.
        return []
    return [item for batch in batches for item in batch.items]


def require_issued_items(office: Office, files: SepaFiles) -> None:
    """Raise InputError if the files rest on a document whose issue is unfinished."""
    require_payable(office, (item.reference for batch in files.batches for item in batch.items))


def prepare(
    office: Office, now: datetime, *, is_held: bool = False
) -> tuple[dict[Path, str], list[Problem]]:
    """Write the files with direct debits and payouts for the open amounts.

    Batches are committed before their file appears, so no file is ever unknown to the office. If a
    crash came in between, they are planned again: with the same ids, but with today's dates and
    open amounts.

    Args:
        is_held: whether the files get the suffix `HELD` on disk.
    Returns:
        A summary of each file to send, and the reasons for all that was left out.
    Raises:
        InputError: the community's own data are wrong, a restore or an issue is not complete, or
            the community is a rehearsal.
    """
    require_confirmed_restore(office)
    require_matched_entries(office)
    finished, unwritten = _find_interrupted(office)
    known = _list_batches(office, without=unwritten)
    files = plan_files(office, known, now)
    require_issued_items(office, files)
    if office.is_rehearsal and files.batches:
        raise build_stop(
            "rehearsal", [Problem(str(office.folder), _describe_rehearsal(office, files.batches))]
        )
    folder = office.folder / FOLDER
    make_folder(folder)
    taken = {batch.file for batch in known} | {
        path.name.removesuffix(HELD) for path in folder.iterdir()
    }
    contents, new_batches = {}, []
    for kind, xml in (("collection", files.collection), ("payout", files.payout)):
        if xml:
            name = free_name(f"{now:{TIME}}-{kind}.xml", taken)
            contents[name] = xml
            new_batches += [
                replace(batch, file=name)
                for batch in files.batches
                if SIGNS[kind] * batch.cents > 0
            ]
    if is_restored(office.folder) and (finished or new_batches):  # The restore's mark goes below.
        write_list(office.folder / RESTORED_FILES, sorted({batch.file for batch in known}))
    if new_batches or unwritten:
        with write_database(office.folder) as db:
            delete_batches(db, unwritten)
            for batch in new_batches:
                insert_batch(db, batch, "pending")
    for name, xml in contents.items():
        write_atomically(folder / (name + HELD if is_held else name), xml, OWNER_ONLY)
    if finished := finished + new_batches:
        with write_database(office.folder) as db:
            set_batch_state(db, finished, "written")
        finish_restore(office)
    summaries = {}
    for name in dict.fromkeys(batch.file for batch in finished):
        batches = [batch for batch in finished if batch.file == name]
        noun = "direct debit" if batches[0].cents > 0 else "payout"
        summaries[folder / name] = _summarize(office, batches, noun)
    text = Message(
        "The document counts on a payment whose file was never written. "
        "Cancel it, and close its period again."
    )
    outdated = [Problem(number, text) for number, _ in find_outdated(office, unwritten)]
    return summaries, [*files.left_out, *outdated]


def take_back(office: Office, file: str) -> tuple[str, list[tuple[str, str]]]:
    """Withdraw a file, so that `prepare` writes its payments again under new ids.

    Returns:
        A summary of the file, and the number and period of each document that counts on it.
    Raises:
        InputError: there is no such file, or the bank has booked some of it.
    """
    withdrawn = require_withdrawable(office, file)
    with write_database(office.folder) as db:
        set_batch_state(db, withdrawn, "withdrawn")
    return _summarize(office, withdrawn, "payment"), list(find_outdated(office, withdrawn))


def require_withdrawable(office: Office, file: str) -> list[Batch]:
    """Return the batches of a file; raises like `take_back`."""
    withdrawn = find_batches(file, batches_of(office))
    if not withdrawn:
        text = Message(
            "No file for the bank has this name, or it was taken back already. "
            "The files are in {folder}.",
            folder=str(office.folder / FOLDER),
        )
        raise InputError([Problem(file, text)])
    ids = {batch.id for batch in withdrawn}
    booked = [
        reference
        for reference, attempts in read_attempts(office).items()
        for attempt in attempts
        if attempt.batch_id in ids and (attempt.is_booked or attempt.returned)
    ]
    if booked:
        text = Message(
            "The bank has this file, since it has booked {references}.",
            references=", ".join(booked),
        )
        remedy = Message(
            "If it left out a single payment, run `{command}`.",
            command=command_line("bank not-executed", office.folder, "INVOICE"),
        ).in_browser(Message("If it left out a single payment, open that under Open amounts."))
        has_rest = len(booked) < sum(len(batch.items) for batch in withdrawn)
        raise InputError([Problem(file, part) for part in ((text, remedy) if has_rest else [text])])
    return withdrawn


def list_restored_files(office: Office) -> set[str]:
    """Return the files from before a restore, of which the folder cannot know what became."""
    if is_restored(office.folder):
        return {batch.file for batch in batches_of(office)}
    return set(read_list(office.folder / RESTORED_FILES, str))


def find_batches(file: str, batches: Sequence[Batch]) -> list[Batch]:
    """Return the batches of a file."""
    named = [batch for batch in batches if file and batch.file == file]
    return named or _find_unnamed(file, batches)


def _describe_rehearsal(office: Office, batches: Sequence[Batch]) -> Message:
    sums = (sum(max(0, sign * batch.cents) for batch in batches) for sign in SIGNS.values())
    debits, payouts = (Money(cents * NANO_PER_CENT, office.settings.currency) for cents in sums)
    return Message(
        "A rehearsal writes no files for the bank. "
        "A real community would now collect {debits} and pay out {payouts}.",
        debits=debits,
        payouts=payouts,
    )


def _list_batches(office: Office, without: Sequence[Batch]) -> list[Batch]:
    excluded = {batch.id for batch in without}
    return [batch for batch in batches_of(office) if batch.id not in excluded]


def _find_interrupted(office: Office) -> tuple[list[Batch], list[Batch]]:
    """Return the batches that a killed `prepare` left pending: with a file, and without a file."""
    with read_database(office.folder) as db:
        pending = select_batch_ids(db, "pending")
    written: list[Batch] = []
    unwritten: list[Batch] = []
    if pending:
        groups = BatchGroups(batches_of(office))
        pending -= {key for payment in payments_of(office) for key in groups.list_settled(payment)}
        for batch in batches_of(office):
            if batch.id in pending:
                exists = locate_file(office.folder / FOLDER / batch.file).exists()
                (written if exists else unwritten).append(batch)
    return written, unwritten


def find_outdated(office: Office, removed: Sequence[Batch]) -> Iterator[tuple[str, str]]:
    """Yield the number and period of each document that deducts a payment of a removed batch."""
    references = {item.reference for batch in removed for item in batch.items}
    if not references:
        return
    payments = payments_of(office)
    moved_cents = dict.fromkeys(references, 0)
    for reference, cents in (part for payment in payments for part in payment.parts):
        if reference in references:
            moved_cents[reference] += cents
    attempts = read_attempts(office)
    issued = issued_documents(office)
    cancelled = {document.cancels for _, _, document in issued}
    for period, _, document in issued:
        reference = document.reference
        if reference in references and document.sent_cents and document.number not in cancelled:
            sent_cents = sum_underway(attempts.get(reference, ()))
            sign = 1 if document.kind == "invoice" else -1
            actual_cents = sign * (moved_cents[reference] + sent_cents)
            if (document.paid_cents + document.sent_cents - actual_cents) * document.sent_cents > 0:
                yield document.number, period


def _find_unnamed(file: str, batches: Sequence[Batch]) -> list[Batch]:
    """Find the batches of a lost file of an early version, which did not record file names."""
    for kind, sign in SIGNS.items():
        with suppress(ValueError):
            created = datetime.strptime(file, f"{TIME}-{kind}.xml").date()  # noqa: DTZ007
            # The ids of those versions depend on the day of writing.
            return [
                batch
                for batch in batches
                if not batch.file
                and sign * batch.cents > 0
                and batch == batch_of(created, batch.day, batch.items)
            ]
    return []


def _summarize(office: Office, batches: Sequence[Batch], noun: str) -> str:
    count = sum(len(batch.items) for batch in batches)
    cents = sum(batch.cents for batch in batches)
    return f"{counted(count, noun)}, {abs(cents) / 100:,.2f} {office.settings.currency} together"
