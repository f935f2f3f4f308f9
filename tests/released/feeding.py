"""The expectations stored with a released ledger, and its continuation through an engine."""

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
    """Values that every later version must read from a ledger: `stays.json`."""

    record: str
    """Hash of the last block's record."""
    market_root: str
    transactions: int
    verdicts: dict[str, int]
    """How many transactions had each verdict, by its number."""
    annual_totals: dict[str, dict[str, dict[str, int]]]
    """All that is left of the bills of members who have left, by member, year and kind of line."""


class Next(msgspec.Struct, frozen=True):
    """Transactions that continue a ledger, and their expected results: `next.json`."""

    steps: list[list[Told]]
    """Each waits for the receipts of the one before it."""
    postings: str
    """sha256 over the postings hashes of all receipts: which money moved, in which order."""
    market_root: str
    turned_away: list[Told]
    """Handed in afterwards, each alone; none gets into a block."""


def go_on(folder: Path, wanted: Next) -> Next:
    """Submit all transactions of `wanted` to a ledger, and return the actual results."""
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
    """Return each transaction's verdict, from admission or receipt, and the postings hashes."""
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
