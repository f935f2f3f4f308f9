"""Energy that members share in a slot: who gets how much of it, and what it comes to.

Nobody pays for more than its meters took, nobody is paid for more than they gave; the rest is with
the grid at the tariff. Amounts are + when the participant gets them.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from gridpact.core.model import BillLine, FeePayer, LineKind, Reading, Side, SlotTariff
from gridpact.core.units import money_nano, split_by_largest_remainder, split_half_unit
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh
from gridpact.ledger.settlement.readings import reading_reference, registers_of


def shared_id(market: str, slot_start_s: int) -> str:
    """Name publicly what a slot's members share beyond contracts."""
    return f"{market}.{slot_start_s}.shared"


def in_proportion(available_wh: int, wanted_wh: Mapping[str, int]) -> dict[str, int]:
    """Divide energy in proportion to what each member wants, and give nobody more than that.

    This is the dynamic key of energy communities. Equal remainders go by id.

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
    """Return what one member pays others for energy or gets for it, with its network fee.

    Args:
        side: `BID` for who takes the energy, `OFFER` for who gives it.
        reference: what the energy follows from, such as a trade id.
        energy_wh: none gives no line.
        price_sum_micro_per_kwh: twice the price.
    """
    if not energy_wh:
        return []
    paid, received, _ = split_half_unit(price_sum_micro_per_kwh, energy_wh)
    kind, amount = (LineKind.SALE, received) if side == Side.OFFER else (LineKind.PURCHASE, -paid)
    price_sum = price_sum_micro_per_kwh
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
    """Return what of a member's registers it did not share, with the grid at the tariff.

    Args:
        shared: the member's purchases and sales in the slot.
    """
    seen, reference = registers_of(readings), reading_reference(readings)
    import_wh = seen.need_wh - exchanged_wh(shared, LineKind.PURCHASE)
    export_wh = seen.surplus_wh - exchanged_wh(shared, LineKind.SALE)
    return with_grid(slot_start_s, reference, import_wh, export_wh, tariff)


def with_grid(
    start_s: int, reference: str, taken_wh: int, given_wh: int, tariff: SlotTariff
) -> list[BillLine]:
    """Return the lines of what a member took from the grid and gave to it, at the tariff."""
    return [
        BillLine(start_s, kind, 0, reference, energy_wh, 2 * price, money_nano(price, signed_wh))
        for kind, energy_wh, signed_wh, price in (
            (LineKind.GRID_IMPORT, taken_wh, -taken_wh, tariff.retail_micro_per_kwh),
            (LineKind.GRID_EXPORT, given_wh, given_wh, tariff.feed_in_micro_per_kwh),
        )
        if energy_wh
    ]
