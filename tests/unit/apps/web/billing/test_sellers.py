"""The billing pages of an organiser's market, and its buyers' invoice pages."""

from tests.support.community_folder import join
from tests.support.seller_invoices import TABLE, make_market
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.office_client import clicking, press, words_of


def test_the_office_bills_each_pair_and_a_buyer_pays_its_seller(tmp_path):
    market = make_market(tmp_path)
    with clicking(market.folder) as office:
        page = office.get("/office/closing/2026-11/preview")
        assert "Sellers receive €3.76 4 invoices" in words_of(page)
        assert "From Rosa · paid directly" in words_of(page)
        assert "From Sol · paid through the organiser" in words_of(page)
        assert office.get("/office/closing/2026-11/preview/0").content.startswith(b"%PDF")
        assert "4 documents issued." in press(office, page, "Issue 4 documents").text
        page = office.get("/office/documents/2026-m1-0002/cancel")
        assert "Member Ben Seller Rosa" in words_of(page)
        assert "Cancels 2026-m1-0002" in words_of(press(office, page, "Confirm the cancellation"))
        press(office, office.get("/office/closing/2026-11/preview"), "Issue 1 document")
        assert "Replaces 2026-m1-0002" in words_of(office.get("/office/closing/2026-11"))
    market.read()
    join(market, TABLE.replace("AT483200000012345864", "AT022050302101023600"))
    with browse(market.folder, "m2") as buyer:
        assert "Invoice 2026-m5-0001 · From Sol" in words_of(buyer.get("/me/invoices"))
        text = words_of(buyer.get("/me/invoices/2026-m1-0001"))
        assert "Payee Rosa IBAN AT02 2050 3021 0102 3600" in text  # her new account
        assert "The amounts for energy match the records." in text
        switch_member(buyer, "m3")
        assert buyer.get("/documents/2026-m1-0001.pdf").status_code == 404
