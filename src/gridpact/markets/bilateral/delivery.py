"""What the meters of both sides gave each contract of a slot, and what that comes to.

A contract's energy is the least of what was contracted, what the seller's export register gave it
and what the buyer's import register took of it. The rest of both registers is with the grid.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from gridpact.core.model import BillLine, Contract, Side, SlotState
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.metered_settlement import Division, Readings
from gridpact.ledger.settlement import (
    Registers,
    contract_lines,
    deliverable_wh,
    registers_of,
    scores,
)
from gridpact.markets.bilateral.rules import Split, bilateral_rules
from gridpact.markets.order_book.ledger.metered_volume import contracts_of


class Delivery(NamedTuple):
    """A contract after its slot."""

    contract: Contract
    """The seller's copy."""
    seller: str
    given_wh: int
    """Of the seller's export register; at most what was contracted and could be carried."""
    taken_wh: int
    """Of the buyer's import register; the same."""

    @property
    def buyer(self) -> str:
        """The other side."""
        return self.contract.counterparty

    @property
    def counted_wh(self) -> int:
        """What was delivered."""
        return min(self.given_wh, self.taken_wh)

    def for_scores(self, *, failed: bool = False) -> scores.Delivery:
        """Return what scores follow from; `failed` when a line failed under it."""
        due_wh = deliverable_wh(self.contract)
        return scores.Delivery(
            self.seller, self.buyer, due_wh, self.given_wh, self.taken_wh, failed
        )


def split_register(split: Split, register_wh: int, wanted_wh: Mapping[int, int]) -> dict[int, int]:
    """Split what one register saw among contracts, by trade; none gets more than it wants.

    >>> split_register(Split.FIRST, 8, {0: 5, 1: 5})
    {0: 5, 1: 3}
    >>> split_register(Split.PRO_RATA, 7, {0: 5, 1: 5})
    {0: 4, 1: 3}

    Source: [XIONG23] meters each contract on its own. Ours.
    """
    trades = sorted(wanted_wh)
    available_wh = min(register_wh, sum(wanted_wh.values()))
    if split is Split.PRO_RATA:
        parts = split_by_largest_remainder(available_wh, [wanted_wh[trade] for trade in trades])
        return dict(zip(trades, parts, strict=True))
    given = {}
    for trade in trades:
        given[trade] = min(available_wh, wanted_wh[trade])
        available_wh -= given[trade]
    return given


def deliver(
    split: Split, contracts: Mapping[str, Sequence[Contract]], registers: Mapping[str, Registers]
) -> list[Delivery]:
    """Return what came of each contract of a slot, in order of the trades.

    `contracts` has the copies of both sides, by member.
    """
    sold: dict[int, tuple[str, Contract]] = {}
    metered: dict[Side, dict[int, int]] = {Side.OFFER: {}, Side.BID: {}}
    for owner, held in contracts.items():
        seen = registers[owner]
        for side, register_wh in ((Side.OFFER, seen.surplus_wh), (Side.BID, seen.need_wh)):
            mine = {one.trade: deliverable_wh(one) for one in held if one.side == side}
            metered[side] |= split_register(split, register_wh, mine)
        sold |= {one.trade: (owner, one) for one in held if one.side == Side.OFFER}
    return [
        Delivery(one, seller, metered[Side.OFFER][trade], metered[Side.BID][trade])
        for trade, (seller, one) in sorted(sold.items())
    ]


def deliveries_of(draft: Draft, market: Market, start_s: int, readings: Readings) -> list[Delivery]:
    """Return what came of each contract of a slot on the ledger by these readings."""
    contracts = contracts_of(draft, market, start_s)
    registers = {owner: registers_of(readings[owner]) for owner in contracts}
    return deliver(bilateral_rules(market).split, contracts, registers)


def divide(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> Division:
    """Divide a slot among the two sides of each contract.

    Source: [XIONG23], (26)-(31).
    """
    counted_wh = {
        each.contract.trade: each.counted_wh
        for each in deliveries_of(draft, market, start_s, readings)
    }
    lines: dict[str, list[BillLine]] = defaultdict(list)
    for owner, contracts in contracts_of(draft, market, start_s).items():
        for contract in contracts:
            wh = counted_wh[contract.trade]
            lines[owner] += contract_lines(market.market, start_s, contract, wh, slot.tariff)
    return Division(lines, sum(counted_wh.values()), None)
