"""Validator updates, payload links and the peer filter follow the ledger's seats."""

import ssl
from functools import cache

import pytest
from msgspec.structs import replace
from tests.support import governance
from tests.support.clock import freeze_clock
from tests.support.ledger_harness import VALIDATORS, Bench, engine_of, genesis_with
from tests.unit.node.cometbft.dialogue import Dialogue

from gridpact.core.codec import sha256
from gridpact.core.errors import InputError
from gridpact.ledger.governance.types import Admission, list_proposals
from gridpact.ledger.rules.genesis import Seat
from gridpact.node import SimulatedKeys
from gridpact.node.cometbft import messages as abci
from gridpact.node.cometbft.folders import NodeSettings, Peer
from gridpact.node.cometbft.peers import SeatFollower, open_roster
from gridpact.node.p2p import make_identity

OWN, SECOND, THIRD = VALIDATORS


@cache
def peer(name):
    return Peer(name, name, 7101, make_identity(name)[1], sha256(name.encode()).hex()[:40], 7102)


def seat(name):
    certificate = ssl.PEM_cert_to_DER_cert(peer(name).certificate)
    return Seat(name, sha256(name.encode()), certificate, name, 7101, peer(name).node_id, 7102)


def make_bench():
    bench = Bench(genesis_with(SimulatedKeys(7)))
    bench.application.engine = engine_of(bench.genesis, "cometbft")
    return bench


class RecordedMesh:
    def __init__(self):
        self.peers = set()

    def meet(self, member):
        self.peers.add(member.name)

    def dismiss(self, member):
        self.drop(member.name)

    def drop(self, name):
        self.peers.discard(name)


class Node(Dialogue):
    """The first founder, whose CometBFT is connected to the other two."""

    def __init__(self, folder, bench, name=OWN, **options):
        super().__init__(folder, bench, 1)
        others = [peer(other) for other in VALIDATORS if other != name]
        settings = NodeSettings(name, name, 0, 7101, peer(name).certificate, others, 1)
        settings = replace(settings, node_port=7102, **options)
        self.mesh, self.failures = RecordedMesh(), []
        roster = open_roster(folder, settings, bench.genesis)
        self.follower = SeatFollower(settings, roster, self.adapter, self.mesh)
        self.follower.start(self.failures.append)
        self.adapter.advanced = self.follower.follow
        self.start_cometbft()

    def start_cometbft(self):
        peers = self.follower.prepare_start()["p2p.persistent_peers"]
        for name in VALIDATORS:
            self.admits(name)
        return peers

    def admits(self, name):
        request = abci.RequestQuery(path=f"/p2p/filter/id/{peer(name).node_id}")
        return self.ask(abci.QUERY, request, abci.ResponseQuery).code == 0

    def serves_snapshots(self):
        offers = self.ask(abci.LIST_SNAPSHOTS, abci.Empty(), abci.ResponseListSnapshots).snapshots
        request = abci.RequestLoadSnapshotChunk(self.adapter.snapshots.list_heights()[-1], 1, 0)
        chunk = self.ask(abci.LOAD_SNAPSHOT_CHUNK, request, abci.ResponseLoadSnapshotChunk).chunk
        assert bool(offers) == bool(chunk)
        return bool(chunk)

    def send(self, *transactions):
        self.bench.accept(*transactions)
        return self.block(*transactions)

    def adopt(self, **fields):
        bench, changes = self.bench, governance.changes(**fields)
        first, *others = governance.seats(bench).list_active()
        self.send(governance.propose(bench, first, changes))
        number = list_proposals(governance.read(bench))[-1].number
        votes = [governance.vote(bench, name, number) for name in others]
        return self.send(*votes, governance.enact(bench, first, number, changes))

    def admit(self, new_seat):
        return self.adopt(admit=[Admission(new_seat, self.bench.keys.pair(new_seat.name)[0])])


@pytest.fixture
def node(tmp_path):
    freeze_clock(0.0)  # a dialogue's blocks are never stale
    return Node(tmp_path, make_bench())


def update(key, power):
    return abci.ValidatorUpdate(abci.PublicKey(key), power)


def test_a_newcomer_connects_once_admitted_and_votes_once_seated(node):
    assert not node.admits("coop")
    assert node.admit(seat("coop")).validator_updates == ()
    assert node.admits("coop")
    assert not node.admits("stranger")
    assert node.mesh.peers == {SECOND, THIRD, "coop"}
    assert node.serves_snapshots()
    assert not node.follower.needs_restart, "the newcomer dials"
    response = node.send(governance.take_seat(node.bench, "coop"))
    assert response.validator_updates == (update(seat("coop").consensus_key, 1),)


def test_a_newcomer_restarts_cometbft_to_dial_an_earlier_one(tmp_path, node):
    node = Node(tmp_path / "late", make_bench(), "late")
    node.admit(seat("coop"))
    assert node.follower.needs_restart
    assert f"{peer('coop').node_id}@coop:7102" in node.start_cometbft()
    assert not node.follower.needs_restart


@pytest.mark.parametrize("crashes", [False, True])
def test_a_removed_validator_stays_for_one_block_but_gets_no_snapshot(node, crashes):
    assert node.adopt(remove=[THIRD]).validator_updates == (update(node.keys[THIRD], 0),)
    if crashes:
        node.adapter.close()
        node = Node(node.folder, node.bench)
    assert node.admits(THIRD), "the next block still needs its vote"
    assert not node.serves_snapshots()
    assert not node.follower.needs_restart
    node.block()
    assert not node.admits(THIRD)
    assert node.mesh.peers == {SECOND}
    assert node.follower.needs_restart
    assert not node.serves_snapshots(), "it is connected until the restart"
    assert node.start_cometbft() == f"{peer(SECOND).node_id}@{SECOND}:7102"
    assert node.serves_snapshots()
    assert not node.follower.needs_restart


def test_a_validator_stops_when_the_others_report_its_removal(node):
    node.mesh.dismissed(SECOND)
    (failure,) = node.failures
    assert isinstance(failure, InputError)
    assert f"{OWN} was removed" in str(failure)


@pytest.mark.parametrize("fields", [{"node_id": ""}, {"host": "a,b"}, {"node_port": 0}])
def test_a_seat_with_a_malformed_node_address_is_not_given_to_cometbft(node, fields):
    before = node.start_cometbft()
    node.admit(replace(seat("coop"), **fields))
    assert node.start_cometbft() == before


def test_a_changed_address_moves_both_ports(tmp_path):
    node = Node(tmp_path, make_bench(), addresses={SECOND: "[2001:db8::2]:8000"})
    assert f"{peer(SECOND).node_id}@[2001:db8::2]:8001," in node.start_cometbft()


def test_a_proposal_after_a_pause_waits_for_a_block_with_the_present_time(node):
    proposal = governance.propose(node.bench, OWN, governance.changes(remove=[THIRD]))
    node.bring(proposal)
    assert node.prepare(proposal[0]) == (proposal[0],)
    freeze_clock(3600.0)
    assert node.prepare(proposal[0]) == ()
