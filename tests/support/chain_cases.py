"""Verdict table rows for child chains and their anchors."""

from collections.abc import Callable
from typing import Any

import msgspec
from tests.support.chain_harness import (
    ANCHORER,
    CHAIN_BODIES,
    PLAIN,
    PROVED,
    VALIDATORS,
    ChainBench,
    anchor,
    decision,
    fork,
    record,
    registration,
)
from tests.support.ledger_harness import AUDITOR, PRICES, SLOT, Signed

from gridpact.core.codec import Wire
from gridpact.core.model import Phase, Role
from gridpact.ledger.anchoring.instructions import NotePackage, NoteShare
from gridpact.ledger.anchoring.types import ForkPayload, ReportFork, ReturnDeposit
from gridpact.ledger.rules.transactions import Kind

NOWHERE, FORKED = b"\x09" * 32, b"\x0a" * 32
HASH = b"\x0b" * 32
WAITING, SENT = 7, 8
"""Nonces of the instructions."""
Make = Callable[..., Any]


def world() -> ChainBench:
    """Build the fixture: three child chains with two anchored blocks each, one of them forked.

    Of two instructions, one awaits its parts and the other its share.
    """
    bench = ChainBench()
    bench.accept(registration(bench, FORKED, deposit_nano=0))
    bench.accept(bench.register("north"), bench.grant("north", Role.SUBSTATION))
    bench.barrier()
    bench.accept(*(anchor(bench, chain, 0, 2) for chain in (PLAIN, PROVED, FORKED)))
    other, _ = anchor(bench, FORKED, 0, 2, branch="x")
    bench.wallet.resume(ANCHORER, bench.party(ANCHORER).nonce)
    bench.accept(fork(bench, FORKED, other))
    bench.accept(*map(bench.register, ("ann", "bob", "eve")))
    bench.barrier()
    instruction = CHAIN_BODIES[Kind.INSTRUCTION][0]
    bench.accept(*(bench.write(ANCHORER, Kind.INSTRUCTION, instruction) for _ in range(2)))
    for kind, senders in ((Kind.NODE_PART, ("ann", "bob")), (Kind.CHAIN_PACKAGE, ("eve",))):
        bench.barrier()
        bench.accept(
            *(bench.write(sender, kind, NotePackage(ANCHORER, SENT, HASH)) for sender in senders)
        )
    bench.barrier()
    bench.move(Phase.CLOSED)
    return bench


def registrations(make: Make, odd: Wire) -> list[Any]:
    """Rows of chain registrations; `make` builds a row and `odd` is an invalid payload."""
    body = CHAIN_BODIES[Kind.REGISTER_CHAIN][0]
    change = msgspec.structs.replace
    dear = change(body, deposit_nano=10**9, validators=VALIDATORS[::-1])
    del odd
    return [
        make("expired, no role, no money", AUDITOR, dear, None, 0),
        make("no role, no money", AUDITOR, dear),
        make("no money, known, validators not by name", ANCHORER, dear),
        make("known, validators not by name", ANCHORER, change(dear, deposit_nano=0)),
        make("validators not by name", ANCHORER, change(dear, deposit_nano=0, chain=NOWHERE)),
        make("", ANCHORER, change(body, chain=NOWHERE)),
    ]


def anchors(make: Make, odd: Wire) -> list[Any]:
    """Rows of anchors."""
    body, payload = CHAIN_BODIES[Kind.ANCHOR]
    nowhere, forked = (msgspec.structs.replace(body, chain=name) for name in (NOWHERE, FORKED))

    def row(faults: str, *place: Any, **more: Any) -> Any:
        return faults, ANCHORER, lambda bench: anchor(bench, *place, **more)

    bare = {"records": [], "proof": (b"", b"")}
    return [
        make("expired, odd payload, no role, no chain", AUDITOR, nowhere, odd, 0),
        make("odd payload, no role, no chain", AUDITOR, nowhere, odd),
        make("no role, no chain", AUDITOR, nowhere, payload),
        make("no chain", ANCHORER, nowhere, payload),
        make("another's, forked, no records", "north", forked, payload),
        row("forked, anchored, no records", FORKED, 0, 1, **bare),
        row("anchored, out of order, no records", PROVED, 0, 1, **bare),
        row("another record, out of order, no records", PROVED, 1, 2, branch="x", **bare),
        row("out of order, no records", PROVED, 3, 4, **bare),
        row("no records, no proof", PROVED, 2, 4, **bare),
        row("no proof", PROVED, 2, 4, proof=(b"", b"")),
        row("", PROVED, 2, 4),
    ]


def forks(make: Make, odd: Wire) -> list[Any]:
    """Rows of fork reports."""
    none = ForkPayload(b"", b"")
    same, other = (
        ForkPayload(*decision(PROVED, 2, record(PROVED, 2, branch))) for branch in ("", "x")
    )
    return [
        make("expired, odd payload, no role, no chain", PRICES, ReportFork(NOWHERE, 0), odd, 0),
        make("odd payload, no role, no chain", PRICES, ReportFork(NOWHERE, 0), odd),
        make("no role, no chain", PRICES, ReportFork(NOWHERE, 0), none),
        make("no chain", AUDITOR, ReportFork(NOWHERE, 0), none),
        make("forked, nothing shown", AUDITOR, ReportFork(FORKED, 0), none),
        make("nothing shown", AUDITOR, ReportFork(PROVED, 0), none),
        make("the anchored record", AUDITOR, ReportFork(PROVED, 0), same),
        make("", AUDITOR, ReportFork(PROVED, 0), other),
    ]


def instructions(make: Make, odd: Wire) -> list[Any]:
    """Rows of instructions."""
    del odd
    body = CHAIN_BODIES[Kind.INSTRUCTION][0]
    twice = msgspec.structs.replace(body, nodes=["ann", "ann"])
    nobody = msgspec.structs.replace(twice, security="nobody")
    return [
        make("expired, no role, a node unknown", AUDITOR, nobody, None, 0),
        make("no role, a node unknown", AUDITOR, nobody),
        make("a node unknown, another twice", ANCHORER, nobody),
        make("a node twice", ANCHORER, twice),
        make("", ANCHORER, body),
    ]


def parts(make: Make, odd: Wire) -> list[Any]:
    """Rows of the parts that functional nodes package."""
    del odd
    return [
        make("expired, no role, no instruction", AUDITOR, NotePackage("x", 1, HASH), None, 0),
        make("no role, no instruction", AUDITOR, NotePackage("x", 1, HASH)),
        make("no instruction", "eve", NotePackage(ANCHORER, 1, HASH)),
        make("not asked", "eve", NotePackage(ANCHORER, WAITING, HASH)),
        make("sent before", "bob", NotePackage(ANCHORER, SENT, HASH)),
        make("", "bob", NotePackage(ANCHORER, WAITING, HASH)),
    ]


def packages(make: Make, odd: Wire) -> list[Any]:
    """Rows of the packages that leave a chain."""
    del odd

    def ready(bench: ChainBench) -> Signed:
        for name in ("ann", "bob"):
            bench.accept(bench.write(name, Kind.NODE_PART, NotePackage(ANCHORER, WAITING, HASH)))
        bench.open(first_s=SLOT + 900_000)
        return bench.write("eve", Kind.CHAIN_PACKAGE, NotePackage(ANCHORER, WAITING, HASH))

    return [
        make("expired, no role, no instruction", AUDITOR, NotePackage("x", 1, HASH), None, 0),
        make("no role, no instruction", AUDITOR, NotePackage("x", 1, HASH)),
        make("no instruction", "ann", NotePackage(ANCHORER, 1, HASH)),
        make("parts missing, not the security node", "ann", NotePackage(ANCHORER, WAITING, HASH)),
        make("not the security node, sent before", "ann", NotePackage(ANCHORER, SENT, HASH)),
        make("sent before", "eve", NotePackage(ANCHORER, SENT, HASH)),
        ("", "eve", ready),
    ]


def shares(make: Make, odd: Wire) -> list[Any]:
    """Rows of result shares."""
    del odd

    def again(bench: ChainBench) -> Signed:
        bench.accept(bench.write(ANCHORER, Kind.CHAIN_SHARE, NoteShare(SENT, HASH)))
        return bench.write(ANCHORER, Kind.CHAIN_SHARE, NoteShare(SENT, HASH))

    return [
        make("expired, no role, no instruction", AUDITOR, NoteShare(1, HASH), None, 0),
        make("no role, no instruction", AUDITOR, NoteShare(1, HASH)),
        make("no instruction", ANCHORER, NoteShare(1, HASH)),
        make("nothing has left the chain", ANCHORER, NoteShare(WAITING, HASH)),
        ("noted before", ANCHORER, again),
        make("", ANCHORER, NoteShare(SENT, HASH)),
    ]


def deposits(make: Make, odd: Wire) -> list[Any]:
    """Rows of deposit refunds."""
    del odd
    return [
        make("expired, no role, no chain", AUDITOR, ReturnDeposit(NOWHERE), None, 0),
        make("no role, no chain", AUDITOR, ReturnDeposit(NOWHERE)),
        make("no chain", ANCHORER, ReturnDeposit(NOWHERE)),
        make("another's, no deposit", "north", ReturnDeposit(FORKED)),
        make("no deposit", ANCHORER, ReturnDeposit(FORKED)),
        make("", ANCHORER, ReturnDeposit(PLAIN)),
    ]


ROWS: dict[Kind, Callable[[Make, Wire], list[Any]]] = {
    Kind.REGISTER_CHAIN: registrations,
    Kind.ANCHOR: anchors,
    Kind.CHAIN_FORK: forks,
    Kind.INSTRUCTION: instructions,
    Kind.NODE_PART: parts,
    Kind.CHAIN_PACKAGE: packages,
    Kind.CHAIN_SHARE: shares,
    Kind.CHAIN_DEPOSIT: deposits,
}
