"""The checks before `close` and `bank sepa`, through the actions and pages that run them."""

import shutil
from dataclasses import replace
from datetime import date

import msgspec
import pytest
from tests.support.clock import move_clock
from tests.support.questions import apply_after_stop
from tests.support.sepa_office import NEW_IBAN, build_office, close_month, configure, edit_members
from tests.support.trading_community import run
from tests.unit.apps.web.office_client import clicking

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.payments.bank_files import CreateBankFiles
from gridpact.community.actions.payments.bookings import book, draft_booking
from gridpact.community.actions.payments.reminders import Remind, identify_reminder
from gridpact.community.database.versions import read_version
from gridpact.community.members.directory import read_people
from gridpact.community.office import KEY, Office
from gridpact.community.payments.balances import batches_of, entries_of
from gridpact.community.payments.imports import undo_import
from gridpact.community.views.billing.checks import _find_exceeded, check_statements
from gridpact.node.signer.keyfile import unlock

TODAY, OWN = date(2026, 8, 3), "AT611904300234573201"
NO_MANDATE = ";M-3;11.01.2026", ";;"


@pytest.fixture(scope="module")
def june_folder(tmp_path_factory):
    """Ben pays by transfer, and the others by SEPA file."""
    office = build_office(tmp_path_factory.mktemp("june"))
    edit_members(office, NO_MANDATE)
    close_month(office, 6)
    return office.folder


@pytest.fixture
def office(june_folder, tmp_path):
    move_clock(TODAY)
    return Office.open(shutil.copytree(june_folder, tmp_path / "c"))


def write_statement(office, day, opening, cents, account=OWN):
    """Write a CAMT.053 with one row, which pays no invoice."""

    def amount(value):
        sign = "CRDT" if value >= 0 else "DBIT"
        return f'<Amt Ccy="EUR">{abs(value) / 100:.2f}</Amt><CdtDbtInd>{sign}</CdtDbtInd>'

    balances = "".join(
        f"<Bal><Tp><CdOrPrtry><Cd>{code}</Cd></CdOrPrtry></Tp>{amount(value)}"
        f"<Dt><Dt>2026-{day}</Dt></Dt></Bal>"
        for code, value in (("OPBD", opening), ("CLBD", opening + cents))
    )
    row = f"<Ntry>{amount(cents)}<BookgDt><Dt>2026-{day}</Dt></BookgDt></Ntry>" if cents else ""
    path = office.folder.parent / f"{day}.xml"
    path.write_text(
        f"<Document><BkToCstmrStmt><Stmt><Acct><Id><IBAN>{account}</IBAN></Id></Acct>"
        f"{balances}{row}</Stmt></BkToCstmrStmt></Document>"
    )
    return path


def load(office, *statement, **options):
    path = write_statement(office, *statement)
    return book(office, [path], unlock(office.folder / KEY), TODAY, **options)


def load_table(office, *rows):
    (path := office.folder.parent / "rows.csv").write_text("\n".join(["Datum;Text;Betrag", *rows]))
    book(office, [path], unlock(office.folder / KEY), TODAY, direction="in")


def list_codes(findings):
    return [item.code for item in findings]


def plan_both(office):
    """Return the findings before closing July, and those before writing the SEPA files."""
    return [
        action.plan(office, TODAY).findings
        for action in (ClosePeriod("2026-07"), CreateBankFiles())
    ]


def test_a_gap_is_reported_everywhere_until_its_statement_comes(office):
    load(office, "07-05", 10_000, 1200)
    assert "€15.00" in run(
        "community", "bank", "import", office.folder, write_statement(office, "07-25", 9700, 600)
    )
    (gap,) = check_statements(office)
    assert (gap.code, gap.values["difference"]["amount_nano"]) == ("statement_gap", -15 * 10**9)
    assert all(gap in findings for findings in plan_both(office))
    actions = ClosePeriod("2026-07"), CreateBankFiles()
    stops = [gap in action.plan(office, date(2026, 8, 3)).questions for action in actions]
    assert stops == [False, True]
    assert str(gap) in run("community", "status", office.folder)
    with clicking(office.folder) as browser:
        for path in ("closing/2026-07/preview", "payments/files", "payments/reminders"):
            assert 'data-finding="statement_gap"' in browser.get(f"/office/{path}").text
    later = write_statement(office, "07-28", 10_300, 100)
    assert str(gap) not in run("community", "bank", "import", office.folder, later)
    load(office, "07-15", 11_200, -1500)
    assert check_statements(office) == []


def test_rows_without_balances_fill_a_gap_and_are_compared_with_the_bank(office):
    load(office, "07-05", 10_000, 1200)
    load(office, "07-25", 9700, 600)
    load_table(office, "15.07.2026;Rent;-15,00")
    assert check_statements(office) == []
    load(office, "07-15", 11_200, -1500, ignored=["07-15.xml:1"])  # It is no second payment.
    (difference,) = check_statements(office)
    assert difference.code == "balance_differs"
    assert difference.values["booked"]["amount_nano"] == 88 * 10**9
    book(office, [], unlock(office.folder / KEY), TODAY, duplicates=["E4"])
    assert check_statements(office) == []


def test_a_statement_without_rows_counts_once(office):
    load(office, "07-05", 10_000, 1200)
    path = write_statement(office, "07-25", 9700, 0)
    assert draft_booking(office, [path], TODAY).has_news
    load(office, "07-25", 9700, 0)
    assert list_codes(check_statements(office)) == ["statement_gap"]
    version = read_version(office.folder)
    assert not draft_booking(office, [path], TODAY).has_news
    load(office, "07-05", 10_000, 1200)
    assert read_version(office.folder) == version


def test_an_undone_import_takes_its_balances_with_it(office):
    load(office, "07-05", 10_000, 1200)
    added = load(office, "07-25", 9700, 600).added
    undo_import(office, added, (), unlock(office.folder / KEY))
    assert check_statements(office) == []
    load(office, "07-25", 9700, 600)
    assert list_codes(check_statements(office)) == ["statement_gap"]


def test_each_account_has_its_own_balances(office):
    load(office, "07-05", 10_000, 1200)
    load(office, "07-15", 0, 700, NEW_IBAN, account=NEW_IBAN)
    load(office, "07-25", 11_200, 600)
    office = configure(office, iban=f'"{NEW_IBAN}"')
    load(office, "07-30", 700, 300, NEW_IBAN)
    assert check_statements(office) == []


@pytest.mark.parametrize(("gap_end", "is_withheld"), [("07-02", False), ("07-25", True)])
def test_no_reminder_is_written_for_an_invoice_that_a_gap_may_have_paid(
    office, gap_end, is_withheld
):
    (letter,) = Remind().plan(office, TODAY).preview.letters
    load(office, "06-20", 10_000, 1200)
    load(office, gap_end, 11_296, 600)
    plan = Remind().plan(office, TODAY)
    assert plan.preview.letters == ([] if is_withheld else [letter])
    assert ("missing_statement" in list_codes(plan.findings)) == is_withheld
    assert Remind(selected=[identify_reminder(letter)]).plan(office, TODAY).preview.letters == [
        letter
    ]


@pytest.mark.parametrize(("fee", "names"), [(15, []), (100, ["Ada Moser", "Ben Kern"])])
def test_an_amount_far_above_the_earlier_ones_is_named(office, fee, names):
    office = configure(office, fee_per_month=f"{{2026-01-01 = 0, 2026-07-01 = {fee}}}")
    findings = ClosePeriod("2026-07").plan(office, TODAY).findings
    assert [item.values["name"] for item in findings if item.code == "unusual_total"] == names
    close_month(office, 7)
    findings = CreateBankFiles().plan(office, TODAY).findings
    assert [item.values["name"] for item in findings if item.code == "unusual_total"] == names[:1]


def test_an_amount_far_below_the_earlier_ones_is_named(tmp_path):
    office = configure(build_office(tmp_path), fee_per_month=100)
    close_month(office, 6)
    assert "unusual_total" not in list_codes(ClosePeriod("2026-07").plan(office, TODAY).findings)
    office = configure(office, fee_per_month=1)
    assert "unusual_total" in list_codes(ClosePeriod("2026-07").plan(office, TODAY).findings)


@pytest.mark.parametrize(
    ("directions", "cents", "is_unusual"),
    [
        ((True, False), 35_000, True),
        ((False, True), 35_000, True),
        ((True, True), 35_000, False),
        ((True, True), 45_000, True),
        ((True, False), 500, True),
        ((False, True), 500, False),
        ((True, True), 500, False),
    ],
)
def test_the_amounts_of_a_member_with_a_plant_may_follow_the_seasons(
    office, directions, cents, is_unusual
):
    person = read_people(office.folder)[0]
    holding = replace(person.member.holdings[0], takes=directions[0], gives=directions[1])
    person = msgspec.structs.replace(person, member=replace(person.member, holdings=(holding,)))
    assert (_find_exceeded(person, cents, [10_000]) is not None) == is_unusual


def test_books_that_differ_from_the_banks_balance_stop_the_bank_files(office):
    load_mt940(office)
    load_table(office, "15.06.2026;Gift;99,00")
    apply_after_stop(office.folder, CreateBankFiles(), "balance_differs")
    assert batches_of(office)


def load_mt940(office):
    """Import a statement that opens on 1 June and has its only row on 14 July."""
    (path := office.folder.parent / "july.sta").write_text(
        f":20:1\n:25:{OWN}\n:28C:1\n:60F:C260601EUR100,00\n:61:2607140714C10,71NTRFNONREF\n"
        ":86:152?00Buchung?20SVWZ+Strom\n:62F:C260731EUR110,71\n"
    )
    book(office, [path], unlock(office.folder / KEY), TODAY)
    assert not draft_booking(office, [path], TODAY).has_news


def test_the_books_are_compared_from_the_date_of_the_opening_balance(office):
    load_mt940(office)
    load_table(office, "15.06.2026;Gift;99,00")
    assert list_codes(check_statements(office)) == ["balance_differs"]


@pytest.mark.parametrize(
    ("row", "state"),
    [
        ("16.07.2026;Strom", "possible_duplicate"),
        ("19.07.2026;Strom", "unmatched"),
        ("16.07.2026;Gift", "unmatched"),
    ],
)
def test_a_row_without_a_payer_may_repeat_one_of_a_near_day_with_its_words(office, row, state):
    load_mt940(office)
    load_table(office, f"{row};10,71")
    assert entries_of(office)[2].state == state
    assert bool(check_statements(office)) == (state == "unmatched")


@pytest.mark.parametrize("openings", [(100, 110, 110, 100), (110, 100)])
def test_balances_reveal_a_second_equal_payment_in_the_rest_of_a_day(office, openings):
    for number, opening in enumerate(openings):
        (path := office.folder.parent / f"{number}.sta").write_text(
            f":20:1\n:25:{OWN}\n:28C:1\n:60F:C260714EUR{opening},00\n"
            f":61:2607140714C10,00NTRFNONREF\n:86:Strom\n:62F:C260714EUR{opening + 10},00\n"
        )
        book(office, [path], unlock(office.folder / KEY), TODAY)
    assert list_codes(check_statements(office)) == ["balance_differs"]
    assert [e.state for e in entries_of(office).values()] == ["unmatched", "possible_duplicate"]
    book(office, [], unlock(office.folder / KEY), TODAY, ignored=["E2"])
    assert check_statements(office) == []
