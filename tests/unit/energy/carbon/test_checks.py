"""Invalid flows are rejected with the snapshot, the element and the value."""

from dataclasses import replace

import numpy as np
import pytest
from tests.unit.energy.carbon.flows import make_flow, stack_flows

from gridpact.core.errors import InputError
from gridpact.core.model.carbon import SolvedFlow
from gridpact.energy.carbon import check_flow, trace


def two_buses() -> SolvedFlow:
    return make_flow([("a", "b", 1.0, -0.9)], [("g", "a", 1.0)], [("l", "b", 0.9)])


def flow_with(**values: float) -> SolvedFlow:
    """Build three snapshots, the last one with the given values."""
    flow = two_buses()
    last = replace(flow, **{name: np.array([[value]]) for name, value in values.items()})
    return stack_flows([flow, flow, last])


@pytest.mark.parametrize(
    ("values", "words"),
    [
        ({"p_load_mw": 0.8}, r"snapshot 2: bus b: inflow minus outflow is \+0.1 MW"),
        ({"p_source_mw": 0.9}, r"snapshot 2: bus a: inflow minus outflow is -0.1 MW"),
        ({"p_load_mw": 0.0, "p_from_mw": 0.0, "p_to_mw": 0.0}, r"bus a: .* is \+1 MW"),
        ({"p_source_mw": -1.0}, "snapshot 2: source g: -1 MW is not allowed.* is a load"),
        ({"p_load_mw": -0.9}, "snapshot 2: load l: -0.9 MW is not allowed.* is a source"),
        ({"p_load_mw": np.nan}, "snapshot 2: load l: nan MW"),
        ({"p_source_mw": np.inf}, "snapshot 2: source g: inf MW"),
        ({"p_from_mw": np.nan}, "snapshot 2: branch a-b-0: nan is not a number; solve"),
        ({"p_to_mw": -np.inf}, "snapshot 2: branch a-b-0: -inf is not a number; solve"),
        ({"p_from_mw": -1.0}, "snapshot 2: branch a-b-0: 1 MW flows out of its from-end while"),
    ],
)
def test_invalid_values_are_rejected(values: dict[str, float], words: str) -> None:
    with pytest.raises(InputError, match=words):
        check_flow(flow_with(**values))


def test_branch_feeding_both_ends_is_rejected_even_if_buses_balance() -> None:
    flow = make_flow([("a", "b", -1.0, -0.9)], [], [("l", "a", 1.0), ("m", "b", 0.9)])
    with pytest.raises(InputError, match="branch a-b-0: 1 MW flows out of its from-end while"):
        check_flow(flow)


def test_a_disconnected_load_is_a_bus_that_does_not_balance() -> None:
    flow = make_flow(
        [("a", "b", 1.0, -0.9)], [("g", "a", 1.0)], [("l", "b", 0.9), ("m", "alone", 0.2)]
    )
    with pytest.raises(InputError, match=r"bus alone: inflow minus outflow is -0.2 MW"):
        trace(flow, np.array([0.5]))


def test_solver_residual_is_tolerated() -> None:
    check_flow(flow_with(p_load_mw=0.9 + 0.9e-7))
    with pytest.raises(InputError, match="bus b"):
        check_flow(flow_with(p_load_mw=0.9 + 3e-6))
    check_flow(flow_with(p_load_mw=0.9 + 3e-6), relative=1e-5)


@pytest.mark.parametrize("value", [-0.1, 3.1, 400.0, np.nan, np.inf])
def test_absurd_intensities(value: float) -> None:
    with pytest.raises(InputError, match=r"snapshot 1: source g: \S+ t/MWh is not allowed"):
        trace(flow_with(), np.array([[0.5], [value], [value]]))


def test_shapes() -> None:
    flow = two_buses()
    with pytest.raises(InputError, match=r"t_per_mwh: has shape \(2,\); allowed: \(1,\) or"):
        trace(flow, np.zeros(2))
    with pytest.raises(InputError, match=r"p_load_mw: has shape \(2, 1\); allowed: \(1, 1\)"):
        check_flow(replace(flow, p_load_mw=np.zeros((2, 1))))
    outside = replace(flow.network, load_bus=np.array([2]))
    with pytest.raises(InputError, match=r"load_bus: must have a bus index in 0\.\.1"):
        check_flow(replace(flow, network=outside))
