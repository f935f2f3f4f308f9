"""Taking part: who is credited and when, and that nobody can be made up."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from tests.support.ledger_harness import MARKET, OPERATOR, OTHER_MARKET
from tests.support.participation_harness import ParticipationBench

from gridpact.core.codec import tagged_hash
from gridpact.core.model import Verdict
from gridpact.ledger.rules import participation
from gridpact.ledger.rules.participation import acknowledgement
from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts, member_score_micro

FORGED = Verdict.ACKNOWLEDGEMENT_FORGED


@pytest.fixture
def bench() -> ParticipationBench:
    """A round has ended."""
    bench = ParticipationBench()
    bench.end_round()
    return bench


def test_those_who_were_waited_for_are_credited_a_round_later(bench: ParticipationBench) -> None:
    """Source: [XIONG23], eq. (19)."""
    bench.accept(bench.report("ann", "bob", "cid"))
    bench.end_round()
    gained = POINT_MICRO * 3 // 2
    assert [bench.part(name) for name in ("ann", "bob", "cid", "dan")] == [0, gained, gained, 0]
    bench.end_round()
    assert bench.part("bob") == gained, "credited once"


def test_the_operator_may_hand_it_in(bench: ParticipationBench) -> None:
    bench.accept(bench.report("ann", "bob", "cid", sender=OPERATOR))


def test_two_reports_of_a_round_come_to_the_same_in_any_order() -> None:
    roots = set()
    for first in (0, 1):
        bench = ParticipationBench()
        bench.end_round()
        reports = [bench.report("ann", "bob", "cid"), bench.report("dan", "cid", "eve")]
        bench.accept(reports[first])
        bench.accept(reports[1 - first])
        bench.end_round()
        assert (bench.part("bob"), bench.part("eve")) == (POINT_MICRO * 3 // 2, 0)
        assert bench.events["claim/dan/1"] == Verdict.PARTICIPATION_KNOWN
        roots.add(bench.market_root)
    assert len(roots) == 1


def replayed(bench: ParticipationBench) -> None:
    """Signatures of another round, market, leader or chain are refused, and change nothing."""
    bench.end_round()
    for statement in (
        acknowledgement(MARKET, 1, "ann"),
        acknowledgement(OTHER_MARKET, 2, "ann"),
        acknowledgement(MARKET, 2, "dan"),
    ):
        bench.refuse(bench.report("ann", "bob", "cid", said=[statement] * 2), FORGED)
    bench.refuse(bench.report("ann", "bob", "cid", chain=b"\x01" * 32), FORGED)


def test_acknowledgements_count_where_they_were_given(bench: ParticipationBench) -> None:
    replayed(bench)


def test_a_broken_twin_takes_those_of_another_round(
    bench: ParticipationBench, monkeypatch: pytest.MonkeyPatch
) -> None:
    """It leaves the round out of what is signed."""

    def without_round(market: str, _: int, leader: str) -> bytes:
        return tagged_hash(b"twin", f"{market} {leader}".encode())

    monkeypatch.setattr(participation, "acknowledgement", without_round)
    monkeypatch.setitem(globals(), "acknowledgement", without_round)
    with pytest.raises(AssertionError, match="ACCEPTED, not ACKNOWLEDGEMENT_FORGED"):
        replayed(bench)


@pytest.mark.parametrize(
    ("write", "verdict"),
    [
        (lambda b: b.report("ann", "bob", "cid", keys_of={"cid": "ann"}), FORGED),
        (lambda b: b.report("ann", "bob", "cid", keys_of={"ann": "dan"}, sender="dan"), FORGED),
        (lambda b: b.report("ann", "bob", "cid", listed=["bob", "dan"]), FORGED),
        (lambda b: b.report("ann", "ann", "bob"), Verdict.ACKNOWLEDGER_WRONG),
        (lambda b: b.report("ann", "bob", "bob"), Verdict.ACKNOWLEDGER_WRONG),
        (lambda b: b.report("ann", "bob", OPERATOR), Verdict.ACKNOWLEDGER_WRONG),
        (lambda b: b.report("ann", "bob"), Verdict.QUORUM_WRONG),
        (lambda b: b.report("ann", "bob", "cid", "dan", "eve"), Verdict.QUORUM_WRONG),
    ],
)
def test_nobody_is_made_up(
    bench: ParticipationBench,
    write: Callable[[ParticipationBench], tuple[bytes, bytes]],
    verdict: Verdict,
) -> None:
    """Not by the leader, not by others in its name, and a leader cannot credit all its friends."""
    bench.refuse(write(bench), verdict)


def test_a_contract_is_no_acknowledgement(bench: ParticipationBench) -> None:
    """The right keys have signed something else for this chain."""
    bench.refuse(bench.report("ann", "bob", "cid", said=[b"\x07" * 32] * 2), FORGED)


def test_the_score_counts_it_where_the_genesis_file_does() -> None:
    parts = ScoreParts(0, 0, 100 * POINT_MICRO, 0, None, 0, 0)
    assert member_score_micro(parts) == 0
    assert member_score_micro(parts, 300) == 37_500_000, "without a quota factors sum to 0.8"
