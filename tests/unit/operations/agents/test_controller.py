"""The modes of a planned battery, and its reactions to the meter."""

import numpy as np
import pytest

from gridpact.operations.agents.controller import Mode, choose_modes, compute_setpoints_wh
from gridpact.operations.agents.storage import Storage, path

STORAGE = Storage(1000, 1000, 10**6, 0, 4000 * 10**6, 1, 1, 10**6)


@pytest.mark.parametrize(
    ("stored_wh", "surplus_wh", "planned_wh", "mode"),
    [
        (2000, -300, -300, Mode.FOLLOW),
        (2000, -300, -299, Mode.FOLLOW),
        (2000, 1500, 1000, Mode.FOLLOW),
        (0, -300, 0, Mode.FOLLOW),
        (4000, 300, 0, Mode.FOLLOW),
        (2000, -300, 0, Mode.HOLD),
        (2000, -300, -100, Mode.HOLD),
        (2000, 300, 800, Mode.CHARGE),
        (2000, -300, -800, Mode.DISCHARGE),
        (2000, 300, 0, Mode.DISCHARGE),
    ],
)
def test_a_battery_follows_the_meter_unless_its_plan_differs(
    stored_wh, surplus_wh, planned_wh, mode
):
    planned = path([STORAGE], stored_wh * 10**6, [planned_wh])
    assert choose_modes([STORAGE], stored_wh * 10**6, [surplus_wh], planned, [0]) == [mode]


@pytest.mark.parametrize(
    ("mode", "planned_wh", "net_wh", "setpoints_wh"),
    [
        (Mode.FOLLOW, 0, 0, [-900, -100, 100, 900]),
        (Mode.HOLD, 0, -300, [0, 0, 100, 900]),
        (Mode.CHARGE, 500, -800, [500, 500, 500, 900]),
        (Mode.DISCHARGE, -500, 200, [-900, -300, -100, 700]),
        (Mode.DISCHARGE, 0, 300, [-900, -100, 0, 600]),
    ],
)
def test_reactions_to_the_measured_surplus(mode, planned_wh, net_wh, setpoints_wh):
    plan = (np.full(4, value) for value in (mode, planned_wh, net_wh))
    assert compute_setpoints_wh(*plan, np.array([-900, -100, 100, 900])).tolist() == setpoints_wh
