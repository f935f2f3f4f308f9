"""The page of corrections: first days, the question about differences, and its two answers."""

import re
from datetime import date

import lxml.html
import pytest
from tests.support.community_folder import ADA
from tests.support.ended_days import end_period
from tests.support.tariff_settings import edit_settings, time_table
from tests.support.web_forms import read_errors, read_form, submit
from tests.unit.apps.web.office_client import clicking, ended, press, send_files, words_of
from tests.unit.community.actions.corrections.test_past_periods import february  # noqa: F401
from tests.unit.community.actions.corrections.test_timeline import (
    ADAS,
    BENS,
    NOVEMBER,
    OCTOBER,
    USUAL,
    billed,  # noqa: F401
    books,  # noqa: F401
    close_december,
    list_ids,
    write_table,
)

# ruff: noqa: F811 - The fixtures are imported.
PATH = "/office/corrections"
BILL, LEAVE = "Bill the difference with the next invoices", "Leave these periods as invoiced"


@pytest.fixture
def office(books):
    with clicking(books.folder, today=date(2027, 2, 3)) as client:
        yield client


def select(page, path):
    return lxml.html.fromstring(page.text).xpath(path)


def read_numbers(element):
    text = " ".join(element.itertext()).replace("\N{MINUS SIGN}€", "-")
    return [float(number) for number in re.findall(r"-?\d+(?:\.\d+)?", text)]


def read_table(page, kind="invoice"):
    """Return the kWh, the invoiced and the corrected amount, and the difference of each row."""
    return [read_numbers(row)[-4:] for row in select(page, f"//*[@data-kind='{kind}']/tr[td]")]


def read_changes(page):
    """Return the new and the invoiced numbers of each change."""
    return [read_numbers(item) for item in select(page, "//*[@class='changes']//p")]


def answer(office, page, button=BILL, **fields):
    (value,) = select(page, f"//button[.='{button}']/@value")
    return submit(office, page, button, answer=value, **fields)


def test_first_days_are_asked_before_the_difference(books, office):
    edit_settings(books.office, shared="{2027-01-01 = 15}", vat='"standard"')
    page = office.get(PATH)
    assert select(page, "//*[@id='first-days']//*[@type='date']/@value") == [
        "2027-01-01",
        "2026-12-01",
    ]
    assert not re.search("small_business|standard", words_of(page))
    for wrong in ("", "0202-01-01"):
        assert list(read_errors(submit(office, page, "Save", **{"day-0": wrong}))) == ["day-0"]
    second = submit(office, page, "Save")
    assert list_ids(books) == ["first-day:vat"]
    assert submit(office, page, "Save", **{"day-0": "2027-02-01"}).status_code == 422
    page = submit(office, second, "Save", **{"day-0": "2026-11-01"})
    assert (page.url.path, read_changes(page)) == (PATH, [[20]])
    assert read_table(page) == [[16, 1.84, 2.21, 0.37]]


@pytest.mark.parametrize("has_ended", [False, True])
def test_a_price_is_shown_by_period_and_billed_with_its_reason(books, office, has_ended):
    if has_ended:
        end_period(books.folder, OCTOBER)
    edit_settings(books.office, shared="{2026-01-01 = 10.5}")
    page = office.get(PATH)
    assert read_table(page) == [*[[16, 1.84, 1.72, -0.12]] * 2, [32, 3.68, 3.44, -0.24]]
    assert (read_table(page, "self_billed"), read_changes(page)) == ([], [[10.5, 12]])
    assert [read_numbers(item) for item in select(page, "//*[@id='members']//li")] == [[0.24]]
    assert select(page, "//*[@class='chart']")
    page = answer(office, page, reason="Decided <b>late</b>")
    assert (page.url.path, select(page, "//*[@id='answer']"), list_ids(books)) == (PATH, [], [])

    # The correction that waits for its document counts as invoiced.
    edit_settings(books.office, shared="{2026-01-01 = 11}")
    page = office.get(PATH)
    assert read_table(page)[-1] == [32, 3.44, 3.52, 0.08]
    answer(office, page)
    assert close_december(books)[ADAS] == 88 - 16
    assert "Decided <b>late</b>" in books.new[0].correction_reasons
    edit_settings(books.office, shared="{2026-01-01 = 12, 2026-12-01 = 11}")
    assert read_table(office.get(PATH))[-1] == [32, 3.52, 3.68, 0.16]


def test_new_vat_also_counts_on_a_correction_that_still_waits(books, office):
    edit_settings(books.office, shared="{2026-01-01 = 12, 2026-11-01 = 22, 2026-12-01 = 12}")
    answer(office, office.get(PATH))
    edit_settings(books.office, vat='{2026-01-01 = "small_business", 2026-11-01 = "standard"}')
    page = office.get(PATH)
    assert read_table(page) == [[16, 2.64, 3.17, 0.53]]
    answer(office, page)
    totals = close_december(books)
    # These are December and the rest of November, and each invoice rounds its own VAT.
    assert totals[ADAS] + totals[BENS] == pytest.approx(221 + 317 - 184, abs=1)


def test_several_changes_are_listed_with_their_own_values(books, office):
    values = {"delivered": "{2026-01-01 = 9}", "social": "{2026-01-01 = 11, 2026-11-01 = 8}"}
    window = time_table(shared="2026-11-01 = 7", more='text = "<i>Noon"')
    edit_settings(books.office, window, fee_per_month="{2026-11-01 = 2.5}", **values)
    page = office.get(PATH)
    assert read_changes(page) == [[9, 10], [7, 6, 10, 0, 14, 0], [8, 11], [2.5, 0]]
    assert not select(page, "//*[@class='chart'] | //main//i")
    assert read_table(page, "self_billed")[0] == [16, 1.6, 1.44, -0.16]
    assert "fee_per_month" not in words_of(page) + words_of(office.get("/office"))


def test_a_period_that_was_left_can_be_billed_after_all(books, office):
    edit_settings(books.office, social="{2026-01-01 = 9}")
    page = answer(office, office.get(PATH), LEAVE, reason="x" * 300)
    assert list_ids(books) == []
    _, november = select(page, "//*[@id='left']//a/@href")
    assert select(office.get(f"{PATH}?period={NOVEMBER}"), "//*[@id='compared']//a/@href") == [
        november
    ]
    page = office.get(november)
    assert read_table(page) == [[16, 1.84, 1.68, -0.16]]
    assert len(select(submit(office, page, "Correct the period"), "//*[@id='left']//a")) == 1
    assert close_december(books)[BENS] == 72 - 16


@pytest.mark.parametrize("button", [BILL, LEAVE])
def test_an_answer_covers_only_what_the_page_has_shown(books, office, button):
    edit_settings(books.office, shared="{2026-01-01 = 15}")
    page = office.get(PATH)
    answer(office, page, button, seen="")
    assert submit(office, page, button, answer="maybe").status_code == 422
    edit_settings(books.office, shared="{2026-01-01 = 16}")
    answer(office, page, button)
    assert list_ids(books) == ["correction"]


def test_a_late_notice_leads_to_the_amount_that_has_to_be_calculated(books, office, tmp_path):
    end_period(books.folder, NOVEMBER)
    row = f"{ADA};Verbrauch;;;2026-10-31;"
    table = write_table().replace(f"{row}2026-11-01", f"{row}2026-10-31")
    (path := tmp_path / "members.csv").write_text(table, "utf-8")
    preview = send_files(office, "/office/members", path)
    (button,) = select(preview, "//form[@method='post' and .//*[@name='version']]//button/text()")
    page = press(office, preview, button)
    assert page.url.path == PATH
    (name,) = (name for name in read_form(page, BILL)[1] if name.startswith("net:"))
    for field, wrong in ((name, ""), (name, "99999999"), ("reason", "a\N{ZERO WIDTH SPACE}")):
        rejected = answer(office, page, **{name: "-0,96"} | {field: wrong})
        assert list(read_errors(rejected)) == [field]
        assert read_form(rejected, BILL)[1][field] == [wrong]
    answer(office, page, **{name: "-0,96"})
    assert close_december(books) == USUAL | {ADAS: 0}


def test_saving_a_member_leads_to_the_question(books, office):
    page = office.get("/office/members/m3/edit")
    (form,) = select(page, "//main//form[@method='post']")
    changes = {"vat": "standard", "vat_from": "2026-11-01", "step": "confirm"}
    page = ended(office, office.post(form.action, data=dict(form.form_values()) | changes))
    assert (page.url.path, read_table(page, "self_billed")) == (PATH, [[16, 1.6, 1.92, 0.32]])
