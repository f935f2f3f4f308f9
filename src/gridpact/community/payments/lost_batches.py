"""Recovery of SEPA batches that the bank executed but a restored backup does not know."""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import datetime, time
from typing import TYPE_CHECKING

from gridpact.community.banking.mentions import Scanner, compact
from gridpact.community.database.bank import PENDING
from gridpact.community.payments.balances import account_items, batches_of, entries_of
from gridpact.community.payments.orders import plan_files
from gridpact.core.errors import InputError

if TYPE_CHECKING:
    from collections.abc import Iterable
    from datetime import date

    from gridpact.community.banking.items import BankRow, Batch
    from gridpact.community.office import Office

_BATCH_ID = re.compile(r"(?=((?:DD|CT)[0-9A-F]{20}))")
"""A batch id of `plan_files` in compact form. The lookahead also finds overlapping candidates."""


def find_lost_batches(office: Office, rows: Iterable[BankRow], today: date) -> list[Batch]:
    """Return the batches that would be planned now, but which the bank has executed already.

    The evidence is in `rows` and the unmatched entries: a row with the batch's id and total, or
    for each of its items a row with the id, the reference and the amount.
    """
    known = batches_of(office)
    known_ids = {compact(batch.id) for batch in known}
    pending = (entry.row for entry in entries_of(office).values() if entry.state in PENDING)
    named = [
        row
        for row in (*rows, *pending)
        if not row.reason and set(_BATCH_ID.findall(compact(row.text + row.batch_id))) - known_ids
    ]
    if not named:
        return []
    try:
        # The lost batch's own bank entries are unmatched, and its debits look overdue.
        planned = plan_files(office, known, datetime.combine(today, time()), with_held=True).batches
    except InputError:  # wrong data of the community must not keep a statement from being read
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
