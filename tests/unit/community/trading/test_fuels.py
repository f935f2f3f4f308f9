"""A member's plant has a fuel, from the member table or the form."""

import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.questions import apply_after_stop
from tests.support.trading_community import TABLE, admit, day, day_file, found, init, run
from tests.support.two_seats import found_stepped_consortium
from tests.support.web_forms import read_errors, submit
from tests.unit.apps.web.office_client import clicking

from gridpact.community.actions.members.edits import ImportMembers
from gridpact.community.actions.readings.meter_files import ImportReadings
from gridpact.community.members.directory import read_people
from gridpact.community.office import Office
from gridpact.community.views.members.table import tabulate_members, write_csv
from gridpact.community.views.questions import list_plain_questions
from gridpact.core.errors import InputError
from gridpact.core.model.certificates import MeasuredDay
from gridpact.core.text.translation import Translator
from gridpact.ledger.certificates.keys import measured_key
from gridpact.ledger.rules.fuel_history import Fuel, list_fuels


def table(columns, cells):
    """Return the members, with more columns for Sun."""
    empty = ";" * (columns.count(";") + 1)
    return (
        f"Name;Zählpunkt;Richtung;Anlage (kWp);{columns}\nAda Moser;{ADA};Verbrauch;{empty}\n"
        f"Sun GmbH;{SUN};Erzeugung;5;{cells}\nBen Kern;{BEN};Verbrauch;{empty}\n"
    )


def plan(folder, text):
    path = folder.parent / "members.csv"
    path.write_text(text, encoding="utf-8")
    return ImportMembers(path).plan(Office.open(folder), day(1))


def read_fuels(folder):
    return list_fuels(Office.open(folder).view, "m2")


def test_only_a_stated_cell_changes_a_fuel(tmp_path):
    folder = found(tmp_path, table=table("technology", "gas")).folder
    assert read_fuels(folder) == [Fuel(str(day(1)), "gas", 610_000)]
    admit(folder, table("CO2 (g/kWh)", "450"))
    assert read_fuels(folder) == [Fuel(str(day(1)), "gas", 450_000)]
    translator = Translator("de")
    rows = tabulate_members(Office.open(folder), read_people(folder), translator)
    exported = write_csv(rows, translator).decode()
    for text in (TABLE, exported, table("technology", "gas"), table("technology;CO2 g/kWh", ";")):
        assert not plan(folder, text).preview.tasks
    for text, technology, mg_per_kwh in (
        (table("technology;CO2 g/kWh", "gas;"), "gas", 610_000),
        (table("Technologie", "Heizöl"), "oil", 810_000),
        (table("technology;CO₂ g/kWh", "other;0"), "other", 0),
        (table("technology", "hydro"), "", 0),
    ):
        payloads = [task.payload for task in plan(folder, text).preview.tasks]
        assert payloads == [Fuel(str(day(1)), technology, mg_per_kwh)]
    assert "fuel_removed" in {item.code for item in plan(folder, text).findings}


def test_a_factor_must_fit_its_technology(tmp_path):
    folder = init(tmp_path)
    for cells in ("other;", "hydro;20", ";400", "gas;0,45", "gas;-1", "gas;2001", "coal;"):
        with pytest.raises(InputError):
            plan(folder, table("technology;CO2 g/kWh", cells))


@pytest.mark.parametrize("before", [None, "0;hydro;3", "5;hydro;"])
def test_a_battery_beside_a_certified_plant_is_asked_about_once_unless_it_is_solar(
    tmp_path, before
):
    def describe(cells):
        return table("technology;battery kW", "?").replace("5;?", cells)

    folder = init(tmp_path, "auction", "--certificates", "granular")
    if before:
        admit(folder, describe(before))
    for cells in ("5;gas;3",) if before == "5;hydro;" else ("5;gas;3", "5;pv-rooftop;3"):
        assert "fuel_unknown" not in {item.code for item in plan(folder, describe(cells)).findings}
    # An empty cell keeps the battery that was stated before.
    text = describe("5;hydro;" if before == "0;hydro;3" else "5;hydro;3")
    plan(folder, text)
    apply_after_stop(folder, ImportMembers(tmp_path / "members.csv"), "fuel_unknown")
    admit(folder, text)


def test_a_solar_plants_battery_is_asked_about_if_the_time_zone_names_no_region(tmp_path):
    folder = init(tmp_path, "auction", "--certificates", "granular", "--time-zone", "+01:00")
    findings = plan(folder, table("technology;battery kW", "pv-rooftop;3")).findings
    assert "fuel_unknown" in {item.code for item in findings}


def test_a_certified_plant_gets_its_fuel_from_the_first_open_day(tmp_path):
    folder = found(tmp_path, "auction", "--certificates", "granular").folder
    run("community", "advance", folder, day(3))
    run("community", "import", folder, day_file(tmp_path, day(1)), day_file(tmp_path, day(2)))
    run("community", "advance", folder, day(5))
    (finding,) = (f for f in plan(folder, table("technology", "gas")).findings if "fuel" in f.code)
    assert (finding.code, finding.level) == ("fuel_was_certified", "confirm")
    assert finding.values["energy"] == {"energy_wh": 16_000}
    run("community", "members", folder, tmp_path / "members.csv", "--accept", finding.code)
    assert read_fuels(folder) == [Fuel(str(day(2)), "gas", 610_000)]
    assert not plan(folder, TABLE).preview.remarks
    run("community", "advance", folder, day(6))
    days = Office.open(folder).view.scan(measured_key("m2", ""), MeasuredDay).values()
    assert [sum(item.registers[0].certified_wh) for item in days] == [16_000, 0]


def test_the_form_sets_and_keeps_a_fuel(tmp_path):
    folder = found(tmp_path).folder
    with clicking(folder) as client:
        form = client.get("/office/members/m2/edit")
        assert list(read_errors(submit(client, form, "Continue", technology="other"))) == ["co2"]
        preview = submit(client, form, "Continue", technology="other", co2="720")
        assert "720 g/kWh" in preview.text
        submit(client, preview, "Save changes", step="confirm")
        submit(client, client.get("/office/members/m2/edit"), "Continue", town="Graz")
    assert read_people(folder)[1].member.party.town == "Graz"
    assert read_fuels(folder) == [Fuel(str(day(1)), "other", 720_000)]


def test_feed_in_on_several_nights_raises_a_question(tmp_path):
    def ask():
        return [item.id for item in list_plain_questions(Office.open(folder)) if "fuel" in item.id]

    folder = found(tmp_path, "auction", "--carbon", "300").folder
    run("community", "advance", folder, day(4))
    for number in (1, 2, 3):
        assert ask() == []
        path = day_file(tmp_path, day(number))
        text = path.read_text("utf-8").replace("01:00;1,000;0,000", "01:00;1,000;1,000")
        path.write_text(text, "utf-8")
        run("community", "import", folder, path)
    assert ask() == ["fuel:m2"]
    admit(folder, table("battery kW", "3"))
    assert ask() == []
    admit(folder, table("battery kW;technology", "0;gas"))
    assert ask() == []


@pytest.mark.parametrize("has_partner", [False, True])
def test_earlier_rules_are_raised_unless_partners_must_agree(tmp_path, monkeypatch, has_partner):
    with monkeypatch.context() as patch:
        for module in ("actions.founding", "office"):
            patch.setattr(f"gridpact.community.{module}.RULES_VERSION", 9)
        if has_partner:
            folder = found_stepped_consortium(tmp_path, "auction")
        else:
            folder = found(tmp_path).folder
    if has_partner:
        with pytest.raises(InputError) as caught:
            plan(folder, table("technology", "gas"))
        assert [problem.code for problem in caught.value.problems] == ["rules_too_old"]
    else:
        admit(folder, table("technology", "gas"))
    assert len(read_fuels(folder)) == (not has_partner)


@pytest.mark.parametrize(
    ("technology", "codes"), [("gas", []), ("oil", []), ("", ["night_feed_in"])]
)
def test_a_plant_with_a_fuel_may_run_at_night(tmp_path, technology, codes):
    office = found(tmp_path, table=table("technology", technology))
    path = day_file(tmp_path, sun=0)
    path.write_text(path.read_text().replace("01:00;1,000;0,000", "01:00;1,000;4,000"))
    questions = ImportReadings([path]).plan(Office.open(office.folder), day(2)).questions
    assert [finding.code for finding in questions] == codes
