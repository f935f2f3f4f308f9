"""One delegate of plain DPoS. `PROTOCOL.md` of the folder above has its rules and its gaps.

Source: [WANG24], 3.3.1, and [SUN23], 3.2, which both compare theirs with DPoS. Ours: the rest.
"""

from __future__ import annotations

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
"""So many times all delegates have their turn after a block until it is decided."""
SLOT, CATCH_UP = "slot", "catch-up"
"""Run while a block is missing; always."""
CATCH_UP_PATIENCES = 4

Signed = tuple[Block, bytes]
NOTHING = bytes(32)
"""Named by the first block."""
START: Signed = (Block(-1, 0, NOTHING, b""), b"")
"""In place of the block before the first."""
_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Signed).decode


class PlainReplica:
    """One of the delegates, who propose in turn.

    Args:
        name: of this delegate.
        delegates: all of them, in the order in which they propose.
        records: blocks that are durable, in the order in which they came.
        patience_ms: how long the others wait for a block.
        framing: writes and reads its frames.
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
        """Blocks that follow on one until it is decided."""
        self._patience_ms, self._framing = patience_ms, framing
        self._blocks: dict[bytes, Signed] = {}
        """All that are known, by their hash."""
        self._tip = NOTHING
        """Hash of the last block of the chain that counts."""
        self._slot = 0
        """Of the next block, as far as this delegate knows."""
        self._decided: list[bytes] = []
        """Hashes, by height from 1."""
        self._known: set[bytes] = set()
        """Payloads of decided blocks."""
        self._pool: dict[bytes, None] = {}
        """Payloads that wait to be decided, in order."""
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
        """Of the last block."""
        return self._blocks.get(self._tip, START)[0].height

    def _proposer(self, slot: int) -> str:
        return self.delegates[slot % len(self.delegates)]

    # Events

    def start(self, _now_ms: int) -> list[Effect]:
        """See `Replica.start`."""
        for height, digest in enumerate(self._decided, start=1):
            self._hand_out(height, self._blocks[digest][0].payload)
        self._ask()
        return self._taken()

    def step(self, event: Event, _now_ms: int) -> list[Effect]:
        """See `Replica.step`."""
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
        self._go_on()
        return self._taken()

    def _taken(self) -> list[Effect]:
        effects, self._effects = self._effects, []
        return effects

    def _send_all(self, message: PlainMessage) -> None:
        for peer in self.delegates:
            if peer != self.name:
                self._effects.append(Send(peer, self._framing.seal(message, peer)))

    def _ask(self) -> None:
        """Ask all for missing blocks, and again after a while: others may be silent for long."""
        self._send_all(Question(len(self._decided)))
        self._effects.append(SetTimer(CATCH_UP, CATCH_UP_PATIENCES * self._patience_ms))

    def _receive(self, peer: str, data: bytes) -> None:
        message = self._framing.open(peer, data, self.delegates)
        if isinstance(message, Suspect):
            self._effects.append(message)
        elif isinstance(message, Offer):
            if message.payload not in self._known:
                self._pool[message.payload] = None
        elif isinstance(message, Question):
            found = [self._blocks[digest] for digest in self._after(message.height)]
            if found:
                chain = Chain(found[:BLOCKS_MAX])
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
                # What follows on the decided blocks has another one before it: the peer has decided
                # others, and would say the same again.
                if block.height > len(self._decided) + 1:
                    question = Question(len(self._decided))
                    self._effects.append(Send(peer, self._framing.seal(question, peer)))
                return
            if not self._follows(block):
                self._effects.append(Suspect(peer, Reason.CONTRADICTION, data[:EVIDENCE_MAX]))
                return
            self._persist(signed)
            self._add(signed)

    def _follows(self, block: Block) -> bool:
        """Tell whether a block may follow the one that it names as parent."""
        before = self._blocks.get(block.parent, START)[0]
        is_new = block.payload not in self._known | self._payloads(block.parent)
        return (
            block.height == before.height + 1
            and block.slot > before.slot
            and (is_new or not block.payload)
        )

    def _undecided(self, digest: bytes) -> Iterator[bytes]:
        """Yield the blocks of a chain that are not decided here, from its end."""
        while digest in self._blocks and self._blocks[digest][0].height > len(self._decided):
            yield digest
            digest = self._blocks[digest][0].parent

    def _payloads(self, digest: bytes) -> set[bytes]:
        """Return what waits on a chain to be decided."""
        return {self._blocks[one][0].payload for one in self._undecided(digest)} - {b""}

    def _persist(self, signed: Signed) -> None:
        self._token += 1
        self._effects.append(Persist((_encode(signed),), self._token))

    def _add(self, signed: Signed) -> None:
        """Keep a block, and go over to its chain if that is longer and has what is decided."""
        block, digest = signed[0], digest_of(signed[0])
        self._blocks[digest] = signed
        if block.height <= self.height:
            return
        chain = list(self._undecided(digest))
        last = self._decided[-1] if self._decided else NOTHING
        if self._blocks[chain[-1]][0].parent != last:
            return
        self._tip, self._slot = digest, block.slot + 1
        if self._waits:
            self._waits = False
            self._effects.append(CancelTimer(SLOT))
        for found in reversed(chain[self.depth :]):
            payload = self._blocks[found][0].payload
            self._decided.append(found)
            self._known.add(payload)
            self._pool.pop(payload, None)
            self._hand_out(len(self._decided), payload)

    def _hand_out(self, height: int, payload: bytes) -> None:
        if payload:
            self._effects.append(Decide(height, payload, Finality.PROBABILISTIC))

    def _after(self, height: int) -> list[bytes]:
        """Return this chain's blocks above a height, in order."""
        return [*self._decided[height:], *reversed(list(self._undecided(self._tip)))]

    def _go_on(self) -> None:
        """Propose in the own turn while something waits; give others the time for it in theirs."""
        while True:
            held = self._payloads(self._tip)
            payload = next((one for one in self._pool if one not in held), b"")
            if not payload and not held:
                return
            if self.leader != self.name:
                break
            block = Block(self._slot, self.height + 1, self._tip, payload)
            signed = (block, self._framing.signature(block, self.name))
            self._persist(signed)
            self._add(signed)
            self._send_all(Chain([signed]))
        if not self._waits:
            self._waits = True
            self._effects.append(SetTimer(SLOT, self._patience_ms))
