"""The pages of the office and of members on a trading ledger."""

import asyncio
import shutil

import pytest
from tests.support.community_folder import KEY, unlock
from tests.support.trading_community import day
from tests.support.trading_invoices import list_documents, report, start, trade, write_day
from tests.unit.apps.web.office_client import clicking, press, send_files, words_of

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials import passwords
from gridpact.apps.web.credentials.accounts import FILE, Accounts, Role
from gridpact.apps.web.network.audit import PATH as AUDIT
from gridpact.apps.web.office.readings.watcher import InboxWatcher
from gridpact.community.office import Office

PAGES = ("", "/closing", "/gains", "/members", "/payments", "/settings", "/readings")


@pytest.fixture(scope="module")
def traded(tmp_path_factory):
    folder = start(tmp_path_factory.mktemp("traded"))
    trade(folder, 30)
    report(folder, 29)
    trade(folder, 31)
    return folder


@pytest.fixture
def own(traded, tmp_path):
    return shutil.copytree(traded, tmp_path / "c")


def test_the_office_imports_waits_previews_and_closes(own):
    with clicking(own) as client:
        text = words_of(client.get("/office/closing"))
        assert "November 2026 cannot be billed yet. Not final: 30 November 2026." in text
        upload = send_files(client, "/office/readings", write_day(own.parent, 30))
        press(client, upload, "Import readings")
    trade(own, 32, 1)
    with clicking(own) as client:
        preview = client.get("/office/closing/2026-11/preview")
        assert client.get("/office/closing/2026-11/preview/0").content.startswith(b"%PDF")
        assert "4 documents issued." in press(client, preview, "Issue 4 documents").text
        (invoice,) = list_documents(own, "m1")
        assert f"€{invoice.total_cents / 100:.2f}" in words_of(preview)
        assert invoice.issued == day(32)
        for path in (*PAGES, "/closing/2026-11", f"/documents/{invoice.number}/cancel"):
            response = client.get(f"/office{path}")
            assert (path, response.status_code) == (path, 200)
            assert "This is a rehearsal. Its clock shows" in words_of(response)
        assert [client.get(path).status_code for path in ("/", AUDIT)] == [200, 200]
        settings = client.get("/office/settings/prices")
        assert 'name="retail"' not in settings.text
        press(client, settings, "Save", fee_per_month="2", since="2026-12-01")
    assert Office.open(own).settings.prices.fee_per_month[day(31)] == 2


def test_a_member_sees_a_day_that_the_server_has_billed(own):
    watcher = InboxWatcher(open_site(own, unlock(own / KEY)).folder.community)
    asyncio.run(watcher.bill_final_days())
    with clicking(own) as client:
        accounts = Accounts(own / FILE)
        ada = passwords.find_invited(accounts, accounts.invite("ada", Role.MEMBER, "m1", 0), 0)
        client.cookies["session"] = accounts.begin_session(ada, 2**32)
        accounts.close()
        text = words_of(client.get("/me"))
        assert "29 November 2026" in text
        assert "Neighbours 8.0 kWh" in text
        assert "33" in text
        rows = client.get("/me/energy/2026-11.csv").text.splitlines()
        assert (len(rows), rows[13]) == (25, "2026-11-29 12:00,1.000,1.000,0.000,0.000,")
        assert client.get("/me/device").status_code == 200
