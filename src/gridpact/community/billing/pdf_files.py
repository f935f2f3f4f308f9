"""The PDFs of a period, rendered into a staging folder before any number is issued."""

import operator
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from dataclasses import asdict, replace
from functools import cache, partial
from typing import TYPE_CHECKING, Any

import msgspec
from stdnum import bic

from gridpact.community.billing.commit_attachment import attach_commits, prove_commit
from gridpact.community.billing.design import DESIGN, read_logo
from gridpact.community.billing.documents import community_of
from gridpact.community.billing.issue_log import DOCUMENTS
from gridpact.community.billing.provenance import is_provenance_proof
from gridpact.community.billing.recipients import (
    attach_recipient,
    list_bill_sources,
)
from gridpact.community.database.identity_salts import read_salts
from gridpact.community.invoicing.pdf import MissingFontError, write_pdf
from gridpact.community.invoicing.received_pdf import STORED_FORM
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, SETTINGS
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.files import OWNER_ONLY, make_folder, sync_folder, write_atomically
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
    from pathlib import Path

    from gridpact.community.database.invoices import ClosedBill
    from gridpact.community.invoicing import Document, Party
    from gridpact.community.office import Office

    Job = Callable[[], Sequence[Problem]]
    Prover = Callable[[bytes], bytes]

STAGING = ".staging"
_THREADS = 3
"""Typst and the disk release the GIL, so one thread can use each while a third runs Python."""


@contextmanager
def stage_pdfs(
    office: Office,
    period: str,
    bills: Sequence[ClosedBill],
    progress: Callable[[int, int], None] | None = None,
) -> Iterator[None]:
    """Render the missing PDFs, and move them to the period's folder if the block succeeds.

    Raises:
        InputError: documents cannot be rendered; it names each setting or member at fault.
        StoreError: the disk failed.
    """
    staging, target = office.folder / DOCUMENTS / STAGING, office.folder / DOCUMENTS / period
    shutil.rmtree(staging, ignore_errors=True)  # left by a killed command
    make_folder(staging)
    try:
        parties = {person.id: person.member.party for person in read_people(office.folder)}
        prove = cache(partial(prove_commit, office.folder / LEDGER))  # Bills share their block.
        salts = read_salts(office.folder)
        jobs = [
            partial(
                _stage_pdf,
                office,
                document,
                bill,
                parties[bill.member],
                prove,
                salts,
                staging / name,
            )
            for bill in bills
            for document in bill.documents
            if not (target / (name := f"{document.number}.pdf")).exists()
        ]
        problems: list[Problem] = []
        # Closing the iterator stops its threads before the staging folder is removed.
        with closing(_run_in_threads(jobs)) as results:
            for done, job_problems in enumerate(results, start=1):
                problems += job_problems
                if progress is not None:
                    progress(done, len(jobs))
        if problems:
            raise InputError(list(dict.fromkeys(problems)))
        yield
        _move_files(staging, target)
    finally:
        shutil.rmtree(staging, ignore_errors=True)
        with suppress(OSError):  # it stays unless it is empty
            staging.parent.rmdir()


def _run_in_threads(jobs: Sequence[Job]) -> Generator[Sequence[Problem]]:
    """Yield the results of jobs in their order."""
    # The first job runs alone, because it imports the libraries and loads the fonts.
    yield from (job() for job in jobs[:1])
    pool = ThreadPoolExecutor(_THREADS)
    try:
        yield from pool.map(operator.call, jobs[1:])
    finally:
        pool.shutdown(cancel_futures=True)


def _stage_pdf(
    office: Office,
    document: Document,
    bill: ClosedBill,
    member: Party,
    prove: Prover,
    salts: Mapping[str, bytes],
    path: Path,
) -> Sequence[Problem]:
    """Write a document's PDF, or return the reasons why it cannot be rendered."""
    try:
        pdf = _render(office, document, bill, member, prove, salts)
    except InputError as error:
        return error.problems
    write_atomically(path, pdf, OWNER_ONLY)
    return ()


def repair_bics(document: Document) -> Document:
    """Compact or omit the malformed BICs with which version 0.1 could issue a document."""
    seller, buyer = (
        replace(party, bic=bic.compact(party.bic) if bic.is_valid(party.bic) else "")
        for party in (document.seller, document.buyer)
    )
    return replace(document, seller=seller, buyer=buyer)


def _render(
    office: Office,
    document: Document,
    bill: ClosedBill,
    member: Party,
    prove: Prover,
    salts: Mapping[str, bytes],
) -> bytes:
    """Render a document, with the current text in place of any that no font can display.

    Version 0.1 issued such documents without a PDF. Their stored form never changes, because the
    ledger holds its hash. A new document has the current text already, and so is rejected.
    """
    attachments = {"bill.proof.json": bill.proof}
    for index, proof in enumerate(list_bill_sources(bill), 1):
        # Released checkers read every `.proof.json` and `.source-bill.json` as a bill.
        kind = "provenance" if is_provenance_proof(proof) else "source-bill"
        attachments[f"{index}.{kind}.json"] = proof
    # A seller's document has details of both parties, which the other one must not get.
    if office.has_partners and not document.organiser:
        attachments[STORED_FORM] = msgspec.json.encode(document)
    if office.has_partners:
        attachments |= attach_commits([bill.proof], prove)
        attachments |= attach_recipient(document, bill, salts)
    document = repair_bics(document)
    logo = read_logo(office.folder, document.logo or "")
    while True:
        try:
            return write_pdf(document, attachments, logo=logo)
        except MissingFontError as error:
            updated = _update_text(office, document, member, error.text)
            if updated == document:
                raise InputError([_blame_text(document, error.text)]) from error
            document = updated


def _update_text(office: Office, document: Document, member: Party, text: str) -> Document:
    # Only version 0.1 stored such texts, and it had no invoices in a seller's name.
    current = (document.seller if document.organiser else community_of(office), member)
    seller, buyer = current if document.kind == "invoice" else current[::-1]
    return replace(
        document,
        seller=replace(document.seller, **_pick_fields(document.seller, seller, text)),
        buyer=replace(document.buyer, **_pick_fields(document.buyer, buyer, text)),
        notes=tuple(
            note for note in document.notes if text not in note or note in office.settings.notes
        ),
    )


def _pick_fields(stored: Party, current: Party, text: str) -> Mapping[str, Any]:
    """Return the party's current values of the fields whose stored value contains `text`."""
    return {field: getattr(current, field) for field in _find_fields(stored, text)}


def _find_fields(party: Party, text: str) -> list[str]:
    return [field for field, value in asdict(party).items() if text in str(value)]


def _blame_text(document: Document, text: str) -> Problem:
    """Name the setting or the member with a text that no font can display."""
    if fields := _find_fields(document.community, text):
        where = f"{SETTINGS}, {'name' if fields[0] == 'name' else f'[sender] {fields[0]}'}"
    elif document.organiser and (fields := _find_fields(document.seller, text)):
        where = ", ".join([document.seller.name, *fields])
    elif any(text in note for note in document.notes):
        where = f"{SETTINGS}, notes"
    elif any(text in line for line in (*(document.introduction or ()), *(document.closing or ()))):
        where = DESIGN
    else:
        where = ", ".join([document.member.name, *_find_fields(document.member, text)])
    message = Message(
        "No installed font can display {text}. Change the text, or install a font that has it.",
        text=repr(text),
    )
    return Problem(where, message)


def _move_files(source: Path, target: Path) -> None:
    try:
        if paths := list(source.iterdir()):
            target.mkdir(exist_ok=True)
            for path in paths:
                path.replace(target / path.name)
            sync_folder(target)
    except OSError as error:
        raise StoreError(f"{target}: {error.strerror}; run the command again") from error
