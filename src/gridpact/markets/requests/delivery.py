"""The part of the request market's trades that the meters confirm."""

from collections import defaultdict
from collections.abc import Iterator
from typing import NamedTuple

from gridpact.core.model import BillLine, Contract, Side, SlotState
from gridpact.ledger.days.pairs import PairedSlot, pair_contracts
from gridpact.ledger.kernel import Draft
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.metered_settlement import Division, Readings, latest_readings
from gridpact.ledger.rules.obligations import Allocation
from gridpact.ledger.settlement import contract_lines, deliverable_wh, registers_of
from gridpact.ledger.settlement.scores import Delivery, share_excess_wh
from gridpact.markets.order_book.ledger.metered_volume import contracts_of
from gridpact.markets.requests.rules import request_rules
from gridpact.markets.requests.terms import KEY_PREFIXES, SlotRequest


class _ConfirmedContract(NamedTuple):
    """One party's contract with its metered volume."""

    owner: str
    contract: Contract
    energy_wh: int
    """The part of the contract that its owner's meters confirm."""
    excess_wh: int
    """The contract's share of the metered energy beyond its owner's request or offer."""


def divide(
    draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
) -> Division:
    """Return the bill lines of each contract, for the energy that both sides' meters confirm.

    Ours.
    """
    confirmed = list(_confirm_contracts(draft, market, start_s, readings))
    counted_wh: dict[int, int] = {}
    for entry in confirmed:
        trade = entry.contract.trade
        counted_wh[trade] = min(entry.energy_wh, counted_wh.get(trade, entry.energy_wh))
    payer = request_rules(market).fee_payer
    lines: dict[str, list[BillLine]] = defaultdict(list)
    for owner, contract, *_ in confirmed:
        wh = counted_wh[contract.trade]
        lines[owner] += contract_lines(market.market, start_s, contract, wh, slot.tariff, payer)
    return Division(lines, sum(counted_wh.values()), None)


def list_pairs(draft: Draft, market: Market, start_s: int) -> dict[str, PairedSlot]:
    """Return the inputs with which a correction repeats `divide` for archived contracts."""
    contracts = contracts_of(draft, market, start_s)

    def get_requested_wh(owner: str, side: Side) -> int:
        if side == Side.OFFER:
            return 0  # A seller's export is compared with its sales.
        key = position_key(KEY_PREFIXES[side], owner, market.market, start_s)
        curtailed_wh = sum(own.curtailed_wh for own in contracts[owner] if own.side == side)
        return draft.require(key, SlotRequest).most_wh - curtailed_wh

    return pair_contracts(start_s, contracts, Allocation.SCALED, get_requested_wh)


def deliveries(draft: Draft, market: Market, start_s: int, _: SlotState) -> list[Delivery]:
    """Return the delivery of each contract according to the latest readings."""
    confirmed = list(
        _confirm_contracts(draft, market, start_s, latest_readings(draft, market, start_s))
    )
    bought = {entry.contract.trade: entry for entry in confirmed if entry.contract.side == Side.BID}
    return [
        Delivery(
            owner,
            contract.counterparty,
            deliverable_wh(contract),
            given_wh,
            bought[contract.trade].energy_wh,
            seller_excess_wh=excess_wh,
            buyer_excess_wh=bought[contract.trade].excess_wh,
        )
        for owner, contract, given_wh, excess_wh in confirmed
        if contract.side == Side.OFFER
    ]


def _confirm_contracts(
    draft: Draft, market: Market, start_s: int, readings: Readings
) -> Iterator[_ConfirmedContract]:
    """Compare each party's contracts with its registers.

    A shortfall reduces all of a member's contracts pro rata. A seller's shortfall is measured
    against its sales, because unsold energy may stay in its battery. A buyer's is measured against
    its requests, because requests share a scarce supply and it would otherwise pay to request ten
    times too much. Curtailed energy is subtracted.
    """
    for owner, contracts in contracts_of(draft, market, start_s).items():
        registers = registers_of(readings[owner])
        for side, metered_wh in ((Side.BID, registers.need_wh), (Side.OFFER, registers.surplus_wh)):
            own_contracts = [contract for contract in contracts if contract.side == side]
            if not own_contracts:
                continue
            order = draft.require(
                position_key(KEY_PREFIXES[side], owner, market.market, start_s), SlotRequest
            )
            due_wh = order.most_wh if side == Side.BID else order.agreed_wh
            curtailed_wh = sum(contract.curtailed_wh for contract in own_contracts)
            due_wh -= curtailed_wh
            for contract in own_contracts:
                allowed_wh = deliverable_wh(contract) * min(metered_wh, due_wh) // max(1, due_wh)
                excess_wh = share_excess_wh(
                    deliverable_wh(contract), metered_wh, order.most_wh - curtailed_wh
                )
                yield _ConfirmedContract(owner, contract, allowed_wh, excess_wh)
