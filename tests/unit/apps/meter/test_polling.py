"""The meter program's requests in each slot, and the changes that it still notices."""

import asyncio
from collections import Counter
from contextlib import ExitStack, closing, suppress
from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
from msgspec.structs import replace
from tests.support import market_server
from tests.support.ledger_harness import SLOT
from tests.support.node_runs import advance, at, wait_until
from tests.support.served_site import serving
from tests.support.trading_community import found, run

from gridpact import MemberClient
from gridpact.apps.client.messages import STATE_PATH
from gridpact.apps.client.outlook import Outlook
from gridpact.apps.client.server import Market, Server, ServerError
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter import clock, outlook_feed, trading, uploader
from gridpact.apps.meter.health import Health
from gridpact.apps.meter.orders import StandingLimits
from gridpact.apps.meter.registers import Limits
from gridpact.apps.meter.settings import read_meter
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.store import MeterStore
from gridpact.apps.sites.folder import open_site
from gridpact.core.model import Phase
from gridpact.ledger.rules.timetable import Schedule, TradingDay
from gridpact.node.rpc import rpc_socket_path
from gridpact.node.rpc.server import is_listening
from gridpact.node.signer.keyfile import unlock
from gridpact.operations.agents.history import Direction
from gridpact.operations.service import NodeService

MARKET, VALUES, SUBMIT = "/api/market", "/api/ledger/values", "/api/ledger/transactions"
IMPORT = Register(Direction.IMPORT, "1.8.0")


class SimulatedTime:
    """Replaces the clocks and pauses of one task, and records its requests."""

    def __init__(self, monkeypatch):
        self.now_s = 0.0
        self.clock_error_s = 0
        self.events = {}
        """Functions to call, by the time at which they are due."""
        self.requests = []
        self.is_server_away = False
        self._until_s = 0
        send = Server.request

        async def request(server, method, path, *arguments):
            if asyncio.current_task() is self._task:
                self.requests.append((self.now_s, path))
                if self.is_server_away:
                    raise ServerError("away")
            return await send(server, method, path, *arguments)

        patched = SimpleNamespace(**vars(asyncio) | {"sleep": self.sleep})
        for module in (clock, outlook_feed, trading, uploader):
            monkeypatch.setattr(module, "asyncio", patched)
        for module in (clock, outlook_feed):
            monkeypatch.setattr(module, "monotonic_ms", lambda: round(1000 * self.now_s))
        monkeypatch.setattr(
            clock, "wall_ms", lambda: round(1000 * (SLOT + self.now_s + self.clock_error_s))
        )
        for module in (clock, uploader):
            monkeypatch.setattr(module, "random", SimpleNamespace(random=lambda: 0.5))
        monkeypatch.setattr(Server, "request", request)

    async def sleep(self, seconds):
        end_s = self.now_s + max(0, seconds)
        while self.events and min(self.events) <= end_s:
            self.now_s = min(self.events)
            await asyncio.to_thread(self.events.pop(self.now_s))
        self.now_s = end_s
        if end_s > self._until_s:
            raise asyncio.CancelledError

    async def run(self, coroutine, until_s):
        self._until_s, self._task = until_s, asyncio.current_task()
        with suppress(asyncio.CancelledError):
            await coroutine

    def list_times(self, path):
        return [at_s for at_s, requested in self.requests if requested == path]

    def count(self, since_s):
        return Counter(path for at_s, path in self.requests if at_s >= since_s)

    def plan_outage(self, start_s, end_s):
        self.events[start_s] = lambda: setattr(self, "is_server_away", True)
        self.events[end_s] = lambda: setattr(self, "is_server_away", False)


@pytest.fixture
def timer(monkeypatch):
    return SimulatedTime(monkeypatch)


@pytest.fixture
def store(tmp_path):
    with closing(MeterStore(tmp_path / "meter.sqlite", Limits(900, 100_000))) as store:
        yield store


@pytest.fixture
def market(timer, monkeypatch):
    """A market for readings, whose clock is the simulated one."""
    with market_server.serving(slots=12, delivered=12) as server:
        describe = server.market
        monkeypatch.setattr(server, "market", lambda: describe() | {"now_s": SLOT + timer.now_s})
        yield server


def upload(timer, market, store, folder, slots):
    """Read a meter every minute, and upload its slots; return the program's clock."""
    market.device_toml(folder)
    (folder / "meter.toml").write_text('device = "device.toml"\n[source]\ntopic = "t"')
    meter, program_clock = read_meter(folder / "meter.toml"), clock.Clock()
    task = uploader.Uploader(meter, meter.device, store, program_clock, Health(store, print), print)
    minutes = iter(range(10**6))

    async def read_until_slot_ends():
        while not task.slot_ended.is_set():
            minute = next(minutes)
            await timer.sleep(60 * minute - timer.now_s)
            program_clock.read()
            if store.take(1000 * (SLOT + 60 * minute), {IMPORT: 10**6 + 10_000 * minute}):
                task.slot_ended.set()

    task.slot_ended.wait = read_until_slot_ends
    asyncio.run(timer.run(task.run(), slots * 900 + 400))
    return program_clock


def test_a_reading_takes_one_request(timer, market, store, tmp_path):
    upload(timer, market, store, tmp_path, slots=12)
    assert len(market.readings()) == 12
    # The time and the prices are fetched once in these eight slots.
    assert timer.count(since_s=4.5 * 900) == {SUBMIT: 8, MARKET: 1, VALUES: 2}


@pytest.mark.parametrize("change", ["outage", "lost response", "used nonce", "other ledger"])
def test_no_reading_is_missed_after_a_change(timer, market, store, tmp_path, change):
    def use_nonce():
        device = market_server.DEVICE
        market.bench.wallet.resume(device, 2)
        market.execute(market.bench.reading(market_server.OWNER, 1, slot_s=SLOT + 11 * 900))

    def replace_ledger():
        market.bench = type(market.bench)(replace(market.bench.genesis, chain="other"))
        market.bench.join(market_server.OWNER, deposit_nano=10**11)
        market.bench.open(slots=12)
        market.bench.walk(Phase.DELIVERED, slots=12)

    if change == "outage":
        timer.plan_outage(2000, 3700)
    else:
        timer.events[2000] = {
            "lost response": lambda: setattr(market, "lose", 1),
            "used nonce": use_nonce,
            "other ledger": replace_ledger,
        }[change]
    upload(timer, market, store, tmp_path, slots=4)
    assert (store.count_waiting(), store.get_problems()) == (0, [])
    assert [market.readings()[slot][2] for slot in (2, 3)] == [150, 150]


def test_a_clock_that_jumps_is_corrected_with_the_next_reading(timer, market, store, tmp_path):
    timer.events[1000] = lambda: setattr(timer, "clock_error_s", -600)
    program_clock = upload(timer, market, store, tmp_path, slots=2)
    assert program_clock.now_ms() / 1000 == pytest.approx(SLOT + timer.now_s, abs=1)


def run_feed(timer, store, until_s, cleared_s=None):
    """Run a feed in a market with schedules; return the times of its requests and publications.

    Args:
        cleared_s: time at which the second slot is cleared; None if all are.
    """
    fetches, publications = [], []

    async def fetch(_server, path, _kind):
        if timer.is_server_away:
            raise ServerError("away")
        fetches.append((timer.now_s, path.partition("percent=")[2]))
        return Outlook(
            datetime.fromtimestamp(SLOT + int(timer.now_s), UTC), "EUR", [], [], [], None
        )

    async def read_schedule(*_):
        cleared = 1 if cleared_s and timer.now_s < cleared_s else 96
        day = TradingDay("day", SLOT, SLOT + 86_400, 96, [cleared] * 8, [0] * 8)
        return [Schedule(0, "day", [day])]

    signer = SimpleNamespace(fetch=fetch, market=Market("", "m", "", "EUR", 900, SLOT, start_s=0))
    feed = outlook_feed.OutlookFeed(Health(store, print))
    feed.on_change = lambda: publications.append(feed.outlook.time.timestamp() - SLOT)
    timer.feed = feed
    asyncio.run(timer.run(feed.run(SimpleNamespace(values=read_schedule), signer, "m7"), until_s))
    return fetches, publications


def test_the_outlook_is_fetched_before_each_slot_and_published_every_minute(timer, store):
    fetches, publications = run_feed(timer, store, 3600)
    assert [round(at_s) for at_s, _ in fetches] == [0, 690, 1590, 2490, 3390]
    assert {int(at_s // 60) for at_s in publications} >= set(range(59))


def test_a_late_clearing_is_fetched_within_a_minute(timer, store):
    fetches, _ = run_feed(timer, store, 1500, cleared_s=800)
    assert [round(at_s) for at_s, _ in fetches] == [0, 690, 810]


def test_an_outlook_is_not_published_as_current_once_a_request_has_failed(timer, store):
    timer.plan_outage(100, 2000)
    _, publications = run_feed(timer, store, 2100)
    assert not [at_s for at_s in publications if 690 < at_s < 2000]
    assert any(2000 <= at_s <= 2060 for at_s in publications)


def test_frequent_states_of_charge_travel_with_the_outlook(timer, store):
    for minute in range(45):
        timer.events[60 * minute + 1] = lambda minute=minute: timer.feed.record_charge(
            b"%d" % minute
        )
    fetches, _ = run_feed(timer, store, 2700)
    assert [percent for _, percent in fetches] == ["", "0.0", "11.0", "26.0", "41.0"]


@pytest.fixture
def community(tmp_path):
    """An auction at 10:00 of its first day, in which Ben holds his own key."""
    folder, key = found(tmp_path).folder, tmp_path / "m3.key"
    run("meter", "key", key)
    run("community", "key", folder, "--member", "m3", "--public-key", key)
    advance(folder, at(1, 10))
    with ExitStack() as node, serving(open_site(folder)) as server:

        def restart_node(until_s):
            node.close()
            advance(folder, until_s)
            node.enter_context(NodeService(folder).in_background())
            wait_until(lambda: is_listening(rpc_socket_path(folder)))

        restart_node(at(1, 10))
        ben = MemberClient(server.address, "m3", key)
        yield SimpleNamespace(address=server.address, key=key, ben=ben, restart_node=restart_node)


def trade(timer, community, store, until_s):
    async def run_trader():
        async with Server(community.address) as server:
            market = replace(await server.market(), speed=1)
            signer = Signer("m3", unlock(community.key), market)
            trader = trading.Trader(signer, StandingLimits(""), store, Health(store, print), print)
            await trader.run(server)

    asyncio.run(timer.run(run_trader(), until_s))


def test_an_agent_fetches_its_state_only_after_a_change(timer, community, store):
    ben = community.ben
    timer.events = {
        400: lambda: ben.replace_instructions({"buy_below": 15}),
        1000: lambda: ben.replace_supplier_prices({"supplier_retail": 30}),
        1600: lambda: community.restart_node(at(1, 23)),
    }
    timer.plan_outage(2200, 2600)
    trade(timer, community, store, 3000)
    prices = {order.start_s: order.price_micro_per_kwh for order in ben.fetch_account().orders}
    assert all(prices[at(2, hour)] <= 150_000 for hour in range(24))
    rounds = [at_s for at_s in timer.list_times(STATE_PATH) if at_s > 10]
    changes = (400, 1000, 1600, 2600)
    assert len(rounds) == len(changes)
    assert all(0 <= at_s - since_s <= 300 for since_s, at_s in zip(changes, rounds, strict=True))
    assert (
        len([at_s for at_s in timer.list_times(VALUES) if at_s < 1800]) <= 6 + 3
    )  # one more per round
    assert store.get_problems() == []


def test_an_agent_that_watches_its_own_entries_sees_those_that_it_has_sent(
    timer, community, store, monkeypatch
):
    """A bilateral agent learns only from its stored acceptances that it must await their result."""
    watched = []

    def watch(context):
        watched.append(len(context.view.keys("orders/m3/")))

    agent = SimpleNamespace(polls=True, watch=watch)
    monkeypatch.setattr(trading, "load_agent", lambda _: agent)
    trade(timer, community, store, 200)
    assert watched[-1] == len(community.ben.fetch_account().orders) > 0
