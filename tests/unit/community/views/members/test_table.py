"""An exported member table is read again without a change."""

import zipfile

import pytest
from tests.support import trading_community
from tests.support.community_folder import ADA, BEN, KEY, SUN, new_office, unlock

from gridpact.community.actions.members.registration.update import update_of
from gridpact.community.members.directory import read_people
from gridpact.community.trading.agents import replace_instructions
from gridpact.community.views.members.table import tabulate_members, write_csv, write_workbook
from gridpact.core.text.translation import Translator

TABLE = f"""\
Mitgliedsnummer;Name;Zählpunkt;Richtung;Status;von;bis;Teilnahmefaktor;Anteil;Tarif;Preis ct/kWh;\
PLZ;Land;IBAN;Kontoinhaber;Mandatsdatum;Mandatsreferenz;Letzte Lastschrift;USt-Status;Straße
007;=HYPERLINK("x");{ADA};Verbrauch;aktiv;3.2.2026;;1 %;0,0125 %;Süd;12,3456;\
01067;DE;AT611904300234573201;@Eva;4.1.2020;M-1/a;1.5.2026;;"Weg 1; Tür ""2"", oben"
007;;{"1" * 33};beides;angefragt;;;;;;0;;;;;;;;;
8;Größ & Söhne;{SUN};Erzeugung;aktiv;;;;;;;;;;;;;;Landwirt;
9;'t Hof;{BEN};Verbrauch;ausgetreten;;30.11.2026;;;;;;;;;;;;;
10;Ohne Zählpunkt;;;;;;;;;;;;;;;;;;
"""


@pytest.fixture(scope="module")
def sharing(tmp_path_factory):
    return new_office(tmp_path_factory.mktemp("sharing"), TABLE)


def export(office, path, language):
    translator = Translator(language)
    rows = tabulate_members(office, read_people(office.folder), translator)
    if path.suffix == ".csv":
        path.write_bytes(write_csv(rows, translator))
    else:
        path.write_bytes(write_workbook(rows, office.settings, translator))
    return path


def assert_unchanged(office, path):
    update = update_of(office, path)
    assert update.people == read_people(office.folder)
    assert (update.joined, update.changed, update.tasks, *update.instructions) == ([], [], [])
    assert not update.unused


@pytest.mark.parametrize("language", ["en", "de"])
@pytest.mark.parametrize("name", ["members.csv", "members.xlsx"])
def test_round_trip_changes_nothing(sharing, tmp_path, name, language):
    assert_unchanged(sharing, export(sharing, tmp_path / name, language))


def test_names_are_never_formulas(sharing, tmp_path):
    text = export(sharing, tmp_path / "members.csv", "de").read_text("utf-8-sig")
    assert "'=HYPERLINK" in text
    assert ";'@Eva;" in text
    with zipfile.ZipFile(export(sharing, tmp_path / "members.xlsx", "de")) as book:
        assert b"<f>" not in book.read("xl/worksheets/sheet1.xml")


def test_round_trip_keeps_plants_and_registers_none(tmp_path):
    office = trading_community.found(tmp_path, "auction", "--certificates", "granular")
    ada, sun, _ = read_people(office.folder)
    for person in (ada, sun):
        replace_instructions(
            office, person, {"plant_kw": 3.5, "annual_kwh": 0}, unlock(office.folder / KEY)
        )
    assert_unchanged(office, export(office, tmp_path / "members.csv", "de"))
