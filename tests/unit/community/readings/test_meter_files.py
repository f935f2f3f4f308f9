"""An import bills neither a plant's feed-in nor gas as consumption, and reads no huge file."""

import os
from datetime import UTC, datetime, timedelta

import pytest
from tests.support.community_folder import ADA, SUN, SUNNY, new_office

from gridpact.community.actions.readings.imports.checks import check_import
from gridpact.community.actions.readings.imports.importer import import_of
from gridpact.core.errors import InputError
from gridpact.energy.metering.types import AmbiguousFormatError
from gridpact.energy.tables.limits import SizeProblem


@pytest.mark.parametrize(
    ("direction", "night_kwh", "settings", "is_asked", "is_fed_in"),
    [
        ("", "0,000", {}, True, False),
        ("", "0,000", {"columns.Energiemenge in kWh": "export"}, False, True),
        ("", "0,000", {"columns.Energiemenge in kWh": "import"}, False, False),
        ("", "0,050", {}, False, False),
        ("Erzeugung", "0,000", {}, False, True),
        ("Verbrauch", "0,000", {}, False, False),
    ],
)
def test_a_solar_curve_of_a_point_with_both_directions_is_a_question(
    tmp_path, direction, night_kwh, settings, is_asked, is_fed_in
):
    table = f"Name;Zählpunkt;Richtung\nSun;{SUN};{direction}\nAda;AT{'9' * 31};Verbrauch\n"
    office = new_office(tmp_path, table)
    rows = ["Datum von;Datum bis;Energiemenge in kWh;Ersatzwert"]
    step = timedelta(minutes=15)
    for start in (datetime(2026, 6, 1, tzinfo=UTC) + number * step for number in range(96)):
        kwh = "0,400" if start.hour in SUNNY else night_kwh
        rows.append(f"{start:%d.%m.%Y %H:%M};{start + step:%d.%m.%Y %H:%M};{kwh};")
    path = tmp_path / f"{SUN}.csv"
    path.write_text("\n".join(rows), "utf-8")
    plan = import_of(office, [path], settings, estimates=False)
    codes = [finding.code for finding in check_import(office, plan)]
    assert ("energy_miscounted" in codes, plan.fed_in_wh > 0) == (is_asked, is_fed_in)


def test_prices_of_gas_are_a_question_unless_the_point_only_feeds_in(tmp_path):
    office = new_office(tmp_path)
    rows = [f"0.5, 3.15, 2026-11-02T{hour:02}:00Z, 2026-11-02T{hour:02}:59Z" for hour in range(24)]
    for point in (ADA, SUN):
        header = "Consumption (kwh), Estimated Cost Inc. Tax (p), Start, End"
        (tmp_path / f"{point}.csv").write_text("\n".join([header, *rows]))
    with pytest.raises(AmbiguousFormatError):
        import_of(office, [tmp_path / f"{ADA}.csv"], {}, estimates=False)
    assert import_of(office, [tmp_path / f"{SUN}.csv"], {}, estimates=False).span


def test_an_oversized_file_is_rejected_before_it_is_read(tmp_path):
    office, path = new_office(tmp_path), tmp_path / "big.csv"
    path.write_text("meter,start,import_wh\n")
    os.truncate(path, 10**12)  # The file is sparse, and reading it would take many minutes.
    with pytest.raises(InputError) as rejection:
        import_of(office, [path], {}, estimates=False)
    path.unlink()
    assert [(type(p), p.where) for p in rejection.value.problems] == [(SizeProblem, "big.csv")]
