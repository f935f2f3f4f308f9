"""Allocation of metered energy to a slot's contracts, and the resulting bill lines.

A contract's delivered energy is the minimum of the contracted energy, its share of the seller's
export and its share of the buyer's import.
"""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.core.model import BillLine, Contract, Side, SlotState
from gridpact.ledger.days.pairs import PairedSlot, pair_contracts
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.metered_settlement import Division, Readings
from gridpact.ledger.rules.obligations import Allocation, allocate_reading
from gridpact.ledger.settlement import (
    Registers,
    contract_lines,
    deliverable_wh,
    registers_of,
    scores,
)
from gridpact.markets.bilateral.rules import Split, bilateral_rules
from gridpact.markets.order_book.ledger.metered_volume import contracts_of

ALLOCATIONS = {Split.FIRST: Allocation.IN_ORDER, Split.PRO_RATA: Allocation.PRO_RATA}


class Delivery(NamedTuple):
    """Metered delivery of a contract in one slot."""

    contract: Contract
    """The seller's copy of the contract."""
    seller: str
    given_wh: int
    """Share of the seller's export; at most the contracted energy net of curtailment."""
    taken_wh: int
    """Share of the buyer's import; at most the contracted energy net of curtailment."""
    excess_wh: tuple[int, int] = (0, 0)
    """Shares of the seller's export and the buyer's import beyond all their contracts."""

    @property
    def buyer(self) -> str:
        """The seller's counterparty."""
        return self.contract.counterparty

    @property
    def counted_wh(self) -> int:
        """Delivered energy, which both meters confirm."""
        return min(self.given_wh, self.taken_wh)

    def for_scores(self, *, failed: bool = False) -> scores.Delivery:
        """Return the delivery as input to the scores; `failed` marks a line fault."""
        due_wh = deliverable_wh(self.contract)
        return scores.Delivery(
            self.seller, self.buyer, due_wh, self.given_wh, self.taken_wh, failed, *self.excess_wh
        )


def split_register(split: Split, register_wh: int, wanted_wh: Mapping[int, int]) -> dict[int, int]:
    """Split one register's energy among contracts, by trade; none exceeds `wanted_wh`.

    >>> split_register(Split.FIRST, 8, {0: 5, 1: 5})
    {0: 5, 1: 3}
    >>> split_register(Split.PRO_RATA, 7, {0: 5, 1: 5})
    {0: 4, 1: 3}

    Source: [XIONG23], 4.3.1, settles one contract by its parties' actual energy. Ours: one meter
    serves several contracts, so its reading is split.
    """
    trades = sorted(wanted_wh)
    parts = allocate_reading(ALLOCATIONS[split], register_wh, [wanted_wh[n] for n in trades])
    return dict(zip(trades, parts, strict=True))


def deliver(
    split: Split, contracts: Mapping[str, Sequence[Contract]], registers: Mapping[str, Registers]
) -> list[Delivery]:
    """Return the delivery of each contract of a slot, in trade order.

    `contracts` has the copies of both sides, by member.
    """
    sold: dict[int, tuple[str, Contract]] = {}
    due_wh: dict[tuple[str, Side], dict[int, int]] = defaultdict(dict)
    for owner, own_contracts in contracts.items():
        for contract in own_contracts:
            due_wh[owner, contract.side][contract.trade] = deliverable_wh(contract)
            if contract.side == Side.OFFER:
                sold[contract.trade] = (owner, contract)
    metered: dict[Side, dict[int, int]] = {Side.OFFER: {}, Side.BID: {}}
    excess: dict[Side, dict[int, int]] = {Side.OFFER: {}, Side.BID: {}}
    for (owner, side), own_due_wh in due_wh.items():
        register_wh = registers[owner].need_wh if side == Side.BID else registers[owner].surplus_wh
        metered[side] |= split_register(split, register_wh, own_due_wh)
        total_wh = sum(own_due_wh.values())
        for trade, wh in own_due_wh.items():
            excess[side][trade] = scores.share_excess_wh(wh, register_wh, total_wh)
    return [
        Delivery(
            contract,
            seller,
            metered[Side.OFFER][trade],
            metered[Side.BID][trade],
            (excess[Side.OFFER][trade], excess[Side.BID][trade]),
        )
        for trade, (seller, contract) in sorted(sold.items())
    ]


def deliveries_of(draft: Draft, market: Market, start_s: int, readings: Readings) -> list[Delivery]:
    """Return the deliveries of a slot's contracts on the ledger, given these readings."""
    contracts = contracts_of(draft, market, start_s)
    registers = {owner: registers_of(readings[owner]) for owner in contracts}
    return deliver(bilateral_rules(market).split, contracts, registers)


def divide(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> Division:
    """Return the bill lines of both parties for each contract's delivered energy.

    Source: [XIONG23], (26)-(31).
    """
    counted_wh = {
        delivery.contract.trade: delivery.counted_wh
        for delivery in deliveries_of(draft, market, start_s, readings)
    }
    lines: dict[str, list[BillLine]] = defaultdict(list)
    for owner, contracts in contracts_of(draft, market, start_s).items():
        for contract in contracts:
            wh = counted_wh[contract.trade]
            lines[owner] += contract_lines(market.market, start_s, contract, wh, slot.tariff)
    return Division(lines, sum(counted_wh.values()), None)


def list_pairs(draft: Draft, market: Market, start_s: int) -> dict[str, PairedSlot]:
    """Return the inputs with which a correction repeats `divide` for archived contracts."""
    allocation = ALLOCATIONS[bilateral_rules(market).split]
    return pair_contracts(start_s, contracts_of(draft, market, start_s), allocation)
