"""Firm settlement: contracts are paid in full, and imbalances are settled with the grid."""

from gridpact.core.model import BillLine, Side, SlotState
from gridpact.ledger.kernel import Draft
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Sale
from gridpact.ledger.rules.metered_settlement import MeteredSettlement, Readings, latest_readings
from gridpact.ledger.rules.own_prices import read_own_tariffs
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.slots import archive_slot, readings_of
from gridpact.ledger.settlement import (
    choose_readings,
    deliverable_wh,
    imbalance_line,
    metered_net_wh,
    trade_lines,
)
from gridpact.ledger.settlement.carbon import purchases_wh
from gridpact.markets.order_book.ledger.metered_volume import contracts_of


class FirmMarket(MeteredSettlement):
    """Settles contracts in full, and each member's imbalance at the grid tariffs."""

    def bills(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
    ) -> tuple[dict[str, list[BillLine]], None]:
        """Return the bill lines of every contract and every imbalance."""
        by_member = contracts_of(draft, market, start_s)
        own_tariffs = read_own_tariffs(draft, market.market, start_s, slot.tariff)
        lines = {}
        for owner, member_readings in readings.items():
            contracts = by_member.get(owner, [])
            lines[owner] = trade_lines(
                market=market.market,
                slot_start_s=start_s,
                contracts=contracts,
                tariff=slot.tariff,
                payer=book_rules(market).fee_payer,
            )
            grid = imbalance_line(
                slot_start_s=start_s,
                contracts=contracts,
                readings=member_readings,
                tariff=own_tariffs.get(owner, slot.tariff),
                correction=0,
            )
            if grid is not None:
                lines[owner].append(grid)
        return lines, None

    def finalize(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """Resettle the imbalances that late readings changed, then archive the slot.

        A correction reverses the old grid line and adds the new one on a credit note, because an
        issued bill is never rewritten.
        """
        postings = SlotPostings(draft, slot.tariff)
        contracts = contracts_of(draft, market, start_s)
        own_tariffs = read_own_tariffs(draft, market.market, start_s, slot.tariff)
        for owner, readings in readings_of(draft, market.market, start_s).items():
            chosen = choose_readings(readings.readings)
            if not readings.settled or chosen == readings.settled:
                continue
            lines = [
                imbalance_line(
                    slot_start_s=start_s,
                    contracts=contracts.get(owner, []),
                    readings=used,
                    tariff=own_tariffs.get(owner, slot.tariff),
                    correction=correction,
                )
                for used, correction in ((readings.settled, -1), (chosen, 1))
            ]
            postings.correct(owner, [line for line in lines if line is not None])
        postings.close()
        return archive_slot(draft, market, start_s, slot, postings, self.archived)

    def purchases_wh(
        self, draft: Draft, market: Market, start_s: int, _: SlotState
    ) -> dict[str, tuple[int, int]]:
        """Return the energy that each member bought and consumed, by contract and from the grid."""
        contracts = contracts_of(draft, market, start_s)
        return {
            owner: purchases_wh(contracts.get(owner, []), metered_net_wh(readings))
            for owner, readings in latest_readings(draft, market, start_s).items()
        }

    def sales(self, draft: Draft, market: Market, start_s: int, _: SlotState) -> list[Sale]:
        """Return the contracted sales, net of curtailment."""
        return sorted(
            Sale(contract.trade, owner, contract.counterparty, deliverable_wh(contract))
            for owner, contracts in contracts_of(draft, market, start_s).items()
            for contract in contracts
            if contract.side == Side.OFFER and deliverable_wh(contract)
        )
