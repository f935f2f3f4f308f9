"""A community with grid limits, from its commands to its pages."""

import shutil
from datetime import timedelta

import pytest
from tests.support.trading_community import admit, found, run
from tests.support.weak_feeder import (
    FEEDER,
    FIRST,
    TABLE,
    found_on_feeder,
    import_day,
    locate_hour,
    measure,
)
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.member.member_client import browse, switch_member
from tests.unit.apps.web.office_client import words_of

from gridpact.community.actions.billing.issuance.close import end_days
from gridpact.community.office import KEY, MARKET, Office
from gridpact.core.model import Phase, Side, SlotContracts, SlotState
from gridpact.ledger.rules.grid_limits import (
    Cause,
    find_limit_wh,
    grid_check_key,
    has_grid_limits,
    list_limits,
)
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.paths import paths_key
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.grid import check
from gridpact.operations.tariffs import STOPPED

NOON = locate_hour(FIRST, 12)
DAY = timedelta(days=1)


def read_limit_wh(folder, member, slot=NOON):
    return find_limit_wh(list_limits(Office.open(folder).view, MARKET, member), slot, Side.OFFER)


@pytest.fixture(scope="module")
def sunny(tmp_path_factory):
    """The first day is settled. Its homes ignored their limits, and it is noon of the third."""
    folder = found_on_feeder(tmp_path_factory.mktemp("grid"), "auction", "--term", "wait=1d")
    import_day(folder, FIRST - DAY, measure(FIRST, load_wh=5000))
    run("community", "advance", folder, FIRST + DAY)
    import_day(folder, FIRST, measure(FIRST, load_wh=5000))
    run("community", "advance", folder, f"{FIRST + DAY}T09:00")
    return folder


def test_plants_get_one_limit_in_daylight_and_sell_within_it(sunny):
    view, limit_wh = Office.open(sunny).view, read_limit_wh(sunny, "m8")
    assert 2500 < limit_wh == read_limit_wh(sunny, "m5") < 3500
    assert read_limit_wh(sunny, "m8", locate_hour(FIRST, 1)) is None
    assert {(item.side, item.cause) for item in list_limits(view, MARKET, "m1")} == {
        (Side.OFFER, Cause.VOLTAGE)
    }
    sold = view.get(position_key("contracts", "m8", MARKET, NOON.start), SlotContracts)
    assert sum(contract.energy_wh for contract in sold.contracts) == limit_wh


def test_paths_are_recorded_for_each_slot_with_trades(sunny):
    view = Office.open(sunny).view
    starts = [locate_hour(FIRST, hour).start for hour in range(24)]
    traded = [s for s in starts if view.get(slot_key(MARKET, s), SlotState).trades]
    assert traded == [s for s in starts if view.value(paths_key(MARKET, s))] != []
    run("ledger", "audit", sunny)


def test_a_member_sees_its_limits_and_the_energy_that_was_not_shared(sunny):
    limits_wh = [read_limit_wh(sunny, "m8", locate_hour(FIRST, hour)) for hour in range(24)]
    pairs = zip(measure(FIRST)["m8"], limits_wh, strict=True)
    beyond = f"{sum(max(0, wh - (limit or wh)) for wh, limit in pairs) / 1000:.2f} kWh were beyond"
    with browse(sunny, "m8", today=FIRST + DAY) as client:
        assert f"{read_limit_wh(sunny, 'm8') / 1000:.2f}" in words_of(client.get("/me/grid"))
        assert beyond in words_of(client.get(f"/me/grid?day={FIRST}"))
        assert beyond in words_of(client.get(f"/me?day={FIRST}"))
        assert client.get("/me/grid?day=2027-01-01").status_code == 404
        drawn = client.get("/").text.partition("<footer")[0]
        assert 'class="cable voltage" d="M' in drawn
        assert "cable congested" not in drawn
        switch_member(client, "m1")
        assert "no grid limit on this day" in words_of(client.get("/me/grid"))


def test_congestion_of_fewer_than_five_connections_is_not_public(tmp_path):
    rows = TABLE.splitlines(keepends=True)
    options = "--start", FIRST, "--grid", f"csv:{FEEDER}", "--grid-limits"
    folder = found(tmp_path, "auction", *options, table="".join(rows[:1] + rows[-4:])).folder
    run("community", "advance", folder, FIRST)
    assert read_limit_wh(folder, "m1") is not None
    with browse(folder, today=FIRST) as client:
        assert 'id="congestion"' not in client.get("/").text


@pytest.mark.parametrize("fault", ["no model", "error"])
def test_the_market_goes_on_without_the_check(tmp_path, monkeypatch, fault):
    folder = found_on_feeder(tmp_path)
    if fault == "no model":
        shutil.rmtree(folder / "grid")
    else:
        monkeypatch.setattr(check, "check_day", lambda *_: 1 / 0)
    assert "check the grid" in call("community", "advance", folder, f"{FIRST - DAY}T13:00").out
    call("community", "advance", folder, f"{FIRST}T13:00")
    view = Office.open(folder).view
    assert view.value(grid_check_key(MARKET, str(FIRST))) is None
    assert view.get(slot_key(MARKET, NOON.start), SlotState).traded_wh


def test_the_first_day_waits_for_the_whole_member_table(tmp_path, monkeypatch):
    with monkeypatch.context() as patch:  # A node can act between the transactions of one table.
        patch.setattr("gridpact.community.modes.trading.plan_routes", lambda *_: ())
        folder = found_on_feeder(tmp_path)
    run("community", "advance", folder, f"{FIRST - DAY}T20:00")
    admit(folder, TABLE)
    run("community", "advance", folder, f"{FIRST - DAY}T20:01")
    assert Office.open(folder).view.get(slot_key(MARKET, NOON.start), SlotState).phase == Phase.OPEN
    assert read_limit_wh(folder, "m8") is not None


def test_a_node_that_starts_in_the_morning_still_limits_that_day(tmp_path):
    folder = found_on_feeder(tmp_path)
    (folder / STOPPED).touch()
    run("community", "advance", folder, f"{FIRST}T09:30")
    (folder / STOPPED).unlink()
    run("community", "advance", folder, f"{FIRST}T09:31")
    assert read_limit_wh(folder, "m8", locate_hour(FIRST, 9)) is None
    assert read_limit_wh(folder, "m8") is not None


def test_a_grid_model_alone_changes_nothing_until_limits_are_chosen(tmp_path):
    options = "--start", FIRST, "--grid", f"csv:{FEEDER}"
    folder = found(tmp_path, "auction", *options, table=TABLE).folder
    assert Office.open(folder).view.keys("grid-") == Office.open(folder).view.keys("routes") == []
    with browse(folder, today=FIRST) as client:
        assert client.get("/me/grid").status_code == 404
        assert "/me/grid" not in client.get("/me").text
    for text in ("guaranteed_kw = 0", "voltage = 3", "enabled ="):
        (folder / "grid-limits.toml").write_text(text)
        done = call("community", "members", folder, tmp_path / "members.csv")
        assert done.code
        assert "grid-limits.toml" in done.err
    for text, is_on in (("guaranteed_kw = 4", True), ("enabled = false", False)):
        (folder / "grid-limits.toml").write_text(text)
        admit(folder, TABLE)
        assert has_grid_limits(Office.open(folder).view, MARKET) == is_on
        run("community", "advance", folder, FIRST)
        assert admit(folder, TABLE).endswith("nothing has changed\n")
        assert 4000 <= read_limit_wh(folder, "m8") < 4100


def test_limits_go_on_after_a_move_and_after_a_limited_member_is_erased(tmp_path):
    last, table = FIRST + 29 * DAY, TABLE.replace("\n", ";\n").replace("Bus;", "Bus;bis")
    table = table.replace("home-8;", "home-8;30.06.2027")
    options = "--start", last, "--grid", f"csv:{FEEDER}", "--grid-limits", "--term", "wait=1h"
    folder = found(tmp_path, "auction", *options, "--term", "correction_days=1", table=table).folder
    run("community", "advance", folder, f"{last}T06:00")
    run("community", "move", folder, "--stop-trading")
    import_day(folder, last, measure(last) | {"m8": [0] * 24})
    run("community", "advance", folder, f"{last + DAY}T06:00")
    run("community", "close", folder, "2027-06")
    before_wh = read_limit_wh(folder, "m8", locate_hour(last, 12))
    end_days(Office.open(folder), unlock(folder / KEY), last + 9 * DAY)
    run("community", "forget", folder, "Home m8", "--accept", "erasure_final")
    view = Office.open(folder).view
    assert view.keys("grid-limits/") == view.keys("paths/") == view.keys("connection/m8/") == []

    run("community", "move", folder, "--market", "uniform")
    run("community", "advance", folder, f"{last + DAY}T13:00")
    assert read_limit_wh(folder, "m7", locate_hour(last + 2 * DAY, 12)) > 1.2 * before_wh
    run("ledger", "audit", folder)
