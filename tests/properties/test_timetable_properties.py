"""A timetable ends every day, whenever and however seldom its phases are sent."""

from datetime import date, datetime, time, timedelta
from itertools import accumulate
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from msgspec.structs import replace
from tests.support.ledger_harness import MARKET, SLOT
from tests.support.timetables import TERMS, TIMETABLE, TimedBench

from gridpact.core.model import OPEN_PHASES, Phase
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.terms import Timetable
from gridpact.ledger.rules.timetable import has_lapsed, list_plans


class QuickBench(TimedBench):
    def check(self):
        """Skip the balance checks after each block, because these markets have no members."""


@st.composite
def timetables(draw):
    length_s = draw(st.sampled_from([60, 900, 3_600]))
    day_ahead = draw(st.sampled_from([0, 1]))
    clearing_s = draw(st.integers(0, length_s * 2 if day_ahead else length_s // 2))
    gate_s = clearing_s + draw(st.integers(1, 3 * length_s))
    waits_s = st.integers(0, 10 * length_s)
    open_s = gate_s + 1 + draw(waits_s)
    return length_s, Timetable(open_s, gate_s, day_ahead, clearing_s, draw(waits_s), draw(waits_s))


def price_two_days(length_s, timetable):
    bench = QuickBench(book_market(MARKET, length_s), replace(TERMS, timetable=timetable))
    bench.price_day("2023-11-14", 3)
    bench.price_day("2023-11-15", 3)
    return bench, range(SLOT, SLOT + 6 * length_s, length_s)


@settings(max_examples=40, deadline=None)
@given(timetables(), st.lists(st.floats(0, 4), max_size=25))
def test_phases_of_an_unreliable_operator_keep_every_window(drawn, pauses):
    length_s, timetable = drawn
    bench, starts = price_two_days(length_s, timetable)
    first_s = SLOT - timetable.open_s
    visits_s = list(accumulate((int(pause * length_s) for pause in pauses), initial=first_s))
    visits_s += [visits_s[-1] + 30 * length_s, visits_s[-1] + 60 * length_s]
    entered_s = {}
    for bench.now_s in visits_s:
        for due in bench.run_until(bench.now_s, "val-1"):
            entered_s |= {(start_s, due.phase): bench.now_s for start_s in due.starts}
    assert list_plans(bench.view, bench.market) == []
    for index, start_s in enumerate(starts):
        times_s = [entered_s[start_s, phase] for phase in OPEN_PHASES]
        assert times_s == sorted(times_s)
        _, closed_s, cleared_s, delivered_s, _, _, final_s = times_s
        day_s = starts[index // 3 * 3]
        delivery_s = day_s if timetable.day_ahead else start_s
        assert closed_s >= delivery_s - timetable.gate_s
        assert has_lapsed(bench.view, MARKET, start_s) == (cleared_s >= delivery_s)
        assert cleared_s >= min(delivery_s, closed_s + timetable.clearing_s)
        assert delivered_s >= start_s + length_s
        assert final_s >= day_s + 3 * length_s + timetable.readings_s
        assert final_s >= delivered_s + timetable.grace_s


@settings(max_examples=25, deadline=None)
@given(timetables())
def test_no_slot_lapses_under_a_punctual_operator(drawn):
    bench, starts = price_two_days(*drawn)
    bench.run_until(SLOT + 100 * drawn[0])
    assert all(bench.slot(start_s).phase == Phase.FINAL for start_s in starts)
    assert not any(has_lapsed(bench.view, MARKET, start_s) for start_s in starts)


@pytest.mark.parametrize(
    ("day", "hours", "length_s"),
    [("2026-03-29", 23, 3_600), ("2026-10-25", 25, 7_200), ("2026-10-25", 25, 60)],
)
def test_missed_days_take_seven_phases_each_across_a_clock_change(day, hours, length_s):
    days = [date.fromisoformat(day) + timedelta(offset) for offset in range(3)]
    zone = ZoneInfo("Europe/Vienna")
    midnights_s = [int(datetime.combine(day, time(), zone).timestamp()) for day in days]
    assert midnights_s[1] - midnights_s[0] == hours * 3_600
    terms = replace(
        TERMS, first_day=day, start_s=midnights_s[0], timetable=replace(TIMETABLE, clearing_s=0)
    )
    bench = QuickBench(book_market(MARKET, length_s), terms)
    for index in range(2):
        slots, rest_s = divmod(midnights_s[index + 1] - midnights_s[index], length_s)
        bench.price_day(str(days[index]), slots, length_s + rest_s)
    plan = bench.plan(midnights_s[0])
    assert plan.compute_due_s(Phase.DELIVERED, plan.starts[-1]) == midnights_s[1]
    bench.now_s = midnights_s[2] + 86_400
    sent = bench.run_until(bench.now_s + TIMETABLE.grace_s)
    assert sorted(due.phase for due in sent) == sorted(OPEN_PHASES * 2)
