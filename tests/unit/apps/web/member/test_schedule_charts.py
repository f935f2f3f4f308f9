"""The curve of a battery's plan, and the runs of batteries, loads and generators."""

from datetime import UTC, datetime

from gridpact.apps.web.member.schedule_charts import summarize_battery, summarize_devices
from gridpact.apps.web.member.time_axis import TimeAxis
from gridpact.core.model import Storage
from gridpact.core.text.translation import Translator
from gridpact.markets.microgrid.agents.battery_plan import BatteryPlan, Level, trace_levels
from gridpact.operations.agents.dispatch import Dispatch

HOUR_S, KWH = 3600, 10**9
AXIS = TimeAxis(datetime.fromtimestamp(HOUR_S // 2, UTC), Translator("en"))
STORAGE = Storage(4_000, 1000, 1000, 2 * KWH, 10 * KWH, 0, 0)
"""10 kWh without losses, of which 2 kWh are the reserve."""


def trace(content_kwh, changes_kwh):
    changes = {hour * HOUR_S: kwh * KWH for hour, kwh in enumerate(changes_kwh)}
    return trace_levels(STORAGE, AXIS.now_s, content_kwh * KWH, changes, HOUR_S)


def test_a_battery_stops_when_it_is_full_or_at_its_reserve():
    levels = [(level.time_s / HOUR_S, level.stored_wh / 1000) for level in trace(7, [4, 4, -10])]
    assert levels == [(0.5, 7), (1, 9), (1.25, 10), (2, 10), (2.8, 2), (3, 2)]
    assert {level.stored_wh for level in trace(1, [-4, -4])} == {1_000}


def test_a_plan_has_runs_and_a_solid_line_only_where_it_is_agreed():
    summary = summarize_battery(BatteryPlan(10_000, trace(4, [4, 4, 0, -3, -3]), HOUR_S), AXIS)
    assert summary.runs == [
        Dispatch(AXIS.now_s, 2 * HOUR_S, "charge", 6_000),
        Dispatch(3 * HOUR_S, 5 * HOUR_S, "discharge", 6_000),
    ]
    paths = {mark.attributes.get("class"): mark.attributes.get("d") for mark in summary.plot.marks}
    assert paths["l-community"] == "M2.08,60.0 4.17,40.0"
    assert paths["l-community expected"].startswith("M4.17,40.0 8.33,0.0 ")


def test_an_idle_battery_names_its_next_start():
    waiting = summarize_battery(BatteryPlan(10_000, trace(4, [0, 0, -1]), HOUR_S), AXIS)
    assert waiting.headline.parameters == {"time": "02:00"}
    unplanned = BatteryPlan(10_000, [Level(AXIS.now_s, 0)], AXIS.now_s)
    assert summarize_battery(unplanned, AXIS).runs == []
    rounded = BatteryPlan(10_000, [Level(AXIS.now_s, 0), Level(HOUR_S, 1)], HOUR_S)
    assert summarize_battery(rounded, AXIS).runs == []


def test_devices_are_joined_by_action_and_cut_at_the_end_of_the_axis():
    entries = [
        Dispatch(hour * HOUR_S, (hour + 1) * HOUR_S, action, 500)
        for hour in (23, 24)
        for action in ("buy", "run load", "run generator")
    ]
    summary = summarize_devices(entries, AXIS)
    assert summary.runs == [
        Dispatch(23 * HOUR_S, 25 * HOUR_S, action, 1_000)
        for action in ("run generator", "run load")
    ]
    (band,) = (mark for mark in summary.plot.marks if mark.attributes["class"] == "f-community")
    assert (band.attributes["x"], band.attributes["width"]) == ("95.83%", "4.17%")
    assert summarize_devices(entries[:1], AXIS) is None
