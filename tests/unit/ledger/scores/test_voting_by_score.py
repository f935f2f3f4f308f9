"""The minimum quorum size under score-based weights, as tabulated in docs/reference/quorums.md."""

from collections.abc import Callable

import pytest

from gridpact.consensus.quorum import byzantine_quorum, majority
from gridpact.ledger.scores.voting_by_score import weights_by_score
from gridpact.ledger.settlement.score_parts import SCORE_MAX_MICRO


def two_thirds(weight: int, total: int) -> bool:
    """The quorum rule of PBFT."""
    return byzantine_quorum(weight, total, (total - 1) // 3)


def fewest_to_decide(validators: int, decides: Callable[[int, int], bool]) -> int:
    """Return the smallest quorum over all assignments of zero or maximum scores."""
    sizes = []
    for best in range(validators + 1):
        scores = {f"v{place}": SCORE_MAX_MICRO * (place < best) for place in range(validators)}
        heaviest = sorted(weights_by_score(scores).values(), reverse=True)
        counts = range(1, validators + 1)
        sizes.append(next(n for n in counts if decides(sum(heaviest[:n]), sum(heaviest))))
    return min(sizes)


@pytest.mark.parametrize(
    ("validators", "raft", "pbft"),
    [(1, 1, 1), (2, 2, 2), (3, 2, 2), (4, 2, 3), (5, 3, 3), (6, 3, 4), (7, 4, 5), (10, 5, 7)],
)
def test_smallest_quorum_is_half_of_an_even_validator_count(
    validators: int, raft: int, pbft: int
) -> None:
    assert fewest_to_decide(validators, majority) == raft
    assert fewest_to_decide(validators, two_thirds) == pbft
