"""The check of a day's forecast flows on the grid model, which results in its limits."""

from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from itertools import pairwise
from pathlib import Path
from typing import cast

from msgspec.structs import replace

from gridpact.core.model import Metering, Side
from gridpact.core.model.grid import GridLimits, LimitKind, Network
from gridpact.core.text.times import zone_of
from gridpact.core.units import PERMILLE, QUANTITY_MAX, ceil_divide
from gridpact.energy.grid import GridModel, load_network
from gridpact.energy.grid.envelopes import Envelope, EnvelopeSolver
from gridpact.ledger.grid.handlers import Bottleneck, LimitsPayload, pack_members
from gridpact.ledger.rules.grid_limits import Cause, GridRules, Limit, grid_rules_key
from gridpact.ledger.rules.meters import service_days
from gridpact.ledger.rules.paths import Connection, connection_key
from gridpact.ledger.rules.terms import MarketTerms, get_terms
from gridpact.ledger.rules.timetable import DayPlan
from gridpact.node.membership.layout import LEDGER
from gridpact.operations.carbon import POWER_FACTOR_PERMILLE
from gridpact.operations.duty import Context
from gridpact.operations.grid.peaks import forecast_peaks_w
from gridpact.operations.view import LedgerView, read_ledger

PERIOD_MIN_S = 900
"""Shorter slots share a limit, which bounds the calculation and the size of the transaction."""
STEP_W = 10
"""Limits are rounded down to this, so that a page with two decimals shows them exactly."""


def check_day(folder: Path, plan: DayPlan, now_s: int) -> LimitsPayload:
    """Forecast a day from the ledger in a node's folder, and return its limits."""
    market = plan.market
    starts = plan.starts[:: ceil_divide(PERIOD_MIN_S, market.slot_length_s)]
    periods = [range(*ends) for ends in pairwise((*starts, plan.day.end_s))]
    with read_ledger(folder / LEDGER) as view:
        rules = cast("GridRules", view.value(grid_rules_key(market.market)))
        zone = zone_of(cast("MarketTerms", get_terms(view, market.market, starts[0])).time_zone)
        reference, busbars = view.genesis.network, dict(_list_busbars(view, plan))
        peaks_w = {
            member: forecast_peaks_w(Context(view, market, member, now_s), zone, periods)
            for member in busbars
        }
    network = load_network(reference, folder)
    buses = {member: network.buses[busbar].bus_id for member, busbar in busbars.items()}
    return compute_limits(network, rules, buses, periods, peaks_w)


def compute_limits(
    network: Network,
    rules: GridRules,
    buses: Mapping[str, str],
    periods: Sequence[range],
    peaks_w: Mapping[str, Mapping[Side, Sequence[int]]],
) -> LimitsPayload:
    """Return a day's limits, given each member's bus and its forecast by direction and period."""
    members = sorted(buses)
    if not members:
        return LimitsPayload([], [])
    deviation, model = rules.voltage_permille / PERMILLE, GridModel(network)
    limits = GridLimits(1 - deviation, 1 + deviation, rules.loading_percent)
    transformers = {transformer.transformer_id for transformer in network.transformers}

    @cache
    def solve(side: Side, wanted_w: tuple[int, ...]) -> list[Envelope]:
        factor = POWER_FACTOR_PERMILLE / PERMILLE if side == Side.BID else None
        solver = EnvelopeSolver(model, [buses[member] for member in members], limits, factor)
        return [
            envelope._replace(limit_w=max(rules.guaranteed_w, envelope.limit_w // STEP_W * STEP_W))
            for envelope in solver.solve(wanted_w, rules.guaranteed_w)
        ]

    spans: list[tuple[Limit, Envelope]] = []
    latest: dict[tuple[Side, Envelope], int] = {}
    for number, period in enumerate(periods):
        for side in Side:
            for envelope in solve(side, tuple(peaks_w[name][side][number] for name in members)):
                index = latest.get((side, envelope))
                if index is not None and spans[index][0].end_s == period.start:
                    spans[index] = replace(spans[index][0], end_s=period.stop), envelope
                    continue
                cause = Cause.TRANSFORMER if envelope.element in transformers else Cause.LINE
                cause = cause if envelope.kind == LimitKind.LOADING else Cause.VOLTAGE
                limit_w = min(envelope.limit_w, QUANTITY_MAX)
                latest[side, envelope] = len(spans)
                spans.append((Limit(period.start, period.stop, side, limit_w, cause), envelope))
    # Only limited members are named, since erasing any of them erases the payload.
    limited = sorted({index for _, envelope in spans for index in envelope.connections})
    positions = {index: position for position, index in enumerate(limited)}
    bottlenecks = [
        Bottleneck(
            limit, envelope.element, pack_members(positions[i] for i in envelope.connections)
        )
        for limit, envelope in spans
    ]
    return LimitsPayload([members[index] for index in limited], bottlenecks)


def _list_busbars(view: LedgerView, plan: DayPlan) -> Iterator[tuple[str, int]]:
    """Yield each member that is metered on the day, with the index of its busbar."""
    for member, metering in view.scan_by_name("metering/", Metering).items():
        connection = view.get(connection_key(member, plan.market.market), Connection)
        services = (service_days(view, member, meter.meter) for meter in metering.meters)
        if connection and any(days is None or days.includes(plan.day.day) for days in services):
            yield member, connection.busbar
