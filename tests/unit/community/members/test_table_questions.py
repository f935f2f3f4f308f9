"""An edited or older member table changes no money without a question."""

from datetime import date

import pytest
from tests.support.community_folder import ADA, BEN, BOOKED, SUN, days_file
from tests.support.questions import apply_as_person
from tests.unit.apps.web.office_client import clicking

from gridpact import Community
from gridpact.community.actions.billing.issuance.close import preview
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.founding import Founding, create_community
from gridpact.community.actions.members.edits import EraseMember, ImportMembers
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.actions.types import Plan
from gridpact.community.database.replaced_values import read_replaced_values
from gridpact.community.findings import Level
from gridpact.community.members.directory import read_people
from gridpact.community.office import SETTINGS, Office
from gridpact.community.views.corrections.questions import list_undated_changes
from gridpact.community.views.members.table_questions import check_restored_accounts
from gridpact.community.views.questions import check_questions, list_questions
from gridpact.core.errors import InputError
from gridpact.markets.sharing.rules import SharingKey

DAYS = [date(2026, 11, day) for day in (28, 29, 30)]
ROW = {"name": "Ada", "metering point": ADA, "direction": "consumption", "from": DAYS[0]}
PLANT = {"name": "Sun", "metering point": SUN, "direction": "generation"}
JOINER = {"name": "Ben", "metering point": BEN, "from": "2026-12-05"}
ACCOUNT = {"IBAN": "AT483200000012345864"}
MANDATE = ACCOUNT | {"mandate date": "2026-01-01"}


REVERSALS = "mandate_restored", "table_reverts_member"


def list_ids(folder):
    names = (question.id for question in list_questions(Office.open(folder)))
    return [name for name in names if name.startswith(("table:", "first-day:", "column:"))]


def enter(folder, *changes, asks=()):
    """Import a table with a row for each change to Ada's, and return the open questions."""
    rows = [ROW | change for change in (*changes, PLANT)]
    header = list(dict.fromkeys(key for row in rows for key in row))
    lines = [header, *([str(row.get(key, "")) for key in header] for row in rows)]
    path = folder.parent / "members.csv"
    path.write_text("\n".join(map(";".join, lines)), "utf-8")
    apply_as_person(folder, ImportMembers(path), *asks)
    return list_ids(folder)


def start(office, first_row, key=SharingKey.STATIC, asks=()):
    folder = office.folder.parent / "static"
    create_community(folder, (office.folder / SETTINGS).read_text("utf-8"), Founding(key=key), None)
    enter(folder, first_row, asks=asks)
    Community(folder).apply(ImportReadings([days_file(folder.parent / "days.csv", DAYS)]))
    return folder


def sum_cents(folder):
    return preview(Office.open(folder), "2026-11", BOOKED)[0].documents[0].total_cents


@pytest.mark.parametrize(
    ("older", "newer", "subject"),
    [
        (MANDATE, ACCOUNT, "mandate"),
        (ACCOUNT, MANDATE, "mandate"),
        (ACCOUNT, {"IBAN": "DE89370400440532013000"}, "iban"),
        ({}, {"to": DAYS[1]}, "days"),
        ({"to": DAYS[2]}, {"to": DAYS[1]}, "days"),
        (
            {"vat": "private, standard from 2027-01-01"},
            {"vat": "private, standard from 2027-02-01"},
            "vat",
        ),
    ],
)
def test_an_older_table_is_asked_about_until_it_is_undone_or_confirmed(
    office, older, newer, subject
):
    folder, question = start(office, older), f"table:{subject}:m1"
    assert enter(folder, newer) == []
    for _ in range(2):
        assert enter(folder, older, asks=REVERSALS) == [question]
    assert bool(check_restored_accounts(Office.open(folder))) == (subject in {"mandate", "iban"})
    assert enter(folder, newer) == []
    assert enter(folder, older, asks=REVERSALS) == [question]
    Community(folder).apply(LeaveAsItIs(question))
    assert enter(folder, older) == []


def test_lost_days_need_no_history_and_a_return_asks_nothing(office):
    left = {"to": DAYS[2]}
    folder = start(office, left)
    for change in ({"to": ""}, {"from": ""}, {"from": DAYS[1]}, {"state": "requested"}):
        assert enter(folder, left | change, asks=REVERSALS) == ["table:days:m1"]
        assert enter(folder, left) == []
    assert enter(folder, left, {"from": "2027-03-01"}) == []


def test_an_unread_column_of_factors_is_asked_about(office):
    folder = start(
        office, {"Participation factor": "50%", "Fixed share": ""}, asks=["column_doubtful"]
    )
    assert list_ids(folder) == ["column:Participation factor"]


@pytest.mark.parametrize("label", ["Individual price", "Individueller Preis", "Own price"])
def test_an_unread_column_named_like_the_form_s_price_is_asked_about(office, label):
    assert list_ids(start(office, {label: "0.2"}, asks=["column_doubtful"])) == [f"column:{label}"]


def test_erasure_deletes_the_replaced_values(office):
    folder = start(office, {})
    for change in (MANDATE, {}, MANDATE):
        enter(folder, {}, JOINER | change | {"state": "refused"}, asks=REVERSALS)
    assert list_ids(folder)
    Community(folder).apply(EraseMember("Ben"), accept=["erasure_final"])
    assert not read_replaced_values(folder)


def test_a_share_that_is_lowered_for_a_joiner_leaves_earlier_days_alone(office):
    folder = start(office, {"share": "100%"})
    rows = {"share": "25%"}, JOINER | {"share": "75%"}
    assert enter(folder, *rows) == ["first-day:members.share"]
    assert list_undated_changes(Office.open(folder))[0].first_day == date(2026, 12, 5)
    with clicking(folder, today=BOOKED) as client:
        assert 'value="2026-12-05"' in client.get("/office/corrections").text
    people = read_people(folder)
    with pytest.raises(InputError):  # Both shares would hold on the 5th.
        Community(folder).apply(SetFirstDay("members.share", date(2026, 12, 6)))
    assert read_people(folder) == people
    Community(folder).apply(SetFirstDay("members.share", date(2026, 12, 5)))
    assert enter(folder, *rows) == []
    assert sum_cents(folder) == 3 * 8 * 12


def test_without_fixed_shares_only_the_factor_needs_a_first_day(office):
    folder = start(office, {}, SharingKey.DYNAMIC)
    assert enter(folder, {"share": "9%", "participation": "50%"}) == ["first-day:members.factor"]
    Community(folder).apply(SetFirstDay("members.factor", DAYS[2]))
    assert sum_cents(folder) == (8 + 8 + 4) * 12


def test_a_remark_on_a_member_is_a_warning_only_when_that_member_changes(office):
    folder = start(office, {"share": 100, "mandate date": "2026-01-01"})
    path = folder.parent / "members.csv"

    def list_levels():
        findings = Community(folder).plan(ImportMembers(path)).findings
        return [finding.level for finding in findings if finding.code == "member_remark"]

    assert list_levels() == [Level.NOTE]
    path.write_text(path.read_text("utf-8").replace("Ada", "Ada Moser"), "utf-8")
    assert list_levels() == [Level.WARNING]


def test_each_open_question_about_a_table_stops_the_close(office):
    folder = start(office, {"share": "100%", "to": DAYS[2], "price": 0.12})
    change = {"share": "25%", "Participation factor": "50%", "price": 0.12}
    enter(folder, change, asks=["column_doubtful", "table_reverts_member"])
    plan = Plan(None, check_questions(Office.open(folder), "2026-11"))
    codes = {finding.code for finding in plan.questions}
    assert codes == {"first_day_missing", "column_doubtful", "table_reverts_member"}


@pytest.mark.parametrize(
    ("column", "older", "newer", "key"),
    [
        ("share", "100%", "25%", "members.share"),
        ("participation", "100%", "50%", "members.factor"),
        ("price", 0.12, 0.14, "members.price"),
        ("vat", "private", "standard", "vat:m1"),
    ],
)
def test_the_right_table_undoes_an_older_one_with_its_first_days(office, column, older, newer, key):
    row = {"direction": "generation"} if column == "vat" else {}
    folder = start(office, row | {column: older})
    enter(folder, row | {column: newer})
    Community(folder).apply(SetFirstDay(key, DAYS[1]))
    people = read_people(folder)
    for _ in range(2):
        assert enter(folder, row | {column: older})
        assert enter(folder, row | {column: newer}) == []
        assert read_people(folder) == people


def test_a_mistyped_first_day_is_moved_by_a_table_with_both_rows(office):
    folder = start(office, {}, SharingKey.DYNAMIC)
    half = {"participation": "50%"}
    enter(folder, half)
    Community(folder).apply(SetFirstDay("members.factor", DAYS[1]))
    assert enter(folder, {"to": DAYS[1]}, half | {"from": DAYS[2]}) == []
    assert sum_cents(folder) == (8 + 8 + 4) * 12
    # The treasurer's usual table must not bring the mistyped day back.
    assert enter(folder, half) == []
    assert sum_cents(folder) == (8 + 8 + 4) * 12
