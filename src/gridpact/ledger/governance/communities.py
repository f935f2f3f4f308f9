"""Proposals by which a parent chain admits, changes or expels a community."""

from msgspec.structs import replace

from gridpact.core.model import Party, Verdict
from gridpact.ledger.anchoring.communities import (
    COMMUNITY_PROPOSALS,
    ChildCommunity,
    ChildLedger,
    CommunityChange,
    CommunityProposal,
    CommunityProposals,
    LedgerOwner,
    community_key,
    is_parent_chain,
    owner_key,
)
from gridpact.ledger.governance.types import list_proposals
from gridpact.ledger.governance.validation import Obstacle
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Genesis
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.terms import StateReader


def find_community_proposal(state: StateReader, number: int) -> CommunityProposal | None:
    """Return the community part of a proposal, or None if it has none."""
    return next((item for item in _list_attached(state) if item.number == number), None)


def _list_attached(state: StateReader) -> list[CommunityProposal]:
    stored = state.get(COMMUNITY_PROPOSALS, CommunityProposals)
    return [] if stored is None else stored.proposals


def attach_community(draft: Draft, number: int, change: CommunityChange) -> None:
    """Store a new proposal's community part, and drop those of proposals that have left."""
    numbers = {item.number for item in list_proposals(draft)}
    kept = [item for item in _list_attached(draft) if item.number in numbers]
    known = draft.get(community_key(change.name), ChildCommunity)
    attached = CommunityProposal(number, change, known.ledgers if known else [])
    draft.put(COMMUNITY_PROPOSALS, CommunityProposals([*kept, attached]))


def find_community_obstacle(
    genesis: Genesis, state: StateReader, change: CommunityChange
) -> Obstacle | None:
    """Return the first reason why a change of a community cannot take effect, or None.

    Rejections: COMMUNITY_WRONG, ALREADY_REGISTERED, CHAIN_KNOWN, PROPOSAL_WRONG.
    """
    name = change.name
    known, party = state.get(community_key(name), ChildCommunity), state.get(party_key(name), Party)
    if not is_parent_chain(genesis):
        text = "only a parent chain admits communities; `gridpact ledger parent init` founds one"
        return Obstacle(Verdict.COMMUNITY_WRONG, text)
    if not change.public_key:
        if known is None or not known.is_active or change.ledgers:
            return Obstacle(Verdict.COMMUNITY_WRONG, f"{name} is not an admitted community")
        return None
    chains = {ledger.chain for ledger in change.ledgers}
    if len(change.public_key) != 32 or not 0 < len(chains) == len(change.ledgers):
        text = f"{name} needs a key, and ledgers that differ; ask it for a new request"
        return Obstacle(Verdict.COMMUNITY_WRONG, text)
    if known is None and party is not None:
        text = f"the name {name} is or was a validator's; ask the community to choose another"
        return Obstacle(Verdict.ALREADY_REGISTERED, text)
    for ledger in change.ledgers:
        owner = state.get(owner_key(ledger.chain), LedgerOwner)
        if owner is not None and owner.community != name:
            text = f"the ledger {ledger.chain.hex()} belongs to {owner.community}"
            return Obstacle(Verdict.CHAIN_KNOWN, text)
        before = known.find_ledger(ledger.chain) if known else None
        if not _may_follow(before, ledger):
            text = f"the request of {name} is outdated; ask it for a new one"
            return Obstacle(Verdict.COMMUNITY_WRONG, text)
    is_same_key = party is not None and party.public_key == change.public_key
    if is_same_key and _change_community(known, change) == known:
        return Obstacle(Verdict.PROPOSAL_WRONG, "the proposal changes nothing")
    return None


def _may_follow(before: ChildLedger | None, after: ChildLedger) -> bool:
    """Return whether no restore is undone, and at most one is added to a known ledger."""
    if before is None:
        return not after.restores
    return before.restores in (after.restores, after.restores[:-1])


def _change_community(known: ChildCommunity | None, change: CommunityChange) -> ChildCommunity:
    known = known or ChildCommunity([], 0, 0, 0)
    ledgers = {ledger.chain: ledger for ledger in (*known.ledgers, *change.ledgers)}
    return replace(known, ledgers=list(ledgers.values()), is_active=int(bool(change.public_key)))


def enter_community(draft: Draft, change: CommunityChange) -> None:
    """Apply a change that has no obstacle. An expelled community's anchors stay in force."""
    name = change.name
    known = draft.get(community_key(name), ChildCommunity)
    draft.put(community_key(name), _change_community(known, change))
    if change.public_key:
        party = draft.get(party_key(name), Party) or Party(change.public_key, 0, 0, 0)
        draft.put(party_key(name), replace(party, public_key=change.public_key))
    for ledger in change.ledgers:
        draft.put(owner_key(ledger.chain), LedgerOwner(name))
