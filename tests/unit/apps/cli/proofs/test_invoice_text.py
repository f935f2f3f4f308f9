"""`verify` says what it trusts for an invoice, and compares its recipient with the ledger."""

import shutil
from unittest.mock import patch

import pytest
from tests.support.document_forgeries import XML, page_with
from tests.support.partner_check import found_with_backup, invoice_november, read_claim
from tests.support.witnessed_invoices import read_attachments
from tests.support.witnessed_office import WITNESS
from tests.unit.apps.cli.small_run import call

from gridpact.community.billing.recipients import RECIPIENT
from gridpact.community.views.proofs.invoice_data import read_invoice_data


@pytest.fixture(scope="module")
def invoices(tmp_path_factory):
    """A partner's folder, an honest invoice, and one from a backup that ran on alone."""
    consortium, backup = found_with_backup(tmp_path_factory.mktemp("invoices"))
    with patch("gridpact.community.billing.pdf_files.prove_commit", return_value=b"{}") as prove:
        forged = invoice_november(backup)
    assert prove.call_count == 1  # for all documents of the period
    return consortium.third, invoice_november(consortium), forged


def test_a_partners_ledger_confirms_only_the_honest_invoice(invoices):
    partner, honest, forged = invoices
    facts = call("verify", honest, "--validators", partner, "--json").json
    assert (facts["trusted"], facts["recipient"]["status"]) == ("ledger", "confirmed")
    assert WITNESS in call("verify", honest, "--validators", partner).out
    assert call("verify", forged, "--validators", partner).code == 1


def test_a_matching_genesis_alone_confirms_nothing(invoices, tmp_path):
    partner, honest, forged = invoices
    shutil.copy(partner / "genesis.json", tmp_path)
    outcome = call("verify", honest, "--validators", tmp_path, "--json")
    assert (outcome.code, outcome.json["ok"]) == (2, False)
    assert call("verify", forged, "--validators", tmp_path).code == 1  # Its commit proof is wrong.


def test_a_check_code_names_no_witness(invoices):
    *_, forged = invoices
    command = "verify", forged, "--root", read_claim(forged).block_hash.hex()
    assert call(*command, "--json").json["trusted"] == "root"
    outcome = call(*command)
    assert (outcome.code, WITNESS in outcome.out) == (0, False)


def test_another_recipient_is_rejected_and_a_missing_proof_confirms_nothing(invoices, tmp_path):
    partner, honest, _ = invoices
    files, path = read_attachments(honest), tmp_path / "changed.pdf"
    name, _ = read_invoice_data(files[XML], "").parties["buyer"]
    renamed = files | {XML: files[XML].replace(name.encode(), b"Eve Other")}
    end = b"</ram:ApplicableHeaderTradeSettlement>"
    account = b"<A><IBANID>DE02120300000000202051</IBANID></A>"
    account = account.replace(b"A>", b"PayerPartyDebtorFinancialAccount>")
    earlier = b"<A><IssuerAssignedID>2026-0009</IssuerAssignedID></A>"
    earlier = earlier.replace(b"A>", b"InvoiceReferencedDocument>")
    neighbours = read_attachments(max(honest.parent.glob("*.pdf")))[RECIPIENT]
    for changed, code in (
        (files, 0),
        (renamed, 1),
        (renamed | {XML: renamed[XML].replace(end, earlier + end)}, 2),
        (files | {XML: files[XML].replace(end, account + end)}, 1),
        (files | {RECIPIENT: neighbours.replace(b'"seller"', b'"buyer"')}, 1),
        (files | {RECIPIENT: b"[1"}, 1),
        ({key: data for key, data in renamed.items() if key != RECIPIENT}, 2),
    ):
        path.write_bytes(page_with(changed))
        assert call("verify", path, "--validators", partner).code == code
