"""[SUN23], sections 4.1-4.3: masked outsourcing, and the attacks that its double check detects.

The paper's text names no attacks. Those below fit its threat model ("negatively treat computing
tasks in order to reduce costs"). They run on two published networks whose flows `write_flows.py`
solved with pandapower. Each test states the expected results of the double check, the residual
check and the conservation check. The paper's numbers are in a table that our copy lacks.
"""

from collections.abc import Callable
from functools import cache
from pathlib import Path

import numpy as np
import pytest

from gridpact.energy.carbon import trace
from gridpact.energy.carbon.io.solved_flow import read_solved_flow
from gridpact.energy.carbon.masking import (
    carbon_rates,
    dense_mask,
    diagonal_mask,
    mask_curves,
    mask_problem,
    price_masked,
    problem_of,
    solve_masked,
    sparse_mask,
    unmask_curves,
    unmask_solution,
)
from gridpact.energy.carbon.masking.checks import (
    AGREEMENT_TOLERANCE,
    RESIDUAL_MAX,
    difference,
    residual,
)
from gridpact.energy.carbon.masking.masks import Mask, MaskedProblem, uniform
from gridpact.energy.carbon.masking.problem import Problem
from gridpact.energy.carbon.masking.provider import solve_clear
from gridpact.papers.sun23.tracing.attacks import (
    Attack,
    CheckResults,
    bits,
    check_both,
    exchanged_shares,
    honest,
    one_entry,
    single_precision,
    tenth_more,
    unmask_answer,
    without_offset,
    zeros,
)
from gridpact.papers.sun23.tracing.study import four_nodes

FLOWS = Path(__file__).parent / "flows"
CASES = ("case33bw", "case118")
FAMILIES = (diagonal_mask, sparse_mask, dense_mask)


@cache
def case(name: str) -> Problem:
    return problem_of(read_solved_flow(FLOWS / f"{name}.json").flow)


HONEST = CheckResults(double=True, residual=True, conserved=True)
CAUGHT = CheckResults(double=False, residual=False, conserved=False)
MISSED_BY_DOUBLE = CheckResults(double=True, residual=False, conserved=False)
MISSED_BY_BOTH = CheckResults(double=True, residual=False, conserved=True)


@pytest.mark.parametrize("name", CASES)
@pytest.mark.parametrize("family", FAMILIES)
@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        (honest, honest, HONEST),
        (honest, one_entry, CAUGHT),
        (honest, single_precision, CAUGHT),
        (single_precision, single_precision, CAUGHT),
        (tenth_more, tenth_more, CAUGHT),
        (zeros, zeros, CAUGHT),
    ],
)
def test_wrong_results_without_collusion(
    name: str, family: Callable[..., Mask], first: Attack, second: Attack, expected: CheckResults
) -> None:
    """With an offset, all checks detect every independent attack, even if both use the same."""
    problem = case(name)
    first_answer = unmask_answer(problem, family(problem, bits(1)), first)
    second_answer = unmask_answer(problem, family(problem, bits(2)), second)
    assert check_both(problem, first_answer, second_answer) == expected
    if first is second is honest:
        assert difference(first_answer, second_answer) < 1e-2 * AGREEMENT_TOLERANCE
        assert residual(problem, first_answer, bits(3)) < 0.1 * RESIDUAL_MAX
        assert difference(first_answer, solve_clear(problem)) < 1e-2 * AGREEMENT_TOLERANCE


@pytest.mark.parametrize("name", CASES)
def test_single_precision_solvers_are_detected(name: str) -> None:
    """The providers compute in 32 bits, instead of only rounding their results."""
    problem = case(name)
    answers = []
    for seed in (1, 2):
        mask = dense_mask(problem, bits(seed))
        task = mask_problem(problem, mask)
        matrix, right = task.matrix.toarray().astype(np.float32), task.right.astype(np.float32)
        solved = np.linalg.solve(matrix, right).astype(np.float64)
        answers.append(unmask_solution(solved, mask))
    assert check_both(problem, *answers) == CAUGHT
    assert difference(*answers) > 5 * AGREEMENT_TOLERANCE


@pytest.mark.parametrize("name", CASES)
@pytest.mark.parametrize("attack", [tenth_more, zeros])
def test_without_an_offset_lazy_providers_agree(name: str, attack: Attack) -> None:
    """The "random vector" of section 4.1.2 is needed, because masks and these attacks are linear.

    Two providers that never communicate give the same wrong answer, and the double check accepts
    it. Our masks therefore require an offset.
    """
    problem = case(name)
    answers = [without_offset(problem, seed, attack) for seed in (1, 2)]
    assert check_both(problem, *answers) == MISSED_BY_DOUBLE


def rank_one(problem: Problem, mask: Mask, seed: int) -> Mask:
    """Return the mask with its offset replaced by one of rank one, u v^T."""
    nodes, sources = problem.right.shape
    random_bytes = bits(seed)
    u, v = 2.0 * uniform(nodes, random_bytes) - 1.0, 2.0 * uniform(sources, random_bytes) - 1.0
    offset = np.abs(mask.offset).max() * np.outer(u, v)
    return Mask(mask.left, mask.right, mask.scale, offset)


def remove_offset(task: MaskedProblem) -> np.ndarray:
    """Remove a rank-one offset from B', using only B' itself.

    If L is sparse, most entries of each column of B' hold only the offset. The ratio of two columns
    is then the same almost everywhere, and the median recovers it.
    """
    right = task.right
    full = int(np.argmax(np.abs(right).sum(axis=0)))
    ratio = np.median(right / right[:, [full]], axis=0)
    offset = np.median(right / ratio, axis=1)[:, None] * ratio
    left = right - offset
    left[np.abs(left) < 1e-9 * np.abs(right).max()] = 0.0
    return left


@pytest.mark.parametrize("family", [diagonal_mask, sparse_mask])
def test_an_offset_of_rank_one_can_be_taken_off(family: Callable[..., Mask]) -> None:
    """Our offset has full rank because lazy providers can remove an offset u v^T."""
    problem = case("case118")
    answers = []
    for seed in (1, 2):
        mask = rank_one(problem, family(problem, bits(seed)), seed + 10)
        task = mask_problem(problem, mask)
        recovered = remove_offset(task)
        # The remainder reveals the positions of the sources: it equals L B D up to rounding.
        assert difference(recovered, np.asarray(mask.left @ (problem.right * mask.scale))) < 1e-9
        solved = solve_masked(task)
        wrong = solved + 0.1 * solve_masked(MaskedProblem(task.matrix, recovered))
        answers.append(unmask_solution(wrong, mask))
    assert check_both(problem, *answers) == MISSED_BY_DOUBLE
    mask = family(problem, bits(1))
    recovered = remove_offset(mask_problem(problem, mask))
    assert difference(recovered, np.asarray(mask.left @ (problem.right * mask.scale))) > 0.5


@pytest.mark.parametrize("name", CASES)
def test_colluders_who_exchange_shares(name: str) -> None:
    """Two providers that know the masks swap power between two sources at two buses.

    Row and column sums still hold. Only the residual check detects this; the double check cannot.
    """
    problem = case(name)
    wrong = exchanged_shares(problem)
    assert check_both(problem, wrong, wrong.copy()) == MISSED_BY_BOTH
    assert residual(problem, wrong, bits(3)) > 1e-6


def test_diagonal_masks_show_the_degrees_of_all_nodes() -> None:
    """Our copy of section 4 does not mention that the graph is preserved up to relabelling."""
    problem = case("case118")
    plain = problem.matrix.toarray() != 0.0

    def degrees(matrix: np.ndarray) -> list[tuple[int, ...]]:
        return [tuple(sorted(matrix.sum(axis=axis))) for axis in (0, 1)]

    hidden = mask_problem(problem, diagonal_mask(problem, bits(1))).matrix.toarray() != 0.0
    assert degrees(hidden) == degrees(plain)
    mixed = mask_problem(problem, sparse_mask(problem, bits(1))).matrix.toarray() != 0.0
    assert degrees(mixed) != degrees(plain)


@pytest.mark.parametrize("family", FAMILIES)
def test_carbon_of_four_nodes_through_masks(family: Callable[..., Mask]) -> None:
    """Eq. (10)-(39) from end to end on the 4-node system: as tracing without masks.

    Source: section 4.2.4 and the 4-node system with two thermal units of section 4.3.
    """
    flow, curves = four_nodes()
    problem = problem_of(flow)
    x = unmask_answer(problem, family(problem, bits(5)), honest)
    masked, mask = mask_curves(curves, flow.p_source_mw[0], bits(6))
    coal, carbon = unmask_curves(*price_masked(masked), mask)
    assert coal == pytest.approx([0.293370, 0.289088], abs=0.6e-6)
    assert carbon == pytest.approx([0.168668, 0.831031], abs=0.6e-6)
    rates, expected = carbon_rates(problem, x, carbon), trace(flow, carbon)
    assert rates.load == pytest.approx(expected.load_t_per_h[0], rel=1e-12)
    assert rates.branch == pytest.approx(expected.branch_t_per_h[0], rel=1e-12)
    assert rates.loss == pytest.approx(expected.loss_t_per_h[0], rel=1e-12)
    assert rates.load.sum() + rates.loss.sum() == pytest.approx(164.052501789, abs=3e-6)


@pytest.mark.parametrize(("name", "loops"), [("case33bw", 0), ("case118", 186 - 118 + 1)])
def test_diagonal_masks_show_a_number_for_each_loop(name: str, loops: int) -> None:
    """A provider that knows the topology, which is often public, learns exact invariants of A_u.

    Row and column scales add a_i + b_j to the logarithm of each entry. The part that no such scales
    explain is preserved: one number per independent loop, and none in a radial network.
    """
    problem = case(name)
    mask = diagonal_mask(problem, bits(8))
    task = mask_problem(problem, mask)
    plain = problem.matrix.tocoo()
    row_label, column_label = mask.left.indices, mask.right.tocsr().indices
    masked_entries = task.matrix.toarray()[row_label[plain.row], column_label[plain.col]]
    live = np.flatnonzero(plain.data)
    nodes = len(problem.through_mw)
    edges = np.zeros((len(live), 2 * nodes))
    edges[np.arange(len(live)), plain.row[live]] = 1.0
    edges[np.arange(len(live)), nodes + plain.col[live]] = 1.0
    left, _, _ = np.linalg.svd(edges)
    rank = np.linalg.matrix_rank(edges)
    around = left[:, rank:]
    assert around.shape[1] == loops
    if loops:
        leaked = around.T @ np.log(np.abs(masked_entries[live]))
        np.testing.assert_allclose(leaked, around.T @ np.log(np.abs(plain.data[live])), atol=1e-10)
        assert np.abs(leaked).max() > 0.1
