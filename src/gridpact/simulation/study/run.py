"""Entry point of a study: the array path day by day, or else the engine `memory`."""

import time
from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING

import msgspec
import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import Scenario, Settlement, SlotResult
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS, MARKETS, load
from gridpact.core.scratch import scratch_folder
from gridpact.core.user_functions import name_function, takes_totals
from gridpact.energy.metering.import_warnings import is_about_missing_data, list_collapse_warnings
from gridpact.ledger.rules.paths import SetRoutes
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.settlement.carbon import contractual_ug
from gridpact.node.engine.identity import MEMORY
from gridpact.simulation.reports.export.carbon_columns import CARBON_SLOTS, TracedSlot
from gridpact.simulation.reports.export.columns import GRID_SLOTS, HOMES, SLOTS, SolvedSlot
from gridpact.simulation.reports.export.tables import build_frame
from gridpact.simulation.reports.physics import CarbonTotals, sum_carbon
from gridpact.simulation.runner import run_scenario
from gridpact.simulation.runner.baseline import (
    pair_with_baseline,
    simulate_baseline,
)
from gridpact.simulation.runner.grid_charges import compute_charges
from gridpact.simulation.runner.grid_operator import GridOperator
from gridpact.simulation.runner.own_prices import list_own_prices
from gridpact.simulation.runner.quoter import Quoter
from gridpact.simulation.runner.trader import summarize_slot
from gridpact.simulation.scenario import load_profiles
from gridpact.simulation.scenario.market_settings import requires_curtailment
from gridpact.simulation.scenario.setting_effects import is_about_setting, list_ineffective_settings
from gridpact.simulation.scenario.sources import list_sources
from gridpact.simulation.study.accounts import AccountSums
from gridpact.simulation.study.coverage import NotCoveredError, list_uncovered
from gridpact.simulation.study.frames import FrameBuilder
from gridpact.simulation.study.loop import SlotLoop
from gridpact.simulation.study.market import ArrayMarket
from gridpact.simulation.study.metered_rule import NoQuotes
from gridpact.simulation.study.physics import Physics, PhysicsCache
from gridpact.simulation.study.results import ARRAYS, Study, summarize_run
from gridpact.simulation.study.settlement import add_up
from gridpact.simulation.study.transactions import TransactionCounter

if TYPE_CHECKING:
    from gridpact.simulation.study.loop import SlotRecord

CARBON_MAX_UG = 2**62
"""Bound on the carbon of a run, below which no statement on a ledger overflows."""


def run_study(scenario: Scenario, cache: PhysicsCache | None = None) -> Study:
    """Compute the totals of a scenario, on arrays if they cover it and else on the engine `memory`.

    Both paths give the same figures; `Study.engine` names the one that ran.

    Args:
        cache: power flows and carbon of earlier runs, to reuse and extend.

    Raises:
        InputError: the scenario's data are invalid.
    """
    if scenario.rule is not None and takes_totals(scenario.rule):
        return _run_metered_rule(scenario, scenario.rule, cache)
    reasons = list_uncovered(scenario)
    if not reasons:
        try:
            return _ArrayStudy(scenario, cache).run()
        except NotCoveredError as error:
            reasons = [str(error)]
    with scratch_folder() as folder:
        result = run_scenario(scenario, folder / "ledger", engine=MEMORY, keeps_series=False)
    return summarize_run(result, reasons)


def _run_metered_rule(
    scenario: Scenario, rule: Callable[..., object], cache: PhysicsCache | None
) -> Study:
    """Run a rule on metered totals, which only the array path can settle."""
    # The keys for orders and for other markets apply to the other markets of the same sweep.
    scenario = replace(
        scenario,
        settlement=Settlement.METERED,
        gates=0,
        sealed_deposit_micro=0,
        scores=False,
        settings=None,
        members=tuple(replace(member, settings=None) for member in scenario.members),
    )
    reasons = list_uncovered(replace(scenario, mechanism=BUILT_IN_ORDER_BOOKS[0], rule=None))
    if requires_curtailment(scenario):
        reasons.append("network.curtailment is set")
    if not reasons:
        try:
            study = _ArrayStudy(scenario, cache).run()
            return replace(study, transactions=0, transaction_bytes=0)
        except NotCoveredError as error:
            reasons = [str(error)]
    message = (
        f"prices metered totals, which is not possible if {' and '.join(reasons)}; change the "
        "scenario, or use a rule that takes an order book"
    )
    raise InputError([Problem(f"the market rule {name_function(rule)}", message)])


class _ArrayStudy:
    """Reduces each slot to sums at once, and those to rows of data frames."""

    def __init__(self, scenario: Scenario, cache: PhysicsCache | None) -> None:
        self._started = time.perf_counter()
        self._scenario, network = scenario, scenario.network
        profiles = load_profiles(scenario)
        self._lines = None if network is None else GridOperator(network, scenario.members)
        quoter = (Quoter if scenario.rule is None else NoQuotes)(scenario, profiles)
        self._market = ArrayMarket(scenario, quoter.own_prices)
        self._loop = SlotLoop(scenario, profiles, self._lines, quoter, self._market)
        self._accounts = AccountSums(scenario)
        self._counter = TransactionCounter(scenario, self._loop.meters)
        self._routes = None if self._lines is None else self._lines.routes()
        if self._routes is not None:
            self._counter.add(Kind.ROUTES, SetRoutes(scenario.market_id, 0), self._routes)
        self._physics = (
            None if self._lines is None else Physics(scenario, profiles, self._lines, cache)
        )
        self._carbon = None if self._physics is None else self._physics.carbon
        self._sources = list_sources(scenario, profiles.sources)
        self._bought_wh = self._supplied_wh = 0
        """Consumption that came from members, and from the supplier."""
        self._slots, self._grid_slots = FrameBuilder(SLOTS), FrameBuilder(GRID_SLOTS)

    def run(self) -> Study:
        """Simulate all days."""
        scenario, profiles = self._scenario, self._loop.profiles
        for first, end in profiles.days:
            self._run_day(first, end)
        traced = zip(profiles.slots, self._carbon.slots if self._carbon else (), strict=False)
        rows = [TracedSlot(slot.start_s, carbon) for slot, carbon in traced if carbon is not None]
        carbon_slots = build_frame(rows, CARBON_SLOTS)
        prices, population = self._loop.prices, self._loop.population
        paired = simulate_baseline(scenario, profiles, prices, population)
        homes = population.homes()
        baseline = pair_with_baseline(
            scenario, profiles, prices, population.metered_wh, homes, paired
        )
        bought_wh = np.array(self._accounts.bought_wh).T
        charges = compute_charges(
            scenario, profiles, bought_wh, population.metered_wh, paired.net_without_market_wh
        )
        alone_wh = pl.Series(baseline.net_without_market_wh, dtype=pl.Int64)
        buyer_cost_nano, seller_income_nano = self._accounts.split_by_side()
        paid_nano, received_nano = (int(amounts.sum()) for amounts in baseline.without_market)
        transactions, transaction_bytes = self._counter.compute_totals()
        series_remarks = (text for series in scenario.price_series for text in series.remarks)
        grid_slots = self._grid_slots.finish()
        return Study(
            scenario=scenario,
            engine=ARRAYS,
            reasons=(),
            slots=self._slots.finish().with_columns(net_without_market_wh=alone_wh),
            grid_slots=grid_slots,
            carbon_slots=carbon_slots,
            homes=build_frame(homes, HOMES),
            homes_without_market=build_frame(paired.homes_without_market, HOMES),
            accounts=[
                account.add_charges(charges.get(account.participant_id))
                for account in self._accounts.list_accounts(baseline)
            ],
            buyer_cost_nano=buyer_cost_nano,
            seller_income_nano=seller_income_nano,
            buyer_baseline_nano=-paid_nano,
            seller_baseline_nano=received_nano,
            netting_nano=baseline.netting_nano,
            energy_changes=baseline.energy_changes,
            sources=self._sources,
            carbon=self._sum_carbon(rows, carbon_slots),
            transactions=transactions,
            transaction_bytes=transaction_bytes,
            rules=load(MARKETS[scenario.mechanism].report).describe_rules(scenario),
            why_other_gains="",
            warnings=(
                *filter(is_about_missing_data, profiles.remarks),
                *list_collapse_warnings(grid_slots["vm_min_pu"].null_count()),
                *self._market.rejected.list_warnings(scenario.members),
                *list_ineffective_settings(scenario, MEMORY, 1),
                *filter(is_about_setting, profiles.remarks),
                *filter(is_about_setting, series_remarks),
            ),
            elapsed_s=time.perf_counter() - self._started,
        )

    def _run_day(self, first: int, end: int) -> None:
        slots = self._loop.profiles.slots[first:end]
        self._counter.add_day(slots, self._loop.tariffs)
        for row, own in list_own_prices(self._scenario, self._loop.quoter.own_prices, first, slots):
            self._counter.add_own_prices(row, own)
        self._loop.quoter.only_to_match = not self._counter.needs_shading(slots, self._loop.tariffs)
        results, deliveries, cuts = [], [], []
        for _ in slots:
            record = self._loop.step()
            if self._scenario.rule is not None and (shared := self._market.shared):
                # Homes that plan for the market learn its prices, as they do from a clearing.
                shares = self._loop.population.shares
                shares.record_price(self._loop.index - 1, shared.price_micro_per_kwh)
            self._accounts.add_slot(record, self._market.bills)
            self._counter.add_slot(record, records_paths=self._routes is not None)
            results.append(self._summarize_slot(record))
            if self._lines is not None:
                deliveries.append(record.delivered)
                cuts.append(record.carried.cuts)
            if self._carbon is not None:
                self._add_purchases()
        self._slots.extend(results)
        if self._physics is None:
            return
        day = self._physics.observe_day(first, deliveries, cuts)
        self._grid_slots.extend(map(SolvedSlot, results, day.grids, strict=True))
        self._counter.add_sizes(day.allotment_bytes)

    def _summarize_slot(self, record: SlotRecord) -> SlotResult:
        bills, delivered = self._market.bills, record.delivered
        state = msgspec.structs.replace(
            record.cleared.state,
            curtailed_wh=sum(cut.curtailed_wh for cut in record.carried.cuts),
            grid_import_wh=add_up(bills.grid_import_wh),
            grid_export_wh=add_up(bills.grid_export_wh),
        )
        return summarize_slot(
            record.slot, state, delivered, self._market.shared, record.carried.paths
        )

    def _add_purchases(self) -> None:
        """Add members' consumption in the last slot to their local and supplier purchases."""
        bills = self._market.bills
        bought_wh = bills.bought_wh
        if self._market.shared is None:  # Under firm settlement, unused purchases go to the grid.
            bought_wh = np.maximum(bought_wh - bills.grid_export_wh, 0)
        self._bought_wh += add_up(bought_wh)
        self._supplied_wh += add_up(bills.grid_import_wh)

    def _sum_carbon(self, rows: list[TracedSlot], frame: pl.DataFrame) -> CarbonTotals | None:
        if self._carbon is None or None in self._carbon.slots:
            return None
        bought_wh, supplied_wh = self._bought_wh, self._supplied_wh
        bought_ug, supplied_ug = contractual_ug(bought_wh, supplied_wh, self._carbon.policy.rules)
        emitted_ug = sum(slot.imported_ug + slot.generated_ug for _, slot in rows)
        if max(emitted_ug, bought_ug, supplied_ug) > CARBON_MAX_UG:
            raise NotCoveredError("the carbon could exceed 64 bits")
        contractual = (bought_wh, bought_ug, supplied_wh, supplied_ug)
        return sum_carbon(frame, self._carbon.compute_residual_ug(), contractual)
