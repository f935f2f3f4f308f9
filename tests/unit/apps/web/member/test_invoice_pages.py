"""The payment state of a member's documents, how to pay them, and their check."""

import re
import shutil
from dataclasses import replace
from datetime import UTC, date, datetime

import lxml.html
import msgspec
import pytest
from tests.support import sepa_office
from tests.support.community_folder import ADA, BOOKED, KEY, SUN, TODAY, join, statement, unlock
from tests.support.folder_templates import copy_office
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.office_client import words_of
from tests.unit.community.invoicing import test_switzerland as swiss

from gridpact.apps.web.member import invoices
from gridpact.apps.web.member.payment_state import describe_payment, sum_open_amounts
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.payments.bookings import book
from gridpact.community.billing.issue_log import read_bills
from gridpact.community.office import Office
from gridpact.community.payments.batches import prepare
from gridpact.community.payments.write_offs import write_off
from gridpact.community.views.proofs.verification import verify_document
from gridpact.community.views.snapshot import CommunitySource
from gridpact.ledger.kernel.proofs import ProofError

IBAN = "AT483200000012345864"


@pytest.fixture
def office(folder, tmp_path) -> Office:
    """A copy that a test may change."""
    return Office.open(shutil.copytree(folder, tmp_path / "c"))


def describe(office: Office, serial: int, member: str = "m1") -> str:
    snapshot = CommunitySource(office.folder).read()
    documents = (document for _, bill in snapshot.list_bills(member) for document in bill.documents)
    document = next(item for item in documents if item.number == f"2026-{serial:04}")
    state = describe_payment(snapshot, member, document)
    return ": ".join(map(str, [state.label, *state.details])).replace("\N{NO-BREAK SPACE}", " ")


def pay(office: Office, number: str, amount: str) -> None:
    path = statement(office.folder.parent, (number, amount))
    book(office, [path], unlock(office.folder / KEY), BOOKED, [number])


def list_copied(page) -> list[str]:
    """Return the texts of the copy buttons, which only a script reveals."""
    return lxml.html.fromstring(page.text).xpath("//button[@hidden]/@data-copy")


def reference_of(office: Office) -> str:
    return read_bills(office, "2026-11")[0].documents[0].reference


def reissue(office: Office, number: str, price: str) -> None:
    """Issue a document again with another price for the member's energy."""
    cents = {"2026-0001": (price, ""), "2026-0002": ("", price)}[number]
    columns = "Name;Zählpunkt;Richtung;IBAN;Preis ct/kWh"
    ada, sun = f"Ada Moser;{ADA};Verbrauch;{IBAN}", f"Sun GmbH;{SUN};Erzeugung;{IBAN}"
    join(office, f"{columns}\n{ada};{cents[0]}\n{sun};{cents[1]}\n")
    cancel(office, number, unlock(office.folder / KEY), TODAY)
    close(office, "2026-11", unlock(office.folder / KEY), TODAY)


def test_a_rehearsal_asks_for_no_transfer(office):
    with browse(office.folder) as client:
        for is_rehearsal in (False, True):
            client.app.state.site = replace(client.app.state.site, is_rehearsal=is_rehearsal)
            page = lxml.html.fromstring(client.get("/me").text)
            notices = " ".join(notice.text_content() for notice in page.find_class("notice"))
            assert ("€28.80" in notices) != is_rehearsal


def test_an_invoice_asks_for_the_open_amount_until_it_is_paid(office):
    assert describe(office, 1) == "Open: €28.80 due on 17 December 2026"
    pay(office, "2026-0001", "20,00")
    with browse(office.folder) as client:
        text = words_of(client.get("/me/invoices"))
        assert "You owe €8.80 You get €0.00" in text
        assert "Payments are booked up to 10 December 2026." in text
        page = client.get("/me/invoices/2026-0001")
        assert "You pay Open €8.80 €8.80 due on 17 December 2026" in words_of(page)
        assert "You have already paid €20.00." in words_of(page)
        assert "How to pay Payee Sonnfeld IBAN AT61 1904" in words_of(page)
        assert list_copied(page) == ["AT611904300234573201", reference_of(office)]
        assert "data:image/svg+xml" in page.text
        pay(office, "2026-0001", "8,80")
        text = words_of(client.get("/me/invoices/2026-0001"))
    assert "Total Paid €28.80 Paid on 10 December 2026: €28.80" in text
    assert "How to pay" not in text


def test_an_invoice_whose_issue_is_unfinished_has_no_transfer_details(office):
    (office.folder / "documents/2026-11/2026-0001.pdf").unlink()
    with browse(office.folder) as client:
        page = client.get("/me/invoices/2026-0001")
    assert (page.status_code, list_copied(page)) == (200, [])


def test_an_invoice_is_overdue_only_once_later_payments_are_known(office):
    path = statement(office.folder.parent, ("2026-0001", "28,00"))
    path.write_text(path.read_text("utf-8").replace("10.12.", "18.12."), "utf-8")
    book(office, [path], unlock(office.folder / KEY), date(2026, 12, 18), ["2026-0001"])
    assert describe(office, 1) == "Overdue: €0.80 overdue since 17 December 2026"
    write_off(office, ["2026-0001"], unlock(office.folder / KEY), date(2027, 1, 5))
    assert describe(office, 1) == "Settled: €0.80 was written off"


def test_a_cancelled_invoice_asks_for_nothing(office):
    cancel(office, "2026-0001", unlock(office.folder / KEY), TODAY)
    assert (describe(office, 1), describe(office, 3)) == ("Cancelled", "Nothing to pay")
    with browse(office.folder) as client:
        assert "November 2026 Cancellation" in words_of(client.get("/me"))
        page = client.get("/me/invoices/2026-0001")
    assert "Total Cancelled" in words_of(page)
    assert list_copied(page) == []
    assert 'href="/me/invoices/2026-0003"' in page.text


def test_a_payment_for_a_cancelled_invoice_waits_for_the_replacement(office):
    pay(office, "2026-0001", "28,80")
    cancel(office, "2026-0001", unlock(office.folder / KEY), TODAY)
    assert (
        describe(office, 3) == "Open: €28.80 will be set off against the new invoice or credit note"
    )


def test_a_smaller_replacement_refunds_the_difference(office):
    pay(office, "2026-0001", "28,80")
    reissue(office, "2026-0001", "10")
    assert describe(office, 4) == "Payout pending: You get €4.80 back"
    with browse(office.folder) as client:
        text = words_of(client.get("/me"))
        assert "Partly checked" in client.get("/me/invoices/2026-0004").text
    assert "November 2026 Invoice You get €4.80 back €24.00 Payout pending" in text
    assert "Cancellation" not in text
    prepare(office, datetime(2026, 12, 18, tzinfo=UTC))
    assert describe(office, 4).startswith("Payout pending: You get €4.80 on ")


def test_a_replacement_asks_only_for_the_rest(office):
    pay(office, "2026-0001", "12,00")
    reissue(office, "2026-0001", "10")
    assert describe(office, 4) == "Open: €12.00 due on 17 December 2026"


def test_a_smaller_replacement_of_a_paid_credit_note_asks_for_the_difference(office):
    pay(office, "2026-0002", "-24,00")
    assert describe(office, 2, "m2") == "Paid out: Paid to you on 10 December 2026: €24.00"
    reissue(office, "2026-0002", "5")
    assert describe(office, 4, "m2") == "Open: €12.00 due on 17 December 2026"


def test_a_credit_note_says_when_the_money_comes_and_asks_for_a_missing_iban(office):
    expected = "Payout pending: You get €24.00 by 17 December 2026"
    assert describe(office, 2, "m2").endswith("You get €24.00, but the office lacks your IBAN")
    with browse(office.folder, "m2") as client:
        assert 'href="/me/details"' in client.get("/me/invoices/2026-0002").text
    table = "Name;Zählpunkt;Richtung;IBAN"
    join(office, f"{table}\nAda Moser;{ADA};Verbrauch;\nSun GmbH;{SUN};Erzeugung;{IBAN}\n")
    assert describe(office, 2, "m2") == expected


def test_a_debit_needs_no_transfer_until_the_mandate_ends(tmp_path):
    office = copy_office(sepa_office.build_office, tmp_path)
    sepa_office.close_month(office, 6)
    path = "/me/invoices/2026-0001"
    with browse(office.folder) as client:
        page = client.get(path)
        assert "by direct debit You do not have to transfer anything." in words_of(page)
        assert list_copied(page) == []
        for name in ("/me", "/me/invoices"):
            text = words_of(client.get(name))
            assert "We collect €0.96 by direct debit" in text
            assert "Please transfer" not in text
        debit = sepa_office.Run(office, 7, 10).entries()[:1]
        assert "Direct debit of €0.96 on 17 July 2026" in words_of(client.get(path))
        sepa_office.book_entries(office, "2026-07-17", debit)
        sepa_office.book_entries(office, "2026-07-20", debit, "AM04")
        assert "Returned €0.96 The direct debit was returned on 20 July 2026" in words_of(
            client.get(path)
        )
        assert "do not transfer €0.96" in words_of(client.get("/me"))
        sepa_office.edit_members(office, ("M-1;10.01.2026", ";"))
        page = client.get(path)
        assert "You pay Returned €0.96" in words_of(page)
        assert len(list_copied(page)) == 2
        assert "transfer €0.96 in total. A payment is overdue" in words_of(client.get("/me"))


@pytest.mark.parametrize(
    ("cents", "owed_cents", "credit_cents", "label"),
    [(40, 56, 0, "Direct debit"), (96, 0, 0, "Paid"), (100, 0, 4, "Payout pending")],
)
def test_a_pending_debit_is_not_owed_after_a_transfer(
    tmp_path, cents, owed_cents, credit_cents, label
):
    office = copy_office(sepa_office.build_office, tmp_path)
    sepa_office.close_month(office, 6)
    sepa_office.Run(office, 7, 10)
    transfer = cents, "2026-0001", sepa_office.ADA_IBAN
    sepa_office.book_entries(office, "2026-07-13", [transfer], family="RCDT")
    snapshot = CommunitySource(office.folder).read()
    summary, sums = snapshot.money.summarize("m1"), sum_open_amounts(snapshot, "m1")
    assert (summary.owed_cents, summary.credit_cents) == (owed_cents, credit_cents)
    assert (sums.transfer_cents, sums.debit_cents) == (0, owed_cents)
    assert sums.excess_cents == 96 - owed_cents
    assert describe(office, 1).startswith(label)


def test_a_payment_that_waits_for_the_office_is_not_asked_for_again(office):
    path = statement(office.folder.parent, (reference_of(office), "41,23"))
    book(office, [path], unlock(office.folder / KEY), BOOKED)
    assert describe(office, 1).startswith("Being checked")
    with browse(office.folder) as client:
        for name in ("/me", "/me/invoices", "/me/statements", "/me/invoices/2026-0001"):
            text = words_of(page := client.get(name))
            assert "do not pay again" in text
            assert not re.search("41.23|booked up to|Please transfer|How to pay", text)
        # Somebody who has not paid still finds the bank details.
        assert len(lxml.html.fromstring(page.text).xpath("//details//*[@data-copy]")) == 2
        switch_member(client, "m2")
        assert "do not pay again" not in client.get("/me").text


def test_prices_say_what_they_leave_out(ada):
    text = words_of(ada.get("/me"))
    assert "17.0 ct/kWh with all charges" in text
    for page in (text, words_of(ada.get("/me/invoices"))):
        assert "with all charges. Of that, 5 ct/kWh for the grid are deducted" in page


def test_the_page_names_the_saving_of_the_pdf_once_its_own_differs(office):
    def read_notes():
        page = lxml.html.fromstring(client.get("/me/invoices/2026-0001").text)
        return page.xpath("//*[@id='stated']/text()")

    with browse(office.folder) as client:
        assert not read_notes()
        client.post("/me/supplier", data={"retail": "40"})
        (note,) = read_notes()
        assert "€36.00" in note  # 240 kWh at 32 instead of 17 cents
        assert "3 December 2026" in " ".join(note.split())
        client.post("/me/supplier", data={"retail": "32"})
        assert not read_notes()


def test_a_swiss_invoice_offers_the_qr_iban_with_its_reference(tmp_path):
    office = swiss.found(tmp_path, qr_iban=f'"{swiss.QR_IBAN}"')
    swiss.close_november(office)
    with browse(office.folder) as client:
        page = client.get("/me/invoices/2026-0001")
    assert list_copied(page) == [swiss.QR_IBAN, swiss.QR_REFERENCES[0]]
    assert "Dorfplatz 1, 6280 Hochdorf IBAN CH44" in words_of(page)
    assert "Rp./kWh from your own supplier" in words_of(page)


def test_the_page_has_the_readers_language_and_numbers(ada):
    text = words_of(ada.get("/me/invoices/2026-0001"))
    assert "Energy from the community 240 kWh × 12.00 ct/kWh" in text  # noqa: RUF001
    assert "Compared with 32.00 ct/kWh from your own supplier" in text
    assert not re.search(r"\d,\d|Umsatzsteuer", text)


def test_documents_are_for_their_member_only(office):
    with browse(office.folder) as client:
        assert client.get("/documents/2026-0001.pdf").content.startswith(b"%PDF")
        assert 'href="/me/invoices" data-say="back"' in client.get("/check").text
        for name in ("2026-0002", "2026-0003", "..%2Fissued.json"):
            assert client.get(f"/documents/{name}.pdf").status_code == 404
            assert client.get(f"/me/invoices/{name}").status_code == 404
        switch_member(client, "m2")
        assert client.get("/documents/2026-0002.pdf").status_code == 200


def test_the_check_rejects_another_amount_code_or_proof(folder):
    office = Office.open(folder)
    bill, other = read_bills(office, "2026-11")
    (document,) = bill.documents
    dearer = replace(document.lines[0], net_cents=document.lines[0].net_cents + 2)
    forgeries = {
        "the energy on": (bill, replace(document, lines=(dearer,))),
        "check code": (bill, replace(document, check_code="0" * 32)),
        "member's bill": (msgspec.structs.replace(bill, proof=other.proof), document),
    }
    with office.ledger() as store:
        assert verify_document(store, bill, document).is_complete
        for reason, forgery in forgeries.items():
            with pytest.raises(ProofError, match=reason):
                verify_document(store, *forgery)


def test_a_failed_check_is_shown(ada, monkeypatch):
    assert "Checked" in ada.get("/me/invoices/2026-0001").text
    monkeypatch.setattr(invoices, "repair_bics", lambda old: replace(old, check_code="0" * 32))
    assert "does not match the records" in ada.get("/me/invoices/2026-0001").text
