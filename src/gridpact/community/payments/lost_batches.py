"""Recovery of SEPA batches that the bank executed but a restored backup does not know."""

import re
from dataclasses import replace
from datetime import datetime, time
from typing import TYPE_CHECKING

from gridpact.community.backups.restore import is_restored
from gridpact.community.banking.early_debits import DEBIT_WORDS
from gridpact.community.banking.mentions import Scanner, compact
from gridpact.community.database.bank import PENDING
from gridpact.community.findings import Finding, Level, list_findings
from gridpact.community.payments.balances import account_items, batches_of, entries_of
from gridpact.community.payments.orders import plan_files
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Message

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence
    from datetime import date

    from gridpact.community.banking.items import BankRow, Batch
    from gridpact.community.database.bank import Entry
    from gridpact.community.office import Office

_BATCH_ID = re.compile(r"(?=((?:DD|CT)[0-9A-F]{20}))")
"""A batch id of `plan_files` in compact form. The lookahead also finds overlapping candidates."""


def find_lost_batches(office: Office, rows: Iterable[BankRow], today: date) -> list[Batch]:
    """Return the batches that would be planned now, but which the bank has executed already.

    The evidence is in `rows` and the unmatched entries: a row with the batch's id and total, or
    for each of its items a row with the id, the reference and the amount.
    """
    pending = (entry.row for entry in entries_of(office).values() if entry.state in PENDING)
    known_ids = {compact(batch.id) for batch in batches_of(office)}
    named = [row for row in (*rows, *pending) if _find_batch_ids(row) - known_ids]
    if not (named and (planned := _plan_batches(office, today))):
        return []
    scanner = Scanner({item.reference: item for item in account_items(office)}, planned, (), "")
    days: dict[tuple[str, int], date] = {}
    for row in named:
        mentions = scanner.scan(row)
        # An item may carry the id of its file, which is that of the file's first batch.
        if not mentions.batches.isdisjoint(scanner.batches):
            for name in (*mentions.batches, *mentions.references):
                days[name, row.net_cents] = row.day
    lost = []
    for batch in planned:
        for keys in ([(batch.id, batch.cents)], [(i.reference, i.cents) for i in batch.items]):
            if all(key in days for key in keys):
                lost.append(replace(batch, day=min(days[key] for key in keys)))
                break
    return lost


def check_ignored_sums(office: Office, entries: Sequence[Entry], today: date) -> list[Finding]:
    """Ask before entries that may be a lost batch are booked as the community's own money."""
    if not entries:
        return []
    known_ids = {compact(batch.id) for batch in batches_of(office)}
    may_lack_batches = is_restored(office.folder)
    totals = {batch.cents for batch in _plan_batches(office, today)} if may_lack_batches else set()

    def may_be_lost(row: BankRow) -> bool:
        # The bank's fee for a direct debit may name its batch too, but has the other sign.
        prefix = "DD" if row.cents > 0 else "CT"
        has_id = any(name.startswith(prefix) for name in _find_batch_ids(row) - known_ids)
        is_collection = row.cents > 0 and DEBIT_WORDS.search(row.text) is not None
        return has_id or row.net_cents in totals or (may_lack_batches and is_collection)

    texts = (
        Message(
            "Entry {entry} may be from a SEPA file that this folder does not know. If so, match it "
            "with its invoices or credit notes, or their payments will be made twice.",
            entry=entry.label,
        )
        for entry in entries
        if may_be_lost(entry.row)
    )
    return list_findings("file_maybe_sent", Level.CONFIRM, texts)


def _find_batch_ids(row: BankRow) -> set[str]:
    return set() if row.reason else set(_BATCH_ID.findall(compact(row.text + row.batch_id)))


def _plan_batches(office: Office, today: date) -> Sequence[Batch]:
    now = datetime.combine(today, time())
    try:
        # The lost batch's own bank entries are unmatched, and its debits look overdue.
        return plan_files(office, batches_of(office), now, with_held=True).batches
    except InputError:  # wrong data of the community must not keep a statement from being read
        return []
