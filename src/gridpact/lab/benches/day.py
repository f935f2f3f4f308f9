"""Benchmark of the time and memory that trading days take."""

import dataclasses
from datetime import date, timedelta
from pathlib import Path

from gridpact.core.model import (
    AccountMode,
    AccountPolicy,
    MeteringPolicy,
    Reporting,
    RunResult,
    Scenario,
    SlotResult,
)
from gridpact.core.scratch import scratch_folder
from gridpact.core.units import SECONDS_PER_DAY
from gridpact.lab.benches.verify_rate import verify_rate
from gridpact.lab.resource_usage import peak_memory_mb, processor_s
from gridpact.node.engine.identity import MEMORY
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import builtin_scenario

HOUSEHOLDS = 40
FIRST_DAY = date(2016, 1, 2)
MIDSUMMER = date(2016, 7, 1)
"""The profiles cover 2016, and their first day serves as history."""

Figures = dict[str, float | int]


def bench_day(days: int = 1) -> dict[str, Figures]:
    """Run trading days of the built-in village, including power flow and batteries.

    A single day is the built-in one, run with 40 households and with all members. Longer runs use
    40 households around midsummer, with daily bills and readings in daily batches, as metering
    operators send them.

    Args:
        days: 1..365.

    Returns:
        For each case, the seconds per stage and per day, the numbers of transactions and blocks,
        the peak memory in MB after the first day and at the end, and as baseline the time that one
        core needs just to verify the signatures. A single day is also timed without a ledger.
    """
    everyone = builtin_scenario()
    generating_first = sorted(everyone.members, key=lambda member: not member.pv_column)
    some = dataclasses.replace(everyone, members=tuple(generating_first[:HOUSEHOLDS]))
    cases = (some, everyone) if days == 1 else (through_the_year(some, days),)
    figures = {}
    for scenario in cases:
        metrics = _measure(scenario)
        if days == 1:
            began = processor_s()
            metrics["in_memory_s"] = _spent_s(run_scenario(scenario, Path(), engine=MEMORY))
            metrics["in_memory_processor_s"] = processor_s() - began
        figures[f"{len(scenario.members)} members x {scenario.days} days"] = metrics
    return figures


def through_the_year(scenario: Scenario, days: int) -> Scenario:
    """Return a scenario of `days` days around midsummer, with one day of history."""
    account = AccountPolicy(AccountMode.POSTPAID, limit_micro=0, deposit_micro=0)
    members = tuple(
        dataclasses.replace(
            member, account=account, agent=dataclasses.replace(member.agent, season_days=1)
        )
        for member in scenario.members
    )
    return dataclasses.replace(
        scenario,
        members=members,
        days=days,
        first_day=max(FIRST_DAY, MIDSUMMER - timedelta(days=days // 2)),
        metering=MeteringPolicy(Reporting.METERING_OPERATOR, scenario.metering.late_permille),
    )


def _measure(scenario: Scenario) -> Figures:
    rate = verify_rate()
    per_day = SECONDS_PER_DAY // scenario.slot_length_s
    after_a_day_mb = 0

    def watch(done: int, total: int, slot: SlotResult) -> None:
        nonlocal after_a_day_mb
        if done == per_day:
            after_a_day_mb = peak_memory_mb()

    began = processor_s()
    with scratch_folder() as folder:
        result = run_scenario(scenario, folder / "ledger", watch)
        store_mb = result.sizes["store"] // 2**20
    spent_s = processor_s() - began
    ours_s = _spent_s(result)
    baseline_s = result.ledger.transactions / rate
    return {
        "slots": len(result.slots),
        "transactions": result.ledger.transactions,
        "blocks": result.ledger.height,
        "store_mb": store_mb,
        **{f"{stage}_s": seconds for stage, seconds in result.timings_s.items()},
        "processor_s": spent_s,
        "per_day_s": ours_s / scenario.days,
        "peak_memory_after_a_day_mb": after_a_day_mb,
        "peak_memory_mb": peak_memory_mb(),
        "baseline_s": baseline_s,
        "ours_s": ours_s,
        "ratio": baseline_s / ours_s,
    }


def _spent_s(result: RunResult) -> float:
    return sum(result.timings_s[stage] for stage in ("inputs", "trading", "summary"))
