"""`community init --market contracts` and `community contract`."""

import json
from datetime import date

import pytest
from tests.support.clock import move_clock
from tests.support.community_folder import join, new_office
from tests.support.contract_market import POINTS, TABLE
from tests.unit.apps.cli.small_run import call

from gridpact.community.actions.settings.settings_file import edit_settings, parse_settings
from gridpact.community.office import Office
from gridpact.community.settings import CONTRACTS, example
from gridpact.core.errors import InputError


def test_importing_a_large_plant_warns_about_a_suppliers_duties(tmp_path):
    folder, table = tmp_path / "roof", tmp_path / "members.csv"
    call("community", "init", folder, "--name", "Rosa", "--market", "contracts", "--unsealed")
    table.write_text(f"Name;Zählpunkt;Richtung;Plant kW\nRosa;{POINTS['Rosa']};Erzeugung;45\n")
    assert "! Rosa has plants of 45 kW" in call("community", "members", folder, table).out


def test_an_organiser_without_any_details_records_a_contract(tmp_path):
    move_clock(date(2026, 10, 20))
    folder = tmp_path / "roof"
    init = ("community", "init", folder, "--name", "Rosa", "--market", "contracts", "--unsealed")
    assert "contracts set the shares" in call(*init, "--key", "static").err
    assert call(*init).code == 0
    join(Office.open(folder), TABLE)

    def run(command, *arguments):
        return call("community", "contract", command, folder, *arguments)

    offer = ("offer", "Rosa", "--first-day", "2026-11-01", "--price", "12,5", "--share")
    assert "not a number" in run(*offer, "1e2").err
    assert [run(*offer, "60").code, run(*offer, "40").code] == [0, 0]
    assert "only 0 %" in run(*offer, "0.5").err
    assert "withdrawn" in run("withdraw", "m1.2").out
    assert "No e-mail reached Ada" in run("accept", "m1.1", "Ada").err
    assert "starting on" in run("price", "m1.1", "--price", "11").out
    assert "not a party" in run("end", "m1.1", "Ben").err
    for name in ("Ada", "Rosa"):
        assert run("end", "m1.1", name, "--by-agreement", "--last-day", "2026-11-05").code == 0
    (row,) = json.loads(run("list", "--member", "Ada", "--json").out)["contracts"]
    assert (row["share_ppm"], row["price_micro_per_kwh"]) == (600_000, 125_000)
    assert (row["state"], row["last_day"]) == ("upcoming", "2026-11-05")
    run("pdf", "m1.1", "--out", tmp_path / "contract.pdf")
    assert (tmp_path / "contract.pdf").read_bytes().startswith(b"%PDF")
    run("export", "--out", tmp_path / "shares.csv")
    assert f"{POINTS['Rosa']};{POINTS['Ada']};60;" in (tmp_path / "shares.csv").read_text("utf-8")
    assert "contracts: 1 upcoming" in call("community", "status", folder).out
    assert "cannot move" in call("community", "move", folder, "--market", "auction").err


def test_a_sharing_community_has_no_contracts(tmp_path):
    result = call("community", "contract", "list", new_office(tmp_path).folder)
    assert "not an organiser's market" in result.err


@pytest.mark.parametrize(
    ("key", "value"),
    [
        ("prices.shared", 12),
        ("tariffs.Firma", 12),
        ("netting", True),
        ("billing", "quarter"),
        ("contracts.law", "de-42b"),
        ("market", "sharing"),
    ],
)
def test_settings_without_effect_are_rejected(tmp_path, key, value):
    text = example("Rosa", "Europe/Vienna", "de", market=CONTRACTS)
    with pytest.raises(InputError, match="remove it"):
        parse_settings(edit_settings(text, {tuple(key.split(".")): value}), tmp_path)
