"""A member's signed requests, its Python client and its meter's agent, on a running community."""

import asyncio
import hashlib
import json
import re
from contextlib import asynccontextmanager, chdir, closing
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace

import httpx
import pytest
from msgspec.json import decode
from msgspec.structs import replace
from tests.support.node_runs import advance, at, read_value, wait_until
from tests.support.served_site import serving
from tests.support.trading_community import day_file, found, run
from tests.unit.apps.cli.small_run import call

from gridpact import MemberClient
from gridpact.apps.client.messages import MemberState
from gridpact.apps.client.server import Server
from gridpact.apps.client.signer import Signer
from gridpact.apps.client.supplier_prices import build_own_prices, read_supplier_prices
from gridpact.apps.meter.health import Health
from gridpact.apps.meter.orders import StandingLimits
from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.store import MeterStore
from gridpact.apps.meter.trading import Trader
from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.api.redaction import redact_for_member
from gridpact.community.actions.trading.roster import office_agents
from gridpact.community.office import KEY, MARKET
from gridpact.core import codec
from gridpact.core.codec import encode
from gridpact.core.errors import InputError
from gridpact.core.model import SlotOrders, SlotState
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.rules.keys import position_key, slot_key
from gridpact.ledger.rules.own_prices import OwnPriceRun, OwnPrices, own_prices_key
from gridpact.markets.requests.terms import SupplyCall, call_key
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.agents.contract import is_visible
from gridpact.operations.agents.forecast import HISTORY_DAYS
from gridpact.operations.agents.history import Direction
from gridpact.operations.service import NodeService

ACCOUNT, STATE = "/api/member/account", "/api/member/state"
MANUAL = Path(__file__).parents[5] / "docs/reference/member-client.md"


@pytest.fixture(scope="module")
def market(tmp_path_factory):
    """A community at 10:00 of its first day, after which Ada and Ben take their own keys."""
    parent = tmp_path_factory.mktemp("api")
    folder = found(parent).folder

    def hand_over(member):
        run("meter", "key", parent / f"{member}.key")
        run(
            "community", "key", folder, "--member", member, "--public-key", parent / f"{member}.key"
        )

    hand_over("m3")
    advance(folder, at(1, 10), office_agents(folder, unlock(folder / KEY)))
    hand_over("m1")
    with NodeService(folder).in_background(), serving(open_site(folder)) as server:
        wait_until(lambda: is_listening(rpc_socket_path(folder)))
        with httpx.Client(base_url=server.address) as http:
            yield SimpleNamespace(parent=parent, folder=folder, address=server.address, http=http)


def connect(market, member="m1", key_of=None):
    return MemberClient(market.address, member, market.parent / f"{key_of or member}.key")


def sign(market, path, member="m1", key_of="m1", genesis=None):
    """Sign a request as the manual describes it."""
    genesis = genesis or market.http.get("/api/market").json()["genesis"]
    challenge = market.http.post("/api/member/challenge").json()["challenge"]
    text = f"\x1agridpact/member-request/v1{genesis} {path} {member} {challenge}"
    signature = unlock(market.parent / f"{key_of}.key").sign(hashlib.sha256(text.encode()).digest())
    return {"member": member, "challenge": challenge, "signature": signature.hex()}


def test_a_member_reads_its_orders_trades_and_balance(market):
    account = connect(market).fetch_account()
    assert [order.start_s for order in account.orders] == [at(1, hour) for hour in range(24)]
    assert {(trade.side, trade.start_s) for trade in account.trades} >= {("bid", at(1, 9))}
    assert (account.balance_nano, account.days) == (0, [])
    assert account.reserved_nano > 0


def test_the_account_sums_each_settled_day(tmp_path):
    folder = found(tmp_path, "auction", "--term", "wait=2h").folder
    advance(folder, at(2, 1), office_agents(folder, unlock(folder / KEY)))
    run("community", "import", folder, day_file(tmp_path))
    advance(folder, at(2, 3))
    run("meter", "key", tmp_path / "sun.key")
    run("community", "key", folder, "--member", "m2", "--public-key", tmp_path / "sun.key")
    with serving(open_site(folder)) as server:  # Reading needs no running node.
        account = MemberClient(server.address, "m2", tmp_path / "sun.key").fetch_account()
    (totals,) = account.days
    assert (totals.day, totals.bought_wh, totals.sold_wh) == ("2026-11-01", 0, 16_000)
    assert account.balance_nano == totals.amount_nano > 0


def test_a_signed_request_is_valid_once(market):
    request = sign(market, ACCOUNT)
    assert [market.http.post(ACCOUNT, json=request).status_code for _ in range(2)] == [200, 403]


@pytest.mark.parametrize(
    "fault",
    [
        {"member": "m2"},
        {"member": "nobody"},
        {"key_of": "m3"},
        {"genesis": "00" * 32},
        {"path": STATE},
    ],
)
def test_a_signature_for_anything_else_reveals_nothing(market, fault):
    response = market.http.post(ACCOUNT, json=sign(market, **{"path": ACCOUNT} | fault))
    assert (response.status_code, list(response.json())) == (403, ["problems"])


def test_a_malformed_request_is_a_client_error(market):
    for field, value in (("signature", "zz"), ("challenge", "0" * 64 + "\n"), ("member", "m1/..")):
        request = sign(market, ACCOUNT) | {field: value}
        assert market.http.post(ACCOUNT, json=request).status_code in {400, 403}


def test_the_state_has_no_private_entry_of_others(market):
    keys = market.http.post(STATE, json=sign(market, STATE)).json()["entries"]
    assert {"account/m1", f"orders/m1/community/{at(1, 20)}", "party/m2"} <= set(keys)
    about_others = {key.partition("/")[0] for key in keys if re.search("/m[23]", key)}
    assert about_others == {"party", "metering"}
    assert "secret/m1" not in keys
    assert f"slot/community/{at(1, 2)}" not in keys
    assert not is_visible("account/m10", "m1")


def test_the_state_has_no_sums_of_a_few_members(market):
    state = decode(market.http.post(STATE, json=sign(market, STATE)).content, type=MemberState)
    key = slot_key(MARKET, at(1, 10))
    stored, shown = (
        read_value(market.folder, key, SlotState),
        codec.decode(SlotState, state.entries[key]),
    )
    assert stored.traded_wh > 0
    assert (shown.orders, shown.traded_wh, shown.turnover_nano) == (0, 0, 0)
    assert (shown.phase, shown.tariff) == (stored.phase, stored.tariff)


def test_the_state_has_no_election_figures_and_no_requested_energy():
    call = SupplyCall(requested_wh=700, suggested_micro_per_kwh=150_000)
    view = SimpleNamespace(
        value=lambda _: call, store=SimpleNamespace(encoded_value=lambda _: b"x")
    )
    for name in ("election", "previous-election", "recent", "outcome"):
        assert name in LEAVES
        assert redact_for_member(view, f"{name}/{MARKET}") is None
    assert redact_for_member(view, call_key(MARKET, 0)) == encode(SupplyCall(0, 150_000))


def test_the_example_of_the_manual(market, tmp_path, capsys):
    code = MANUAL.read_text().partition("```python\n")[2].partition("```")[0]
    (tmp_path / "member.key").symlink_to(market.parent / "m1.key")
    connect(market).replace_instructions({"buy_below": 20})
    with chdir(tmp_path):
        exec(code.replace("https://sonnfeld.example", market.address), {})  # noqa: S102
    assert capsys.readouterr().out == "[500]\n"
    assert connect(market).fetch_account().instructions == {"buy_below": 20, "trade": False}


@pytest.mark.parametrize(
    ("hour", "energy_wh", "price", "message"),
    [
        (2, 1, 150_000, "gate closed"),
        (20, 1, 1, "price out of band. Give price_micro_per_kwh from 80_000 to 270_000"),
        (20.5, 1, 150_000, "unknown slot. Slots begin every 60 minutes"),
        (21, 1, 150_000, "too many orders.*cancel_order"),
        (20, 0.5, 1, "0.5 is not"),
    ],
)
def test_the_client_explains_a_rejected_order(market, hour, energy_wh, price, message):
    with pytest.raises(InputError, match=message):
        connect(market).place_order(
            datetime.fromtimestamp(at(1, 0) + 3600 * hour, UTC), "bid", energy_wh, price
        )


def test_the_client_explains_a_wrong_key_and_invalid_instructions(market):
    with pytest.raises(InputError, match="a different key for m1"):
        connect(market, key_of="m3").fetch_account()
    with pytest.raises(InputError, match="is not an instruction"):
        connect(market).replace_instructions({"price": 3})


def test_the_meter_trades_once_by_the_instructions_that_its_command_gave(market, tmp_path):
    device = tmp_path / "device.toml"
    run("community", "meter", market.folder, "m3", "--server", market.address, "-o", device)
    settings = tmp_path / "meter.toml"
    settings.write_text(
        f'device = "device.toml"\n[source]\ntopic = "t"\n[orders]\nkey = "{market.parent}/m3.key"\n'
    )
    shown = run("meter", "instruct", settings, "--set", "buy_below=15", "--json")
    assert json.loads(shown)["given"] == {"buy_below": 15}
    log = []

    async def start_and_trade():
        with closing(MeterStore(tmp_path / "meter.sqlite", Limits(3600, 100_000))) as store:
            async with Server(market.address) as server:
                signer = Signer("m3", unlock(market.parent / "m3.key"), await server.market())
                health = Health(store, log.append)
                trader = Trader(signer, StandingLimits("m3.key"), store, health, log.append)
                for _ in range(3):
                    await trader.trade(server)

    for _ in range(2):
        asyncio.run(start_and_trade())
    assert log == ["orders: 13 accepted"]
    orders = connect(market, "m3").fetch_account().orders
    expected = [(at(1, hour), 150_000) for hour in range(11, 24)]
    assert [(order.start_s, order.price_micro_per_kwh) for order in orders] == expected


def test_a_member_signs_its_suppliers_prices_with_its_own_key(market, tmp_path):
    settings = tmp_path / "meter.toml"
    device = tmp_path / "device.toml"
    run("community", "meter", market.folder, "m1", "--server", market.address, "-o", device)
    settings.write_text(
        f'device = "device.toml"\n[source]\ntopic = "t"\n[orders]\nkey = "{market.parent}/m1.key"\n'
    )

    def instruct(*changes):
        return call("meter", "instruct", settings, "--json", *(f"--set={c}" for c in changes))

    prices = {"supplier_retail": 31.9, "supplier_time_of_day": "17:00-21:00 retail=41 feed_in=9"}
    done = instruct(*(f"{key}={value}" for key, value in prices.items()))
    assert (json.loads(done.out)["supplier_prices"], "2026-11-02" in done.err) == (prices, True)
    record = read_value(market.folder, own_prices_key("m1", MARKET), OwnPrices)
    assert record.retail_micro_per_kwh == 319_000
    state = decode(market.http.post(STATE, json=sign(market, STATE)).content, type=MemberState)
    taxed = replace(state, vat_permille=200)
    net = build_own_prices(taxed, prices)
    assert net.retail_micro_per_kwh == 265_833
    assert net.build_run(at(2, 17)) == OwnPriceRun(at(2, 17), at(2, 17), 341_666, 90_000)
    taxed.entries[own_prices_key("m1", MARKET)] = encode(net)
    assert read_supplier_prices(taxed, "m1") == prices
    with pytest.raises(InputError):
        build_own_prices(replace(state, vat_permille=None), prices)
    for wrong in ("supplier_retail=0.32", "supplier_time_of_day=17:15-21:00 retail=4", "sell=3"):
        assert instruct("supplier_feed_in=7", wrong).code == 2
    assert connect(market).fetch_supplier_prices() == prices
    assert "supplier_prices" not in json.loads(instruct(*(f"{key}=" for key in prices)).out)
    assert read_value(market.folder, own_prices_key("m1", MARKET), OwnPrices) is None


@asynccontextmanager
async def open_trader(market, tmp_path):
    """Yield Ben's agent, as his meter runs it, with its server and its store."""
    with closing(MeterStore(tmp_path / "meter.sqlite", Limits(3600, 100_000))) as store:
        async with Server(market.address) as server:
            signer = Signer("m3", unlock(market.parent / "m3.key"), await server.market())
            trader = Trader(signer, StandingLimits("m3.key"), store, Health(store, print), print)
            yield trader, server, store


@pytest.fixture
def ben(market):
    """Ben's client. He has no orders and no instructions before and after the test."""
    client = connect(market, "m3")

    def reset():
        client.replace_instructions({})
        for order in client.fetch_account().orders:
            client.cancel_order(order)

    reset()
    yield client
    reset()


def test_an_order_can_have_a_limit_beside_its_quote(market, ben):
    start = datetime.fromtimestamp(at(1, 20), UTC)
    for side, limit in (("bid", 100_000), ("offer", 200_000), ("bid", "20")):
        with pytest.raises(InputError, match="limit_micro_per_kwh"):
            ben.place_order(start, side, 500, 150_000, limit_micro_per_kwh=limit)
    ben.place_order(start, "bid", 500, 150_000, limit_micro_per_kwh=200_000)
    key = position_key("orders", "m3", MARKET, at(1, 20))
    (order,) = read_value(market.folder, key, SlotOrders).orders
    assert (order.price_micro_per_kwh, order.limit_micro_per_kwh) == (150_000, 200_000)


def test_the_meter_replaces_orders_that_a_new_limit_overtook(market, ben, tmp_path, monkeypatch):
    monkeypatch.setattr("gridpact.operations.agents.order_batches.BATCH_ORDERS_MAX", 4)

    async def trade():
        async with open_trader(market, tmp_path) as (trader, server, _):
            await trader.trade(server)  # The first round sends one transaction.

            async def change_first(signed):
                del server.submit
                await asyncio.to_thread(ben.replace_instructions, {"buy_below": 12})
                return await server.submit(signed)

            server.submit = change_first
            for _ in range(3):
                await trader.trade(server)

    asyncio.run(trade())
    later = ben.fetch_account().orders[4:]
    assert [order.price_micro_per_kwh for order in later] == [120_000] * 9


def test_a_paused_meter_holds_no_more_readings_than_a_forecast_uses(market, ben, tmp_path):
    ben.replace_instructions({"trade": False})

    async def count_held_readings():
        async with open_trader(market, tmp_path) as (trader, server, store):
            for days in range(0, 100, 25):
                at_ms = (at(1, 0) + days * 86_400) * 1000
                store.take(at_ms, {Register(Direction.IMPORT, "1.8.0"): days * 10**6})
                await trader.trade(server)
            return len(trader._unread)

    assert 0 < asyncio.run(count_held_readings()) <= HISTORY_DAYS * 24 + 1
