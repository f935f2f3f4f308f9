"""Invoices, fees, VAT, debits, returns and payouts leave nothing for a notice, in every mode."""

import json
from collections import Counter
from datetime import date

import pytest
from tests.support.community_folder import day_file, take
from tests.support.contract_market import sign_contract
from tests.support.sepa_office import HEADER, ROWS, SUN_IBAN, Run, book_entries, close_month
from tests.support.sharing_consortium import found_sharing
from tests.support.trading_community import run
from tests.support.witnessed_office import found_witnessed

from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.issue import total_nano
from gridpact.community.actions.settings.settings_file import edit_settings
from gridpact.community.billing.issue_log import read_bills
from gridpact.community.office import KEY, MARKET, SETTINGS, Office
from gridpact.ledger.limits.types import BookingHistory
from gridpact.ledger.oversight.types import REPLACEMENT_S, NoticeKind, list_notices
from gridpact.node.health import stored_state
from gridpact.node.signer.keyfile import unlock

JUNE, JULY = date(2026, 6, 30), date(2026, 7, 1)
STATUSES = ";", "standard;ATU13585627", ";"
TABLE = "\n".join(
    [
        f"{HEADER};Straße;PLZ;Ort;USt-Status;UID",
        *(f"{row};Weg 1;4020;Linz;{status}" for row, status in zip(ROWS, STATUSES, strict=True)),
    ]
).replace(f"{SUN_IBAN};;", f"{SUN_IBAN};M-2;10.01.2026")
COMMON = {
    ("vat",): "standard",
    ("sender", "vat_id"): "ATU12345675",
    ("sender", "creditor_id"): "AT61ZZZ01234567890",
    ("prices", "fee_per_month"): 0.5,
}
ZEV = {("prices", "grid_import"): 25, ("prices", "grid_export"): 6, ("netting",): True}


@pytest.fixture(autouse=True)
def no_pdfs(monkeypatch):
    monkeypatch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")


def configure(partners, changes):
    path = partners.office / SETTINGS
    path.write_text(edit_settings(path.read_text("utf-8"), COMMON | changes), "utf-8")


def pay(partners, month):
    """Book all debits and payouts, a seller's after the collection, and then one return."""
    debits, payouts = [], []
    for day in (4, 20):
        files = Run(partners.open(), month, day)
        debits += files.entries()
        payouts += [
            entry for kind in files.roots.keys() - {"collection"} for entry in files.entries(kind)
        ]
        if entries := [entry for kind in files.roots for entry in files.entries(kind)]:
            book_entries(
                partners.open(),
                date(2026, month, max(day, 18) + 1),
                entries,
                today=date(2026, month, 28),
            )
    book_entries(partners.open(), date(2026, month, 27), debits[:1], "AM04", date(2026, month, 28))
    assert debits
    return payouts


def require_all_explained(partners):
    office = partners.open()
    histories = office.entries.select("bookings", BookingHistory).values()
    assert len(histories) >= 3
    assert not any(history.manual for history in histories)
    first = {NoticeKind.FIRST_PRICES, NoticeKind.FIRST_FEES, NoticeKind.FIRST_VAT}
    assert {notice.kind for notice in list_notices(office.view, MARKET)} <= first


@pytest.mark.parametrize(
    ("market", "changes"), [("sharing", {}), ("sharing", ZEV), ("contracts", {})]
)
def test_shared_months_raise_no_notice(tmp_path, market, changes):
    partners = found_sharing(tmp_path, market, witness="", table=TABLE)
    configure(partners, changes)
    for buyer in ("Ada Moser", "Ben Kern") if market == "contracts" else ():
        terms = {"first_day": JUNE, "last_day": JULY, "through_organiser": buyer == "Ada Moser"}
        sign_contract(
            partners.open(), buyer, 50, 15, seller="Sun GmbH", today=date(2026, 6, 1), **terms
        )
    take(partners.open(), day_file(tmp_path, JUNE, ben=True))
    close_month(partners.open(), 6)
    assert pay(partners, 7)
    require_all_explained(partners)
    run("validator", "approval", "approve", partners.third, "notices")

    take(partners.open(), *(day_file(tmp_path, day, sun=1.5, ben=True) for day in (JUNE, JULY)))
    close_month(partners.open(), 7)
    pay(partners, 8)
    require_all_explained(partners)
    assert list_notices(partners.open().view, MARKET) == []


def test_a_traded_month_raises_no_notice(tmp_path, monkeypatch):
    partners = found_witnessed(tmp_path, witness="")
    configure(partners, {})
    partners.finish_november()
    run("community", "close", partners.office, "2026-11", "--accept", "retail_without_vat")
    monkeypatch.setattr(Office, "is_rehearsal", False)  # A rehearsal writes no bank files.
    assert pay(partners, 12)
    require_all_explained(partners)


@pytest.mark.parametrize("market", ["sharing", "contracts"])
def test_cancelled_documents_raise_notices_only_until_they_are_replaced(
    tmp_path, monkeypatch, market
):
    partners = found_sharing(tmp_path, market, witness="", table=TABLE)
    configure(partners, {})
    if market == "contracts":
        terms = {"first_day": JUNE, "last_day": JULY, "today": date(2026, 6, 1)}
        sign_contract(partners.open(), "Ada Moser", 50, 15, seller="Sun GmbH", **terms)
    take(partners.open(), day_file(tmp_path, JUNE, ben=True))
    close_month(partners.open(), 6)
    run("validator", "approval", "approve", partners.third, "notices")
    expected = Counter()
    for bill in read_bills(partners.open(), "2026-06"):
        for document in bill.documents:
            key = unlock(partners.office / KEY)
            cancel(partners.open(), document.number, key, date(2026, 7, 3))
            expected[bill.member] += abs(total_nano(document))

    def list_shown():
        listing = json.loads(run("validator", "approval", "list", partners.third, "--json"))
        return {item["member"]: item["amount_nano"] for item in listing["notices"]}

    assert list_shown() == {}
    with monkeypatch.context() as patch:
        later_s = partners.open().now_s() + REPLACEMENT_S
        patch.setattr(stored_state, "compute_market_time_s", lambda *_: later_s)
        assert list_shown() == expected != {}
    close_month(partners.open(), 6)
    assert list_notices(partners.open().view, MARKET) == []
