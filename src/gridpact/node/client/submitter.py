"""The one place that signs transactions, counts nonces and numbers barriers.

A submitter stores nothing. Nonces and the phase number come from the same state as the decision to
send, so they act as a compare-and-swap: a transaction that was planned on an outdated state, such
as after a crash with transactions in flight, loses its nonce instead of being executed twice.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass
from typing import NamedTuple, cast

from msgspec.structs import replace
from nacl.utils import random

from gridpact.core.codec import Wire, sha256
from gridpact.core.model import Clock, Party, Verdict
from gridpact.ledger.kernel.envelope import SALT_BYTES, envelope_signed_by, sealed_payload
from gridpact.ledger.rules.keys import CLOCK, party_key
from gridpact.ledger.rules.transactions import Barrier, Kind, MovePhase
from gridpact.node.engine.port import EnginePort
from gridpact.node.rpc import RemoteEngine

NEVER_S = 2**40
"""Default expiry time of a transaction, which is effectively never."""
BARRIER_ATTEMPTS = 20
"""How often a barrier is sent while other operators take its phase number."""


def _random_salt(_nonce: int) -> bytes:
    return random(SALT_BYTES)


@dataclass(frozen=True, slots=True)
class Author:
    """A party and its signing function."""

    party: str
    sign: Callable[[bytes], bytes]
    salt: Callable[[int], bytes] = _random_salt
    """Returns the payload salt for a nonce; simulations derive it from their seed."""


class Written(NamedTuple):
    """An unsigned transaction and its author."""

    author: Author
    kind: Kind
    body: Wire
    payload: Wire | None
    expiry_s: int = NEVER_S


class Position(NamedTuple):
    """The counters of the state on which transactions were planned."""

    phase: int
    nonces: dict[str, int]
    """Last used nonce by party; a missing party has used none."""


class Outcome(NamedTuple):
    """The result of a submitted transaction."""

    verdict: Verdict
    nonce: int


class Submitter:
    """Signs transactions and submits them to an engine."""

    def __init__(self, engine: EnginePort) -> None:
        self._engine = engine

    async def submit(
        self, written: Sequence[Written], position: Position | None = None
    ) -> list[Outcome]:
        """Submit transactions in order, and wait until each is durable or rejected.

        A phase or barrier with the number 0 gets the next number. A barrier that loses its number
        to another party is sent again; a phase is not, because the other party may have moved it.

        Args:
            position: of the state on which they were planned; by default it is read now.
        """
        outcomes = await self._submit_once(written, position)
        for index, transaction in enumerate(written):
            if transaction.kind != Kind.BARRIER:
                continue
            for _ in range(BARRIER_ATTEMPTS):
                if outcomes[index].verdict != Verdict.PHASE_NUMBER_WRONG:
                    break
                [outcomes[index]] = await self._submit_once([transaction._replace(body=Barrier(0))])
        return outcomes

    async def _read_position(self, written: Sequence[Written]) -> Position:
        names = sorted({transaction.author.party for transaction in written})
        clock, *parties = await self._engine.values([CLOCK, *map(party_key, names)])
        nonces = {
            name: party.nonce
            for name, party in zip(names, parties, strict=True)
            if isinstance(party, Party)
        }
        return Position(cast("Clock", clock).phase, nonces)

    async def _submit_once(
        self, written: Sequence[Written], position: Position | None = None
    ) -> list[Outcome]:
        phase, last_nonces = position or await self._read_position(written)
        last_nonces = dict(last_nonces)
        bodies, nonces = [], []
        for author, _, given_body, _, _ in written:
            body = given_body
            if isinstance(body, MovePhase | Barrier):
                phase = body.number or phase + 1
                body = replace(body, number=phase)
            bodies.append(body)
            last_nonces[author.party] = last_nonces.get(author.party, 0) + 1
            nonces.append(last_nonces[author.party])
        # `map` is lazy, so the engine verifies earlier signatures while later ones are made.
        verdicts = await self.transmit(map(self._sign, written, bodies, nonces))
        return list(map(Outcome, verdicts, nonces))

    def _sign(self, transaction: Written, body: Wire, nonce: int) -> tuple[bytes, bytes]:
        author, kind, _, payload, expiry_s = transaction
        sealed = b"" if payload is None else sealed_payload(author.salt(nonce), payload)
        envelope = envelope_signed_by(
            author.sign,
            genesis_hash=self._engine.genesis_hash,
            sender=author.party,
            nonce=nonce,
            kind=int(kind),
            expiry_s=expiry_s,
            body=body,
            sealed=sealed,
        )
        return envelope, sealed

    async def transmit(self, signed: Iterable[tuple[bytes, bytes]]) -> list[Verdict]:
        """Submit envelopes with their sealed payloads, and wait for the result of each."""
        engine, ids, admissions = self._engine, [], []
        if isinstance(engine, RemoteEngine):  # concurrent calls share one request
            batch = list(signed)
            ids = [sha256(envelope) for envelope, _ in batch]
            admissions = await asyncio.gather(*(engine.submit(*item) for item in batch))
        else:
            for envelope, sealed in signed:
                ids.append(sha256(envelope))
                admissions.append(await engine.submit(envelope, sealed))
        verdicts = dict(zip(ids, admissions, strict=True))
        admitted = [key for key, verdict in verdicts.items() if verdict == Verdict.ACCEPTED]
        for key, receipt in zip(admitted, await engine.receipts(admitted), strict=True):
            verdicts[key] = Verdict(receipt.verdict)
        return [verdicts[key] for key in ids]
