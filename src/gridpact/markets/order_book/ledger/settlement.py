"""Contracts that are paid whatever meters saw: each member settles its imbalance with the grid."""

from __future__ import annotations

from gridpact.core.model import BillLine, Side, SlotState
from gridpact.ledger.kernel import Draft
from gridpact.ledger.orderbook.rules import book_rules
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.interfaces import Sale
from gridpact.ledger.rules.metered_settlement import Readings, Settling, latest_readings
from gridpact.ledger.rules.postings import SlotPostings
from gridpact.ledger.rules.slots import archived, readings_of
from gridpact.ledger.settlement import (
    choose_readings,
    deliverable_wh,
    imbalance_line,
    metered_net_wh,
    trade_lines,
)
from gridpact.ledger.settlement.carbon import purchases_wh
from gridpact.markets.order_book.ledger.metered_volume import contracts_of


class FirmMarket(Settling):
    """Settles contracts in full, and what a member has above or below them."""

    def bills(
        self, draft: Draft, market: Market, start_s: int, slot: SlotState, readings: Readings
    ) -> tuple[dict[str, list[BillLine]], None]:
        """Return lines of every contract and every imbalance."""
        held = contracts_of(draft, market, start_s)
        lines = {}
        for owner, seen in readings.items():
            contracts = held.get(owner, [])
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
                readings=seen,
                tariff=slot.tariff,
                correction=0,
            )
            if grid is not None:
                lines[owner].append(grid)
        return lines, None

    def finalize(self, draft: Draft, market: Market, start_s: int, slot: SlotState) -> SlotState:
        """Settle once more what later readings change, then archive the slot.

        A correction takes back the old grid line and states the new one, on a credit note: an
        issued bill is never rewritten.
        """
        postings = SlotPostings(draft, slot.tariff)
        held = contracts_of(draft, market, start_s)
        for owner, readings in readings_of(draft, market.market, start_s).items():
            chosen = choose_readings(readings.readings)
            if not readings.settled or chosen == readings.settled:
                continue
            lines = [
                imbalance_line(
                    slot_start_s=start_s,
                    contracts=held.get(owner, []),
                    readings=used,
                    tariff=slot.tariff,
                    correction=correction,
                )
                for used, correction in ((readings.settled, -1), (chosen, 1))
            ]
            postings.correct(owner, [line for line in lines if line is not None])
        postings.close()
        return archived(draft, market, start_s, slot, postings, self.archived)

    def purchases_wh(
        self, draft: Draft, market: Market, start_s: int, _: SlotState
    ) -> dict[str, tuple[int, int]]:
        """Return what each member bought and used, by contract and from outside."""
        held = contracts_of(draft, market, start_s)
        return {
            owner: purchases_wh(held.get(owner, []), metered_net_wh(seen))
            for owner, seen in latest_readings(draft, market, start_s).items()
        }

    def sales(self, draft: Draft, market: Market, start_s: int, _: SlotState) -> list[Sale]:
        """Return what members sold by contract, as far as the grid could carry it."""
        return sorted(
            Sale(one.trade, owner, one.counterparty, deliverable_wh(one))
            for owner, contracts in contracts_of(draft, market, start_s).items()
            for one in contracts
            if one.side == Side.OFFER and deliverable_wh(one)
        )
