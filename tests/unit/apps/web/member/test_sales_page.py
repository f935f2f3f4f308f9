"""A seller's page, the buyer's view of a direct invoice, and the office's pages on sales."""

from datetime import date

from tests.support.contract_market import act, person
from tests.support.sales_market import ADA_TO_SOL, BEN_TO_ROSA, BEN_TO_SOL, GIFT, market
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.office_client import words_of

from gridpact.apps.web.credentials.accounts import Role
from gridpact.community.actions.contracts import steps as actions
from gridpact.community.database.sales import make_sales_reference
from gridpact.community.office import KEY
from gridpact.community.payments.cash import record_cash_payment
from gridpact.community.views.summary.service import MoneyView
from gridpact.node.signer.keyfile import unlock

__all__ = ["market"]
TODAY = date(2026, 12, 20)


def test_the_seller_marks_a_direct_invoice_and_the_buyer_sees_it(market):
    path, fields = f"/me/sales/{BEN_TO_ROSA}", {"cents": "144", "period": "2026-11"}

    def read_as_buyer(page):
        switch_member(client, "m3")
        text = words_of(client.get(page))
        switch_member(client, "m1")
        return text

    with browse(market.folder, "m3", today=TODAY) as client:
        assert client.post(f"{path}/paid", data=fields).status_code == 422
        assert "You owe €3.36" in read_as_buyer("/me/invoices")
        text = read_as_buyer(f"/me/invoices/{BEN_TO_ROSA}")
        assert "Payee Rosa IBAN AT48 3200 0000 1234 5864" in text
        assert client.post(f"{path}/paid", data={"cents": "x"}).status_code == 422
        text = words_of(client.post(f"{path}/paid", data=fields))
        assert "You marked €1.44 as paid on 20 December 2026" in text
        assert client.post(f"{path}/paid", data=fields).status_code == 422
        text = read_as_buyer("/me/invoices")
        assert "Confirmed by Rosa on 20 December 2026" in text
        assert "You owe €1.92" in text
        assert "The buyer pays you €1.44" in words_of(client.post(f"{path}/unpaid", data=fields))


def test_a_buyer_cannot_backdate_a_gift_over_another_sellers_sales(market):
    ben = person(market, "Ben")
    terms = {"share_ppm": 500_000, "price_micro_per_kwh": 0, "first_day": date(2026, 11, 29)}
    gift = act(actions.offer, market, "Sol", today=TODAY, buyer=ben, **terms)
    with browse(market.folder, ben.id, today=TODAY) as client:

        def accept(day):
            fields = {"agreed": "on", "first_day": day}
            return client.post(f"/me/contracts/{gift.id}/accept", data=fields)

        response = accept("2026-11-30")
        assert response.status_code == 422
        assert "You also had contract m1.1 on these days" in words_of(response)
        assert accept("2026-12-01").status_code == 200


def test_a_seller_downloads_only_its_own_documents(market):
    with browse(market.folder, "m1", today=TODAY) as client:
        text = words_of(client.get("/me/sales"))
        assert f"Cyd {GIFT} · November 2026 · 8.0 kWh" in text
        assert BEN_TO_SOL not in text + client.get("/me/sales/statements/2026.csv").text
        for path in (f"invoices/{BEN_TO_ROSA}.pdf", "statements/2026-11.pdf"):
            assert client.get(f"/me/sales/{path}").content.startswith(b"%PDF")
        for path in (f"/invoices/{BEN_TO_SOL}.pdf", "/statements/2026-13.pdf", "?period=20"):
            assert client.get(f"/me/sales{path}").status_code == 404
        assert client.get("/office/reports/sales/m5/2026.csv").status_code == 403
        switch_member(client, "m3")
        assert "No sales yet" in words_of(client.get("/me/sales"))
        assert client.get(f"/me/sales/invoices/{BEN_TO_ROSA}.pdf").status_code == 404


def test_the_office_sees_the_money_that_it_holds(market):
    key, reference = unlock(market.folder / KEY), make_sales_reference("m5")
    record_cash_payment(market, ADA_TO_SOL, 288, TODAY, "", key)
    payout = record_cash_payment(market, reference, 88, TODAY, "", key)
    with browse(market.folder, "m5", today=TODAY) as client:
        assert "€2.88 collected, €0.88 paid out to you" in words_of(client.get("/me/sales"))
        site = client.app.state.site
        account = site.accounts.guest("office", Role.OPERATOR, "")
        client.cookies["session"] = site.accounts.begin_session(account, site.now_s())
        for path in ("", "/files", "/entries", f"/entries/{payout.label}", f"/items/{reference}"):
            text = words_of(client.get(f"/office/payments{path}"))
            assert "Sales proceeds" in text
            assert BEN_TO_ROSA not in text
        text = words_of(client.get("/office/reports/sales?period=2026-11"))
        assert "Sol Feldweg 5 32.0 €4.80 €2.88 €0.88 €2.00" in text
        assert ADA_TO_SOL in client.get("/office/reports/sales/m5/2026.csv").text
        assert "Collected for your sales" in words_of(client.get("/office/members/m5"))
        for path in ("", "/reports", "/reports/invoices", "/reports/accounts", "/gains"):
            assert client.get(f"/office{path}").status_code == 200


def test_a_sellers_gain_compares_its_invoices_with_the_feed_in_price(market):
    price_micro = market.settings.get_comparison(TODAY).get_price(delivered=True)
    summary = MoneyView(market).summarize("m1")
    assert (summary.saved_cents, summary.credit_cents) == (144 - 24 * price_micro // 10_000, 144)
