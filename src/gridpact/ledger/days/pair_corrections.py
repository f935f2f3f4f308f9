"""A final slot's trades by the latest readings and memberships, each with its own counterparty."""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from typing import NamedTuple

from msgspec.structs import replace

from gridpact.core.model import Bill, BillLine, LineKind, Side, SlotTariff
from gridpact.ledger.days.pairs import PairedSlot
from gridpact.ledger.days.trading import NO_ENERGY, BillableEnergy, TradedSlot
from gridpact.ledger.rules.interfaces import Sale
from gridpact.ledger.rules.obligations import Allocation, allocate_reading
from gridpact.ledger.settlement import NO_BILL, add_lines
from gridpact.ledger.settlement.sharing import exchange_lines
from gridpact.ledger.settlement.transfers import split_transfers


class _Pair(NamedTuple):
    """Identifies a trade within its slot."""

    number: int
    seller: str
    buyer: str


def correct_trades(
    pairs: Mapping[str, PairedSlot],
    records: Mapping[str, TradedSlot],
    energies: Mapping[str, BillableEnergy],
    absent: Collection[str],
    tariff: SlotTariff,
) -> tuple[dict[str, TradedSlot], list[Sale]]:
    """Settle a slot's trades as the market would have in time, except that none of them grows.

    Args:
        records: each member's energy and trades as they were settled.
        energies: each member's latest energy.
        absent: the parties that are not members on that day, whose trades are void.

    Returns:
        The records with the trades that remain, and the sales that certificates follow.
    """
    first_wh = _confirm(pairs, {owner: own.energy for owner, own in records.items()}, ())
    kept_wh = first_wh & _confirm(pairs, energies, absent)
    lines: dict[str, list[BillLine]] = defaultdict(list)
    net_wh = dict.fromkeys(pairs, 0)
    for owner, slot in pairs.items():
        for own in slot.sides:
            for trade in own.trades:
                energy_wh = kept_wh[_identify(trade.number, owner, own.side, trade.counterparty)]
                net_wh[owner] += energy_wh if own.side == Side.OFFER else -energy_wh
                lines[owner] += exchange_lines(
                    slot.start_s, own.side, "", energy_wh, trade.price_sum_micro_per_kwh, tariff
                )
    # Without its transfer, an absent bidder that trades nothing has no claim on the gain.
    agreed = {
        owner: replace(slot.transfer, transfer_nano=0) if owner in absent else slot.transfer
        for owner, slot in pairs.items()
        if slot.transfer is not None
    }
    if agreed:
        for owner, amount_nano in split_transfers(tariff, agreed, net_wh).items():
            lines[owner].append(BillLine(0, LineKind.TRANSFER, 0, "", 0, 0, amount_nano))
    corrected = {
        owner: _replace_trades(record, add_lines(NO_BILL, lines[owner], []))
        for owner, record in records.items()
    }
    sales = [
        Sale(*pair, energy_wh)
        for pair, energy_wh in sorted(kept_wh.items())
        if not pairs[pair.seller].is_anonymous
    ]
    return corrected, sales


def _identify(number: int, owner: str, side: Side, counterparty: str) -> _Pair:
    if side == Side.OFFER:
        return _Pair(number, owner, counterparty)
    return _Pair(number, counterparty, owner)


def _confirm(
    pairs: Mapping[str, PairedSlot], energies: Mapping[str, BillableEnergy], absent: Collection[str]
) -> Counter[_Pair]:
    """Return the energy of each valid trade that the readings of both parties cover."""
    covered_wh = {side: Counter[_Pair]() for side in Side}
    groups = [(owner, own) for owner, slot in pairs.items() for own in slot.sides]
    # Sellers come first, because a microgrid's buyer divides its import by what they sent.
    for owner, own in sorted(groups, key=lambda group: group[1].side != Side.OFFER):
        energy = energies.get(owner, NO_ENERGY)
        due_wh = {
            _identify(trade.number, owner, own.side, trade.counterparty): trade.energy_wh
            for trade in own.trades
            if owner not in absent and trade.counterparty not in absent
        }
        if own.allocation == Allocation.AS_SENT:
            due_wh = {pair: covered_wh[Side.OFFER][pair] for pair in due_wh}
        reading_wh = energy.surplus_wh if own.side == Side.OFFER else energy.need_wh
        parts_wh = allocate_reading(own.allocation, reading_wh, [*due_wh.values()], own.ordered_wh)
        covered_wh[own.side].update(dict(zip(due_wh, parts_wh, strict=True)))
    return covered_wh[Side.OFFER] & covered_wh[Side.BID]


def _replace_trades(record: TradedSlot, sums: Bill) -> TradedSlot:
    amounts = sums.bought_wh, sums.purchases_nano, sums.sold_wh, sums.sales_nano
    return TradedSlot(record.start_s, *record.energy, *amounts)
