"""Definitions of the tables of slots, network, households and orders.

Column names end in their unit. Amounts are in nano-currency, + when the participant gets them.
"""

from collections.abc import Callable, Iterator
from typing import NamedTuple

import polars as pl

from gridpact.core.model import (
    BranchPeak,
    BusBand,
    HomeResult,
    PlacedOrder,
    RunResult,
    SlotGrid,
    SlotResult,
    TradeCut,
    TradePath,
)
from gridpact.core.model.assets import Shortfall
from gridpact.core.model.grid import Violation
from gridpact.simulation.reports.export.tables import (
    Column,
    Kind,
    Table,
    fields,
    real,
    text,
    time,
    whole,
)

PATH_SEPARATOR = ";"


def _reference_price(slot: SlotResult) -> int | None:
    price = slot.state.reference_price_micro_per_kwh
    return price if price >= 0 else None


def _make_sharing_reader(name: str) -> Callable[[SlotResult], int | None]:
    """Return a reader for a field of a slot's `SharedEnergy`."""
    return lambda row: getattr(row.shared, name, None)


SLOTS: Table[SlotResult] = Table(
    "slots",
    lambda result: result.slots,
    (
        time("start_utc", lambda row: row.slot.start_s),
        *fields("length_s", of="slot"),
        text("billing_day", lambda row: row.state.tariff.billing_day),
        *fields("retail_micro_per_kwh feed_in_micro_per_kwh", of="state.tariff"),
        *fields("network_fee_micro_per_kwh", of="state.tariff"),
        *fields("orders trades", of="state"),
        *fields("traded_wh"),
        *fields("curtailed_wh second_stage_wh", of="state"),
        *fields("turnover_nano"),
        whole("reference_price_micro_per_kwh", _reference_price),
        *fields("load_wh pv_wh stored_wh spilled_wh metered_net_wh"),
        *fields("grid_import_wh grid_export_wh", of="state"),
        whole("surplus_wh", _make_sharing_reader("surplus_wh")),
        whole("need_wh", _make_sharing_reader("need_wh")),
        whole("contracted_wh", _make_sharing_reader("contracted_wh")),
        whole("shared_price_micro_per_kwh", _make_sharing_reader("price_micro_per_kwh")),
        *fields("net_without_market_wh"),
    ),
)
"""One row per slot.

With firm settlement, `surplus_wh`, `need_wh`, `contracted_wh` and `shared_price_micro_per_kwh` are
empty.

Columns:
    orders, trades, traded_wh: Activity between members; see [how curtailment
        counts](#what-a-gain-includes).
    curtailed_wh, second_stage_wh: Curtailed energy; energy matched in the auction's second stage.
    turnover_nano: Paid by buyers; divided by `traded_wh`, the mean price in micro per kWh.
    reference_price_micro_per_kwh: Mean price of the first stage.
    load_wh, pv_wh, stored_wh, spilled_wh: Gross consumption and generation, net charging of
        batteries, and spilled generation. Cars count in `load_wh`, less what they return to the
        home.
    metered_net_wh: Sum of readings; positive is injection.
    grid_import_wh, grid_export_wh: Settled with the grid.
    surplus_wh, need_wh: Sums of export and import registers.
    contracted_wh, shared_price_micro_per_kwh: The contracted part of `traded_wh`, and the price of
        the rest.
    net_without_market_wh: `metered_net_wh` of the run without a market.
"""
DELIVERED_WH = (
    pl.col("traded_wh") - pl.col("curtailed_wh") * pl.col("contracted_wh").is_null()
).alias("delivered_wh")
"""Energy that members received from each other in a row of `SLOTS`. Under firm settlement, where
`contracted_wh` is null, `traded_wh` includes curtailed energy."""


class SolvedSlot(NamedTuple):
    """A slot with its power flow results."""

    slot: SlotResult
    grid: SlotGrid


def _iter_solved_slots(result: RunResult) -> Iterator[SolvedSlot]:
    return (SolvedSlot(slot, slot.grid) for slot in result.slots if slot.grid is not None)


GRID_SLOTS: Table[SolvedSlot] = Table(
    "grid_slots",
    _iter_solved_slots,
    (
        time("start_utc", lambda row: row.slot.slot.start_s),
        real("vm_min_pu", lambda row: row.grid.vm_min_pu),
        text("vm_min_bus", lambda row: row.grid.vm_min_bus),
        real("vm_max_pu", lambda row: row.grid.vm_max_pu),
        text("vm_max_bus", lambda row: row.grid.vm_max_bus),
        real("loading_max_percent", lambda row: row.grid.loading_max_percent),
        text("loading_max_branch", lambda row: row.grid.loading_max_branch),
        *fields("losses_wh from_outside_wh", of="grid", kind=Kind.REAL),
        *fields("curtailed_wh", of="slot.state"),
        whole("cuts", lambda row: len(row.grid.cuts)),
        whole("violations", lambda row: len(row.grid.violations)),
        text("paths_hash", lambda row: row.slot.paths.queue_hash if row.slot.paths else ""),
    ),
)
"""One row per slot. Numbers are empty if the power flow did not converge.

Columns:
    vm_min_pu, vm_max_pu, loading_max_percent: Lowest and highest voltage, and highest loading.
    losses_wh, from_outside_wh: Branch and shunt losses; net import.
    curtailed_wh, cuts, violations: Curtailed energy, curtailed trades, remaining violations.
    paths_hash: [Hash](routing.md#hash) of the routed paths.
"""

BRANCHES: Table[BranchPeak] = Table(
    "branches",
    lambda result: result.grid.branches if result.grid else (),
    (
        text("branch", lambda row: row.branch),
        real("loading_max_percent", lambda row: row.loading_max_percent),
    ),
)
"""One row per branch, with its highest loading in the run. That is empty without a rating,
and if a slot has no power flow solution."""

BUSES: Table[BusBand] = Table(
    "buses",
    lambda result: result.grid.buses if result.grid else (),
    (
        text("bus", lambda row: row.bus),
        *fields("vm_min_pu vm_max_pu", kind=Kind.REAL),
    ),
)
"""One row per bus, with its lowest and highest voltage in the run. Both are empty if a slot has no
power flow solution."""


class SlotTrade(NamedTuple):
    """A curtailment or path of a trade, with its slot."""

    market_id: str
    slot: SlotResult
    part: TradeCut | TradePath


TRADE: tuple[Column[SlotTrade], ...] = (
    time("start_utc", lambda row: row.slot.slot.start_s),
    # as in `reference` of the bill lines
    text("trade", lambda row: f"{row.market_id}.{row.slot.slot.start_s}.{row.part.trade}"),
    text("seller", lambda row: row.part.seller),
    text("buyer", lambda row: row.part.buyer),
    whole("energy_wh", lambda row: row.part.energy_wh),
)
"""Leading columns of the curtailment and path tables."""


def _iter_curtailments(result: RunResult) -> Iterator[SlotTrade]:
    for slot, grid in _iter_solved_slots(result):
        for cut in grid.cuts:
            yield SlotTrade(result.scenario.market_id, slot, cut)


def _iter_paths(result: RunResult) -> Iterator[SlotTrade]:
    for slot in result.slots:
        for path in slot.paths.paths if slot.paths is not None else ():
            yield SlotTrade(result.scenario.market_id, slot, path)


def _branches(trade: SlotTrade) -> tuple[str, ...]:
    return trade.part.branches if isinstance(trade.part, TradePath) else ()


CUTS: Table[SlotTrade] = Table(
    "cuts",
    _iter_curtailments,
    (*TRADE, *fields("curtailed_wh", of="part"), *fields("bound_by", of="part", kind=Kind.TEXT)),
)
"""One row per curtailed trade.

`energy_wh` is the energy before curtailment, and `bound_by` the binding branch or bus.
"""
PATHS: Table[SlotTrade] = Table(
    "paths",
    _iter_paths,
    (
        *TRADE,
        whole("branches", lambda row: len(_branches(row))),
        text("path", lambda row: PATH_SEPARATOR.join(_branches(row))),
    ),
)
"""One row per [routed](routing.md) path of a trade.

`path` has the branch ids from seller to buyer, separated by `;`, and `branches` is their number.
"""


class SlotViolation(NamedTuple):
    """A limit violation with its slot."""

    slot: SlotResult
    violation: Violation


def slot_violations(result: RunResult) -> Iterator[SlotViolation]:
    """Yield the violations that remained after curtailment, in chronological order."""
    for slot, grid in _iter_solved_slots(result):
        for violation in grid.violations:
            yield SlotViolation(slot, violation)


VIOLATIONS: Table[SlotViolation] = Table(
    "violations",
    slot_violations,
    (
        time("start_utc", lambda row: row.slot.slot.start_s),
        text("kind", lambda row: row.violation.kind.name.lower()),
        text("element", lambda row: row.violation.element),
        *fields("value limit", of="violation", kind=Kind.REAL),
    ),
)
"""One row per limit that is violated in a slot, after any [curtailment](grid.md#curtailment).

Columns:
    kind, element: `loading`, `undervoltage`, `overvoltage` or `collapse`; the branch or bus.
    value, limit: In percent or per unit.
"""

HOMES: Table[HomeResult] = Table(
    "homes",
    lambda result: result.homes,
    (
        text("participant", lambda home: home.participant_id),
        text("planning", lambda home: home.planning.name.lower()),
        *fields("charged_wh discharged_wh conversion_loss_uwh self_discharge_uwh"),
        *fields("deferrable_wh flexible_wh vehicle_charged_wh vehicle_discharged_wh"),
        *fields("spilled_wh fallback_plans"),
        whole("shortfalls", lambda home: len(home.shortfalls)),
        whole(
            "missing_wh", lambda home: sum(shortfall.missing_wh for shortfall in home.shortfalls)
        ),
        *fields("heat_pump_wh heat_wh cold_mkh heat_left_wh unfinished_wh stored_left_wh"),
    ),
)
"""One row per member with a battery, controllable load, vehicle or heat pump.

It is empty in a `microgrid` market, which schedules storage itself.

Columns:
    charged_wh, discharged_wh, conversion_loss_uwh, self_discharge_uwh: Battery.
    fallback_plans: Plans that fell back to the rule-based planner.
    shortfalls, missing_wh: Count and energy of shortfalls.
    heat_pump_wh, heat_wh: Electricity and heat of the [heat pump](../explanation/devices.md).
    cold_mkh: Comfort violation: thousandths of a kelvin-hour below the comfort band.
    heat_left_wh: Heat in the building at the end, relative to the start. It earns nothing.
    unfinished_wh: Electricity that vehicles, loads and a cold building still need at the end.
    stored_left_wh: Drawable energy at the end in the battery, and in vehicles beyond their need.
        Gains [price](#the-end-of-a-run) this and `unfinished_wh`.
"""

SHORTFALLS: Table[Shortfall] = Table(
    "shortfalls",
    lambda result: (shortfall for home in result.homes for shortfall in home.shortfalls),
    (
        text("participant", lambda row: row.participant_id),
        text("asset", lambda row: row.asset),
        time("due_utc", lambda row: row.due_s),
        *fields("missing_wh"),
    ),
)
"""One row per missed energy target of a load, vehicle or battery."""

ORDERS: Table[PlacedOrder] = Table(
    "orders",
    lambda result: result.fullest_book.orders if result.fullest_book else (),
    (
        text("participant", lambda order: order.participant_id),
        text("side", lambda order: order.side.name.lower()),
        *fields("price_micro_per_kwh energy_wh limit_micro_per_kwh"),
    ),
)
"""The orders of the slot with the most trades; never written, because orders are private.

Columns:
    participant, side: `side` is `bid` or `offer`.
    price_micro_per_kwh, energy_wh, limit_micro_per_kwh: Quote, energy and private limit.
"""
