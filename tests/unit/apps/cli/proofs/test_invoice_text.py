"""`verify` says what it trusts for an invoice, and compares its recipient with the ledger."""

import shutil
from datetime import date
from unittest.mock import patch

import pytest
from msgspec.structs import replace
from tests.support import community_folder
from tests.support.document_forgeries import XML, page_with
from tests.support.partner_check import PERIOD, found_with_backup, invoice_november, read_claim
from tests.support.sharing_consortium import found_sharing
from tests.support.trading_community import run
from tests.support.witnessed_invoices import read_attachments
from tests.support.witnessed_office import WITNESS
from tests.unit.apps.cli.small_run import call

from gridpact.apps.cli.proofs import invoice_text
from gridpact.community.actions.billing.issuance import close
from gridpact.community.billing.recipients import RECIPIENT
from gridpact.community.members import identity_hashes
from gridpact.community.office import KEY, MARKET, Task
from gridpact.community.views.proofs.invoice_data import read_invoice_data
from gridpact.community.views.proofs.trust import Confirmation
from gridpact.ledger.days.types import Issued, IssueDocuments
from gridpact.ledger.rules.kinds import Kind
from gridpact.node.signer.keyfile import unlock
from gridpact.node.verification import block_lookup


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
    assert facts["result"] == "confirmed"
    assert WITNESS in call("verify", honest, "--validators", partner).out
    assert call("verify", honest, "--validators", partner / "ledger", "--json").json == facts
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
        (renamed | {XML: renamed[XML].replace(end, earlier + end)}, 1),
        (files | {XML: files[XML].replace(end, account + end)}, 1),
        (files | {RECIPIENT: neighbours.replace(b'"seller"', b'"buyer"')}, 1),
        (files | {RECIPIENT: b"[1"}, 1),
        ({key: data for key, data in files.items() if key != RECIPIENT}, 2),
        ({key: data for key, data in renamed.items() if key != RECIPIENT}, 1),
    ):
        path.write_bytes(page_with(changed))
        assert call("verify", path, "--validators", partner).code == code


def test_a_ledger_from_earlier_rules_needs_the_recipient_once_it_has_hashes(tmp_path, monkeypatch):
    monkeypatch.setattr(block_lookup, "IDENTITIES_SINCE", 99)  # The genesis is of earlier rules.
    with patch.object(identity_hashes, "IDENTITIES_SINCE", 99):
        consortium = found_sharing(tmp_path)
    files, path = read_attachments(invoice_november(consortium)), tmp_path / "stripped.pdf"
    del files[RECIPIENT]
    path.write_bytes(page_with(files))
    assert call("verify", path, "--validators", consortium.third).code == 2

    # Public files do not show that the rules were raised, and they confirm no document.
    by_commit = Confirmation("commit-proof", consortium.open().genesis)
    monkeypatch.setattr(invoice_text, "confirm_block", lambda *_: by_commit)
    outcome = call("verify", path, "--validators", tmp_path, "--json")
    assert (outcome.code, outcome.json["result"]) == (0, "not confirmed")
    assert "recipient" in outcome.json["unchecked"]


def test_one_early_bill_does_not_confirm_the_incomplete_bills_of_others(tmp_path):
    table = f"{community_folder.TABLE}Ben;{community_folder.BEN};Verbrauch;2026-12-01\n"
    (tmp_path / "true").mkdir()
    consortium = found_sharing(tmp_path / "true", table=table)

    def settle(*numbers):
        days = [date(2026, 11, number) for number in numbers]
        path = community_folder.days_file(tmp_path / "days.csv", days)
        community_folder.take(consortium.open(), path)
        consortium.confirm(*numbers)
        office = consortium.open()
        days = close.plan_days(office, PERIOD)
        # An honest office would now choose another bill for these days.
        days = [day._replace(body=replace(day.body, period=PERIOD)) for day in days]
        office.write(days, unlock(office.folder / KEY))

    def verify(office):
        pdfs = (office / "documents" / PERIOD).glob("*.pdf")
        return [call("verify", pdf, "--validators", consortium.third).code for pdf in pdfs]

    settle(*range(1, 16))
    copy = shutil.copytree(tmp_path / "true", tmp_path / "copy", symlinks=True) / "c"
    with patch.object(close, "_require_settled"), patch.object(close, "require_current"):
        run("community", "close", copy, PERIOD)  # Its proofs are of a genuine block.
    body = IssueDocuments(MARKET, "m3", PERIOD, 1, 0)
    early = Task(Kind.ISSUE_DOCUMENTS, body, Issued(1, [], []), "")
    consortium.open().write([early], unlock(consortium.office / KEY))
    while_open = verify(copy)
    settle(*range(16, 31))
    assert (while_open, verify(copy)) == ([2, 2], [1, 1])
