"""Reconstruction of a lost `issued.json` in a folder of format 1, which has no other record."""

import dataclasses
import shutil
from contextlib import closing
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from gridpact.community import clock
from gridpact.community.actions.billing.issuance.earlier_drafts import convert_drafts
from gridpact.community.actions.billing.issuance.issue import total_nano
from gridpact.community.actions.billing.issuance.member_documents import documents_of
from gridpact.community.billing.bill_lines import BillLines
from gridpact.community.billing.issue_log import DOCUMENTS, PLAN
from gridpact.community.database.invoices import ClosedBill
from gridpact.community.database.versions import DATABASE
from gridpact.community.json_lists import read_list, write_list
from gridpact.community.ledger.cache import LedgerCache
from gridpact.community.members.directory import read_people
from gridpact.community.office import LEDGER, SETTINGS, Office
from gridpact.community.payments.balances import FOLDER as PAYMENTS
from gridpact.community.settings import read_settings
from gridpact.core.errors import InputError, Problem
from gridpact.core.scratch import scratch_folder
from gridpact.core.text.translation import Message
from gridpact.ledger.kernel.check_code import code_of
from gridpact.ledger.rules.keys import bill_key
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.prover import prove_states

if TYPE_CHECKING:
    from collections.abc import Iterator
    from datetime import date


def rebuild_period(folder: Path, period: str, issue_date: date) -> Path:
    """Write a period's `issued.json` again with the ledger's numbers, and return its path.

    Addresses, fees and taxes are the current ones. Every total must equal the ledger's.

    Raises:
        InputError: the file is not lost, or the documents cannot be reproduced.
    """
    settings, path = read_settings(folder / SETTINGS), folder / DOCUMENTS / period / PLAN
    _, last_day = settings.days_of(period)
    if (folder / DATABASE).exists() or path.exists():
        text = Message(
            "The office has a record of this period. Close it again to write missing files."
        )
        raise InputError([Problem(period, text)])
    closed = {
        file.parent.name: read_list(file, ClosedBill)
        for file in folder.glob(f"{DOCUMENTS}/*/{PLAN}")
    }
    with (
        scratch_folder() as scratch,
        closing(LedgerStore.open(folder / LEDGER, writable=False)) as store,
    ):
        # The folder itself cannot be read, since its payments refer to the lost documents.
        ignore = shutil.ignore_patterns(LEDGER, DOCUMENTS, PAYMENTS, "*.sqlite*")
        copy = shutil.copytree(folder, scratch / "office", ignore=ignore)
        office = Office(copy, settings, _entries=LedgerCache().read(store))
        office.genesis = store.genesis
        if not last_day < issue_date <= clock.today(office):
            text = Message("{day} is not between the end of the period and today.", day=issue_date)
            raise InputError([Problem("--date", text)])
        bills = list(_rebuild(store, office, BillLines(store, office, closed), period, issue_date))
    bills.sort(key=lambda bill: bill.first_number)
    write_list(path, bills)
    return path


def _rebuild(
    store: LedgerStore, office: Office, index: BillLines, period: str, issue_date: date
) -> Iterator[ClosedBill]:
    issued = {key: value for key, value in office.entries.issued.items() if key.period == period}
    if {name for _, name in issued} != {period}:
        text = Message("Only a closed period without cancellations can be rebuilt.")
        raise InputError([Problem(period, text)])
    people = {person.id: person for person in read_people(office.folder)}
    proofs = prove_states(store, [bill_key(member, period) for member, _ in issued])
    last = store.last_filled()
    code = code_of(last[1]) if last else ""
    for ((member, _), entry), proof in zip(issued.items(), proofs, strict=True):
        lines = index.list_invoiced(member, period)
        drafts = convert_drafts(documents_of(office, people[member], period, lines, issue_date))
        if list(map(total_nano, drafts)) != [document.total_nano for document in entry.documents]:
            text = Message(
                "The totals differ from the ledger's. Set fees and VAT in {file} as they were "
                "when the period was closed.",
                file=SETTINGS,
            )
            raise InputError([Problem(people[member].member.name, text)])
        documents = []
        for serial, draft in enumerate(drafts, entry.first_number):
            number = f"{issue_date.year}-{serial:04}"  # also the reference in version 0.1
            old = draft.drop_figures()
            documents.append(
                dataclasses.replace(old, number=number, reference=number, check_code=code)
            )
        yield ClosedBill(member, entry.first_number, documents, msgspec.json.encode(proof))
