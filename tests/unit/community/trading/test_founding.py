"""Founding a trading community, alone or with partner validators."""

import shutil
import sys
from importlib import resources

import pytest
from msgspec.structs import replace
from tests.support.trading_community import init
from tests.unit.apps.cli.small_run import call

from gridpact.community.office import SETTINGS, Office
from gridpact.core.errors import InputError
from gridpact.core.model import Role
from gridpact.core.registry import MARKETS
from gridpact.energy.grid.reference import load_network
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.node.duty_key import open_duty_author

NOVEMBER_S = 1_793_487_600
"""Start of 1 November 2026 in Vienna."""


@pytest.mark.parametrize("market", sorted(MARKETS.keys() - {"sharing"}))
def test_every_market_can_be_founded_with_one_minute_slots(tmp_path, market):
    office = Office.open(init(tmp_path, market, "--slot-minutes", 1))
    assert (office.market.mechanism, office.market.slot_length_s) == (market, 60)
    assert open_duty_author(office.folder, office.entries).party == "operator"


def test_a_node_does_not_sign_for_a_member_that_has_copied_its_public_key(tmp_path):
    office = Office.open(init(tmp_path))
    own = office.entries["party/operator"]
    copied = replace(own, value=replace(own.value, roles=int(Role.MEMBER)))
    entries = {"party/m1": copied, **office.entries, "party/zoe": copied}
    assert open_duty_author(office.folder, entries).party == "operator"


def test_options_reach_the_genesis_file(tmp_path):
    source = shutil.copytree(resources.files("gridpact") / "data/lv_rural2", tmp_path / "model")
    options = ("--readings", "devices", "--term", "retail=29,5", "--term", "wait=10min")
    folder = init(tmp_path, "auction", "--carbon", 180.5, "--grid", f"csv:{source}", *options)
    shutil.rmtree(source)
    office = Office.open(folder)
    [terms] = office.terms.terms
    assert (terms.start_s, terms.retail_micro_per_kwh) == (NOVEMBER_S, 295_000)
    assert (terms.readings, terms.timetable.readings_s) == (ReadingSource.DEVICES, 600)
    assert office.market.carbon.supplier_mg_per_kwh == 180_500
    assert load_network(office.genesis.network, folder).buses
    assert office.now_s() == NOVEMBER_S - terms.timetable.open_s


def test_keys_are_random(tmp_path):
    offices = [Office.open(init(tmp_path / name)) for name in "ab"]
    keys = {party.public_key for office in offices for party in office.genesis.parties}
    assert len(keys) == 4


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ("--market auktion", "'auction'"),
        ("--carbon 0", "add --market"),
        ("--market auction --key static", "only to sharing"),
        ("--market auction --key dynamic", "only to sharing"),
        ("--readings files", "add --market"),
        ("--market auction --host 10.0.0.1", "only with --validator"),
        ("--market auction --local-validators 4 --port 65530", "at most 65528"),
        ("--market auction --port 7200", "only with --validator"),
        ("--market auction --readings devices --term readings=files", "contradicts"),
        ("--market auction --slot-minutes 7", "does not divide an hour"),
        ("--market auction --start 2020-01-01", "has passed"),
        ("--market auction --rehearsal fast", "neither `stepped` nor a speed"),
        ("--market auction --rehearsal stepped --local-validators 4", "cannot use a stepped clock"),
        ("--market auction --engine raft", "needs --validator"),
        ("--market auction --local-validators 4 --engine paxos", "'paxos' is not one of"),
        ("--market auction --local-validators 4 --term retial=3", "'retail'"),
        ("--market auction --term retail=-3", "cents per kWh"),
        ("--market auction --term gate=2d", "must exceed gate"),
        ("--market auction --readings post", "files, devices"),
        ("--market auction --certificates gold", "granular, eu-go"),
        ("--market auction --carbon nan", "g of CO2"),
        ("--market auction --grid-limits", "add --grid"),
        ("--market auction --carbon 1 --grid pgm:absent.json", "absent.json"),
    ],
)
def test_a_wrong_option_creates_nothing(tmp_path, options, message):
    arguments = ("community", "init", "c", "--name", "C", "--unsealed", *options.split())
    done = call(*arguments, cwd=tmp_path)
    assert (done.code, list(tmp_path.iterdir())) == (2, [])
    assert message in done.err


def test_a_trial_takes_its_ports_from_the_given_one(tmp_path):
    options = "--name C --unsealed --market auction --local-validators 2 --port 7200"
    assert call("community", "init", "c", *options.split(), cwd=tmp_path).code == 0
    settings = "".join(path.read_text() for path in tmp_path.rglob("node.json"))
    assert "7200" in settings
    assert "7202" in settings


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ('market = "auction"', 'market = "uniform"', "created with auction"),
        ("Europe/Vienna", "Europe/Lisbon", "created with Europe/Vienna"),
        ("fee_per_month", "retail = 30\nfee_per_month", "community terms"),
    ],
)
def test_settings_cannot_contradict_the_ledger(tmp_path, old, new, message):
    path = init(tmp_path) / SETTINGS
    path.write_text(path.read_text("utf-8").replace(old, new), "utf-8")
    with pytest.raises(InputError, match=message):
        Office.open(path.parent)


@pytest.mark.parametrize(("market", "extra"), [("microgrid", "microgrid"), ("blocks", "agents")])
def test_a_market_is_not_founded_without_its_solver(tmp_path, monkeypatch, market, extra):
    monkeypatch.setitem(sys.modules, MARKETS[market].solver_packages[0], None)
    done = call(
        "community", "init", tmp_path / "c", "--name", "S", "--market", market, "--unsealed"
    )
    assert (done.code, (tmp_path / "c").exists()) == (2, False)
    assert f".[{extra}]" in done.err
