"""The warning that the retail price of a trading community excludes its VAT."""

import json

import pytest
from tests.support.document_cases import INVOICE
from tests.support.questions import apply_after_stop, apply_as_person
from tests.support.sepa_office import configure
from tests.support.trading_community import TABLE, day, found, run
from tests.support.trading_invoices import TABLE as SHORT_TABLE
from tests.support.trading_invoices import catch_up, report, trade

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.actions.settings.edits import SaveSettings
from gridpact.community.actions.settings.settings_file import read_settings_text
from gridpact.community.actions.trading.terms import ChangeTerms
from gridpact.community.modes.lookup import get_mode
from gridpact.community.office import Office
from gridpact.community.views.questions import ask_before_first_vat

CODE = "retail_without_vat"


@pytest.fixture
def community(tmp_path):
    return Community(found(tmp_path, "auction").folder)


def build_edit(community, more=""):
    old = read_settings_text(community.folder)
    text = old.text.replace('vat = "small_business"', f'{more}\nvat = "standard"')
    return SaveSettings(old._replace(text=text))


def charge_vat(community, more=""):
    return apply_as_person(community.folder, build_edit(community, more), CODE)


def select(findings):
    return [(item.level, item.values["gross"]) for item in findings if item.code == CODE]


def check_close(community):
    return get_mode(Office.open(community.folder)).check_documents("2026-11", [INVOICE])


def test_each_step_up_to_the_first_invoice_gives_the_price_with_vat(community, tmp_path):
    assert select(check_close(community)) == []
    (finding,) = charge_vat(community)
    assert finding.values == {"net": "32", "rate": "20", "gross": "38.4"}
    table = tmp_path / "more.csv"
    table.write_text(TABLE.replace("Ada Moser", "Ada Kern"), "utf-8")
    assert select(community.apply(ImportMembers(table)).findings) == [("warning", "38.4")]
    assert select(check_close(community)) == [("warning", "38.4")]
    assert select(community.plan(ChangeTerms({"retail": "25"})).findings) == [("confirm", "30")]
    assert select(community.plan(ChangeTerms({"retail": "26.6666"})).findings) == [
        ("confirm", "32")
    ]
    assert "38.4" in run("community", "status", community.folder)
    assert "38.4" in run("community", "terms", community.folder)


def test_starting_to_charge_vat_stops_until_the_price_is_confirmed(community):
    apply_after_stop(community.folder, build_edit(community), CODE)
    assert community.list_questions() == []


def test_a_price_under_vat_is_asked_about_once(community):
    charge_vat(community)
    assert not community.plan(ChangeTerms({"network_fee": "4"})).questions
    apply_after_stop(community.folder, ChangeTerms({"retail": "27"}), CODE)
    assert select(community.plan(ChangeTerms({"retail": "28"})).findings) == []


def test_an_answered_warning_stays_quiet(community, tmp_path):
    charge_vat(community)
    (question,) = community.list_questions()
    community.apply(LeaveAsItIs(question.id))
    table = tmp_path / "more.csv"
    table.write_text(TABLE.replace("Ada Moser", "Ada Kern"), "utf-8")
    assert select(community.apply(ImportMembers(table)).findings) == []
    assert "38.4" not in run("community", "status", community.folder)
    assert "38.4" not in run("community", "terms", community.folder)
    assert select(community.plan(ChangeTerms({"network_fee": "4"})).findings) == []
    old = read_settings_text(community.folder)
    dated = 'vat = {2020-01-01 = "small_business", 2021-01-01 = "standard"}'
    edit = SaveSettings(old._replace(text=old.text.replace('vat = "standard"', dated)))
    assert select(community.apply(edit).findings) == []


def test_an_acknowledged_warning_is_a_note(community):
    charge_vat(community, f"acknowledged = {json.dumps([CODE])}")
    assert select(check_close(community)) == [("note", "38.4")]


@pytest.mark.parametrize(
    ("invoiced", "level"), [("standard", "warning"), ("small_business", "confirm")]
)
def test_vat_from_the_settings_file_asks_before_its_first_invoice(tmp_path, invoiced, level):
    office = found(tmp_path, "auction", "--start", day(29), "--term", "wait=1d", table=SHORT_TABLE)
    folder = configure(office, vat=f'"{invoiced}"').folder
    trade(folder, 30, 12)
    report(folder, 29)
    catch_up(folder, 32, 1)
    codes = {item.code for item in Community(folder).plan(ClosePeriod("2026-11")).questions}
    assert (CODE in codes) == (invoiced == "standard")
    apply_as_person(folder, ClosePeriod("2026-11"), *codes)
    office = configure(Office.open(folder), vat='"standard"')
    findings = ask_before_first_vat(office, get_mode(office).check_prices())
    assert select(findings) == [(level, "38.4")]
