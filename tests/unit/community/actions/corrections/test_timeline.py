"""Values that change without a first day, and the one question about invoiced periods."""

import json
from datetime import date
from shutil import copytree

import pytest
from tests.support.community_folder import ADA, BEN, SUN, day_file, new_office, take
from tests.support.ended_days import end_period
from tests.support.tariff_settings import edit_settings, time_table
from tests.unit.apps.web.office_client import clicking
from tests.unit.community.actions.corrections.test_past_periods import (
    Books,
    february,  # noqa: F401
    raise_code,
)
from typer.testing import CliRunner

from gridpact.apps.cli import app
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.corrections.differences import AnswerDifferences
from gridpact.community.actions.corrections.manual_rows import AddManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.database.answers import read_answers
from gridpact.community.database.connection import write_database
from gridpact.community.office import SETTINGS, Office
from gridpact.community.views.corrections.questions import (
    list_open_differences,
    list_timeline_questions,
)

OCTOBER, NOVEMBER, DECEMBER = "2026-10", "2026-11", "2026-12"
DAYS = date(2026, 10, 31), date(2026, 11, 1), date(2026, 12, 1)
BILL, LEAVE = AnswerDifferences(is_billed=True), AnswerDifferences(is_billed=False)
ADAS, BENS, SUNS = ("Ada", "invoice"), ("Ben", "invoice"), ("Sun", "self_billed")
USUAL = {ADAS: 96, BENS: 88, SUNS: 160}
"""On each day, Ada buys 8 kWh at 12 cents and Ben at his tariff's 11, and Sun sells them at 10."""


def write_table(status="private", tariff=""):
    members = [("Ada", ADA, "Verbrauch", tariff, ""), ("Ben", BEN, "Verbrauch", "social", "")]
    rows = (
        f"{';'.join(cells)};{first};{last};Weg 1;4020;Linz;ATU12345675\n"
        for cells in (*members, ("Sun", SUN, "Erzeugung", "", status))
        for first, last in ((DAYS[0], DAYS[1]), (DAYS[2], DAYS[2]))
    )
    return "Name;Zählpunkt;Richtung;Tarif;USt-Status;von;bis;Straße;PLZ;Ort;UID\n" + "".join(rows)


def import_table(books, accept=(), **values):
    (path := books.folder.parent / "table.csv").write_text(write_table(**values), "utf-8")
    return books.apply(ImportMembers(path), accept=accept)


@pytest.fixture(scope="module")
def billed(tmp_path_factory, february):  # noqa: F811
    """One day of October and one of November are invoiced, and December has no readings yet."""
    home = tmp_path_factory.mktemp("timeline")
    books = Books(new_office(home, write_table()).folder)
    path = books.folder / SETTINGS
    path.write_text(path.read_text("utf-8").replace("\n[tariffs]", "\n[tariffs]\nsocial = 7"))
    import_table(books)
    edit_settings(books.office, social=11)
    assert list_ids(books) == []  # No day is settled yet.
    import_table(books)
    take(books.office, *(day_file(home, day, ben=True) for day in DAYS[:2]))
    assert books.close(OCTOBER) == books.close(NOVEMBER) == USUAL
    return books.folder


@pytest.fixture
def books(billed, tmp_path):
    return Books(copytree(billed, tmp_path / "c"))


def list_ids(books):
    return [question.id for question in list_timeline_questions(books.office)]


def read_december(books):
    take(books.office, day_file(books.folder.parent, DAYS[2], ben=True))


def close_december(books, accept=()):
    read_december(books)
    return books.close(DECEMBER, accept=accept)


CHANGES = {
    "prices.shared": ({"shared": 15}, {ADAS: 24}),
    "prices.delivered": ({"delivered": 9}, {SUNS: -16}),
    "tariffs.social": ({"social": 9}, {BENS: -16}),
    "prices.fee_per_month": ({"fee_per_month": 2}, {ADAS: 200, BENS: 200, ("Sun", "invoice"): 200}),
    "vat": ({"vat": '"standard"'}, {ADAS: 19.2, BENS: 17.6}),
    "vat:m3": ({}, {SUNS: 32}),
}
"""An edit without a date for each key, and the cents by which it changes one day's documents."""


def change(books, key):
    if values := CHANGES[key][0]:
        edit_settings(books.office, **values)
    else:
        import_table(books, status="standard")


def add_changes(key, days):
    changes = CHANGES[key][1] if days else {}
    return {
        name: USUAL.get(name, 0) + round(days * changes.get(name, 0)) for name in USUAL | changes
    }


@pytest.mark.parametrize("key", CHANGES)
@pytest.mark.parametrize(
    ("first_day", "answer", "days"),
    [
        (date(2027, 1, 1), None, 0),
        (date(2026, 12, 1), None, 1),
        (date(2026, 11, 1), LEAVE, 1),
        (date(2026, 11, 1), BILL, 2),
        (date(2020, 1, 1), BILL, 3),
    ],
)
def test_an_undated_value_reaches_the_days_that_the_answers_name(
    books, key, first_day, answer, days
):
    change(books, key)
    read_december(books)
    assert list_ids(books) == [f"first-day:{key}"]
    books.apply(SetFirstDay(key, first_day))
    assert list_ids(books) == (["correction"] if answer else [])
    if answer:
        books.apply(answer)
    assert books.close(DECEMBER) == add_changes(key, days)
    assert list_ids(books) == []
    assert not {"first_day_missing", "invoiced_differently"} & set(books.codes)


@pytest.mark.parametrize("key", CHANGES)
def test_after_a_close_without_the_first_day_a_later_answer_bills_the_difference(books, key):
    change(books, key)
    assert close_december(books, ["first_day_missing"]) == add_changes(
        key, days=key != "tariffs.social"
    )
    assert "first_day_missing" in books.codes
    assert raise_code(books.apply, BILL) == {"question_not_open"}
    assert list_ids(books) == [f"first-day:{key}"]
    # The answer contradicts the invoices: they had the old tariff, but every other new value.
    first_day, sign = (DAYS[2], 1) if key == "tariffs.social" else (date(2027, 1, 1), -1)
    books.apply(SetFirstDay(key, first_day))
    books.apply(BILL)
    assert books.close("2027-01") == {
        name: sign * round(cents) for name, cents in CHANGES[key][1].items()
    }


@pytest.mark.parametrize("has_ended", [False, True])
@pytest.mark.parametrize(("first_day", "days"), [(DAYS[2], 1), (DAYS[1], 2), (date(2020, 1, 1), 3)])
def test_a_members_new_tariff_gets_a_first_day_that_the_same_table_keeps(
    books, has_ended, first_day, days
):
    if has_ended:
        end_period(books.folder, NOVEMBER)
    findings = import_table(books, tariff="social").findings
    assert "first_day_missing" in [item.code for item in findings]
    books.apply(SetFirstDay("members.price", first_day))
    assert list_ids(books) == ["correction"] * (has_ended and days > 1)
    if list_ids(books):
        books.apply(BILL)
    import_table(books, tariff="social")
    assert (list_ids(books), close_december(books)[ADAS]) == ([], 96 - 8 * days)


def test_the_answer_writes_the_dates_into_the_settings(books):
    edit_settings(books.office, shared=20, delivered=18)
    books.apply(SetFirstDay("prices.shared", date(2027, 1, 1)))  # Alone, 12 would be below 18.
    prices = books.office.settings.prices
    assert prices.shared == {date(2026, 10, 1): 12, date(2027, 1, 1): 20}
    assert (prices.delivered, list_ids(books)) == (
        {date(2026, 10, 1): 10, date(2027, 1, 1): 18},
        [],
    )


def test_a_first_step_that_would_also_hold_earlier_needs_a_first_day(books):
    edit_settings(books.office, shared="{2027-01-01 = 15, 2027-07-01 = 16}")
    books.apply(SetFirstDay("prices.shared", date(2027, 1, 1)))
    assert list(books.office.settings.prices.shared.values()) == [12, 15, 16]


def test_an_edit_that_is_taken_back_asks_nothing(books):
    edit_settings(books.office, shared=15)
    books.apply(AddManualRow("Ada", 100, "Cable"))
    edit_settings(books.office, shared=12)
    assert list_ids(books) == []
    assert raise_code(books.apply, SetFirstDay("prices.shared", DAYS[2])) == {"question_not_open"}


def test_one_question_covers_all_periods_and_facts_with_their_amounts(books):
    vat = '{2026-01-01 = "small_business", 2026-11-01 = "standard"}'
    edit_settings(books.office, shared="{2026-01-01 = 17}", social="{2026-01-01 = 6}", vat=vat)
    differences = list_open_differences(books.office)
    assert {period: [item.fact for item in items] for period, items in differences.items()} == {
        OCTOBER: ["prices", "tariff:social"],
        NOVEMBER: ["prices", "tariff:social", "vat"],
    }
    amounts = [(item.period, item.name, item.cents) for item in books.plan(BILL).preview.amounts]
    assert amounts == [
        *((OCTOBER, "Ada", 40), (OCTOBER, "Ben", -40)),
        *((NOVEMBER, "Ada", 163 - 96), (NOVEMBER, "Ben", 58 - 88)),
    ]


@pytest.mark.parametrize(("limit", "has_amount"), [(3 * 61, True), (3 * 61 - 1, False)])
def test_a_large_correction_is_asked_without_its_amount(books, monkeypatch, limit, has_amount):
    monkeypatch.setattr("gridpact.community.views.corrections.questions._MEMBER_DAYS_MAX", limit)
    [question] = list_timeline_questions(edit_settings(books.office, shared="{2026-01-01 = 17}"))
    assert ("amount" in question.finding.values) == has_amount


def list_facts(books):
    return {item.fact for items in list_open_differences(books.office).values() for item in items}


def edit_table(books, old, new, **values):
    path = books.folder.parent / "table.csv"
    path.write_text(write_table(**values).replace(old, new), "utf-8")
    books.apply(ImportMembers(path))


def add_column(books, name, value):
    """Import the table with another column, which has a value in Ada's rows."""
    header, *rows = write_table().splitlines()
    lines = [f"{header};{name}", *(f"{row};{value if ADA in row else ''}" for row in rows)]
    (path := books.folder.parent / "table.csv").write_text("\n".join(lines), "utf-8")
    books.apply(ImportMembers(path))


@pytest.mark.parametrize("key", CHANGES)
def test_an_undated_value_hides_only_the_differences_of_its_own_fact(books, key):
    import_table(books, status="private, standard from 2026-11-01")
    vat = '{2026-01-01 = "small_business", 2026-11-01 = "standard"}'
    dated = {"shared": "{2026-01-01 = 17}", "fee_per_month": "{2026-01-01 = 3}", "vat": vat}
    edit_settings(books.office, **dated)
    facts = {"prices", "fees", "vat", "vat:m3"}
    assert list_facts(books) == facts
    books.apply(AddManualRow("m1", 1, "Any change accepts the dated values"))
    if key == "vat:m3":
        import_table(books, status="small_business")
    else:
        change(books, key)
    assert list_ids(books) == [f"first-day:{key}", "correction"]
    own = "fees" if key.endswith("month") else key.partition(".")[0]
    assert list_facts(books) == facts - {own}
    books.apply(BILL)
    assert list_ids(books) == [f"first-day:{key}"]


@pytest.mark.parametrize(("column", "value"), [("Teilnahmefaktor", "50%"), ("Preis ct/kWh", "20")])
def test_an_overwritten_term_of_a_member_leaves_a_price_in_question(books, column, value):
    edit_settings(books.office, shared="{2026-01-01 = 17}")
    add_column(books, column, value)
    assert (len(list_ids(books)), list_facts(books)) == (2, {"prices"})
    with clicking(books.folder) as client:
        page = client.get("/office/corrections").text
    assert 'id="first-days"' in page
    assert 'id="answer"' in page


def test_both_sides_of_a_handover_wait_for_the_first_day_of_a_price(books):
    end_period(books.folder, NOVEMBER)
    header, ada, *rows = write_table().splitlines()
    first, second = ada.replace(str(DAYS[1]), str(DAYS[0])), ada.replace(str(DAYS[0]), str(DAYS[1]))
    path = books.folder.parent / "table.csv"
    for price, facts in (("", {"member:m1", "member:m4"}), ("20", set())):
        others = (f"{row};" for row in (second.replace("Ada", "Cy"), *rows))
        lines = f"{header};Preis ct/kWh", f"{first};{price}", *others
        path.write_text("\n".join(lines), "utf-8")
        books.apply(ImportMembers(path))
        assert list_facts(books) == facts
    assert list_ids(books) == ["first-day:members.price"]


@pytest.mark.parametrize(("status", "facts"), [("standard", {"vat:m3"}), ("private", set())])
def test_a_sellers_vat_waits_for_the_buyers_status_only_if_that_decides_the_rate(
    books, status, facts
):
    import_table(books, status="private, flat_rate_farmer from 2026-11-01")
    edit_settings(books.office, vat=f'"{status}"')
    assert list_facts(books) == facts


def test_fees_for_a_group_wait_for_the_first_day_of_a_members_group(books):
    fee = '[fees.club]\ntext = "Club"\nper = "member-month"\ngroup = "club"\n'
    fee += "amount = {2026-01-01 = 2}"
    edit_settings(books.office, fee, shared="{2026-01-01 = 17}")
    books.apply(AddManualRow("m1", 1, "Any change accepts the dated values"))
    add_column(books, "Beitragsgruppe", "club")
    assert (list_ids(books)[0], list_facts(books)) == ("first-day:group:m1", {"prices"})


def test_a_time_window_without_a_first_day_hides_no_earlier_period(books):
    edit_settings(books.office, time_table(shared="2026-11-01 = 8"), shared="{2026-01-01 = 17}")
    books.apply(AddManualRow("m1", 1, "Any change accepts the dated values"))
    path = books.folder / SETTINGS
    path.write_text(path.read_text("utf-8").replace("delivered = 6", "delivered = 5"), "utf-8")
    assert list(list_open_differences(books.office)) == [OCTOBER]


def test_left_differences_stay_left_through_later_work(books):
    import_table(books, status="private, standard from 2026-11-01")
    vat = '{2026-01-01 = "small_business", 2026-11-01 = "standard"}'
    dated = dict.fromkeys(("shared", "social", "fee_per_month"), "{2026-01-01 = 13}")
    edit_settings(books.office, vat=vat, **dated)
    books.apply(LEAVE)
    fee = '[fees.late]\ntext = "Late"\nper = "once"\namount = {2026-11-01 = 15}'
    for step in (
        lambda: edit_settings(books.office, fee),
        lambda: close_december(books),
        lambda: books.apply(CancelDocument("2027-0004")),
        lambda: books.close(NOVEMBER),
        lambda: import_table(books, status="private, standard from 2026-11-01"),
        lambda: end_period(books.folder, DECEMBER),
    ):
        step()
        assert list_facts(books) == set()


def test_a_left_tariff_stays_left_if_its_member_has_it_on_fewer_days(books):
    edit_table(books, f"social;;{DAYS[0]}", "social;;2026-10-30")
    edit_settings(books.office, social="{2026-01-01 = 5}")
    books.apply(LEAVE)
    import_table(books, accept=["table_reverts_member"])
    assert list_facts(books) == set()
    import_table(books)
    assert close_december(books)[BENS] == 40


def test_a_left_period_is_asked_again_only_for_other_values(books):
    edit_settings(books.office, shared="{2026-01-01 = 15}")
    books.apply(LEAVE)
    assert read_answers(books.folder)[f"{OCTOBER}:prices"].author
    edit_settings(books.office, shared="{2026-01-01 = 15, 2026-11-01 = 14}")
    assert list(list_open_differences(books.office)) == [NOVEMBER]
    books.apply(BILL)
    books.apply(CorrectPeriod(OCTOBER, ["prices"]))
    assert close_december(books)[ADAS] == 112 + 16 + 24


@pytest.mark.parametrize(("answer", "cents"), [(None, 72 - 16), (LEAVE, 72)])
def test_reading_the_members_bills_a_tariff_unless_it_was_left(books, answer, cents):
    edit_settings(books.office, social="{2026-01-01 = 11, 2026-11-01 = 9}")
    if answer:
        books.apply(answer)
    import_table(books)
    assert (list_ids(books), close_december(books)[BENS]) == ([], cents)


def test_corrected_readings_keep_a_tariff_that_was_left(books):
    edit_settings(books.office, social="{2026-01-01 = 5}")
    books.apply(LEAVE)
    take(books.office, day_file(books.folder.parent, DAYS[1], sun=1, ben=True))
    assert close_december(books)[BENS] == 40 - 44


@pytest.mark.parametrize("is_replaced", [False, True])
def test_correcting_a_period_also_answers_from_which_day_a_value_holds(books, is_replaced):
    if is_replaced:
        books.apply(CancelDocument("2027-0004"))
    edit_settings(books.office, fee_per_month=2)
    books.apply(
        ClosePeriod(NOVEMBER) if is_replaced else CorrectPeriod(NOVEMBER, ["fees"]),
        accept=["setting_adopted"],
    )
    assert list_ids(books) == []
    assert close_december(books)[BENS] == 88 + 2 * 200


def test_a_replacement_keeps_a_period_that_was_left(books):
    books.apply(CancelDocument("2027-0004"))
    edit_settings(books.office, shared="{2026-01-01 = 15}", fee_per_month="{2026-01-01 = 2}")
    books.apply(LEAVE)
    assert books.close(NOVEMBER) == {ADAS: 96}


def test_an_upgraded_folder_asks_nothing_about_its_past(books):
    with write_database(books.folder) as db:
        db.execute("DELETE FROM timeline")
    edit_settings(books.office, shared=15, vat='"standard"')
    assert list_ids(books) == []
    findings = books.apply(AddManualRow("Ada", 100, "Cable", has_vat=False)).findings
    assert ([item.code for item in findings], list_ids(books)) == (["differences_accepted"], [])
    books.apply(CorrectPeriod(NOVEMBER, ["prices"]))
    assert close_december(books)[ADAS] == 100 + 144 + 24  # November still has no VAT.


@pytest.mark.parametrize(
    "words",
    [
        ("first-day:prices.shared", "1 January"),
        ("first-day:prices.shared", "0202-01-01"),
        ("first-day:vat", "2027-01-01"),
        ("correction", "bill"),
        ("correction", "leave", "--reason", "No"),
    ],
)
def test_a_wrong_answer_changes_nothing(books, words):
    settings = edit_settings(books.office, shared=15).settings
    assert CliRunner().invoke(app, ["community", "answer", str(books.folder), *words]).exit_code
    assert Office.open(books.folder).settings == settings
    assert list_ids(books) == ["first-day:prices.shared"]


@pytest.mark.parametrize("reason", ["x" * 201, "Two\x00", "\N{EGYPTIAN HIEROGLYPH A001}"])
def test_a_reason_that_no_document_can_show_is_rejected(books, reason):
    edit_settings(books.office, shared="{2026-01-01 = 15}")
    raise_code(books.apply, AnswerDifferences(is_billed=True, reason=reason))
    assert list_ids(books) == ["correction"]


def test_a_reason_reaches_only_the_members_whose_amounts_it_changes(books):
    edit_settings(books.office, shared="{2026-01-01 = 15}")
    books.apply(AnswerDifferences(is_billed=True, reason="Price"))
    edit_settings(books.office, social="{2026-01-01 = 9}")
    books.apply(BILL)
    close_december(books)
    assert [item.correction_reasons or () for item in books.new] == [("Price",), (), ()]


def test_the_terminal_leads_from_the_status_to_the_reason_on_the_invoice(books):
    def run(command, *words):
        result = CliRunner().invoke(
            app, ["community", command, str(books.folder), *words, "--json"]
        )
        assert result.exit_code == 0, result.output
        return json.loads(result.stdout)

    edit_settings(books.office, shared=10)
    for words in (("2026-11-01",), ("bill", "--reason", "Decided in October")):
        [question] = (q for q in run("status")["questions"] if q["id"].startswith(("fi", "co")))
        run("answer", question["id"], *words)
    assert close_december(books)[ADAS] == 80 - 16
    assert "Decided in October" in books.new[0].correction_reasons
