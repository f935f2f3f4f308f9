"""The pages show the bank's real balance, and January's to-do list leads through the year's end."""

import re
from datetime import date

from tests.unit.apps.web.office_client import clicking, press, send_files, words_of
from tests.unit.apps.web.payments.conftest import write_statement

PAYMENTS, REPORT = "/office/payments", "/office/reports?year=2026"
OPENING = f"{PAYMENTS}/opening"


def book(office, path):
    press(office, send_files(office, f"{PAYMENTS}/statements", path), "Book the statement")


def read_step(office):
    match = re.search(r"2026: step (\d)", words_of(office.get("/office")))
    return match and int(match[1])


def test_the_pages_show_the_balance_with_which_the_statement_closes(office, tmp_path):
    (path := tmp_path / "bank.csv").write_text(
        "Buchungsdatum;Text;Betrag;Saldo\n"
        "15.06.2026;Insurance;-400,00;100,00\n16.06.2026;Rent;-27,27;72,73\n"
    )
    book(office, path)
    assert "Bank account €72.73 €500.00" in words_of(office.get(REPORT))
    assert "Bank account €72.73" in words_of(office.get(PAYMENTS))
    assert re.search(r"€500\.00 .* €72\.73", words_of(office.get("/office")))
    assert read_step(office) is None


def test_the_to_do_list_leads_to_a_locked_year(june, tmp_path):
    with clicking(june, today=date(2027, 1, 10)) as office:

        def enter(account, day, **fields):
            return office.post(OPENING, data={"account": account, "on": day, **fields})

        assert read_step(office) == 1
        book(office, write_statement(tmp_path, ("Grant", "+50,00")))
        for amount in ("", "1.000", "x", "9" * 12):
            assert enter("bank", "2026-05-31", amount=amount).status_code == 422
        assert enter("savings", "2026-05-31", amount="1").status_code == 422
        enter("bank", "2026-05-31", amount="-10,00")
        assert read_step(office) == 1
        enter("bank", "2026-12-31", amount="41")
        assert read_step(office) == 2
        office.post(f"{PAYMENTS}/entries/E1/category", data={"category": "<b>Grants"})
        assert read_step(office) == 3
        page = office.get(REPORT).text
        assert 'class="chip bad' in page
        assert "<b>Grants" not in page
        enter("bank", "2026-12-31", amount="40")
        assert read_step(office) == 4
        enter("cash", "2026-06-30", amount="5")
        assert read_step(office) == 3  # It is not counted at the year's end.
        enter("cash", "2026-06-30", remove="on")
        assert read_step(office) == 4
        press(office, office.get(REPORT), "Lock the year")
        assert read_step(office) is None
        assert enter("bank", "2026-12-31", amount="1").status_code == 422
