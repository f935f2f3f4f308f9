"""The money summary: its figures, their equality in every front end, and members' own prices."""

import json
import re
from contextlib import closing
from datetime import date
from functools import partial
from io import BytesIO
from pathlib import Path

import pytest
from pypdf import PdfReader
from tests.support import trading_invoices
from tests.support.community_folder import ADA, BEN, day_file, join, new_office, take
from tests.support.questions import AnsweringCommunity
from tests.support.sales_market import market
from tests.support.tariff_settings import edit_settings
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.office_client import clicking, words_of
from tests.unit.community.actions.corrections.test_past_periods import (
    DAYS,
    DECEMBER,
    NOVEMBER,
    Books,
    billed,
    books,
    february,
    write_table,
)

from gridpact import Community
from gridpact.apps.web.data.period_saving import sum_office_cost, sum_office_saving
from gridpact.community.actions.billing.documents import CancelDocument
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.members.edits import EraseMember
from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.actions.payments.bank import RecordCashPayment, WriteOff
from gridpact.community.actions.payments.opening_balances import SetOpeningBalances
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.supplier_prices import SupplierPrices, read_supplier_prices
from gridpact.community.invoicing.pdf import page_of
from gridpact.community.office import LEDGER, Office
from gridpact.community.views.energy_history.service import History
from gridpact.community.views.members.export import export_member
from gridpact.community.views.snapshot import CommunitySource
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Translator
from gridpact.operations.view import read_ledger

__all__ = ["billed", "books", "february", "market"]
MONTH, PAID = (date(2026, 11, 1), date(2026, 11, 30)), date(2027, 2, 3)
# Ada and Sun exchange 16 kWh. The supplier's 32 cents less 5 for the grid give 432, feed-in 128.
ADA_SAVES, SUN_SAVES = 432 - 192, 160 - 128


def summarize(folder, member="m1", *span):
    return Community(folder).summarize_money(member, *span)


def list_savings(folder):
    return [summarize(folder, member).saved_cents for member in ("m1", "m2")]


def estimate(folder: Path, members=("m1", "m2")):
    """Return the members' savings of November before fees, as the sum of their days."""
    source, ledger = CommunitySource(folder), folder / LEDGER
    with closing(History(ledger, partial(read_ledger, ledger), source, is_demo=False)) as history:
        money = source.read().money
        return [money.estimate_saving(m, history.list_days(m, *MONTH)).cents for m in members]


def test_a_year_counts_a_tenants_days_once_if_a_later_invoice_bills_them(books):
    rows = f"Ada;{ADA};Verbrauch;29.11.2026;29.11.2026\nBen;{ADA};Verbrauch;30.11.2026;30.11.2026"
    join(books.office, write_table(rows))
    total_cents = books.close(DECEMBER)["Ben", "invoice"]
    year = date(2026, 1, 1), date(2026, 12, 31)
    source, ledger = CommunitySource(books.folder), books.folder / LEDGER
    with closing(History(ledger, partial(read_ledger, ledger), source, is_demo=False)) as history:
        days, snapshot = history.list_days("m3", *year), source.read()
        assert days
        assert sum_office_cost(snapshot, "m3", *year, days).cents == total_cents
        saving = sum_office_saving(snapshot, "m3", *year, days)
    assert saving.cents == summarize(books.folder, "m3").saved_cents


def test_a_leavers_refund_is_no_loss(books):
    join(books.office, write_table(f"Ada;{ADA};Verbrauch;29.11.2026;29.11.2026"))
    assert books.close(DECEMBER)["Ada", "invoice"] == -96
    december = date(2026, 12, 1), date(2026, 12, 31)
    saving = summarize(books.folder, "m1", *december).saving
    assert (saving.cents, saving.corrections_cents) == (-ADA_SAVES // 2, -ADA_SAVES // 2)
    assert not saving.is_loss
    # November's fee of 5.00 is more than Ada has saved, which is a real loss.
    assert summarize(books.folder, "m1", *MONTH).saving.is_loss
    assert summarize(books.folder, "m1").saving.is_loss
    refund = next(item for item in books.new if item.member.name == "Ada")
    assert "lost" not in str(page_of(refund))
    with clicking(books.folder) as client:
        page = client.get("/office/gains")
        assert page.text.count("data-taken-back") == 2  # Sun has sold less.
        assert "/office/settings/prices" not in page.text
        assert "Ada" not in client.get("/office/gains?filter=loss").text
        switch_member(client, "m1")
        assert not re.search("[Ll]os[st] ", words_of(client.get(f"/me/invoices/{refund.number}")))


@pytest.mark.parametrize(("fee", "is_loss"), [(1, False), (5, True)])
def test_a_period_with_corrections_is_judged_by_its_own_days(tmp_path, fee, is_loss):
    table = write_table().replace("30.11.2026", "01.12.2026")
    office = edit_settings(new_office(tmp_path, table), fee_per_month=fee)
    take(office, *(day_file(tmp_path, day) for day in (*DAYS, date(2026, 12, 1))))
    books = Books(office.folder)
    books.close(NOVEMBER)
    take(books.office, *(day_file(tmp_path, day, sun=0.5) for day in DAYS))
    books.close(DECEMBER)
    saving = summarize(books.folder, "m1", date(2026, 12, 1), date(2026, 12, 31)).saving
    assert saving.cents - saving.corrections_cents == ADA_SAVES // 2 - 100 * fee
    assert saving.cents < 0
    assert saving.is_loss == is_loss


@pytest.mark.parametrize("mode", ["sharing", "trading", "contracts"])
def test_every_front_end_shows_the_same_summary(mode, request, tmp_path):
    if mode == "trading":
        # Prices that bind would hold only for coming days.
        folder = trading_invoices.invoice_november(tmp_path, "--term", "supplier_prices=common")
    else:
        folder = request.getfixturevalue("books" if mode == "sharing" else "market").folder
    member = "m3" if mode == "contracts" else "m1"
    own = [row.document for row in issued_documents(Office.open(folder)) if row.member == member]
    invoice = next(item for item in own if item.kind == "invoice" and not item.is_direct)
    community = Community(folder)
    community.apply(RecordCashPayment(invoice.reference, 7, invoice.issued))
    community.apply(SetSupplierPrices(member, 415_000))
    summary = summarize(folder, member)
    assert summary.paid_cents == 7
    assert summary.owed_cents - summary.credit_cents == sum(d.sign * d.total_cents for d in own) - 7
    assert summary.saving.retail_micro_per_kwh == {415_000}
    assert estimate(folder, [member]) == [pytest.approx(summary.saving.energy_cents, abs=1)]
    printed = json.loads(call("community", "money", folder, member, "--json").out)
    names = ("owed_cents", "credit_cents", "paid_cents", "saved_cents")
    assert [printed[name] for name in names] == [getattr(summary, name) for name in names]

    def format_amounts(language):
        translator = Translator(language, "AT")
        amounts = summary.owed_cents, summary.paid_cents, summary.saved_cents
        return [" ".join(translator.format_cents(cents).split()) for cents in amounts]

    owed, paid, saved = format_amounts("en")
    label = "lost" if summary.saved_cents < 0 else "saved"
    unsigned = Translator("en").format_cents(abs(summary.saved_cents))
    figure = f"You {label} {unsigned} after"
    with browse(folder, member) as client:
        assert figure in words_of(client.get("/me?period=month&day=2026-11-30"))
        # A rehearsal's overview asks for no payment.
        assert (owed in words_of(client.get("/me"))) != Office.open(folder).is_rehearsal
        text = words_of(client.get("/me/invoices"))
        assert all(part in text for part in (owed, paid, figure, "41.5 ct/kWh"))
    with clicking(folder) as office:
        total = sum(summarize(folder, item.id).saved_cents for item in community.list_members())
        overview = words_of(office.get("/office?month=2026-11"))
        assert (
            f"{'lost' if total < 0 else 'saved'} {Translator('en').format_cents(abs(total))}"
            in overview
        )
        assert saved in words_of(office.get("/office/gains"))
        page = words_of(office.get(f"/office/members/{member}?year=2026"))
        assert f"{label.title()} in 2026 {unsigned} after" in page
        pdf = office.get(f"/office/reports/2026/accounts/{member}.pdf").content
    text = " ".join(PdfReader(BytesIO(pdf)).pages[0].extract_text().split())
    owed, _, saved = format_amounts(Office.open(folder).settings.language)
    assert owed in text
    assert saved in text


def test_fees_and_manual_rows_count_but_balances_and_write_offs_do_not(books):
    assert list_savings(books.folder) == [ADA_SAVES - 500, SUN_SAVES - 500]
    AnsweringCommunity(books.folder).apply(
        SetOpeningBalances("Ada;10", PAID), accept=["opening_after_invoice"]
    )
    books.apply(RecordCashPayment("2027-0001", 600, PAID))
    books.apply(WriteOff(["2027-0001"]))
    summary = summarize(books.folder)
    assert (summary.owed_cents, summary.paid_cents, summary.saved_cents) == (1000, 600, -260)
    books.apply(AddManualRow("m1", -150, "Refund"))
    books.close(DECEMBER)
    november = summarize(books.folder, "m1", *MONTH)
    assert (november.paid_cents, november.saved_cents) == (0, -260)
    assert (summarize(books.folder).owed_cents, list_savings(books.folder)[0]) == (850, -110)
    assert not summarize(books.folder, "m1", *DAYS).saving.periods


def test_a_cancelled_invoice_and_corrected_readings_change_the_saving(books):
    books.apply(CancelDocument("2027-0001"))
    assert not summarize(books.folder).saving.periods
    books.close(NOVEMBER)
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))
    books.close(DECEMBER)
    assert list_savings(books.folder) == [12 * 15 - 500, 12 * 2 - 500]


def test_invoiced_days_keep_their_vat_and_prices_until_they_are_corrected(books):
    edit_settings(books.office, vat='"standard"', retail="{2026-01-01 = 32, 2026-12-01 = 40}")
    join(books.office, write_table(status="standard"))
    assert estimate(books.folder) == [ADA_SAVES, SUN_SAVES]
    assert list_savings(books.folder) == [ADA_SAVES - 500, SUN_SAVES - 500]
    assert summarize(books.folder).saving.retail_micro_per_kwh == {320_000}
    books.apply(CorrectPeriod(NOVEMBER, ["vat", "vat:m2"]))
    books.close(DECEMBER)
    # The grid would have paid Sun 20 % of VAT too.
    assert estimate(books.folder) == [ADA_SAVES - 38, SUN_SAVES + 6]
    assert list_savings(books.folder) == [ADA_SAVES - 38 - 600, SUN_SAVES + 6 - 600]


def test_own_prices_change_savings_before_and_after_invoicing_but_no_amount(tmp_path):
    office = new_office(tmp_path, write_table(status="standard"))
    office = edit_settings(office, network_fee="{2026-01-01 = 5, 2026-11-30 = 7}")
    take(office, day_file(tmp_path, DAYS[0], sun=0.5), day_file(tmp_path, DAYS[1]))
    books = Books(office.folder)
    books.apply(SetSupplierPrices("Ada", 250_000))
    books.apply(SetSupplierPrices("Sun", feed_in_micro_per_kwh=0))
    expected = [4 * (25 - 5 - 12) + 8 * (25 - 7 - 12), 144]
    assert estimate(books.folder) == expected
    assert books.close(NOVEMBER) == {("Ada", "invoice"): 144, ("Sun", "self_billed"): 144}
    assert books.new[0].elsewhere_cents == 4 * 20 + 8 * 18
    assert estimate(books.folder) == list_savings(books.folder) == expected
    books.apply(SetSupplierPrices("Ada"))
    assert list_savings(books.folder)[0] == 4 * (32 - 5 - 12) + 8 * (32 - 7 - 12)


def test_a_member_enters_its_prices_which_are_exported_and_erased(books):
    with browse(books.folder) as client:
        for retail, status in (("28,5", 200), ("0.29", 422), ("285", 422), ("x", 422)):
            assert client.post("/me/supplier", data={"retail": retail}).status_code == status
    assert read_supplier_prices(books.folder) == {"m1": SupplierPrices(285_000)}
    with pytest.raises(InputError):
        books.apply(SetSupplierPrices("m1", feed_in_micro_per_kwh=-1))
    exported = export_member(books.office, Community(books.folder).list_members()[0])
    assert exported["supplier_prices"]["retail_micro_per_kwh"] == 285_000
    join(books.office, write_table() + f"Ben;{BEN};Verbrauch;01.01.2099;;Weg 2;4020;Linz;;\n")
    books.apply(SetSupplierPrices("Ben", 300_000))
    books.apply(EraseMember("Ben"), accept=["erasure_final"])
    assert list(read_supplier_prices(books.folder)) == ["m1"]
