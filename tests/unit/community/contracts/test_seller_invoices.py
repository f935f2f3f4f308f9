"""Invoices in sellers' names, compared with amounts that are worked out beside the assertions.

Rosa (m1, private) and Sol (m5, standard VAT) each feed in 32 kWh a day, on 29 and 30 November.
"""

import shutil
from dataclasses import replace
from datetime import UTC, date, datetime
from unittest.mock import patch

import pytest
from pypdf import PdfReader
from tests.support.community_folder import TODAY, join
from tests.support.contract_market import import_days, new_market, sign_contract
from tests.support.document_forgeries import Sent
from tests.support.document_rules import broken_rules
from tests.support.seller_invoices import (
    LAST_DAYS,
    PERIOD,
    TABLE,
    import_all,
    make_market,
    write_readings,
)
from tests.support.tariff_settings import edit_settings
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close, preview
from gridpact.community.backups.restore import confirm_restore, mark_as_backup
from gridpact.community.billing.issue_log import DOCUMENTS, Numbering, read_bills
from gridpact.community.billing.mail import compose_body, letters_of
from gridpact.community.invoicing.factur_x import write_xml
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.invoicing.references import make_reference
from gridpact.community.office import KEY, Office
from gridpact.community.views.proofs.verification import verify_document
from gridpact.core.errors import InputError
from gridpact.ledger.kernel.archive import archive_key
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.node.signer.keyfile import unlock

JANUARY = date(2027, 1, 4)


@pytest.fixture(scope="module")
def folders(tmp_path_factory):
    """Return the market's folder before and after November is closed."""
    office = make_market(tmp_path_factory.mktemp("market"))
    before = shutil.copytree(office.folder, tmp_path_factory.mktemp("before") / "c")
    run_close(office)
    return before, office.folder


@pytest.fixture
def unbilled(folders, tmp_path):
    return Office.open(shutil.copytree(folders[0], tmp_path / "c"))


@pytest.fixture
def billed(folders, tmp_path):
    return Office.open(shutil.copytree(folders[1], tmp_path / "c"))


def run_close(office, period=PERIOD, today=TODAY):
    return close(office, period, unlock(office.folder / KEY), today)


def read_documents(office, period=PERIOD):
    return {item.number: item for bill in read_bills(office, period) for item in bill.documents}


def list_rows(document):
    return [
        (line.first_day.day, line.last_day.day, line.quantity_milli, line.net_cents)
        for line in document.lines
    ]


def read_text(document):
    return str(page_of(replace(document, language="en")))


def verify(office, number, period=PERIOD):
    code = read_documents(office, period)[number].check_code
    return call("verify", office.folder / DOCUMENTS / period / f"{number}.pdf", "--root", code)


def test_each_pair_gets_one_invoice_in_the_sellers_own_sequence(billed):
    documents = read_documents(billed)
    assert {
        number: (item.seller.name, item.buyer.name, item.total_cents)
        for number, item in documents.items()
    } == {
        "2026-m1-0001": ("Rosa", "Ada", 88),  # 4 kWh at 10 ct and 4 kWh at 12 ct
        "2026-m1-0002": ("Rosa", "Ben", 144),  # 16 kWh at 9 ct
        "2026-m1-0003": ("Rosa", "Cyd", 0),
        "2026-m5-0001": ("Sol", "Ada", 144),  # 8 kWh at 15 ct, and 20 % VAT
    }
    assert list_rows(documents["2026-m1-0001"]) == [(29, 29, 4000, 40), (30, 30, 4000, 48)]
    assert list_rows(documents["2026-m1-0002"]) == [(29, 30, 16_000, 144)]
    assert billed.issued_periods() == {PERIOD}


def test_references_differ_where_only_the_hyphen_separates_numbers():
    assert make_reference("2026-m12-0001") != make_reference("2026-m1-20001")


def test_a_direct_invoice_names_the_sellers_account_and_the_organiser(billed):
    document = read_documents(billed)["2026-m1-0001"]
    text, xml = read_text(document), write_xml(document).decode()
    assert document.mandate is None  # although Ada has given the organiser one
    assert "AT48 3200 0000 1234 5864" in text
    assert "for the account of Rosa by the organiser: Sonnfeld" in text
    assert document.organiser.iban not in xml
    assert "PayeeTradeParty" not in xml


def test_the_organiser_collects_as_payee_where_both_have_agreed(billed):
    document = read_documents(billed)["2026-m5-0001"]
    xml = write_xml(document).decode()
    assert document.mandate
    assert document.organiser.creditor_id in read_text(document)
    assert "Sonnfeld" in xml.split("PayeeTradeParty")[1]
    assert document.seller.iban not in xml


def test_a_gift_shows_its_energy_and_no_account(billed):
    document = read_documents(billed)["2026-m1-0003"]
    page = page_of(replace(document, language="en"))
    assert (document.energy_wh, document.seller.iban, document.mandate) == (8000, "", None)
    assert (page["title"], page["payment"]) == ("Gift statement 2026-m1-0003", None)


def test_all_documents_pass_en_16931_and_verify_offline(billed):
    for number, document in read_documents(billed).items():
        assert broken_rules(write_xml(document)) == []
        assert f"for {document.energy_wh / 1000:.3f} kWh" in verify(billed, number).out


def test_an_invoice_discloses_no_other_seller(billed):
    path = billed.folder / DOCUMENTS / PERIOD / "2026-m1-0001.pdf"
    assert "Sol" not in PdfReader(path).pages[0].extract_text()
    sent = Sent.document(path.read_bytes(), "")
    assert sent.state["key"] == "bill/m2/2026-11.from-m1"
    assert "Sol" not in sent.xml
    assert "m5." not in verify(billed, "2026-m1-0001").out


def test_another_quantity_or_seller_fails_the_proof(billed):
    bill = next(bill for bill in read_bills(billed, PERIOD) if bill.member == "m4" and bill.seller)
    (gift,) = bill.documents
    more = replace(gift, lines=(replace(gift.lines[0], quantity_milli=8001),))
    with billed.ledger() as store:
        with pytest.raises(ProofError, match=r"differs by 0\.001 kWh"):
            verify_document(store, bill, more)
        with pytest.raises(ProofError, match="another seller's bill"):
            verify_document(store, bill, replace(gift, number="2026-m5-0003"))


def test_the_fee_is_a_separate_invoice_in_the_organisers_sequence(unbilled):
    office = edit_settings(unbilled, fee_per_month=1.5)
    drafts = [item for bill in preview(office, PERIOD, TODAY) for item in bill.documents]
    fees = [item for item in drafts if not item.organiser]
    assert [(item.number, item.seller.name, item.total_cents) for item in fees] == [
        (f"2026-000{n}", "Sonnfeld", 150) for n in range(1, 6)
    ]
    assert [item.total_cents for item in drafts if item.organiser] == [88, 144, 144, 0]


def test_contracts_with_different_payees_make_one_direct_invoice(unbilled):
    sign_contract(unbilled, "Ben", 12.5, 5, today=TODAY, through_organiser=True, **LAST_DAYS)
    import_all(unbilled)
    drafts = [item for bill in preview(unbilled, PERIOD, TODAY) for item in bill.documents]
    (document,) = [item for item in drafts if item.buyer.name == "Ben"]
    assert list_rows(document) == [(29, 30, 16_000, 144), (29, 30, 8000, 40)]
    assert document.is_direct
    assert len([note for note in document.notes if "direkt" in note]) == 1


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("AT483200000012345864", "", "Rosa, seller.iban"),
        ("Feldweg 1", "", "Rosa: Invoices in this seller's name need its street"),
        ("ATU12345675", "", "Sol, seller.tax_number"),
        ("standard", "reverse_charge", "Sol: The VAT status reverse_charge"),
    ],
)
def test_a_seller_without_the_required_details_stops_the_close(unbilled, old, new, problem):
    join(unbilled, TABLE.replace(old, new))
    with pytest.raises(InputError, match=problem):
        run_close(unbilled)
    assert read_bills(unbilled, PERIOD) == []


def test_a_month_with_only_a_negative_correction_is_invoiced(billed):
    import_all(billed, date(2026, 11, 30), 1, Ben=0.5)
    run_close(billed, "2026-12", JANUARY)
    ((number, document),) = read_documents(billed, "2026-12").items()
    assert (number, list_rows(document)) == ("2027-m1-0004", [(30, 30, -4000, -36)])
    assert "Rosa pays this amount back to you." in read_text(document)
    assert broken_rules(write_xml(document)) == []
    assert "corrections -0.36" in verify(billed, number, "2026-12").out


def test_the_corrected_days_of_a_contract_are_one_row_that_the_proof_covers(billed):
    import_all(billed, Ben=0.5)
    run_close(billed, "2026-12", JANUARY)
    ((number, document),) = read_documents(billed, "2026-12").items()
    (row,) = page_of(document, with_payment=False)["correction"]["rows"]
    assert (len(document.lines), "0,72" in row[-1]) == (2, True)
    text = verify(billed, number, "2026-12").out
    assert ("corrections -0.72" in text, "not in this proof" in text) == (True, False)


def test_a_correction_keeps_its_vat_when_the_sellers_status_has_changed(billed):
    table = TABLE.replace("standard", "small_business")
    join(billed, table.replace("private;;", "standard;ATU12345675;"))
    import_all(billed, Ada=0)
    drafts = [item for bill in preview(billed, "2026-12", JANUARY) for item in bill.documents]
    assert [item.total_cents for item in drafts] == [-88, -144]


def test_a_correction_without_vat_can_share_an_invoice_with_taxed_energy(billed):
    join(billed, TABLE.replace("private;;", "standard;ATU12345675;"))
    day = date(2026, 12, 1)
    sign_contract(billed, "Ben", 25, 10, today=TODAY, first_day=day, last_day=day)
    import_all(billed, date(2026, 11, 30), 1, Ben=0.5)
    import_days(billed, day, 1)
    (document,) = [item for bill in preview(billed, "2026-12", JANUARY) for item in bill.documents]
    assert document.total_cents == 80 + 16 - 36
    assert broken_rules(write_xml(document)) == []


def test_an_import_announces_corrections_by_seller(billed):
    cancel(billed, "2026-m5-0001", unlock(billed.folder / KEY), TODAY)
    path = write_readings(billed, date(2026, 11, 30), 1, Ada=0.5)
    text = call("community", "import", billed.folder, path).out
    assert "Ada gets 0.24 EUR on the next regular document" in text
    assert "Ada gets 0.30 EUR before VAT on the document in place of 2026-m5-0001" in text
    assert "Rosa owes" not in text


def test_a_contract_that_is_recorded_after_the_close_is_on_the_next_invoice(billed):
    sign_contract(billed, "Ben", 25, 10, seller="Sol", today=TODAY, **LAST_DAYS)
    drafts = [item for bill in preview(billed, "2026-12", JANUARY) for item in bill.documents]
    # Ben's 2 kWh an hour hold a second kWh from Sol: 16 kWh at 10 ct, and VAT.
    assert [(item.number, item.total_cents) for item in drafts] == [("2027-m5-0002", 192)]


def test_a_transfer_names_the_holder_of_the_sellers_account(unbilled):
    table = TABLE.replace("Mandatsdatum", "Kontoinhaber").replace("01.10.2026", "")
    join(unbilled, table.replace("private;;", "private;ATU12345675;Rosa und Max"))
    document = next(item for bill in preview(unbilled, PERIOD, TODAY) for item in bill.documents)
    page = page_of(document)
    assert (page["community"], page["payment"]["lines"][1]) == ("Rosa", "Rosa und Max")
    assert "ATU12345675" not in str(page)  # a private seller shows no tax number


def test_a_replacement_takes_only_its_own_sellers_corrections(billed):
    cancel(billed, "2026-m5-0001", unlock(billed.folder / KEY), TODAY)
    import_all(billed, date(2026, 11, 30), 1, Ada=0.5)  # 2 kWh less from each of her sellers
    run_close(billed)
    documents = read_documents(billed)
    old, cancellation, new = (documents[f"2026-m5-000{n}"] for n in (1, 2, 3))
    assert (cancellation.cancels, new.replaces) == (old.number, old.number)
    assert (new.reference, new.total_cents) == (old.reference, 108)  # 6 kWh at 15 ct, and VAT
    for document in (cancellation, new):
        assert broken_rules(write_xml(document)) == []
        assert verify(billed, document.number).code == 0
    drafts = [item for bill in preview(billed, "2026-12", JANUARY) for item in bill.documents]
    assert [(item.number, item.total_cents) for item in drafts] == [("2027-m1-0004", -24)]


def test_a_replacement_leaves_out_corrections_that_would_change_its_payee(billed):
    cancel(billed, "2026-m5-0001", unlock(billed.folder / KEY), TODAY)
    sign_contract(billed, "Ada", 12.5, 5, seller="Sol", today=TODAY, **LAST_DAYS)
    (new,) = [item for bill in preview(billed, PERIOD, TODAY) for item in bill.documents]
    assert (new.through_organiser, new.total_cents) == (True, 144)


def test_an_interrupted_close_is_completed_with_the_same_numbers(unbilled, folders):
    write = Office.write

    def fail_halfway(office, tasks, key):
        if tasks := list(tasks):
            write(office, tasks[:-2], key)
            raise KeyboardInterrupt

    with patch.object(Office, "write", fail_halfway), pytest.raises(KeyboardInterrupt):
        run_close(unbilled)
    office = Office.open(unbilled.folder)
    paths = run_close(office)
    assert [path.stem for path in paths] == list(read_documents(Office.open(folders[1])))
    assert Numbering(office, TODAY, "m1").take_number() == "2026-m1-0004"


def test_an_archived_month_writes_a_lost_file_again_and_can_be_cancelled(billed):
    later = date(2028, 6, 1)
    path = billed.folder / DOCUMENTS / PERIOD / "2026-m1-0002.pdf"
    path.unlink()
    run_close(billed, today=later)
    assert archive_key(PERIOD) in billed.entries
    assert verify(billed, path.stem).code == 0
    cancel(billed, path.stem, unlock(billed.folder / KEY), later)
    run_close(billed, today=later)
    assert read_documents(billed)["2028-m1-0005"].total_cents == 144


def test_a_restore_continues_each_sellers_sequence(unbilled):
    mark_as_backup(unbilled.folder, datetime(2026, 12, 1, tzinfo=UTC))
    with pytest.raises(InputError, match="Each seller has its own numbers"):
        run_close(unbilled)
    with pytest.raises(InputError, match="'2026-x-0001' is not a document number"):
        confirm_restore(unbilled, "2026-m1-0003,2026-x-0001")
    confirm_restore(unbilled, "2026-m1-0003, 2026-0002")
    numbers = [Numbering(unbilled, TODAY, seller).take_number() for seller in ("", "m1", "m5")]
    assert numbers == ["2026-0003", "2026-m1-0004", "2026-m5-0001"]


def test_a_buyer_gets_one_letter_that_names_its_sellers(billed):
    letter = letters_of(billed, PERIOD)[0]
    body = compose_body(billed, letter.name, letter.documents, "")
    assert "Rechnung 2026-m1-0001 (Rosa)" in body
    assert "Rechnung 2026-m5-0001 (Sol)" in body


def test_a_month_without_fees_or_contracts_counts_as_closed(tmp_path):
    office = new_market(tmp_path)
    assert run_close(office) == []
    assert office.issued_periods() == {PERIOD}


def test_a_gift_needs_no_bank_or_tax_details(tmp_path):
    table = TABLE.replace("AT483200000012345864;private", ";standard")
    office = new_market(tmp_path, table)
    sign_contract(office, "Cyd", 50, 0, **LAST_DAYS)
    import_days(office, LAST_DAYS["first_day"], 2)
    (path,) = run_close(office)
    assert broken_rules(write_xml(read_documents(office)[path.stem])) == []
