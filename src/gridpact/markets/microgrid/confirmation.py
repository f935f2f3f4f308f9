"""Settlement of a bargain in a real market, for the energy that both meters confirm.

Ours: as we read [AEPS22], transfers are due whatever is delivered, and a seller compensates for a
shortfall. That presumes operators who control their plants. A household's forecast is often wrong,
so here nobody pays for energy that no meter confirms. Compensation is an option; see `deviations`.
"""

from collections import defaultdict
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from gridpact.core.model import Agreement, BillLine, Flow, LineKind, SlotTariff
from gridpact.core.units import money_nano, split_by_largest_remainder
from gridpact.ledger.settlement.transfers import AgreedTransfer, split_transfers
from gridpact.markets.microgrid.settlement import MicrogridReading, SlotBill, deliver_export


class MeteredFlow(NamedTuple):
    """An agreed sale, with the parts of it that the two meters confirm."""

    seller: str
    flow: Flow
    sent_wh: int
    received_wh: int
    """Part of `sent_wh` that the buyer imported."""


def meter_flows(
    agreements: Mapping[str, Agreement], metered: Mapping[str, MicrogridReading]
) -> Iterator[MeteredFlow]:
    """Yield all sales of a slot, by buyer and then by seller. Both meters are split pro rata."""
    incoming: dict[str, list[tuple[str, Flow, int]]] = {owner: [] for owner in agreements}
    for owner, agreement in agreements.items():
        delivery = deliver_export(agreement, metered[owner])
        for flow, sent_wh in zip(agreement.sales, delivery.sent_wh, strict=True):
            incoming[flow.counterparty].append((owner, flow, sent_wh))
    for buyer, flows in incoming.items():
        offered_wh = [sent_wh for _, _, sent_wh in flows]
        received_wh = min(metered[buyer].consumed_wh, sum(offered_wh))
        parts_wh = split_by_largest_remainder(received_wh, offered_wh)
        for sale, part_wh in zip(flows, parts_wh, strict=True):
            yield MeteredFlow(*sale, part_wh)


def confirmed_lines(
    *,
    market: str,
    slot_start_s: int,
    tariff: SlotTariff,
    agreements: Mapping[str, Agreement],
    metered: Mapping[str, MicrogridReading],
) -> dict[str, list[BillLine]]:
    """Return each member's bill lines for the agreed energy that its meter readings confirm."""
    reference = f"{market}.{slot_start_s}"
    bills = {owner: SlotBill(slot_start_s, []) for owner in agreements}
    incoming: dict[str, list[MeteredFlow]] = defaultdict(list)
    for sale in meter_flows(agreements, metered):
        incoming[sale.flow.counterparty].append(sale)
    sold_wh = dict.fromkeys(agreements, 0)
    for buyer, flows in incoming.items():
        received_wh = sum(sale.received_wh for sale in flows)
        for seller, _, _, energy_wh in flows:
            # The reference pairs the two lines. Its suffix keeps it from being read as a trade id.
            flow_id = f"{reference}/{seller}/{buyer}.flow"
            bills[seller].add_moved(LineKind.SALE, flow_id, energy_wh)
            bills[buyer].add_moved(LineKind.PURCHASE, flow_id, energy_wh)
            sold_wh[seller] += energy_wh
        sold_wh[buyer] -= received_wh
        if received_wh and (fee := tariff.network_fee_micro_per_kwh):
            fee_nano = money_nano(fee, received_wh)
            bills[buyer].add(LineKind.NETWORK_FEE, reference, received_wh, 2 * fee, -fee_nano)
    for owner, amount_nano in confirm_transfers(tariff, agreements, sold_wh).items():
        if amount_nano:
            bills[owner].add(LineKind.TRANSFER, reference, 0, 0, amount_nano)
    return {owner: bill.lines for owner, bill in bills.items()}


def confirm_transfers(
    tariff: SlotTariff, agreements: Mapping[str, Agreement], sold_wh: Mapping[str, int]
) -> dict[str, int]:
    """Return the transfers for each member's confirmed energy, which is negative if it bought."""
    agreed = {owner: sum_agreement(own) for owner, own in agreements.items()}
    return split_transfers(tariff, agreed, sold_wh)


def sum_agreement(agreement: Agreement) -> AgreedTransfer:
    """Return the totals of an agreement. All flows to a buyer have the same compensation."""
    return AgreedTransfer(
        agreement.transfer_nano,
        sum(flow.energy_wh for flow in agreement.sales),
        sum(flow.energy_wh for flow in agreement.purchases),
        agreement.purchases[0].compensation_micro_per_kwh if agreement.purchases else 0,
    )
