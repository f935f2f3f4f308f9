"""A delegate of classic DPoS. `PROTOCOL.md` in the parent folder has its rules and known gaps.

Source: [WANG24], 4.2, and [SUN23], 3.2, which both use DPoS as a baseline. The details are ours.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

import msgspec

from gridpact.consensus.dpos.plain.messages import (
    BLOCKS_MAX,
    Block,
    Chain,
    Offer,
    PlainMessage,
    Question,
    digest_of,
)
from gridpact.consensus.frames import EVIDENCE_MAX, PAYLOAD_MAX, Framing
from gridpact.consensus.state_machine import (
    CancelTimer,
    Decide,
    Effect,
    Event,
    Finality,
    Overdue,
    Persist,
    Propose,
    ReadRequest,
    Reason,
    Received,
    Reconfigure,
    Refused,
    Send,
    SetTimer,
    Suspect,
    TimerFired,
)

ROUNDS = 2
"""Number of full proposer rounds that must follow a block before it is committed."""
SLOT, CATCH_UP = "slot", "catch-up"
"""Timers. `SLOT` runs while a block is awaited, and `CATCH_UP` always runs."""
CATCH_UP_PATIENCES = 4

Signed = tuple[Block, bytes]
NOTHING = bytes(32)
"""The parent digest of the first block."""
START: Signed = (Block(-1, 0, NOTHING, b""), b"")
"""Placeholder for the parent of the first block."""
_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Signed).decode


class PlainReplica:
    """A delegate that proposes in round-robin order and follows the longest chain.

    Args:
        name: Name of this delegate.
        delegates: All delegates, in proposer order.
        records: Durable blocks, in order of arrival.
        patience_ms: Time to wait for a block before skipping its slot.
        framing: Encodes and decodes its frames.
    """

    def __init__(
        self,
        name: str,
        delegates: Sequence[str],
        records: Iterable[bytes],
        patience_ms: int,
        framing: Framing[Any],
    ) -> None:
        self.name, self.delegates = name, tuple(delegates)
        self.depth = ROUNDS * len(self.delegates)
        """Confirmation depth: the number of descendants that commit a block."""
        self._patience_ms, self._framing = patience_ms, framing
        self._blocks: dict[bytes, Signed] = {}
        """All known blocks by digest."""
        self._tip = NOTHING
        """Digest of the tip of the best chain."""
        self._uncommitted: list[bytes] = []
        """Digests of the best chain's uncommitted blocks, from its tip."""
        self._in_flight: set[bytes] = set()
        """Payloads of these blocks."""
        self._slot = 0
        """The slot in which this delegate expects the next block."""
        self._decided: list[bytes] = []
        """Digests of the committed blocks, from height 1."""
        self._committed_payloads: set[bytes] = set()
        """Payloads of the committed blocks."""
        self._pool: dict[bytes, None] = {}
        """Pending payloads in order of arrival."""
        self._waits = False
        self._token = 0
        self._effects: list[Effect] = []
        for record in records:
            self._add(_decode(record))
        self._effects.clear()

    @property
    def leader(self) -> str:
        """The proposer of the next block."""
        return self._proposer(self._slot)

    @property
    def term(self) -> int:
        """The slot of the next block."""
        return self._slot

    @property
    def height(self) -> int:
        """Height of the best chain's tip."""
        return self._blocks.get(self._tip, START)[0].height

    def _proposer(self, slot: int) -> str:
        return self.delegates[slot % len(self.delegates)]

    # Events

    def start(self, _now_ms: int) -> list[Effect]:
        """Replay the committed blocks to the host, and request missing ones."""
        for height, digest in enumerate(self._decided, start=1):
            self._deliver(height, self._blocks[digest][0].payload)
        self._ask()
        return self._drain_effects()

    def step(self, event: Event, _now_ms: int) -> list[Effect]:
        """Process one event and return its effects."""
        match event:
            case Received(peer, data):
                self._receive(peer, data)
            case Propose(_, payload) if 0 < len(payload) <= PAYLOAD_MAX:
                self._pool[payload] = None
                self._send_all(Offer(payload))
            case Propose(token) | ReadRequest(token) | Reconfigure(token):
                self._effects.append(Refused(token, ""))
            case TimerFired(timer) if timer == SLOT:
                self._waits = False
                self._slot += 1
            case TimerFired():
                self._ask()
            case Overdue():
                pass
        self._propose_or_wait()
        return self._drain_effects()

    def _drain_effects(self) -> list[Effect]:
        effects, self._effects = self._effects, []
        return effects

    def _send_all(self, message: PlainMessage) -> None:
        for peer in self.delegates:
            if peer != self.name:
                self._effects.append(Send(peer, self._framing.seal(message, peer)))

    def _ask(self) -> None:
        """Request missing blocks from all peers, and repeat, since an idle network is silent."""
        self._send_all(Question(len(self._decided)))
        self._effects.append(SetTimer(CATCH_UP, CATCH_UP_PATIENCES * self._patience_ms))

    def _receive(self, peer: str, data: bytes) -> None:
        message = self._framing.open(peer, data, self.delegates)
        if isinstance(message, Suspect):
            self._effects.append(message)
        elif isinstance(message, Offer):
            if message.payload not in self._committed_payloads:
                self._pool[message.payload] = None
        elif isinstance(message, Question):
            blocks = [self._blocks[digest] for digest in self._chain_above(message.height)]
            if blocks:
                chain = Chain(blocks[:BLOCKS_MAX])
                self._effects.append(Send(peer, self._framing.seal(chain, peer)))
        else:
            self._on_chain(peer, message, data)

    # Blocks

    def _on_chain(self, peer: str, message: Chain, data: bytes) -> None:
        for signed in message.blocks:
            block, signature = signed
            if digest_of(block) in self._blocks:
                continue
            proposer = self._proposer(block.slot)
            if not self._framing.vouches(proposer, proposer, block, signature):
                self._effects.append(Suspect(peer, Reason.FORGED, data[:EVIDENCE_MAX]))
                return
            if block.parent != NOTHING and block.parent not in self._blocks:
                # If even the block after the committed prefix has an unknown parent, the peer has
                # committed a fork and asking again would return the same blocks.
                if block.height > len(self._decided) + 1:
                    question = Question(len(self._decided))
                    self._effects.append(Send(peer, self._framing.seal(question, peer)))
                return
            if not self._extends_parent(block):
                self._effects.append(Suspect(peer, Reason.CONTRADICTION, data[:EVIDENCE_MAX]))
                return
            self._persist(signed)
            self._add(signed)

    def _extends_parent(self, block: Block) -> bool:
        """Return whether a block validly extends its parent."""
        parent = self._blocks.get(block.parent, START)[0]
        is_repeated = bool(block.payload) and (
            block.payload in self._committed_payloads
            or block.payload in self._payloads(self._walk_uncommitted(block.parent))
        )
        return block.height == parent.height + 1 and block.slot > parent.slot and not is_repeated

    def _walk_uncommitted(self, digest: bytes) -> Iterator[bytes]:
        """Yield the digests of a chain's uncommitted blocks, starting from its tip."""
        while digest in self._blocks and self._blocks[digest][0].height > len(self._decided):
            yield digest
            digest = self._blocks[digest][0].parent

    def _payloads(self, digests: Iterable[bytes]) -> set[bytes]:
        """Return the payloads of some blocks."""
        return {self._blocks[digest][0].payload for digest in digests} - {b""}

    def _persist(self, signed: Signed) -> None:
        self._token += 1
        self._effects.append(Persist((_encode(signed),), self._token))

    def _add(self, signed: Signed) -> None:
        """Store a block, and switch to its chain if it is longer and extends the committed one."""
        block, digest = signed[0], digest_of(signed[0])
        self._blocks[digest] = signed
        if block.height <= self.height:
            return
        is_next = block.parent == self._tip
        chain = [digest, *self._uncommitted] if is_next else list(self._walk_uncommitted(digest))
        last = self._decided[-1] if self._decided else NOTHING
        # A committed block is never reverted, however long the competing chain is.
        if self._blocks[chain[-1]][0].parent != last:
            return
        self._tip, self._slot = digest, block.slot + 1
        if self._waits:
            self._waits = False
            self._effects.append(CancelTimer(SLOT))
        self._uncommitted = chain[: self.depth]
        self._in_flight = self._payloads(self._uncommitted)
        # `chain` starts at the tip, so these are the blocks with at least `depth` successors.
        for confirmed in reversed(chain[self.depth :]):
            payload = self._blocks[confirmed][0].payload
            self._decided.append(confirmed)
            self._committed_payloads.add(payload)
            self._pool.pop(payload, None)
            self._deliver(len(self._decided), payload)

    def _deliver(self, height: int, payload: bytes) -> None:
        if payload:
            self._effects.append(Decide(height, payload, Finality.PROBABILISTIC))

    def _chain_above(self, height: int) -> list[bytes]:
        """Return the digests of the best chain's blocks above a height, in order."""
        return [*self._decided[height:], *reversed(self._uncommitted)]

    def _propose_or_wait(self) -> None:
        """While payloads are uncommitted, propose in this delegate's slot or wait on a timer."""
        while True:
            in_flight = self._in_flight
            payload = next((pending for pending in self._pool if pending not in in_flight), b"")
            if not payload and not in_flight:
                return
            if self.leader != self.name:
                break
            block = Block(self._slot, self.height + 1, self._tip, payload)
            signed = (block, self._framing.signature(block, self.name))
            # Durable before it is sent, so that a restart cannot lose a block that peers hold.
            self._persist(signed)
            self._add(signed)
            self._send_all(Chain([signed]))
        if not self._waits:
            self._waits = True
            self._effects.append(SetTimer(SLOT, self._patience_ms))
