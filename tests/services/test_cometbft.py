"""A trading day on real CometBFT loses nothing and ends in the embedded engine's state.

`make cometbft` builds the program; without it these tests are skipped, except in CI.
"""

import asyncio
import base64
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Self

import msgspec
import pytest
from tests.support.ledger_harness import LENGTH_S, SLOT, WAY, Bench, Signed, decided_by
from tests.support.waiting import HANG_S
from tests.unit.apps.cli.small_run import SCENARIO, write_scenario

from gridpact.core.codec import decode, sha256
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Phase, Scenario, Verdict
from gridpact.ledger.kernel.blocks import EngineState, Record, validators_id
from gridpact.ledger.rules.genesis import Genesis
from gridpact.node import (
    EmbeddedEngine,
    EnginePort,
    LedgerStore,
    SimulatedKeys,
    Wallet,
    audit_ledger,
)
from gridpact.node.cometbft import CometbftValidator, begin_from_peers, write_homes
from gridpact.node.cometbft.config import Timing, read_founder_keys
from gridpact.node.cometbft.folders import read_settings
from gridpact.node.cometbft.rpc import RpcClient
from gridpact.node.engine.intake import Outcome
from gridpact.simulation.runner.genesis import genesis_of
from gridpact.simulation.runner.trader import DayTrader
from gridpact.simulation.scenario import load_profiles, load_scenario

pytestmark = pytest.mark.usefixtures("cometbft")

TIMING = Timing(commit_ms=100, propose_ms=1000)
SLOT_LENGTH_S = 4 * 3600
"""A day of six slots: each takes half a dozen blocks."""
SILENCE_S = 3.0
"""Time without a commit that counts as a stall; many times the block interval."""


class Recorder:
    """An engine wrapper that records transactions for replay on another engine."""

    def __init__(self, engine: EnginePort) -> None:
        self.engine = engine
        self.genesis_hash = engine.genesis_hash
        self.sent: list[tuple[bytes, bytes]] = []
        self.after: dict[int, Callable[[], None]] = {}
        """Callbacks, keyed by the number of submitted transactions that triggers them."""
        self.values, self.query, self.receipts = engine.values, engine.query, engine.receipts

    async def submit(self, envelope: bytes, payload: bytes) -> Verdict:
        self.sent.append((envelope, payload))
        if len(self.sent) in self.after:
            self.after[len(self.sent)]()
        return await self.engine.submit(envelope, payload)


def small(folder: Path, validators: int) -> tuple[Scenario, Genesis, SimulatedKeys]:
    folder.mkdir()
    text = SCENARIO.replace("+01:00", "+00:00").replace("= 3600", f"= {SLOT_LENGTH_S}")
    scenario = load_scenario(write_scenario(folder, text))
    keys = SimulatedKeys(scenario.seed)
    return scenario, genesis_of(scenario, keys, validators), keys


async def trade(
    engine: EnginePort,
    scenario: Scenario,
    keys: SimulatedKeys,
    after: dict[int, Callable[[], None]] | None = None,
) -> list[tuple[bytes, bytes]]:
    """Trade the day and return the submitted transactions."""
    recorder = Recorder(engine)
    recorder.after |= after or {}
    profiles = load_profiles(scenario)
    trader = DayTrader(recorder, scenario, profiles, Wallet(keys, engine.genesis_hash))
    await trader.trade()
    assert trader.outbox.verdicts["ACCEPTED"] == len(recorder.sent)
    return recorder.sent


async def embedded_root(folder: Path, genesis: Genesis, sent: list[tuple[bytes, bytes]]) -> bytes:
    """The market state root after the same transactions on the embedded engine."""
    engine = await EmbeddedEngine.create(folder, genesis)
    try:
        for envelope, payload in sent:
            assert await engine.submit(envelope, payload) == Verdict.ACCEPTED
            await engine.receipts([sha256(envelope)])
        return engine.application.state_map.root
    finally:
        await engine.close()


class Others:
    """Validator processes, each in its own session so that it can be killed with its children."""

    def __init__(self, homes: list[Path]) -> None:
        self.homes = homes
        self.processes: dict[Path, subprocess.Popen[bytes]] = {}

    def start(self, home: Path) -> None:
        with (home / "validator.log").open("ab") as log:
            self.processes[home] = subprocess.Popen(
                [sys.executable, "-m", "gridpact.node.cometbft", str(home)],
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def kill(self, home: Path) -> None:
        os.killpg(self.processes[home].pid, signal.SIGKILL)
        self.processes.pop(home).wait()

    def stop(self) -> None:
        for process in self.processes.values():
            process.terminate()
        for process in self.processes.values():
            assert process.wait(HANG_S) == 0


async def until_at(store: LedgerStore, home: Path) -> None:
    """Wait until another validator's ledger has reached this store's height."""
    async with asyncio.timeout(HANG_S):
        while height_of(home) < store.height():  # noqa: ASYNC110  (another process's file)
            await asyncio.sleep(0.1)


def height_of(home: Path) -> int:
    """Return the ledger height, or 0 while the ledger is being created or restored."""
    try:
        other = LedgerStore.open(home / "ledger", writable=False)
    except InputError, StoreError:
        return 0
    try:
        return other.height()
    finally:
        other.close()


def records(home: Path) -> list[bytes]:
    store = LedgerStore.open(home / "ledger", writable=False)
    try:
        rows = map(store.record_bytes, range(1, store.height() + 1))
        return [data for data in rows if data is not None]
    finally:
        store.close()


def test_one_validator_has_the_state_of_the_embedded_engine(tmp_path: Path) -> None:
    """The folder's name is too long for a Unix socket; CometBFT is killed once."""
    scenario, genesis, keys = small(tmp_path / "inputs", 1)

    async def run() -> None:
        (home,) = write_homes(tmp_path / ("net" * 30), genesis, timing=TIMING)
        validator = await CometbftValidator.start(home)
        killed = []

        def kill() -> None:
            killed.append(validator.process.pid)
            os.kill(killed[0], signal.SIGKILL)

        try:
            sent = await trade(validator.engine, scenario, keys, {40: kill})
            root = validator.adapter.application.state_map.root
            assert killed != [validator.process.pid]
        finally:
            await validator.close()
        assert root == await embedded_root(tmp_path / "embedded", genesis, sent)

    asyncio.run(run())


@asynccontextmanager
async def run_single_validator(home: Path) -> AsyncIterator[CometbftValidator]:
    validator = await CometbftValidator.start(home)
    try:
        yield validator
    finally:
        await validator.close()


async def submit_tracked(
    validator: CometbftValidator, signed: Signed
) -> asyncio.Task[list[Outcome]]:
    """Submit a transaction and return a task that waits for its receipt."""
    assert await validator.engine.submit(*signed) == Verdict.ACCEPTED
    return asyncio.create_task(validator.engine.receipts([sha256(signed[0])]))


async def await_commit(*pending: asyncio.Task[list[Outcome]]) -> None:
    async with asyncio.timeout(HANG_S):
        for receipts in await asyncio.gather(*pending):
            assert [receipt.verdict for receipt in receipts] == [Verdict.ACCEPTED]


@pytest.fixture
def bench() -> Bench:
    """A chain with one validator."""
    keys = SimulatedKeys(7)
    return Bench(decided_by(["validator-0"], keys), keys)


def test_admitted_transactions_commit_after_cometbft_is_killed(
    tmp_path: Path, bench: Bench
) -> None:
    """CometBFT restarts with an empty mempool; the sender's next transaction commits too."""

    async def run() -> None:
        (home,) = write_homes(tmp_path / "net", bench.genesis, timing=TIMING)
        async with run_single_validator(home) as validator:
            for name in ("bob", "dan", "fay"):
                first = await submit_tracked(validator, bench.register(name))
                while not (validator.adapter._nonces or first.done()):  # noqa: ASYNC110
                    await asyncio.sleep(0)
                assert validator.process.pid is not None
                os.kill(validator.process.pid, signal.SIGKILL)
                await await_commit(
                    first, await submit_tracked(validator, bench.register(f"{name}-2"))
                )

    asyncio.run(run())


def test_a_future_phase_change_stays_out_of_the_mempool(tmp_path: Path, bench: Bench) -> None:
    """With anything in its mempool CometBFT would make a block in each tenth of a second."""

    async def run() -> None:
        (home,) = write_homes(tmp_path / "net", bench.genesis, timing=TIMING)
        settings = read_settings(home)
        rpc = RpcClient(settings.host, settings.rpc_port)
        async with run_single_validator(home) as validator:
            in_an_hour = int(time.time()) + 3600
            early = await submit_tracked(
                validator, bench.phase(Phase.OPEN, not_before_s=in_an_hour)
            )
            await await_commit(await submit_tracked(validator, bench.tariff()))
            async with asyncio.timeout(HANG_S):  # it counts the decided one for a moment
                while (await rpc.call("num_unconfirmed_txs"))["total"] != "0":  # noqa: ASYNC110
                    await asyncio.sleep(0.01)
            assert not early.done()
        with pytest.raises(StoreError, match="stopped"):
            await early

    asyncio.run(run())


def test_cometbft_data_older_than_the_ledger_is_reported(tmp_path: Path, bench: Bench) -> None:
    """Only CometBFT's data folder is restored from a backup."""

    async def run() -> None:
        (home,) = write_homes(tmp_path / "net", bench.genesis, timing=TIMING)
        data, backup = home / "cometbft" / "data", tmp_path / "backup"
        for name in ("ann", "bob"):
            async with run_single_validator(home) as validator:
                assert not validator.health().is_well, "before CometBFT answers"
                await await_commit(await submit_tracked(validator, bench.register(name)))
            if not backup.exists():
                shutil.copytree(data, backup)
        shutil.rmtree(data)
        backup.rename(data)
        async with run_single_validator(home) as validator, asyncio.timeout(HANG_S):
            while "ended" not in validator.health().reason:  # noqa: ASYNC110
                await asyncio.sleep(0.01)
            assert "is higher than core" in validator.health().reason

    asyncio.run(run())


class Network:
    """Four validators: the first in this process, the others in their own."""

    def __init__(self, folder: Path, genesis: Genesis) -> None:
        self.homes = write_homes(folder, genesis, timing=TIMING, snapshots_every=2)
        self.others = Others(self.homes[1:])

    async def __aenter__(self) -> Self:
        for home in self.others.homes:
            self.others.start(home)
        self.first = await CometbftValidator.start(self.homes[0])
        return self

    async def __aexit__(self, *_: object) -> None:
        await self.first.close()
        self.others.stop()

    async def all_there(self) -> None:
        for home in self.others.homes:
            await until_at(self.first.engine.store, home)

    async def trusted(self) -> tuple[int, str]:
        """Return a trusted block height and hash for state sync."""
        settings = read_settings(self.homes[0])
        rpc = RpcClient(settings.host, settings.rpc_port)
        response = await rpc.call("commit", height=str(self.first.adapter.height - 1))
        header = response["signed_header"]
        return int(header["header"]["height"]), header["commit"]["block_id"]["hash"]


def test_four_validators_agree_and_one_that_is_killed_catches_up(tmp_path: Path) -> None:
    """Kill -9 in the middle of the day; then wipe another one, which begins with a snapshot."""
    scenario, genesis, keys = small(tmp_path / "inputs", 4)

    async def run() -> None:
        async with Network(tmp_path / "net", genesis) as network:
            others, homes = network.others, network.homes
            killed, wiped = homes[3], homes[2]
            sent = await trade(
                network.first.engine,
                scenario,
                keys,
                {30: lambda: others.kill(killed), 60: lambda: others.start(killed)},
            )
            assert len(sent) > 90
            root = network.first.adapter.application.state_map.root
            await network.all_there()
            mesh = network.first.link.mesh
            assert not mesh.counts.missing, "also the one that came back is reached"
            assert not mesh.counts.refusals

            others.kill(wiped)
            wipe(wiped)
            height, block = await network.trusted()
            begin_from_peers(wiped, homes[:2], height=height, block=block)
            others.start(wiped)
            await network.all_there()
        assert root == await embedded_root(tmp_path / "embedded", genesis, sent)

        chain = records(homes[0])
        assert len(chain) > 20
        assert records(homes[1]) == records(killed) == chain
        assert 0 < len(records(wiped)) < len(chain), "it has no block before its snapshot"
        for home in homes:
            report = await asyncio.to_thread(audit_ledger, home / "ledger")
            assert report.violations == []
        payloads = held_payloads(killed)
        assert [payloads[envelope] for envelope, _ in sent] == [payload for _, payload in sent]

    asyncio.run(run())


def test_records_name_the_weights_with_which_cometbft_decided_them(tmp_path: Path) -> None:
    keys = SimulatedKeys(7)
    names = [f"validator-{number}" for number in range(4)]
    genesis = msgspec.structs.replace(decided_by(names, keys), voting="turns")
    bench = Bench(genesis, keys)

    async def run() -> None:
        async with Network(tmp_path / "net", genesis) as network:
            engine, settings = network.first.engine, read_settings(network.homes[0])

            async def send(signed: tuple[bytes, bytes]) -> None:
                bench.accept(signed)
                assert await engine.submit(*signed) == Verdict.ACCEPTED
                await engine.receipts([sha256(signed[0])])

            for start_s in (SLOT, SLOT + LENGTH_S):
                await send(bench.tariff(first_s=start_s))
                for phase in (Phase.OPEN, *WAY):
                    await send(bench.phase(phase, first_s=start_s))
            await send(bench.register("ann"))
            rpc = RpcClient(settings.host, settings.rpc_port)
            by_key = {key: name for name, key in read_founder_keys(network.homes[0]).items()}
            counted = []
            for height in map(str, range(1, network.first.adapter.height + 1)):
                if (await rpc.call("block", height=height))["block"]["data"]["txs"]:
                    validators = (await rpc.call("validators", height=height))["validators"]
                    powers = [
                        (by_key[base64.b64decode(v["pub_key"]["value"])], int(v["voting_power"]))
                        for v in validators
                    ]
                    counted.append(validators_id(EngineState("", 0, 0, sorted(powers))))
        stored = [decode(Record, data).validators for data in records(network.homes[0])]
        assert counted == stored
        assert len(set(stored)) == 3

    asyncio.run(run())


def wipe(home: Path) -> None:
    """Delete everything except the keys and the last sign state."""
    data = home / "cometbft" / "data"
    for path in data.iterdir():
        if path.is_dir():
            shutil.rmtree(path)
    for path in (home / "ledger", home / "snapshots"):
        shutil.rmtree(path)
    for path in home.glob("payloads.sqlite*"):
        path.unlink()


def held_payloads(home: Path) -> dict[bytes, bytes]:
    store = LedgerStore.open(home / "ledger", writable=False)
    try:
        return {row.envelope: row.sealed or b"" for row in store.all_transactions()}
    finally:
        store.close()


def test_two_of_four_down_stop_the_chain_without_loss(tmp_path: Path) -> None:
    """With one validator down the chain continues, and with two it stalls until one returns."""
    keys = SimulatedKeys(7)
    genesis = decided_by([f"validator-{number}" for number in range(4)], keys)
    bench = Bench(genesis, keys)

    async def run() -> None:
        async with Network(tmp_path / "net", genesis) as network:
            others = network.others

            async def sent(participant: str) -> asyncio.Task[list[Outcome]]:
                return await submit_tracked(network.first, bench.register(participant))

            await await_commit(await sent("ann"))
            await network.all_there()
            others.kill(network.homes[3])
            await await_commit(await sent("bob"))
            others.kill(network.homes[2])
            waiting = await sent("cyd")
            _, pending = await asyncio.wait([waiting], timeout=SILENCE_S)
            assert pending == {waiting}
            others.start(network.homes[2])
            await await_commit(waiting, await sent("dan"))
            others.start(network.homes[3])
            await network.all_there()
        chain = records(network.homes[0])
        assert [records(home) for home in network.homes] == [chain] * 4

    asyncio.run(run())
