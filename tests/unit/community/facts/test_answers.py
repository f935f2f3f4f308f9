"""Answers cover the typed values of every kind of fact, and those of 0.4.0 stay valid."""

import json
from datetime import date
from shutil import copytree

import pytest
from msgspec.structs import replace
from tests.support.clock import clock_at
from tests.support.community_folder import ADA, BEN, SUN, day_file, join, new_office, take
from tests.support.ended_days import end_period
from tests.support.questions import AnsweringCommunity
from tests.support.tariff_settings import edit_settings

from gridpact import Community
from gridpact.community.actions.billing.documents import CancelDocument, ClosePeriod
from gridpact.community.actions.corrections.differences import AnswerDifferences
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.database.answers import LEAVE, Answer, insert_answers
from gridpact.community.database.connection import write_database
from gridpact.community.database.period_facts import read_period_facts, save_period_facts
from gridpact.community.facts.kinds import KINDS
from gridpact.community.office import SETTINGS, Office
from gridpact.community.readings.day_prices import PriceRule
from gridpact.community.views.corrections.questions import list_open_differences

NOVEMBER = "2026-11"
DAYS = date(2026, 11, 29), date(2026, 11, 30)
FEE = """
[fees.dues]
text = "Dues"
per = "member-year"
group = "full"
amount = {2026-01-01 = 10}
"""
RELEASED_ANSWERS = {
    "prices": "12/10 -> 15/10 (2026-11-30 to 2026-11-30)",
    "tariff:social": "11 -> 10.5 (2026-11-29 to 2026-11-30)",
    "member:m1": f"{ADA} -> {ADA} (9 ct/kWh) (2026-11-30 to 2026-11-30)",
    "fees": "dues (member-year, “full”) 10 -> dues (member-year, “full”) 10, fee_per_month 100",
    "group:m2": "full -> full; half from 2026-11-01",
    "vat": "0 % -> 20 %",
    "vat:m3": "0 % -> 2026-11-01: 0 %; 2026-11-30: 20 %",
}
"""The texts against which version 0.4.0 stored the answer to the edits below."""
RELEASED_EDITS = {
    "prices": "2026-11-01: 12/10; 2026-11-30: 15/10",
    "tariff:social": "10.5",
    "fees": "dues (member-year, “full”) 10, fee_per_month 100",
    "vat": "20 %",
    "vat:m3": "2026-11-01: 0 %; 2026-11-30: 20 %",
}
"""The texts with which it recorded them at a cancellation."""
DUES = {"dues": ["member-year", "full", "", False, [10000000], []]}
RUNS = {
    "prices": [
        "2026-11-30",
        "2026-11-30",
        [[120000, 100000, None, None], [150000, 100000, None, None]],
    ],
    "tariff:social": ["2026-11-29", "2026-11-30", [110000, 105000]],
    "member:m1": [
        "2026-11-30",
        "2026-11-30",
        [[[ADA.lower(), "", None]], [[ADA.lower(), "", 90000]]],
    ],
    "fees": ["2026-11-01", "2026-11-30", [[0, DUES], [100000100, DUES]]],
    "group:m2": [
        "2026-11-01",
        "2026-11-30",
        [[["1971-01-01", "full"]], [["1971-01-01", "full"], ["2026-11-01", "half"]]],
    ],
    "vat": ["2026-11-01", "2026-11-30", [["", 0], ["S", 200]]],
    "vat:m3": ["2026-11-30", "2026-11-30", [["", 0], ["S", 200]]],
}
"""The same answer as it is stored today: the first day, the last day and both values."""
TYPED_ANSWERS = {fact: json.dumps([run], separators=(",", ":")) for fact, run in RUNS.items()}


def write_table(price="", group="full", status="private"):
    rows = [
        f"Ada;{ADA};Verbrauch;{DAYS[0]};{DAYS[0]};;;;",
        f"Ada;{ADA};Verbrauch;{DAYS[1]};{DAYS[1]};;{price};;",
        f'Ben;{BEN};Verbrauch;{DAYS[0]};{DAYS[1]};social;;"{group}";',
        f'Sun;{SUN};Erzeugung;{DAYS[0]};{DAYS[1]};;;;"{status}"',
    ]
    if not price:  # A new row gives the price its first day.
        rows[:2] = [f"Ada;{ADA};Verbrauch;{DAYS[0]};{DAYS[1]};;;;"]
    head = "Name;Zählpunkt;Richtung;von;bis;Tarif;Preis ct/kWh;Mitgliedstarif;USt-Status"
    lines = (f"{row};Weg 1;4020;Linz;ATU12345675\n" for row in rows)
    return f"{head};Straße;PLZ;Ort;UID\n{''.join(lines)}"


@pytest.fixture(scope="module")
def edited(tmp_path_factory):
    """November is invoiced and has ended, and then a fact of each kind has changed."""
    with clock_at(date(2027, 2, 3)), pytest.MonkeyPatch.context() as patch:
        patch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
        home = tmp_path_factory.mktemp("facts")
        folder = new_office(home, write_table()).folder
        text = (folder / SETTINGS).read_text("utf-8")
        text = text.replace("\n[tariffs]", "\n[tariffs]\nsocial = 11") + FEE
        (folder / SETTINGS).write_text(text, "utf-8")
        join(Office.open(folder), write_table())
        take(Office.open(folder), *(day_file(home, day, ben=True) for day in DAYS))
        Community(folder).apply(ClosePeriod(NOVEMBER))
        end_period(folder, NOVEMBER)
        table = write_table(9, "full; half from 2026-11-01", "private, standard from 2026-11-30")
        join(Office.open(folder), table)
        edit_settings(
            Office.open(folder),
            shared="{2026-01-01 = 12, 2026-11-30 = 15}",
            social="{2026-01-01 = 10.5}",
            fee_per_month="{2026-01-01 = 100.0001}",
            vat='{2026-01-01 = "standard"}',
        )
        yield folder


@pytest.fixture
def folder(edited, tmp_path):
    return copytree(edited, tmp_path / "c")


def list_open_facts(folder):
    return {item.fact for item in list_open_differences(Office.open(folder)).get(NOVEMBER, ())}


def leave(folder):
    Community(folder).apply(AnswerDifferences(is_billed=False))


def reword(monkeypatch):
    for kind in KINDS:
        monkeypatch.setattr(type(kind), "write", lambda *_: "other words")
        monkeypatch.setattr(type(kind), "describe", lambda *_: ())


def test_rewording_a_description_reopens_no_question(folder, monkeypatch):
    leave(folder)
    reword(monkeypatch)
    edit_settings(Office.open(folder), language='"en"', text='"Membership"')
    assert list_open_facts(folder) == set()


@pytest.mark.parametrize("values", [RELEASED_ANSWERS, TYPED_ANSWERS], ids=["0.4.0", "typed"])
def test_stored_answers_hold_until_their_values_change(folder, values):
    assert list_open_facts(folder) == set(values)
    answers = (Answer(f"{NOVEMBER}:{f}", "", values[f], LEAVE, "ada", DAYS[1]) for f in values)
    with write_database(folder) as db:
        insert_answers(db, answers)
    assert list_open_facts(folder) == set()
    edit_settings(Office.open(folder), shared="{2026-01-01 = 15}", amount="{2026-01-01 = 11}")
    assert list_open_facts(folder) == {"prices", "fees"}


def test_a_change_that_the_notation_rounds_away_reopens_the_question(folder):
    leave(folder)
    edit_settings(Office.open(folder), fee_per_month="{2026-01-01 = 100.0002}")
    assert list_open_facts(folder) == {"fees"}


@pytest.mark.parametrize("is_released", [False, True])
def test_a_replacement_adopts_no_edit_from_before_the_cancellation(
    folder, is_released, monkeypatch
):
    invoice = issued_documents(Office.open(folder))[0].document
    Community(folder).apply(CancelDocument(invoice.number))
    if is_released:
        facts = read_period_facts(folder)[NOVEMBER]
        state = replace(facts.cancelled, earlier_edits=RELEASED_EDITS)
        with write_database(folder) as db:
            save_period_facts(db, {NOVEMBER: replace(facts, cancelled=state)})
    else:
        reword(monkeypatch)
    rule = PriceRule(Office.open(folder))
    assert rule.choose(DAYS[1]) == rule.get_billed(DAYS[1])
    AnsweringCommunity(folder).apply(
        ClosePeriod(NOVEMBER), accept=["setting_adopted", "setting_differs", "fee_without_members"]
    )
    replacement = issued_documents(Office.open(folder))[-1].document
    assert replacement.replaces
    assert replacement.total_cents == invoice.total_cents
