"""Money that is entered as cash and also on a statement, and VAT that its day no longer has."""

from datetime import date

import pytest
from tests.support.front_ends import open_front_end
from tests.support.questions import apply_after_stop

from gridpact import Community
from gridpact.community.actions.books.entries import AddCashEntry, CategorizeEntry
from gridpact.community.actions.corrections.past_periods import CorrectPeriod, LockYear
from gridpact.community.actions.payments.bank import BookPayments, RecordCashPayment
from gridpact.community.views.books.entries import Category

DAY, COST, NEUTRAL = date(2025, 1, 20), Category("Insurance"), Category("Cash", is_neutral=True)
TWICE = "cash_repeated"


def list_codes(community, action):
    return [finding.code for finding in Community(community.folder).plan(action).questions]


def test_a_bank_entry_does_not_repeat_a_cash_entry_unasked(community):
    Community(community.folder).apply(AddCashEntry(DAY, -6000, "", COST))
    community.import_statement("24.01.2025;Versicherung;-60,00", "24.01.2025;Porto;-6,00")
    assert list_codes(community, CategorizeEntry("E6", COST)) == []
    assert list_codes(community, CategorizeEntry("E5", NEUTRAL)) == []  # a withdrawal
    assert list_codes(community, BookPayments(ignored=["E5"])) == [TWICE]
    apply_after_stop(community.folder, CategorizeEntry("E5", COST), TWICE)
    assert list_codes(community, CategorizeEntry("E5", Category("Rent"))) == []


@pytest.mark.parametrize("channel", ["command", "web"])
def test_a_cash_entry_does_not_repeat_a_bank_entry_unasked(community, channel):
    community.import_statement("20.01.2025;Versicherung;-60,00")
    action = AddCashEntry(DAY, -6000, "", COST)
    assert list_codes(community, action) == []
    community.run("entry categorize", "E5", "Insurance")
    assert list_codes(community, AddCashEntry(date(2024, 12, 20), -6000, "", COST)) == []
    values = {"kind": "cost", "amount": "60", "day": str(DAY), "category": "Insurance"}
    with open_front_end(channel, community.folder) as user:
        user.do(
            action,
            ["entry add", "Insurance", "--cost", "60", "--date", str(DAY), "--json"],
            lambda pages: pages.post("/office/payments/cash", **values),
            accept=[TWICE],
        )
        assert channel == "command" or (0, TWICE) in user.shown
    assert len(community.json("entry list")["entries"]) == 2
    assert community.call("entry add", "Rent", "--cost", "60", "--text", "again").code == 2


@pytest.mark.parametrize(("cents", "codes"), [(21547, [TWICE]), (10000, [])])
def test_a_transfer_does_not_repeat_a_cash_payment_unasked(community, tmp_path, cents, codes):
    Community(community.folder).apply(RecordCashPayment("2025-0006", cents, DAY))
    path = tmp_path / "statement.csv"
    path.write_text(f"Datum;Text;Betrag\n22.01.2025;Rechnung 2025-0006;{cents / 100:.2f}\n")
    assert list_codes(community, BookPayments([path])) == codes


def test_a_corrected_vat_status_asks_about_entries_with_vat(community):
    community.run("entry add", "Postage", "--cost", "12", "--vat", "20", "--date", "2024-12-05")
    assert "entry_vat_differs" not in list_codes(community, LockYear(2024))
    community.edit_settings('vat = "standard"', 'vat = "small_business"')
    actions = CorrectPeriod("2024-12", ["vat"]), LockYear(2024)
    assert all("entry_vat_differs" in list_codes(community, action) for action in actions)
    community.run("entry categorize", "C1", "Postage")
    assert not any("entry_vat_differs" in list_codes(community, action) for action in actions)


def test_the_preview_can_read_a_table_without_signs_as_money_paid(community, tmp_path):
    path = tmp_path / "costs.csv"
    path.write_text("Datum;Verwendungszweck;Betrag\n16.01.2025;Porto;2,00\n")
    with open_front_end("web", community.folder) as pages:
        preview = pages.upload("/office/payments/statements", path)
        link = f"{preview.url.path}?direction=out"
        assert f'href="{link}"' in preview.text
        pages.submit(link, f"{preview.url.path}/book")
    assert community.json("bank list")["entries"][-1]["cents"] == -200
