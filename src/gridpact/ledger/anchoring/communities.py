"""The communities of a parent chain: their records, and the blocks that they anchor.

A community anchors single blocks: its latest one, which commits to all earlier ones, and those on
which its invoices rest. Only a proposal changes its key, adds a ledger or discards anchors, so no
community can retract an anchor by itself.

Source: [SUN23], 3.1. Ours: all of the above; the paper anchors every block.
"""

from typing import Annotated

from msgspec import Meta
from msgspec.structs import replace

from gridpact.core.codec import (
    Hash,
    Name,
    Natural,
    PositiveQuantity,
    Wire,
    encode,
    sha256,
)
from gridpact.core.model import Role, Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.kernel import Privacy
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.interfaces import Call, KindRule
from gridpact.ledger.rules.keys import Leaf
from gridpact.ledger.rules.seats import is_marked_simulated
from gridpact.ledger.rules.transactions import Kind

PARENT = "parent"
"""The name of every parent chain in its genesis file. No other chain admits communities."""
COMMUNITIES_SINCE = 7
COMMUNITY_PROPOSALS = "community-proposals"
COMMUNITY, BLOCK_ANCHOR = "child-community", "block-anchor"
BLOCKS_AT_ONCE = 64
DAILY_ANCHORS_MAX = 500
"""Anchors per community and UTC day, which bounds the state that a stolen key can add."""


class ChildLedger(Wire, frozen=True):
    """One of a community's ledgers. It has several after a move."""

    chain: Hash
    """Genesis hash."""
    restores: Annotated[list[Natural], Meta(max_length=100)]
    """Heights above which restores have discarded all anchors, oldest restore first.

    The anchors that follow restore number n belong to branch n; the first branch is 0.
    """

    def is_in_force(self, height: int, branch: int) -> bool:
        """Return whether no later restore has discarded an anchor."""
        return all(height <= kept for kept in self.restores[branch:])


class CommunityChange(Wire, frozen=True):
    """Admits a community, changes its key and its ledgers, or expels it."""

    name: Name
    public_key: Annotated[bytes, Meta(max_length=32)]
    """The key that signs its anchors; empty to expel it."""
    ledgers: Annotated[list[ChildLedger], Meta(max_length=16)]
    """New ledgers, and known ones with at most one more restore. Any others stay as they are."""

    def compute_fingerprint(self) -> str:
        """Return a short hash of the change, which people compare by telephone."""
        digits = sha256(encode(self)).hex()
        return " ".join(digits[start : start + 4] for start in range(0, 24, 4))


class ProposeCommunity(Wire, frozen=True):
    """Opens a proposal on a community. The other fields are those of `Propose`."""

    changes: CommunityChange
    effective_s: Natural
    expires_s: Natural
    reason: Annotated[str, Meta(max_length=200)]


class ChildCommunity(Wire, frozen=True):
    """An admitted or expelled community. Its party has the same name, and no role."""

    ledgers: list[ChildLedger]
    is_active: Annotated[int, Meta(ge=0, le=1)]
    day: Natural
    """Day of its latest anchor, in UTC days since 1970."""
    anchors_today: Natural

    def find_ledger(self, chain: bytes) -> ChildLedger | None:
        """Return the ledger with this genesis hash, or None."""
        return next((ledger for ledger in self.ledgers if ledger.chain == chain), None)


class LedgerOwner(Wire, frozen=True):
    """The community to which a ledger belongs for good."""

    community: Name


class CommunityProposal(Wire, frozen=True):
    """The community part of the proposal with this number."""

    number: PositiveQuantity
    changes: CommunityChange
    replaced: list[ChildLedger]
    """The community's ledgers when the proposal was made; none if it was unknown."""


class CommunityProposals(Wire, frozen=True):
    """The community parts of the open and the recent proposals."""

    proposals: list[CommunityProposal]


class AnchorHashes(Wire, frozen=True):
    """Anchors single blocks of one of the sender's ledgers, in any order."""

    chain: Hash
    blocks: Annotated[
        list[tuple[PositiveQuantity, Hash]], Meta(min_length=1, max_length=BLOCKS_AT_ONCE)
    ]
    """Pairs of a height and a block hash."""


class BlockAnchor(Wire, frozen=True):
    """An anchored block; its ledger, height and branch are in the state key."""

    record: Hash
    time_s: Natural
    """Header time of the parent's block that recorded it."""


def community_key(name: str) -> str:
    """Return the key of a `ChildCommunity`."""
    return f"{COMMUNITY}/{name}"


def owner_key(chain: bytes) -> str:
    """Return the key of a `LedgerOwner`."""
    return f"ledger-owner/{chain.hex()}"


def block_anchor_key(chain: bytes, height: int, branch: int) -> str:
    """Return the key of a `BlockAnchor`."""
    return f"{BLOCK_ANCHOR}/{chain.hex()}/{height}/{branch}"


def is_parent_chain(genesis: Genesis) -> bool:
    """Return whether a chain was founded to anchor communities."""
    # A simulation's chain may have any name, and has older rules or a mark.
    return (
        genesis.chain == PARENT
        and genesis.app_version >= COMMUNITIES_SINCE
        and not is_marked_simulated(genesis)
    )


def anchor_hashes(call: Call, body: AnchorHashes, _: None) -> Verdict:
    """Anchor blocks, of which each must be the first at its height.

    Rejections: ANCHORER_FOREIGN unless the sender is an admitted community, UNKNOWN_CHAIN,
    TOO_MANY_ANCHORS, ANCHOR_KNOWN, ANCHOR_CONFLICTS.
    """
    draft, key = call.draft, community_key(call.sender)
    community = draft.get(key, ChildCommunity)
    if community is None or not community.is_active:
        return Verdict.ANCHORER_FOREIGN if community or call.roles else Verdict.ROLE_MISSING
    if (ledger := community.find_ledger(body.chain)) is None:
        return Verdict.UNKNOWN_CHAIN
    today = call.time_s // SECONDS_PER_DAY
    count = len(body.blocks) + (community.anchors_today if community.day == today else 0)
    if count > DAILY_ANCHORS_MAX:
        return Verdict.TOO_MANY_ANCHORS
    branch = len(ledger.restores)
    for height, record in body.blocks:
        for earlier in range(branch + 1):
            anchor = draft.get(block_anchor_key(body.chain, height, earlier), BlockAnchor)
            if anchor is not None and ledger.is_in_force(height, earlier):
                return Verdict.ANCHOR_KNOWN if anchor.record == record else Verdict.ANCHOR_CONFLICTS
        draft.put(block_anchor_key(body.chain, height, branch), BlockAnchor(record, call.time_s))
    draft.put(key, replace(community, day=today, anchors_today=count))
    return Verdict.ACCEPTED


COMMUNITY_LEAVES = (
    Leaf(COMMUNITY, ChildCommunity, Privacy.PUBLIC),
    Leaf("ledger-owner", LedgerOwner, Privacy.PUBLIC),
    Leaf(BLOCK_ANCHOR, BlockAnchor, Privacy.PUBLIC),
    Leaf(COMMUNITY_PROPOSALS, CommunityProposals, Privacy.PUBLIC),
)
COMMUNITY_KINDS: dict[int, KindRule] = {
    # The handler asks for an admission, so that a community needs no role that allows more.
    Kind.ANCHOR_HASHES: KindRule(Role(0), anchor_hashes, since=COMMUNITIES_SINCE),
}
