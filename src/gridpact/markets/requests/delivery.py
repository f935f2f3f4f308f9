"""What contracts come to once meters have seen their slot; all else is with the grid."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from gridpact.core.model import BillLine, Contract, Side, SlotState
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.metered_settlement import Division, Readings, latest_readings
from gridpact.ledger.settlement import contract_lines, deliverable_wh, registers_of
from gridpact.ledger.settlement.scores import Delivery
from gridpact.markets.order_book.ledger.metered_volume import contracts_of
from gridpact.markets.requests.rules import request_rules
from gridpact.markets.requests.terms import WHAT, Asked


class _Borne(NamedTuple):
    """One side's copy of a contract."""

    owner: str
    contract: Contract
    energy_wh: int
    """What its owner's meters allow of it."""


def divide(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> Division:
    """Divide a slot among those who have contracts, as far as the meters of both sides allow.

    Ours.
    """
    borne = list(_borne_out(draft, market, start_s, readings))
    counted_wh: dict[int, int] = {}
    for one in borne:
        trade = one.contract.trade
        counted_wh[trade] = min(one.energy_wh, counted_wh.get(trade, one.energy_wh))
    payer = request_rules(market).fee_payer
    lines: dict[str, list[BillLine]] = defaultdict(list)
    for owner, contract, _ in borne:
        wh = counted_wh[contract.trade]
        lines[owner] += contract_lines(market.market, start_s, contract, wh, slot.tariff, payer)
    return Division(lines, sum(counted_wh.values()), None)


def deliveries(draft: Draft, market: Market, start_s: int, _: SlotState) -> list[Delivery]:
    """Return what came of each contract, by the latest readings."""
    borne = list(_borne_out(draft, market, start_s, latest_readings(draft, market, start_s)))
    taken_wh = {one.contract.trade: one.energy_wh for one in borne if one.contract.side == Side.BID}
    return [
        Delivery(
            owner,
            contract.counterparty,
            deliverable_wh(contract),
            given_wh,
            taken_wh[contract.trade],
        )
        for owner, contract, given_wh in borne
        if contract.side == Side.OFFER
    ]


def _borne_out(draft: Draft, market: Market, start_s: int, readings: Readings) -> Iterator[_Borne]:
    """Hold each copy of a contract against its owner's registers.

    A register that saw too little allows the same part of all contracts. Of a seller that is less
    than it sold: what nobody bought may stay in its battery. Of a buyer it is less than it
    requested, since requests share what is scarce: else requesting ten times too much would pay.
    What the grid could not carry is taken off.
    """
    for owner, contracts in contracts_of(draft, market, start_s).items():
        seen = registers_of(readings[owner])
        for side, seen_wh in ((Side.BID, seen.need_wh), (Side.OFFER, seen.surplus_wh)):
            mine = [one for one in contracts if one.side == side]
            if not mine:
                continue
            asked = draft.require(position_key(WHAT[side], owner, market.market, start_s), Asked)
            due_wh = asked.most_wh if side == Side.BID else asked.agreed_wh
            due_wh -= sum(one.curtailed_wh for one in mine)
            for one in mine:
                allowed_wh = deliverable_wh(one) * min(seen_wh, due_wh) // max(1, due_wh)
                yield _Borne(owner, one, allowed_wh)
