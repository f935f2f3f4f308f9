"""A community's anchors on its parent chain, and their comparison with a ledger."""

from collections.abc import Iterator
from contextlib import closing
from datetime import UTC, date, datetime
from pathlib import Path
from typing import Annotated, NamedTuple

import msgspec

from gridpact.core.codec import Hash, Name, Natural, PublicKey, Wire, decode
from gridpact.core.model import Party
from gridpact.ledger.anchoring.communities import (
    BLOCK_ANCHOR,
    COMMUNITY,
    BlockAnchor,
    ChildCommunity,
    ChildLedger,
    LedgerOwner,
    block_anchor_key,
    community_key,
    owner_key,
)
from gridpact.ledger.app.genesis_files import genesis_hash
from gridpact.ledger.kernel.blocks import Record, record_hash
from gridpact.ledger.kernel.proofs import ProofError
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.seats import SEATS, Seats, list_first_seats
from gridpact.node.engine.identity import stored_engine
from gridpact.node.storage.predecessors import list_predecessors
from gridpact.node.storage.store import LedgerStore

_TIME_MAX_S = 2**37
"""A time that `datetime` can still show, which bounds what a server may answer."""
_Count = Annotated[int, msgspec.Meta(ge=0, le=2**62)]


class AnchoredBlock(msgspec.Struct, frozen=True):
    """An anchor."""

    height: Natural
    record: Hash
    """The block's hash."""
    time_s: Annotated[int, msgspec.Meta(ge=0, le=_TIME_MAX_S)]
    """Time at which the parent chain recorded it, in Unix seconds."""
    branch: Natural
    """Number of the ledger's restores before that time."""

    @property
    def day(self) -> date:
        """The day in UTC."""
        return datetime.fromtimestamp(self.time_s, UTC).date()

    @property
    def time(self) -> str:
        """The time as a text."""
        return f"{datetime.fromtimestamp(self.time_s, UTC):%Y-%m-%d %H:%M} UTC"


class LedgerAnchors(msgspec.Struct, frozen=True):
    """The anchors of one ledger."""

    chain: Hash
    """The ledger's genesis hash."""
    restores: list[Natural]
    """Heights above which the parent's validators discarded the anchors, one per restore."""
    anchors: list[AnchoredBlock]
    """The anchors in force, by height."""
    discarded: list[AnchoredBlock]


class AnchorHistory(msgspec.Struct, frozen=True):
    """A community on its parent chain."""

    parent: Hash
    """Genesis hash of the parent chain."""
    community: Name
    is_active: bool
    """False once the community has been expelled."""
    public_key: PublicKey
    nonce: _Count
    """The last nonce that the key has used."""
    ledgers: list[LedgerAnchors]
    engine: str = ""
    """The parent chain's consensus engine; empty if its server does not say."""
    validators: tuple[Name, ...] = ()
    """The parent chain's active validators."""

    def find_ledger(self, chain: bytes) -> LedgerAnchors | None:
        """Return the anchors of a ledger, or None if it is not admitted."""
        return next((ledger for ledger in self.ledgers if ledger.chain == chain), None)


class LedgerSummary(NamedTuple):
    """One ledger of a parent chain's community."""

    community: str
    is_active: bool
    chain: bytes
    restores: list[int]
    anchors: int
    """Number of its anchors in force."""
    latest: AnchoredBlock | None
    """The highest of them."""


class Divergence(NamedTuple):
    """The first anchor that a ledger does not have."""

    kept_height: int
    """Height of the last anchor below it; 0 if there is none."""
    anchor: AnchoredBlock
    is_missing: bool
    """True if the ledger ends before that block; False if it has another one there."""

    def describe(self) -> str:
        """Return the finding of an audit."""
        anchored = f"block {self.anchor.height} was anchored on {self.anchor.time}"
        if self.is_missing:
            return f"blocks were removed: {anchored}, but the ledger ends before it"
        return (
            f"the history after block {self.kept_height} was rewritten: {anchored} with the hash "
            f"{self.anchor.record.hex()}, but the ledger has another block there"
        )


def find_history(parent: LedgerStore, chain: bytes) -> AnchorHistory | None:
    """Return the history of the community that owns a ledger, or None if none does."""
    if parent.encoded_value(owner_key(chain)) is None:
        return None
    name = _read(parent, owner_key(chain), LedgerOwner).community
    community = _read(parent, community_key(name), ChildCommunity)
    party, ledgers = _read(parent, party_key(name), Party), []
    for ledger in community.ledgers:
        anchors, discarded = list[AnchoredBlock](), list[AnchoredBlock]()
        for position in _list_positions(parent, ledger):
            anchor = _read_anchor(parent, ledger, *position)
            (anchors if ledger.is_in_force(*position) else discarded).append(anchor)
        ledgers.append(LedgerAnchors(ledger.chain, ledger.restores, anchors, discarded))
    own_chain, is_active = genesis_hash(parent.genesis), bool(community.is_active)
    has_changed = parent.encoded_value(SEATS) is not None
    seats = _read(parent, SEATS, Seats).active if has_changed else list_first_seats(parent.genesis)
    validators = tuple(seat.name for seat in seats)
    engine = stored_engine(parent)
    return AnchorHistory(
        own_chain, name, is_active, party.public_key, party.nonce, ledgers, engine, validators
    )


def summarize_ledgers(parent: LedgerStore) -> Iterator[LedgerSummary]:
    """Yield the ledgers of all communities, by name and then in the order of their admission."""
    for key in parent.keys_with_prefix(f"{COMMUNITY}/"):
        name, community = key.partition("/")[2], _read(parent, key, ChildCommunity)
        for ledger in community.ledgers:
            kept = [item for item in _list_positions(parent, ledger) if ledger.is_in_force(*item)]
            latest = _read_anchor(parent, ledger, *kept[-1]) if kept else None
            is_active = bool(community.is_active)
            yield LedgerSummary(name, is_active, ledger.chain, ledger.restores, len(kept), latest)


def _read[WireType: Wire](parent: LedgerStore, key: str, wire_type: type[WireType]) -> WireType:
    return decode(wire_type, parent.encoded_value(key) or b"")


def _list_positions(parent: LedgerStore, ledger: ChildLedger) -> list[tuple[int, int]]:
    """Return the height and the branch of each of a ledger's anchors, sorted."""
    keys = parent.keys_with_prefix(f"{BLOCK_ANCHOR}/{ledger.chain.hex()}/")
    return sorted((int(height), int(branch)) for *_, height, branch in (k.split("/") for k in keys))


def _read_anchor(
    parent: LedgerStore, ledger: ChildLedger, height: int, branch: int
) -> AnchoredBlock:
    stored = _read(parent, block_anchor_key(ledger.chain, height, branch), BlockAnchor)
    return AnchoredBlock(height, stored.record, stored.time_s, branch)


def open_ledgers(ledger: Path) -> Iterator[LedgerStore]:
    """Yield a ledger and then its predecessors. Each is open until the next one is requested."""
    with closing(LedgerStore.open(ledger, writable=False)) as store:
        yield store
        genesis = store.genesis
    for folder in list_predecessors(ledger, genesis):
        with closing(LedgerStore.open(folder, writable=False)) as store:
            yield store


def find_divergence(store: LedgerStore, anchored: LedgerAnchors) -> Divergence | None:
    """Return the first anchor in force that a ledger contradicts or has lost, or None."""
    kept_height, height = 0, store.height()
    for anchor in anchored.anchors:
        if anchor.height > height:
            return Divergence(kept_height, anchor, is_missing=True)
        # A ledger that began with a snapshot has no earlier blocks.
        is_stored = store.record_bytes(anchor.height) is not None
        if is_stored and record_hash(store.record(anchor.height)) != anchor.record:
            return Divergence(kept_height, anchor, is_missing=False)
        kept_height = anchor.height
    return None


def require_anchor(
    history: AnchorHistory | None, record: Record
) -> tuple[AnchorHistory, AnchoredBlock]:
    """Return the history with a block's anchor; raise ProofError if the block has none."""
    ledger = history.find_ledger(record.genesis) if history else None
    if history is None or ledger is None:
        raise ProofError(
            f"the parent chain has not admitted the ledger {record.genesis.hex()}; ask the "
            "community for the address of its parent chain"
        )
    block = (record.height, record_hash(record))
    for anchor in ledger.anchors:
        if (anchor.height, anchor.record) == block:
            return history, anchor
    for anchor in ledger.discarded:
        if (anchor.height, anchor.record) == block:
            raise ProofError(
                f"block {anchor.height} was anchored on {anchor.time}, but the parent's validators "
                "have since discarded that anchor, as after a restore from a backup; ask the "
                "office for the document that replaces this one"
            )
    if any(anchor.height == record.height for anchor in ledger.anchors):
        raise ProofError(
            f"the parent chain has a different block at height {record.height}, so this is not "
            "from the history that the community has anchored"
        )
    raise ProofError(
        f"block {record.height} is not anchored. A community anchors the block of each invoice as "
        "soon as it reaches its parent chain; try again later, and then ask the office"
    )
