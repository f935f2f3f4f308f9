"""The tables of slots, network, homes and orders, column by column.

Column names end in their unit. Amounts are in nano-currency, + when the participant gets them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import NamedTuple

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


def _shared(name: str) -> Callable[[SlotResult], int | None]:
    """Read a field of what was shared by meter."""
    return lambda each: getattr(each.shared, name, None)


SLOTS: Table[SlotResult] = Table(
    "slots",
    lambda result: result.slots,
    (
        time("start_utc", lambda each: each.slot.start_s),
        *fields("length_s", of="slot"),
        text("billing_day", lambda each: each.state.tariff.billing_day),
        *fields("retail_micro_per_kwh feed_in_micro_per_kwh", of="state.tariff"),
        *fields("network_fee_micro_per_kwh", of="state.tariff"),
        *fields("orders trades", of="state"),
        *fields("traded_wh"),
        *fields("curtailed_wh second_stage_wh", of="state"),
        *fields("turnover_nano"),
        whole("reference_price_micro_per_kwh", _reference_price),
        *fields("load_wh pv_wh stored_wh spilled_wh metered_net_wh"),
        *fields("grid_import_wh grid_export_wh", of="state"),
        whole("surplus_wh", _shared("surplus_wh")),
        whole("need_wh", _shared("need_wh")),
        whole("contracted_wh", _shared("contracted_wh")),
        whole("shared_price_micro_per_kwh", _shared("price_micro_per_kwh")),
    ),
)


class SolvedSlot(NamedTuple):
    """A slot with the network in it."""

    slot: SlotResult
    grid: SlotGrid


def _solved_slots(result: RunResult) -> Iterator[SolvedSlot]:
    return (SolvedSlot(each, each.grid) for each in result.slots if each.grid is not None)


GRID_SLOTS: Table[SolvedSlot] = Table(
    "grid_slots",
    _solved_slots,
    (
        time("start_utc", lambda each: each.slot.slot.start_s),
        real("vm_min_pu", lambda each: each.grid.vm_min_pu),
        text("vm_min_bus", lambda each: each.grid.vm_min_bus),
        real("vm_max_pu", lambda each: each.grid.vm_max_pu),
        text("vm_max_bus", lambda each: each.grid.vm_max_bus),
        real("loading_max_percent", lambda each: each.grid.loading_max_percent),
        text("loading_max_branch", lambda each: each.grid.loading_max_branch),
        *fields("losses_wh from_outside_wh", of="grid", kind=Kind.REAL),
        *fields("curtailed_wh", of="slot.state"),
        whole("cuts", lambda each: len(each.grid.cuts)),
        whole("violations", lambda each: len(each.grid.violations)),
        text("paths_hash", lambda each: each.slot.paths.queue_hash if each.slot.paths else ""),
    ),
)

BRANCHES: Table[BranchPeak] = Table(
    "branches",
    lambda result: result.grid.branches if result.grid else (),
    (
        text("branch", lambda each: each.branch),
        real("loading_max_percent", lambda each: each.loading_max_percent),
    ),
)

BUSES: Table[BusBand] = Table(
    "buses",
    lambda result: result.grid.buses if result.grid else (),
    (
        text("bus", lambda each: each.bus),
        *fields("vm_min_pu vm_max_pu", kind=Kind.REAL),
    ),
)


class SlotTrade(NamedTuple):
    """What became of a trade in the network, with its slot."""

    market_id: str
    slot: SlotResult
    part: TradeCut | TradePath


TRADE: tuple[Column[SlotTrade], ...] = (
    time("start_utc", lambda each: each.slot.slot.start_s),
    # as in `reference` of the bill lines
    text("trade", lambda each: f"{each.market_id}.{each.slot.slot.start_s}.{each.part.trade}"),
    text("seller", lambda each: each.part.seller),
    text("buyer", lambda each: each.part.buyer),
    whole("energy_wh", lambda each: each.part.energy_wh),
)
"""Columns that cuts and paths begin with."""


def _cuts(result: RunResult) -> Iterator[SlotTrade]:
    for slot, grid in _solved_slots(result):
        for cut in grid.cuts:
            yield SlotTrade(result.scenario.market_id, slot, cut)


def _paths(result: RunResult) -> Iterator[SlotTrade]:
    for slot in result.slots:
        for path in slot.paths.paths if slot.paths is not None else ():
            yield SlotTrade(result.scenario.market_id, slot, path)


def _branches(trade: SlotTrade) -> tuple[str, ...]:
    return trade.part.branches if isinstance(trade.part, TradePath) else ()


CUTS: Table[SlotTrade] = Table(
    "cuts",
    _cuts,
    (*TRADE, *fields("curtailed_wh", of="part"), *fields("bound_by", of="part", kind=Kind.TEXT)),
)
PATHS: Table[SlotTrade] = Table(
    "paths",
    _paths,
    (
        *TRADE,
        whole("branches", lambda each: len(_branches(each))),
        text("path", lambda each: PATH_SEPARATOR.join(_branches(each))),
    ),
)


class SlotViolation(NamedTuple):
    """A broken limit with its slot."""

    slot: SlotResult
    violation: Violation


def slot_violations(result: RunResult) -> Iterator[SlotViolation]:
    """Yield all limits that were broken all the same, in time order."""
    for slot, grid in _solved_slots(result):
        for violation in grid.violations:
            yield SlotViolation(slot, violation)


VIOLATIONS: Table[SlotViolation] = Table(
    "violations",
    slot_violations,
    (
        time("start_utc", lambda each: each.slot.slot.start_s),
        text("kind", lambda each: each.violation.kind.name.lower()),
        text("element", lambda each: each.violation.element),
        *fields("value limit", of="violation", kind=Kind.REAL),
    ),
)

HOMES: Table[HomeResult] = Table(
    "homes",
    lambda result: result.homes,
    (
        text("participant", lambda each: each.participant_id),
        text("planning", lambda each: each.planning.name.lower()),
        *fields("charged_wh discharged_wh conversion_loss_uwh self_discharge_uwh"),
        *fields("deferrable_wh flexible_wh vehicle_charged_wh vehicle_discharged_wh"),
        *fields("spilled_wh fallback_plans"),
        whole("shortfalls", lambda each: len(each.shortfalls)),
        whole("missing_wh", lambda each: sum(one.missing_wh for one in each.shortfalls)),
    ),
)

SHORTFALLS: Table[Shortfall] = Table(
    "shortfalls",
    lambda result: (shortfall for home in result.homes for shortfall in home.shortfalls),
    (
        text("participant", lambda each: each.participant_id),
        text("asset", lambda each: each.asset),
        time("due_utc", lambda each: each.due_s),
        *fields("missing_wh"),
    ),
)

ORDERS: Table[PlacedOrder] = Table(
    "orders",
    lambda result: result.fullest_book.orders if result.fullest_book else (),
    (
        text("participant", lambda each: each.participant_id),
        text("side", lambda each: each.side.name.lower()),
        *fields("price_micro_per_kwh energy_wh limit_micro_per_kwh"),
    ),
)
