"""What is recorded beside a released ledger, and how a ledger is fed through the engine port."""

from __future__ import annotations

import asyncio
from pathlib import Path

import msgspec

from gridpact.core.codec import sha256
from gridpact.core.model import Verdict
from gridpact.ledger.kernel.blocks import Receipt
from gridpact.node import EmbeddedEngine, LedgerStore

Told = tuple[str, str, int]
"""(envelope, sealed payload, verdict), bytes in hexadecimal."""


class Stays(msgspec.Struct, frozen=True):
    """What every later version must find in a ledger: `stays.json`."""

    record: str
    """Hash of the last block's record."""
    market_root: str
    transactions: int
    verdicts: dict[str, int]
    """How many transactions had each verdict, by its number."""
    annual_totals: dict[str, dict[str, dict[str, int]]]
    """All that is left of the bills of members who have left, by member, year and kind of line."""


class Next(msgspec.Struct, frozen=True):
    """What a ledger is continued with and what comes of it: `next.json`."""

    steps: list[list[Told]]
    """Each waits for the receipts of the one before it."""
    postings: str
    """sha256 over the postings hashes of all receipts: which money moved, in which order."""
    market_root: str
    turned_away: list[Told]
    """Handed in afterwards, each alone; none gets into a block."""


def go_on(folder: Path, wanted: Next) -> Next:
    """Feed a ledger all transactions of `wanted`; returns what it says of them."""
    return asyncio.run(_fed(folder, wanted))


async def _fed(folder: Path, wanted: Next) -> Next:
    engine = await EmbeddedEngine.start(LedgerStore.open(folder))
    try:
        postings, steps = b"", []
        for step in wanted.steps:
            told, moved = await _hand_in(engine, step)
            steps.append(told)
            postings += moved
        root = engine.application.state_map.root
        away = [told for each in wanted.turned_away for told in (await _hand_in(engine, [each]))[0]]
        assert engine.application.state_map.root == root, "what was turned away changed the state"
        return Next(steps, sha256(postings).hex(), root.hex(), away)
    finally:
        await engine.close()


async def _hand_in(engine: EmbeddedEngine, step: list[Told]) -> tuple[list[Told], bytes]:
    """What each transaction is told, at once or by its receipt, and their postings hashes."""
    taken = [
        await engine.submit(bytes.fromhex(envelope), bytes.fromhex(payload))
        for envelope, payload, _ in step
    ]
    told, postings = [], b""
    for verdict, (envelope, payload, _) in zip(taken, step, strict=True):
        if verdict == Verdict.ACCEPTED:
            (outcome,) = await engine.receipts([sha256(bytes.fromhex(envelope))])
            verdict = outcome.verdict  # noqa: PLW2901
            postings += outcome.postings_hash if isinstance(outcome, Receipt) else b""
        told.append((envelope, payload, int(verdict)))
    return told, postings
