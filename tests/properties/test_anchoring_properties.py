"""Anchors and packages within a phase give the same state in any order of arrival."""

from random import Random

import pytest
from tests.support.chain_harness import (
    ANCHORER,
    CHAIN_BODIES,
    PLAIN,
    PROVED,
    ChainBench,
    anchor,
    decision,
    fork,
    record,
    registration,
)
from tests.support.ledger_harness import Signed

from gridpact.core.model import Role
from gridpact.ledger.anchoring import instructions
from gridpact.ledger.anchoring.instructions import Instruction, NotePackage, instruction_key
from gridpact.ledger.anchoring.types import AnchorBlocks, AnchorPayload
from gridpact.ledger.rules.transactions import Kind

NORTH = "north"
SLAVES = [bytes([number]) * 32 for number in range(20, 26)]
"""Genesis hashes of the second substation's six child chains."""
ASKED = 3
"""Nonce of the instruction."""


def first_five(chain: bytes) -> tuple[AnchorBlocks, AnchorPayload]:
    """An anchor of a chain's first blocks."""
    records = [record(chain, height) for height in range(1, 6)]
    return AnchorBlocks(chain, 0, chain, 5, records[-1]), AnchorPayload(records, b"", b"")


def phase() -> tuple[ChainBench, dict[str, list[Signed]]]:
    """Return a bench with two substations and eight chains, and one phase's transactions."""
    bench = ChainBench()
    bench.accept(bench.register(NORTH), bench.grant(NORTH, Role.SUBSTATION))
    bench.accept(*map(bench.register, ("ann", "bob", "eve")))
    bench.barrier()
    bench.accept(*(registration(bench, chain, sender=NORTH, deposit_nano=0) for chain in SLAVES))
    bench.accept(bench.write(ANCHORER, Kind.INSTRUCTION, CHAIN_BODIES[Kind.INSTRUCTION][0]))
    bench.barrier()
    bench.accept(anchor(bench, PROVED, 0, 2))
    shown = decision(PROVED, 2, record(PROVED, 2, "x"))
    part = NotePackage(ANCHORER, ASKED, b"\x08" * 32)
    sent = {
        ANCHORER: [anchor(bench, PLAIN, 0, 3), anchor(bench, PROVED, 2, 4)],
        NORTH: [bench.write(NORTH, Kind.ANCHOR, *first_five(chain)) for chain in SLAVES],
        "ann": [bench.write("ann", Kind.NODE_PART, part)],
        "bob": [bench.write("bob", Kind.NODE_PART, part)],
        "eve": [bench.write("eve", Kind.CHAIN_PACKAGE, part), fork(bench, PROVED, *shown, "eve")],
        "auditor": [fork(bench, PROVED, *shown)],
    }
    return bench, sent


def roots_of(orders: int) -> set[tuple[bytes, bytes]]:
    """Return the market roots before and after the barrier, for `orders` arrival orders."""
    roots = set()
    for seed in range(orders):
        bench, pending = phase()
        random = Random(seed)
        while pending:
            sender = random.choice(sorted(pending))
            bench.block(pending[sender].pop(0))
            if not pending[sender]:
                del pending[sender]
        before = bench.market_root
        bench.barrier()
        roots.add((before, bench.market_root))
        assert bench.chain(PROVED).fork_height == 2
        assert all(bench.chain(chain).height == 5 for chain in SLAVES)
        held = bench.value(instruction_key(ANCHORER, ASKED), Instruction)
        assert all(part.data for part in held.parts)
    return roots


def test_transactions_of_different_senders_commute_inside_a_phase() -> None:
    assert len(roots_of(12)) == 1


def test_a_mutant_that_counts_parts_immediately_is_caught(monkeypatch: pytest.MonkeyPatch) -> None:
    """The mutant accepts the package after the parts and rejects it before them."""
    monkeypatch.setattr(instructions, "_is_visible", lambda _, noted: bool(noted.data))
    assert len(roots_of(12)) > 1
