"""The table of shares for the grid operator."""

import io
from datetime import date
from decimal import Decimal
from zipfile import ZipFile

import pytest
from tests.support.community_folder import FIRST
from tests.support.contract_market import act, new_market, sign_contract

from gridpact.community.actions.contracts import steps as actions
from gridpact.community.members.directory import read_people
from gridpact.community.views.books.tables import write_csv, write_workbook
from gridpact.community.views.contracts.grid_export import tabulate_shares
from gridpact.core.text.translation import Translator

ROOF, ADA, BEN = (f"AT 003000 {n:025}" for n in (1, 2, 3))
TABLE = (
    "Name;Zählpunkt;Richtung;Straße;Ort;Bis;Anlage kWp\n"
    f"Rosa;{ROOF};Erzeugung;Feldweg 1;Linz;;9,8\n"
    f"Ada;{ADA};Verbrauch;Feldweg 2;Linz;;\n"
    f"=Ben+1;{BEN};Verbrauch;Feldweg 3;Linz;10.12.2026;\n"
)


def november(day):
    return date(2026, 11, day)


@pytest.fixture(scope="module")
def table(tmp_path_factory):
    office = new_market(tmp_path_factory.mktemp("shares"), TABLE)
    sign_contract(office, "Ada", 20, 11.11, last_day=november(10))
    sign_contract(office, "Ada", 20, 12.12, first_day=november(11), last_day=november(20))
    sign_contract(office, "Ada", 13.3333, 0, first_day=november(15), last_day=november(22))
    sign_contract(office, "Ada", 50, 9, first_day=november(28))
    sign_contract(office, "=Ben+1", 10, 9)
    cancelled = sign_contract(office, "Ada", 5, 9, notice_days=0)
    act(actions.end, office, "Ada", cancelled.id)
    act(actions.offer, office, "Rosa", share_ppm=100_000, price_micro_per_kwh=0, first_day=FIRST)
    return tabulate_shares(office, read_people(office.folder))


def test_a_pairs_shares_are_added_and_cut_at_every_change(table):
    assert [row[:5] for row in table.rows] == [
        (ROOF, ADA, 20, FIRST, november(14)),
        (ROOF, ADA, Decimal("33.3333"), november(15), november(20)),
        (ROOF, ADA, Decimal("13.3333"), november(21), november(22)),
        (ROOF, ADA, 50, november(28), ""),
        (ROOF, BEN, 10, FIRST, date(2026, 12, 10)),
    ]


def test_the_files_have_exact_numbers_and_no_formulas(table):
    german = Translator("de", "AT")
    lines = write_csv(table, german).decode("utf-8-sig").splitlines()
    assert lines[2] == f"{ROOF};{ADA};33,3333;2026-11-15;2026-11-20;Rosa;Ada;9,8;100;100"
    assert ";=Ben" not in lines[5]
    with ZipFile(io.BytesIO(write_workbook([table], german))) as book:
        sheet = book.read("xl/worksheets/sheet1.xml").decode()
        assert "<t>=Ben+1</t>" in book.read("xl/sharedStrings.xml").decode()
    assert '<c r="C3"><v>33.3333</v>' in sheet  # without a format that rounds it
    assert "<f>" not in sheet
