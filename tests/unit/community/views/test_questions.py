"""Questions stay until their cause is gone or somebody answers them, and then stay quiet."""

import re
import shlex
from datetime import date

import pytest
from tests.support import trading_community
from tests.support.community_folder import (
    ADA,
    BEN,
    BOOKED,
    FIRST,
    SUN,
    day_file,
    days_file,
    month,
    take,
)
from tests.support.front_ends import open_front_end
from tests.support.questions import AnsweringCommunity, apply_as_person
from tests.support.tariff_settings import close_period, edit_settings
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, press

from gridpact import Community
from gridpact.community.actions.billing.documents import ClosePeriod
from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.questions import LeaveAsItIs
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.database.answers import read_answers
from gridpact.community.members.table import read_members
from gridpact.community.office import SETTINGS, Office
from gridpact.community.views.questions import check_questions, list_plain_questions
from gridpact.core.errors import InputError

NOVEMBER = "2026-11"
FEE = '[fees.{}]\ntext = "Beitrag"\nper = "once"\namount = {{{} = 15}}'


def write_table(office, column, ada, sun="", more=""):
    path = office.folder.parent / "table.csv"
    rows = f"Ada Moser;{ADA};Verbrauch;{ada}\nSun GmbH;{SUN};Erzeugung;{sun}\n{more}"
    path.write_text(f"Name;Zählpunkt;Richtung;{column}\n{rows}", "utf-8")
    return path


def import_table(office, *cells, asks=(), **columns):
    action = ImportMembers(write_table(office, *cells), columns)
    return list_warnings(apply_as_person(office.folder, action, *asks))


def list_warnings(findings):
    return [finding.code for finding in findings if finding.level != "note"]


def list_ids(office):
    return [question.id for question in list_plain_questions(Office.open(office.folder))]


def leave(office, question):
    Community(office.folder).apply(LeaveAsItIs(question))


def replace_setting(office, old, new):
    path = office.folder / SETTINGS
    text = path.read_text("utf-8")
    assert old in text
    path.write_text(text.replace(old, new), "utf-8")
    return Office.open(office.folder)


@pytest.mark.parametrize("channel", ["command", "web", "python"])
def test_a_tariff_without_a_price_is_asked_about_until_it_is_answered(office, channel):
    community, question = Community(office.folder), "tariff:Social & <b>"
    assert import_table(office, "Tarif", "Social & <b>") == ["member_remark"]
    assert import_table(office, "Tarif", "Social & <b>") == []
    month(Office.open(office.folder))
    assert list_warnings(community.plan(ClosePeriod(NOVEMBER)).findings) == ["tariff_without_price"]
    apply_as_person(office.folder, ClosePeriod(NOVEMBER), "tariff_without_price")
    (listed,) = call("community", "status", office.folder, "--json").json["questions"]
    assert (listed["id"], listed["finding"]["code"]) == (question, "tariff_without_price")
    command = shlex.split(re.search("`([^`]*)`.$", listed["finding"]["message"])[1])
    assert command[2:] == ["answer", str(office.folder), question, "leave"]

    with open_front_end(channel, office.folder) as user:
        words = ["answer", question, "leave", "--json"]
        user.do(LeaveAsItIs(question), words, lambda pages: pages.submit("/office", ".*/leave"))
    assert community.list_questions() == []
    assert read_answers(office.folder)[question].author == community.list_history()[0].author != ""
    assert import_table(office, "Tarif", "Social & <b>") == []
    assert check_questions(Office.open(office.folder), "2026-12") == []


def test_a_price_removes_the_question_about_its_tariff(office):
    import_table(office, "Tarif;Preis ct/kWh", "Haus;", "Dach;10")
    assert list_ids(office) == ["tariff:Haus"]
    replace_setting(office, "# Haushalt = 14", "Haus = 14")
    assert list_ids(office) == []


def test_closing_leaves_out_a_question_about_later_days(office):
    import_table(office, "Tarif;von", ";", ";", f"Ben Kern;{BEN};Verbrauch;Neu;01.12.2026")
    office = Office.open(office.folder)
    assert [len(check_questions(office, name)) for name in (NOVEMBER, "2026-12")] == [0, 1]


@pytest.mark.parametrize(
    ("words", "code"), [(["tariff:Haus", "leave", "--dry-run"], 0), (["tariff:Haus", "bill"], 2)]
)
def test_a_dry_run_or_a_wrong_answer_stores_nothing(office, words, code):
    import_table(office, "Tarif", "Haus")
    assert call("community", "answer", office.folder, *words).code == code
    assert (list_ids(office), read_answers(office.folder)) == (["tariff:Haus"], {})


def test_an_answer_covers_only_the_values_that_were_seen(office):
    import_table(office, "Preis ct/kWh", "9")
    community, action = Community(office.folder), LeaveAsItIs("low-prices")
    plan = community.plan(action)
    with clicking(office.folder) as client:
        page = client.get("/office")
        import_table(office, "Preis ct/kWh", "8")
        assert not press(client, page, "Leave it as it is").is_success
    with pytest.raises(InputError):
        community.apply(action, plan)
    leave(office, "low-prices")
    assert import_table(office, "Preis ct/kWh", "8", "", f"Ben Kern;{BEN};Verbrauch;8") == []
    with pytest.raises(InputError) as error:
        leave(office, "low-prices")
    assert error.value.problems[0].code == "question_not_open"
    import_table(office, "Preis ct/kWh", "7", "", f"Ben Kern;{BEN};Verbrauch;8")
    assert list_ids(office) == ["low-prices"]


def test_an_answer_about_low_prices_covers_a_narrower_gap(office):
    import_table(office, "Preis ct/kWh", "9", "", f"Ben Kern;{BEN};Verbrauch;8")
    leave(office, "low-prices")
    assert import_table(office, "Preis ct/kWh", "9", "", f"Ben Kern;{BEN};Verbrauch;") == []
    assert list_ids(office) == []


def test_an_answer_about_the_own_iban_covers_the_members_who_still_have_it(office):
    iban = "AT611904300234573201"
    edit_settings(office, iban=f'"{iban}"')
    import_table(office, "IBAN", iban, iban)
    leave(office, "own-iban")
    import_table(office, "IBAN", iban, "AT483200000012345864")
    assert list_ids(office) == []
    import_table(office, "IBAN", iban, "AT483200000012345864", f"Ben Kern;{BEN};Verbrauch;{iban}")
    assert list_ids(office) == ["own-iban"]


def test_the_checklist_for_a_switch_follows_an_answer(office):
    import_table(office, "Tarif", "Haus")
    edit_settings(office, notes="[]\nfirst_billed_day = 2026-11-01")
    with clicking(office.folder) as client:
        assert "Haus" in client.get("/office/launch/switch").text
        leave(office, "tariff:Haus")
        assert "Haus" not in client.get("/office/launch/switch").text


@pytest.mark.parametrize(
    ("column", "ada", "sun", "is_asked"),
    [
        ("Mitgliedsart", "", "Beitrag", True),
        ("Beitragsklasse", "voll", "ermäßigt", True),
        ("Membership type", "full", "honorary", True),
        ("Fee class", "A", "B", True),
        ("Leaving date", "30.11.2026", "", True),
        ("Mitgliedsbeitrag", "20", "20", False),
        ("Beitrag bezahlt am", "01.02.2026", "", False),
        ("Feed-in remark", "old roof", "", False),
    ],
)
def test_an_unused_column_is_asked_about_if_money_may_depend_on_it(
    office, column, ada, sun, is_asked
):
    codes = ["column_doubtful"] * is_asked
    assert import_table(office, column, ada, sun, asks=codes) == codes
    assert list_ids(office) == [f"column:{column}"] * is_asked


@pytest.mark.parametrize(
    "remedy",
    [
        lambda office: import_table(office, "Ende;Tel", "30.11.2026;1", ";", Ende="to"),
        lambda office: import_table(office, "Ende;Tel", "30.11.2026;1", ";", Ende="ignore"),
        lambda office: import_table(office, "bis;Tel", "30.11.2026;1", ";"),
    ],
)
def test_the_question_about_a_column_outlasts_other_tables_but_not_its_cause(office, remedy):
    import_table(office, "Ende;Tel", "30.11.2026;1", ";", asks=["column_doubtful"])
    import_table(office, "Ort", "Linz")
    assert [item.code for item in check_questions(office, NOVEMBER)] == ["column_doubtful"]
    remedy(office)
    assert list_ids(office) == []


def test_an_answered_column_and_routine_remarks_do_not_warn_again(office):
    mandate = "AT483200000012345864;01.02.2026"
    table = "IBAN;Mandatsdatum;Method of payment;Tel", f"{mandate};SEPA;1", ";;;2"
    assert import_table(office, *table, asks=["column_doubtful"])[-1:] == ["column_doubtful"]
    assert list_ids(office) == ["creditor-id", "column:Method of payment"]
    leave(office, "column:Method of payment")
    edit_settings(office, creditor_id='"AT61ZZZ01234567890"')
    receipt = Community(office.folder).apply(
        ImportMembers(write_table(office, *table)), strict=True
    )
    assert {"debited": 1, "members": 2} in [finding.values for finding in receipt.findings]
    assert list_ids(office) == []


def test_a_moved_fee_is_billed_again_in_the_way_that_its_question_gives(office):
    office = edit_settings(office, FEE.format("year", "2026-11-01"))
    month(office)
    close_period(office, NOVEMBER)
    assert list_ids(office) == []
    office = replace_setting(office, "{2026-11-01 = 15}", "{2026-12-01 = 15}")
    assert check_questions(office, NOVEMBER) == []
    (finding,) = (item for item in check_questions(office, "2026-12") if "key" in item.values)
    assert finding.code == "one_off_fee_moved"
    leave(office, "fee:year")
    assert list_ids(office) == []
    office = replace_setting(office, "{2026-12-01 = 15}", "{2026-12-02 = 15}")
    assert list_ids(office) == ["fee:year"]

    values = finding.values
    office = replace_setting(office, "{2026-12-02 = 15}", f"{{{values['billed']} = 15}}")
    office = edit_settings(office, FEE.format(values["new_key"], values["day"]))
    assert Community(office.folder).list_questions() == []
    days = (date(2026, 12, day) for day in range(1, 32))
    take(office, days_file(office.folder.parent / "december.csv", days))
    lines = [line for document in close_period(office, "2026-12") for line in document.lines]
    assert [line.one_off_fee for line in lines if line.one_off_fee] == ["year-2026"] * 2


def test_an_answer_about_plant_sizes_covers_its_members_and_no_others(tmp_path):
    table = trading_community.TABLE.replace(f"{BEN};Verbrauch", f"{BEN};Erzeugung")
    office = trading_community.found(tmp_path, table=table.replace(";5\n", ";\n"))
    (question,) = list_plain_questions(office)
    assert (question.id, question.finding.values["count"]) == ("plant-sizes", 2)
    assert check_questions(office, NOVEMBER) == []
    leave(office, "plant-sizes")
    trading_community.admit(office.folder, table)
    assert list_ids(office) == []
    trading_community.admit(office.folder, f"{table}Cy Roth;{ADA[:-1]}9;Erzeugung;;;\n")
    (question,) = list_plain_questions(Office.open(office.folder))
    assert question.finding.values["names"] == "Cy Roth"


def test_a_suppliers_duties_are_reported_at_each_close_until_they_are_answered(office):
    month(office)
    path = day_file(office.folder.parent, FIRST, sun=40)
    AnsweringCommunity(office.folder).apply(
        ImportReadings([path], settings={"unit": "kwh"}),
        accept=["unusual_amount", "constant_factor"],
    )
    office = Office.open(office.folder)
    assert list_ids(office) == ["supplier-duties"]
    assert list_warnings(ClosePeriod(NOVEMBER).plan(office, BOOKED).findings) == ["supplier_duties"]
    edit_settings(office, notes='[]\nacknowledged = ["supplier_duties"]')
    assert list_ids(office) == []
    replace_setting(office, '\nacknowledged = ["supplier_duties"]', "")
    leave(office, "supplier-duties")
    assert (list_ids(office), ClosePeriod(NOVEMBER).plan(office, BOOKED).findings) == ([], [])


def test_the_to_do_list_links_to_the_form_that_removes_the_cause(office):
    import_table(office, "Tarif", "Haus & <b>")
    with clicking(office.folder) as client:
        for path in ("/office", "/office/closing"):
            page = client.get(path).text
            assert "Haus &amp; &lt;b&gt;" in page
            assert "gridpact community" not in page
        form = client.get(re.search(r'href="(/office/settings/prices/tariffs[^"]*)"', page)[1])
    assert 'value="Haus &amp; &lt;b&gt;"' in form.text


@pytest.mark.parametrize(
    ("header", "cells", "fields"),
    [
        ("Eintritt", "20.05.2026", ["from"]),
        ("Member since", "2026-05-20", ["from"]),
        ("Eintritt;von", "01.03.2019;20.05.2026", []),
        ("Beitrittserklärung", "ja", []),
    ],
)
def test_an_unused_joining_date_is_asked_about(tmp_path, header, cells, fields):
    path = tmp_path / "members.csv"
    path.write_text(f"Name;Zählpunkt;{header}\nAda;{ADA};{cells}\n", "utf-8")
    assert [question.field for question in read_members(path).questions] == fields


@pytest.mark.parametrize(
    ("per", "new", "asks", "cents"),
    [
        ("once", ("beitrag", "Entry", "{2026-11-01 = 15}"), True, [1500, 1500]),
        ("once", ("entry", "Beitrag", "{2026-11-01 = 15}"), False, []),
        ("once", ("roof", "Roof", "{2026-11-01 = 15}"), True, [1500, 1500]),
        ("once", ("roof", "Roof", "{2026-12-01 = 15}"), False, [1500, 1500]),
        ("joining", ("meter", "Meter", "{2020-01-01 = 20}"), True, [2000, 2000]),
        ("joining", ("meter", "Meter", "{2027-01-01 = 20}"), False, []),
    ],
)
def test_a_fee_in_the_place_of_a_billed_one_is_not_guessed(office, per, new, asks, cents):
    amount = "{2026-11-01 = 15}" if per == "once" else "{2020-01-01 = 15}"
    fee = f'[fees.{{}}]\ntext = "{{}}"\nper = "{per}"\namount = {{}}'
    old = fee.format("entry", "Entry", amount)
    office = edit_settings(office, old)
    import_table(office, "ab", "2026-11-01", "2026-11-01")
    month(office)
    assert sum(bool(line.one_off_fee) for d in close_period(office, NOVEMBER) for line in d.lines)
    office = replace_setting(office, old, fee.format(*new))
    questions = [(item.code, item.level) for item in check_questions(office, "2026-12")]
    assert (("one_off_fee_replaced", "confirm") in questions) == asks
    if new[0] == "entry":
        assert Community(office.folder).list_questions() == []
    if asks:
        leave(office, f"fee:{new[0]}:replaces:entry")
    assert list_ids(office) == []
    days = (date(2026, 12, day) for day in range(1, 32))
    take(office, days_file(office.folder.parent / "december.csv", days))
    lines = [line for document in close_period(office, "2026-12") for line in document.lines]
    assert [line.net_cents for line in lines if line.one_off_fee] == cents
