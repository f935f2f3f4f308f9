"""Invoices of a consortium whose witness has confirmed 29 November and 1 December, but not 30."""

import io

from pypdf import PdfReader
from tests.support.document_forgeries import XML, page_with
from tests.support.trading_community import run
from tests.support.trading_invoices import TABLE, find_pdf, list_documents
from tests.support.witnessed_office import WITNESS, found_witnessed

from gridpact.ledger.days.checks import Reason

PERIOD, PROVENANCE = "2026-11", "1.provenance.json"
NOTE = f"confirmed=1 released=1 unconfirmed=0 witnesses={WITNESS}"
"""The claim of every November document."""
OVERCLAIMS = (
    f"confirmed=2 released=0 unconfirmed=0 witnesses={WITNESS}",
    f"confirmed=1 released=0 unconfirmed=0 witnesses={WITNESS}",
    f"confirmed=1 released=5 unconfirmed=0 witnesses={WITNESS}",
    f"confirmed=2 released=0 unconfirmed=1 witnesses={WITNESS}",
    "confirmed=1 released=1 unconfirmed=0 witnesses=validator-4",
)


def prepare_november(parent):
    """Return a consortium in which all three days are final, with 30 November released."""
    consortium = found_witnessed(parent, table=TABLE)
    consortium.trade(31)
    consortium.catch_up(32, 1)
    for number in (29, 30, 31):
        consortium.report(number)
    consortium.confirm(29, 31)
    consortium.confirm(30, differing={"m2": Reason.DIFFERENT})
    consortium.release(30)
    consortium.catch_up(35, 1)
    return consortium


def invoice_november(parent):
    """Return the PDF of Ada's invoice, and its check code."""
    folder = prepare_november(parent).office
    run("community", "close", folder, PERIOD)
    [document] = list_documents(folder, "m1")
    return find_pdf(folder, document), document.check_code


def read_attachments(path):
    files = PdfReader(io.BytesIO(path.read_bytes())).attachments
    return {name: copies[0] for name, copies in files.items()}


def list_forgeries(path):
    """Yield changed copies of a November invoice, each with the checker page's reason."""
    files = read_attachments(path)
    assert NOTE.encode() in files[XML]
    for claim in (*OVERCLAIMS, "all confirmed"):
        changed = files | {XML: files[XML].replace(NOTE.encode(), claim.encode())}
        yield page_with(changed), "other-readings" if claim in OVERCLAIMS else "unreadable"
    stripped = {name: data for name, data in files.items() if name != PROVENANCE}
    yield page_with(stripped), "other-readings"
    # Without the attachment, a released day must not pass as one that somebody has accepted.
    released = files[XML].replace(NOTE.encode(), b"confirmed=0 released=2 unconfirmed=0 witnesses=")
    yield page_with(stripped | {XML: released}), "other-readings"
    other_period = files[PROVENANCE].replace(b"provenance/2026-11", b"provenance/2026-12")
    yield page_with(files | {PROVENANCE: other_period}), "forged"
