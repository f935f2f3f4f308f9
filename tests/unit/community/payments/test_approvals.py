"""An office among four validators: ordinary work needs no approval, and large bookings wait."""

import json
import shutil
from datetime import date
from urllib.parse import urlsplit

import pytest
from tests.support.consortium import key_of
from tests.support.sepa_office import ADA_IBAN, book_entries, configure
from tests.support.site_client import connect
from tests.support.trading_community import admit, day, init, run
from tests.support.trading_invoices import (
    TABLE,
    catch_up,
    close_december,
    list_documents,
    report,
    trade,
)
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, press, words_of

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.office.billing.run_watcher import RunWatcher
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.founding import Founding
from gridpact.community.actions.payments.bank import WriteOff
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import entries_of
from gridpact.community.payments.other_items import read_opening_balances
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.policy.office import get_limit_nano
from gridpact.node.signer.keyfile import unlock

VALIDATORS = "--local-validators", 4
PERIOD, DAY = "2026-11", date(2026, 12, 2)
ESTIMATES = "--accept", "market_estimates"
NET_RETAIL = "--accept", "retail_without_vat"


@pytest.fixture(scope="module")
def november(tmp_path_factory):
    """A traded November with VAT and a fee, ready to close."""
    parent = tmp_path_factory.mktemp("november")
    with pytest.MonkeyPatch.context() as patch:
        # One embedded engine stands for the network, so the clock can be stepped after all.
        patch.setattr(Founding, "list_problems", lambda _: iter(()))
        folder = init(parent, "auction", "--start", day(29), "--term", "wait=1d", *VALIDATORS)
    (folder / "node.json").unlink()
    configure(Office.open(folder), language='"en"', vat='"standard"', fee_per_month=3)
    admit(folder, TABLE)
    trade(folder, 30, 12)
    report(folder, 29)
    catch_up(folder, 32, 1)
    return parent


@pytest.fixture
def folder(november, tmp_path):
    return shutil.copytree(november, tmp_path / "copy") / "c"


def read_list(folder):
    return json.loads(run("validator", "approval", "list", folder, "--json"))


def list_states(folder):
    return {item["id"]: item["state"] for item in read_list(folder)["requests"]}


def answer(folder, verb, request, validator=2):
    return run("validator", "approval", verb, folder, request, "--key", key_of(folder, validator))


def read_cents(folder, member):
    return Office.open(folder).value(account_key(member), Account).available_nano // 10**7


def list_stops(*arguments):
    done = call(*arguments)
    assert done.code, done.out
    return done.out + done.err


def pay(folder, document, cents=0, reason=""):
    entry = cents or document.total_cents, document.reference, ADA_IBAN
    book_entries(Office.open(folder), DAY, [entry], reason, DAY)


def test_an_ordinary_month_needs_no_approval_even_under_a_limit_of_zero(folder):
    run("validator", "proposal", "new", folder, "--limit", 0)
    for validator in (2, 3):
        run("validator", "proposal", "approve", folder, 1, "--key", key_of(folder, validator))
    assert get_limit_nano(Office.open(folder).view) == 0
    run("community", "close", folder, PERIOD, *ESTIMATES, *NET_RETAIL)
    (invoice,) = list_documents(folder, "m1")
    assert any(line.is_fee for line in invoice.lines)
    assert all(line.vat.rate_permille == 200 for line in invoice.lines)
    pay(folder, invoice)
    pay(folder, invoice, reason="AM04")
    pay(folder, invoice)
    report(folder, 29, sun=1.0)
    for number in (invoice.number, list_documents(folder, "m2")[-1].number):
        run("community", "cancel", folder, number)
    run("community", "close", folder, PERIOD, *ESTIMATES)
    assert list_documents(folder, "m1")[-1].total_cents < invoice.total_cents
    catch_up(folder, 34, 1)
    close_december(folder)
    assert len(list_documents(folder, "m1")) == 4
    assert [read_list(folder)[key] for key in ("requests", "bookings")] == [[], []]
    assert json.loads(run("ledger", "audit", folder / "ledger", "--json"))["unusual_bookings"] == []


def test_a_close_waits_without_taking_a_number_and_finishes_once_approved(folder):
    run("community", "row", "add", folder, "Ben Kern", "Wallbox", "--amount", 300)
    plan = ClosePeriod(PERIOD).plan(Office.open(folder), DAY)
    assert [item.code for item in plan.findings].count("approval_needed") == 1
    for _ in range(2):
        assert "m3-1" in list_stops("community", "close", folder, PERIOD, *ESTIMATES, *NET_RETAIL)
    assert (issued_documents(Office.open(folder)), list_states(folder)) == ([], {"m3-1": "waiting"})
    assert "request m3-1" in run("community", "status", folder)
    report(folder, 29, sun=1.4)  # The office is not blocked.
    assert "validator-2" in list_stops("validator", "approval", "approve", folder, "m3-1")
    answer(folder, "approve", "m3-1")
    run("community", "close", folder, PERIOD, *ESTIMATES, *NET_RETAIL)
    numbers = [item.document.number for item in issued_documents(Office.open(folder))]
    assert numbers == [f"2026-{serial:04}" for serial in range(1, len(numbers) + 1)]
    (booking,) = read_list(folder)["bookings"]
    assert (booking["member"], booking["approvals"]) == ("m3", ["validator-2"])
    assert list_states(folder) == {}

    (invoice,) = list_documents(folder, "m3")
    plan = WriteOff([invoice.number]).plan(Office.open(folder), DAY)
    assert "approval_needed" in [item.code for item in plan.findings]
    assert "m3-2" in list_stops(
        "community", "bank", "write-off", folder, invoice.number, "--accept", "large_write_off"
    )
    assert entries_of(Office.open(folder)) == {}
    answer(folder, "approve", "m3-2")
    before = read_cents(folder, "m3")
    run("community", "bank", "write-off", folder, invoice.number, "--accept", "large_write_off")
    assert read_cents(folder, "m3") - before == invoice.total_cents
    run("community", "cancel", folder, invoice.number)  # It undoes the write-off too.
    assert list_states(folder) == {}


def test_a_rejected_row_can_be_withdrawn(folder):
    run("community", "row", "add", folder, "Ben Kern", "Wallbox", "--amount", 300)
    list_stops("community", "close", folder, PERIOD, *ESTIMATES, *NET_RETAIL)
    answer(folder, "reject", "m3-1")
    assert "validator-2" in list_stops(
        "community", "close", folder, PERIOD, *ESTIMATES, *NET_RETAIL
    )
    assert list_states(folder) == {"m3-1": "rejected"}
    run("community", "row", "withdraw", folder, 1)
    run("community", "close", folder, PERIOD, *ESTIMATES, *NET_RETAIL)
    assert [read_list(folder)[key] for key in ("requests", "bookings")] == [[], []]


def test_the_server_continues_a_monthly_run_once_it_is_approved(folder):
    run("community", "row", "add", folder, "Ben Kern", "Wallbox", "--amount", 300)
    assert "m3-1" in list_stops("community", "run", folder, PERIOD, *ESTIMATES, *NET_RETAIL)
    answer(folder, "approve", "m3-1")
    RunWatcher(open_site(folder, unlock(folder / KEY)), "").poll()
    assert (len(list_documents(folder, "m3")), list_states(folder)) == (1, {})


def test_a_large_overpayment_is_in_the_books_and_holds_up_no_other_member(folder):
    run("community", "close", folder, PERIOD, *ESTIMATES, *NET_RETAIL)
    (ada,), (ben,) = (list_documents(folder, member) for member in ("m1", "m3"))
    before = {member: read_cents(folder, member) for member in ("m1", "m3")}
    entries = [(100_000, ada.reference, ADA_IBAN), (ben.total_cents, ben.reference, "")]
    book_entries(Office.open(folder), DAY, entries, today=DAY)
    assert read_cents(folder, "m1") == before["m1"]
    assert read_cents(folder, "m3") == before["m3"] + ben.total_cents
    assert list_states(folder) == {"m1-1": "waiting"}
    answer(folder, "approve", "m1-1")
    run("validator", "approval", "book", folder)
    assert (read_cents(folder, "m1"), list_states(folder)) == (before["m1"] + 100_000, {})


def test_shares_and_their_repayment_count_against_the_limit(folder):
    table, before = folder.parent / "shares.csv", read_cents(folder, "m1")
    command = "community", "opening", folder, table, "--date", "2026-11-01", "--shares"
    table.write_text("Ada Moser;900\n")
    run(*command, "earlier")  # It moves no money.
    list_stops(*command, "repaid")
    list_stops(*command, "new")
    assert read_cents(folder, "m1") == before
    table.write_text("Ada Moser;20\n")
    run(*command, "new")
    assert read_cents(folder, "m1") == before - 2000


def test_opening_balances_wait_as_a_whole_and_a_partner_approves_on_its_page(folder):
    table = folder.parent / "balances.csv"
    table.write_text("Ada Moser;900\nBen Kern;10\n")
    command = "community", "opening", folder, table, "--date", "2026-11-01"
    list_stops(*command)
    assert read_opening_balances(folder) == {}
    with clicking(folder) as client:
        assert "debited to Ada Moser" in words_of(client.get("/office"))
        page = client.get("/network/approvals")
        assert ">Approve</b" not in page.text
        press(client, page, "Withdraw")
        client.cookies.pop("session")
        assert "m1" not in words_of(client.get("/network"))
    assert list_states(folder) == {}
    list_stops(*command)

    home = key_of(folder, 2).parent
    link = run("community", "invite", home, "anna@example.org", "--role", "office").split()[-1]
    (home / "node.json").unlink()
    shutil.copytree(folder / "ledger", home / "ledger")
    with connect(open_site(home)) as client:
        client.post(urlsplit(link).path, data={"password": "a long enough password"})
        assert "Approved" in words_of(press(client, client.get("/network"), "Approve"))
    shutil.rmtree(folder / "ledger")
    shutil.copytree(home / "ledger", folder / "ledger")
    before = read_cents(folder, "m1")
    run(*command)
    assert read_cents(folder, "m1") == before - 90_000
    table.write_text("Ada Moser;0\n")
    run(*command)
    assert read_cents(folder, "m1") == before
