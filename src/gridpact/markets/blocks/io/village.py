"""The built-in village with deferrable loads added, as an example of block orders."""

from dataclasses import replace
from typing import TYPE_CHECKING

from gridpact.core.model.assets import DailyWindow, Planning
from gridpact.core.model.members import DeferrablePattern, HomePattern
from gridpact.simulation.scenario.loader import builtin_scenario, load_scenario

if TYPE_CHECKING:
    from pathlib import Path

    from gridpact.core.model import Scenario

DAYTIME = DailyWindow(frozenset(range(7)), 8 * 60, 20 * 60)
WASHER = DeferrablePattern(
    name="washer", energy_wh=1_200, power_w=800, interruptible=False, window=DAYTIME
)
CAR = DeferrablePattern(
    name="car", energy_wh=9_000, power_w=3_000, interruptible=False, window=DAYTIME
)
LOADS = ((4, WASHER), (11, CAR))
"""Pairs (n, load): every n-th member owns the load."""


def village_scenario(source: Path | None, _: int = 1) -> Scenario:
    """Give every fourth member a washing machine and every eleventh a car to charge.

    Args:
        source: a scenario file, which is loaded unchanged; None for the built-in village.
    """
    if source is not None:
        return load_scenario(source)
    village = builtin_scenario()
    members = []
    for number, member in enumerate(village.members, 1):
        loads = tuple(load for every, load in LOADS if number % every == 0)
        if loads:
            home = member.home or HomePattern(planning=Planning.SELF_CONSUMPTION)
            home = replace(home, deferrable=(*home.deferrable, *loads))
            members.append(replace(member, home=home))
        else:
            members.append(member)
    return replace(village, members=tuple(members), mechanism="blocks")
