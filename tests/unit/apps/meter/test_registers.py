"""Tracking cumulative registers through gaps, outliers and resets."""

from hypothesis import given
from hypothesis import strategies as st

from gridpact.apps.meter.registers import (
    Boundary,
    Limits,
    RegisterState,
    Sample,
    advance,
    rewind,
    start_tracking,
)
from gridpact.apps.meter.slots import Register
from gridpact.apps.meter.tracking import track_message
from gridpact.operations.agents.history import Direction

LIMITS = Limits(900, 100_000)
START_MS = 1_700_000_100_000 // 900_000 * 900_000
KWH = 1_000_000
IMPORT = Register(Direction.IMPORT, "in")


def replay(*rows, limits=LIMITS):
    """Track (seconds, kWh) readings; return the state, the boundaries and the warnings."""
    state, boundaries, warnings = None, [], []
    for at_s, kwh in rows:
        states = {} if state is None else {IMPORT: state}
        at_ms = START_MS + round(at_s * 1000)
        update = track_message(states, at_ms, {IMPORT: round(kwh * KWH)}, limits).get(IMPORT)
        if update is None:
            continue
        state, boundaries = update.state, [*boundaries, *update.boundaries]
        warnings += [update.warning] if update.warning else []
    return (
        state,
        [boundary._replace(at_s=boundary.at_s - START_MS // 1000) for boundary in boundaries],
        warnings,
    )


def test_boundary_is_interpolated_between_close_readings():
    state, boundaries, _ = replay((890, 10), (910, 10.02))
    assert boundaries == [Boundary(900, 10_010_000, estimated=False, lost=False)]
    assert state.total_milliwh == 10_020_000


def test_gap_is_interpolated_and_marked_as_estimated():
    _, boundaries, warnings = replay((0, 5), (3600, 9))
    assert [
        (boundary.at_s, boundary.total_milliwh, boundary.estimated) for boundary in boundaries
    ] == [
        (0, 5_000_000, False),
        (900, 6_000_000, True),
        (1800, 7_000_000, True),
        (2700, 8_000_000, True),
        (3600, 9_000_000, False),  # read at that very moment
    ]
    assert warnings == []


def test_gap_without_an_increase_is_measured():
    _, boundaries, _ = replay((10, 5), (3000, 5))
    assert [boundary.estimated for boundary in boundaries] == [False] * 3


def test_single_zero_is_ignored():
    """Devices report a zero when they start."""
    state, _, warnings = replay((10, 500), (20, 0), (30, 500.01))
    assert state.total_milliwh == 500_010_000
    assert warnings == ["ignored an implausible reading of 0.000 kWh"]


def test_single_outlier_is_ignored():
    state, _, warnings = replay((10, 500), (20, 9e6), (30, 500.01))
    assert (state.total_milliwh, len(warnings)) == (500_010_000, 1)


def test_counting_continues_after_a_reset():
    state, boundaries, warnings = replay((880, 500), (890, 0.01), (910, 0.03))
    assert state.total_milliwh == 500_000_000  # Counting restarts at the second reading.
    assert boundaries == [Boundary(900, 500_000_000, estimated=False, lost=True)]
    assert len(warnings) == 1


def test_initial_value_of_a_replacement_meter_is_not_energy():
    for first in (12_000, 300, 0.4):
        state, _, _ = replay((880, 500), (890, first), (900, first + 0.01), (910, first + 0.02))
        assert state.total_milliwh == 500_010_000


def test_readings_that_are_not_newer_are_ignored():
    first, _, _ = replay((100, 5))
    again, boundaries, _ = replay((100, 5), (100, 6), (50, 7))
    assert (again, boundaries) == (first, [])


def test_energy_of_a_very_long_gap_is_assigned_to_no_slot():
    state, boundaries, warnings = replay((10, 5), (40 * 86_400 + 10, 905))
    assert (state.total_milliwh, boundaries) == (905_000_000, [])
    assert warnings == ["no reading for 40 days: 900.000 kWh are not assigned to any slot"]


def test_step_of_one_kwh_counts_once_it_is_confirmed():
    assert replay((10, 5), (11, 6))[0].total_milliwh == 5 * KWH
    assert replay((10, 5), (11, 6), (12, 6))[0].total_milliwh == 6 * KWH


def test_rewinding_redistributes_energy():
    """The clock was two hours behind, so the energy since then belongs to those hours."""
    state, boundaries, _ = replay((0, 5), (100, 7))
    rewound = rewind(state, START_MS, boundaries[0].total_milliwh, 7_000_000)
    update = advance(rewound, START_MS, Sample(START_MS + 7_200_000, 9_000_000), LIMITS)
    assert [boundary.total_milliwh for boundary in update.boundaries] == [
        5_000_000 + 500_000 * n for n in range(1, 9)
    ]


@given(st.lists(st.tuples(st.integers(1, 4000), st.integers(0, 20_000)), min_size=1, max_size=60))
def test_slots_add_up_to_the_register(steps):
    """For any timing of the readings, no mWh is lost, invented or counted twice."""
    at_ms, milliwh = START_MS, 7_000_000
    state = start_tracking(Sample(at_ms, milliwh), LIMITS).state
    boundaries = [Boundary(at_ms // 1000, milliwh, estimated=False, lost=False)]
    for seconds, rise in steps:
        at_ms, milliwh = at_ms + seconds * 1000, milliwh + rise
        update = track_message({IMPORT: state}, at_ms, {IMPORT: milliwh}, LIMITS)[IMPORT]
        state, boundaries = update.state, [*boundaries, *update.boundaries]
    assert isinstance(state, RegisterState)
    assert [boundary.at_s for boundary in boundaries] == list(
        range(START_MS // 1000, at_ms // 1000 + 1, 900)
    )
    totals = [*(boundary.total_milliwh for boundary in boundaries), state.total_milliwh]
    assert totals == sorted(totals)
    assert totals[-1] == milliwh
