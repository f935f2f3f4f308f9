"""The CometBFT engine port, with the tests standing in for CometBFT's RPC and blocks."""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

import pytest
from tests.support.ledger_harness import MARKET, OPERATOR, PRICES, SLOT, Bench, Signed
from tests.support.waiting import HANG_S, run_on_idle_clock
from tests.unit.node.cometbft.dialogue import Dialogue

from gridpact.core.codec import sha256
from gridpact.core.errors import InputError, StoreError
from gridpact.core.model import Clock, Phase, Verdict
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.ledger.rules.keys import CLOCK
from gridpact.ledger.rules.transactions import Kind, MovePhase
from gridpact.node.cometbft import engine as engine_module
from gridpact.node.cometbft import messages as abci
from gridpact.node.cometbft.engine import CometbftEngine
from gridpact.node.cometbft.rpc import RpcError
from gridpact.node.cometbft.snapshots import PROOF_BLOCKS, make_tick
from gridpact.node.engine.port import Refusal


class Node:
    """A scripted mempool, block producer and payload connection of one validator."""

    def __init__(self, dialogue: Dialogue) -> None:
        self.adapter = dialogue.adapter
        self.dialogue = dialogue
        self.pool: list[bytes] = []
        self.pushed: list[tuple[bytes, bytes]] = []
        self.failures = 0
        """Number of upcoming broadcasts that fail."""
        self.closed_for = 0
        """Number of upcoming transactions that are rejected, because CometBFT is catching up."""
        self.offered = asyncio.Event()
        self.time_s = 0

    def now(self) -> int:
        return self.time_s

    def push(self, items: Sequence[tuple[bytes, bytes]]) -> None:
        self.pushed += items

    def close(self) -> None:
        pass

    async def broadcast(self, envelopes: Sequence[bytes]) -> list[str]:
        if self.failures:
            self.failures -= 1
            raise RpcError("refused")
        told = []
        for envelope in envelopes:
            if self.closed_for:
                self.closed_for -= 1
                told.append("x: endpoint is closed while node is catching up")
                continue
            told.append("x: tx already exists in cache" if envelope in self.pool else "")
            if envelope not in self.pool:
                answer = await self.adapter.answer(abci.CHECK_TX, abci.RequestCheckTx(envelope))
                assert isinstance(answer, abci.ResponseCheckTx)
                self.pool += [] if answer.code else [envelope]
        self.offered.set()
        return told

    async def block(self) -> None:
        """Commit the mempool's contents as a block."""
        request = self.dialogue.request(*self.pool)
        self.pool.clear()
        for number, asked in (
            (abci.PROCESS_PROPOSAL, request),
            (abci.FINALIZE_BLOCK, request),
            (abci.COMMIT, abci.Empty()),
        ):
            await self.adapter.answer(number, asked)


async def submit(engine: CometbftEngine, *transactions: Signed) -> None:
    """Submit transactions that must all be admitted."""
    for signed in transactions:
        assert await engine.submit(*signed) == Verdict.ACCEPTED


@pytest.fixture
def run(tmp_path: Path) -> Callable[[Callable[[CometbftEngine, Node], Awaitable[None]]], None]:
    """Run a test on an engine with a scripted node."""

    def run_test(work: Callable[[CometbftEngine, Node], Awaitable[None]]) -> None:
        async def whole() -> None:
            dialogue = Dialogue(tmp_path, Bench())
            node = Node(dialogue)
            engine = CometbftEngine(node.adapter, node, node, node.now)  # type: ignore[arg-type]
            try:
                async with asyncio.timeout(HANG_S):
                    await work(engine, node)
            finally:
                await engine.close()
                node.adapter.close()

        run_on_idle_clock(whole())

    return run_test


Run = Callable[[Callable[[CometbftEngine, Node], Awaitable[None]]], None]


def test_a_receipt_comes_with_the_block(run: Run) -> None:
    async def work(engine: CometbftEngine, node: Node) -> None:
        ann, bob = (node.dialogue.bench.register(name) for name in ("ann", "bob"))
        await submit(engine, ann, bob)
        assert await engine.submit(*ann) == Verdict.NONCE_USED
        await node.offered.wait()
        assert node.pushed == [ann, bob], "payloads go before the envelope"
        waiting = asyncio.create_task(engine.receipts([sha256(ann[0]), sha256(bob[0])]))
        await node.block()
        told = await waiting
        assert [receipt.verdict for receipt in told] == [Verdict.ACCEPTED] * 2
        assert all(isinstance(receipt, Receipt) for receipt in told)
        assert isinstance((await engine.values([CLOCK, "party/nobody"]))[0], Clock)
        assert (await engine.query(CLOCK)).record.height == 1
        assert await engine.submit(*ann) == Verdict.NONCE_USED

    run(work)


def test_a_local_read_waits_until_an_executed_block_is_committed(run: Run) -> None:
    async def work(engine: CometbftEngine, node: Node) -> None:
        await submit(engine, node.dialogue.bench.tariff())
        await node.offered.wait()
        await node.adapter.answer(abci.FINALIZE_BLOCK, node.dialogue.request(*node.pool))
        reading = asyncio.create_task(engine.read_local_values(["party/prices"]))
        await asyncio.sleep(0)
        assert not reading.done()
        await node.adapter.answer(abci.COMMIT, abci.Empty())
        assert (await reading)[0].nonce == 1

    run(work)


def test_mempool_rejection_is_returned_as_a_refusal(run: Run) -> None:
    async def work(engine: CometbftEngine, node: Node) -> None:
        bench = node.dialogue.bench
        bench.register("never-sent")
        ahead = bench.register("bob")
        await submit(engine, ahead)
        (told,) = await engine.receipts([sha256(ahead[0])])
        assert told == Refusal(sha256(ahead[0]), Verdict.NONCE_AHEAD)
        assert node.pool == []

    run(work)


def test_failed_broadcast_is_repeated(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(engine_module, "RETRY_S", 0.01)
    monkeypatch.setattr(engine_module, "QUIET_S", 0.05)

    async def work(engine: CometbftEngine, node: Node) -> None:
        node.failures = 2
        ann = node.dialogue.bench.register("ann")
        await engine.submit(*ann)
        await node.offered.wait()
        node.pool.clear()  # CometBFT lost its mempool
        engine.begin_mempool()
        node.offered.clear()
        await node.offered.wait()
        assert node.pool == [ann[0]]
        await node.block()
        (told,) = await engine.receipts([sha256(ann[0])])
        assert told.verdict == Verdict.ACCEPTED
        assert node.pushed == [ann]

    run(work)


@pytest.mark.parametrize("is_restarted", [False, True])
def test_no_nonce_is_skipped_when_the_mempool_opens(
    run: Run, monkeypatch: pytest.MonkeyPatch, is_restarted: bool
) -> None:
    monkeypatch.setattr(engine_module, "RETRY_S", 0.01)

    async def work(engine: CometbftEngine, node: Node) -> None:
        if is_restarted:
            await submit(engine, node.dialogue.bench.register("early"))
            await node.offered.wait()
            await node.block()
            engine.begin_mempool()
        node.closed_for = 2
        sent = [node.dialogue.bench.register(name) for name in ("ann", "bob", "cy")]
        await submit(engine, *sent)
        while not node.pool:
            node.offered.clear()
            await node.offered.wait()
        assert node.pool == [envelope for envelope, _ in sent]

    run(work)


def test_peers_are_woken_for_a_transaction_that_they_dropped(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(engine_module, "QUIET_S", 0.01)

    async def work(engine: CometbftEngine, node: Node) -> None:
        ann = node.dialogue.bench.register("ann")
        await submit(engine, ann)
        await node.offered.wait()
        assert node.pool == [ann[0]]
        node.offered.clear()
        await node.offered.wait()
        assert node.pool == [ann[0], make_tick(PROOF_BLOCKS)]

    run(work)


def test_a_phase_waits_outside_of_the_mempool_until_its_time(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """CometBFT produces empty blocks for as long as its mempool is not empty."""
    monkeypatch.setattr(engine_module, "EARLY_S", 0.01)

    async def work(engine: CometbftEngine, node: Node) -> None:
        bench = node.dialogue.bench
        tariff, early = bench.tariff(), bench.phase(Phase.OPEN, not_before_s=100)
        ann = bench.register("ann")
        await submit(engine, early, ann, tariff)
        await node.offered.wait()
        assert node.pool == [tariff[0]], "what its sender sends later waits with it"
        await node.block()
        node.offered.clear()
        node.time_s = 100
        await node.offered.wait()
        assert node.pool == [early[0], ann[0]]

    run(work)


def test_a_phase_whose_nonce_is_used_waits_no_longer(
    run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Its sender has sent another transaction to another validator."""
    monkeypatch.setattr(engine_module, "EARLY_S", 0.01)

    async def work(engine: CometbftEngine, node: Node) -> None:
        bench = node.dialogue.bench
        early, ann = bench.phase(Phase.OPEN, not_before_s=100), bench.register("ann")
        await submit(engine, early, ann)
        body = MovePhase(MARKET, 1, Phase.OPEN, SLOT, 1, not_before_s=0)
        node.pool = [bench.sign(OPERATOR, Kind.PHASE, body, nonce=1)[0]]
        await node.block()
        (told,) = await engine.receipts([sha256(early[0])])
        assert told == Refusal(sha256(early[0]), Verdict.NONCE_USED)
        await node.offered.wait()
        assert node.pool == [ann[0]]

    run(work)


def test_forged_phase_blocks_no_sender(run: Run) -> None:
    async def work(engine: CometbftEngine, node: Node) -> None:
        bench = node.dialogue.bench
        ann = bench.register("ann")
        body = MovePhase(MARKET, 1, Phase.OPEN, SLOT, 1, not_before_s=100)
        forged = bench.sign(OPERATOR, Kind.PHASE, body, nonce=1, key_of=PRICES)
        await submit(engine, forged, ann)
        await node.offered.wait()
        assert node.pool == [ann[0]]
        (told,) = await engine.receipts([sha256(forged[0])])
        assert told == Refusal(sha256(forged[0]), Verdict.BAD_SIGNATURE)

    run(work)


def test_invalid_transaction_is_rejected_at_once(run: Run) -> None:
    async def work(engine: CometbftEngine, node: Node) -> None:
        bench = node.dialogue.bench
        envelope, payload = bench.register("ann")
        assert await engine.submit(envelope[:-1], payload) == Verdict.MALFORMED_ENVELOPE
        assert await engine.submit(envelope, payload + b"x") == Verdict.PAYLOAD_MISMATCH
        stranger = bench.bid("ann", 200_000, 10)
        assert await engine.submit(*stranger) == Verdict.UNKNOWN_SENDER
        with pytest.raises(InputError, match="no such transaction"):
            await engine.receipts([b"x" * 32])
        with pytest.raises(InputError, match="before the first block"):
            await engine.query(CLOCK)

    run(work)


def test_pending_requests_fail_when_the_validator_stops(run: Run) -> None:
    async def work(engine: CometbftEngine, node: Node) -> None:
        ann = node.dialogue.bench.register("ann")
        await engine.submit(*ann)
        waiting = asyncio.create_task(engine.receipts([sha256(ann[0])]))
        await node.offered.wait()
        engine.fail(StoreError("the disk is full"))
        with pytest.raises(StoreError, match="full"):
            await waiting
        for again in (engine.submit(*ann), engine.values([CLOCK]), engine.query(CLOCK)):
            with pytest.raises(StoreError, match="full"):
                await again

    run(work)
