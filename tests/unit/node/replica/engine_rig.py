"""An engine whose replica, peer connections and block sync are scripted by the test."""

import asyncio
from collections.abc import Awaitable, Callable

from tests.support.ledger_harness import Bench, Signed

from gridpact.consensus.protocol import Leadership
from gridpact.consensus.state_machine import (
    Decide,
    Event,
    Finality,
    Propose,
)
from gridpact.core.codec import Wire, decode, encode, sha256
from gridpact.core.model import Verdict
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node.engine.port import Refusal
from gridpact.node.replica.blocks import (
    Block,
    ForwardedTransactions,
    Point,
    decode_message,
    encode_message,
)
from gridpact.node.replica.engine import ReplicaEngine
from gridpact.node.replica.proposals import Weights
from gridpact.node.replica.reads import APPLICATION_CHANNEL
from gridpact.node.replica.replicated_ledger import ReplicatedLedger

ME, OTHER, THIRD = "val-1", "val-2", "val-3"


class Rig:
    """An engine with recorded replica events and peer messages, and a scripted catch-up."""

    def __init__(self, ledger: ReplicatedLedger, bench: Bench) -> None:
        self.ledger, self.bench = ledger, bench
        self.fed: list[Event] = []
        self.sent: list[tuple[str, Wire]] = []
        self.wakes = 0
        self.failures: list[Exception] = []
        self.words: list[tuple[str, Wire]] = []
        """Received block sync messages."""
        self.wanted: list[Point] = []
        """Targets of the requested catch-ups."""
        self.caught_up = asyncio.Event()
        self.there: Exception | None = None
        """Controls the result of the catch-up."""
        self._noted = asyncio.Event()
        self._index = 0
        self.weights: dict[int, Weights] = {}
        """Voting weights by height; empty unless a test sets them."""
        self.engine = ReplicaEngine(
            ME,
            ledger,
            self,
            lambda: self.weights.get(ledger.application.height, ()),
            [OTHER, THIRD],
        )
        self.engine.failed = self.failures.append
        self.engine.catch_up = self

    # The network and catch-up interfaces that the engine uses

    def feed(self, event: Event) -> None:
        self.fed.append(event)
        self._noted.set()

    def wake(self) -> None:
        self.wakes += 1

    def send(self, peer: str, channel: int, data: bytes) -> None:
        assert channel == APPLICATION_CHANNEL
        self.sent.append((peer, decode_message(data)))
        self._noted.set()

    async def to(self, point: Point) -> None:
        self.wanted.append(point)
        await self.caught_up.wait()
        if self.there is not None:
            raise self.there

    def observe(self, output: object) -> None: ...

    def on_message(self, peer: str, message: Wire) -> None:
        self.words.append((peer, message))

    # Test actions

    def lead(self, term: int = 1, *, ready: bool = True) -> None:
        self.engine.on_output(Leadership(term, ME, ready))

    def distrust(self) -> None:
        """Act as a protocol that replaces censoring leaders."""
        self.engine._proposals.is_bft = True
        self.weights = dict.fromkeys(range(10), ((ME, 1), (OTHER, 1), (THIRD, 1)))

    def follow(self, leader: str = OTHER, term: int = 1) -> None:
        self.engine.on_output(Leadership(term, leader, ready=False))

    def decide(self, block: Block, proof: bytes = b"") -> None:
        self._index += 1
        self.engine.on_output(Decide(self._index, encode(block), Finality.CRASH, proof))

    def say(self, peer: str, message: Wire) -> None:
        self.engine.on_message(peer, encode_message(message))

    def proposals(self) -> list[tuple[int, Block]]:
        return [
            (event.token, decode(Block, event.payload))
            for event in self.fed
            if isinstance(event, Propose)
        ]

    def proposed(self) -> list[list[Signed]]:
        return [block.items for _, block in self.proposals()]

    def offers(self) -> list[tuple[str, list[Signed]]]:
        return [
            (peer, said.items)
            for peer, said in self.sent
            if isinstance(said, ForwardedTransactions)
        ]

    async def submit(self, *transactions: Signed) -> None:
        """Submit transactions that must be admitted, and run the resulting callbacks."""
        for signed in transactions:
            assert await self.engine.submit(*signed) == Verdict.ACCEPTED
        await turn()

    def waits(self, *transactions: Signed) -> list[asyncio.Task[Receipt | Refusal]]:
        async def one(signed: Signed) -> Receipt | Refusal:
            return (await self.engine.receipts([sha256(signed[0])]))[0]

        return [asyncio.create_task(one(signed)) for signed in transactions]

    async def until(self, condition: Callable[[], bool]) -> None:
        while not condition():
            self._noted.clear()
            await self._noted.wait()


async def turn() -> None:
    """Run all callbacks that are already scheduled."""
    for _ in range(3):
        await asyncio.sleep(0)


Run = Callable[[Callable[[Rig], Awaitable[None]]], None]
