"""Booking payments in a market, whose slots post to daily bills and reserve money for orders."""

from tests.support.trading_community import admit, run
from tests.support.trading_invoices import TABLE, list_documents, report, start, trade

from gridpact.community.office import Office
from gridpact.core.model import Bill
from gridpact.ledger.kernel import Account, account_key


def test_a_paid_invoice_leaves_only_later_trades_on_the_account(tmp_path):
    folder = start(tmp_path)
    admit(folder, TABLE.replace("01.12.2026", "31.12.2026"))
    trade(folder, 30, 12)
    report(folder, 29)
    trade(folder, 33, 1)
    accept = "--accept", "market_estimates", "--accept", "retail_without_vat"
    run("community", "close", folder, "2026-11", *accept)
    (invoice,) = list_documents(folder, "m1")
    amount = f"{invoice.total_cents / 100:.2f}".replace(".", ",")
    path = tmp_path / "bank.csv"
    path.write_text(f"Buchungsdatum;Text;Betrag\n03.12.2026;{invoice.reference};+{amount}\n")
    run("community", "bank", "import", folder, path)
    office = Office.open(folder)
    account = office.value(account_key("m1"), Account)
    december = office.value("bill/m1/2026-12-01", Bill)
    assert account.escrow_nano > 0 > december.total_nano
    assert account.available_nano + account.escrow_nano == december.total_nano
