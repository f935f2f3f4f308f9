"""The office stores the prices of members' suppliers, and keeps the ledger's records in step."""

import json
import shutil
import sqlite3
from contextlib import closing
from datetime import datetime
from random import Random
from unittest.mock import patch

import pytest
from tests.support import community_folder
from tests.support.node_runs import at, wait_until
from tests.support.sepa_office import configure
from tests.support.trading_community import TABLE, admit, day, found, init, run
from tests.support.two_seats import STANDBY, found_stepped_consortium, sign_as
from tests.unit.apps.cli.small_run import call

from gridpact import Community
from gridpact.community.actions.members import supplier_prices
from gridpact.community.actions.members.edits import EraseMember
from gridpact.community.actions.members.supplier_prices import SetSupplierPrices
from gridpact.community.actions.trading.member_devices import ReplaceMemberKey, SuspendMemberKey
from gridpact.community.actions.trading.terms import ChangeTerms
from gridpact.community.database.connection import REVISION
from gridpact.community.database.supplier_prices import SupplierPrices, read_supplier_history
from gridpact.community.members.directory import read_people
from gridpact.community.office import MARKET, Office
from gridpact.community.tariffs.own_windows import parse_own_windows
from gridpact.community.tariffs.prices import Comparison
from gridpact.community.trading.own_price_checks import check_lost_prices, check_self_signed_prices
from gridpact.community.trading.own_prices import build_record
from gridpact.community.views.members.export import export_member
from gridpact.ledger.governance.types import Vote
from gridpact.ledger.rules.own_prices import (
    OwnPriceDay,
    OwnPrices,
    own_price_day_key,
    own_prices_key,
)
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.service import NodeService

OWN = ("--term", "supplier_prices=own")
COMMON = ("--term", "supplier_prices=common")


@pytest.fixture
def folder(tmp_path):
    return found(tmp_path, "auction", *OWN).folder


def enter(folder, member, *options):
    return json.loads(run("community", "supplier", folder, member, *options, "--json"))


def read_record(folder, member="m1"):
    return Office.open(folder).value(own_prices_key(member, MARKET), OwnPrices)


def list_bound_retail(folder, *numbers):
    """Return the own retail price that binds Ada at the start of each day, or None."""
    office = Office.open(folder)
    days = (
        office.value(own_price_day_key("m1", MARKET, str(day(n))), OwnPriceDay) for n in numbers
    )
    return [item and item.runs[0].retail_micro_per_kwh for item in days]


def test_prices_hold_from_the_next_day_to_open_and_comparisons_follow(folder):
    assert enter(folder, "m1", "--retail", 18)["binds_from"] == str(day(1))
    assert read_record(folder) == OwnPrices(180_000, None, None, (), 1)
    run("community", "advance", folder, day(1))
    assert enter(folder, "m1", "--retail", 30)["binds_from"] == str(day(2))
    enter(folder, "m1", "--retail", 25.5)
    run("community", "advance", folder, day(2))
    assert enter(folder, "m1", "--clear")["binds_from"] == str(day(3))
    run("community", "advance", folder, day(3))
    history = read_supplier_history(folder)["m1"]
    compared = [history.on(day(number)).retail_micro_per_kwh for number in (1, 2, 3)]
    assert compared == list_bound_retail(folder, 1, 2, 3) == [180_000, 255_000, None]
    exported = export_member(Office.open(folder), read_people(folder)[0])
    first_days = [item["first_day"] for item in exported["supplier_price_history"]]
    assert first_days == [str(day(number)) for number in (1, 2, 3)]


def test_prices_bind_from_their_first_day_but_never_on_an_opened_one(folder):
    assert enter(folder, "m1", "--retail", 30, "--from", day(3))["binds_from"] == str(day(3))
    run("community", "advance", folder, day(1))
    assert enter(folder, "m1", "--retail", 18, "--from", day(1))["binds_from"] == str(day(2))
    run("community", "advance", folder, day(3))
    assert list_bound_retail(folder, 1, 2, 3) == [None, 180_000, 300_000]


def test_agents_sign_after_a_crash_and_follow_the_vat(folder):
    crash = patch.object(supplier_prices, "sign_records", side_effect=KeyboardInterrupt)
    with crash, pytest.raises(KeyboardInterrupt):
        Community(folder).apply(SetSupplierPrices("m1", 250_000))
    assert read_record(folder) is None
    configure(Office.open(folder), vat=f'{{2026-01-01 = "small_business", {day(2)} = "standard"}}')
    run("community", "advance", folder, day(2))
    assert list_bound_retail(folder, 1, 2) == [250_000, 208_333]


def copy_records(source, target):
    """Copy the office's database without the ledger, as a takeover from the partners does."""
    with (
        closing(sqlite3.connect(source / "office.sqlite")) as old,
        closing(sqlite3.connect(target / "office.sqlite")) as new,
    ):
        old.backup(new)
    shutil.copy(source / REVISION, target)


@pytest.mark.parametrize(("later", "retail"), [(("--retail", 18), 180_000), (("--clear",), None)])
def test_a_restored_database_does_not_undo_later_prices(folder, tmp_path, later, retail):
    enter(folder, "m1", "--retail", 30)
    enter(folder, "m2", "--feed-in", 9)
    copy_records(folder, tmp_path)
    enter(folder, "m1", *later)
    copy_records(tmp_path, folder)
    run("community", "advance", folder, day(1))
    assert list_bound_retail(folder, 1) == [retail]
    (finding,) = check_lost_prices(Office.open(folder))
    assert finding.values == {"names": "Ada Moser"}
    enter(folder, "m1", "--retail", 25)
    run("community", "advance", folder, day(2))
    assert list_bound_retail(folder, 2) == [250_000]
    assert not list(check_lost_prices(Office.open(folder)))


def test_a_script_without_the_passphrase_stores_prices_for_the_agents_to_sign(tmp_path):
    folder, file, table = tmp_path / "c", tmp_path / "passphrase", tmp_path / "members.csv"
    file.touch(0o600)
    file.write_text("correct horse battery staple")
    table.write_text(TABLE, "utf-8")
    unlocked = ("--passphrase-file", file)
    market = ("--market", "auction", "--start", day(1), "--rehearsal", "stepped")
    run("community", "init", folder, "--name", "S", "--slot-minutes", 60, *market, *unlocked)
    run("community", "members", folder, table, *unlocked)
    printed = enter(folder, "m1", "--retail", 18)
    assert (printed["retail_micro_per_kwh"], printed["binds_from"]) == (180_000, None)
    codes = [item["code"] for item in printed["findings"]]
    assert codes == ["quotes_exclude_member", "supplier_prices_unsigned"]
    run("community", "advance", folder, day(1), *unlocked)
    assert list_bound_retail(folder, 1) == [180_000]
    file.write_text("another passphrase")
    assert call("community", "supplier", folder, "m1", "--retail", 19, *unlocked).code == 2
    assert read_supplier_history(folder)["m1"].on(day(2)) == SupplierPrices(180_000)


def test_the_office_signs_beside_the_node_but_only_with_keys_that_it_may_use(folder):
    community = Community(folder)
    with NodeService(folder).in_background():
        wait_until(lambda: is_listening(rpc_socket_path(folder)))
        assert enter(folder, "m2", "--feed-in", 25)["binds_from"]
        assert enter(folder, "m3", "--retail", 25)["binds_from"]
    assert read_record(folder, "m2") == OwnPrices(None, 250_000, None, (), 1)
    community.apply(ReplaceMemberKey("m3", SigningKey(bytes(32)).public))
    community.apply(SuspendMemberKey("m1"))
    own, suspended = (enter(folder, name, "--retail", 18) for name in ("m3", "m1"))
    assert (own["binds_from"], own["findings"]) == (None, [])
    codes = [item["code"] for item in suspended["findings"]]
    assert codes == ["quotes_exclude_member", "supplier_prices_unsigned"]
    assert read_record(folder) is None
    assert read_record(folder, "m3").retail_micro_per_kwh == 250_000
    (finding,) = check_self_signed_prices(Office.open(folder))
    assert finding.values == {"names": "Ben Kern"}


def test_setting_the_term_lists_and_signs_the_stored_prices(tmp_path):
    folder = found(tmp_path, "auction", *COMMON).folder
    assert enter(folder, "m1", "--retail", 18)["binds_from"] is None
    run("community", "advance", folder, day(1))
    assert read_record(folder) is None
    action = ChangeTerms({"supplier_prices": "own"})
    (finding,) = action.plan(Office.open(folder), day(1)).findings
    assert finding.code == "supplier_prices_bind"
    assert (finding.values["name"], finding.values["retail"]) == ("Ada Moser", "18")
    Community(folder).apply(action)
    assert read_record(folder).retail_micro_per_kwh == 180_000
    assert not ChangeTerms({"feed_in": "7"}).plan(Office.open(folder), day(1)).findings


def test_prices_are_signed_while_the_proposal_of_the_term_is_open(tmp_path):
    folder = found_stepped_consortium(tmp_path, "auction", *COMMON)
    enter(folder, "m1", "--retail", 18)
    run("community", "terms", folder, "supplier_prices=own", "--from", day(2))
    run("community", "advance", folder, f"{day(0)}T01:00")
    assert read_record(folder).retail_micro_per_kwh == 180_000
    sign_as(folder, STANDBY, (Kind.VOTE, Vote(1, 1), None))
    run("community", "advance", folder, day(2))
    assert list_bound_retail(folder, 1, 2) == [None, 180_000]


@pytest.mark.parametrize(("term", "is_listed"), [(COMMON, True), (OWN, False)])
def test_a_validators_proposal_lists_the_prices_that_start_to_bind(tmp_path, term, is_listed):
    folder = found_stepped_consortium(tmp_path, "auction", *term)
    enter(folder, "m1", "--retail", 18)
    new = ("validator", "proposal", "new", folder, *OWN, "--from", day(2), "--term")
    assert ("Ada Moser" in run(*new, "feed_in=7")) == is_listed
    done = call(*new, "feed_in=6", "--json")
    assert len(json.loads(done.out)["proposals"]) == 1
    assert ("Ada Moser" in done.err) == is_listed


@pytest.mark.parametrize("text", ["23 ct", "23,5"])
def test_a_price_that_is_no_number_is_shown_in_the_error(folder, text):
    done = call("community", "supplier", folder, "m1", "--retail", text)
    assert done.code == 2
    assert text in done.err
    assert read_record(folder) is None


def test_a_community_that_starts_to_trade_lists_and_signs_the_stored_prices(tmp_path):
    folder = community_folder.new_office(tmp_path, TABLE).folder
    enter(folder, "m1", "--retail", 18)
    copy = tmp_path / "copy"
    options = ("--slot-minutes", 60, "--start", "2099-01-01", "--rehearsal", "stepped", *OWN)
    assert "Ada Moser" in run(
        "community", "move", folder, "--market", "auction", "--copy", copy, *options
    )
    run("community", "advance", copy, "2099-01-01")
    key = own_price_day_key("m1", MARKET, "2099-01-01")
    assert Office.open(copy).value(key, OwnPriceDay).runs[0].retail_micro_per_kwh == 180_000


def test_close_warns_if_vat_has_risen_for_days_that_were_traded(tmp_path):
    folder = found(tmp_path, "auction", *OWN, "--start", day(30), "--term", "wait=1h").folder
    enter(folder, "m1", "--retail", 30)
    enter(folder, "m2", "--feed-in", 9)
    run("community", "advance", folder, day(32))
    run("community", "import", folder, community_folder.day_file(tmp_path, day(30), ben=True))

    def list_missed():
        done = call("community", "close", folder, "2026-11", "--dry-run", "--json")
        findings = json.loads(done.out)["findings"]
        return [f["values"]["name"] for f in findings if f["code"] == "supplier_prices_missed"]

    assert list_missed() == []
    configure(Office.open(folder), vat='"standard"')
    assert list_missed() == ["Ada Moser"]


def test_a_record_never_lets_a_member_pay_more_than_it_entered(folder):
    office, rng = configure(Office.open(folder), vat='"standard"'), Random(1)
    person, terms = read_people(folder)[0], office.terms.terms[0]

    def draw_windows(key):
        days = ("", "mon-fri", "sat,sun", "nov")
        spans = (rng.sample(range(24), 2) for _ in range(rng.randrange(3)))
        texts = (
            f"{start:02}:00-{end:02}:00 {rng.choice(days)} {rng.uniform(7, 50):.4f}"
            for start, end in spans
        )
        return parse_own_windows("; ".join(texts), key)

    for _ in range(40):
        flat = rng.randrange(60_000, 500_000), rng.randrange(200_000)
        prices = SupplierPrices(*flat, draw_windows("retail"), draw_windows("feed_in"))
        record = build_record(office.settings, terms, person, prices, day(1))
        for start_s in range(at(1), at(3), 3600):
            local = datetime.fromtimestamp(start_s, office.settings.zone)
            entered, signed = prices.apply(Comparison(0, 0, 0), local), record.build_run(start_s)
            assert 0 <= 10 * entered.retail - 12 * signed.retail_micro_per_kwh < 12
            assert signed.feed_in_micro_per_kwh == entered.feed_in


def test_windows_are_kept_checked_and_erased(tmp_path):
    table = TABLE + f"Eva Lang;{community_folder.BEN[:-1]}9;Verbrauch;01.01.2099;;\n"
    folder = init(tmp_path, "auction", *OWN)
    admit(folder, table, "--accept", "distant_start")
    enter(folder, "m4", "--retail", 28)
    assert enter(folder, "m4", "--retail-windows", "22:00-06:00 19,5")["retail_micro_per_kwh"]
    printed = enter(folder, "m4", "--feed-in-windows", "10:00-16:00 sat-sun 2")
    assert printed["retail_windows"] == "22:00-06:00 19.5"
    assert printed["feed_in_windows"] == "10:00-16:00 sat-sun 2"
    before = read_supplier_history(folder), read_record(folder, "m4")
    assert len(before[1].time_of_day.windows) == 2
    too_many = "; ".join(f"0{hour}:00-0{hour + 1}:00 20" for hour in range(8))
    for text in ("", "nan", "inf", "28 19"):
        assert call("community", "supplier", folder, "m4", "--retail", text).code == 2, text
    for text in (
        *("19", "22:00-06:00", "22:00-06:00 feed_in=9"),
        *("22:00-06:00 0.19", "22:00-06:00 1900", "22:15-06:00 19", too_many),
    ):
        assert call("community", "supplier", folder, "m4", "--retail-windows", text).code == 2, text
    # Without a stored price, a bare number must not become one.
    assert call("community", "supplier", folder, "m4", "--feed-in-windows", "19").code == 2
    assert (read_supplier_history(folder), read_record(folder, "m4")) == before
    Community(folder).apply(EraseMember("m4"), accept=["erasure_final"])
    assert not read_supplier_history(folder)
    assert read_record(folder, "m4") is None
