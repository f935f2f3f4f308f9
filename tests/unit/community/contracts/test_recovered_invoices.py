"""An organiser whose database is outdated gets its sellers' invoices back from the ledger."""

import shutil
from dataclasses import replace
from datetime import date

from tests.support.seller_invoices import PERIOD, make_market

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.billing.issuance.recovery import Recovery
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.versions import DATABASE, REVISION
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import dues
from gridpact.ledger.kernel import Account, account_key
from gridpact.node.signer.keyfile import unlock

TODAY = date(2026, 12, 2)


def read_money(folder):
    office = Office.open(folder)
    return (
        {item.number: replace(item, check_code="") for _, _, item in issued_documents(office)},
        {due.item.reference: due.cents for due in dues(office)},
        [office.value(account_key(f"m{number}"), Account) for number in range(1, 6)],
    )


def test_the_invoices_of_each_seller_are_recovered_and_owed_once(tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
    office = make_market(tmp_path)
    folder, key = office.folder, unlock(office.folder / KEY)
    older = {name: (folder / name).read_bytes() for name in (DATABASE, REVISION)}
    close(office, PERIOD, key, TODAY)
    cancel(office, "2026-m1-0002", key, TODAY)
    close(office, PERIOD, key, TODAY)
    expected = read_money(folder)
    for name, content in older.items():
        (folder / name).write_bytes(content)
    shutil.rmtree(folder / "documents")
    Recovery(Office.open(folder, may_lack_members=True), [], [], TODAY, TODAY).run(key)
    assert read_money(folder) == expected
