"""Billing in a consortium, whose VAT status changes by proposal."""

import shutil
from datetime import date

import pytest
from tests.support.consortium import approve_by_partners
from tests.support.trading_community import admit, run
from tests.support.trading_invoices import TABLE, close_december, list_documents
from tests.support.witnessed_office import Witnessed, found_witnessed
from tests.unit.community.governance.test_fees import (
    MONTHLY,
    PERIOD,
    TODAY,
    configure,
    list_stops,
    prepare,
)

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.settings.settings_file import parse_settings
from gridpact.community.billing.agreed_vat import build_vat_table
from gridpact.community.office import MARKET, Office
from gridpact.ledger.limits.types import BookingHistory
from gridpact.ledger.oversight.types import NoticeKind, list_notices
from gridpact.ledger.policy.oversight import VatRate, get_vat

VAT = ("vat",)


@pytest.fixture(autouse=True)
def no_pdfs(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")


def list_levels(folder):
    plan = ClosePeriod(PERIOD).plan(Office.open(folder), TODAY)
    return {f.code: f.level for f in plan.findings if f.code.startswith(("vat_", "approval_"))}


def test_the_table_follows_the_status_and_the_rates_of_the_profile(tmp_path):
    text = """name = "Rain"\ncountry = "CH"\ncurrency = "CHF"
        vat = {2020-01-01 = "standard", 2027-01-01 = "small_business"}
        [prices]\nshared = 12\ndelivered = 10\nretail = 30\nfeed_in = 8"""
    assert build_vat_table(parse_settings(text, tmp_path)).rates == [
        VatRate("", "standard", 77),
        VatRate("2024-01-01", "standard", 81),
        VatRate("2027-01-01", "small_business", 0),
    ]


def test_the_first_status_needs_no_vote_and_no_approval(tmp_path):
    folder = prepare(tmp_path, 0)
    run("validator", "proposal", "new", folder, "--limit", 0)
    approve_by_partners(folder, 1)
    configure(folder, {VAT: "standard", ("sender", "vat_id"): "ATU12345675"})
    assert list_levels(folder) == {"vat_declared": "note"}
    run(
        "community",
        "close",
        folder,
        PERIOD,
        "--accept",
        "first_day_missing",
        "--accept",
        "retail_without_vat",
    )
    assert get_vat(Office.open(folder).view).rates == [VatRate("", "standard", 200)]
    assert "1 change notice" in run("community", "status", folder)


def test_nothing_is_billed_at_another_status_before_the_vote(tmp_path):
    folder = prepare(tmp_path, 0)
    run("community", "close", folder, PERIOD)
    run("community", "cancel", folder, list_documents(folder, "m1")[0].number)
    later = {date(2026, 1, 1): "small_business", date(2026, 10, 1): "standard"}
    configure(folder, {VAT: later, ("sender", "vat_id"): "ATU12345675"})
    assert list_levels(folder) == {"vat_not_agreed": "note"}
    assert "--vat" in run("community", "status", folder)
    configure(folder, {VAT: "standard"})
    assert list_stops(ClosePeriod(PERIOD), folder) == ["vat_not_agreed"]
    assert list_stops(CorrectPeriod(PERIOD, ["vat"]), folder) == ["vat_not_agreed"]
    run("validator", "proposal", "new", folder, "--vat")
    assert list_stops(ClosePeriod(PERIOD), folder) == ["vat_not_agreed"]
    approve_by_partners(folder, 1)
    run(
        "community",
        "close",
        folder,
        PERIOD,
        "--accept",
        "setting_adopted",
        "--accept",
        "retail_without_vat",
    )
    assert list_documents(folder, "m1")[-1].lines[0].vat.rate_permille == 200


@pytest.fixture(scope="module")
def traded(tmp_path_factory):
    """Final days from 29 November to 1 December, on which two sellers charge their own VAT."""
    header, ada, sun, ben, mill = TABLE.splitlines()
    rows = [
        f"{header};USt-Status;UID;Straße;PLZ;Ort;von",
        f"{ada};;;;;;",
        f"{sun};regelbesteuert;ATU13585627;Weg 1;1010;Wien;",
        f"{ben};;;;;;",
        f"{mill};pauschaliert;ATU10223006;Weg 2;1010;Wien;",
    ]
    partners = found_witnessed(tmp_path_factory.mktemp("vat"), witness="", table="\n".join(rows))
    partners.trade(32)
    for number in (29, 30, 31):
        partners.report(number)
    partners.catch_up(35, 1)
    return partners.office.parent


@pytest.mark.parametrize(
    ("status", "notices"), [("small_business", []), ("standard", [NoticeKind.FIRST_VAT])]
)
def test_ordinary_months_leave_nothing_unexplained(traded, tmp_path, status, notices):
    partners = Witnessed(shutil.copytree(traded, tmp_path / "all", symlinks=True))
    folder = partners.office
    configure(folder, {VAT: status, MONTHLY: 9, ("sender", "vat_id"): "ATU12345675"})
    accept = ["--accept", "retail_without_vat"] if status == "standard" else []
    run("community", "close", folder, "2026-11", *accept)
    for member in ("m1", "m2"):
        run("community", "cancel", folder, list_documents(folder, member)[-1].number)
    run("community", "close", folder, "2026-11")
    # Both corrections outweigh December's one day, so its sales and purchases change their sign.
    partners.report(29, sun=0.1)
    partners.report(30, sun=0.1)
    table = (traded / "members.csv").read_text("utf-8")
    admit(folder, f"{table}\nEva Lang;AT4;Verbrauch{';' * 12}01.02.2027")
    close_december(folder)
    office = partners.open()
    rates = {line.vat.rate_permille for line in list_documents(folder, "m2")[-1].lines}
    assert rates == {200}
    histories = office.entries.select("bookings", BookingHistory).values()
    assert [history.manual for history in histories] == [[]] * 4
    kinds = sorted(notice.kind for notice in list_notices(office.view, MARKET))
    assert kinds == [*notices, NoticeKind.FIRST_FEES]
