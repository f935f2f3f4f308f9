"""A consortium on real CometBFT changes its validators, erases a member and upgrades its rules."""

import asyncio
import sys
from contextlib import closing, suppress
from pathlib import Path

import pytest
from msgspec.structs import replace
from tests.support.daemons import find_port_pair
from tests.support.erasure_cases import close_account, find_files, request
from tests.support.ledger_harness import OPERATOR, UNIT, WAY, Bench, decided_by, genesis_with
from tests.support.node_runs import read_value, wait_until
from tests.support.running_community import Processes
from tests.support.trading_community import run
from tests.support.waiting import HANG_S

from gridpact.core.codec import sha256
from gridpact.core.errors import GridpactError
from gridpact.core.model import Phase, Role, Verdict
from gridpact.ledger.accounts.erasures import ErasureRequest, erasure_key
from gridpact.ledger.app.genesis_files import genesis_to_json
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.rules.genesis import FallbackRule, GenesisParty, Validator
from gridpact.ledger.rules.seats import GOVERNANCE_SINCE, get_seats
from gridpact.ledger.rules.transactions import Barrier, Kind, RaiseRules
from gridpact.node import SimulatedKeys, audit_ledger
from gridpact.node.candidacy import read_candidate
from gridpact.node.cometbft.config import read_node_id, write_node_key
from gridpact.node.cometbft.folders import open_rpc, read_settings, write_settings
from gridpact.node.devnet import PROGRAM, Devnet
from gridpact.node.rpc import RemoteEngine, rpc_socket_path
from gridpact.operations.view import read_ledger

pytestmark = pytest.mark.usefixtures("cometbft")
FOUNDERS = ["north", "east", "south", "west"]


def send(home, *transactions):
    """Submit transactions to a validator, and wait until all are committed."""

    async def submit():
        async with asyncio.timeout(HANG_S):
            engine = await RemoteEngine.connect([rpc_socket_path(home)])
            try:
                for transaction in transactions:
                    assert await engine.submit(*transaction) == Verdict.ACCEPTED
                return await engine.receipts([sha256(envelope) for envelope, _ in transactions])
            finally:
                await engine.close()

    assert {receipt.verdict for receipt in asyncio.run(submit())} == {Verdict.ACCEPTED}


def read(home, reader, default=None):
    """Apply a function to a validator's ledger, which may not exist yet."""
    with suppress(GridpactError), read_ledger(home / "ledger") as view:
        return reader(view)
    return default


def call(home, method):
    return asyncio.run(open_rpc(home, read_settings(home)).call(method))


class Consortium:
    """Organisations that each have a folder, and use the commands of the manual."""

    def __init__(self, folder):
        self.folder, self.processes = folder, Processes(folder)
        self.genesis = folder / "genesis.json"
        self.proposals = 0

    def close(self):
        self.processes.close()

    def apply(self, name):
        file = self.folder / f"{name}.candidate"
        options = ("--name", name, "--engine", "cometbft", "--port", find_port_pair())
        run("community", "candidate", self.folder / name, *options, "-o", file)
        return file

    def create_network(self):
        """Write a genesis whose market the test operates itself, and return its bench."""
        keys = SimulatedKeys(7)
        candidates = [read_candidate(self.apply(name)) for name in FOUNDERS]
        genesis = genesis_with(keys, fallback=FallbackRule(quorum=2, delay_s=2**31 - 1))
        parties = [
            GenesisParty(item.name, bytes.fromhex(item.duty_key), int(Role.VALIDATOR))
            for item in candidates
        ]
        genesis = replace(
            genesis,
            version=5,
            parties=[*genesis.parties, *parties],
            validators=[Validator(name, 1) for name in FOUNDERS],
            seats=[item.to_seat() for item in candidates],
        )
        self.genesis.write_bytes(genesis_to_json(genesis))
        for name in FOUNDERS:
            self.join(name)
        return Bench(genesis, keys)

    def join(self, name):
        home = self.folder / name
        run("community", "join", home, "--genesis", self.genesis)
        write_settings(home, replace(read_settings(home), snapshots_every=2))
        self.processes.start(name, "node", home)

    def adopt(self, voters, *options):
        self.proposals += 1
        run("validator", "proposal", "new", self.folder / voters[0], *options)
        for name in voters[1:]:
            self.wait_for(name, lambda view: len(list_proposals(view)) == self.proposals)
            run("validator", "proposal", "approve", self.folder / name, self.proposals)

    def wait_for(self, name, condition):
        self.processes.wait_until(lambda: read(self.folder / name, condition))

    def wait_for_seat(self, name):
        self.wait_for(name, lambda view: name in get_seats(view.genesis, view).list_active())


def trade_one_slot(bench):
    """Return the transactions of a slot with Ann's and Bob's readings, and those two payloads."""
    sent = []

    def add(*transactions):
        bench.accept(*transactions)
        sent.extend(transactions)

    for name in ("ann", "bob"):
        add(bench.register(name), bench.meter(name), bench.deposit(name, 200 * UNIT))
    add(bench.tariff())
    add(bench.phase(Phase.OPEN))
    for phase in WAY:
        if phase == Phase.METERED:
            readings = bench.reading("ann", 123_457), bench.reading("bob", 765_433)
            add(*readings)
        add(bench.phase(phase))
    return sent, *(payload for _, payload in readings)


@pytest.fixture
def consortium(tmp_path):
    with closing(Consortium(tmp_path)) as started:
        yield started


def test_validators_change_and_a_newcomer_joins_after_an_erasure(consortium):
    folder, processes = consortium.folder, consortium.processes
    bench, north = consortium.create_network(), folder / "north"
    transactions, of_ann, of_bob = trade_one_slot(bench)
    for transaction in transactions:
        send(north, transaction)

    coop = consortium.apply("coop")
    consortium.join("coop")  # It waits until it is admitted.
    consortium.adopt(["north", "east", "south"], "--admit", coop)
    consortium.wait_for_seat("coop")
    assert read(folder / "coop", lambda view: view.store.base() is None), "it replayed all blocks"

    consortium.adopt(["north", "east", "south", "coop"], "--remove", "west")
    assert processes.wait("west") != 0
    assert "west was removed" in (folder / "west.log").read_text().splitlines()[-1]

    # Three of the four remain, so every block needs the newcomer's vote.
    processes.stop("south")
    send(north, close_account(bench, "ann"))
    send(north, bench.write(OPERATOR, Kind.BARRIER, Barrier(bench.application.phase + 1)))
    # The payload's salt would reveal any copy, and the number one in a bill or a snapshot.
    needles = [of_ann[:32], b"\xce" + (123_457).to_bytes(4)]
    for prefix in ("ledger/", "payloads.sqlite", "snapshots/"):
        assert any(name.startswith(prefix) for name in find_files(north, needles))
    send(north, request(bench, "ann"))
    processes.start("south")
    remaining = ["coop", "east", "north", "south"]
    processes.wait_until(
        lambda: read_value(north, erasure_key("ann"), ErasureRequest).confirmed == remaining
    )
    for name in remaining:
        assert find_files(folder / name, needles) == []
        assert find_files(folder / name, [of_bob])

    # South loses its machine and its keys, and returns under a new name.
    processes.kill("south")
    voters = ["north", "east", "coop"]
    consortium.adopt(voters, "--admit", consortium.apply("south-2"), "--remove", "south")
    consortium.join("south-2")
    consortium.wait_for_seat("south-2")
    assert read(folder / "south-2", lambda view: view.store.base()), "it began with a snapshot"
    send(north, bench.register("cyd"))  # The three others still sign the block before this one.
    processes.stop("east")
    send(folder / "south-2", bench.register("dan"))
    assert find_files(folder / "south-2", needles) == []
    processes.close()
    for name in ("north", "coop", "south-2"):
        assert audit_ledger(folder / name / "ledger").violations == []


def test_a_node_without_a_seat_is_refused_and_pruned_blocks_need_no_replay(tmp_path):
    keys = SimulatedKeys(7)
    bench = Bench(decided_by(FOUNDERS, keys), keys)
    network = Devnet.create(tmp_path / "net", bench.genesis, "cometbft")
    north, west = network.homes["north"], network.homes["west"]
    for home in network.homes.values():
        write_settings(home, replace(read_settings(home), snapshots_every=1, blocks_kept=3))

    try:
        network.start(*FOUNDERS[:3])
        for name in ("ann", "bob", "cyd", "dan", "eve"):
            send(north, bench.register(name))
        assert int(call(north, "status")["sync_info"]["earliest_block_height"]) > 1
        network.start("west")
        asyncio.run(network.until_equal(wait_s=HANG_S))
        assert read(west, lambda view: view.store.base()), "it began with a snapshot"

        # With another node key, West's CometBFT is a stranger that knows the addresses.
        network.stop("west")
        (west / "cometbft/config/node_key.json").unlink()
        write_node_key(west, bytes(32))
        network.start("west")
        stranger = read_node_id(west)
        wait_until(lambda: f'"node": "{stranger}"' in (north / "validator.log").read_text())
        assert stranger not in {
            peer["node_info"]["id"] for peer in call(north, "net_info")["peers"]
        }
    finally:
        network.kill()


def test_an_older_release_stops_at_new_rules_and_rejoins_after_its_upgrade(tmp_path):
    keys = SimulatedKeys(7)
    bench = Bench(decided_by(FOUNDERS, keys), keys, rules=GOVERNANCE_SINCE - 1)
    network = Devnet.create(tmp_path / "net", bench.genesis, "cometbft")
    north = network.homes["north"]
    try:
        network.start(*FOUNDERS[:3])
        network.program = (sys.executable, str(Path(__file__).with_name("older_validator.py")))
        network.start("west")
        send(north, bench.register("ann"))
        send(north, bench.write(OPERATOR, Kind.RAISE_RULES, RaiseRules(GOVERNANCE_SINCE, 0)))
        assert network.wait("west", HANG_S) == 1
        assert f"rules version {GOVERNANCE_SINCE} is of a newer" in network.log_end("west")[0]
        send(north, bench.tariff(), bench.phase(Phase.OPEN))
        network.program = PROGRAM
        network.start("west")
        network.stop("south")
        send(north, bench.register("bob"))
    finally:
        network.kill()
