"""Corrections of an invoiced period's prices, fees and VAT, manual rows, and the lock on a year."""

from dataclasses import replace
from datetime import date, timedelta
from shutil import copytree

import pytest
from tests.support import seller_invoices, trading_invoices
from tests.support.clock import clock_at, move_clock
from tests.support.community_folder import (
    ADA,
    BEN,
    SUN,
    day_file,
    join,
    new_office,
    statement,
    take,
)
from tests.support.ended_days import end_period
from tests.support.questions import AnsweringCommunity
from tests.support.rehearsal_dates import date_rehearsals_by_wall_clock
from tests.support.tariff_settings import edit_settings

from gridpact import Community
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.billing.issuance import close as closing
from gridpact.community.actions.billing.issuance.member_documents import VAT_ALREADY_CORRECTED
from gridpact.community.actions.books.entries import AddCashEntry
from gridpact.community.actions.corrections.manual_rows import AddManualRow, WithdrawManualRow
from gridpact.community.actions.corrections.past_periods import CorrectPeriod, LockYear
from gridpact.community.actions.payments.bookings import book
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.connection import write_database
from gridpact.community.database.year_lock import read_locked_year
from gridpact.community.office import KEY, Office
from gridpact.community.views.books.entries import Category
from gridpact.community.views.books.records import read_records
from gridpact.community.views.books.result import compute_result
from gridpact.community.views.books.statements import compute_producer_statements
from gridpact.community.views.corrections.pending import list_differences, list_waiting_rows
from gridpact.community.views.members.erasure import list_obstacles
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Translator
from gridpact.core.units import NANO_PER_CENT
from gridpact.node.signer.keyfile import unlock

NOVEMBER, DECEMBER, JANUARY = "2026-11", "2026-12", "2027-01"
DAYS = date(2026, 11, 29), date(2026, 11, 30)
HEAD = "Name;Zählpunkt;Richtung;von;bis;Straße;PLZ;Ort;UID;USt-Status\n"
ADDRESS = "Weg 1;4020;Linz;ATU12345675"


def write_table(consumer=f"Ada;{ADA};Verbrauch;29.11.2026;30.11.2026", status="private"):
    rows = [f"{row};{ADDRESS};\n" for row in consumer.split("\n")]
    return f"{HEAD}{''.join(rows)}Sun;{SUN};Erzeugung;29.11.2026;30.11.2026;{ADDRESS};{status}\n"


HANDOVER = write_table(
    f"Ada;{ADA};Verbrauch;28.10.2026;28.10.2026\nBen;{ADA};Verbrauch;29.11.2026;30.11.2026"
)


class Books:
    """A community whose treasurer works on a day in February."""

    def __init__(self, folder):
        self.folder, self.apply, self.plan = (
            folder,
            AnsweringCommunity(folder).apply,
            Community(folder).plan,
        )

    @property
    def office(self):
        return Office.open(self.folder)

    def close(self, period, accept=()):
        """Close a period, and return the totals of its new documents by member and kind."""
        before = {item.document.number for item in issued_documents(self.office)}
        receipt = self.apply(ClosePeriod(period), accept=accept)
        self.codes = [finding.code for finding in receipt.findings]
        self.new = [
            row.document
            for row in issued_documents(self.office)
            if row.document.number not in before
        ]
        return {(item.member.name, item.kind): item.total_cents for item in self.new}

    def list_facts(self, period=NOVEMBER):
        return [item.fact for item in list_differences(self.office, period)]


@pytest.fixture(scope="module", autouse=True)
def february():
    with clock_at(date(2027, 2, 3)), pytest.MonkeyPatch.context() as patch:
        patch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
        yield


@pytest.fixture(scope="module")
def billed(tmp_path_factory, february):
    """Ada has bought 16 kWh at 12 cents, Sun has sold them at 10, and each owes a fee of 5.00."""
    home = tmp_path_factory.mktemp("november")
    office = edit_settings(new_office(home, write_table()), fee_per_month=5)
    take(office, *(day_file(home, day) for day in DAYS))
    totals = Books(office.folder).close(NOVEMBER)
    assert totals == {("Ada", "invoice"): 692, ("Sun", "invoice"): 500, ("Sun", "self_billed"): 160}
    return office.folder


@pytest.fixture
def books(billed, tmp_path):
    return Books(copytree(billed, tmp_path / "c"))


def forget_facts(books):
    """Make the folder one of version 0.2, which stored no facts."""
    with write_database(books.folder) as db:
        db.execute("DELETE FROM period_facts")


def raise_code(function, *arguments):
    with pytest.raises(InputError) as error:
        function(*arguments)
    return {problem.code for problem in error.value.problems}


def list_announced_cents(plan):
    """Return the amount that a correction's notes give for each member; + if the member owes it."""
    return {
        item.values["name"]: (1 if " owes " in str(item) else -1)
        * round(item.values["amount"]["amount_nano"] / NANO_PER_CENT)
        for item in plan.findings
    }


@pytest.mark.parametrize("is_upgraded", [False, True])
def test_an_edit_leaves_invoiced_days_alone(books, is_upgraded):
    if is_upgraded:
        forget_facts(books)
    edit_settings(books.office, shared=20, fee_per_month=9, vat='"standard"')
    join(books.office, write_table(status="standard"))
    differences = list_differences(books.office, NOVEMBER)
    assert [(item.fact, item.billed, item.present) for item in differences] == [
        ("prices", "12/10", "20/10"),
        ("fees", "fee_per_month 5", "fee_per_month 9"),
        ("vat", "0 %", "20 %"),
        ("vat:m2", "0 %", "20 %"),
    ]
    assert books.close(DECEMBER, accept=["first_day_missing"]) == {}
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))
    assert books.close(DECEMBER, accept=["first_day_missing"]) == {
        ("Ada", "invoice"): -48,
        ("Sun", "self_billed"): -40,
    }


@pytest.mark.parametrize(
    ("fact", "setting", "first", "totals"),
    [
        ("prices", {"shared": 20}, {"shared": 12}, {("Ada", "invoice"): 128}),
        (
            "fees",
            {"fee_per_month": 3},
            {"fee_per_month": 5},
            {("Ada", "invoice"): -200, ("Sun", "invoice"): -200},
        ),
        (
            "vat",
            {"vat": '"standard"'},
            {"vat": '"small_business"'},
            {("Ada", "invoice"): 138, ("Sun", "invoice"): 100},
        ),
    ],
)
def test_a_correction_bills_the_difference_and_can_be_taken_back(
    books, fact, setting, first, totals
):
    edit_settings(books.office, **setting)
    plan = books.plan(action := CorrectPeriod(NOVEMBER, [fact]))
    assert [finding.code for finding in plan.findings] == ["correction"] * len(totals)
    if fact != "prices":
        assert list_announced_cents(plan) == {name: cents for (name, _), cents in totals.items()}
    assert plan.needs_key == (fact == "prices")
    books.apply(action, plan)
    assert (books.list_facts(), books.close(DECEMBER)) == ([], totals)
    edit_settings(books.office, **first)
    books.apply(action)
    assert books.close(JANUARY) == {key: -cents for key, cents in totals.items()}


def test_a_correction_is_not_applied_if_the_fee_changed_after_its_preview(books):
    edit_settings(books.office, fee_per_month=3)
    plan = books.plan(action := CorrectPeriod(NOVEMBER, ["fees"]))
    edit_settings(books.office, fee_per_month=30)
    with pytest.raises(InputError) as caught:
        books.apply(action, plan)
    assert (caught.value.problems[0].code, books.list_facts()) == ("plan_outdated", ["fees"])


def test_a_fact_that_does_not_differ_is_rejected(books):
    edit_settings(books.office, fee_per_month=3)
    for facts in (["vat"], ["fees", "price"], []):
        raise_code(books.apply, CorrectPeriod(NOVEMBER, facts))
    assert list_waiting_rows(books.office) == []


def test_a_producers_vat_is_corrected_on_a_credit_note(books):
    join(books.office, write_table(status="standard"))
    books.apply(AddManualRow("Ada", 100, "Not part of the correction"))
    assert list_announced_cents(books.apply(CorrectPeriod(NOVEMBER, ["vat:m2"]))) == {"Sun": -32}
    books.apply(WithdrawManualRow(1))
    assert books.close(DECEMBER) == {("Sun", "self_billed"): 32}
    assert [
        (line.vat.category, line.net_cents, line.is_supply, line.adjustment.period, line.last_day)
        for line in books.new[0].lines
    ] == [("E", -160, True, NOVEMBER, DAYS[1]), ("S", 160, True, NOVEMBER, DAYS[1])]


def list_purchases(books):
    rows = compute_result(read_records(books.office), 2027).vat
    return {row.category: row.net_cents for row in rows if row.side == "purchases"}


def test_the_books_reverse_a_corrected_amount_in_the_category_that_had_it(books):
    assert list_purchases(books) == {"O": 160}
    join(books.office, write_table(status="standard"))
    books.apply(CorrectPeriod(NOVEMBER, ["vat:m2"]))
    books.close(DECEMBER)
    assert list_purchases(books) == {"S": 160}
    books.apply(CancelDocument("2027-0003"))
    assert books.close(NOVEMBER) == {("Sun", "self_billed"): 160}
    assert Translator(books.new[0].language).render(VAT_ALREADY_CORRECTED) in books.new[0].notes
    assert list_purchases(books) == {"S": 160}


@pytest.mark.parametrize("is_upgraded", [False, True])
def test_fees_follow_a_late_handover_at_the_invoiced_rate(books, is_upgraded):
    if is_upgraded:
        forget_facts(books)
    edit_settings(books.office, fee_per_month=9)
    join(books.office, HANDOVER)
    assert books.close(DECEMBER, accept=["first_day_missing"]) == {
        ("Ada", "invoice"): -692,
        ("Ben", "invoice"): 692,
    }
    books.apply(CancelDocument(books.new[1].number))
    assert books.close(DECEMBER) == {("Ben", "invoice"): 692}
    assert books.close(JANUARY, accept=["first_day_missing"]) == {}


def test_an_upgrade_accepts_fees_that_did_not_follow_a_handover(books):
    join(books.office, HANDOVER)
    forget_facts(books)
    assert books.close(DECEMBER) == {("Ada", "invoice"): -192, ("Ben", "invoice"): 192}
    assert "fees_accepted" in books.codes
    books.apply(CorrectPeriod(NOVEMBER, ["fees"]))
    assert books.close(JANUARY) == {("Ada", "invoice"): -500, ("Ben", "invoice"): 500}


def test_a_replacement_repeats_the_fees_that_an_upgrade_has_accepted(books):
    join(books.office, HANDOVER)
    forget_facts(books)
    books.close(DECEMBER)
    number = "2027-0001"
    for _ in range(2):  # The second replacement must not add up both cancelled invoices.
        books.apply(CancelDocument(number))
        books.close(NOVEMBER, accept=["setting_differs"])
        (invoice,) = books.new
        assert [line.net_cents for line in invoice.lines if line.is_fee] == [500]
        number = invoice.number


def test_only_fees_that_a_period_has_billed_or_would_bill_monthly_differ(books):
    fees = [
        ("levy", "once", "11-30"),
        ("meter", "meter-month", "11-30"),
        ("later", "member-month", "12-01"),
    ]
    tables = (
        f'[fees.{key}]\ntext = "{key}"\nper = "{per}"\namount = {{2026-{day} = 3}}\n'
        for key, per, day in fees
    )
    edit_settings(books.office, "".join(tables), fee_per_month=0)
    (difference,) = list_differences(books.office, NOVEMBER)
    assert difference.present == "meter (meter-month) 2026-11-01: 0; 2026-11-30: 3"
    plan = books.plan(CorrectPeriod(NOVEMBER, ["fees"]))
    assert list_announced_cents(plan) == {"Ada": 10 - 500, "Sun": 10 - 500}


def test_a_one_off_fee_is_corrected_to_its_new_amount(books):
    table = '[fees.levy]\ntext = "Levy"\nper = "once"\namount = {2026-11-30 = 10}'
    edit_settings(books.office, table)
    assert books.close(DECEMBER) == {("Ada", "invoice"): 1000, ("Sun", "invoice"): 1000}
    edit_settings(books.office, amount="{2026-11-30 = 7.5}")
    assert books.list_facts() == []
    (difference,) = list_differences(books.office, DECEMBER)
    assert (difference.billed, difference.present) == (
        "levy 10, fee_per_month 5",
        "levy 7.5, fee_per_month 5",
    )
    books.apply(CorrectPeriod(DECEMBER, ["fees"]))
    assert books.close(JANUARY) == {("Ada", "invoice"): -250, ("Sun", "invoice"): -250}


def test_fees_are_final_with_the_energy(books):
    end_period(books.folder, NOVEMBER)
    join(books.office, HANDOVER)
    assert books.close(DECEMBER) == {}


@pytest.mark.parametrize(
    ("setting", "cents"),
    [({"shared": 20}, 820), ({"fee_per_month": 3}, 492), ({"vat": '"standard"'}, 830)],
)
@pytest.mark.parametrize("edits_first", [False, True])
def test_a_replacement_adopts_only_edits_after_the_cancellation(books, setting, cents, edits_first):
    edit_settings(books.office, **(setting if edits_first else {}))
    books.apply(CancelDocument("2027-0001"))
    join(edit_settings(books.office, **setting), write_table())
    assert books.close(NOVEMBER, accept=["setting_adopted", "setting_differs"]) == {
        ("Ada", "invoice"): 692 if edits_first else cents
    }
    assert books.codes == ["setting_differs" if edits_first else "setting_adopted"]


@pytest.mark.parametrize(("price", "cents"), [("{2026-11-29 = 20}", 320), (20, 192)])
def test_closing_warns_of_an_edited_price_only_if_it_is_not_billed(tmp_path, price, cents):
    office = new_office(tmp_path, write_table())
    take(office, *(day_file(tmp_path, day) for day in DAYS))
    books = Books(edit_settings(office, shared=price).folder)
    assert books.close(NOVEMBER, accept=["setting_differs"])["Ada", "invoice"] == cents
    assert ("setting_differs" in books.codes) == (cents == 192)


def test_a_payout_counts_towards_the_replacement_of_its_credit_note(books):
    key, today = unlock(books.folder / KEY), date(2027, 2, 3)
    path = statement(books.folder.parent, ("2027-0003", "-1,60"))
    path.write_text(path.read_text("utf-8").replace("10.12.2026", "03.02.2027"), "utf-8")
    book(books.office, [path], key, today)
    books.apply(CancelDocument("2027-0003"))
    edit_settings(books.office, delivered=11)
    books.apply(CorrectPeriod(NOVEMBER, ["prices"]))
    assert books.close(NOVEMBER, accept=["setting_adopted"]) == {("Sun", "self_billed"): 176}
    (note,) = books.new
    assert (note.replaces, note.paid_cents, note.due_cents) == ("2027-0003", 160, 16)
    books.apply(CancelDocument(note.reference))
    cancellation = issued_documents(books.office)[-1].document
    assert (cancellation.cancels, cancellation.replaces) == (note.number, "")
    assert (cancellation.due_cents, cancellation.due, cancellation.notes) == (-176, today, ())


def test_a_replacement_does_not_adopt_another_members_status(books):
    books.apply(CancelDocument("2027-0001"))
    join(books.office, write_table(status="standard"))
    books.close(NOVEMBER)
    assert (books.codes, books.close(DECEMBER, accept=["first_day_missing"])) == ([], {})


def test_a_manual_row_is_billed_once_with_the_vat_of_its_period(books):
    edit_settings(books.office, vat='"standard"')
    books.apply(AddManualRow("Ada", -100, "Refund", NOVEMBER))
    books.apply(AddManualRow("Ada", 1000, "Cable"))
    books.apply(AddManualRow("Ada", 350, "Returned debit", has_vat=False))
    books.apply(AddManualRow("Sun", 200, "Old days", on_credit_note=True))
    assert any(
        "manual row" in str(text)
        for text in list_obstacles(books.office, Community(books.folder).list_members()[0])
    )
    assert books.close(DECEMBER, accept=["first_day_missing"]) == {
        ("Ada", "invoice"): 1450,
        ("Sun", "self_billed"): 200,
    }
    raise_code(books.apply, WithdrawManualRow(2))
    books.apply(CancelDocument(books.new[0].number))
    books.apply(WithdrawManualRow(2))
    assert (
        books.close(DECEMBER, accept=["first_day_missing"]),
        books.close(JANUARY, accept=["first_day_missing"]),
    ) == ({("Ada", "invoice"): 250}, {})


@pytest.mark.parametrize(
    "row",
    [
        AddManualRow("Nobody", 100, "Fee"),
        AddManualRow("Ada", 0, "Fee"),
        AddManualRow("Ada", 10**9, "Fee"),
        AddManualRow("Ada", 100, " "),
        AddManualRow("Ada", 100, "Fee\x00"),
        AddManualRow("Ada", 100, "Fee", DECEMBER),
        AddManualRow("Ada", 100, "First"),
    ],
)
def test_an_invalid_manual_row_is_rejected(books, row):
    books.apply(AddManualRow("Ada", 100, "First"))
    raise_code(books.apply, row)
    assert len(list_waiting_rows(books.office)) == 1


def test_a_manual_row_may_reach_the_limits_of_its_amount_and_its_text(books):
    for cents, text in ((1, "x"), (-(10**8), "x" * 100)):
        row = books.plan(AddManualRow("Ada", cents, f" {text}\n")).preview
        assert row[:7] == (0, "m1", "invoice", text, cents, "", True)
    with pytest.raises(InputError) as error:
        books.plan(AddManualRow("Ada", 10**8 + 1, "x" * 101, DECEMBER))
    assert [problem.where for problem in error.value.problems] == ["amount", "text", "period"]


def test_a_lock_covers_earlier_years_and_asks_about_their_unmatched_entries(books):
    path = statement(books.folder.parent, ("Unknown", "1,23"))
    book(books.office, [path], unlock(books.folder / KEY), date(2027, 2, 3))
    raise_code(books.plan, LockYear(2026, is_locked=False))
    assert not books.plan(LockYear(2025)).findings
    finding, missing = books.apply(
        LockYear(2026), accept=["unmatched_entries", "statement_needed"]
    ).findings
    assert missing.code == "statement_needed"
    assert (finding.code, finding.level, finding.values) == (
        "unmatched_entries",
        "confirm",
        {"count": 1},
    )
    for year in (2025, 2026):
        raise_code(books.plan, LockYear(year))
    assert not books.plan(LockYear(2026, is_locked=False)).findings
    books.apply(LockYear(2025, is_locked=False))
    assert read_locked_year(books.folder) == 2024


def test_a_locked_year_takes_no_entries(books):
    entry = AddCashEntry(date(2026, 12, 31), -100, "Stamps", Category("Office"))
    raise_code(books.apply, LockYear(2027))
    books.apply(LockYear(2026))
    assert raise_code(books.apply, entry) == {"year_locked"}
    books.apply(replace(entry, day=entry.day + timedelta(1)))
    books.apply(LockYear(2026, is_locked=False))
    books.apply(entry)


def test_a_document_is_not_dated_in_a_locked_year(tmp_path):
    office = new_office(tmp_path, write_table())
    take(office, *(day_file(tmp_path, day) for day in DAYS))
    (books := Books(office.folder)).apply(LockYear(2026))
    assert raise_code(books.plan, ClosePeriod(NOVEMBER, date(2026, 12, 3))) == {"year_locked"}
    assert len(books.close(NOVEMBER)) == 2


def plant(**changes):
    return lambda lines: (replace(lines[0], **changes), *lines[1:])


@pytest.mark.parametrize(
    "tamper",
    [
        plant(quantity_milli=-8000, net_cents=-96),
        plant(price_micro=120_001),
        plant(quantity_milli=-8000, price_micro=60_000),
        plant(net_cents=-47),
        lambda lines: (
            replace(lines[0], vat=replace(lines[0].vat, category="S", rate_permille=100)),
            *lines[1:],
        ),
        lambda lines: lines[1:],
        lambda lines: lines[:1],
        lambda lines: (*lines, lines[-1]),
    ],
)
def test_a_wrong_row_in_a_draft_stops_the_close(books, monkeypatch, tamper):
    take(books.office, day_file(books.folder.parent, DAYS[0], sun=0.5))
    books.apply(AddManualRow("Ada", 100, "Cable"))
    write = closing.documents_of

    def write_wrongly(*arguments, **options):
        return [
            replace(item, lines=tamper(item.lines)) if item.member.name == "Ada" else item
            for item in write(*arguments, **options)
        ]

    monkeypatch.setattr(closing, "documents_of", write_wrongly)
    assert raise_code(books.apply, ClosePeriod(DECEMBER)) == {"total_unexplained"}
    assert len(issued_documents(books.office)) == 3


def test_rows_name_their_days_and_their_meter(tmp_path):
    table = (
        "Name;Zählpunkt;Richtung;von;Preis ct/kWh\n"
        f"Ada;{ADA};Verbrauch;29.11.2026;\nAda;{BEN};Verbrauch;29.11.2026;9\nSun;{SUN};Erzeugung;29.11.2026;\n"
    )
    office = edit_settings(new_office(tmp_path, table), shared="{2026-01-01 = 12, 2026-11-30 = 14}")
    take(office, *(day_file(tmp_path, day, ben=True) for day in DAYS))
    (books := Books(office.folder)).close(NOVEMBER)
    rows = {
        line.price_micro: (line.what[-33:], line.first_day.day, line.last_day.day)
        for line in books.new[0].lines
    }
    assert not any(SUN in line.what for line in books.new[1].lines)
    assert rows == {120_000: (ADA, 29, 29), 140_000: (ADA, 30, 30), 90_000: (BEN, 1, 30)}


def test_a_credit_note_names_the_plants_of_each_price_on_their_last_day(tmp_path):
    rows = (f"Ada;{ADA};Verbrauch;", f"Sun;{BEN};Erzeugung;9", f"Sun;{SUN};Erzeugung;")
    table = "".join(f"{row};30.11.2026;30.11.2026\n" for row in rows)
    office = new_office(tmp_path, f"Name;Zählpunkt;Richtung;Preis ct/kWh;von;bis\n{table}")
    take(office, day_file(tmp_path, DAYS[1], ben=True))
    (books := Books(office.folder)).close(NOVEMBER)
    points = {line.price_micro: line.what.rpartition(", ")[2] for line in books.new[1].lines}
    assert points == {90_000: BEN, 100_000: SUN}


@date_rehearsals_by_wall_clock()
def test_a_trading_community_corrects_its_vat(tmp_path):
    books = Books(trading_invoices.invoice_november(tmp_path))
    invoices = [
        row.document for row in issued_documents(books.office) if row.document.kind == "invoice"
    ]
    edit_settings(books.office, vat='"small_business"')
    assert books.list_facts() == ["vat"]
    books.apply(CorrectPeriod(NOVEMBER, ["vat"]))
    refunds = {item.member.name: item.net_cents - item.total_cents for item in invoices}
    trading_invoices.trade(books.folder, 33, 1)
    books.close(DECEMBER, accept=["market_estimates"])
    for document in (item for item in books.new if item.member.name in refunds):
        lines = tuple(line for line in document.lines if line.type == "vat-correction")
        assert replace(document, lines=lines).total_cents == refunds.pop(document.member.name) < 0
    assert not refunds


def test_a_sellers_vat_is_corrected_after_the_contract_has_ended(tmp_path):
    books = Books(seller_invoices.make_market(tmp_path).folder)
    books.close(NOVEMBER)
    (invoice,) = (item for item in books.new if item.seller.name == "Sol")
    join(books.office, seller_invoices.TABLE.replace("standard", "small_business"))
    books.apply(CorrectPeriod(NOVEMBER, books.list_facts()))
    assert books.close(DECEMBER) == {("Ada", "invoice"): invoice.net_cents - invoice.total_cents}
    assert (books.new[0].seller.name, books.new[0].is_direct) == ("Sol", False)
    assert books.close(JANUARY) == {}


def test_a_farmers_correction_adopts_the_buyers_status_on_which_its_rate_depends(tmp_path):
    books = Books(seller_invoices.make_market(tmp_path).folder)
    books.close(NOVEMBER)
    table = seller_invoices.TABLE.replace("standard", "flat_rate_farmer")
    join(books.office, table.replace("013000;;;", "013000;standard;ATU13585627;"))
    books.apply(CorrectPeriod(NOVEMBER, books.list_facts()))
    books.close(DECEMBER, accept=["first_day_missing"])
    (correction,) = (item for item in books.new if item.seller.name == "Sol")
    assert {line.vat.rate_permille for line in correction.lines} == {200, 130}


def test_a_later_cancellation_leaves_the_set_offs_of_a_locked_year_alone(books):
    def read(year):
        return compute_producer_statements(read_records(books.office), year)[0]

    move_clock(date(2027, 6, 1))
    books.apply(CancelDocument("2027-0003"))
    books.close(NOVEMBER)  # The new credit note is set off against Sun's overdue fee.
    move_clock(date(2028, 1, 10))
    books.apply(LockYear(2027), accept=["statement_needed"])
    locked = read(2027)
    assert (locked.set_off_cents, locked.closing_cents) == (160, 0)
    books.apply(CancelDocument("2027-0002"))
    assert read(2027) == locked
    later = read(2028)
    assert (later.opening_cents, later.set_off_cents, later.closing_cents) == (0, -160, 160)
    books.close(NOVEMBER)
    assert read(2027) == locked
