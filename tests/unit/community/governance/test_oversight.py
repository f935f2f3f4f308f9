"""Naming a witness when a consortium is founded, and proposals on the witness and the VAT."""

import json
from datetime import date

import pytest
from tests.support.consortium import approve_by_partners, found_consortium, key_of
from tests.support.trading_community import day, init, run
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, words_of
from tests.unit.community.governance.test_fees import configure
from tests.unit.community.trading.test_validators import apply

from gridpact.community.actions import founding
from gridpact.community.office import LEDGER, Office
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.ledger.rules.witness import get_witness
from gridpact.operations.view import read_ledger

TRIAL = ("--local-validators", 4)
NEW = "/network/proposals/new"


@pytest.fixture
def folder(tmp_path):
    return found_consortium(tmp_path)


def list_proposals(folder):
    return json.loads(run("validator", "proposal", "list", folder, "--json"))


def read_witness(folder):
    with read_ledger(folder / LEDGER) as view:
        return get_witness(view)


def test_founders_learn_who_the_witness_is(tmp_path):
    names = ("werk", "town")
    files = [apply(tmp_path / name, name, "--port", 7102 + n) for n, name in enumerate(names)]
    options = "--validator", files[0], "--validator", files[1], "--rehearsal", 1
    folder = init(tmp_path, "auction", *options, "--witness", "town")
    assert read_witness(folder) == "town"
    genesis = "--genesis", folder / "genesis.json"
    partner, witness = (run("community", "join", tmp_path / name, *genesis) for name in names)
    assert ("town" in partner, "inbox" in partner, "inbox" in witness) == (True, False, True)


@pytest.mark.parametrize(
    "options",
    [
        ("--witness", "validator-2"),
        ("--witness", "validator-2", "--local-validators", 2),
        ("--witness", "operator", *TRIAL),
        ("--witness", "validator-5", *TRIAL),
        ("--witness", "validator-2", *TRIAL, "--readings", "devices"),
        ("--witness", "validator-2", *TRIAL, "--term", "readings=devices"),
        ("--witness", "validator-2", "--market", "sharing"),
    ],
)
def test_an_impossible_witness_founds_nothing(tmp_path, options):
    command = "community", "init", tmp_path / "c", "--name", "S", "--unsealed"
    outcome = call(*command, "--market", "auction", *options)
    assert (outcome.code, "--witness" in outcome.err) == (2, True), outcome.err
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("readings", ["files", "devices"])
def test_a_move_with_a_witness_bills_files(tmp_path, readings):
    folder = init(tmp_path, "auction", "--readings", readings)
    run("community", "move", folder, *TRIAL, "--rehearsal", 1, "--witness", "validator-3")
    with read_ledger(folder / LEDGER) as view:
        assert get_witness(view) == "validator-3"
        assert view.genesis.terms[0].readings == ReadingSource.METERING_OPERATOR


def test_other_validators_of_an_unfinished_move_keep_its_witness(tmp_path):
    folder = init(tmp_path, "auction")
    werk, town, bank = (
        ("--validator", apply(tmp_path / name, name, "--port", 7102 + n))
        for n, name in enumerate(("werk", "town", "bank"))
    )
    run("community", "move", folder, *werk, *town, "--rehearsal", 1, "--witness", "town")
    replacing = "community", "move", folder, "--replace-validators", *werk, *bank
    assert "--witness" in call(*replacing).err
    assert read_witness(folder) == "town"
    run(*replacing, "--witness", "bank")
    assert read_witness(folder) == "bank"


def test_proposals_name_and_remove_the_witness(folder):
    assert "pseudonyms" in run("validator", "proposal", "new", folder, "--witness", "validator-4")
    assert (
        "proposal 1" in call("validator", "proposal", "new", folder, "--witness", "validator-4").err
    )
    assert list_proposals(folder)["policy"]["witness"] is None
    approve_by_partners(folder, 1)
    assert list_proposals(folder)["policy"]["witness"] == "validator-4"
    run("validator", "proposal", "new", folder, "--no-witness")
    approve_by_partners(folder, 2)
    assert not read_witness(folder)


def test_wrong_options_propose_nothing(folder):
    for hint, *options in [
        ("validator-2, validator-3", "--witness", "operator"),
        ("changes nothing", "--witness", ""),
        ("--no-witness", "--no-witness"),
        ("separate proposal", "--witness", "validator-2", "--limit", 5),
        ("--witness validator-2", "--grant", "validator-2=witness"),
        ("--no-witness", "--revoke", "validator-2=witness"),
    ]:
        outcome = call("validator", "proposal", "new", folder, *options)
        assert (outcome.code, hint in outcome.err) == (2, True), outcome.err
    assert list_proposals(folder)["proposals"] == []


def test_a_witness_is_blocked_once_devices_are_billed(folder):
    run("validator", "proposal", "new", folder, "--witness", "validator-4")
    run("validator", "proposal", "new", folder, "--term", "readings=devices", "--from", day(9))
    approve_by_partners(folder, 2)
    approve_by_partners(folder, 1)
    # The blocked proposal is older, and must not hold up the next one.
    run("validator", "proposal", "new", folder, "--limit", 5)
    approve_by_partners(folder, 3)
    states = [item["state"] for item in list_proposals(folder)["proposals"]]
    assert (states, read_witness(folder)) == (["blocked", "enacted", "enacted"], "")


def test_rules_7_need_an_upgrade_first(tmp_path, monkeypatch):
    monkeypatch.setattr(founding, "RULES_VERSION", 7)
    folder = found_consortium(tmp_path)
    assert (
        "--rules 8" in call("validator", "proposal", "new", folder, "--witness", "validator-2").err
    )
    assert "witness" not in list_proposals(folder)["policy"]
    run("validator", "proposal", "new", folder, "--rules", 8)
    approve_by_partners(folder, 1)
    run("validator", "proposal", "new", folder, "--witness", "validator-2")
    approve_by_partners(folder, 2)
    assert get_witness(Office.open(folder).view) == "validator-2"


def test_the_vat_status_comes_from_the_offices_settings(folder):
    configure(
        folder, {("vat",): {date(2026, 1, 1): "small_business", date(2027, 1, 1): "standard"}}
    )
    assert "20 %" in run("validator", "proposal", "new", folder, "--vat")
    approve_by_partners(folder, 1)
    rates = list_proposals(folder)["policy"]["vat"]
    assert [rate["permille"] for rate in rates] == [0, 200]
    assert rates[1]["first_day"] == "2027-01-01"
    assert "--vat" in call("validator", "proposal", "new", folder, "--vat").err


def test_the_forms_propose_a_witness_its_removal_and_the_vat(folder):
    with clicking(folder) as client:
        assert 'aria-invalid="true"' in client.post(NEW, data={"kind": "witness"}).text
        page = client.post(NEW, data={"kind": "witness", "witness": "validator-3"})
        assert "pseudonyms" in words_of(page)
        approve_by_partners(folder, 1)
        assert read_witness(folder) == "validator-3"
        assert 'value="(nobody)"' in client.get(f"{NEW}?kind=witness").text
        client.post(NEW, data={"kind": "witness", "witness": "(nobody)"})
        approve_by_partners(folder, 2)
        assert client.get(f"{NEW}?kind=vat").status_code == 200
        client.post(NEW, data={"kind": "vat"})
    run("validator", "proposal", "approve", folder, 3, "--key", key_of(folder, 2))
    listed = list_proposals(folder)
    assert (listed["policy"]["witness"], listed["proposals"][2]["missing"]) == (None, 1)
