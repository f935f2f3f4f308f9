"""Benchmark of the time and memory of studies, as sweeps and comparisons run them."""

from dataclasses import replace
from itertools import cycle
from multiprocessing import get_context
from pathlib import Path
from time import process_time
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import invariant
from gridpact.core.model import HomePattern, VehiclePattern
from gridpact.core.model.assets import DailyWindow, Planning
from gridpact.core.model.devices import HeatPump, Trips
from gridpact.lab.benches.agents import BATTERY
from gridpact.lab.benches.day import Figures, through_the_year
from gridpact.lab.resource_usage import peak_memory_mb
from gridpact.node.engine.identity import MEMORY
from gridpact.node.runtime.workers import worker_pool
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import builtin_scenario
from gridpact.simulation.study import ARRAYS, run_study, summarize_run

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Scenario

REPEAT_S = 3.0
"""Processor time for which a short case is repeated; the fastest run counts."""
CAR = VehiclePattern(
    name="car",
    capacity_wh=60_000,
    charge_w=11_000,
    charge_permille=950,
    discharge_w=0,
    discharge_permille=950,
    at_home=DailyWindow(frozenset(range(7)), 17 * 60, 7 * 60),
    arrival_wh=48_000 - Trips().mean_wh,
    needed_wh=48_000,
    trips=Trips(),
)
HOME = HomePattern(planning=Planning.PLAIN, battery=BATTERY, vehicles=(CAR,), heat_pump=HeatPump())


class Case(NamedTuple):
    """A benchmark case: the numbers of members and days to simulate, with or without a grid."""

    members: int
    days: int
    has_grid: bool = False
    has_baseline: bool = False
    """Whether the scenario is also timed on the in-memory ledger engine, as a baseline."""
    planning: str = ""
    """If given, every member has a battery, a car and a heat pump, and plans by this method."""


CASES = (
    Case(99, 1, has_baseline=True),
    Case(99, 1, has_grid=True, has_baseline=True),
    Case(100, 30),
    Case(100, 365),
    Case(1_000, 1),
    Case(10_000, 1),
    Case(1_000, 1, planning="self_consumption"),
    Case(10_000, 1, planning="self_consumption"),
    Case(1_000, 1, planning="local_market"),
)


def bench_study(cases: Sequence[Case] = CASES) -> dict[str, Figures]:
    """Run studies of the built-in village, each in a new process.

    Returns:
        For each case, the processor time of one row of a sweep in a warm process, that time per
        member and slot, and the peak memory of the process. The built-in day has the engine
        `memory` as its baseline.
    """
    figures = {}
    for case in cases:
        name = f"{case.members} members x {case.days} days{', grid' if case.has_grid else ''}"
        if case.planning:
            name += f", devices, {case.planning}"
        with worker_pool(1, get_context("spawn")) as pool:
            figures[name] = pool.submit(_measure, case).result()
    return figures


def build_scenario(case: Case) -> Scenario:
    """Return the built-in village, with copies of its members or more days if the case has them."""
    village = builtin_scenario()
    if not case.has_grid:
        village = replace(village, network=None, carbon=None)
    count = len(village.members)
    members = tuple(
        member if row < count else replace(member, participant_id=f"{member.participant_id}-{row}")
        for row, member in zip(range(case.members), cycle(village.members), strict=False)
    )
    if case.planning:
        home = replace(HOME, planning=Planning[case.planning.upper()])
        members = tuple(replace(member, home=home) for member in members)
    village = replace(village, members=members)
    if case.days == 1:
        return village
    return replace(through_the_year(village, case.days), metering=village.metering)


def _measure(case: Case) -> Figures:
    run_study(build_scenario(case._replace(members=min(case.members, 99), days=1))).sum_tables()
    scenario, times_s = build_scenario(case), list[float]()
    while True:
        started = process_time()
        study = run_study(scenario)
        totals = study.sum_tables()
        times_s.append(process_time() - started)
        if sum(times_s) >= REPEAT_S:
            break
    invariant(study.engine == ARRAYS, f"the study did not run on arrays: {study.reasons}")
    figures: Figures = {
        "slots": len(study.slots),
        "ours_s": min(times_s),
        "per_member_and_slot_us": 1e6 * min(times_s) / case.members / len(study.slots),
        "peak_memory_mb": peak_memory_mb(),
    }
    if case.has_baseline:
        started = process_time()
        expected = summarize_run(run_scenario(scenario, Path(), engine=MEMORY)).sum_tables()
        baseline_s = process_time() - started
        invariant(totals.equals(expected), "the engine memory gives other totals")
        figures |= {"baseline_s": baseline_s, "ratio": baseline_s / min(times_s)}
    return figures
