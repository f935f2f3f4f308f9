"""A solar plant's battery that sells energy from the grid at night earns no certificates for it."""

import json

import pytest
from tests.support.community_folder import ADA, BEN, SUN
from tests.support.trading_community import day, found, run

from gridpact.community.office import LEDGER, Office
from gridpact.node.privacy.export import export_participant

TABLE = (
    "Name;Zählpunkt;Richtung;Anlage kW;Speicher kW;Technologie\n"
    f"Ada Moser;{ADA};Verbrauch;;;\n"
    f"Sun GmbH;{SUN};Erzeugung;5;5;pv-rooftop\n"
    f"Ben Kern;{BEN};Verbrauch;;;\n"
)


def report(folder, number, noon_wh, night_wh):
    """Import a day on which Sun exports for three hours around noon, and for two at night."""
    rows = ["meter,start,import_wh,export_wh"]
    for hour in range(24):
        start = f"{day(number)}T{hour:02}:00+01:00"
        export_wh = noon_wh * (11 <= hour < 14) + night_wh * (hour >= 22)
        rows += [f"{ADA},{start},1000,", f"{BEN},{start},1000,", f"{SUN},{start},,{export_wh}"]
    path = folder.parent / f"{number}-{noon_wh}.csv"
    path.write_text("\n".join(rows), "utf-8")
    run("community", "import", folder, path)


def sum_certified_wh(folder):
    members = json.loads(run("community", "certificates", folder, "--json"))["members"]
    return sum(member["matched_wh"] + member["held_wh"] for member in members)


def found_with_battery(parent, *options):
    options = ("--certificates", "granular", "--start", day(29), *options)
    return found(parent, "auction", *options, table=TABLE).folder


def test_only_the_export_by_day_is_certified_also_after_a_correction(tmp_path):
    folder = found_with_battery(tmp_path)
    run("community", "advance", folder, day(31))
    for number in (29, 30):
        report(folder, number, 2000, 3600)
    run("community", "advance", folder, day(34))
    assert sum_certified_wh(folder) == 12_000
    report(folder, 30, 2200, 4000)
    run("community", "close", folder, "2026-11")
    assert sum_certified_wh(folder) == 12_600
    assert "certificate-ceilings/m2/" in json.dumps(export_participant(folder / LEDGER, "m2"))
    assert "audit ok" in run("ledger", "audit", folder / LEDGER)


def test_the_days_that_opened_under_rules_10_keep_all_their_certificates(tmp_path):
    with pytest.MonkeyPatch.context() as patch:
        for module in ("actions.founding", "office"):
            patch.setattr(f"gridpact.community.{module}.RULES_VERSION", 10)
        folder = found_with_battery(tmp_path, "--start", day(28))
        run("community", "advance", folder, day(29))
        assert Office.open(folder).rules_version == 10
    report(folder, 28, 2000, 3600)  # This raises the rules, when the 29th is already open.
    run("community", "advance", folder, day(31))
    for number in (29, 30):
        report(folder, number, 2000, 3600)
    run("community", "advance", folder, day(34))
    run("community", "close", folder, "2026-11")
    assert sum_certified_wh(folder) == 2 * 13_200 + 6_000
