"""Real PBFT validators in this process, whose founders are all replaced by newcomers."""

import asyncio
import shutil
from contextlib import closing
from datetime import date
from pathlib import Path

import pytest
from msgspec.structs import replace
from tests.support import governance
from tests.support.ledger_harness import Bench, decided_by, genesis_with
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import call
from tests.unit.node.replica.test_validator import Network, until

from gridpact.community.billing.commit_attachment import prove_commit
from gridpact.community.views.proofs.trust import UnconfirmedError, confirm_block
from gridpact.consensus.pbft.certificates import certifies_keys
from gridpact.consensus.pbft.state_transfer import CATCH_UP
from gridpact.consensus.state_machine import Reconfigure, TimerFired
from gridpact.core.codec import encode
from gridpact.core.model import Role, Verdict
from gridpact.ledger.anchoring.transactions import chain_key
from gridpact.ledger.anchoring.types import SlaveChain
from gridpact.ledger.governance.types import Admission, Changes
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import LedgerStore, SimulatedKeys
from gridpact.node.candidacy import ValidatorKeys
from gridpact.node.membership.layout import GENESIS, LEDGER
from gridpact.node.p2p import Mesh
from gridpact.node.p2p.status import STATUS_CHANNEL
from gridpact.node.replica import retained_blocks, sync, sync_server
from gridpact.node.replica.blocks import BlocksRequest
from gridpact.node.replica.idle_timers import IdleTimers
from gridpact.node.replica.newcomers import write_seated_home
from gridpact.node.replica.thread import NetworkThread
from gridpact.node.runtime.ports import free_ports
from gridpact.node.verification.anchoring import next_anchors
from gridpact.node.verification.audit import audit_ledger
from gridpact.simulation.outsourcing.parent_chain import registration_of

FOUNDERS = ["f1", "f2", "f3", "f4"]
NEWCOMERS = ["n1", "n2", "n3", "n4"]


class Consortium(Network):
    """A network whose genesis has seats, and the candidates that will join it."""

    def __init__(self, folder: Path, engine: str = "pbft", rules: int | None = None) -> None:
        self.engine = engine
        names = FOUNDERS + NEWCOMERS
        self.homes = {name: folder / name for name in names}
        self.running, self.seats, self.proposals = {}, {}, 0
        for name, port in zip(names, free_ports("127.0.0.1", len(names)), strict=True):
            keys = ValidatorKeys.generate(name, engine, "127.0.0.1", port)
            keys.write(self.homes[name])
            self.seats[name] = keys.candidate.to_seat()
        seats = [self.seats[name] for name in FOUNDERS]
        self.bench = Bench(
            replace(decided_by(FOUNDERS, SimulatedKeys(7)), version=5, seats=seats), rules=rules
        )

    async def join(self, *names: str, like: str = "") -> None:
        for name in names:
            home, seat = self.homes[name], self.seats[name]
            write_seated_home(home, self.bench.genesis, self.engine, seat, self.homes.get(like))
        await self.start(*names)

    async def adopt(self, changes: Changes, voters: list[str]) -> None:
        self.proposals += 1
        bench, number, (first, *others) = self.bench, self.proposals, voters
        now_s = self.running[first].engine.read_time_s()
        await self.decide(governance.propose(bench, first, changes, 0, now_s + 3600), at=first)
        await self.decide(*(governance.vote(bench, name, number) for name in others), at=first)
        await self.decide(governance.enact(bench, first, number, changes), at=first)

    async def wait_for_voters(self, voters: list[str]) -> None:
        engines = [self.running[name].engine for name in voters]
        await until(lambda: all(list(dict(e.leadership.seats)) == voters for e in engines))

    async def wait_until_idle(self) -> None:
        ledgers = [validator.ledger for validator in self.running.values()]
        await until(lambda: all(ledger.closing_block(0) is None for ledger in ledgers))

    async def replace_founder(self, founder: str, newcomer: str, voters: list[str]) -> list[str]:
        admission = Admission(self.seats[newcomer], self.bench.keys.pair(newcomer)[0])
        await self.adopt(governance.changes(admit=[admission]), voters)
        await self.wait_until_idle()
        await self.join(newcomer, like=voters[-1])
        await self.decide(governance.take_seat(self.bench, newcomer), at=newcomer)
        await self.wait_for_voters([*voters, newcomer])
        voters = [*voters[1:], newcomer]
        await self.adopt(governance.changes(remove=[founder]), voters)
        await self.wait_for_voters(voters)
        await self.stop(founder)
        return voters


def run(network: Consortium, work) -> None:
    async def guarded() -> None:
        try:
            async with asyncio.timeout(HANG_S):
                await work
        finally:
            await network.stop(*network.running)

    asyncio.run(guarded())


@pytest.fixture(scope="module")
def network(tmp_path_factory) -> Consortium:
    """The folders after each founder was removed as the primary. n3 and n4 got snapshots."""
    network = Consortium(tmp_path_factory.mktemp("net"))

    async def work() -> None:
        await network.join(*FOUNDERS)
        voters = FOUNDERS
        for founder, newcomer in zip(FOUNDERS, NEWCOMERS, strict=True):
            voters = await network.replace_founder(founder, newcomer, voters)
        await network.stop(*NEWCOMERS)
        await network.start(*NEWCOMERS[1:])  # every block now needs the last newcomer's vote
        await network.decide(network.bench.register("ann"), at="n4")
        await network.agreed()
        await network.wait_until_idle()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(retained_blocks, "PART_BLOCKS", 3)
        patch.setattr(sync_server, "GAP_MAX", 16)
        patch.setattr(sync, "ANSWER_WAITS_S", 1.0)
        run(network, work())
    return network


def test_a_validator_that_catches_up_sends_nothing_to_one_that_was_removed(tmp_path, monkeypatch):
    network, recipients, to, send = Consortium(tmp_path), set(), sync.LedgerSync.to, Mesh.send

    def record(mesh, peer, channel, data):
        if mesh._own.name == "f3" and channel != STATUS_CHANNEL:
            recipients.add(peer)
        return send(mesh, peer, channel, data)

    async def work() -> None:
        may_fetch = asyncio.Event()

        async def stall(self, point):
            await may_fetch.wait()
            await to(self, point)

        await network.join("f1", "f2", "f4")
        await network.adopt(governance.changes(remove=["f4"]), FOUNDERS)
        await until(lambda: "f4" not in network.running["f1"].roster.others)
        for name in ("ann", "bob", "cyd"):
            await network.decide(network.bench.register(name), at="f1")
        monkeypatch.setattr(sync.LedgerSync, "to", stall)
        await network.join("f3")
        late = network.running["f3"]
        await until(lambda: late.engine.is_catching_up and not late._network._host.is_voter("f4"))
        assert "f4" in late.roster.others
        monkeypatch.setattr(Mesh, "send", record)
        late.engine.catch_up.on_message("f4", BlocksRequest(1))
        late._network.feed(TimerFired(CATCH_UP))
        await late._network.ask(bool)
        assert recipients == {"f1", "f2"}
        may_fetch.set()
        await until(lambda: late.roster.others == ["f1", "f2"])

    monkeypatch.setattr(retained_blocks, "PART_BLOCKS", 2)
    run(network, work())


def test_a_removal_is_completed_if_all_stop_after_enact_and_the_leader_stays_away(
    tmp_path, monkeypatch
):
    network, feed, remaining = Consortium(tmp_path), NetworkThread.feed, FOUNDERS[1:]

    def drop_changes(thread, event):
        if not isinstance(event, Reconfigure):
            feed(thread, event)

    async def work() -> None:
        with monkeypatch.context() as patch:
            patch.setattr(NetworkThread, "feed", drop_changes)
            await network.join(*FOUNDERS)
            await network.adopt(governance.changes(remove=["f1"]), FOUNDERS)
            await network.stop(*FOUNDERS)
        await network.start(*remaining)
        await network.wait_for_voters(remaining)  # without any client's request
        await network.decide(network.bench.register("ann"), at="f4")

    monkeypatch.setattr(
        "gridpact.node.replica.network.IdleTimers", lambda timers: IdleTimers(timers, 1_000)
    )
    run(network, work())


def open_store(network: Consortium, name: str) -> closing[LedgerStore]:
    return closing(LedgerStore.open(network.homes[name] / LEDGER, writable=False))


@pytest.mark.parametrize(("name", "is_restored"), [("f4", False), ("n2", False), ("n4", True)])
def test_proofs_verify_from_the_genesis_alone(network, tmp_path, name, is_restored):
    ledger, proof = network.homes[name] / LEDGER, tmp_path / "proof"
    genesis = shutil.copy(network.homes["f1"] / GENESIS, tmp_path)
    assert audit_ledger(ledger).violations == []
    with open_store(network, name) as store:
        assert (store.base() is not None) == is_restored
        heights = range(store.base().height if is_restored else 1, store.height())
    assert len(heights) > 3
    assert (
        "later snapshot" in call("ledger", "prove", ledger, "--decision", 1, "-o", proof).err
    ) == is_restored
    for height in heights:
        assert call("ledger", "prove", ledger, "--decision", height, "-o", proof).code == 0
        assert call("verify", proof, "--validators", genesis).code == 0
    assert call("verify", proof, "--validators", network.homes["f1"]).code == 0


def test_a_documents_commit_proof_confirms_only_its_own_block(network):
    ledger, genesis = network.homes["n2"] / LEDGER, network.homes["f1"] / GENESIS
    with open_store(network, "n2") as store:
        first, filled, empty = map(store.record, (1, store.height() - 1, store.height()))
    assert (bool(filled.transactions), empty.transactions) == (True, 0)  # an idle ledger
    for record in (filled, empty):
        commit = prove_commit(ledger, encode(record))
        assert confirm_block(genesis, record, None, date.min, commit).evidence == "commit-proof"
        for forged in (first, replace(record, market_root=first.market_root)):
            with pytest.raises(ProofError):
                confirm_block(genesis, forged, None, date.min, commit)
        with pytest.raises(ProofError):
            confirm_block(genesis, record, None, date.max, commit)
        with pytest.raises(UnconfirmedError):
            confirm_block(genesis, record, None, date.min, b"")
    # A validator that began from a snapshot lacks the first block, and falls back on the proof.
    commit = prove_commit(network.homes["f4"] / LEDGER, encode(first))
    assert prove_commit(network.homes["n4"] / LEDGER, encode(first)) == b""
    restored = confirm_block(network.homes["n4"], first, None, date.min, commit)
    assert restored.evidence == "commit-proof"


@pytest.mark.parametrize("rules", [5, 6])
def test_a_master_chain_accepts_the_newcomers_commits_from_rules_6(network, rules):
    master = Bench(
        genesis_with(SimulatedKeys(7), parties=[("substation", Role.SUBSTATION)]), rules=rules
    )
    registration = registration_of(network.homes["f4"] / LEDGER, 0)
    master.accept(master.write("substation", Kind.REGISTER_CHAIN, registration))
    master.open()
    entry = master.application.state.entries[chain_key(registration.chain)].value
    assert isinstance(entry, SlaveChain)
    with open_store(network, "n2") as store:
        ((body, payload),) = next_anchors(store, entry)
    assert certifies_keys(payload.proof)
    verdicts = master.told(master.write("substation", Kind.ANCHOR, body, payload))
    assert (verdicts == [Verdict.ACCEPTED]) == (rules == 6)
