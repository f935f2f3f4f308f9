"""A series whose direction is assumed must not turn a plant's feed-in into consumption."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.support.community_folder import SUN, SUNNY, new_office

from gridpact.community.actions.readings.imports.checks import check_import
from gridpact.community.actions.readings.imports.importer import import_of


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
