"""Allocation and billing of the energy that members share in a slot.

No member is billed for more than its metered import or paid for more than its metered export; the
remainder is settled with the grid at the tariff. Amounts are + when the participant receives them.
"""

from collections.abc import Mapping, Sequence

from gridpact.core.model import BillLine, FeePayer, LineKind, Reading, Side, SlotTariff
from gridpact.core.units import money_nano, split_by_largest_remainder, split_half_unit
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh
from gridpact.ledger.settlement.readings import reading_reference, registers_of


def shared_id(market: str, slot_start_s: int) -> str:
    """Return the public reference of a slot's shared energy that has no contract."""
    return f"{market}.{slot_start_s}.shared"


def in_proportion(available_wh: int, wanted_wh: Mapping[str, int]) -> dict[str, int]:
    """Divide energy in proportion to demand, giving no member more than its demand.

    This is the dynamic allocation key of energy communities. Equal remainders are ordered by id.

    >>> in_proportion(10_001, {"a": 7_000, "b": 7_000, "c": 7_000})
    {'a': 3334, 'b': 3334, 'c': 3333}
    """
    names = sorted(wanted_wh)
    wanted = [wanted_wh[name] for name in names]
    parts = split_by_largest_remainder(min(available_wh, sum(wanted)), wanted)
    return dict(zip(names, parts, strict=True))


def exchange_lines(
    slot_start_s: int,
    side: Side,
    reference: str,
    energy_wh: int,
    price_sum_micro_per_kwh: int,
    tariff: SlotTariff,
    payer: FeePayer = FeePayer.BUYER,
) -> list[BillLine]:
    """Return a member's purchase or sale line and its network fee line.

    Args:
        side: `BID` for the buyer, `OFFER` for the seller.
        reference: origin of the energy, such as a trade id.
        energy_wh: exchanged energy; 0 produces no lines.
        price_sum_micro_per_kwh: twice the price.
    """
    if not energy_wh:
        return []
    paid, received, _ = split_half_unit(price_sum_micro_per_kwh, energy_wh)
    kind, amount = (LineKind.SALE, received) if side == Side.OFFER else (LineKind.PURCHASE, -paid)
    price_sum = price_sum_micro_per_kwh
    # A midpoint price can give half a nano: the buyer's amount is rounded up and the seller's down,
    # and `SlotPostings.close` books the difference to the market fund.
    lines = [BillLine(slot_start_s, kind, 0, reference, energy_wh, price_sum, amount)]
    fee = fee_micro_per_kwh(payer, side, tariff)
    if fee:
        kind, amount = LineKind.NETWORK_FEE, -money_nano(fee, energy_wh)
        lines.append(BillLine(slot_start_s, kind, 0, reference, energy_wh, 2 * fee, amount))
    return lines


def exchanged_wh(lines: Sequence[BillLine], kind: LineKind) -> int:
    """Add up the energy of the lines of one kind."""
    return sum(line.energy_wh for line in lines if line.kind == kind)


def grid_lines(
    slot_start_s: int, readings: Sequence[Reading], shared: Sequence[BillLine], tariff: SlotTariff
) -> list[BillLine]:
    """Return the grid lines for the metered energy that a member did not share.

    Args:
        shared: the member's purchase and sale lines in the slot.
    """
    registers, reference = registers_of(readings), reading_reference(readings)
    import_wh = registers.need_wh - exchanged_wh(shared, LineKind.PURCHASE)
    export_wh = registers.surplus_wh - exchanged_wh(shared, LineKind.SALE)
    return with_grid(slot_start_s, reference, import_wh, export_wh, tariff)


def with_grid(
    start_s: int, reference: str, taken_wh: int, given_wh: int, tariff: SlotTariff
) -> list[BillLine]:
    """Return the lines for a member's grid import and export at the tariff."""
    return [
        BillLine(start_s, kind, 0, reference, energy_wh, 2 * price, money_nano(price, signed_wh))
        for kind, energy_wh, signed_wh, price in (
            (LineKind.GRID_IMPORT, taken_wh, -taken_wh, tariff.retail_micro_per_kwh),
            (LineKind.GRID_EXPORT, given_wh, given_wh, tariff.feed_in_micro_per_kwh),
        )
        if energy_wh
    ]
