"""A validator erases a member from its folder, and lists the member only when that is complete."""

import asyncio
import shutil
from types import SimpleNamespace

import pytest
from tests.support.erasure_cases import close_account, confirm, find_files, request
from tests.support.ledger_harness import OPERATOR, Bench, decided_by
from tests.support.waiting import HANG_S
from tests.unit.node.replica.ledgers import execute_block, new_ledger, reopen
from tests.unit.node.replica.test_validator import Network, until

from gridpact.consensus.engines import REPLICA_ENGINES
from gridpact.core.codec import encode
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.membership.layout import LEDGER
from gridpact.node.privacy import eraser
from gridpact.node.privacy.eraser import Eraser, read_erased
from gridpact.node.replica import write_homes
from gridpact.node.replica.blocks import Point
from gridpact.node.replica.folders import RETIRED
from gridpact.node.replica.log_purge import purge_log
from gridpact.node.storage.store import CACHE, DATABASE, LedgerStore
from gridpact.node.transactions.keys import SimulatedKeys
from gridpact.node.verification.audit import audit_ledger
from gridpact.operations.duty import Context, OverdueWork, Request, Wake
from gridpact.operations.erasures import confirm_erasures, list_unconfirmed_erasures
from gridpact.operations.view import read_ledger

NAMES = [f"node-{number}" for number in range(1, 5)]
KEYS = SimulatedKeys(7)
ANN, BOB = ([KEYS.secret(name), f"paid by {name}".encode()] for name in ("ann", "bob"))


def write_blocks(bench):
    """Return the blocks in which Ann and Bob join and pay, Ann leaves, and she is to be erased."""

    def barrier(number):
        return bench.write(OPERATOR, Kind.BARRIER, Barrier(number))

    def pay(name):
        return bench.deposit(name, 5, reference=f"paid by {name}")

    return [
        [bench.register("ann"), bench.register("bob"), barrier(1)],
        [pay("ann"), pay("bob"), barrier(2)],
        [close_account(bench, "ann"), barrier(3)],
        [request(bench, "ann")],
    ]


class Node:
    """A ledger with a request, and an engine whose log can be purged once `can_purge` is set."""

    def __init__(self, home):
        self.home, self.bench, self.can_purge = home, Bench(), True
        self.ledger = new_ledger(home / LEDGER, self.bench)
        for block in write_blocks(self.bench):
            execute_block(self.ledger, block)
        self.start()

    def start(self):
        self.ledger = reopen(self.ledger)
        self.engine = SimpleNamespace(store=self.ledger.store, application=self.ledger.application)
        self.eraser = Eraser("val-1", self.engine, self.purge_log)

    async def purge_log(self, height):
        assert height == 4
        return self.can_purge

    def erase(self):
        is_done = asyncio.run(self.eraser.erase_requested())
        assert read_erased(self.home / LEDGER) == ({"ann"} if is_done else set())
        return is_done

    def ask(self, duty, *arguments):
        with read_ledger(self.home / LEDGER) as view:
            return list(duty(*arguments, Context(view, view.genesis.markets[0], "val-1", 100)))


@pytest.fixture
def node(tmp_path):
    started = Node(tmp_path)
    yield started
    started.ledger.close()


def test_the_store_its_cache_and_leftovers_are_erased(node):
    for name in (f"{LEDGER}/{CACHE}", "ledger.old", "ledger.restored", ".ledger.restored.new"):
        (node.home / name).mkdir()
        shutil.copy(node.home / LEDGER / DATABASE, node.home / name)
    assert len(find_files(node.home, ANN)) == 5
    assert node.erase()
    assert find_files(node.home, ANN) == []
    assert find_files(node.home, BOB) == [f"{LEDGER}/{DATABASE}"]
    assert audit_ledger(node.home / LEDGER).violations == []


def test_the_duty_confirms_only_after_the_log_is_purged(node):
    node.can_purge = False
    assert not node.erase()
    assert node.ask(confirm_erasures, node.home) == [Wake(102)]
    assert node.ask(list_unconfirmed_erasures) == [
        OverdueWork("confirm an erasure: ann", 4, "val-1")
    ]
    node.can_purge = True
    assert node.erase()
    (step,) = node.ask(confirm_erasures, node.home)
    assert isinstance(step, Request)
    assert (step.kind, step.body.participant) == (Kind.CONFIRM_ERASURE, "ann")
    execute_block(node.ledger, [confirm(node.bench, "val-1", "ann")])
    assert node.ask(confirm_erasures, node.home) == node.ask(list_unconfirmed_erasures) == []


def test_a_reader_postpones_the_confirmation(node, monkeypatch):
    monkeypatch.setattr(eraser, "READER_WAIT_MS", 0)
    with read_ledger(node.home / LEDGER) as view:
        view.store.height()
        assert not node.erase()
    assert node.erase()
    assert find_files(node.home, ANN) == []


@pytest.mark.parametrize(
    ("owner", "step"),
    [
        (LedgerStore, "forget"),
        (LedgerStore, "vacuum"),
        (LedgerStore, "truncate_log"),
        (eraser, "_delete_copies"),
        (eraser, "write_atomically"),
    ],
)
def test_a_crash_before_any_step_is_made_up_for(node, tmp_path_factory, owner, step):
    def crash(*_):
        raise SystemError

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(owner, step, crash)
        with pytest.raises(SystemError):
            node.erase()
    # The files are copied while they are open, as a killed process leaves them.
    home = tmp_path_factory.mktemp("killed")
    shutil.copytree(node.home / LEDGER, home / LEDGER)
    node.ledger.close()
    node.home, node.ledger.store = home, LedgerStore.open(home / LEDGER)
    assert read_erased(home / LEDGER) == set()
    node.start()
    assert node.erase()
    assert find_files(home, ANN) == []


def test_an_older_database_beside_the_list_is_erased_again(node):
    database = node.home / LEDGER / DATABASE
    before = database.read_bytes()
    assert node.erase()
    node.ledger.close()
    database.write_bytes(before)
    node.ledger.store = LedgerStore.open(node.home / LEDGER)
    node.start()
    assert node.erase()
    assert find_files(node.home, ANN) == []


def test_a_ledger_that_replaces_the_erased_one_is_erased_too(node, tmp_path_factory):
    peer = tmp_path_factory.mktemp("peer") / LEDGER
    shutil.copytree(node.home / LEDGER, peer)
    assert node.erase()
    node.ledger.begin_with(peer)
    node.engine.store = node.ledger.store
    assert find_files(node.home, ANN) != []
    assert node.erase()
    assert find_files(node.home, ANN) == []


def test_the_log_of_a_replaced_validator_is_deleted_with_the_own(tmp_path):
    (retired := tmp_path / RETIRED.format(name="operator")).mkdir()
    (retired / "pbft.wal").write_bytes(ANN[0])
    (retired / "link.key").touch()
    snapshot, records = encode(Point(4, bytes(32))), SimpleNamespace(rewrite=list)
    host = SimpleNamespace(read_snapshot=lambda: snapshot, records=records, recorder=None)
    assert purge_log(tmp_path, 4, None, host)
    assert [path.name for path in retired.iterdir()] == ["link.key"]


class TracedNetwork(Network):
    def __init__(self, folder, engine):
        self.bench, self.running = Bench(decided_by(NAMES, KEYS), KEYS), {}
        homes = write_homes(folder, self.bench.genesis, engine=engine, trace=True)
        self.homes = {home.name: home for home in homes}

    async def wait_for_erasure(self, *names):
        await until(lambda: all(read_erased(self.homes[name] / LEDGER) for name in names))


@pytest.mark.parametrize("engine", REPLICA_ENGINES)
def test_every_engine_purges_its_log_although_a_validator_misses_the_checkpoint(
    tmp_path, monkeypatch, engine
):
    monkeypatch.setattr(eraser, "RETRY_S", 0.2)
    network, (*others, late) = TracedNetwork(tmp_path, engine), NAMES

    async def work():
        *blocks, erasure = write_blocks(network.bench)
        await network.start(*NAMES)
        for block in blocks:
            await network.decide(*block, at=NAMES[0])
        await until(lambda: network.running[late].ledger.point.height >= len(blocks))
        holders = find_files(network.homes[late], ANN)
        assert "trace" in holders
        assert any(name.endswith(".wal") for name in holders)
        # This validator commits the request, but is stopped before it compacts its log.
        monkeypatch.setattr(network.running[late].engine.retained, "add", lambda *_, **__: None)
        await network.decide(*erasure, at=NAMES[0])
        await network.wait_for_erasure(*others)
        await until(lambda: "erasure/ann" in network.running[late].engine.application.state.entries)
        await network.stop(late)
        assert read_erased(network.homes[late] / LEDGER) == set()
        await network.start(late)
        await network.wait_for_erasure(late)
        assert find_files(tmp_path, ANN) == []
        await network.decide(confirm(network.bench, late, "ann"), at=late)

    async def whole():
        try:
            async with asyncio.timeout(HANG_S):
                await work()
        finally:
            await network.stop(*network.running)

    asyncio.run(whole())
    assert find_files(tmp_path, ANN) == []
    for home in network.homes.values():
        assert find_files(home, BOB) != []
