"""The result of a study, which sweeps and comparisons read whichever path computed it."""

from dataclasses import dataclass, field
from statistics import fmean
from typing import TYPE_CHECKING

import polars as pl

from gridpact.energy.metering.import_warnings import is_about_missing_data
from gridpact.simulation.reports.baseline import (
    FORESIGHT,
    PAIRED_COLUMNS,
    has_foresight,
    list_plain_homes,
)
from gridpact.simulation.reports.export.carbon_columns import CARBON_SLOTS
from gridpact.simulation.reports.export.columns import GRID_SLOTS, HOMES, SLOTS
from gridpact.simulation.reports.export.tables import build_frame, frame_of
from gridpact.simulation.reports.market import market_report
from gridpact.simulation.reports.off_bill import describe_off_bill_money, sum_off_bill_costs_nano
from gridpact.simulation.reports.physics import carbon_totals, clear_if_unsolved
from gridpact.simulation.reports.totals import accounts_of, elapsed_s, find_import_peak_w
from gridpact.simulation.scenario.setting_effects import is_about_setting

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.model import RunResult, Scenario
    from gridpact.core.model.results import EnergyChange
    from gridpact.simulation.reports.physics import CarbonTotals
    from gridpact.simulation.reports.totals import Account

ARRAYS = "arrays"
"""Name of the array path, where results name their engine."""

_SLOT_SUMS = (
    *("orders", "trades", "traded_wh", "turnover_nano", "load_wh", "pv_wh", "stored_wh"),
    *("spilled_wh", "curtailed_wh", "grid_import_wh", "grid_export_wh"),
)
ACCOUNT_SUMS = {
    "purchases_nano": "purchases_nano",
    "sales_nano": "sales_nano",
    "network_fees_nano": "fees_nano",
    "grid_import_nano": "grid_import_nano",
    "grid_export_nano": "grid_export_nano",
    "total_nano": "total_nano",
    "without_market_nano": "baseline_nano",
    "difference_nano": "difference_nano",
    "at_tariffs_nano": "at_tariffs_nano",
    "location_fees_nano": "location_fees_nano",
    "capacity_nano": "capacity_nano",
    "capacity_without_market_nano": "capacity_without_market_nano",
    "spilled_without_market_wh": "spilled_without_market_wh",
    "final_energy_nano": "final_energy_nano",
}
"""Columns of the table `members`, with the attributes of `Account` that they hold."""


@dataclass(frozen=True, slots=True)
class Study:
    """The totals of a run. Its data frames are the run's tables of the same names."""

    scenario: Scenario
    engine: str
    """`ARRAYS`, or the engine of the run."""
    reasons: tuple[str, ...]
    """Reasons why the array path did not cover the scenario."""
    slots: pl.DataFrame
    grid_slots: pl.DataFrame
    carbon_slots: pl.DataFrame
    homes: pl.DataFrame
    accounts: list[Account]
    """Sums of the bills and corrections of each member, by id."""
    buyer_cost_nano: int
    """Total cost of the buyers. `Gains` defines it and `seller_income_nano`."""
    seller_income_nano: int
    carbon: CarbonTotals | None
    transactions: int
    transaction_bytes: int
    rules: str
    """Description of the clearing rule."""
    why_other_gains: str
    """Explanation if the market's report shows other gains than the bills; otherwise empty."""
    warnings: tuple[str, ...]
    """Warnings about missing readings or power flows, settings and perfect foresight."""
    elapsed_s: float
    """Run time in seconds, excluding the loading of the market's solvers."""
    homes_without_market: pl.DataFrame = field(default_factory=lambda: build_frame([], HOMES))
    """`homes` in the paired run without a market."""
    buyer_baseline_nano: int = 0
    """`buyer_cost_nano` in the paired run."""
    seller_baseline_nano: int = 0
    netting_nano: int = 0
    """Part of all members' gain from covering a member's import with its own export."""
    off_bill_costs_nano: Mapping[str, int] = field(default_factory=dict)
    """Net cost of allowances, fines and certificates, by member; gains exclude it."""
    energy_changes: Mapping[str, EnergyChange] = field(default_factory=dict)
    """As in `RunResult`."""
    sources: tuple[str, ...] = ()
    """Name and hash of each data file that the run read."""

    @property
    def net_import_wh(self) -> int:
        """Sum of all members' net import over the slots that have one; no settlement defines it."""
        return -int(self.slots["metered_net_wh"].clip(upper_bound=0).sum())

    @property
    def import_peak_w(self) -> int:
        """Highest mean import power of all members together in a slot; 0 if they never import."""
        return find_import_peak_w(self.slots, "metered_net_wh")

    @property
    def import_peak_without_market_w(self) -> int:
        """The same peak in the paired run without a market."""
        return find_import_peak_w(self.slots, "net_without_market_wh")

    @property
    def carbon_ug(self) -> int | None:
        """Carbon of what members used and stored, less that of `energy_changes`, if traced."""
        if self.carbon is None:
            return None
        added_wh = sum(change.energy_wh for change in self.energy_changes.values())
        return self.carbon.load_ug + self.carbon.stored_ug - self.estimate_import_ug(added_wh)

    def estimate_import_ug(self, energy_wh: int) -> int:
        """Return the carbon of some final energy at the mean intensity of imports.

        Ours: that energy later replaces imports of its owner or of a neighbour.
        """
        return round(energy_wh * fmean(self.carbon_slots["import_mg_per_kwh"]))

    def sum_tables(self) -> pl.DataFrame:
        """Return the totals as one row; those of an empty or incomplete table are null."""
        accounts = pl.DataFrame(
            {
                column: pl.Series(
                    [getattr(account, name) for account in self.accounts], dtype=pl.Int64
                )
                for column, name in ACCOUNT_SUMS.items()
            }
        )
        flows = [
            pl.min("vm_min_pu"),
            pl.max("vm_max_pu", "loading_max_percent"),
            pl.sum("losses_wh", "violations"),
        ]
        unsolved = pl.col("vm_min_pu").null_count().cast(pl.Int64).alias("unsolved_slots")
        traced = self.carbon_slots if self.carbon else self.carbon_slots.clear()
        tables = (
            (self.slots, [pl.sum(*_SLOT_SUMS)]),
            (accounts, [pl.all().sum()]),
            (self.homes, [pl.sum("charged_wh", "discharged_wh", *PAIRED_COLUMNS)]),
            (self.homes_without_market.rename(PAIRED_COLUMNS), [pl.sum(*PAIRED_COLUMNS.values())]),
            # Rechunk first, because the rounding of a float sum depends on the chunk boundaries.
            (clear_if_unsolved(self.grid_slots).rechunk(), flows),
            (self.grid_slots, [unsolved]),
            (traced, [pl.sum("imported_ug", "load_ug")]),
        )
        parts = [
            frame.select(totals) if len(frame) else frame.select(totals).clear(1)
            for frame, totals in tables
        ]
        names = ("import_peak_w", "import_peak_without_market_w", "net_import_wh", "netting_nano")
        figures = {
            name: getattr(self, name) for name in (*names, "transactions", "transaction_bytes")
        }
        figures["plain_homes"] = len(list_plain_homes(self.homes, self.homes_without_market))
        figures["energy_change_nano"] = sum(c.value_nano for c in self.energy_changes.values())
        figures["carbon_ug"] = self.carbon_ug
        last = pl.DataFrame([figures], dict.fromkeys(figures, pl.Int64))
        return pl.concat([*parts, last], how="horizontal")


def summarize_run(result: RunResult, reasons: Sequence[str] = ()) -> Study:
    """Reduce the result of a run on an engine to a study."""
    report, accounts = market_report(result), accounts_of(result)
    gains_nano = {account.participant_id: account.difference_nano for account in accounts}
    other_gains = "" if report.gains_nano() == gains_nano else report.bills_text()
    return Study(
        scenario=result.scenario,
        engine=result.engine,
        reasons=tuple(reasons),
        slots=frame_of(result, SLOTS),
        grid_slots=frame_of(result, GRID_SLOTS),
        carbon_slots=frame_of(result, CARBON_SLOTS),
        homes=frame_of(result, HOMES),
        homes_without_market=build_frame(result.homes_without_market, HOMES),
        accounts=accounts,
        buyer_cost_nano=result.gains.buyer_cost_nano,
        seller_income_nano=result.gains.seller_income_nano,
        buyer_baseline_nano=result.gains.buyer_baseline_nano,
        seller_baseline_nano=result.gains.seller_baseline_nano,
        netting_nano=result.netting_nano,
        energy_changes=result.energy_changes,
        off_bill_costs_nano=sum_off_bill_costs_nano(result),
        sources=result.sources,
        carbon=carbon_totals(result),
        transactions=result.ledger.transactions,
        transaction_bytes=result.sizes["envelopes"] + result.sizes["payloads"],
        rules=report.rules,
        why_other_gains=" ".join(filter(None, (other_gains, describe_off_bill_money(result)))),
        warnings=(
            *filter(is_about_missing_data, result.remarks),
            *filter(is_about_setting, result.remarks),
            *([FORESIGHT] if has_foresight(result) else []),
        ),
        elapsed_s=elapsed_s(result) - result.timings_s.get("compilation", 0.0),
    )
