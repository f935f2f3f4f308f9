"""A consortium's honest invoices, and those that its office can print from other ledgers."""

import shutil
from datetime import date

from pypdf import PdfReader
from tests.support import community_folder
from tests.support.sharing_consortium import found_sharing
from tests.support.trading_community import run
from tests.support.witnessed_office import Witnessed

from gridpact.community.backups.origin import ORIGIN
from gridpact.ledger.kernel.blocks import read_record
from gridpact.ledger.kernel.proofs import read_proof
from gridpact.node.verification.block_lookup import build_claim

PERIOD, LAST_DAY = "2026-11", date(2026, 11, 30)


def invoice_november(consortium):
    """Import, confirm and close November, and return the path of its first invoice."""
    community_folder.month(consortium.open())
    consortium.confirm(*range(1, 31))
    run("community", "close", consortium.office, PERIOD)
    return min((consortium.office / "documents" / PERIOD).glob("*.pdf"))


def found_with_backup(parent):
    """Return a consortium without readings, and a copy of all its folders."""
    (parent / "true").mkdir()
    consortium = found_sharing(parent / "true")
    shutil.copytree(
        parent / "true", parent / "backup", symlinks=True, ignore=shutil.ignore_patterns(ORIGIN)
    )
    return consortium, Witnessed(parent / "backup")


def read_claim(pdf):
    """Return the claim of an invoice for November."""
    proof = read_proof(PdfReader(pdf).attachments["bill.proof.json"][0])
    return build_claim(read_record(proof.record), LAST_DAY, proof.state)


def format_query(claim):
    """Return the parameters with which the page sends a claim."""
    fields = claim._asdict().items()
    return {name: value.hex() if isinstance(value, bytes) else value for name, value in fields}


def print_invoices(parent):
    """Return a partner's folder, an honest invoice, and one from a backup that ran on alone."""
    consortium, backup = found_with_backup(parent)
    forged = invoice_november(backup).read_bytes()
    return consortium.third, invoice_november(consortium).read_bytes(), forged
