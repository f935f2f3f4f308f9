"""Read a slave chain's ledger for its master: what to anchor, what was rewritten, proofs."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from gridpact.core.codec import decode, encode
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.ledger.anchoring.transactions import anchor_key, chain_key
from gridpact.ledger.anchoring.types import (
    Anchor,
    AnchorBlocks,
    AnchorPayload,
    ForkPayload,
    ReportFork,
    SlaveChain,
)
from gridpact.ledger.app.anchor_proofs import AnchoredFile
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.blocks import read_record, record_hash
from gridpact.ledger.kernel.envelope import Envelope, open_payload
from gridpact.ledger.rules.transactions import Kind
from gridpact.node.verification.commit_proofs import prove_decision
from gridpact.node.verification.prover import prove_state

if TYPE_CHECKING:
    from gridpact.ledger.kernel import Entry
    from gridpact.ledger.kernel.proofs import ProofFile
    from gridpact.node.storage.store import LedgerStore

BLOCKS_MAX = 1_000
"""Of one anchor: their hashes fit the payload that chains take from anybody."""


def anchored_chain(state: Mapping[str, Entry], chain: bytes) -> SlaveChain | None:
    """Return what a master chain knows of a slave chain, given its state."""
    entry = state.get(chain_key(chain))
    return entry.value if entry is not None and isinstance(entry.value, SlaveChain) else None


def next_anchors(slave: LedgerStore, held: SlaveChain) -> list[tuple[AnchorBlocks, AnchorPayload]]:
    """Return anchors for all blocks that the master lacks, as far as they are proved.

    Args:
        slave: the chain's ledger.
        held: what the master knows of it.
    Raises:
        InputError: the ledger is not the one whose blocks are anchored.
    """
    known = _record(slave, held.height)
    if known is None or _record(slave, held.height + 1) is None:
        text = (
            f"began with a snapshot and lacks block {held.height + 1}, the next to be anchored; "
            "anchor from a ledger that has it"
        )
        raise InputError([Problem(str(slave.folder), text)])
    if known != held.record:
        text = (
            f"block {held.height} is not the one that is anchored, so nothing was sent; "
            "`gridpact audit --anchored` says what was rewritten"
        )
        raise InputError([Problem(str(slave.folder), text)])
    chain, last = genesis_hash(slave.genesis), slave.height()
    if held.validators:  # a decision proves the record before it
        last -= 1
    found, after, parent = [], held.height, held.record
    while after < last:
        height = min(last, after + BLOCKS_MAX)
        records = [record_hash(slave.record(place)) for place in range(after + 1, height + 1)]
        header = proof = b""
        if held.validators:
            decision = prove_decision(slave, height)
            header, proof = decision.header, decision.proof
        body = AnchorBlocks(chain, after, parent, height, records[-1])
        found.append((body, AnchorPayload(records, header, proof)))
        after, parent = height, records[-1]
    return found


def compare_anchors(slave: LedgerStore, master: LedgerStore) -> tuple[int, str]:
    """Hold a ledger against the anchors of its blocks on the master chain.

    Returns:
        Height of the last anchored block, and what is wrong: the first block that differs, on
        which all later ones build; empty where none does.

    Raises:
        InputError: the chain is not registered there.
    """
    state, chain = dict(master.entries()), genesis_hash(slave.genesis)
    held = _registered(state, chain, master)
    anchors = [
        height
        for height, anchor in _anchors(state, chain)
        if _record(slave, height) not in (None, anchor.record)
    ]
    if anchors:
        return held.height, _difference(slave, master, chain, anchors[0])
    if held.fork_height:
        return held.height, f"block {held.fork_height}: its validators have decided on another, too"
    return held.height, ""


def fork_shown(
    slave: LedgerStore, state: Mapping[str, Entry]
) -> tuple[int, ReportFork, ForkPayload]:
    """Return the first height at which a ledger shows another decision than the anchored one.

    Args:
        slave: a ledger of the chain.
        state: of its master chain.
    Raises:
        InputError: the ledger agrees with its anchors, or its engine proves nothing.
    """
    chain = genesis_hash(slave.genesis)
    for height, anchor in _anchors(state, chain):
        if _record(slave, height) not in (None, b"", anchor.record):
            shown = prove_decision(slave, height)
            return height, ReportFork(chain, 0), ForkPayload(shown.header, shown.proof)
    text = "has the records that are anchored, so there is no fork to report"
    raise InputError([Problem(str(slave.folder), text)])


def prove_anchored(slave: LedgerStore, master: LedgerStore, claim: ProofFile) -> AnchoredFile:
    """Extend a proof under a record of a slave chain to one under the master's last record.

    Raises:
        InputError: the record's block is not anchored, or was rewritten since.
    """
    state, chain = dict(master.entries()), genesis_hash(slave.genesis)
    held = _registered(state, chain, master)
    place = read_record(claim.record).height
    later = [(height, anchor) for height, anchor in _anchors(state, chain) if height >= place]
    if not later:
        text = (
            f"block {place} is not anchored yet, only those up to {held.height}; "
            "run `gridpact anchor` first"
        )
        raise InputError([Problem("--anchored", text)])
    height, anchor = later[0]
    if _record(slave, height) != anchor.record:
        raise InputError([Problem("--anchored", _difference(slave, master, chain, height))])
    records = [encode(slave.record(one)) for one in range(place + 1, height + 1)]
    proof = prove_state(master, anchor_key(chain, height))
    return AnchoredFile("gridpact-anchored", 1, claim, records, proof)


def _registered(state: Mapping[str, Entry], chain: bytes, master: LedgerStore) -> SlaveChain:
    held = anchored_chain(state, chain)
    if held is None:
        text = f"knows no chain {chain.hex()}; `gridpact anchor` registers it"
        raise InputError([Problem(str(master.folder), text)])
    return held


def _anchors(state: Mapping[str, Entry], chain: bytes) -> list[tuple[int, Anchor]]:
    """Return the anchors of a chain by height."""
    found = [
        (int(key.split("/")[2]), entry.value)
        for key, entry in state.items()
        if key.startswith(f"anchor/{chain.hex()}/") and isinstance(entry.value, Anchor)
    ]
    return sorted(found, key=lambda one: one[0])


def _difference(slave: LedgerStore, master: LedgerStore, chain: bytes, height: int) -> str:
    """Name the first block that differs among those that the anchor of a height stands for."""
    if height > slave.height():
        return f"block {slave.height() + 1} is missing: {height} is anchored"
    for row in master.all_transactions():
        envelope = decode(Envelope, row.envelope)
        if envelope.kind != Kind.ANCHOR or row.verdict != Verdict.ACCEPTED:
            continue
        body = decode(AnchorBlocks, envelope.public)
        if (body.chain, body.height) != (chain, height) or row.sealed is None:
            continue
        records = open_payload(AnchorPayload, row.sealed).records
        for place, record in enumerate(records, body.after + 1):
            own = _record(slave, place)
            if own is not None and own != record:
                return (
                    f"block {place} was rewritten: its record is {own.hex()}, "
                    f"anchored is {record.hex()}"
                )
    return f"block {height}, or one before it, was rewritten: another record is anchored"


def _record(store: LedgerStore, height: int) -> bytes | None:
    """Return the hash of a record; the genesis hash at height 0, empty beyond the last.

    None where the ledger began with a later block, from a snapshot.
    """
    if height == 0:
        return genesis_hash(store.genesis)
    if height > store.height():
        return b""
    return None if store.record_bytes(height) is None else record_hash(store.record(height))
