"""Anchoring a child chain in its parent chain: new anchors, rewrite detection and proofs."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from gridpact.core.codec import decode, encode
from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Verdict
from gridpact.ledger.anchoring.communities import block_anchor_key, is_parent_chain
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
from gridpact.node.verification.anchor_history import find_divergence, find_history
from gridpact.node.verification.commit_proofs import prove_decision
from gridpact.node.verification.prover import prove_state

if TYPE_CHECKING:
    from gridpact.ledger.kernel import Entry
    from gridpact.ledger.kernel.proofs import ProofFile
    from gridpact.node.storage.store import LedgerStore

BLOCKS_MAX = 1_000
"""Maximum blocks per anchor, so that their hashes fit the general payload size limit."""


def anchored_chain(state: Mapping[str, Entry], chain: bytes) -> SlaveChain | None:
    """Return a child chain's entry in the parent chain's state, or None."""
    entry = state.get(chain_key(chain))
    return entry.value if entry is not None and isinstance(entry.value, SlaveChain) else None


def next_anchors(
    child: LedgerStore, anchored: SlaveChain
) -> list[tuple[AnchorBlocks, AnchorPayload]]:
    """Return anchors for all provable blocks that the parent chain lacks.

    Args:
        child: the child chain's ledger.
        anchored: its entry in the parent chain's state.

    Raises:
        InputError: the ledger lacks the next block or differs from the anchored blocks.
    """
    known = _read_block_hash(child, anchored.height)
    if known is None or _read_block_hash(child, anchored.height + 1) is None:
        text = (
            f"began with a snapshot and lacks block {anchored.height + 1}, the next to be "
            "anchored; anchor from a ledger that has it"
        )
        raise InputError([Problem(str(child.folder), text)])
    if known != anchored.record:
        text = (
            f"block {anchored.height} differs from the anchored block, so nothing was sent; "
            "`gridpact ledger audit --anchored` shows which block was rewritten"
        )
        raise InputError([Problem(str(child.folder), text)])
    chain, last = genesis_hash(child.genesis), child.height()
    if anchored.validators:  # a commit proves only the previous block's hash
        last -= 1
    anchors, after, parent = [], anchored.height, anchored.record
    while after < last:
        height = min(last, after + BLOCKS_MAX)
        hashes = [record_hash(child.record(number)) for number in range(after + 1, height + 1)]
        header = proof = b""
        if anchored.validators:
            decision = prove_decision(child, height)
            header, proof = decision.header, decision.proof
        body = AnchorBlocks(chain, after, parent, height, hashes[-1])
        anchors.append((body, AnchorPayload(hashes, header, proof)))
        after, parent = height, hashes[-1]
    return anchors


def compare_anchors(child: LedgerStore, master: LedgerStore) -> tuple[int, str]:
    """Compare a child chain's ledger with its anchors on the parent chain.

    Returns:
        The height of the last anchored block, and a description of the first block that differs;
        the description is empty if none does.

    Raises:
        InputError: the chain is not registered on the parent chain.
    """
    state, chain = dict(master.entries()), genesis_hash(child.genesis)
    anchored = _require_chain(state, chain, master)
    anchors = [
        height
        for height, anchor in _anchors(state, chain)
        if _read_block_hash(child, height) not in (None, anchor.record)
    ]
    if anchors:
        return anchored.height, _difference(child, master, chain, anchors[0])
    if anchored.fork_height:
        return (
            anchored.height,
            f"block {anchored.fork_height}: its validators have also committed a different block",
        )
    return anchored.height, ""


def fork_shown(
    child: LedgerStore, state: Mapping[str, Entry]
) -> tuple[int, ReportFork, ForkPayload]:
    """Return the height and evidence of the first commit that conflicts with an anchor.

    Args:
        child: a ledger of the child chain.
        state: the parent chain's state.

    Raises:
        InputError: the ledger agrees with its anchors, or its engine has no commit proofs.
    """
    chain = genesis_hash(child.genesis)
    for height, anchor in _anchors(state, chain):
        if _read_block_hash(child, height) not in (None, b"", anchor.record):
            decision = prove_decision(child, height)
            return height, ReportFork(chain, 0), ForkPayload(decision.header, decision.proof)
    text = "matches the anchored block hashes, so there is no fork to report"
    raise InputError([Problem(str(child.folder), text)])


def prove_anchored(child: LedgerStore, master: LedgerStore, claim: ProofFile) -> AnchoredFile:
    """Extend a proof against a child chain's block hash to one against the parent's last block.

    Raises:
        InputError: the proof's block is not anchored, or was rewritten after anchoring.
    """
    if is_parent_chain(master.genesis):
        return _prove_over_block_anchor(child, master, claim)
    state, chain = dict(master.entries()), genesis_hash(child.genesis)
    anchored = _require_chain(state, chain, master)
    claim_height = read_record(claim.record).height
    later = [
        (height, anchor) for height, anchor in _anchors(state, chain) if height >= claim_height
    ]
    if not later:
        text = (
            f"block {claim_height} is not anchored yet, only those up to {anchored.height}; "
            "run `gridpact ledger anchor` first"
        )
        raise InputError([Problem("--anchored", text)])
    height, anchor = later[0]
    if _read_block_hash(child, height) != anchor.record:
        raise InputError([Problem("--anchored", _difference(child, master, chain, height))])
    records = [encode(child.record(number)) for number in range(claim_height + 1, height + 1)]
    proof = prove_state(master, anchor_key(chain, height))
    return AnchoredFile("gridpact-anchored", 1, claim, records, proof)


def _prove_over_block_anchor(
    child: LedgerStore, parent: LedgerStore, claim: ProofFile
) -> AnchoredFile:
    """Extend a proof to a parent chain that admits communities and anchors single blocks."""
    chain, claim_height = genesis_hash(child.genesis), read_record(claim.record).height
    history = find_history(parent, chain)
    ledger = history.find_ledger(chain) if history else None
    if ledger and (divergence := find_divergence(child, ledger)):
        raise InputError([Problem("--anchored", divergence.describe())])
    anchors = ledger.anchors if ledger else []
    anchor = next((anchor for anchor in anchors if anchor.height >= claim_height), None)
    if anchor is None:
        text = f"block {claim_height} is not anchored yet; run `gridpact ledger anchor` first"
        raise InputError([Problem("--anchored", text)])
    heights = range(claim_height + 1, anchor.height + 1)
    proof = prove_state(parent, block_anchor_key(chain, anchor.height, anchor.branch))
    later = [encode(child.record(height)) for height in heights]
    return AnchoredFile("gridpact-anchored", 1, claim, later, proof)


def _require_chain(state: Mapping[str, Entry], chain: bytes, master: LedgerStore) -> SlaveChain:
    anchored = anchored_chain(state, chain)
    if anchored is None:
        text = f"has no registered chain {chain.hex()}; `gridpact ledger anchor` registers it"
        raise InputError([Problem(str(master.folder), text)])
    return anchored


def _anchors(state: Mapping[str, Entry], chain: bytes) -> list[tuple[int, Anchor]]:
    """Return the anchors of a chain by height."""
    anchors = [
        (int(key.split("/")[2]), entry.value)
        for key, entry in state.items()
        if key.startswith(f"anchor/{chain.hex()}/") and isinstance(entry.value, Anchor)
    ]
    return sorted(anchors, key=lambda pair: pair[0])


def _difference(child: LedgerStore, master: LedgerStore, chain: bytes, height: int) -> str:
    """Describe the first differing block among those covered by the anchor at a height."""
    if height > child.height():
        return f"block {child.height() + 1} is missing, although blocks up to {height} are anchored"
    for row in master.all_transactions():
        envelope = decode(Envelope, row.envelope)
        if envelope.kind != Kind.ANCHOR or row.verdict != Verdict.ACCEPTED:
            continue
        body = decode(AnchorBlocks, envelope.public)
        if (body.chain, body.height) != (chain, height) or row.sealed is None:
            continue
        hashes = open_payload(AnchorPayload, row.sealed).records
        for number, block_hash in enumerate(hashes, body.after + 1):
            own = _read_block_hash(child, number)
            if own is not None and own != block_hash:
                return (
                    f"block {number} was rewritten: its hash is {own.hex()}, but the anchored "
                    f"hash is {block_hash.hex()}"
                )
    return f"block {height}, or one before it, was rewritten: a different block hash is anchored"


def _read_block_hash(store: LedgerStore, height: int) -> bytes | None:
    """Return a block hash: the genesis hash at height 0, and empty bytes beyond the tip.

    The result is None for a block before the snapshot from which the ledger was restored.
    """
    if height == 0:
        return genesis_hash(store.genesis)
    if height > store.height():
        return b""
    return None if store.record_bytes(height) is None else record_hash(store.record(height))
