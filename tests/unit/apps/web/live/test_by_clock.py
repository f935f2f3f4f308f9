"""Where the slots of a live market stand in the chart of a day."""

from __future__ import annotations

from datetime import datetime
from zoneinfo import ZoneInfo

from gridpact.apps.web.market.old_day_chart import curve_by_clock

VIENNA = ZoneInfo("Europe/Vienna")


def test_a_day_that_is_known_from_the_morning_on_begins_in_the_morning():
    start_s = int(datetime(2016, 6, 9, 8, 15, tzinfo=VIENNA).timestamp())
    curve = curve_by_clock(VIENNA, 900, [(start_s, (0, 0, 170, 90)), (start_s + 900, (5, 4, 0, 0))])
    assert len(curve.given) == 96
    assert {place: wh for place, wh in enumerate(curve.given) if wh} == {33: 170}
    assert (curve.to_community[33], curve.taken[34], curve.from_community[34]) == (90, 5, 4)


def test_noon_is_in_the_middle_also_when_clocks_change():
    for day in ((2024, 3, 31), (2024, 10, 27)):
        noon_s = int(datetime(*day, 12, tzinfo=VIENNA).timestamp())
        assert curve_by_clock(VIENNA, 3600, [(noon_s, (1, 0, 0, 0))]).taken.index(1) == 12
