"""Values computed by hand from the equations in docs/papers/sun23.md, compared with the code."""

import numpy as np
import pytest
from scipy.sparse import csc_array

from gridpact.core.model.carbon import FlowNetwork, LoadKind, SolvedFlow, SourceKind
from gridpact.energy.carbon.emissions import CoalCurve
from gridpact.energy.carbon.masking.masks import Mask, mask_problem, unmask_solution
from gridpact.energy.carbon.masking.problem import carbon_rates, problem_of
from gridpact.energy.carbon.tracing import trace

UNITS_T_PER_MWH = np.array([0.9, 0.2])
THROUGH_NODES_MW = np.array([[100.0, 0.0], [48.0, 32.0], [50.0, 0.0]])
"""X: the power of both units through the north bus, the south bus and the line."""


@pytest.fixture
def flow():
    """Two buses with units of 100 and 32 MW; the line takes 50 MW south and loses 2 MW."""
    network = FlowNetwork(
        bus_ids=("north", "south"),
        branch_ids=("line",),
        from_bus=np.array([0]),
        to_bus=np.array([1]),
        source_ids=("coal", "gas"),
        source_bus=np.array([0, 1]),
        source_kind=np.full(2, SourceKind.GENERATION),
        load_ids=("town", "city"),
        load_bus=np.array([0, 1]),
        load_kind=np.full(2, LoadKind.CONSUMPTION),
    )
    return SolvedFlow(
        network,
        p_source_mw=np.array([[100.0, 32.0]]),
        p_load_mw=np.array([[50.0, 80.0]]),
        p_from_mw=np.array([[50.0]]),
        p_to_mw=np.array([[-48.0]]),
    )


def test_a_coal_units_consumption_and_intensity():
    curve = CoalCurve(a=0.0002, b=0.25, c=6.0, zeta=1.125, eta=0.75, xi=0.96, mu=0.25)
    output_mw = np.array([200.0])
    # The consumption is 1.125 * (0.04 + 0.25 + 0.03).
    assert curve.coal_t_per_mwh(output_mw) == pytest.approx([0.36])
    # The intensity is 44/12 * 0.75 * 0.96 * (1 - 0.25) * 0.36.
    assert curve.t_per_mwh(output_mw) == pytest.approx([0.7128])


def test_a_bus_mixes_its_unit_with_the_power_that_arrives(flow):
    # In the south, e = (32 * 0.2 + 48 * 0.9) / (32 + 48).
    assert trace(flow, UNITS_T_PER_MWH).bus_t_per_mwh[0] == pytest.approx([0.9, 0.62])


def test_the_linear_system_gives_the_carbon_of_loads_and_losses(flow):
    problem = problem_of(flow)
    # The line gets 50 of the north's 100 MW, and the south gets 48 of the line's 50 MW.
    matrix = np.array([[1, 0, 0], [0, 1, -0.96], [-0.5, 0, 1]])
    assert problem.matrix.toarray() == pytest.approx(matrix)
    assert problem.right == pytest.approx(matrix @ THROUGH_NODES_MW)
    rates = carbon_rates(problem, THROUGH_NODES_MW, UNITS_T_PER_MWH)
    assert rates.load == pytest.approx([45.0, 49.6])  # 0.9 * 50 and 0.62 * 80
    assert rates.loss == pytest.approx([1.8])  # 0.9 * 2


def test_masking_and_unmasking(flow):
    mask = Mask(
        left=np.diag([1.0, 2.0, 4.0]),
        right=csc_array(np.diag([2.0, 1.0, 0.5])),
        scale=np.array([2.0, 0.5]),
        offset=np.full((3, 2), 10.0),
    )
    masked = mask_problem(problem_of(flow), mask)
    matrix = np.array([[2, 0, 0], [0, 2, -0.96], [-4, 0, 2]])
    assert masked.matrix.toarray() == pytest.approx(matrix)
    # B D has 200 and 16 on its diagonal, and each column of A_u Z is (10, 0.4, 5).
    assert masked.right == pytest.approx(np.array([[210, 10], [0.8, 32.8], [20, 20]]))
    solution = np.array([[105.0, 5.0], [106.0, 26.0], [220.0, 20.0]])
    assert unmask_solution(solution, mask) == pytest.approx(THROUGH_NODES_MW)
