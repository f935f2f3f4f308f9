"""Benchmark of the time and memory that trading days take."""

from __future__ import annotations

import dataclasses
import resource
import sys
import tempfile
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
from gridpact.lab.benches.verify_rate import verify_rate
from gridpact.node.engine.identity import MEMORY
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.scenario import builtin_scenario

HOUSEHOLDS = 40
FIRST_DAY = date(2016, 1, 2)
MIDSUMMER = date(2016, 7, 1)
"""The profiles are of 2016, and one day of them is history."""
DAYS_MAX = 365

Figures = dict[str, float | int]


def bench_day(days: int = 1) -> dict[str, Figures]:
    """Run trading days of the built-in village, power flow and batteries included.

    One day is the built-in one, with 40 households and with all members. Several days are of 40
    households around midsummer, a bill each day, readings in day batches as meter operators send
    them.

    Args:
        days: 1..365.
    Returns:
        per case the seconds of each stage and of a day, transactions and blocks, the peak memory
        of the process so far in MB after the first day and at the end, and as baseline the time in
        which one core only checks the signatures. Of one day also the time without a ledger.
    """
    everyone = builtin_scenario()
    generating_first = sorted(everyone.members, key=lambda member: not member.pv_column)
    some = dataclasses.replace(everyone, members=tuple(generating_first[:HOUSEHOLDS]))
    cases = (some, everyone) if days == 1 else (through_the_year(some, days),)
    figures = {}
    for scenario in cases:
        found = _measured(scenario)
        if days == 1:
            began = processor_s()
            found["in_memory_s"] = _spent_s(run_scenario(scenario, Path(), engine=MEMORY))
            found["in_memory_processor_s"] = processor_s() - began
        figures[f"{len(scenario.members)} members x {scenario.days} days"] = found
    return figures


def through_the_year(scenario: Scenario, days: int) -> Scenario:
    """Return a scenario that lasts so many days around midsummer, with a day of history."""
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


def _measured(scenario: Scenario) -> Figures:
    rate = verify_rate()
    per_day = 86_400 // scenario.slot_length_s
    after_a_day_mb = 0

    def watch(done: int, total: int, slot: SlotResult) -> None:
        nonlocal after_a_day_mb
        if done == per_day:
            after_a_day_mb = peak_memory_mb()

    began = processor_s()
    with tempfile.TemporaryDirectory() as folder:
        result = run_scenario(scenario, Path(folder) / "ledger", watch)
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


def processor_s() -> float:
    """Return the processor time of this process and of those it started that have ended."""
    spent = map(resource.getrusage, (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
    return sum(one.ru_utime + one.ru_stime for one in spent)


def peak_memory_mb() -> int:
    """Return the most memory that this process has had so far."""
    kilobytes = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return kilobytes // (2**20 if sys.platform == "darwin" else 2**10)
