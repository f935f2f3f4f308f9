"""Realised costs of microgrids per slot, with and without trade."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import GridpactError
from gridpact.core.model import LineKind, SlotTariff
from gridpact.core.units import PICO_PER_NANO, floor_divide, money_nano
from gridpact.markets.microgrid.agents.days import Day
from gridpact.markets.microgrid.demand_steps import loss_nano
from gridpact.markets.microgrid.settlement import (
    NO_AGREEMENT,
    Delivery,
    MicrogridReading,
    bargain_lines,
    deliver,
    exchange_wh,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Agreement, BillLine, MicrogridBid, SlotPrices
    from gridpact.markets.microgrid.agents.days import Data


class Costs(NamedTuple):
    """Deliveries and realised costs of one slot, by microgrid."""

    deliveries: list[Delivery]
    received_wh: list[int]
    missing_wh: list[int]
    """Energy sold but not delivered."""
    penalty_nano: list[int]
    cost_nano: list[int]
    unbilled_nano: list[int]
    """The part of `cost_nano` that is on no bill: fuel and unmet green demand."""
    grid_wh: list[int]
    """Net exchange with the grid; positive for export."""


def slot_costs(
    day: Day, index: int, names: Sequence[str], agreements: list[Agreement], prices: SlotPrices
) -> Costs:
    """Settle a slot as the ledger does, and add turbine costs and green-energy shortage costs."""
    metered = day.read_meters(index)
    lines = bargain_lines(
        market="microgrids",
        slot_start_s=0,
        tariff=SlotTariff(
            prices.retail_micro_per_kwh,
            prices.feed_in_micro_per_kwh,
            prices.network_fee_micro_per_kwh,
            "-",
            "-",
        ),
        agreements=dict(zip(names, agreements, strict=True)),
        metered=dict(zip(names, metered, strict=True)),
    )
    deliveries = [deliver(*pair) for pair in zip(agreements, metered, strict=True)]
    received = dict.fromkeys(names, 0)
    for agreement, delivery in zip(agreements, deliveries, strict=True):
        for flow, sent_wh in zip(agreement.sales, delivery.sent_wh, strict=True):
            received[flow.counterparty] += sent_wh
    owed = [
        [
            line
            for line in lines[name]
            if line.kind == LineKind.COMPENSATION and line.amount_nano < 0
        ]
        for name in names
    ]
    costs = [
        realised_cost_nano(
            day.truth[row],
            index - day.first,
            agreements[row],
            metered[row],
            deliveries[row],
            received[name],
            lines[name],
        )
        for row, name in enumerate(names)
    ]
    return Costs(
        deliveries=deliveries,
        received_wh=list(received.values()),
        missing_wh=[sum(line.energy_wh for line in owed_lines) for owed_lines in owed],
        penalty_nano=[-sum(line.amount_nano for line in owed_lines) for owed_lines in owed],
        cost_nano=costs,
        unbilled_nano=[
            cost_nano + sum(line.amount_nano for line in lines[name])
            for name, cost_nano in zip(names, costs, strict=True)
        ],
        grid_wh=list(map(exchange_wh, agreements, metered, deliveries, received.values())),
    )


def simulate_alone(data: Data, names: Sequence[str]) -> list[Costs]:
    """Return the costs of each slot when the same days are simulated without trade."""
    from gridpact.markets.microgrid.solver.proposal import plan_alone

    costs: list[Costs] = []
    content_uwh: list[int] | None = None
    for number in range(len(data.profiles.days)):
        day = Day(data, number, content_uwh)
        for index in range(day.first, day.end):
            try:
                plans = plan_alone(day.terms(index), day.bids(index))
            # As in a slot without a clearing, the storage stays idle.
            except GridpactError:
                plans = [NO_AGREEMENT] * len(names)
            plans = [
                plan if is_member else NO_AGREEMENT
                for plan, is_member in zip(plans, day.is_member, strict=True)
            ]
            result = slot_costs(day, index, names, plans, data.prices[index])
            for row, delivery in enumerate(result.deliveries):
                day.sites.follow(row, plans[row], delivery.charged_wh)
            costs.append(result)
        content_uwh = day.sites.content_uwh
    return costs


def realised_cost_nano(
    truth: MicrogridBid,
    period: int,
    agreement: Agreement,
    metered: MicrogridReading,
    delivery: Delivery,
    received_wh: int,
    lines: list[BillLine],
) -> int:
    """Return a microgrid's total realised cost of a slot; + is paid.

    Args:
        truth: the microgrid's cost parameters and actual demand.
        delivery: the use of its green energy.
        received_wh: energy received from other microgrids.
        lines: its bill lines of the slot.

    Source: [AEPS22], eq. (1).
    """
    green_wh = metered.generated_wh + agreement.discharge_wh - delivery.charged_wh
    kept_wh = green_wh - sum(delivery.sent_wh) + received_wh
    used_wh = max(0, min(kept_wh, metered.consumed_wh))
    short_wh = max(0, truth.green_demand_wh[period] - used_wh)
    turbine = truth.turbine
    turbine_pico = turbine.quadratic_pico_per_wh2 * agreement.turbine_wh**2
    linear = money_nano(turbine.linear_micro_per_kwh, agreement.turbine_wh)
    billed = sum(line.amount_nano for line in lines)
    loss = loss_nano(truth, period, short_wh)
    return loss + linear + floor_divide(turbine_pico, PICO_PER_NANO) - billed
