"""Imports of meter files that do not state their unit or their times."""

from datetime import date

import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import ADA, TODAY, new_office

from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.core.errors import InputError

DAY = date(2026, 11, 30)
VALUES = [200 + n * n * 37 % 101 for n in range(96)]


@pytest.fixture
def office(tmp_path):
    move_clock(TODAY)
    table = f"Name;Zählpunkt;Richtung;von;bis\nAda Moser;{ADA};Verbrauch;{DAY};\n"
    return new_office(tmp_path, table)


@pytest.fixture
def readings(tmp_path):
    rows = [f"{ADA},{DAY} {n // 4:02}:{n % 4 * 15:02},{value}" for n, value in enumerate(VALUES)]
    path = tmp_path / "ada.csv"
    path.write_text("\n".join(["meter,time,consumption", *rows]))
    return path


def test_rows_that_are_counted_from_a_first_time_are_not_billed(office, readings, tmp_path):
    profile = tmp_path / "counted.toml"
    profile.write_text(
        'sender = "own"\ncolumns = [{ name = "consumption", role = "import", unit = "wh" }]\n'
        f'[meter]\ncolumn = "meter"\n[time]\nfirst = "{DAY} 00:00"\nminutes = 15\n'
    )
    with pytest.raises(InputError, match=r"time\.first"):
        import_of(office, [readings], {"profile": str(profile)}, estimates=False)
