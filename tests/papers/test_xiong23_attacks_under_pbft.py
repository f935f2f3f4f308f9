"""The attacks on weighted Raft in `test_xiong23_study.py`, run against PBFT.

[XIONG23], section 6, leaves malicious members to later work. PBFT never commits two payments at one
height. It still halts when a member with a third of the weight is silent, and its certificates do
not show the order of the votes.
"""

from collections.abc import Iterable

import pytest

from gridpact.consensus.configuration import Faults, tolerates
from gridpact.consensus.pbft.members import Members
from gridpact.consensus.pbft.protocol import PBFT
from gridpact.consensus.quorum import majority
from gridpact.lab.simulator.host import Violation
from gridpact.papers.aeps22.byzantine.attacks import (
    attack_pbft,
    favouring_leader,
    leave_view,
    repeating_voter,
    signers_of,
)
from gridpact.papers.xiong23.consensus.attacks import (
    ANN,
    BOB,
    FORKED,
    REQUESTS,
    TWO_SIDES,
    attack_raft,
    decides_without,
    forgetful_voter,
    restless_voter,
    silent_leader,
    two_sides,
)
from gridpact.papers.xiong23.consensus.rounds import NEAR_US, draw_rtts_us
from gridpact.papers.xiong23.consensus.savings import LEADER

LEADING = next(iter(TWO_SIDES.values()))


@pytest.mark.parametrize(("weights", "byzantine", "left"), TWO_SIDES.values())
def test_equivocation_across_a_partition_causes_no_fork(
    weights: dict[str, int], byzantine: str, left: str
) -> None:
    """At most one side commits, and soon after healing all have both payments in one order."""
    decided, after_s = two_sides(PBFT, weights, byzantine, left)
    assert decided <= 1
    assert after_s < 10


def with_majorities(monkeypatch: pytest.MonkeyPatch) -> None:
    """Replace PBFT's quorum by a simple weighted majority, as in Raft."""

    def is_quorum(self: Members, names: Iterable[str]) -> bool:
        return majority(self.weight(names), self.total)

    monkeypatch.setattr(Members, "is_quorum", is_quorum)


def test_mutant_with_majority_quorums_forks(monkeypatch: pytest.MonkeyPatch) -> None:
    with_majorities(monkeypatch)
    with pytest.raises(Violation, match="state machine agreement"):
        two_sides(PBFT, *LEADING)


def test_a_silent_member_with_a_third_of_the_weight_halts_consensus() -> None:
    """A ledger never activates such weights; with equal weights any one member may be silent."""
    for weights, byzantine, _ in TWO_SIDES.values():
        assert decides_without(PBFT, weights, byzantine) == (
            3 * weights[byzantine] < sum(weights.values())
        )
        assert decides_without(PBFT, weights, byzantine) == tolerates(weights, 1, Faults.BYZANTINE)


def test_a_voter_that_forgets_loses_no_decision() -> None:
    assert forgetful_voter(PBFT) == [ANN, BOB]


def test_mutant_with_majority_quorums_loses_a_commit_when_a_voter_forgets(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with_majorities(monkeypatch)
    with pytest.raises(Violation):
        forgetful_voter(PBFT)


def test_a_leader_that_ignores_its_clients_is_replaced() -> None:
    """Under weighted Raft it stays, and nothing is decided."""
    assert silent_leader(PBFT) == (REQUESTS, 1)


def test_a_voter_that_calls_for_other_leaders_changes_nothing() -> None:
    decided, changes, calls = restless_voter(PBFT, leave_view)
    assert (decided, changes) == (REQUESTS, 0)
    assert calls > 1000


def test_a_vote_counts_once_however_often_it_is_sent() -> None:
    assert repeating_voter() == (False, True)


def test_a_leader_can_still_choose_whose_votes_it_reports() -> None:
    """The slowest 15 of 30 members get 100 points instead of 33, as under Raft instead of 7."""
    rtts_us = draw_rtts_us(0, NEAR_US)
    assert len(signers_of(rtts_us, LEADER)) == 20
    honest, favoured = favouring_leader(rtts_us, LEADER)
    assert honest == pytest.approx(33.3, abs=0.1)
    assert favoured == 100.0


def test_every_attack_on_weighted_raft_also_runs_against_pbft() -> None:
    """Eight of eleven attacks harm weighted Raft, three PBFT: two by silence, one by its proofs."""
    rtts_us = draw_rtts_us(0, NEAR_US)
    raft, pbft = attack_raft(rtts_us[LEADER], LEADER), attack_pbft(rtts_us, LEADER)
    assert list(raft) == list(pbft)
    assert sum(answer.harm for answer in raft.values()) == 8
    assert [attack for attack, answer in pbft.items() if answer.harm] == [
        "leader equivocates within one term, 5 members",
        "voter with double weight votes twice, 4 members",
        "leader reports its accomplices' acknowledgements as the first",
    ]
    assert not any(answer.outcome == FORKED for answer in pbft.values())
