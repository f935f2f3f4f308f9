"""The office's commands on a trading community: members, terms, meters, status and erasure."""

import json
import re
import shutil
from datetime import date

import pytest
from tests.support.community_folder import BEN, new_office
from tests.support.trading_community import (
    TABLE,
    admit,
    day,
    day_file,
    found,
    init,
    run,
    state_solar,
)
from tests.unit.apps.cli.small_run import call

from gridpact.apps.meter.settings import read_device
from gridpact.community import office as office_module
from gridpact.community.actions.backups.office_key import replace_key
from gridpact.community.actions.governance import voting
from gridpact.community.ledger import cache as ledger_cache
from gridpact.community.office import Office
from gridpact.core.errors import StoreError
from gridpact.core.model import Party, SlotState
from gridpact.core.model.certificates import Device
from gridpact.energy.grid.reference import BUILT_IN, load_network
from gridpact.ledger.rules.meters import active_meters
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey, unlock
from gridpact.operations.view import EntriesView


@pytest.fixture(scope="module")
def prepared(tmp_path_factory):
    return found(tmp_path_factory.mktemp("trading"), "auction", "--term", "wait=1d").folder


@pytest.fixture
def folder(prepared, tmp_path):
    return shutil.copytree(prepared, tmp_path / "c")


def reject(*arguments):
    """Run a `community` command that must fail and change nothing, and return its message."""
    before = Office.open(arguments[1]).entries
    done = call("community", *arguments)
    assert (done.code, Office.open(arguments[1]).entries) == (2, before)
    return done.err


def list_metered_days(folder, member):
    office = Office.open(folder)
    view = EntriesView(office.genesis, office.entries)
    slots = (entry.value for entry in office.entries.values() if isinstance(entry.value, SlotState))
    return sorted({slot.tariff.billing_day for slot in slots if active_meters(view, member, slot)})


def test_members_join_and_leave_a_running_market(folder):
    run("community", "advance", folder, day(1))
    table = TABLE.replace(f"{BEN};Verbrauch;;", f"{BEN};Verbrauch;;02.11.2026")
    table += f"Eva Lang;{BEN};Verbrauch;03.11.2026;;\n"
    assert "joins: Eva Lang" in admit(folder, table)
    assert admit(folder, table) == "nothing has changed\n"
    run("community", "advance", folder, day(3))
    assert list_metered_days(folder, "m3")[-1] == "2026-11-02"
    assert list_metered_days(folder, "m4") == ["2026-11-03"]


def test_the_first_day_waits_for_members_and_a_late_member_is_told_its_first_day(tmp_path):
    folder = init(tmp_path)
    run("community", "advance", folder, "2026-10-31T20:00")
    assert "!" not in admit(folder, TABLE.rpartition("Ben")[0])
    run("community", "advance", folder, "2026-10-31T21:00")
    assert "! Ben Kern trades from 2\N{NO-BREAK SPACE}November 2026" in admit(folder)
    assert [list_metered_days(folder, member) for member in ("m1", "m3")] == [["2026-11-01"], []]


def test_plants_and_buses_come_from_the_table(tmp_path):
    grid = f"simbench:{BUILT_IN}"
    folder = init(tmp_path, "auction", "--certificates", "granular", "--carbon", 1, "--grid", grid)
    bus = load_network(grid, tmp_path).buses[5].bus_id
    table = TABLE.replace("\n", f";{bus}\n").replace(f";{bus}", ";Bus", 1)
    wrong = tmp_path / "wrong.csv"
    table = state_solar(table)
    wrong.write_text(table.replace(f";5;{bus}", ";5;Mars"), "utf-8")
    assert "no bus 'Mars' for Sun GmbH" in reject("members", folder, wrong)
    wrong.write_text(table.replace(";5;", ";fünf;"), "utf-8")
    assert "0 to 100000 kW" in reject("members", folder, wrong)
    assert "Sun GmbH earns no certificates" in admit(folder, table.replace(";5;", ";;"))
    assert "plant of 5.25 kW" in admit(folder, table.replace(";5;", ";5,25;"))
    assert Office.open(folder).value("device/m2/m2-plant", Device).terms.capacity_w == 5250
    assert json.loads((folder / "buses.json").read_text()) == dict.fromkeys(("m1", "m2", "m3"), bus)
    assert "stays registered with 5.25 kW" in admit(folder, table)
    # Days that have opened still need the bus of a member who no longer takes part.
    rejected = table.replace(";von;", ";Status;").replace(
        f"{BEN};Verbrauch;", f"{BEN};Verbrauch;refused"
    )
    admit(folder, rejected)
    assert "m3" in json.loads((folder / "buses.json").read_text())


def test_terms_change_from_a_day_that_has_not_opened(folder):
    run("community", "terms", folder, "retail=29", "--from", day(5))
    run("community", "advance", folder, day(1))
    assert "choose 2026-11-02" in reject("terms", folder, "retail=1", "--from", day(1))
    assert "such as 3d" in reject("terms", folder, "retail=1", "wait=soon")
    lines = run("community", "terms", folder, "retail=31", "feed_in=7").splitlines()
    assert lines[-3:-1] == ["from 2026-11-02: retail=31 feed_in=7", "from 2026-11-05: retail=29"]
    run("community", "advance", folder, day(2))
    office = Office.open(folder)
    slots = (entry.value for entry in office.entries.values() if isinstance(entry.value, SlotState))
    retail = {slot.tariff.billing_day: slot.tariff.retail_micro_per_kwh for slot in slots}
    assert retail == {"2026-11-01": 320_000, "2026-11-02": 310_000}
    assert office.settings.prices.get_comparison(date(2026, 11, 5)) == (290_000, 70_000, 50_000)


def read_prices_cents(folder):
    """Return the retail and feed-in prices of the second, fifth and ninth day."""
    prices = Office.open(folder).settings.prices
    return [
        tuple(price // 10_000 for price in prices.get_comparison(day(n))[:2]) for n in (2, 5, 9)
    ]


@pytest.fixture
def planned(folder):
    """A community with other feed-in prices from the fifth day and from the ninth."""
    run("community", "terms", folder, "feed_in=7", "--from", day(5))
    run("community", "terms", folder, "feed_in=6", "--from", day(9))
    return folder


def interrupt_change(monkeypatch, folder, sent):
    """Run a change of the retail price that is killed after some of its transactions."""
    allowed = iter(range(sent))

    def send_some(ledger, written, *options, **_):
        verdicts = []
        for transaction in written:
            if next(allowed, None) is None:
                raise StoreError("killed")
            # A running node can pass a barrier after any transaction.
            verdicts += send(ledger, [transaction], *options)
            send(ledger, [TransactionRequest(office, Kind.BARRIER, Barrier(0), None)])
        return verdicts

    office = Author("office", unlock(folder / "office-key.json").sign)
    with monkeypatch.context() as patch:
        patch.setattr(office_module, "send", send_some)
        patch.setattr(ledger_cache, "send", send_some)
        patch.setattr(voting, "send", send_some)
        return call("community", "terms", folder, "retail=31", "--from", day(2))


@pytest.mark.parametrize("sent", [0, 1, 2, 3])
def test_an_interrupted_change_of_terms_is_applied_whole_or_not_at_all(planned, monkeypatch, sent):
    before, after = read_prices_cents(planned), [(31, 8), (31, 7), (31, 6)]
    interrupt_change(monkeypatch, planned, sent)
    assert read_prices_cents(planned) in (before, after)
    run("community", "terms", planned, "retail=31", "--from", day(2))
    assert read_prices_cents(planned) == after


def test_an_interrupted_change_does_not_overwrite_the_next_one(planned, monkeypatch):
    assert "killed" in interrupt_change(monkeypatch, planned, sent=1).err
    run("community", "terms", planned, "retail=25", "--from", day(9))
    run("community", "advance", planned, day(1))  # The node's duties enact what is pending.
    assert read_prices_cents(planned) == [(31, 8), (31, 7), (25, 6)]


def test_a_change_names_the_later_terms_that_it_reaches(planned):
    def list_warned_days(change):
        output = call("community", "terms", planned, change, "--from", day(2)).out
        return re.findall(r"^! .*--from (\S+)\.$", output, re.MULTILINE)

    assert list_warned_days("feed_in=7.5") == []
    assert list_warned_days("retail=31") == [str(day(5)), str(day(9))]


def test_a_device_key_is_issued_and_revoked(folder, tmp_path):
    path = tmp_path / "device.toml"
    arguments = ("meter", folder, "Ada Moser", "--server", "https://energy.example", "-o", path)
    run("community", *arguments)
    device = read_device(path)
    key = SigningKey(bytes.fromhex(device.key)).public
    assert Office.open(folder).value(f"party/{device.device}", Party).public_key == key
    assert "choose a new file name" in reject(*arguments)
    run("community", "meter", folder, "Ada Moser", "--revoke")
    assert Office.open(folder).value(f"party/{device.device}", Party).public_key != key


def test_a_sharing_community_has_no_terms(tmp_path):
    assert "has no market" in reject("terms", new_office(tmp_path).folder)


def test_work_that_the_next_step_of_the_clock_begins_with_is_not_overdue(tmp_path):
    assert "overdue" not in run("community", "status", found(tmp_path).folder)


def test_status_says_whose_job_is_overdue(folder):
    run("community", "advance", folder, "2026-11-02T23:00")
    overdue = "2026-11-02 12:00: import the readings of 2026-11-01; responsible: office"
    assert overdue in run("community", "status", folder)
    run("community", "import", folder, day_file(folder.parent))
    assert "overdue" not in run("community", "status", folder)


def test_a_microgrid_admits_no_more_members_than_one_clearing_holds(tmp_path):
    folder, table = init(tmp_path, "microgrid", "--slot-minutes", 5), tmp_path / "members.csv"
    header = TABLE.partition("\n")[0]
    rows = [f"Member {n};{BEN[:-2]}{n};Verbrauch;;;" for n in range(50, 64)]
    table.write_text("\n".join([header, *rows]), encoding="utf-8")
    assert "14 members would trade on 2026-11-01" in reject("members", folder, table)
    admit(folder, "\n".join([header, *rows[:13]]))


@pytest.mark.parametrize("sent", [1, 2, 3, 4])
def test_an_interrupted_admission_is_completed_by_repeating_it(folder, monkeypatch, sent):
    def send_some(ledger, written, **_):
        send(ledger, written[:sent])
        raise StoreError("killed")

    table = f"{TABLE}Eva Lang;{BEN[:-1]}4;Verbrauch;;;\n"
    (path := folder.parent / "members.csv").write_text(table, "utf-8")
    with monkeypatch.context() as patch:
        patch.setattr(office_module, "send", send_some)
        patch.setattr(ledger_cache, "send", send_some)
        assert "killed" in call("community", "members", folder, path).err
    run("community", "advance", folder, "2026-10-31T12:01")  # the node applies what was sent
    assert "settles 0 days" not in admit(folder, table)
    assert admit(folder, table).endswith("nothing has changed\n")
    # Without a record that the office holds the key, replacing it would take seven days.
    assert "the office holds" in run("community", "key", folder, "--member", "Eva Lang")


def test_a_member_with_an_open_day_is_told_to_leave_before_it_is_erased(folder):
    run("community", "advance", folder, "2026-10-31T12:01")
    assert "End the membership" in reject("forget", folder, "Ben Kern")


def test_a_backup_has_no_usable_key_and_its_node_starts_with_the_office_key(folder, tmp_path):
    duty_key = (folder / "duty-key.json").read_bytes()
    run("community", "backup", folder, tmp_path / "backups")
    [backup] = (tmp_path / "backups").iterdir()
    assert not [p for p in backup.rglob("*") if p.is_file() and duty_key in p.read_bytes()]
    rotated = Office.open(shutil.copytree(backup, tmp_path / "rotated"))
    replace_key(rotated, unlock(rotated.folder / "office-key.json"), b"a new passphrase")
    run("community", "advance", backup, "2026-10-31T12:01")
    for copy in (backup, rotated.folder):
        assert [path.read_bytes() for path in copy.glob("duty-key.*")] == [duty_key]


def test_euros_in_place_of_cents_are_rejected_or_reported(folder, tmp_path):
    assert "nobody could trade" in reject("terms", folder, "retail=0.29")
    shown = run(
        "community",
        "terms",
        folder,
        "feed_in=0.08",
        "--accept",
        "low_price",
        "--accept",
        "large_change",
    )
    assert "! feed_in: 0.08 is less than one cent" in shown
    founding = ("community", "init", tmp_path / "new", "--name", "N", "--market", "auction")
    for option, text in (("--term=retail=0.32", "nobody could"), ("--carbon=0.2", "like kg")):
        assert text in call(*founding, "--unsealed", option).err
    assert not (tmp_path / "new").exists()
    done = call("community", "instruct", folder, "m1", "--set", "buy_below=0.20")
    assert "0.2 cents per kWh" in " ".join(done.out.split())
    assert "buy_below: 0.2 is less than one cent" in done.err


def test_advance_says_that_the_clock_does_not_run_backwards(folder):
    assert "did not move" not in run("community", "advance", folder, "2026-10-31T13:00")
    assert "did not move" in run("community", "advance", folder, "2026-10-01")
