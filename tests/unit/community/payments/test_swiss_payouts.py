"""A Swiss community pays out with files in francs, and books the bank's debits."""

from datetime import UTC, date, datetime

import pytest
from tests.support.community_folder import join
from tests.support.folder_templates import copy_office
from tests.support.sepa_office import Run
from tests.support.tariff_settings import IBAN, edit_settings
from tests.unit.community.invoicing.test_switzerland import (
    MEMBERS,
    QR_IBAN,
    SELLER_IBAN,
    close_november,
    found,
)

from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.bookings import book, list_unmatched
from gridpact.community.invoicing.tax_profile import PROFILES
from gridpact.community.office import KEY
from gridpact.community.payments.balances import account_items, dues
from gridpact.community.payments.batches import prepare, take_back
from gridpact.community.settings import PROFILE_FILE
from gridpact.node.signer.keyfile import unlock

DAY = date(2026, 12, 21)
BEN_IBAN, GERMAN_IBAN = "LI21088100002324013AA", "DE89370400440532013000"
PRODUCERS = MEMBERS.replace("Verbrauch;;;Hitzkirch;;;", f"Erzeugung;;;Hitzkirch;;;{BEN_IBAN}")


@pytest.fixture(autouse=True)
def without_pdfs(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")


def close_with_payout(folder):
    office = found(folder)
    close_november(office)
    return office


def write_payouts(office):
    return Run(office, DAY.month, DAY.day)


def book_debit(office, cents, details):
    path = office.folder.parent / "statement.xml"
    path.write_text(
        f"<Document><BkToCstmrStmt><Stmt><Acct><Id><IBAN>{IBAN}</IBAN></Id></Acct><Ntry>"
        f'<Amt Ccy="CHF">{cents / 100:.2f}</Amt><CdtDbtInd>DBIT</CdtDbtInd><Sts><Cd>BOOK</Cd></Sts>'
        f"<BookgDt><Dt>{DAY}</Dt></BookgDt><AcctSvcrRef>ENTRY</AcctSvcrRef>"
        f"<NtryDtls>{details}</NtryDtls></Ntry></Stmt></BkToCstmrStmt></Document>"
    )
    book(office, [path], unlock(office.folder / KEY), DAY)
    assert not list_unmatched(office)


def list_codes(office):
    return [finding.code for finding in CreateBankFiles().plan(office, DAY).findings]


def test_a_payout_is_a_domestic_transfer_that_can_be_withdrawn_and_booked(tmp_path):
    office = copy_office(close_with_payout, tmp_path)
    assert list_codes(office) == []
    first = write_payouts(office)
    assert list(first.roots) == ["payout"]
    assert first.roots["payout"].find(".//{*}InstdAmt").get("Ccy") == "CHF"
    assert "2.08 CHF" in first.written[first.paths["payout"]]
    expected = {
        "DbtrAgt/FinInstnId/ClrSysMmbId/MmbId": ["762"],
        "Cdtr/PstlAdr/*": ["Feldweg", "3", "6285", "Hitzkirch", "CH"],
        **{absent: [] for absent in ("PmtTpInf", "ChrgBr", "CdtrAgt")},
    }
    assert {path: first.texts(path, "payout") for path in expected} == expected
    assert not write_payouts(office).written
    take_back(office, first.paths["payout"].name)
    ((cents, end_to_end_id, account),) = write_payouts(office).entries("payout")
    assert (cents, account, end_to_end_id in first.ids) == (-208, SELLER_IBAN, False)
    references = f"<TxDtls><Refs><EndToEndId>{end_to_end_id}</EndToEndId></Refs></TxDtls>"
    book_debit(office, 208, references)
    assert [due.cents for due in dues(office)] == [96, 96]


def test_a_collective_debit_without_details_settles_all_payouts_of_the_file(tmp_path):
    office = found(tmp_path, PRODUCERS)
    close_november(office)
    run = write_payouts(office)
    entries, (batch,) = run.entries("payout"), run.texts("PmtInfId", "payout")
    assert [account for *_, account in entries] == [BEN_IBAN, SELLER_IBAN]
    total = -sum(cents for cents, *_ in entries)
    book_debit(office, total, f"<Btch><PmtInfId>{batch}</PmtInfId><NbOfTxs>2</NbOfTxs></Btch>")
    assert [item.open_cents for item in account_items(office)][1:] == [0, 0]


@pytest.mark.parametrize(
    ("old", "new"), [(SELLER_IBAN, QR_IBAN), (SELLER_IBAN, GERMAN_IBAN), ("6285;Hitzkirch", ";")]
)
def test_a_payout_that_a_swiss_bank_would_reject_is_left_out(tmp_path, old, new):
    office = copy_office(close_with_payout, tmp_path)
    header, *rows = MEMBERS.replace(old, new).splitlines()
    join(office, "\n".join([f"{header};von", *(f"{row};30.11.2026" for row in rows)]))
    written, (problem,) = prepare(office, datetime(2026, 12, 21, tzinfo=UTC))
    assert (written, problem.where.startswith("Sun AG")) == ({}, True)


def test_a_payout_that_was_listed_for_a_manual_transfer_needs_a_confirmation(tmp_path):
    shipped = (PROFILES / "ch.toml").read_text("utf-8")
    (own := tmp_path / "own.toml").write_text(shipped.replace("swiss_payouts = true", ""), "utf-8")
    office = found(tmp_path, MEMBERS, "--tax-profile", str(own))
    reference = close_november(office)[2].reference
    assert not write_payouts(office).written
    (office.folder / PROFILE_FILE).write_text(shipped, "utf-8")
    office = edit_settings(office)
    (finding,) = CreateBankFiles().plan(office, DAY).findings
    assert (finding.code, finding.level) == ("payout_maybe_made", "confirm")
    book_debit(office, 208, f"<TxDtls><RmtInf><Ustrd>{reference}</Ustrd></RmtInf></TxDtls>")
    assert (list_codes(office), write_payouts(office).written) == ([], {})
