"""A member's VAT statuses with first days: in the table, the database and the member's fields."""

from datetime import date
from shutil import copytree

import pytest
from tests.support.community_folder import ADA, SUN, day_file, join, new_office, take
from tests.support.tariff_settings import close_period
from tests.unit.community.actions.members.registration.test_editing import (
    list_rejected_fields,
    save,
)

from gridpact.community.actions.members.registration.update import list_obstacles, update_of
from gridpact.community.database.connection import write_database
from gridpact.community.database.members import erase_member
from gridpact.community.members.directory import read_people
from gridpact.community.members.fields import format_member
from gridpact.community.members.sites import Site
from gridpact.community.members.table import read_members
from gridpact.community.office import Office
from gridpact.community.views.members.export import export_member
from gridpact.community.views.members.table import tabulate_members, write_csv
from gridpact.core.errors import InputError
from gridpact.core.text.translation import Translator
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE

DECEMBER = date(2026, 12, 1)
STEPS = {FIRST_DATE: "private", DECEMBER: "standard"}


def write_table(*rows):
    """Return a table with rows of Sun, each with its first day, last day and status."""
    head = "Name;Zählpunkt;Richtung;Straße;Ort;UID;von;bis;USt-Status"
    own = (f"Sun;{SUN};Erzeugung;Weg 1;Linz;ATU12345675;{row}" for row in rows)
    return "\n".join([head, f"Ada;{ADA};Verbrauch;Weg 2;Linz;;;;", *own, ""])


def read_sun(office):
    return read_people(office.folder)[1].member


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    table = write_table(";30.11.2026;privat", "01.12.2026;;regelbesteuert")
    return new_office(tmp_path_factory.mktemp("statuses"), table).folder


@pytest.fixture
def office(original, tmp_path):
    return Office.open(copytree(original, tmp_path / "c"))


@pytest.mark.parametrize(
    ("rows", "timeline"),
    [
        (["01.12.2026;;standard", "01.03.2026;30.11.2026;private"], STEPS),
        ([";;Privat, regelbesteuert ab 01.12.2026"], STEPS),
        ([";30.06.2026;", "01.07.2026;;private, standard from 2026-12-01"], STEPS),
        ([";30.11.2026;", "01.12.2026;;standard"], STEPS),
        ([";30.11.2026;standard", "01.12.2026;;"], "standard"),
        ([";30.11.2026;privat", "01.12.2026;;private"], "private"),
        ([";;standard from 2026-12-01"], None),
        ([";;private, standard"], None),
        ([";;private, standard from 2026-02-30"], None),
        ([";;private, other from 2026-12-01"], None),
        ([";;private, standard from 2026-12-01, private from 2026-11-01"], None),
        ([";30.06.2026;private, standard from 2026-12-01", "01.07.2026;;private"], None),
    ],
)
def test_a_table_gives_statuses_by_its_rows_or_in_one_cell(tmp_path, rows, timeline):
    (path := tmp_path / "members.csv").write_text(write_table(*rows), "utf-8")
    if timeline:
        assert read_members(path).members[1].vat_timeline == timeline
    else:
        with pytest.raises(InputError, match="USt-Status"):
            read_members(path)


def test_a_month_before_the_first_day_is_billed_without_vat(office):
    take(office, *(day_file(office.folder.parent, day) for day in (date(2026, 11, 30), DECEMBER)))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("gridpact.community.billing.pdf_files.write_pdf", lambda *_, **__: b"%PDF")
        join(
            office,
            write_table("30.11.2026;01.12.2026;private, standard from 2026-12-01").replace(
                "Linz;;;;", "Linz;;30.11.2026;01.12.2026;"
            ),
        )
        notes = [close_period(office, period)[1] for period in ("2026-11", "2026-12")]
    assert [(note.net_cents, note.total_cents) for note in notes] == [(80, 80), (80, 96)]


def test_an_undated_status_keeps_the_steps_only_if_it_is_the_latest(office):
    join(office, write_table(";;standard"))
    assert (read_sun(office).vat, read_sun(office).vat_timeline) == ("standard", STEPS)
    join(office, write_table(";;small_business"))
    assert read_sun(office).vat_timeline == "small_business"


@pytest.mark.parametrize("language", ["de", "en"])
def test_an_exported_table_has_steps_that_no_row_begins(office, tmp_path, language):
    join(
        office,
        write_table(
            "01.06.2026;30.06.2026;private, standard from 2026-01-01, private from 2027-01-01"
        ),
    )
    translator = Translator(language)
    rows = tabulate_members(office, read_people(office.folder), translator)
    (path := tmp_path / "export.csv").write_bytes(write_csv(rows, translator))
    assert len(read_sun(office).vat_steps) == 3
    assert read_members(path).members[1] == read_sun(office)
    assert not update_of(office, path).changed


def test_an_earlier_status_needs_its_tax_details_too(office):
    join(office, write_table(";;standard, private from 2026-12-01").replace("ATU12345675", ""))
    assert len(list_obstacles(office, read_people(office.folder))) == 1


def test_the_steps_are_exported_and_erased(office):
    exported = export_member(office, read_people(office.folder)[1])
    assert list(exported["member"]["vat_steps"][1]) == ["2026-12-01", "standard"]
    with write_database(office.folder) as db:
        erase_member(db, "m2")
    assert read_sun(office).vat_timeline == "private"


@pytest.mark.parametrize(
    ("changes", "timeline"),
    [
        ({"town": "Wels", "vat_from": "2027-01-01"}, STEPS),
        ({"vat": "private", "vat_from": "2027-01-01"}, STEPS | {date(2027, 1, 1): "private"}),
        ({"vat": "private", "vat_from": "2026-12-01"}, "private"),
        (
            {"vat": "standard", "vat_from": "2026-11-01"},
            {FIRST_DATE: "private", date(2026, 11, 1): "standard"},
        ),
        ({"vat": "standard", "vat_from": ""}, "standard"),
    ],
)
def test_an_edited_status_replaces_those_from_its_first_day(office, changes, timeline):
    save(office, format_member(read_sun(office), Site()) | changes, "m2")
    assert read_sun(office).vat_timeline == timeline


def test_an_edited_price_or_tariff_splits_its_row_at_its_first_day(office):
    fields = format_member(read_sun(office), Site())
    for day in ("2026-12-01", "soon"):
        wrong = {"tariff-0": "Farm", "price_from-0": day}
        assert list_rejected_fields(office, fields | wrong, "m2") == ["price_from-0"]
    days = {"price_from-0": "2027-01-01", "price_from-1": "2027-01-01"}
    save(office, fields | days | {"price-1": "9,5"}, "m2")
    rows = [(row.last_day, row.price_micro_per_kwh) for row in read_sun(office).holdings]
    assert rows == [(date(2026, 11, 30), None), (date(2026, 12, 31), None), (LAST_DATE, 95_000)]
    assert read_sun(office).holdings[2].first_day == date(2027, 1, 1)
