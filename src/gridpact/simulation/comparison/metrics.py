"""Metrics for comparing market designs, computed from one run of each."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

import polars as pl

from gridpact.core.text.amounts import energy_text
from gridpact.core.text.times import zone_of
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.metering.import_warnings import NO_POWER_FLOW
from gridpact.simulation.comparison.statistics import compute_gini
from gridpact.simulation.reports.baseline import FORESIGHT, compare_homes
from gridpact.simulation.reports.export.columns import DELIVERED_WH
from gridpact.simulation.reports.export.tables import START
from gridpact.simulation.reports.physics import CarbonTotals, clear_if_unsolved, sum_in_order
from gridpact.simulation.reports.timeline import Timeline, build_timeline
from gridpact.simulation.reports.totals import has_export_registers
from gridpact.simulation.reports.winners import change_of
from gridpact.simulation.runner.baseline import describe_netting

if TYPE_CHECKING:
    from gridpact.simulation.study import Study

UNEQUAL_TERMS = (
    "Markets can simulate homes differently: in version 1, sharing plans devices with perfect "
    "foresight, while order books use forecasts. "
    "Each gain is against the market's own paired run, so differences between the markets' costs, "
    "peaks and gains are not due to their rules alone."
)
"""Explanation for comparisons and sweeps whose markets have different baselines."""
TARIFFS = "tariffs"
"""Name of the baseline, which has the feed-in and retail tariffs and no market."""
SHARING = "sharing"
"""The market without prices, against which the others show what they add."""


@dataclass(frozen=True, slots=True)
class MarketDay:
    """Metrics of one market's run."""

    market: str
    """Market name as accepted by `--market`, or `TARIFFS`."""
    rules: str
    """Description of the clearing rule."""
    timeline: Timeline
    gains_nano: dict[str, int]
    """Each member's gain over the paired run without a market."""
    plant_gain_nano: int
    """Gain of all members with a plant."""
    paid_nano: int
    """Amount that members paid for the slots in which they imported energy."""
    received_nano: int
    """Amount that members received for the slots in which they exported energy."""
    load_wh: int
    grid_import_wh: int
    """Energy billed to members as import from the grid."""
    traded_wh: int
    shared_later_wh: int
    """Part of `traded_wh` that no order covered and that was shared by meter afterwards."""
    net_wh: tuple[int, ...]
    """Net energy of all meters in each slot, + = export."""
    import_peak_w: int
    """Highest mean import power of all members together in a slot; 0 if they never imported."""
    import_peak_at: str
    """Local time at which that slot begins."""
    losses_wh: float | None
    """Network losses of the day; None without a network, or if a power flow has no solution."""
    carbon: CarbonTotals | None
    """Carbon totals of the day; None unless every slot was traced."""
    transactions: int
    transaction_bytes: int
    elapsed_s: float
    """Run time in seconds, excluding the loading of the market's solvers."""
    why_other_gains: str
    """Explanation if `gridpact run` reports other gains than the bills show; otherwise empty."""
    shading_gain_nano: int | None = None
    """Gain of one member from shading its quotes (see `Comparison.shading`); None if members do not
    choose their quotes."""
    engine: str = "memory"
    """`arrays` or `memory`: the path that computed the day."""
    net_without_market_wh: tuple[int, ...] = ()
    """`net_wh` of this market's paired run."""
    unpriced: tuple[str, ...] = ()
    """Unmet needs and stored heat that differ from those of the paired run."""
    paid_without_market_nano: int = 0
    """`paid_nano` of this market's paired run."""
    received_without_market_nano: int = 0
    """`received_nano` of this market's paired run."""
    charges_saved_nano: int = 0
    """Grid charges in the paired run minus those with the market."""
    final_energy_nano: int = 0
    """Part of the gain that is the value of energy left in devices, beyond the paired run's."""
    netting_nano: int = 0
    """Part of the gain from covering a member's import with its own export."""
    net_import_wh: int = 0
    """Net import of all members together, by their meters and not by their bills."""
    violations: int | None = None
    """Grid limits that remain violated, counted in each slot; None where `losses_wh` is."""
    unsolved_slots: int = 0
    """Number of slots whose power flow has no solution."""
    vm_max_pu: float | None = None
    curtailed_wh: int = 0
    spilled_wh: int = 0
    warnings: tuple[str, ...] = ()
    """Warnings about settings without effect, rejected bids and missed storage targets."""
    is_consumption_known: bool = True
    """False if a member's meter registers hide the generation that it uses itself."""
    final_energy_ug: int = 0
    """Carbon of the imports that the energy left in devices replaces, beyond the paired run's."""

    @property
    def carbon_ug(self) -> int | None:
        """Carbon of what members used and stored, less `final_energy_ug`; None if not traced."""
        if self.carbon is None:
            return None
        return self.carbon.load_ug + self.carbon.stored_ug - self.final_energy_ug

    @property
    def gain_nano(self) -> int:
        """Gain of all members together."""
        return sum(self.gains_nano.values())

    @property
    def worst_off(self) -> tuple[str, int]:
        """The member with the smallest gain, and that gain; ties are broken by id."""
        return min(sorted(self.gains_nano.items()), key=lambda item: item[1], default=("", 0))

    @property
    def losers(self) -> list[str]:
        """Ids of the members who lost a visible amount, the largest loss first."""
        losing = (name for name, nano in self.gains_nano.items() if change_of(nano) < 0)
        return sorted(losing, key=lambda name: (self.gains_nano[name], name))

    @property
    def gini_permille(self) -> int | None:
        """Gini coefficient of the members' gains; see the function `gini_permille`."""
        return gini_permille(list(self.gains_nano.values()))

    @property
    def self_sufficiency_permille(self) -> int | None:
        """Share of consumption not bought from the grid; None if consumption is 0 or unknown."""
        if self.load_wh == 0 or not self.is_consumption_known:
            return None
        return 1000 - round(1000 * self.grid_import_wh / self.load_wh)


@dataclass(frozen=True, slots=True)
class Comparison:
    """Results of the same day in every applicable market."""

    scenario: str
    day: str
    """The compared day, formatted for display."""
    begins: str
    """The scenario's first day, formatted, if a different day is compared; otherwise empty."""
    seed: int
    currency: str
    members: int
    slots: int
    days: tuple[MarketDay, ...]
    """The baseline first, unless it was rejected, then the markets in the order of `MARKETS`."""
    refused: dict[str, tuple[str, ...]]
    """Skipped markets, with the reasons."""
    shading: str
    """The member whose quotes were shaded; empty if members choose their quotes in no market."""
    settled_for: str
    """The market for which the scenario has specific settings; empty if it has none."""
    own_tariffs: int = 0
    """Number of members with a tariff of their own."""

    @property
    def markets(self) -> tuple[MarketDay, ...]:
        """All runs except the baseline."""
        return tuple(day for day in self.days if day.market != TARIFFS)

    @property
    def sharing(self) -> MarketDay | None:
        """The run with plain sharing; None if that was not compared."""
        return next((day for day in self.days if day.market == SHARING), None)

    def compute_added_nano(self, day: MarketDay) -> int | None:
        """Return a market's gain minus that of sharing; None without a market or sharing."""
        if self.sharing is None or day.market == TARIFFS:
            return None
        return day.gain_nano - self.sharing.gain_nano

    @property
    def unequal_markets(self) -> tuple[str, ...]:
        """Markets whose paired run has other bills than that of the first row."""
        baselines = {
            day.market: (day.paid_without_market_nano, day.received_without_market_nano)
            for day in self.days
        }
        first = baselines[self.days[0].market]
        return tuple(market for market, baseline in baselines.items() if baseline != first)


def market_day(study: Study, market: str) -> MarketDay:
    """Compute the metrics of one run."""
    scenario, slots, grid = study.scenario, study.slots, study.grid_slots
    gains_nano = {account.participant_id: account.difference_nano for account in study.accounts}
    owners = {m.participant_id for m in scenario.members if m.pv_column or m.plant.column}
    consumers = [member for member in scenario.members if member.load_column]
    later_wh = pl.col("traded_wh") - pl.col("contracted_wh")  # null under firm settlement
    totals = slots.select(
        pl.sum("orders", "load_wh", "grid_import_wh", "curtailed_wh", "spilled_wh"),
        DELIVERED_WH.sum(),
        later_wh=later_wh.sum(),
    ).row(0, named=True)
    drawn_w = (-slots["metered_net_wh"] * SECONDS_PER_HOUR // slots["length_s"]).to_list()
    peak = max(range(len(drawn_w)), key=drawn_w.__getitem__)
    at = slots[START][peak].astimezone(zone_of(scenario.time_zone))
    solved = clear_if_unsolved(grid)
    unpriced = compare_homes(study.homes, study.homes_without_market)
    return MarketDay(
        market=market,
        rules=study.rules,
        timeline=build_timeline(scenario, slots, grid),
        gains_nano=gains_nano,
        plant_gain_nano=sum(nano for name, nano in gains_nano.items() if name in owners),
        paid_nano=study.buyer_cost_nano,
        received_nano=study.seller_income_nano,
        load_wh=totals["load_wh"],
        grid_import_wh=totals["grid_import_wh"],
        traded_wh=totals["delivered_wh"],
        # In a market without orders, sharing is the clearing rule itself.
        shared_later_wh=totals["later_wh"] if totals["orders"] else 0,
        net_wh=tuple(slots["metered_net_wh"]),
        import_peak_w=max(0, drawn_w[peak]),
        import_peak_at=f"{at:%H:%M}",
        losses_wh=sum_in_order(solved["losses_wh"]),
        carbon=study.carbon,
        transactions=study.transactions,
        transaction_bytes=study.transaction_bytes,
        elapsed_s=study.elapsed_s,
        why_other_gains=study.why_other_gains,
        engine=study.engine,
        net_without_market_wh=tuple(slots["net_without_market_wh"].drop_nulls()),
        unpriced=tuple(f"{label.lower()}: {text}." for label, text in unpriced.items()),
        paid_without_market_nano=study.buyer_baseline_nano,
        received_without_market_nano=study.seller_baseline_nano,
        charges_saved_nano=sum(
            account.location_fees_nano
            + account.capacity_nano
            - account.capacity_without_market_nano
            for account in study.accounts
        ),
        final_energy_nano=sum(account.final_energy_nano for account in study.accounts),
        netting_nano=study.netting_nano,
        net_import_wh=study.net_import_wh,
        violations=int(solved["violations"].sum()) if len(solved) else None,
        unsolved_slots=grid["vm_min_pu"].null_count(),
        vm_max_pu=solved.select(pl.max("vm_max_pu")).item(),
        curtailed_wh=totals["curtailed_wh"],
        spilled_wh=totals["spilled_wh"],
        # A comparison explains foresight in a note of its own.
        warnings=tuple(text for text in study.warnings if text != FORESIGHT),
        is_consumption_known=not has_export_registers(consumers),
        final_energy_ug=_value_final_energy_ug(study) if study.carbon else 0,
    )


def _value_final_energy_ug(study: Study) -> int:
    """Return the carbon of the final energy beyond the paired run's."""
    own_wh, paired_wh = (
        int((homes["stored_left_wh"] - homes["unfinished_wh"]).sum())
        for homes in (study.homes, study.homes_without_market)
    )
    return study.estimate_import_ug(own_wh - paired_wh)


def gini_permille(gains: Sequence[int]) -> int | None:
    """Return the Gini coefficient of gains: 0 if all are equal, near 1000 if one member has all.

    `compute_gini` defines it for losses too. It is None if nobody gains or loses.

    >>> gini_permille([5, 5, 5]), gini_permille([0, 0, 0, 8]), gini_permille([0, 0])
    (0, 750, None)
    """
    gini = compute_gini(gains)
    return None if gini is None else round(1000 * gini)


def differences(comparison: Comparison) -> Iterator[tuple[str, str]]:
    """Yield (market, note) for each difference between the runs other than the market rules."""
    if comparison.begins:
        note = (
            f"the scenario begins on {comparison.begins}; {comparison.day} is the first day with "
            "the history that most markets forecast from."
        )
        yield "day", note
    first = comparison.days[0]
    baseline_wh = None
    if first.market == TARIFFS:
        baseline_wh = first.net_without_market_wh or first.net_wh
        if baseline_wh != first.net_wh:
            note = (
                "households keep their planners in this row. Its loss is the amount that the plain "
                "controller would save, and the markets' gains exclude that amount."
            )
            yield "no market", note
        yield from (("no market", f"{text}.") for text in first.warnings if NO_POWER_FLOW in text)
    for day in comparison.markets:
        paired_wh = day.net_without_market_wh or baseline_wh or day.net_wh
        if other_wh := _sum_differences(paired_wh, baseline_wh or paired_wh):
            note = (
                "households are simulated differently here, for instance without forecast errors, "
                f"which changes the readings by {energy_text(other_wh)}. The gains exclude this: "
                'they are against such households, and not against the row "no market".'
            )
            yield day.market, note
        is_as_alone = first.market == TARIFFS and day.net_wh == first.net_wh
        if not is_as_alone and (moved_wh := _sum_differences(day.net_wh, paired_wh)):
            note = (
                "households behave differently here, because this market plans batteries "
                f"differently or trades are curtailed: meters recorded {energy_text(moved_wh)} "
                "more or less than without a market, slot by slot. The gains include this."
            )
            yield day.market, note
        if netting := describe_netting(day.netting_nano, comparison.currency):
            yield day.market, f"{netting}."
        yield from ((day.market, note) for note in day.unpriced)
        yield from ((day.market, f"{warning}.") for warning in day.warnings)
        if day.why_other_gains:
            yield day.market, f"the gain shown is that of the bills. {day.why_other_gains}"
    if comparison.settled_for:
        note = (
            f"settings that the scenario has for {comparison.settled_for} do not apply to them; "
            "they trade by their usual rules."
        )
        yield "all others", note


def _sum_differences(some_wh: Sequence[int], others_wh: Sequence[int]) -> int:
    return sum(abs(wh - other_wh) for wh, other_wh in zip(some_wh, others_wh, strict=True))
