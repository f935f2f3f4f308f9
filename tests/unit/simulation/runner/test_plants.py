"""Certificates describe a member's plant only by its declared or metered properties."""

import csv
from collections.abc import Mapping
from datetime import datetime
from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import CommandResult, call

from gridpact.simulation.scenario import check_scenario

HEAD = """\
version = 1
name = "green"
currency = "EUR"
time_zone = "+01:00"
first_day = 2024-03-09
slot_length_s = 3600
[market]
mechanism = "sharing"
[tariff]
retail = 0.3
feed_in = 0.08
network_fee = 0.02
[profiles]
file = "meters.csv"
unit = "wh"
[certificates]
scheme = "granular"
"""
ADA = '[[participant]]\nid = "ada"\nimport = "ada_import"\nexport = "ada_export"\n'
MILL = '[[participant]]\nid = "mill"\nimport = "mill_import"\nexport = "mill_export"\n'
BATTERY = "[participant.battery]\ncapacity_wh = 2_000\ncharge_w = 1_000\n"
LOAD_WH, BOTH_WH = 400, 20
"""Ada's hourly load, and the energy that she both imports and exports within each hour."""


def sun_wh(hour: int) -> int:
    return max(0, 6 - abs(hour - 12)) * 300


def write(folder: Path, participants: str) -> Path:
    """Write a day of a home with rooftop PV and of a mill that generates day and night."""
    rows = ["start,ada_import,ada_export,ada_pv,mill_import,mill_export"]
    for hour in range(24):
        net_wh = sun_wh(hour) - LOAD_WH
        import_wh, export_wh = max(0, -net_wh) + BOTH_WH, max(0, net_wh) + BOTH_WH
        rows.append(
            f"2024-03-09 {hour:02d}:00,{import_wh},{export_wh},{sun_wh(hour)},10,{500 + hour}"
        )
    (folder / "meters.csv").write_text("\n".join([*rows, ""]))
    path = folder / "green.toml"
    path.write_text(HEAD + participants)
    return path


def run(folder: Path, participants: str) -> CommandResult:
    outcome = call(
        "run", write(folder, participants), "--out", folder / "run", "--replace", "--json"
    )
    assert outcome.code == 0, outcome.err
    assert (outcome.json["energy_residual_wh"], outcome.json["money_residual_nano"]) == (0, 0)
    assert call("ledger", "audit", folder / "run").code == 0
    return outcome


def billed_nano(folder: Path) -> int:
    """Return Ada's total cost."""
    with (folder / "run" / "bills.csv").open() as file:
        return sum(-int(row["total_nano"]) for row in csv.DictReader(file) if "ada" in row.values())


def technologies(ran: CommandResult) -> Mapping[str, int]:
    """Return the number of issued certificates by technology."""
    by_technology = ran.json["certificates"]["by_technology"]
    return {name: sums["issued"] for name, sums in by_technology.items()}


def test_wind_is_certified_as_wind(tmp_path: Path) -> None:
    ran = run(tmp_path, f'{ADA}{MILL}technology = "wind-onshore"\ncommissioned = 2011-09-30\n')
    assert technologies(ran) == {"wind-onshore": sum(range(500, 524))}
    _netting, remark = ran.json["remarks"]
    assert "ada" in remark
    file = tmp_path / "mill.csv"
    assert call("ledger", "certificates", "export", "ada", tmp_path / "run", "-o", file).code == 0
    rows = list(csv.DictReader(file.read_text().splitlines()))
    assert {row["energy_source"] for row in rows} == {"wind"}
    assert {row["device_production_start_date"] for row in rows} == {"2011-09-30"}
    hours = {datetime.fromisoformat(row["production_starting_interval"]).hour for row in rows}
    assert {0, 23} <= hours


def test_plant_of_unknown_technology_gets_no_certificates(tmp_path: Path) -> None:
    ran = run(tmp_path, MILL + ADA + 'technology = "other"\n')
    assert technologies(ran) == {}
    _netting, remark = ran.json["remarks"]
    assert remark.startswith("1 plant gets no certificates")
    assert "mill. Set it in each [[participant]], as in technology" in remark
    assert remark in " ".join(call("validate", tmp_path / "green.toml").out.split("\n"))


def test_self_consumed_pv_is_certified_by_the_plant_meter(tmp_path: Path) -> None:
    """Import, export and generation are all known, so consumption can be derived."""
    ran = run(tmp_path, f'{ADA}pv = "ada_pv"\n{MILL}technology = "hydro"\npremium = 0.02\n')
    assert technologies(ran)["pv-rooftop"] == sum(map(sun_wh, range(24)))
    assert ran.json["certificates"]["used_wh"] == 24 * (LOAD_WH + 10)
    file = tmp_path / "ada.csv"
    assert call("ledger", "certificates", "export", "ada", tmp_path / "run", "-o", file).code == 0
    own = [row for row in csv.DictReader(file.read_text().splitlines()) if "pv" in row["device_id"]]
    assert {row["device_production_start_date"] for row in own} == {""}


@pytest.mark.parametrize("plant", ['pv = "ada_pv"\n', 'technology = "pv-rooftop"\n', ""])
def test_battery_changes_the_connection_registers(plant: str, tmp_path: Path) -> None:
    """Charging reduces export and discharging reduces import, and every slot balances."""
    ran = run(tmp_path, f"{ADA}{plant}{BATTERY}{MILL}")
    homes = ran.json["homes"]
    assert homes["charged_wh"] > homes["discharged_wh"] > 0
    assert ("storage" in technologies(ran)) == bool(plant)
    with_battery = billed_nano(tmp_path)
    run(tmp_path, f"{ADA}{plant}{MILL}")
    assert with_battery < billed_nano(tmp_path)


def test_one_member_pays_a_premium(tmp_path: Path) -> None:
    """The mill's energy has no certificates, so Ben gets those of Ada's PV."""
    ben = '[[participant]]\nid = "ben"\nimport = "mill_import"\npremium = 0.02\n'
    carl = '[[participant]]\nid = "carl"\nload = "ada_import"\n'
    sun = '[[participant]]\nid = "sun"\nexport = "ada_export"\ntechnology = "pv-rooftop"\n'
    mill = '[[participant]]\nid = "mill"\nexport = "mill_export"\n'
    ran = run(tmp_path, sun + mill + carl + ben)
    assert ran.json["certificates"]["premiums_nano"] > 0


@pytest.mark.parametrize(
    ("participant", "key", "told"),
    [
        ('import = "ada_import"\npv = "ada_pv"\n', "pv", "as well as import"),
        ('load = "ada_import"\ntechnology = "hydro"\n', "technology", "has no plant"),
        ('pv = "ada_pv"\ntechnology = "coal"\n', "technology", '"other"'),
        ('pv = "ada_pv"\ncommissioned = "2011"\n', "commissioned", "a date from 1850-01-01"),
    ],
)
def test_invalid_plant_is_rejected(participant: str, key: str, told: str, tmp_path: Path) -> None:
    path = write(tmp_path, f'[[participant]]\nid = "ada"\n{participant}')
    (problem,) = check_scenario(path).problems
    assert problem.where.endswith(f"participant[1].{key}")
    assert told in problem.message
