"""Submission of transactions to an engine.

A submitter stores nothing. Nonces and the phase number come from the same state as the decision to
send, so they act as a compare-and-swap: a transaction that was planned on an outdated state, such
as after a crash with transactions in flight, loses its nonce instead of being executed twice.
"""

import asyncio
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from typing import NamedTuple, cast

from gridpact.core.codec import sha256
from gridpact.core.model import Clock, Party, Verdict
from gridpact.ledger.rules.keys import CLOCK, party_key
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.node.engine.port import EnginePort
from gridpact.node.rpc import RemoteEngine
from gridpact.node.transactions.signing import (
    NEVER_S,
    Author,
    Position,
    TransactionRequest,
    number_transactions,
    sign_transaction,
)

__all__ = ["NEVER_S", "Author", "Position", "SubmissionOutcome", "Submitter", "TransactionRequest"]


class SubmissionOutcome(NamedTuple):
    """The result of a submitted transaction."""

    verdict: Verdict
    nonce: int


def _fill_nonce_gaps(
    genesis_hash: bytes,
    numbered: Sequence[tuple[TransactionRequest, int]],
    admissions: Sequence[Verdict],
) -> Iterator[tuple[bytes, bytes]]:
    """Yield a no-op transaction for each nonce that a rejection has left unused.

    Otherwise the sender's later transactions would wait forever behind the nonce gap.
    """
    pairs = list(zip(numbered, admissions, strict=True))
    last = {item.author.party: nonce for (item, nonce), verdict in pairs if not verdict}
    for (item, nonce), verdict in pairs:
        is_unused = verdict not in {Verdict.ACCEPTED, Verdict.NONCE_USED}
        if is_unused and nonce < last.get(item.author.party, 0):
            # No barrier has the number 0, so this one is rejected at execution.
            filler = TransactionRequest(item.author, Kind.BARRIER, Barrier(0), None)
            yield sign_transaction(genesis_hash, filler, nonce)


class Submitter:
    """Signs transactions and submits them to an engine."""

    def __init__(self, engine: EnginePort) -> None:
        self._engine = engine

    async def submit(
        self, written: Sequence[TransactionRequest], position: Position | None = None
    ) -> list[SubmissionOutcome]:
        """Submit transactions in order, and wait until each is durable or rejected.

        A phase or barrier with the number 0 gets the next number. A barrier that loses its number
        to another party is sent again; a phase is not, because the other party may have moved it.

        Args:
            position: of the state on which they were planned; by default it is read now.
        """
        outcomes = await self._submit_once(written, position)
        for index, transaction in enumerate(written):
            is_lost = outcomes[index].verdict == Verdict.PHASE_NUMBER_WRONG
            if transaction.kind == Kind.BARRIER and is_lost:
                [outcome] = await self._submit_once([transaction._replace(body=Barrier(0))])
                # This number was read after the earlier transactions were committed, so any barrier
                # that took it has applied them. Counting that as success keeps a busy operator from
                # starving the caller.
                is_passed = outcome.verdict == Verdict.PHASE_NUMBER_WRONG
                outcomes[index] = (
                    outcome._replace(verdict=Verdict.ACCEPTED) if is_passed else outcome
                )
        return outcomes

    async def read_position(self, parties: Iterable[str]) -> Position:
        """Return the current phase number, and the last nonce of each of these parties."""
        names = sorted(set(parties))
        clock, *values = await self._engine.values([CLOCK, *map(party_key, names)])
        nonces = {
            name: party.nonce
            for name, party in zip(names, values, strict=True)
            if isinstance(party, Party)
        }
        return Position(cast("Clock", clock).phase, nonces)

    async def _submit_once(
        self, written: Sequence[TransactionRequest], position: Position | None = None
    ) -> list[SubmissionOutcome]:
        position = position or await self.read_position(item.author.party for item in written)
        numbered = number_transactions(written, position)
        # Signing is lazy, so the engine verifies earlier signatures while later ones are made.
        chain = self._engine.genesis_hash
        signed = (sign_transaction(chain, *item) for item in numbered)
        verdicts = await self.transmit(signed, partial(_fill_nonce_gaps, chain, numbered))
        return [
            SubmissionOutcome(verdict, item[1])
            for verdict, item in zip(verdicts, numbered, strict=True)
        ]

    async def transmit(
        self,
        signed: Iterable[tuple[bytes, bytes]],
        fill_gaps: Callable[[Sequence[Verdict]], Iterable[tuple[bytes, bytes]]] = lambda _: (),
    ) -> list[Verdict]:
        """Submit envelopes with their sealed payloads, and wait for the result of each.

        Args:
            fill_gaps: given a remote node's admission verdicts, returns more envelopes to submit.
        """
        engine, ids, admissions = self._engine, [], []
        if isinstance(engine, RemoteEngine):  # concurrent calls share one request
            batch = list(signed)
            ids = [sha256(envelope) for envelope, _ in batch]
            admissions = await asyncio.gather(*(engine.submit(*item) for item in batch))
            for envelope, sealed in fill_gaps(admissions):
                if await engine.submit(envelope, sealed) == Verdict.ACCEPTED:
                    await engine.receipts([sha256(envelope)])
        else:
            for envelope, sealed in signed:
                ids.append(sha256(envelope))
                admissions.append(await engine.submit(envelope, sealed))
        verdicts = dict(zip(ids, admissions, strict=True))
        admitted = [key for key, verdict in verdicts.items() if verdict == Verdict.ACCEPTED]
        for key, receipt in zip(admitted, await engine.receipts(admitted), strict=True):
            verdicts[key] = Verdict(receipt.verdict)
        return [verdicts[key] for key in ids]
