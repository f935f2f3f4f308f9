"""The documents that members must not see yet, because they wait for the copy."""

from collections.abc import Iterator
from itertools import groupby
from pathlib import Path

from gridpact.community.billing.issue_log import DOCUMENTS
from gridpact.community.billing.mail import SENT, DeliveryRecord
from gridpact.community.database.cache import cache_query
from gridpact.community.database.filters import Hidden
from gridpact.community.database.invoices import select_issue_order
from gridpact.community.json_lists import read_list
from gridpact.community.payments.balances import FOLDER
from gridpact.community.payments.held_files import list_bank_files
from gridpact.community.views.backups.office_copy import list_held_back, read_status

_read_issue_order = cache_query(select_issue_order)


def find_hidden(folder: Path) -> Hidden | None:
    """Return the filter for members' pages; None if no document waits for the copy."""
    if read_status(folder) is None or not (numbers := tuple(_list_waiting(folder))):
        return None
    files = list_held_back(folder, list_bank_files(folder / FOLDER))
    return Hidden(numbers, tuple(path.name for path in files))


def _list_waiting(folder: Path) -> Iterator[str]:
    """Yield the numbers after the last free document. An earlier held PDF is only damaged."""
    # A diverged copy holds back all PDFs, but what a member has got or paid stays visible.
    informed_members = set()
    for period, rows in groupby(_read_issue_order(folder), lambda row: row[0]):
        directory = folder / DOCUMENTS / period
        paths = set(directory.glob("[!.]*.pdf"))  # A document without its PDF waits too.
        free = {path.stem for path in paths.difference(list_held_back(folder, paths))}
        sent = {record.number for record in read_list(directory / SENT, DeliveryRecord)}
        for _, member, number, is_paid in rows:
            if number in free:
                return
            if is_paid or number in sent:
                informed_members.add(member)
            if member not in informed_members:
                yield number
