"""Settlement of one slot of a bargain: deliveries, compensation and exchange with the grid.

The transfer pays for the agreed energy, regardless of delivery. Compensation makes each buyer at
least whole for undelivered energy: it receives the retail price plus its shortage cost per kWh,
saves the fee, and may not need all of that energy to be green.

Each microgrid has metered totals for generation and consumption. Its storage and turbine follow the
agreement, with charging limited by the available green energy.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from gridpact.core.model import Agreement, BillLine, Flow, LineKind, SlotTariff
from gridpact.core.units import money_nano, split_by_largest_remainder

NO_AGREEMENT = Agreement(0, 0, 0, 0, 0, [], [], 0)


@dataclass(frozen=True, slots=True)
class MicrogridReading:
    """Metered energy of one microgrid in a slot."""

    generated_wh: int
    consumed_wh: int
    reference: str
    """Reference to the underlying readings."""


@dataclass(frozen=True, slots=True)
class Delivery:
    """One microgrid's actual charging and deliveries."""

    charged_wh: int
    sent_wh: list[int]
    """Delivered energy of each sale."""


def deliver(agreement: Agreement, metered: MicrogridReading) -> Delivery:
    """Allocate green energy to planned own use first, then to buyers pro rata, then to the grid.

    Source: [AEPS22], section 1.2. Ours: own use is the planned amount, because serving the whole
    load would cancel every sale of a microgrid whose load exceeds its generation; charging is
    limited by the available green energy.
    """
    charge_wh = charged_wh(agreement, metered.generated_wh)
    own_wh = min(agreement.green_wh, metered.consumed_wh)
    free_wh = metered.generated_wh + agreement.discharge_wh - charge_wh - own_wh
    sold_wh = [flow.energy_wh for flow in agreement.sales]
    sent_wh = min(max(0, free_wh), sum(sold_wh))
    return Delivery(charge_wh, split_by_largest_remainder(sent_wh, sold_wh))


def deliver_export(agreement: Agreement, metered: MicrogridReading) -> Delivery:
    """Allocate a real connection's export, which is net of own use, to the buyers pro rata."""
    sold_wh = [flow.energy_wh for flow in agreement.sales]
    return Delivery(0, split_by_largest_remainder(min(metered.generated_wh, sum(sold_wh)), sold_wh))


def charged_wh(agreement: Agreement, generated_wh: int) -> int:
    """Return the agreed charge, limited by the available green energy.

    Purchases count at their agreed volume, because a buyer is compensated for any shortfall.
    """
    bought_wh = sum(flow.energy_wh for flow in agreement.purchases)
    return min(agreement.charge_wh, generated_wh + agreement.discharge_wh + bought_wh)


def exchange_wh(
    agreement: Agreement, metered: MicrogridReading, delivery: Delivery, received_wh: int
) -> int:
    """Return the net exchange with the grid after trade, in Wh; + is export."""
    made_wh = metered.generated_wh + agreement.discharge_wh + agreement.turbine_wh
    used_wh = metered.consumed_wh + delivery.charged_wh
    return made_wh - used_wh - sum(delivery.sent_wh) + received_wh


def bargain_lines(
    *,
    market: str,
    slot_start_s: int,
    tariff: SlotTariff,
    agreements: Mapping[str, Agreement],
    metered: Mapping[str, MicrogridReading],
) -> dict[str, list[BillLine]]:
    """Return the bill lines of every metered microgrid, by its id.

    Args:
        tariff: the slot's tariff; each side pays its network fee.
        agreements: the agreements of the microgrids that bid.
        metered: readings of all metered microgrids, including all with an agreement.

    Returns:
        Lines whose TRANSFER and COMPENSATION amounts sum to zero over all microgrids.

    Source: [AEPS22], section 1.2 and eq. (19).
    """
    deliveries = {
        owner: deliver(agreements.get(owner, NO_AGREEMENT), reading)
        for owner, reading in metered.items()
    }
    incoming: dict[str, list[tuple[str, Flow, int]]] = {owner: [] for owner in metered}
    for owner, delivery in deliveries.items():
        sales = agreements.get(owner, NO_AGREEMENT).sales
        for flow, sent_wh in zip(sales, delivery.sent_wh, strict=True):
            incoming[flow.counterparty].append((owner, flow, sent_wh))
    reference = f"{market}.{slot_start_s}"
    lines: dict[str, list[BillLine]] = {}
    for owner, reading in metered.items():
        agreement, delivery = agreements.get(owner, NO_AGREEMENT), deliveries[owner]
        received_wh = sum(sent_wh for _, _, sent_wh in incoming[owner])
        bill = SlotBill(slot_start_s, [])
        if agreement.transfer_nano:
            bill.add(LineKind.TRANSFER, reference, 0, 0, agreement.transfer_nano)
        bill.add_moved(LineKind.SALE, reference, sum(delivery.sent_wh))
        bill.add_moved(LineKind.PURCHASE, reference, received_wh)
        for flow, sent_wh in zip(agreement.sales, delivery.sent_wh, strict=True):
            bill.add_missing(f"{reference}/{flow.counterparty}", flow, sent_wh, -1)
        for seller, flow, sent_wh in incoming[owner]:
            bill.add_missing(f"{reference}/{seller}", flow, sent_wh, 1)
        moved_wh = sum(delivery.sent_wh) + received_wh
        fee = tariff.network_fee_micro_per_kwh
        if moved_wh and fee:
            bill.add(LineKind.NETWORK_FEE, reference, moved_wh, 2 * fee, -money_nano(fee, moved_wh))
        export_wh = exchange_wh(agreement, reading, delivery, received_wh)
        if export_wh:
            kind = LineKind.GRID_EXPORT if export_wh > 0 else LineKind.GRID_IMPORT
            price = tariff.feed_in_micro_per_kwh if export_wh > 0 else tariff.retail_micro_per_kwh
            amount = money_nano(price, export_wh)
            bill.add(kind, reading.reference, abs(export_wh), 2 * price, amount)
        lines[owner] = bill.lines
    return lines


@dataclass(frozen=True, slots=True)
class SlotBill:
    """Bill lines of one microgrid in one slot."""

    slot_start_s: int
    lines: list[BillLine]

    def add(self, kind: LineKind, reference: str, wh: int, price_sum: int, nano: int) -> None:
        """Add a bill line to the slot's first settlement, as opposed to a later correction."""
        self.lines.append(BillLine(self.slot_start_s, kind, 0, reference, wh, price_sum, nano))

    def add_moved(self, kind: LineKind, reference: str, energy_wh: int) -> None:
        """Add a bill line for delivered energy without money, because the transfer pays for it."""
        if energy_wh:
            self.add(kind, reference, energy_wh, 0, 0)

    def add_missing(self, reference: str, flow: Flow, sent_wh: int, sign: int) -> None:
        """Add compensation for undelivered energy. Source: [AEPS22], eq. (19)."""
        missing_wh = flow.energy_wh - sent_wh
        if missing_wh:
            price = flow.compensation_micro_per_kwh
            amount = sign * money_nano(price, missing_wh)
            self.add(LineKind.COMPENSATION, reference, missing_wh, 2 * price, amount)
