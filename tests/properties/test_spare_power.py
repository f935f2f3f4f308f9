"""The takers' spare power fits into the surplus, on seeded random streets."""

from datetime import UTC, date, datetime

import numpy as np
import pytest

from gridpact.community.views.energy.day_table import ROWS, DayTable, list_slots
from gridpact.community.views.energy.public_sums import MEMBERS_MIN, sum_public_rows
from gridpact.community.views.energy_history.spare_power import divide_surplus_w
from gridpact.community.views.energy_history.visible_days import VisibleDay


def share_day(number, net_wh):
    """Share some hours pro rata, and return the day as each home sees it; + is export."""
    rows = np.zeros((len(net_wh), ROWS, net_wh.shape[1]), np.int64)
    rows[:, 0] = np.maximum(-net_wh, 0)
    rows[:, 1] = np.maximum(net_wh, 0)
    sums = rows[:, :2].sum(axis=0)
    rows[:, 2:4] = rows[:, :2] * sums.min(axis=0) // np.maximum(sums, 1)
    starts = (86_400 * number + 3600 * hour for hour in range(net_wh.shape[1]))
    times = [(start_s, start_s + 3600) for start_s in starts]
    public = list_slots(times, sum_public_rows(DayTable(times, dict(enumerate(rows)))))
    return [VisibleDay(date(1970, 1, 1 + number), public, list_slots(times, own)) for own in rows]


def sum_parts_w(net_wh, takers):
    """Add up the first homes' parts in the first hour; the shape is (days, homes, hours)."""
    homes = list(zip(*(share_day(*day) for day in enumerate(net_wh)), strict=True))
    parts_w = [divide_surplus_w(days, datetime(2026, 1, 1, tzinfo=UTC), takers) for days in homes]
    assert min(parts_w) >= 0
    return sum(parts_w[:takers])


@pytest.mark.parametrize("seed", range(40))
def test_the_parts_fit_into_what_the_others_left_over_on_the_median_day(seed):
    rng = np.random.default_rng(seed)
    net_wh = rng.integers(-4000, 5000, (7, 16, 1))
    net_wh[:, :MEMBERS_MIN] = rng.integers(-4000, -1, (7, MEMBERS_MIN, 1))
    net_wh[:, -MEMBERS_MIN:] = rng.integers(1, 4000, (7, MEMBERS_MIN, 1))
    takers = int(rng.integers(1, 17))
    median_day = sorted(net_wh, key=np.sum)[3]
    left_wh = median_day.clip(min=0).sum() + median_day[takers:].clip(max=0).sum()
    assert sum_parts_w(net_wh, takers) <= max(0, left_wh)


@pytest.mark.parametrize("seed", range(40))
def test_the_parts_never_exceed_the_export_if_sums_are_withheld(seed):
    rng = np.random.default_rng(seed)
    net_wh = rng.integers(-4000, 5000, (1, 8, 6))
    assert sum_parts_w(net_wh, int(rng.integers(1, 9))) <= net_wh[..., 0].clip(min=0).sum()


def test_using_a_part_does_not_shrink_it():
    for drawn_wh in (100, 3000, 4000):
        net_wh = np.array([-drawn_wh, *[-500] * 4, *[1000] * 5]).reshape(1, -1, 1)
        assert sum_parts_w(net_wh, 1) == 3000


def test_a_taker_is_not_offered_its_own_export():
    net_wh = np.array([9000, *[-500] * 5, *[1000] * 4]).reshape(1, -1, 1)
    assert sum_parts_w(net_wh, 1) == 1500
