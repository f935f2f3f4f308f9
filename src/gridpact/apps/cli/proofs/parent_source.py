"""A parent chain as `verify` and `audit` name it: a server's address, or a validator's ledger."""

from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

from gridpact.core.addresses import is_server_address
from gridpact.core.errors import InputError, Problem
from gridpact.ledger.anchoring.communities import is_parent_chain
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.node.client.parent import ParentClient
from gridpact.node.storage.store import LedgerStore
from gridpact.node.verification.anchor_history import (
    AnchorHistory,
    find_divergence,
    find_history,
    open_ledgers,
)
from gridpact.node.verification.anchoring import compare_anchors


@dataclass(slots=True)
class AnchorAudit:
    """The comparison of a ledger and its predecessors with their anchors."""

    height: int = 0
    """Height of the highest anchor with which the ledger was compared."""
    violations: list[str] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    """The parts of the history that the comparison does not cover."""


def _open_ledger(ledger: Path) -> closing[LedgerStore]:
    return closing(LedgerStore.open(ledger, writable=False))


def load_history(source: Path | str, chains: list[bytes], option: str) -> AnchorHistory | None:
    """Return the history of the community that owns the first admitted one of some ledgers."""
    if isinstance(source, Path):
        with _open_ledger(source) as store, store.one_moment():
            return next(filter(None, (find_history(store, chain) for chain in chains)), None)
    if not is_server_address(source):
        text = f"{source!r} is not a server's address; give one such as https://anchors.example.org"
        raise InputError([Problem(option, text)])
    return ParentClient(source).fetch_history(chains)


def audit_anchors(ledger: Path, source: Path | str) -> AnchorAudit:
    """Compare a ledger with its anchors; raise InputError if the parent chain does not know it."""
    if isinstance(source, Path):
        with _open_ledger(ledger) as child, _open_ledger(source) as parent:
            if not is_parent_chain(parent.genesis):  # It anchors ranges of blocks.
                height, difference = compare_anchors(child, parent)
                return AnchorAudit(height, [difference] if difference else [])
    chains = [genesis_hash(store.genesis) for store in open_ledgers(ledger)]
    # The anchors are read first, so that none is newer than the ledger of a running node.
    history = load_history(source, chains, "--anchored")
    if history is None:
        text = (
            f"has not admitted the ledger {chains[0].hex()}. Either the community has another "
            "parent chain, or this is not the ledger that it anchors"
        )
        raise InputError([Problem(str(source), text)])
    audit = AnchorAudit()
    for chain, store in zip(chains, open_ledgers(ledger), strict=False):
        label = f"ledger {chain.hex()[:16]}"
        if (anchored := history.find_ledger(chain)) is None:
            audit.notes.append(f"{label} is not admitted yet, so none of its blocks is anchored")
            continue
        # A ledger that began with a snapshot proves nothing about the blocks before it.
        base = store.base()
        first = base.first - 1 if base else 0
        compared = [anchor.height for anchor in anchored.anchors if anchor.height >= first]
        if chain == chains[0]:
            audit.height = max(compared, default=0)
        if skipped := len(anchored.anchors) - len(compared):
            audit.notes.append(
                f"{label} begins with a snapshot of block {first}, so {skipped} of its anchors "
                "were not compared; audit a copy that has the earlier blocks"
            )
        if divergence := find_divergence(store, anchored):
            audit.violations.append(f"{label}: {divergence.describe()}")
        audit.notes += [
            f"{label} was restored: the parent's validators discarded the anchors after block "
            f"{height}"
            for height in anchored.restores
        ]
    audit.notes += [
        f"{history.community} also has the ledger {other.chain.hex()[:16]}, which is not here"
        for other in history.ledgers
        if other.chain not in chains
    ]
    return audit
