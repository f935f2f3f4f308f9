"""Admission of a parent chain's communities, and the anchors of their blocks."""

import pytest
from msgspec.structs import replace
from tests.support.governance import read
from tests.support.ledger_harness import Bench, genesis_with
from tests.support.parent_cases import (
    ADMISSION,
    CHAIN,
    KEYS,
    OTHER_CHAIN,
    OTHER_RECORD,
    RECORD,
    adopt_community,
    anchor,
    approve,
    propose_community,
    world,
)

from gridpact.core.model import Verdict
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.ledger.anchoring.communities import (
    DAILY_ANCHORS_MAX,
    ChildLedger,
    CommunityChange,
    block_anchor_key,
    is_parent_chain,
)
from gridpact.ledger.governance.types import NO_CHANGES, Enact, ProposalStatus, list_proposals
from gridpact.ledger.rules.transactions import Kind

AUBERG = CommunityChange("auberg", KEYS.pair("auberg")[0], [ChildLedger(OTHER_CHAIN, [])])
EXPULSION = CommunityChange("talheim", b"", [])


def restore(*heights):
    return replace(ADMISSION, ledgers=[ChildLedger(CHAIN, list(heights))])


def test_one_validator_admits_nobody():
    bench = world()
    bench.accept(propose_community(bench, AUBERG))
    bench.refuse(bench.write("val-1", Kind.ENACT, Enact(2, NO_CHANGES)), Verdict.APPROVALS_MISSING)
    bench.accept(approve(bench, 2))
    bench.refuse(anchor(bench, (8, RECORD), sender="auberg"), Verdict.UNKNOWN_CHAIN)
    bench.accept(anchor(bench, (8, RECORD), sender="auberg", chain=OTHER_CHAIN))
    assert bench.party("auberg").roles == 0


def test_no_other_chain_admits_communities():
    bench = Bench(replace(genesis_with(KEYS), app_version=7), KEYS)
    bench.refuse(propose_community(bench, ADMISSION), Verdict.COMMUNITY_WRONG)


def test_a_conflict_rejects_all_blocks_of_a_transaction():
    bench = world()
    bench.refuse(anchor(bench, (6, RECORD), (7, OTHER_RECORD)), Verdict.ANCHOR_CONFLICTS)
    bench.refuse(anchor(bench, (8, RECORD), (8, OTHER_RECORD)), Verdict.ANCHOR_CONFLICTS)


def test_a_restore_frees_only_the_heights_above_it_and_erases_nothing():
    bench = world()
    bench.accept(anchor(bench, (4, RECORD)))
    adopt_community(bench, restore(4))
    bench.refuse(anchor(bench, (4, OTHER_RECORD)), Verdict.ANCHOR_CONFLICTS)
    bench.accept(anchor(bench, (7, OTHER_RECORD)))
    # A later restore to a greater height does not bring the first branch back.
    adopt_community(bench, restore(4, 9))
    bench.refuse(anchor(bench, (7, OTHER_RECORD)), Verdict.ANCHOR_KNOWN)
    assert bench.entry(block_anchor_key(CHAIN, 7, 0)).value.record == RECORD


@pytest.mark.parametrize(
    "change",
    [
        restore(),
        restore(3),
        restore(3, 4),
        replace(ADMISSION, ledgers=[ChildLedger(OTHER_CHAIN, [1])]),
        replace(ADMISSION, ledgers=[]),
        replace(restore(4), public_key=b"short"),
        replace(AUBERG, public_key=b""),
    ],
)
def test_a_change_must_follow_the_present_admission(change):
    bench = world()
    adopt_community(bench, restore(4))
    bench.refuse(propose_community(bench, change), Verdict.COMMUNITY_WRONG)


def test_a_ledger_that_two_communities_claim_goes_to_the_first():
    bench = world()
    rival = replace(ADMISSION, ledgers=AUBERG.ledgers)
    bench.accept(propose_community(bench, rival))
    adopt_community(bench, AUBERG)
    bench.refuse(approve(bench, 2), Verdict.CHAIN_KNOWN)


def test_an_expulsion_supersedes_requests_and_keeps_the_anchors():
    bench = world()
    bench.accept(propose_community(bench, restore(0)))
    adopt_community(bench, EXPULSION)
    assert list_proposals(read(bench))[1].outcome == ProposalStatus.SUPERSEDED
    bench.refuse(anchor(bench, (8, RECORD)), Verdict.ANCHORER_FOREIGN)
    adopt_community(bench, ADMISSION)
    bench.refuse(anchor(bench, (7, OTHER_RECORD)), Verdict.ANCHOR_CONFLICTS)


def test_a_new_key_stops_the_old_one():
    bench = world()
    adopt_community(bench, replace(ADMISSION, public_key=AUBERG.public_key))
    assert (bench.party("talheim").public_key, bench.party("talheim").nonce) == (
        AUBERG.public_key,
        1,
    )


def test_a_community_has_a_daily_number_of_anchors():
    bench = world()
    for first in range(100, 99 + DAILY_ANCHORS_MAX, 50):
        heights = range(first, min(first + 50, 99 + DAILY_ANCHORS_MAX))
        bench.accept(anchor(bench, *((height, RECORD) for height in heights)), time_s=0)
    [receipt] = bench.decide(anchor(bench, (8, RECORD)), time_s=0).receipts
    assert receipt.verdict == Verdict.TOO_MANY_ANCHORS
    bench.accept(anchor(bench, (8, RECORD)), time_s=SECONDS_PER_DAY)


def test_an_older_chain_is_no_parent_chain_whatever_its_name():
    genesis = world().genesis
    assert is_parent_chain(genesis)
    assert not is_parent_chain(replace(genesis, app_version=6))
