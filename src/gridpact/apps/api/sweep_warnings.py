"""Warnings about results that a sweep's table of runs does not show at a glance."""

from collections import Counter
from typing import TYPE_CHECKING

import polars as pl

from gridpact.apps.api.sweep_table import INPUTS, WARNINGS
from gridpact.core.text.amounts import counted, energy_text, money_with_code, real_text
from gridpact.core.units import NANO_PER_CENT
from gridpact.energy.metering.import_warnings import NO_POWER_FLOW
from gridpact.simulation.reports.baseline import AGAINST_PLAIN
from gridpact.simulation.runner.baseline import NETTING

if TYPE_CHECKING:
    from collections.abc import Sequence

SEED = "seed"
SHOWN_MAX = 5
"""Maximum number of the runs' own warnings that are repeated; their values can differ by run."""


def list_setting_warnings(runs: pl.DataFrame, fields: Sequence[str], currency: str) -> list[str]:
    """Return the warnings about idle fields, each run's settings, netting and poor planners."""
    # A seed without effect is explained beside the confidence intervals.
    idle = [field for field in fields if field != SEED and _changes_nothing(runs, fields, field)]
    notes = [f"Varying {field} changes no result: its values give equal rows." for field in idle]
    cells = filter(None, runs.get_column(WARNINGS, default=()))
    warnings = (warning for cell in cells for warning in cell.splitlines())
    # `describe_unsolved_runs` reports the missing power flows of all runs together.
    counts = Counter(warning for warning in warnings if NO_POWER_FLOW not in warning)
    notes += [
        f"In {count:,} of {len(runs):,} runs, {warning}."
        for warning, count in counts.most_common(SHOWN_MAX)
    ]
    if len(counts) > SHOWN_MAX:
        notes.append(f"See {WARNINGS} in the table of runs for {len(counts) - SHOWN_MAX:,} more.")
    if amounts_nano := list(filter(None, runs.get_column("netting_nano", default=()))):
        notes.append(
            f"In {len(amounts_nano):,} of {len(runs):,} runs, up to "
            f"{money_with_code(max(amounts_nano), currency)} of all members' gain needs no "
            f"neighbour: {NETTING}. See netting_nano in the table of runs."
        )
    if homes := list(filter(None, runs.get_column("plain_homes", default=()))):
        notes.append(
            f"In {len(homes):,} of {len(runs):,} runs, the gain of up to "
            f"{counted(max(homes), 'home')} is {AGAINST_PLAIN}. See plain_homes in the table of "
            "runs."
        )
    return notes


def describe_changed_readings(runs: pl.DataFrame, currency: str) -> str:
    """Describe the gains that members would also have at the grid's tariffs; empty if none."""
    amounts_nano = runs["at_tariffs_nano"] - runs["without_market_nano"]
    if not (gains_nano := amounts_nano.filter(amounts_nano >= NANO_PER_CENT).to_list()):
        return ""
    return (
        f"In {len(gains_nano):,} of {len(runs):,} runs, up to "
        f"{money_with_code(max(gains_nano), currency)} of all members' gain comes from homes "
        "running their devices differently with the market, which is the purpose of planners such "
        "as local_market. That part is at_tariffs_nano minus without_market_nano in the table of "
        "runs."
    )


def describe_unsolved_runs(runs: pl.DataFrame) -> str:
    """Describe the runs with slots that have no power flow solution; empty if there are none."""
    if not (counts := list(filter(None, runs["unsolved_slots"]))):
        return ""
    return (
        f"In {len(counts):,} of {len(runs):,} runs, the grid cannot carry the load of up to "
        f"{counted(max(counts), 'slot')}. Their gains assume that it can, and their violations and "
        "other grid totals are empty. Compare unsolved_slots in the table of runs."
    )


def describe_violations(runs: pl.DataFrame) -> str:
    """Describe the completely solved runs that violate grid limits; empty if there are none."""
    violating = runs.filter(pl.col("violations") > 0)
    if violating.is_empty():
        return ""
    names = ("violations", "vm_max_pu", "loading_max_percent", "curtailed_wh", "spilled_wh")
    worst = violating.select(pl.max(*names), pl.min("vm_min_pu")).row(0, named=True)
    extremes = (
        f"voltages of {real_text(worst['vm_min_pu'], 3)} to {real_text(worst['vm_max_pu'], 3)} pu "
        f"and loading up to {real_text(worst['loading_max_percent'], 1)} %"
    )
    more = "another " if runs["unsolved_slots"].sum() else ""
    text = (
        f"In {more}{len(violating):,} of {len(runs):,} runs, grid limits are violated, up to "
        f"{worst['violations']:,} times in a run, with {extremes}. Violations cost nothing"
    )
    if not worst["curtailed_wh"]:
        return f"{text}, so read the gains beside violations in the table of runs."
    return (
        f"{text}, while curtailment does; these runs curtail up to "
        f"{energy_text(worst['curtailed_wh'])} and spill up to {energy_text(worst['spilled_wh'])}. "
        "Compare violations, curtailed_wh and spilled_wh in the table of runs."
    )


def _changes_nothing(runs: pl.DataFrame, fields: Sequence[str], field: str) -> bool:
    """Return whether some runs differ only in this field, and all such runs have equal results."""
    others = [other for other in fields if other != field]
    combinations = runs.select(others).n_unique() if others else 1
    outcomes = runs.drop(field, INPUTS, WARNINGS, strict=False).n_unique()
    return outcomes == combinations < len(runs)
