"""Totals and summary sentences for the network, households, forecasts and carbon of a run."""

from collections.abc import Sequence
from dataclasses import dataclass
from math import isclose, isnan

import polars as pl

from gridpact.core.model import CreditResult, Forecasting, RunResult
from gridpact.core.model.grid import LimitKind, Violation
from gridpact.core.model.outside_checks import SpotCheck
from gridpact.core.registry import MARKETS, Feature
from gridpact.core.text.amounts import counted, energy_text, fixed, real_text
from gridpact.core.text.formatting import NO_BREAK
from gridpact.core.units import UG_PER_G, UG_PER_KG
from gridpact.simulation.reports.export.carbon_columns import (
    CARBON_SLOTS,
    CARBON_STATEMENTS,
    CONTRACTUAL,
)
from gridpact.simulation.reports.export.columns import BRANCHES, BUSES, CUTS, GRID_SLOTS, VIOLATIONS
from gridpact.simulation.reports.export.tables import START, frame_of
from gridpact.simulation.reports.timeline import LOADING

NOMINAL_PU = 1.0
SAME_CARBON = 1e-6
"""Relative difference up to which two traces agree; the masks cost a few digits."""

NO_CURTAILMENT = "nothing; this market does not curtail"


@dataclass(frozen=True, slots=True)
class GridTotals:
    """Network totals and extremes over all slots; None where a slot's value is unknown."""

    slots: int
    converged_slots: int
    vm_min_pu: float | None
    vm_max_pu: float | None
    loading_max_percent: float | None
    loading_max_branch: str
    losses_wh: float | None
    from_outside_wh: float | None
    """Energy exchanged with the external grids, + = into the network."""
    curtailed_wh: int
    cuts: int
    most_cut_at: str
    """Branch or bus that caused the most curtailment; empty if there was none."""
    violations: int | None
    violated_slots: int
    """Number of slots with a violation, excluding slots without a power flow solution."""

    @property
    def is_complete(self) -> bool:
        """Whether the power flow of every slot has a solution."""
        return self.converged_slots == self.slots

    @property
    def has_curtailed(self) -> bool:
        """Whether any energy was curtailed."""
        return bool(self.cuts or self.curtailed_wh)


def clear_if_unsolved(grid_slots: pl.DataFrame) -> pl.DataFrame:
    """Return the table `grid_slots` for totals: empty if a slot has no power flow solution.

    Such slots have the highest load, so a total of the others would favour an overloaded grid.
    """
    return grid_slots.clear() if grid_slots["vm_min_pu"].has_nulls() else grid_slots


def grid_totals(result: RunResult) -> GridTotals | None:
    """Return sums and extremes over all slots; None without a network."""
    if result.grid is None:
        return None
    slots, cuts = frame_of(result, GRID_SLOTS), frame_of(result, CUTS)
    curtailed_by_element = cuts.group_by("bound_by").agg(pl.col("curtailed_wh").sum())
    most_curtailed = curtailed_by_element.sort(
        "curtailed_wh", "bound_by", descending=[True, False]
    )["bound_by"]
    solved = clear_if_unsolved(slots)
    by_loading = solved.drop_nulls(LOADING).sort(LOADING, descending=True, maintain_order=True)
    violations = frame_of(result, VIOLATIONS).filter(pl.col("kind") != "collapse")
    totals = slots.select(
        pl.col("vm_min_pu").count().alias("converged_slots"),
        pl.sum("curtailed_wh"),
    )
    return GridTotals(
        **totals.row(0, named=True),
        **solved.select(pl.min("vm_min_pu"), pl.max("vm_max_pu")).row(0, named=True),
        slots=len(slots),
        loading_max_percent=next(iter(by_loading[LOADING]), None),
        loading_max_branch=next(iter(by_loading["loading_max_branch"]), ""),
        losses_wh=sum_in_order(solved["losses_wh"]),
        from_outside_wh=sum_in_order(solved["from_outside_wh"]),
        cuts=len(cuts),
        most_cut_at=next(iter(most_curtailed), ""),
        violations=int(solved["violations"].sum()) if len(solved) == len(slots) else None,
        violated_slots=violations[START].n_unique(),
    )


def sum_in_order(values: pl.Series) -> float | None:
    """Sum in chronological order, so that the last digit is the same on every machine."""
    return sum(values.drop_nulls().to_list()) if values.count() else None


def can_curtail(result: RunResult) -> bool:
    """Return whether the run's market has its trades routed and curtailed before delivery."""
    return Feature.FIXED_TRADES not in MARKETS[result.scenario.mechanism].lacks


def grid_sentence(result: RunResult) -> str:
    """Say whether the network carried the trades; empty without a network."""
    totals = grid_totals(result)
    if totals is None:
        return ""
    if not totals.converged_slots:
        return "The power flow found no solution in any slot, so nothing is known about the lines."
    words = [
        _describe_curtailment(result, totals),
        _describe_unsolved_slots(totals),
        _describe_violations(totals),
    ]
    return " ".join(word for word in words if word)


def describe_overload(result: RunResult) -> str:
    """Qualify the gains of a run that exceeds its network's limits; empty if it does not."""
    totals = grid_totals(result)
    if totals is None or (totals.is_complete and not totals.violated_slots):
        return ""
    slots = counted(totals.slots, "slot")
    if totals.is_complete:
        return (
            f"Grid limits are violated in {totals.violated_slots:,} of {slots}, which the gains "
            "do not price."
        )
    return (
        f"The grid cannot carry the load in {totals.slots - totals.converged_slots:,} of {slots}. "
        "The gains assume that it can."
    )


def _describe_curtailment(result: RunResult, totals: GridTotals) -> str:
    loading = (
        f"the highest loading was {real_text(totals.loading_max_percent, 1)}{NO_BREAK}%, "
        f"at {totals.loading_max_branch}"
        if totals.loading_max_percent is not None
        else "no line has a known rating"
    )
    if totals.has_curtailed:
        at = f", most at {totals.most_cut_at}" if totals.most_cut_at else ""
        return (
            f"The grid could not carry {counted(totals.cuts, 'trade')} in full: "
            f"{energy_text(totals.curtailed_wh)} were curtailed{at}."
        )
    if not totals.is_complete:
        return ""
    has_trades = can_curtail(result) and any(slot.state.trades for slot in result.slots)
    if has_trades and not totals.violated_slots:
        return f"The lines carried every trade; {loading}."
    return f"{loading[0].upper()}{loading[1:]}."


def _describe_unsolved_slots(totals: GridTotals) -> str:
    missing = totals.slots - totals.converged_slots
    if not missing:
        return ""
    return (
        f"In {counted(missing, 'slot')} the power flow found no solution, so the run's losses, "
        "voltage range and highest loading are unknown."
    )


def _describe_violations(totals: GridTotals) -> str:
    if not totals.violated_slots:
        return ""
    slots = counted(totals.violated_slots, "slot")
    despite = " even with curtailment" if totals.has_curtailed else ""
    return f"In {slots} a limit was violated{despite}."


def violation_text(violation: Violation) -> str:
    """Describe a limit violation, without its slot."""
    if violation.kind == LimitKind.COLLAPSE:
        at = f" near {violation.element}" if violation.element else ""
        return f"no solution: the grid cannot carry the load{at}"
    if violation.kind == LimitKind.LOADING:
        return (
            f"{violation.element} is loaded to {real_text(violation.value, 1)}{NO_BREAK}%, above "
            f"{real_text(violation.limit, 1)}{NO_BREAK}%"
        )
    side = "below" if violation.kind == LimitKind.UNDERVOLTAGE else "above"
    return (
        f"{violation.element} is at {real_text(violation.value, 4)}{NO_BREAK}pu, {side} "
        f"{real_text(violation.limit, 4)}{NO_BREAK}pu"
    )


def fullest_branches(result: RunResult, count: int) -> list[tuple[str, float]]:
    """Return the most heavily loaded branches with a known rating, and their peak loading."""
    rated = frame_of(result, BRANCHES).drop_nulls()
    return rated.sort(LOADING, "branch", descending=[True, False]).head(count).rows()


def farthest_buses(result: RunResult, count: int) -> list[tuple[str, float, float]]:
    """Return the buses with the largest voltage deviation, and their minimum and maximum."""
    ends = (pl.col("vm_min_pu", "vm_max_pu") - NOMINAL_PU).abs()
    live = frame_of(result, BUSES).drop_nulls()
    return live.sort(-pl.max_horizontal(ends), "bus").head(count).rows()


def is_naive_forecast(result: RunResult) -> bool:
    """Return whether a run used the naive forecast, so that a comparison with it says nothing."""
    is_same = result.forecast.mae_wh == result.forecast.naive_mae_wh
    return is_same and result.scenario.forecasting == Forecasting.SEASONAL_NAIVE


def forecast_sentence(result: RunResult) -> str:
    """Say how good the forecasts were; empty when nothing was compared."""
    errors = result.forecast
    if not errors.values:
        return ""
    words = (
        "The mean absolute error of a member's forecast for one slot was "
        f"{real_text(errors.mae_wh, 0)}{NO_BREAK}Wh"
    )
    if is_naive_forecast(result):
        return f"{words}."
    yardstick = "the naive forecast (the same slot of an earlier day)"
    if isnan(errors.skill):
        return f"{words}; {yardstick} would have had no error."
    percent = f"{real_text(abs(100 * errors.skill), 1)}{NO_BREAK}%"
    if percent == f"0.0{NO_BREAK}%":
        return f"{words}, the same as that of {yardstick}."
    return f"{words}, {percent} {'less' if errors.skill > 0 else 'more'} than that of {yardstick}."


def credits_sentence(notes: Sequence[CreditResult]) -> str:
    """Say how many bills were corrected after they were issued."""
    members = {credit.participant_id for credit in notes}
    verb = "was corrected after it was" if len(notes) == 1 else "were corrected after they were"
    return f"{counted(len(notes), 'bill')} of {counted(len(members), 'member')} {verb} issued"


def shortfalls_text(result: RunResult) -> str:
    """Describe the number of household shortfalls and of houses below their comfort band."""
    count = sum(len(home.shortfalls) for home in result.homes)
    parts = [counted(count, "shortfall")] if count else []
    if cold := sum(home.cold_mkh > 0 for home in result.homes):
        parts.append(f"{counted(cold, 'house')} too cold")
    return "; ".join(parts) or "no shortfalls"


@dataclass(frozen=True, slots=True)
class CarbonTotals:
    """Sums over all slots, in whole Wh and micrograms."""

    slots: int
    """Number of slots that were traced."""
    imported_wh: int
    generated_wh: int
    load_wh: int
    lost_wh: int
    exported_wh: int
    imported_ug: int
    """Carbon emitted upstream of the external grids."""
    generated_ug: int
    """Carbon emitted by members' plants."""
    load_ug: int
    """Traced carbon of members' consumption."""
    lost_ug: int
    stored_ug: int
    """Carbon charged minus carbon discharged."""
    exported_ug: int
    residual_ug: int
    """Imbalance over slots, statements and storage, which must be 0."""
    contractual_bought_wh: int
    contractual_bought_ug: int
    """Market-based carbon of the energy bought from members."""
    contractual_supplied_wh: int
    contractual_supplied_ug: int
    """Market-based carbon of the energy from the supplier, at its declared factor."""


def carbon_sentence(totals: CarbonTotals) -> str:
    """Describe the traced and market-based emissions of members' consumption."""
    other_flows = f"losses {mass_text(totals.lost_ug)}, exported {mass_text(totals.exported_ug)}"
    if totals.stored_ug:
        other_flows += f", stored {mass_text(totals.stored_ug)}"
    contractual_ug = totals.contractual_bought_ug + totals.contractual_supplied_ug
    has_statements = totals.contractual_bought_wh + totals.contractual_supplied_wh > 0
    by_contract = f"; market-based {mass_text(contractual_ug)}" if has_statements else ""
    return (
        f"traced {mass_text(totals.load_ug)} for members' consumption "
        f"({intensity_text(totals.load_ug, totals.load_wh)}), {other_flows}{by_contract}"
    )


def describe_spot_check(check: SpotCheck) -> str:
    """Say whether providers confirmed the run's own trace of one slot, and how many cheated."""
    is_same = isclose(check.outsourced_t_per_h, check.traced_t_per_h, rel_tol=SAME_CARBON)
    caught = sum(row.is_blacklisted for row in check.providers)
    return (
        f"One slot was traced again under masks, with {'the same' if is_same else 'another'} "
        f"result. {caught} of {counted(len(check.providers), 'provider')} gave a wrong answer and "
        f"{'was' if caught == 1 else 'were'} blacklisted"
    )


def mass_text(carbon_ug: int) -> str:
    """Format a carbon mass in g or kg.

    >>> mass_text(170_234_576_449).split(), mass_text(5_400_000).split()
    (['170.23', 'kg'], ['5.40', 'g'])
    """
    unit, name = (UG_PER_KG, "kg") if abs(carbon_ug) >= UG_PER_KG else (UG_PER_G, "g")
    return f"{fixed(carbon_ug, unit, 2)}{NO_BREAK}{name}"


def intensity_text(carbon_ug: int, energy_wh: int) -> str:
    """Format a carbon intensity in g/kWh, or a dash if the energy is zero.

    >>> intensity_text(527_000_000, 1_000)
    '527 g/kWh'
    """
    if energy_wh == 0:
        return "-"
    return f"{fixed(carbon_ug, energy_wh * 1000, 0)} g/kWh"


def carbon_totals(result: RunResult) -> CarbonTotals | None:
    """Sum carbon over all slots; None unless every slot was traced."""
    if result.carbon is None or not result.carbon.is_complete:
        return None
    stated = frame_of(result, CARBON_STATEMENTS).select(CONTRACTUAL.split()).sum()
    return sum_carbon(frame_of(result, CARBON_SLOTS), result.carbon.residual_ug, stated.row(0))


def sum_carbon(slots: pl.DataFrame, residual_ug: int, contractual: Sequence[int]) -> CarbonTotals:
    """Sum the table `carbon_slots`; `contractual` has the totals that `CONTRACTUAL` names."""
    sums = slots.select(
        pl.col("imported_wh", "generated_wh", "load_wh", "lost_wh", "exported_wh").sum(),
        pl.col("imported_ug", "generated_ug", "load_ug", "lost_ug", "exported_ug").sum(),
        stored_ug=pl.col("charged_ug").sum() - pl.col("discharged_ug").sum(),
    )
    return CarbonTotals(
        slots=len(slots),
        residual_ug=residual_ug,
        **sums.row(0, named=True),
        **{f"contractual_{n}": v for n, v in zip(CONTRACTUAL.split(), contractual, strict=True)},
    )
