"""A community with four seats, whose office can lose its records while the ledger stays.

Its members share energy on 30 June and 1 July 2026, pay a monthly fee, and are charged VAT.
"""

import shutil
from datetime import date
from unittest.mock import patch

from tests.support.community_folder import day_file, join, take
from tests.support.questions import AnsweringCommunity
from tests.support.sepa_office import TABLE, configure
from tests.support.trading_community import init

from gridpact.community.actions.settings.edits import ConfirmRestore
from gridpact.community.office import KEY, LEDGER, MARKET, OFFICE, SETTINGS, Office
from gridpact.core.model import Bill, Clock
from gridpact.ledger.days.types import Charge, DocumentCount, Issued, IssuedDocument, IssueDocuments
from gridpact.ledger.rules.keys import CLOCK, bill_key
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.duty_key import open_duty_author
from gridpact.node.signer.keyfile import unlock

JUNE, JULY = date(2026, 6, 30), date(2026, 7, 1)


def build_consortium(parent, rules=6):
    """Return the folder, whose clock starts on 2 August. The embedded engine runs its ledger."""
    with patch("gridpact.community.actions.founding.RULES_VERSION", rules):
        options = ("--local-validators", 4, "--rehearsal", 1, "--start", "2026-08-04")
        folder = init(parent, "auction", *options)
    (folder / "node.json").unlink()
    path = folder / SETTINGS
    text = path.read_text("utf-8").replace("tax_number = ", 'vat_id = "ATU13585627"\ntax_number = ')
    path.write_text(f"sharing_from = {JUNE}\n{text}", "utf-8")
    values = {"creditor_id": '"AT61ZZZ01234567890"', "vat": '"standard"'}
    office = configure(Office.open(folder), fee_per_month=2, **values)
    join(office, TABLE)
    take(office, day_file(parent, JUNE, ben=True))
    return folder


def do(folder, action, accept=()):
    """Plan and apply an action, and return its receipt."""
    community = AnsweringCommunity(folder)
    return community.apply(action, community.plan(action), accept=accept)


def back_up(folder):
    """Return a copy of the office's own files."""
    return shutil.copytree(
        folder, folder.with_name("backup"), ignore=shutil.ignore_patterns(LEDGER)
    )


def restore(backup, folder):
    """Return a restored copy of a backup, whose ledger has caught up with a folder's."""
    restored = shutil.copytree(backup, folder.parent / "restored" / "c")
    shutil.copytree(folder / LEDGER, restored / LEDGER)
    do(restored, ConfirmRestore())
    return restored


def steal(folder, *transactions):
    """Send kinds with their bodies and payloads behind the office's back, with the duty key."""
    office = Office.open(folder)
    author = open_duty_author(folder, office.entries)
    if office.rules_version > 6:  # Only the office's key can still send them.
        author = Author(OFFICE, unlock(folder / KEY).sign)
    barrier = Kind.BARRIER, Barrier(office.value(CLOCK, Clock).phase + 1), None
    verdicts = send(
        folder / LEDGER, [TransactionRequest(author, *item) for item in (*transactions, barrier)]
    )
    assert not any(verdicts), verdicts


def forge_document(folder, member, name, charged_nano):
    """Close a member's bill with a charge, under the next number."""
    office = Office.open(folder)
    number = (office.value(f"documents/{MARKET}", DocumentCount) or DocumentCount(0)).issued + 1
    bill = office.value(bill_key(member, name), Bill)
    document = IssuedDocument(bytes(32), charged_nano + (bill.total_nano if bill else 0))
    payload = Issued(number, [Charge("fee", charged_nano)], [document])
    steal(folder, (Kind.ISSUE_DOCUMENTS, IssueDocuments(MARKET, member, name, number, 0), payload))
    assert (member, name) in Office.open(folder).entries.issued
