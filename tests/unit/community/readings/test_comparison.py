"""The comparison of the ledger's readings with the grid operator's values."""

import numpy as np
import pytest
from msgspec.structs import replace

from gridpact.community.readings.comparison import compare_day
from gridpact.community.readings.operator_values import OperatorValues
from gridpact.energy.metering.types import Flag
from gridpact.ledger.days.checks import Reason
from gridpact.ledger.days.types import MarkedPoint

WH = list(range(100, 124))
OTHER = [1, *WH[1:]]
ZEROS = [0] * 24
TAKER = MarkedPoint("point-a", WH, [], [], [], [], [], [])
PLANT = replace(TAKER, taken_wh=[], given_wh=WH)


def deliver(wh=WH, first=Flag.MEASURED, *, shared=None, **fields):
    """Return a day's consumption, whose first interval has the flag `first`."""
    flags = np.array([first] + [0] * (len(wh) - 1), np.uint8)
    shared_wh = None if shared is None else np.array(shared)
    return OperatorValues(0, False, False, False, np.array(wh), shared_wh, flags)._replace(**fields)


def compare(point, *deliveries):
    values = [item._replace(delivery=number) for number, item in enumerate(deliveries)]
    differences = compare_day([point], {"a": values}, is_shared=False)
    return differences[0].reason if differences else None


CASES = {
    "equal": (TAKER, [deliver()], None),
    "one value": (TAKER, [deliver(OTHER)], Reason.DIFFERENT),
    "a consumer as a plant": (PLANT, [deliver()], Reason.NOT_IN_FILES),
    "open direction": (PLANT, [deliver(is_direction_open=True)], None),
    "unused direction": (TAKER, [deliver(), deliver(OTHER, feeds_in=True)], None),
    "added feed-in": (replace(TAKER, given_wh=WH), [deliver()], Reason.DIFFERENT),
    "no feed-in in a table": (replace(TAKER, given_wh=ZEROS), [deliver()], None),
    "no message of the feed-in": (
        replace(TAKER, given_wh=ZEROS),
        [deliver(is_message=True)],
        Reason.NOT_IN_FILES,
    ),
    "allocation": (replace(TAKER, allocated_wh=OTHER), [deliver(shared=OTHER)], None),
    "other allocation": (
        replace(TAKER, allocated_wh=WH),
        [deliver(shared=OTHER)],
        Reason.DIFFERENT,
    ),
    "allocation left out": (TAKER, [deliver(shared=OTHER)], Reason.DIFFERENT),
    "allocation invented": (replace(TAKER, allocated_wh=WH), [deliver()], Reason.DIFFERENT),
    "a table after a report": (
        replace(TAKER, allocated_wh=WH),
        [deliver(shared=WH), deliver(OTHER)],
        None,
    ),
    "mark": (replace(TAKER, substitute=[0]), [deliver(WH, Flag.SUBSTITUTE)], None),
    "mark left out": (TAKER, [deliver(WH, Flag.PROVISIONAL)], Reason.DIFFERENT),
    "mark invented": (replace(TAKER, provisional=[0]), [deliver()], Reason.DIFFERENT),
    "filled gap": (replace(TAKER, estimated=[0]), [deliver(OTHER, Flag.MISSING)], Reason.ESTIMATED),
    "filled day": (replace(TAKER, estimated=list(range(24))), [], Reason.ESTIMATED),
    "estimate of a known value": (
        replace(TAKER, estimated=[0]),
        [deliver(OTHER)],
        Reason.DIFFERENT,
    ),
    "hidden gap": (TAKER, [deliver(WH, Flag.FILLED)], Reason.NOT_IN_FILES),
    "absent day": (TAKER, [], Reason.NOT_IN_FILES),
    "correction": (TAKER, [deliver(OTHER), deliver()], None),
    "ignored correction": (TAKER, [deliver(), deliver(OTHER)], Reason.DIFFERENT),
    "partial correction": (
        replace(TAKER, taken_wh=[WH[0], *ZEROS[1:]]),
        [deliver(), deliver(ZEROS, Flag.MISSING)],
        None,
    ),
    "ignored partial correction": (
        TAKER,
        [deliver(), deliver(ZEROS, Flag.MISSING)],
        Reason.DIFFERENT,
    ),
    "incomplete message": (TAKER, [deliver(), deliver(ZEROS, Flag.MISSING, is_message=True)], None),
    "provisional after final": (TAKER, [deliver(), deliver(OTHER, Flag.PROVISIONAL)], None),
    "final value in no file": (TAKER, [deliver(OTHER, Flag.PROVISIONAL)], Reason.DIFFERENT),
}


@pytest.mark.parametrize("case", CASES)
def test_a_point_is_confirmed_only_as_an_import_would_write_it(case):
    point, deliveries, reason = CASES[case]
    assert compare(point, *deliveries) == reason


@pytest.mark.parametrize("is_report", [False, True])
def test_a_day_may_come_in_two_files(is_report):
    evening = deliver(OTHER, Flag.MISSING, shared=OTHER if is_report else None)
    night_wh = [WH[0], *ZEROS[1:]]
    flags = np.array([0] + [Flag.MISSING] * 23, np.uint8)
    night = deliver(night_wh, flags=flags, shared=night_wh if is_report else None)
    point = replace(TAKER, allocated_wh=WH if is_report else [])
    assert compare(point, night, evening) is None
    assert compare(point, evening, deliver(), night) is None


def test_an_invented_point_is_no_estimate():
    point = replace(PLANT, estimated=list(range(24)))
    assert compare_day([point], {}, is_shared=False)[0].reason == Reason.NOT_IN_FILES


def test_one_meter_under_two_ids_is_not_confirmed():
    points = [TAKER, replace(TAKER, point="point-000007-a")]
    assert compare_day(points[1:], {"a": [deliver()]}, is_shared=False) == []
    assert len(compare_day(points, {"a": [deliver()]}, is_shared=False)) == 2


def test_sums_need_a_shared_day_and_a_meter_with_the_longer_interval():
    summed, hourly = replace(TAKER, taken_wh=[40] * 24), replace(TAKER, point="point-b")
    values = {"a": [deliver([10] * 96)], "b": [deliver()]}
    assert compare_day([summed, hourly], values, is_shared=True) == []
    for points, is_shared in (([summed, hourly], False), ([summed], True)):
        (difference,) = compare_day(points, values, is_shared=is_shared)
        assert (difference.point, difference.reason) == ("point-a", Reason.DIFFERENT)
