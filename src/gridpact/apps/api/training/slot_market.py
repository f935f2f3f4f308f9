"""Clearing and settlement of single slots by the ledger's rules, without transactions or blocks."""

from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import (
    AccountMode,
    Phase,
    Reading,
    Side,
    SlotOrders,
    SlotState,
)
from gridpact.core.model.preferences import NO_PREFERENCE
from gridpact.core.registry import MARKETS, load
from gridpact.ledger.app.transaction_types import LEAVES
from gridpact.ledger.kernel import Account, account_key
from gridpact.ledger.kernel.memory_state import PlainState
from gridpact.ledger.orderbook.matching import Trades
from gridpact.ledger.rules.keys import position_key, preference_key, slot_key
from gridpact.ledger.rules.slots import NO_REFERENCE_PRICE
from gridpact.ledger.rules.transactions import (
    Curtail,
    CurtailedTrade,
    CurtailmentPayload,
    OrderPayload,
)
from gridpact.markets.order_book.ledger.curtailment import copies_of, record_curtailment
from gridpact.markets.order_book.ledger.metered_volume import contracts_of
from gridpact.markets.order_book.ledger.orders import exposure_nano, open_order
from gridpact.markets.order_book.ledger.terms import terms_of
from gridpact.markets.order_book.market import choose_simulated_settlement
from gridpact.simulation.runner.genesis import market_of
from gridpact.simulation.study.loop import SlotClearing

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Scenario, Slot, SlotTariff, TradeCut
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.agents.quote_strategies import QuoteColumns
    from gridpact.simulation.runner.metering import ReadingColumns


class LedgerMarket:
    """A `SlotMarket` that runs the ledger's clearing and billing on a scratch state."""

    def __init__(self, scenario: Scenario) -> None:
        self._members, self._market = scenario.members, market_of(scenario)
        self._rows = {member.participant_id: row for row, member in enumerate(scenario.members)}
        steps = load(MARKETS[scenario.mechanism].ledger).steps(self._market)
        self._clear = steps[Phase.CLOSED, Phase.CLEARED]
        self._settling = choose_simulated_settlement(self._market)
        self._terms = terms_of(self._market)
        self._state = PlainState(LEAVES.values())
        self._draft = self._state.draft(0)
        for member in scenario.members:
            if member.preference != NO_PREFERENCE:
                self._draft.put(preference_key(member.participant_id), member.preference)
        self._draft.commit()
        self._balances_nano = [member.account.deposit_micro * 1000 for member in scenario.members]
        self._corrections_nano = [0] * len(scenario.members)
        """Corrections for late readings, which reach the balances when the day is final."""

    def clear(self, slot: Slot, tariff: SlotTariff, quotes: QuoteColumns) -> SlotClearing:
        """Accept the orders that the accounts cover, and match them."""
        # The draft is never committed, so nothing of the previous slot remains.
        draft = self._draft = self._state.draft(0)
        market, rows, start_s = self._market.market, self._rows, slot.start_s
        self._start_s = start_s
        ordered_wh, traded_wh = np.zeros((2, len(rows)), np.int64)
        for quote in quotes.list_orders(self._members):
            name, row = quote.participant_id, self._rows[quote.participant_id]
            payload = OrderPayload(
                quote.side,
                quote.price_micro_per_kwh,
                quote.energy_wh,
                quote.limit_micro_per_kwh,
                quote.submitted_ms,
            )
            escrow_nano = exposure_nano(payload, tariff, self._terms)
            if not self._build_account(row, 0).can_hold(escrow_nano):
                continue
            order = open_order(1, payload, escrow_nano)
            draft.put(account_key(name), self._build_account(row, escrow_nano))
            draft.put(position_key("orders", name, market, start_s), SlotOrders([order]))
            ordered_wh[row] = quote.energy_wh if quote.side == Side.OFFER else -quote.energy_wh
        closed = SlotState(Phase.CLOSED, 0, tariff, 0, 0, 0, 0, 0, 0, NO_REFERENCE_PRICE, 0, 0, b"")
        state = self._clear(draft, self._market, start_s, closed)
        draft.put(slot_key(market, start_s), state)
        sales = {
            contract.trade: (
                contract.stage,
                rows[name],
                rows[contract.counterparty],
                contract.energy_wh,
                contract.price_sum_micro_per_kwh,
            )
            for name, contracts in contracts_of(draft, self._market, start_s).items()
            for contract in contracts
            if contract.side == Side.OFFER
        }
        trades = Trades(*np.array([sales[n] for n in sorted(sales)], np.int64).reshape(-1, 5).T)
        np.add.at(traded_wh, trades.offer, trades.energy_wh)
        np.subtract.at(traded_wh, trades.bid, trades.energy_wh)
        return SlotClearing(ordered_wh, traded_wh, trades, state)

    def settle(
        self, cuts: Sequence[TradeCut], in_time: ReadingColumns, actual: ReadingColumns
    ) -> IntArray:
        """Bill the cleared slot, and return each member's amount by the actual readings."""
        if cuts:
            body = Curtail(self._market.market, self._start_s, 0)
            trades = [CurtailedTrade(cut.trade, cut.curtailed_wh, cut.bound_by) for cut in cuts]
            copies = copies_of(self._draft, body)
            record_curtailment(self._draft, body, CurtailmentPayload(trades), copies)
        billed = self._bill(in_time)
        corrected = billed if actual is in_time else self._bill(actual)
        for row, amount_nano in enumerate(billed):
            self._balances_nano[row] += amount_nano
            self._corrections_nano[row] += corrected[row] - amount_nano
        return np.array(corrected)

    def end_day(self) -> None:
        """Post the day's corrections to the balances."""
        for row, amount_nano in enumerate(self._corrections_nano):
            self._balances_nano[row] += amount_nano
        self._corrections_nano = [0] * len(self._rows)

    def _bill(self, columns: ReadingColumns) -> list[int]:
        values = zip(self._members, *(column.tolist() for column in columns), strict=True)
        by_member = {
            member.participant_id: [Reading(member.meter_id, member.meter_id, 1, *value)]
            for member, *value in values
        }
        start_s, readings = self._start_s, dict(sorted(by_member.items()))
        state = self._draft.require(slot_key(self._market.market, start_s), SlotState)
        lines, _ = self._settling.bills(self._draft, self._market, start_s, state, readings)
        return [sum(line.amount_nano for line in lines[name]) for name in self._rows]

    def _build_account(self, row: int, escrow_nano: int) -> Account:
        policy = self._members[row].account
        unlimited = policy.mode is AccountMode.POSTPAID
        limit_nano = Account.NO_LIMIT if unlimited else policy.limit_micro * 1000
        available_nano = self._balances_nano[row] - escrow_nano
        return Account(int(policy.mode), limit_nano, available_nano, escrow_nano)
