"""A visitor follows the market: stages, earlier days, and the reason for a pause."""

import shutil
from contextlib import contextmanager
from dataclasses import replace

import pytest
from lxml import html
from tests.support import trading_community as small
from tests.support.site_client import connect
from tests.support.small_village import found_village

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.data import folder as market_folder
from gridpact.apps.web.market import day as market_day
from gridpact.apps.web.market.reader import MarketReader
from gridpact.apps.web.market.trade_list import list_trades
from gridpact.community.members.directory import read_people
from gridpact.core.model import Phase, SlotState
from gridpact.lab.demo_village.presets import PAPERS
from gridpact.lab.demo_village.village import FIRST_TRADING_DAY
from gridpact.ledger.kernel.key_parts import parse_start_s
from gridpact.node.rpc.messages import NodeState
from gridpact.operations.view import read_ledger

YESTERDAY = f"/market/trades?day={FIRST_TRADING_DAY}"


@pytest.fixture(scope="module")
def village(tmp_path_factory):
    """WANG24's village at 2 o'clock, when the day before is final."""
    folder = tmp_path_factory.mktemp("following") / "village"
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(PAPERS, "WANG24", replace(PAPERS["WANG24"], first_hour=22))
        found_village(folder, 2, "WANG24")
    return folder


@contextmanager
def visit(folder, *, is_demo=True):
    site = open_site(folder, is_demo=is_demo)
    with connect(site) as client:
        client.headers["accept-language"] = "en"
        yield client, site.folder
    site.accounts.close()


def select(client, path, xpath):
    response = client.get(path)
    assert response.status_code == 200
    return html.fromstring(response.text).xpath(xpath)


def read_traded_slots(folder):
    with read_ledger(folder / "ledger") as view:
        slots = view.scan("slot/", SlotState)
    return {parse_start_s(key): slot for key, slot in slots.items() if slot.traded_wh}


def test_stages_and_prices_agree_with_the_ledger(village):
    members = [person.id for person in read_people(village)]
    slots = {s: slot for s, slot in read_traded_slots(village).items() if slot.phase < Phase.FINAL}
    assert any(slot.second_stage_wh for slot in slots.values())
    with read_ledger(village / "ledger") as view:
        for start_s, slot in slots.items():
            trades = list_trades(view, start_s, members)
            first, second = ([t for t in trades if t.stage == stage] for stage in (1, 2))
            price = slot.reference_price_micro_per_kwh
            assert len(first) + len(second) == slot.trades
            assert sum(trade.energy_wh for trade in second) == slot.second_stage_wh
            assert {trade.price_micro_per_kwh for trade in second} <= {price}
            assert abs(sum(t.price_micro_per_kwh for t in first) / len(first) - price) <= 1


def test_the_first_screen_shows_the_price_of_stage_2(village):
    slot = max(read_traded_slots(village).items())[1]
    price, mean = slot.reference_price_micro_per_kwh, slot.turnover_nano / slot.traded_wh
    with visit(village) as (client, _):
        text = select(client, "/", "string(//*[@id='crossing'])")
        stages = select(client, "/market/trades", "//td[@data-stage]/text()")
    assert text.count(f"{price / 10_000:.1f} ct/kWh") >= 2  # The figure, and the chart's label.
    assert f"{mean / 10_000:.1f} ct/kWh" not in text
    assert set(stages) == {"1", "2"}


@pytest.mark.parametrize("market", ["auction", "requests", "microgrid"])
def test_yesterday_s_slots_keep_their_trades_when_the_day_is_final(market, tmp_path, monkeypatch):
    folder = small.found(tmp_path, market, "--term", "wait=2h").folder
    small.run("community", "advance", folder, "2026-11-01T12:10")
    start_s, slot = max(read_traded_slots(folder).items())
    path, rows = f"/market/trades?slot={start_s}", "//section[1]//tbody/tr"
    with visit(folder) as (client, _):
        trades = [row.text_content() for row in select(client, path, rows)]
        energies = select(client, path, f"{rows}/td[@class][not(@data-stage)][1]/text()")
        assert round(1000 * sum(map(float, energies))) == slot.traded_wh
        assert bool(select(client, path, "//td[@data-stage]")) == (market == "auction")
        client.app.state.market_reader.record_trades()
        small.run("community", "advance", folder, "2026-11-02T04:00")
        assert read_traded_slots(folder)[start_s].phase is Phase.FINAL
        client.app.state.market_reader.record_trades()
        assert [row.text_content() for row in select(client, path, rows)] == trades
        monkeypatch.setattr("gridpact.apps.web.market.trade_list.REMEMBERED_S", 3600)
        client.app.state.market_reader.record_trades()
        assert not select(client, path, "//tbody//a")  # The oldest trades are dropped.


def test_a_day_from_before_the_server_s_start_has_totals_without_links(village):
    final = [slot for slot in read_traded_slots(village).values() if slot.phase is Phase.FINAL]
    with visit(village) as (client, _):
        assert select(client, "/market/trades", "//a[@rel='prev']/@href") == [YESTERDAY]
        assert len(select(client, YESTERDAY, "//tbody/tr[not(.//span)]")) == len(final)
        assert not select(client, YESTERDAY, "//tbody//a")
        for query in ("day=0001-01-01", "day=9999-12-31", "slot=1", "slot=-1", f"slot={2**70}"):
            assert client.get(f"/market/trades?{query}").status_code == 404


def test_a_real_community_shows_no_earlier_day_and_no_price_by_stage(village, tmp_path):
    paths = YESTERDAY, f"/market/trades?slot={min(read_traded_slots(village))}"
    with visit(shutil.copytree(village, tmp_path / "real"), is_demo=False) as (client, folder):
        assert {client.get(path).status_code for path in paths} == {404}
        assert not select(client, "/market/trades", "//a[@rel='prev'] | //td[@data-stage]")
        curves = MarketReader(folder).read(folder.read_time(0)).curves
    assert curves is None or curves.first_stage_micro_per_kwh is None


def test_a_paper_without_the_card_of_trades_links_to_them(village, monkeypatch):
    monkeypatch.setitem(PAPERS, "WANG24", replace(PAPERS["WANG24"], cards=("stages",)))
    with visit(village) as (client, _):
        assert select(client, "/", "//a[@href='/market/trades']")


@pytest.mark.parametrize(
    ("node", "reasons"),
    [
        (NodeState(0), []),
        (NodeState(0, is_well=False), []),  # A change of leader is no pause.
        (NodeState(0, has_quorum=False), ["no-quorum"]),
        (NodeState(0, stalled_s=600), ["stalled"]),
        (None, ["stopped"]),
    ],
)
def test_a_pause_replaces_the_countdown(village, monkeypatch, node, reasons):
    monkeypatch.setattr(market_folder, "NODE", next(village.glob("*.toml")).name)
    monkeypatch.setattr(market_folder, "request_node_state", lambda _: node)
    with visit(village) as (client, _):
        assert select(client, "/", "//@data-pause") == reasons
        assert bool(select(client, "/", "//*[@role='timer']")) == (not reasons)
        client.post(f"/homes/{read_people(village)[0].id}")
        assert select(client, "/me/trading", "//@data-pause") == reasons


def test_a_lapsed_slot_is_explained(village, monkeypatch):
    start_s = max(read_traded_slots(village))
    monkeypatch.setattr(market_day, "has_lapsed", lambda _view, _market, s: s == start_s)
    with visit(village) as (client, folder):
        assert select(client, "/", "//@data-lapsed") == ["1"]
        curves = MarketReader(folder).read(folder.read_time(0)).curves
    assert curves.result.start_s < start_s  # Its curves would claim that no offer met a bid.
