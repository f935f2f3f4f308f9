"""The warning that a sweep's settings differ in unpriced energy: missed targets and stored heat."""

from typing import TYPE_CHECKING

import polars as pl

from gridpact.core.text.amounts import energy_text
from gridpact.simulation.reports.baseline import RESERVE_TOLERANCE_WH

if TYPE_CHECKING:
    from collections.abc import Sequence

_LABELS = {"missing_wh": "of missed targets", "heat_left_wh": "of heat left"}


def describe_final_energy(runs: pl.DataFrame, fields: Sequence[str]) -> str:
    """State the largest differences between runs of one seed; empty if all are small."""
    energy_wh = pl.col(*_LABELS).fill_null(0)  # Runs without devices have empty cells.
    spreads = runs.group_by("seed" if "seed" in fields else pl.lit(0)).agg(
        energy_wh.max() - energy_wh.min(), pl.min("members")
    )
    amounts = [
        f"{energy_text(max(spreads[column]))} {label} ({column})"
        for column, label in _LABELS.items()
        # Costs are shown in cents per member, so smaller differences would not show.
        if (spreads[column] > RESERVE_TOLERANCE_WH * spreads["members"]).any()
    ]
    if not amounts:
        return ""
    return (
        "Costs omit energy that differs between the settings at the end, for all members together "
        f"by up to {', '.join(amounts)}. A setting that misses more or leaves less heat looks "
        "too cheap, so price these columns of the table of runs before you compare costs."
    )
