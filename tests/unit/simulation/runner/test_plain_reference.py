"""The plain controller becomes a home's baseline only if it is cheaper for the same service."""

from dataclasses import replace

import pytest
from tests.properties.test_studies import BATTERY_HOME

from gridpact.core.model import HomeResult
from gridpact.core.model.assets import Planning, Shortfall
from gridpact.simulation.runner.plain_reference import HomeOutcome, is_plain_better

HOME = replace(BATTERY_HOME, battery=replace(BATTERY_HOME.battery, wear_micro_per_kwh=100_000))
TOTALS = HomeResult("anna", Planning.PLAIN, *[0] * 10, (), heat_pump_wh=10, heat_wh=30)


@pytest.mark.parametrize(
    ("planned", "plain", "needed_cents"),
    [
        ({}, {}, 1),
        ({"stored_left_wh": 1000}, {}, 31),
        ({"heat_left_wh": 3000}, {}, 31),
        ({"flexible_wh": 1000}, {}, 31),
        ({}, {"unfinished_wh": 1000}, 31),
        ({}, {"discharged_wh": 1000}, 11),
        ({"stored_left_wh": 1000, "unfinished_wh": 1000}, {}, 1),
        ({"unfinished_wh": 1000}, {}, 1),
        ({}, {"cold_mkh": 1}, None),
        ({}, {"shortfalls": (Shortfall("anna", "car", 0, 1),)}, None),
    ],
)
def test_the_saving_must_cover_all_that_the_bill_omits(planned, plain, needed_cents):
    def is_enough(cents):
        dearer = HomeOutcome(cents * 10**7, replace(TOTALS, **planned))
        return is_plain_better(HOME, dearer, HomeOutcome(0, replace(TOTALS, **plain)), 300_000)

    assert next(filter(is_enough, range(-100, 100)), None) == needed_cents
