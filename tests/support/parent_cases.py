"""The transactions of a parent chain's communities, with their golden cases."""

from msgspec.structs import replace
from tests.support.governance import WEEK_S
from tests.support.ledger_harness import AUDITOR, NEVER, OPERATOR, Bench, genesis_with

from gridpact.ledger.anchoring.communities import (
    PARENT,
    AnchorHashes,
    BlockAnchor,
    ChildCommunity,
    ChildLedger,
    CommunityChange,
    CommunityProposal,
    CommunityProposals,
    LedgerOwner,
    ProposeCommunity,
)
from gridpact.ledger.governance.types import NO_CHANGES, PROPOSALS, Enact, Vote
from gridpact.ledger.rules.transactions import Kind
from gridpact.node import SimulatedKeys

CHAIN, OTHER_CHAIN, RECORD, OTHER_RECORD = (bytes([byte]) * 32 for byte in b"\xc1\xc2\xb1\xb2")
KEYS = SimulatedKeys(7)
RESTORED = ChildLedger(CHAIN, [4])
ADMISSION = CommunityChange("talheim", KEYS.pair("talheim")[0], [ChildLedger(CHAIN, [])])
PARENT_BODIES = {
    Kind.PROPOSE_COMMUNITY: (ProposeCommunity(ADMISSION, 5, 9, "A reason."), None),
    Kind.ANCHOR_HASHES: (AnchorHashes(CHAIN, [(7, RECORD)]), None),
}
PARENT_VALUES = (
    ChildCommunity([RESTORED], 1, 19_675, 2),
    LedgerOwner("talheim"),
    BlockAnchor(RECORD, 1_700_000_000),
    CommunityProposals([CommunityProposal(1, ADMISSION, [RESTORED])]),
)


def propose_community(bench, change, time_s=0):
    body = ProposeCommunity(change, 0, time_s + WEEK_S, "")
    return bench.write("val-1", Kind.PROPOSE_COMMUNITY, body)


def approve(bench, number, time_s=0):
    """Add the other validators' approvals, and return the transaction that enacts a proposal."""
    votes = (bench.write(name, Kind.VOTE, Vote(number, 1)) for name in ("val-2", "val-3"))
    bench.accept(*votes, time_s=time_s)
    return bench.write("val-1", Kind.ENACT, Enact(number, NO_CHANGES))


def adopt_community(bench, change, time_s=0):
    bench.accept(propose_community(bench, change, time_s), time_s=time_s)
    number = bench.entry(PROPOSALS).value.proposals[-1].number
    bench.accept(approve(bench, number, time_s), time_s=time_s)


def anchor(bench, *blocks, sender="talheim", chain=CHAIN):
    return bench.write(sender, Kind.ANCHOR_HASHES, AnchorHashes(chain, list(blocks)))


def world():
    """Return a parent chain of three validators, on which talheim has anchored block 7."""
    bench = Bench(replace(genesis_with(KEYS), chain=PARENT, app_version=7), KEYS)
    adopt_community(bench, ADMISSION)
    bench.accept(anchor(bench, (7, RECORD)))
    return bench


def _proposal_rows(make):
    def body(**fields):
        return ProposeCommunity(replace(ADMISSION, **fields), 0, NEVER + 1, "")

    return [
        make("a validator's name", "val-1", body(name="val-2")),
        make("no seat", OPERATOR, body()),
        make("another community's ledger", "val-1", body(name="auberg")),
        make("changes nothing", "val-1", body()),
        make("two restores at once", "val-1", body(ledgers=[ChildLedger(CHAIN, [4, 5])])),
        make("", "val-1", body(ledgers=[RESTORED])),
    ]


def _anchor_rows(make):
    return [
        make("another ledger", "talheim", AnchorHashes(OTHER_CHAIN, [(7, RECORD)])),
        make("no community", AUDITOR, AnchorHashes(CHAIN, [(8, RECORD)])),
        make("anchored already", "talheim", AnchorHashes(CHAIN, [(7, RECORD)])),
        make("another hash", "talheim", AnchorHashes(CHAIN, [(7, OTHER_RECORD)])),
        make("", "talheim", AnchorHashes(CHAIN, [(8, OTHER_RECORD), (3, OTHER_RECORD)])),
    ]


ROWS = {Kind.PROPOSE_COMMUNITY: _proposal_rows, Kind.ANCHOR_HASHES: _anchor_rows}
