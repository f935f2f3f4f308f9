"""Fees by quarter, year, metering point, group and role, and fees outside VAT."""

from datetime import UTC, date, datetime

import pytest
from tests.support.community_folder import (
    ADA,
    BEN,
    SUN,
    TODAY,
    day_file,
    join,
    month,
    new_office,
    take,
)
from tests.support.document_cases import MEMBER
from tests.support.questions import perform
from tests.support.tariff_settings import close_period, edit_settings

from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.member_documents import documents_of
from gridpact.community.actions.corrections.differences import AnswerDifferences
from gridpact.community.actions.corrections.timeline import SetFirstDay
from gridpact.community.actions.members.edits import EditMember, ImportMembers
from gridpact.community.actions.requests import Request
from gridpact.community.actions.types import Session
from gridpact.community.database.connection import read_database, write_database
from gridpact.community.database.members import erase_member
from gridpact.community.member_types import Holding, Member
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.members.sites import Site
from gridpact.community.office import KEY, SETTINGS, Office
from gridpact.community.tariffs.fees import Fee, charge_fees
from gridpact.community.views.books.records import separate_untaxed
from gridpact.community.views.corrections.pending import list_waiting_rows
from gridpact.community.views.members.table import tabulate_members, write_csv
from gridpact.community.views.questions import list_questions
from gridpact.core.text.translation import Translator
from gridpact.energy.tables.calendar import days_between
from gridpact.node.signer.keyfile import unlock

JANUARY, MAY, JULY = (date(2026, number, 1) for number in (1, 5, 7))
NOVEMBER, DECEMBER = date(2026, 11, 1), date(2026, 12, 1)
HEADER = "Name;Zählpunkt;Richtung;von;bis;Mitgliedstarif\n"


def fee(key, per, amount, more="", day=JANUARY):
    return f'[fees.{key}]\ntext = "{key}"\nper = "{per}"\namount = {{{day} = {amount}}}\n{more}\n'


DUES = fee("full", "member-year", 300, 'group = "Full"')
DUES += fee("reduced", "member-year", 100, 'group = "Reduced"')


def write_table(ada, sun="Reduced", joined="2026-11-30"):
    rows = (
        f"Ada Moser;{ADA};Verbrauch;{joined};{DECEMBER};{ada}",
        f"Sun GmbH;{SUN};Erzeugung;{joined};{DECEMBER};{sun}",
    )
    return HEADER + "\n".join(rows)


def found(tmp_path, fees, table, **values):
    office = edit_settings(new_office(tmp_path, table), fees, **values)
    take(office, *(day_file(tmp_path, day) for day in (date(2026, 11, 30), DECEMBER)))
    return office


def apply(office, action):
    key = unlock(office.folder / KEY)
    session = Session(Office.open(office.folder), TODAY, datetime.now(UTC), lambda: key)
    perform(action, session, Request("command", "treasurer"))


def sum_fees(documents):
    fees = {d.member.name: [x.net_cents for x in d.lines if x.is_fee] for d in reversed(documents)}
    return {name: sum(cents) for name, cents in fees.items() if cents}


def list_ids(office):
    return [question.id for question in list_questions(Office.open(office.folder))]


def list_waiting(office):
    return sorted(row.net_cents for row in list_waiting_rows(Office.open(office.folder)))


@pytest.mark.parametrize(
    ("per", "amount", "due"),
    [
        ("member-year", {JANUARY: 9}, {"f/2026": MAY, "f/2027": date(2027, 1, 1)}),
        ("member-year", {JULY: 9, DECEMBER: 0}, {"f/2026": JULY}),
        ("meter-year", {JANUARY: 9, DECEMBER: 0}, {"f/2026/a": MAY, "f/2026/b": NOVEMBER}),
        ("member-quarter", {JANUARY: 9, date(2026, 8, 1): 0}, {"f/2026q2": MAY, "f/2026q3": JULY}),
        (
            "meter-quarter",
            {NOVEMBER: 9},
            {"f/2026q4/a": NOVEMBER, "f/2026q4/b": NOVEMBER, "f/2027q1/b": date(2027, 1, 1)},
        ),
        ("meter-joining", {JULY: 9}, {"f/b": NOVEMBER}),
    ],
)
def test_a_fee_falls_due_on_the_first_day_that_counts(per, amount, due):
    holdings = (
        Holding(point="A", first_day=MAY, last_day=DECEMBER),
        Holding(point="B", first_day=NOVEMBER, last_day=NOVEMBER),
        Holding(point="B", first_day=DECEMBER),
    )
    days = list(days_between(JANUARY, date(2027, 1, 31)))
    charges = charge_fees(Member(MEMBER, holdings), {"f": Fee("Fee", per, amount)}, days, ())
    assert {item.one_off_fee: item.day for item in charges if item.price_micro} == due


def test_each_member_pays_the_fees_of_its_group_and_role(tmp_path):
    fees = fee("setup", "meter-joining", 24, 'group = "Full"')
    fees += fee("meter", "meter-month", 3, 'group = "Full"')
    fees += fee("plant", "joining", 50, 'group = "Full"\nrole = "producer"')
    rows = [f"Ada;{ADA};Verbrauch", f"Ben;{BEN};Verbrauch", f"Ben;{SUN};Erzeugung"]
    table = HEADER + "".join(f"{row};{NOVEMBER};;Full\n" for row in rows)
    table += f"Cleo;{ADA[:-2]}77;Verbrauch;{NOVEMBER};;\n"
    office = edit_settings(new_office(tmp_path, table), fees)
    people = read_people(office.folder)
    documents = [d for p in people for d in documents_of(office, p, "2026-11", (), TODAY)]
    assert sum_fees(documents) == {"Ada": 2700, "Ben": 10400}


def test_a_yearly_fee_is_billed_once_and_makes_no_total_unusual(tmp_path):
    office = found(tmp_path, DUES, write_table("Full"))
    invoice, *_ = close_period(office, "2026-11")
    cancel(office, invoice.number, unlock(office.folder / KEY), TODAY)
    assert sum_fees(close_period(office, "2026-11")) == {"Ada Moser": 30000}
    plan = ClosePeriod("2026-12").plan(office, date(2027, 1, 3))
    assert sum_fees([d for bill in plan.preview for d in bill.documents]) == {}
    assert "unusual_total" not in [finding.code for finding in plan.findings]


def test_the_first_invoices_bill_earlier_fees_unless_another_program_has(tmp_path):
    fees = DUES + fee("levy", "once", 7) + fee("service", "member-quarter", 5, day=NOVEMBER)
    office = edit_settings(new_office(tmp_path, write_table("Full", joined="")), fees)
    month(office)
    drafts = [
        d for bill in ClosePeriod("2026-11").plan(office, TODAY).preview for d in bill.documents
    ]
    assert sum_fees(drafts) == {"Ada Moser": 31200, "Sun GmbH": 11200}
    path = office.folder / SETTINGS
    path.write_text(f"first_billed_day = {NOVEMBER}\n{path.read_text('utf-8')}", "utf-8")
    documents = close_period(Office.open(office.folder), "2026-11")
    assert sum_fees(documents) == {"Ada Moser": 500, "Sun GmbH": 500}


@pytest.mark.parametrize(
    ("first_day", "is_billed", "waiting"),
    [(DECEMBER, None, []), (JANUARY, False, []), (JANUARY, True, [-30000, 10000])],
)
def test_a_new_group_reaches_an_invoiced_period_only_by_an_answer(
    tmp_path, first_day, is_billed, waiting
):
    office = found(tmp_path, DUES, write_table("Full", "Full"))
    apply(office, ClosePeriod("2026-11"))
    (path := tmp_path / "table.csv").write_text(write_table("Reduced", "Full"), "utf-8")
    apply(office, ImportMembers(path))
    assert (list_ids(office), list_waiting(office)) == (["first-day:group:m1"], [])
    apply(office, SetFirstDay("group:m1", first_day))
    apply(office, ImportMembers(path))  # The treasurer's own table still has no date.
    if is_billed is not None:
        assert (list_ids(office), list_waiting(office)) == (["correction"], [])
        apply(office, AnswerDifferences(is_billed))
    assert (list_ids(office), list_waiting(office)) == ([], waiting)
    documents = close_period(Office.open(office.folder), "2026-12")
    assert sum(sum_fees(documents).values()) == sum(waiting)
    with write_database(office.folder) as db:
        erase_member(db, "m1")
    with read_database(office.folder) as db:
        texts = db.execute("SELECT content FROM period_facts").fetchall()
        assert all(b'"m1":[' not in text and b'"m2":[' in text for (text,) in texts)
        assert [row[0] for row in db.execute("SELECT member_id FROM group_steps")] == ["m2"]


def test_a_group_from_the_form_has_its_first_day_also_in_the_exported_table(tmp_path):
    office = new_office(tmp_path, write_table("Fee 2,50"))
    fields = format_member(read_people(office.folder)[0].member, Site())
    apply(office, EditMember(fields | {"group": "", "group_from": str(DECEMBER)}, "m1"))
    people, german = read_people(office.folder), Translator("de")
    assert [people[0].member.get_group(day) for day in (NOVEMBER, DECEMBER)] == ["Fee 2,50", ""]
    (path := tmp_path / "t.csv").write_bytes(
        write_csv(tabulate_members(office, people, german), german)
    )
    assert not ImportMembers(path).plan(Office.open(office.folder), TODAY).preview.changed


def test_groups_and_fees_that_do_not_match_are_asked_about(tmp_path):
    office = edit_settings(new_office(tmp_path, write_table("Ful")), DUES)
    assert list_ids(office) == ["group:Ful", "fee-group:full"]
    join(office, write_table("Full"))
    assert list_ids(office) == []
    fields = format_member(read_people(office.folder)[0].member, Site())
    month(office)
    close_period(office, "2026-11")
    apply(office, EditMember(fields | {"group": "", "group_from": str(DECEMBER)}, "m1"))
    assert list_ids(Office.open(office.folder)) == []


def test_a_fee_is_moved_outside_vat_by_a_correction(tmp_path):
    office = found(tmp_path, fee("dues", "member-year", 30), write_table("", ""), vat='"standard"')
    office = edit_settings(office, fee_per_month=1)
    apply(office, ClosePeriod("2026-11"))
    edit_settings(office, "outside_vat = true")
    apply(office, AnswerDifferences(is_billed=True))
    assert list_waiting(office) == [-3000, -3000, 3000, 3000]
    documents = close_period(Office.open(office.folder), "2026-12")
    (invoice,) = (d for d in documents if (d.kind, d.member.name) == ("invoice", "Sun GmbH"))
    totals = {item.vat.category: item.net_cents for item in separate_untaxed(invoice).vat_totals}
    assert (totals, invoice.total_cents) == ({"S": -2900, "O": 3000}, -480)
    assert list_waiting(office) == []
