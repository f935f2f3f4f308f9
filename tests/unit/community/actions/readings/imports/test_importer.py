"""Gross values, overridden units, skipped days and repeated files."""

import json

import pytest
from tests.support.community_folder import ADA, BEN, SUN, TABLE, day_file, new_office, take
from tests.support.trading_community import admit, day, found, run

from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.community.actions.readings.imports.records import keep_findings
from gridpact.community.office import Office
from gridpact.community.trading.market_days import plan_day_billing, project_billing
from gridpact.community.views.energy.savings import gain_nano
from gridpact.core.model import Bill
from gridpact.core.text.translation import DayRange

PROSUMER = f"Name;Zählpunkt;Richtung\nAda Moser;{ADA};Verbrauch\nAda Moser;{SUN};Erzeugung\n"


def plan(office, *files, estimates=False, **settings):
    return import_of(office, files, settings, estimates=estimates)


def test_two_points_are_not_netted_and_the_warning_names_columns_that_are(tmp_path):
    office, path = new_office(tmp_path, PROSUMER), day_file(tmp_path, day(1))
    gross = plan(office, path)
    assert (gross.taken_wh, gross.fed_in_wh, gross.doubts) == (24_000, 16_000, [])
    (warning,) = gross.left_out
    assert "Ada Moser also draws from the grid in 8 of 8 intervals" in warning
    assert "'Ada Moser load' and 'Ada Moser PV'" in warning
    path.write_text(path.read_text().replace(ADA, "Ada Moser load").replace(SUN, "Ada Moser PV"))
    net = plan(office, path)
    assert (net.taken_wh, net.fed_in_wh, net.left_out) == (16_000, 8_000, [])


def test_a_member_pays_for_its_own_energy_what_it_receives_for_it(tmp_path):
    folder = found(tmp_path, "auction", "--term", "wait=2h", table=PROSUMER).folder
    run("community", "advance", folder, day(2))
    run("community", "import", folder, day_file(tmp_path, day(1)), "--accept", "gross_values")
    run("community", "advance", folder, f"{day(2)}T03:00")
    bill = Office.open(folder).value(f"bill/m1/{day(1)}", Bill)
    assert (bill.bought_wh, bill.sold_wh, bill.total_nano) == (8_000, 8_000, 0)
    assert (bill.grid_import_wh, bill.grid_export_wh) == (16_000, 8_000)
    office = Office.open(folder)
    office, lines = project_billing(office, plan_day_billing(office))
    # It saves the retail price of 32 cents, less the network fee of 5 and the feed-in tariff of 8.
    gain = gain_nano(lines["bill/m1/2026-11"], office.settings, "small_business")
    assert gain == 8 * 19 * 10**7


def test_a_unit_that_contradicts_the_header_is_not_remembered(tmp_path):
    office, wrong, right = new_office(tmp_path), *(day_file(tmp_path, day(n)) for n in (1, 2))
    for path in (wrong, right):
        path.write_text(path.read_text().replace(ADA, f"{ADA} kWh").replace(SUN, f"{SUN} kWh"))
    wrong.write_text(wrong.read_text().replace(",", ""))
    overridden = plan(office, wrong, unit="wh")
    assert (overridden.taken_wh, keep_findings(office, overridden)) == (24_000, [])
    assert "this import only" in str(overridden.about_files[-1])
    assert plan(office, right).taken_wh == 24_000
    assert keep_findings(office, plan(office, right, unit="kwh"))


@pytest.mark.parametrize("estimates", [False, True])
def test_stored_days_between_the_files_are_neither_changed_nor_reported(tmp_path, estimates):
    office = new_office(tmp_path)
    take(office, day_file(tmp_path, day(2), sun=3))
    result = plan(office, *(day_file(tmp_path, day(n)) for n in (1, 3)), estimates=estimates)
    assert (result.days, result.replaces) == ([day(1), day(3)], False)
    assert not any("no reading" in str(note) for note in result.about_files)


def test_a_repeated_file_warns_only_of_the_readings_that_it_replaces(tmp_path):
    folder = new_office(tmp_path, f"{TABLE}Ben;{BEN};Verbrauch;{day(2)}\n").folder
    correction = day_file(tmp_path, day(1), sun=3).rename(tmp_path / "correction.csv")
    first, second = (day_file(tmp_path, day(n), ben=True) for n in (1, 2))

    def import_files(*files):
        result = json.loads(run("community", "import", folder, *files, "--json"))
        repeats = [item["values"] for item in result["findings"] if item["code"] == "repeated_file"]
        return result["feed_in_wh"], repeats

    assert import_files(first, second) == (32_000, [])
    assert import_files(first) == (0, [])
    assert import_files(correction, second) == (24_000, [])
    admit(folder, f"{TABLE}Ben;{BEN};Verbrauch;{day(1)}\n")
    warning = {"names": "Sun GmbH", "days": {"first_day": str(day(1)), "last_day": str(day(1))}}
    replace = "--accept=readings_replaced"
    changed = day_file(tmp_path, day(2), sun=1, ben=True)
    assert import_files(first, changed, replace) == (24_000, [warning])
    assert import_files(correction, replace) == (24_000, [warning])


def test_replaced_readings_are_named_and_a_repeated_file_needs_confirmation(tmp_path):
    folder = new_office(tmp_path, TABLE).folder
    correction = day_file(tmp_path, day(1), sun=3).rename(tmp_path / "correction.csv")
    first, saved_again = day_file(tmp_path, day(1)), tmp_path / "saved-again.csv"
    saved_again.write_bytes(first.read_bytes() + b"\n")

    def import_file(*arguments):
        result = json.loads(run("community", "import", folder, *arguments, "--json"))
        findings = (item for item in result["findings"] if item["code"] == "readings_replaced")
        return [(item["level"], item["values"]["names"]) for item in findings]

    assert import_file(first) == import_file(first) == []
    assert import_file(correction, "--strict") == [("note", "Sun GmbH")]
    assert import_file(first, "--dry-run") == [("confirm", "Sun GmbH")]
    assert import_file(saved_again) == [("note", "Sun GmbH")]


def test_days_on_which_nobody_holds_a_point_are_noted(tmp_path):
    office = new_office(
        tmp_path,
        f"Name;Zählpunkt;Richtung;von;bis\nSun GmbH;{SUN};Erzeugung;;\n"
        f"Ada Moser;{ADA};Verbrauch;;{day(2)}\nEva;{ADA};Verbrauch;{day(3)};\n"
        f"Ben;{BEN};Verbrauch;{day(3)};{day(3)}\n",
    )
    result = plan(office, *(day_file(tmp_path, day(n), ben=True) for n in range(1, 5)))
    notes = [getattr(note, "parameters", {}) for note in result.without_member]
    assert [(note["names"], note["days"]) for note in notes if "point" in note] == [
        ("Ben", DayRange(day(1), day(2))),
        ("Ben", DayRange(day(4), day(4))),
    ]
    assert result.left_out == []
