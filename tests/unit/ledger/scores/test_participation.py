"""Consensus participation: when validators are credited, and that reports cannot be forged."""

from collections.abc import Callable

import pytest
from tests.support.ledger_harness import MARKET, OPERATOR, OTHER_MARKET
from tests.support.participation_harness import ParticipationBench

from gridpact.core.codec import tagged_hash
from gridpact.core.model import Verdict
from gridpact.ledger.scores import participation
from gridpact.ledger.scores.participation import acknowledgement
from gridpact.ledger.settlement.score_parts import POINT_MICRO, ScoreParts, member_score_micro

FORGED = Verdict.ACKNOWLEDGEMENT_FORGED


@pytest.fixture
def bench() -> ParticipationBench:
    """A round has ended."""
    bench = ParticipationBench()
    bench.end_round()
    return bench


def test_quorum_members_are_credited_one_round_later(bench: ParticipationBench) -> None:
    """Source: [XIONG23], eq. (19)."""
    bench.accept(bench.report("ann", "bob", "cid"))
    bench.end_round()
    gained = POINT_MICRO * 3 // 2
    assert [bench.part(name) for name in ("ann", "bob", "cid", "dan")] == [0, gained, gained, 0]
    bench.end_round()
    assert bench.part("bob") == gained, "credited once"


def test_operator_can_submit_the_report(bench: ParticipationBench) -> None:
    bench.accept(bench.report("ann", "bob", "cid", sender=OPERATOR))


def test_two_reports_of_a_round_commute() -> None:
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


def assert_replays_rejected(bench: ParticipationBench) -> None:
    """Assert that signatures for another round, market, leader or chain are rejected."""
    bench.end_round()
    for statement in (
        acknowledgement(MARKET, 1, "ann"),
        acknowledgement(OTHER_MARKET, 2, "ann"),
        acknowledgement(MARKET, 2, "dan"),
    ):
        bench.refuse(bench.report("ann", "bob", "cid", said=[statement] * 2), FORGED)
    bench.refuse(bench.report("ann", "bob", "cid", chain=b"\x01" * 32), FORGED)


def test_acknowledgements_cannot_be_replayed(bench: ParticipationBench) -> None:
    assert_replays_rejected(bench)


def test_mutant_accepts_acknowledgements_of_another_round(
    bench: ParticipationBench, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The mutant omits the round number from the signed statement."""

    def without_round(market: str, _: int, leader: str) -> bytes:
        return tagged_hash(b"twin", f"{market} {leader}".encode())

    monkeypatch.setattr(participation, "acknowledgement", without_round)
    monkeypatch.setitem(globals(), "acknowledgement", without_round)
    with pytest.raises(AssertionError, match="ACCEPTED, not ACKNOWLEDGEMENT_FORGED"):
        assert_replays_rejected(bench)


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
def test_forged_or_padded_reports_are_rejected(
    bench: ParticipationBench,
    write: Callable[[ParticipationBench], tuple[bytes, bytes]],
    verdict: Verdict,
) -> None:
    """Neither the leader nor others can forge a report, and a leader cannot exceed the quorum."""
    bench.refuse(write(bench), verdict)


def test_a_contract_is_no_acknowledgement(bench: ParticipationBench) -> None:
    """The correct keys have signed a different statement for this chain."""
    bench.refuse(bench.report("ann", "bob", "cid", said=[b"\x07" * 32] * 2), FORGED)


def test_score_includes_participation_if_genesis_enables_it() -> None:
    parts = ScoreParts(0, 0, 100 * POINT_MICRO, 0, None, 0, 0)
    assert member_score_micro(parts) == 0
    assert member_score_micro(parts, 300) == 37_500_000, "without a quota factors sum to 0.8"
