"""Realised costs of microgrids per slot."""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.model import FeePayer, LineKind, Quality, Reading, SlotTariff
from gridpact.core.units import PICO_PER_NANO, floor_divide, money_nano
from gridpact.ledger.days.slot_settlement import share_simulated_remainder
from gridpact.ledger.rules.metered_settlement import add_grid_lines
from gridpact.ledger.settlement.sharing import exchanged_wh
from gridpact.markets.microgrid.billing import confirm_agreements
from gridpact.markets.microgrid.demand_steps import loss_nano
from gridpact.markets.microgrid.settlement import (
    Delivery,
    MicrogridReading,
    bargain_lines,
    charged_wh,
    exchange_wh,
)
from gridpact.markets.microgrid.simulated.days import Day
from gridpact.simulation.runner.metering import registers_wh

if TYPE_CHECKING:
    from collections.abc import Mapping

    from gridpact.core.model import Agreement, BillLine, MicrogridBid, SlotPrices
    from gridpact.markets.microgrid.simulated.days import Data

_MARKET = "microgrids"
_TRADE_KINDS = (LineKind.TRANSFER, LineKind.SALE, LineKind.PURCHASE)
_Lines = dict[str, list["BillLine"]]


class Costs(NamedTuple):
    """One microgrid's deliveries and realised costs in a slot; see `MicrogridSlot`."""

    sent_wh: int
    received_wh: int
    missing_wh: int
    penalty_nano: int
    transfer_nano: int
    cost_nano: int
    unbilled_nano: int
    """The part of `cost_nano` that is on no bill: fuel and unmet green demand."""


def slot_costs(
    data: Data, day: Day, index: int, agreements: Mapping[str, Agreement]
) -> list[Costs]:
    """Settle a slot as the ledger does, and add turbine costs and green-energy shortage costs."""
    metered = dict(zip(agreements, day.read_meters(index), strict=True))
    confirmed, lines = _settle(data, index, agreements, metered)
    costs = []
    for truth, (name, agreed) in zip(day.truth, agreements.items(), strict=True):
        own = lines[name]
        sent_wh = exchanged_wh(own, LineKind.SALE)
        received_wh = exchanged_wh(own, LineKind.PURCHASE)
        delivery = Delivery(charged_wh(agreed, metered[name].generated_wh), [sent_wh])
        cost_nano = realised_cost_nano(
            truth, index - day.first, agreed, metered[name], delivery, received_wh, own
        )
        sold_wh = sum(flow.energy_wh for flow in agreed.sales)
        compensation_nano = (line.amount_nano for line in own if line.kind == LineKind.COMPENSATION)
        costs.append(
            Costs(
                sent_wh=sent_wh,
                received_wh=received_wh,
                missing_wh=sold_wh - exchanged_wh(confirmed[name], LineKind.SALE),
                penalty_nano=sum(max(0, -nano) for nano in compensation_nano),
                transfer_nano=sum(line.amount_nano for line in own if line.kind in _TRADE_KINDS),
                cost_nano=cost_nano,
                unbilled_nano=cost_nano + sum(line.amount_nano for line in own),
            )
        )
    return costs


def compute_net_wh(agreement: Agreement, gross: MicrogridReading) -> int:
    """Return the net energy of a microgrid that follows its agreement; + is export."""
    return exchange_wh(agreement, gross, Delivery(charged_wh(agreement, gross.generated_wh), []), 0)


def _settle(
    data: Data, index: int, agreed: Mapping[str, Agreement], gross: Mapping[str, MicrogridReading]
) -> tuple[_Lines, _Lines]:
    """Return a slot's bill lines before and after the remainder is shared."""
    tariff = _build_tariff(data.prices[index])
    if data.scenario.version == 1:
        lines = bargain_lines(
            market=_MARKET, slot_start_s=0, tariff=tariff, agreements=agreed, metered=gross
        )
        return lines, lines
    readings = {}
    own_tariffs = {}
    for row, member in enumerate(data.scenario.members):
        name = member.participant_id
        net_wh = compute_net_wh(agreed[name], gross[name])
        energies_wh = registers_wh(member, data.profiles, row, index, net_wh)
        readings[name] = [Reading(name, name, 0, Quality.MEASURED, *energies_wh)]
        if member.tariff is not None:
            own_tariffs[name] = _build_tariff(data.get_prices(row, index))
    # The ledger breaks ties of rounding by id.
    readings = dict(sorted(readings.items()))
    trades = confirm_agreements(_MARKET, 0, tariff, dict(sorted(agreed.items())), readings)
    shared = share_simulated_remainder(
        _MARKET, 0, tariff, FeePayer.BUYER, trades, readings, own_tariffs
    )
    return dict(trades.lines), add_grid_lines(shared, 0, tariff, readings, own_tariffs)[0]


def _build_tariff(prices: SlotPrices) -> SlotTariff:
    fee = prices.network_fee_micro_per_kwh
    return SlotTariff(prices.retail_micro_per_kwh, prices.feed_in_micro_per_kwh, fee, "-", "-")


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
    billed_nano = sum(line.amount_nano for line in lines)
    return compute_unbilled_nano(truth, period, used_wh, agreement.turbine_wh) - billed_nano


def compute_unbilled_nano(truth: MicrogridBid, period: int, green_wh: int, turbine_wh: int) -> int:
    """Return the cost of a turbine's fuel, and of the green demand that `green_wh` leaves unmet."""
    short_wh = max(0, truth.green_demand_wh[period] - green_wh)
    turbine_pico = truth.turbine.quadratic_pico_per_wh2 * turbine_wh**2
    linear = money_nano(truth.turbine.linear_micro_per_kwh, turbine_wh)
    return loss_nano(truth, period, short_wh) + linear + floor_divide(turbine_pico, PICO_PER_NANO)
