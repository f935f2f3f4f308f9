"""Three validators in this process, with real signers, logs, connections, ledgers and RPC."""

import asyncio
import shutil
import socket
from collections.abc import Awaitable, Callable
from pathlib import Path

import pytest
from tests.support.ledger_harness import VALIDATORS, Bench, Signed, genesis_with
from tests.support.waiting import HANG_S
from tests.unit.node.cometbft.dialogue import blocks_of_a_slot

from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Verdict
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import CLOCK
from gridpact.node import SimulatedKeys
from gridpact.node.membership.layout import LEDGER, SIGNER
from gridpact.node.replica import write_homes
from gridpact.node.replica.blocks import Point
from gridpact.node.replica.validator import ReplicaValidator
from gridpact.node.rpc import RemoteEngine, rpc_socket_path
from gridpact.node.runtime.ports import AddressError
from gridpact.node.signer import SignerRefusedError, allow, show
from gridpact.node.verification.audit import audit_ledger


class Network:
    """The running validators, by name."""

    def __init__(
        self, folder: Path, genesis: Genesis | None = None, engine: str = "weighted-raft"
    ) -> None:
        self.bench = Bench(genesis or genesis_with(SimulatedKeys(7)))
        homes = write_homes(folder / "net", self.bench.genesis, engine=engine)
        self.homes = {home.name: home for home in homes}
        self.running: dict[str, ReplicaValidator] = {}

    async def start(self, *names: str) -> None:
        started = await asyncio.gather(
            *(ReplicaValidator.start(self.homes[name]) for name in names)
        )
        self.running.update(zip(names, started, strict=True))

    async def stop(self, *names: str) -> None:
        await asyncio.gather(*(self.running.pop(name).close() for name in names))

    async def decide(self, *transactions: Signed, at: str) -> None:
        """Submit transactions to one validator and wait for its receipts."""
        engine = self.running[at].engine
        # it validates against its own ledger, so let it catch up first
        await engine.values([CLOCK])
        for signed in transactions:
            assert await engine.submit(*signed) == Verdict.ACCEPTED
        outcomes = await engine.receipts([sha256(raw) for raw, _ in transactions])
        assert [receipt.verdict for receipt in outcomes] == [Verdict.ACCEPTED] * len(outcomes)
        assert all(isinstance(receipt, Receipt) for receipt in outcomes)

    async def agreed(self) -> Point:
        """Return the common ledger point, once all running validators have caught up."""
        for validator in self.running.values():
            await validator.engine.values([CLOCK])
        points = {validator.ledger.point for validator in self.running.values()}
        assert len(points) == 1, points
        return points.pop()


async def until(happened: Callable[[], bool]) -> None:
    """Poll for a condition that the validator does not signal."""
    while not happened():  # noqa: ASYNC110
        await asyncio.sleep(0.01)


Run = Callable[[Callable[[Network], Awaitable[None]]], None]


@pytest.fixture
def run(tmp_path: Path) -> Run:
    def run_test(work: Callable[[Network], Awaitable[None]]) -> None:
        async def whole() -> None:
            network = Network(tmp_path)
            try:
                async with asyncio.timeout(HANG_S):
                    await work(network)
            finally:
                await network.stop(*network.running)

        asyncio.run(whole())

    return run_test


def test_three_validators_agree_and_tolerate_one_failure(run: Run) -> None:
    async def work(network: Network) -> None:
        blocks = blocks_of_a_slot(Bench(genesis_with(SimulatedKeys(7))))
        await network.start(*VALIDATORS)
        for number, transactions in enumerate(blocks[:3]):
            await network.decide(*transactions, at=VALIDATORS[number])
        before = await network.agreed()
        assert before.height >= 3
        await network.stop("val-2")
        await network.decide(*blocks[3], at="val-1")
        await network.decide(*blocks[4], at="val-3")
        await network.start("val-2")
        await network.decide(*blocks[5], at="val-2")
        after = await network.agreed()
        assert after.height > before.height
        await network.stop(*VALIDATORS)
        for home in network.homes.values():
            audit = await asyncio.to_thread(audit_ledger, home / LEDGER)
            assert audit.violations == []

    run(work)


def test_programs_use_a_validator_over_rpc(run: Run) -> None:
    async def work(network: Network) -> None:
        await network.start(*VALIDATORS)
        sockets = [rpc_socket_path(network.homes[name]) for name in VALIDATORS]
        remote = await RemoteEngine.connect(sockets)
        ann = network.bench.register("ann")
        assert await remote.submit(*ann) == Verdict.ACCEPTED
        assert isinstance((await remote.receipts([sha256(ann[0])]))[0], Receipt)
        status = await remote.status()
        assert (status.name, status.engine, status.height) == ("val-1", "weighted-raft", 1)
        assert status.leader in VALIDATORS
        await network.stop("val-1")
        bob = network.bench.register("bob")
        assert await remote.submit(*bob) == Verdict.ACCEPTED
        assert isinstance((await remote.receipts([sha256(bob[0])]))[0], Receipt)
        assert (await remote.status()).name != "val-1"
        await remote.close()

    run(work)


def test_lost_ledger_is_recovered_and_a_stale_log_needs_the_operator(
    run: Run, tmp_path: Path
) -> None:
    async def work(network: Network) -> None:
        home = network.homes["val-3"]
        await network.start(*VALIDATORS)
        await network.decide(network.bench.register("ann"), at="val-1")
        await network.agreed()
        await network.stop("val-3")
        shutil.copy(home / "raft.wal", tmp_path / "copy")
        shutil.rmtree(home / LEDGER)  # the log holds every block
        await network.start("val-3")
        await network.decide(network.bench.register("bob"), at="val-3")
        await network.agreed()
        await network.stop("val-3")
        shutil.copy(tmp_path / "copy", home / "raft.wal")
        with pytest.raises(SignerRefusedError, match="restored from an older copy"):
            await network.start("val-3")
        assert (home / "raft.wal").read_bytes() == (tmp_path / "copy").read_bytes()
        allow(home / SIGNER)
        await network.start("val-3")
        await network.decide(network.bench.register("cyd"), at="val-3")
        await network.agreed()

    run(work)


def health_of(validator: ReplicaValidator) -> tuple[bool, str]:
    health = validator.health()
    return health.is_well, health.reason


def test_isolated_validator_reports_its_unreachable_peers(run: Run) -> None:
    async def work(network: Network) -> None:
        await network.start("val-1")
        validator = network.running["val-1"]
        await until(lambda: validator.health().reason.count("Connection refused") == 2)
        others = {peer.name: f"{peer.host}:{peer.port}" for peer in validator.settings.others}
        missing = "; ".join(
            f"{name} at {where}: Connection refused" for name, where in others.items()
        )
        silence = validator.report_signing().silence
        assert "val-2, val-3" in silence
        assert health_of(validator) == (False, f"{silence}; {missing}")
        await network.start("val-2")
        await until(lambda: validator.health().is_well)
        third = f"val-3 at {others['val-3']}: Connection refused"
        assert health_of(validator) == (True, third), "it could serve, and says who is away"
        await network.start("val-3")
        await until(lambda: health_of(validator) == (True, ""))
        assert validator.health().voters == ["val-1", "val-2", "val-3"]

    run(work)


def test_validator_recovers_after_its_corrupt_log_is_moved_away(run: Run) -> None:
    async def work(network: Network) -> None:
        home = network.homes["val-3"]
        log = home / "raft.wal"
        await network.start(*VALIDATORS)
        for name in ("ann", "bob"):
            await network.decide(network.bench.register(name), at="val-1")
        await network.agreed()
        written = log.stat().st_size
        # An intact append must follow the damage, or it would look like a torn tail.
        await network.decide(network.bench.register("cyd"), at="val-1")
        before = await network.agreed()
        await network.stop("val-3")
        data = bytearray(log.read_bytes())
        data[written // 2] ^= 1
        log.write_bytes(data)
        with pytest.raises(StoreError, match=f"move {log} away, and nothing else") as refused:
            await network.start("val-3")
        assert f"gridpact validator signer allow {home}" in str(refused.value)
        log.rename(home / "raft.wal.damaged")
        with pytest.raises(SignerRefusedError, match=f"gridpact validator signer allow {home}"):
            await network.start("val-3")
        allow(home / SIGNER)
        await network.start("val-3")
        assert network.running["val-3"].ledger.point == before
        await until(lambda: show(home / SIGNER).allowed is None)
        await network.stop("val-2")  # from now on the vote of val-3 is needed
        await network.decide(network.bench.register("dan"), at="val-3")
        await network.agreed()

    run(work)


def test_failed_start_releases_all_resources(run: Run) -> None:
    async def work(network: Network) -> None:
        home = network.homes["val-1"]
        (home / "raft.wal").write_bytes(b"no log")
        with pytest.raises(StoreError, match="another replica or chain"):
            await network.start("val-1")
        (home / "raft.wal").unlink()
        own = ReplicaValidator(home)
        port = own.settings.own.port
        with pytest.raises(StoreError, match="another process writes this ledger"):
            await network.start("val-1")
        await own.close()
        taken = socket.create_server(("127.0.0.1", port))
        with taken, pytest.raises(AddressError, match="in use"):
            await network.start("val-1")
        await network.start("val-1")
        with pytest.raises(InputError, match="not a valid settings file"):
            await ReplicaValidator.start(home / "nothing")

    run(work)


def test_fatal_error_reaches_all_waiters(run: Run) -> None:
    async def work(network: Network) -> None:
        await network.start("val-1")
        validator = network.running["val-1"]
        ann = network.bench.register("ann")
        assert await validator.engine.submit(*ann) == Verdict.ACCEPTED
        waiting = asyncio.create_task(validator.engine.receipts([sha256(ann[0])]))
        ending = asyncio.create_task(validator.until_over())
        await asyncio.sleep(0)
        network_thread = validator._network
        network_thread._call_thread(network_thread.report_failure, StoreError("the disk is full"))
        for asked in (waiting, ending):
            with pytest.raises(StoreError, match="full"):
                await asked

    run(work)
