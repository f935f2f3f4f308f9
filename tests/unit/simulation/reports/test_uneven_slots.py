"""Days whose last slot is longer or shorter, because clocks change: each slot has its own length.

Method: short runs around the days on which clocks change in Los Angeles (slots of 4 hours) and in
Berlin (daily slots), with places and widths worked out by hand.
"""

import dataclasses
from datetime import datetime
from zoneinfo import ZoneInfo

import msgspec
import pytest
from tests.unit.simulation.reports.pages import figures_of, parse_report, plain, trace, words

from gridpact.core.model import RunResult, Slot
from gridpact.core.text.times import lengths_text, slot_text, start_text, zone_of
from gridpact.simulation.reports.page.plots import bars_of, steps
from gridpact.simulation.reports.timeline import timeline_of

HOUR_MS = 3_600_000


def run_of(like: RunResult, zone: str, start: str, *hours: int, usual: int) -> RunResult:
    """A run of slots of these lengths, all like the first of another run."""
    first = datetime.fromisoformat(start)
    slot, start_s = like.slots[0], int(first.timestamp())
    slots = []
    for length in hours:
        day = f"{datetime.fromtimestamp(start_s, ZoneInfo(zone)):%Y-%m-%d}"
        tariff = msgspec.structs.replace(slot.state.tariff, billing_day=day)
        state = msgspec.structs.replace(slot.state, tariff=tariff)
        slots.append(dataclasses.replace(slot, slot=Slot(start_s, 3600 * length), state=state))
        start_s += 3600 * length
    scenario = dataclasses.replace(
        like.scenario, time_zone=zone, first_day=first.date(), slot_length_s=3600 * usual
    )
    return dataclasses.replace(like, scenario=scenario, slots=tuple(slots), own=None)


@pytest.fixture
def los_angeles(trading_run: RunResult) -> RunResult:
    """The last slots of 13 March 2016 and the first of the next day: 4, 3 and 4 hours."""
    evening = "2016-03-13T17:00-07:00"
    return run_of(trading_run, "America/Los_Angeles", evening, 4, 3, 4, usual=4)


@pytest.fixture
def berlin(trading_run: RunResult) -> RunResult:
    """Four days of one slot each, the third with 23 hours."""
    return run_of(trading_run, "Europe/Berlin", "2016-03-25T00:00+01:00", 24, 24, 23, 24, usual=24)


def test_a_bar_spans_its_whole_slot(los_angeles: RunResult) -> None:
    timeline = timeline_of(los_angeles)
    drawn = bars_of(timeline, "Traded", timeline.kwh("traded_wh"), "trade")
    assert (drawn["xperiod"], drawn["xperiodalignment"]) == (HOUR_MS, "middle")
    placed = [
        (x[11:16], (0.5 * HOUR_MS + offset) / HOUR_MS, width / HOUR_MS)
        for x, offset, width in zip(drawn["x"], drawn["offset"], drawn["width"], strict=True)
        if width
    ]
    # Start of the slot, then gap and width in hours.
    assert placed == [
        ("17:00", pytest.approx(0.16), pytest.approx(3.68)),
        ("21:00", pytest.approx(0.12), pytest.approx(2.76)),
        ("00:00", pytest.approx(0.16), pytest.approx(3.68)),
    ]
    assert drawn["y"] == [0.5] * 11, "the value shows in every hour of its slot"


def test_a_step_jumps_where_slots_meet(los_angeles: RunResult) -> None:
    timeline = timeline_of(los_angeles)
    drawn = steps(timeline, "Number", [1.0, 2.0, 3.0], "load", "")
    assert drawn["y"] == [1.0, *[1.0] * 4, *[2.0] * 3, *[3.0] * 4, 3.0]
    assert drawn["x"][0][11:16] == "16:00"
    assert drawn["x"][5][11:16] == "21:00"
    assert drawn["x"][8][11:16] == "00:00"
    assert timeline.bounds == ("2016-03-13 17:00:00", "2016-03-14 04:00:00")


def test_daily_slots_are_days(berlin: RunResult) -> None:
    """A day of 23 hours has its own position on the axis, and so has the next day."""
    prices = figures_of(parse_report(berlin))["prices"]
    traded = trace(prices, "Traded energy")
    assert [x[:10] for x in traded["x"]] == ["2016-03-25", "2016-03-26", "2016-03-27", "2016-03-28"]
    assert (traded["xperiod"], traded["y"]) == (24 * HOUR_MS, [0.5] * 4)
    assert prices["layout"]["xaxis"]["range"] == ["2016-03-25 00:00:00", "2016-03-29 00:00:00"]
    assert "Each step is one day" not in words(parse_report(berlin), "prices")


def test_the_page_names_the_slots_of_another_length(
    los_angeles: RunResult, berlin: RunResult, trading_run: RunResult
) -> None:
    page = parse_report(los_angeles)
    named = "of 4 hours (the last of 13 March 3 hours)"
    assert f"3 slots {named}, " in plain(page.all("header")[0].text)
    assert f"Slots3 {named}" in words(page, "method")
    assert lengths_text(berlin) == "of 24 hours (the last of 27 March 23 hours)"
    assert lengths_text(trading_run) == "of 15 minutes"
    alone = dataclasses.replace(berlin, slots=berlin.slots[2:3])
    assert lengths_text(alone) == "of 23 hours"
    often = dataclasses.replace(berlin, slots=(berlin.slots[0], *berlin.slots[2:3] * 3))
    assert lengths_text(often) == "of 24 hours (the last of 3 days longer or shorter)"


def test_means_over_time_weigh_by_length(trading_run: RunResult) -> None:
    run = run_of(trading_run, "Europe/Berlin", "2016-03-27T00:00+01:00", 18, 5, usual=18)
    day, evening = run.slots
    tariff = msgspec.structs.replace(evening.state.tariff, retail_micro_per_kwh=530_000)
    state = msgspec.structs.replace(evening.state, tariff=tariff)
    slots = (day, dataclasses.replace(evening, state=state))
    scenario = dataclasses.replace(run.scenario, slot_length_s=86_400)
    timeline = timeline_of(dataclasses.replace(run, scenario=scenario, slots=slots))
    assert timeline.values("retail_micro") == [(18 * 300_000 + 5 * 530_000) / 23]


def test_a_slot_names_its_day_and_hours() -> None:
    berlin = zone_of("Europe/Berlin")
    assert slot_text(Slot(1_458_860_400, 86_400), berlin) == "Fri 25 March 2016, 00:00 to 24:00"
    back = Slot(1_477_785_600, 3600)
    assert slot_text(back, berlin) == "Sun 30 October 2016, 02:00 to 02:00, 1 hour"
    assert start_text(back.start_s, berlin) == "2016-10-30 02:00 UTC+02:00"
    assert start_text(back.end_s, berlin) == "2016-10-30 02:00 UTC+01:00"
    assert start_text(back.end_s + 3600, berlin) == "2016-10-30 03:00"
