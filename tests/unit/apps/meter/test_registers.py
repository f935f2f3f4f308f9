"""Registers that only rise, and all that they do besides."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from gridpact.apps.meter.registers import Count, Edge, Limits, Shown, begin, follow, rewind

LIMITS = Limits(900, 100_000)
START_MS = 1_700_000_100_000 // 900_000 * 900_000
KWH = 1_000_000


def played(*rows, limits=LIMITS):
    """(seconds after a slot's start, kWh) of each reading -> count, edges, remarks."""
    count, edges, remarks = None, [], []
    for at_s, kwh in rows:
        seen = Shown(START_MS + round(at_s * 1000), round(kwh * KWH))
        step = begin(seen, limits) if count is None else follow(count, seen, limits)
        count, edges = step.reached, [*edges, *step.edges]
        remarks += [step.remark] if step.remark else []
    return count, [edge._replace(at_s=edge.at_s - START_MS // 1000) for edge in edges], remarks


def test_a_slot_ends_between_two_near_readings():
    count, edges, _ = played((890, 10), (910, 10.02))
    assert edges == [Edge(900, 10_010_000, estimated=False, lost=False)]
    assert count.total_milliwh == 10_020_000


def test_a_gap_is_divided_evenly_and_marked():
    _, edges, remarks = played((0, 5), (3600, 9))
    assert [(edge.at_s, edge.total_milliwh, edge.estimated) for edge in edges] == [
        (0, 5_000_000, False),
        (900, 6_000_000, True),
        (1800, 7_000_000, True),
        (2700, 8_000_000, True),
        (3600, 9_000_000, False),  # read at that very moment
    ]
    assert remarks == []


def test_a_gap_in_which_a_register_stood_still_is_measured():
    _, edges, _ = played((10, 5), (3000, 5))
    assert [edge.estimated for edge in edges] == [False] * 3


def test_a_single_zero_counts_for_nothing():
    """Devices show it when they start."""
    count, _, remarks = played((10, 500), (20, 0), (30, 500.01))
    assert count.total_milliwh == 500_010_000
    assert remarks == ["left out a single reading of 0.000 kWh"]


def test_a_single_absurd_number_counts_for_nothing():
    count, _, remarks = played((10, 500), (20, 9e6), (30, 500.01))
    assert (count.total_milliwh, len(remarks)) == (500_010_000, 1)


def test_a_reset_goes_on_from_nothing():
    count, edges, remarks = played((880, 500), (890, 0.01), (910, 0.03))
    assert count.total_milliwh == 500_030_000
    assert edges == [Edge(900, 500_020_000, estimated=False, lost=True)]
    assert "from 500.000 kWh to 0.010 kWh: a reset or a new meter" in remarks[0]


def test_a_used_meter_brings_no_energy_with_it():
    for first in (12_000, 300):
        count, _, _ = played((880, 500), (890, first), (900, first + 0.01))
        assert count.total_milliwh == 500_010_000


def test_a_loss_is_that_of_one_slot():
    _, edges, _ = played((880, 500), (885, 0), (890, 0), (1790, 0.1), (1810, 0.1))
    assert [edge.lost for edge in edges] == [True, False]


def test_a_clock_that_stands_or_goes_back_changes_nothing():
    first, _, _ = played((100, 5))
    again, edges, _ = played((100, 5), (100, 6), (50, 7))
    assert (again, edges) == (first, [])


def test_months_without_a_reading_are_given_to_no_slot():
    count, edges, remarks = played((10, 5), (40 * 86_400 + 10, 905))
    assert (count.total_milliwh, edges) == (905_000_000, [])
    assert remarks == ["no reading for 40 days: 900.000 kWh are counted for no slot"]


def test_registers_of_whole_kwh_may_step():
    assert played((10, 5), (11, 6))[0].doubted is None


def test_rewinding_divides_energy_anew():
    """A clock that was two hours behind: what was counted since belongs to those hours."""
    count, edges, _ = played((0, 5), (10, 7))
    back = rewind(count, Edge(START_MS // 1000, edges[0].total_milliwh, False, False))
    step = follow(back, Shown(START_MS + 7_200_000, 9_000_000), LIMITS)
    assert [edge.total_milliwh for edge in step.edges] == [
        5_000_000 + 500_000 * n for n in range(1, 9)
    ]


@given(st.lists(st.tuples(st.integers(1, 4000), st.integers(0, 20_000)), min_size=1, max_size=60))
def test_slots_add_up_to_the_register(steps):
    """Whatever the rhythm of readings, no mWh is lost, invented or counted twice."""
    at_ms, shown = START_MS, 7_000_000
    count = begin(Shown(at_ms, shown), LIMITS).reached
    edges = [Edge(at_ms // 1000, shown, estimated=False, lost=False)]
    for seconds, rise in steps:
        at_ms, shown = at_ms + seconds * 1000, shown + rise
        step = follow(count, Shown(at_ms, shown), LIMITS)
        count, edges = step.reached, [*edges, *step.edges]
    assert isinstance(count, Count)
    assert [edge.at_s for edge in edges] == list(range(START_MS // 1000, at_ms // 1000 + 1, 900))
    totals = [*(edge.total_milliwh for edge in edges), count.total_milliwh]
    assert totals == sorted(totals)
    assert totals[-1] == shown
