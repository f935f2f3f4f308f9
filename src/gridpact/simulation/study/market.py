"""An order-book market whose accounts, orders and bills are arrays."""

from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from gridpact.core.model import (
    AccountMode,
    Phase,
    Settlement,
    SharedEnergy,
    Side,
    SlotState,
    Verdict,
)
from gridpact.core.model.preferences import SellerChoice
from gridpact.core.registry import MARKETS, load
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.kernel import Account
from gridpact.ledger.orderbook.lots import ranked_by_lot
from gridpact.ledger.orderbook.matching import Trades
from gridpact.ledger.orderbook.orders import BookTerms, Orders, Senders, ValidOrders
from gridpact.ledger.orderbook.rules import book_name
from gridpact.ledger.rules.slots import NO_REFERENCE_PRICE
from gridpact.ledger.rules.tariffs import leaves_room
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh
from gridpact.simulation.runner.genesis import has_community_rules
from gridpact.simulation.runner.rejected_orders import RejectedOrders
from gridpact.simulation.study.coverage import MONEY_MAX_NANO, NotCoveredError
from gridpact.simulation.study.loop import SlotClearing
from gridpact.simulation.study.metered_rule import settle_by_rule
from gridpact.simulation.study.settlement import (
    Bills,
    Contracts,
    add_up,
    price_as_community,
    price_by_trades,
    settle_firm,
    settle_metered,
    sum_by_member,
)

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Scenario, Slot, SlotTariff, TradeCut
    from gridpact.core.quantize import IntArray
    from gridpact.ledger.orderbook.orders import BoolArray
    from gridpact.simulation.agents.quote_strategies import QuoteColumns
    from gridpact.simulation.runner.metering import ReadingColumns
    from gridpact.simulation.scenario.own_tariffs import MemberPrices

_NO_TRADES = Trades(*np.zeros((5, 0), np.int64))


class ArrayMarket:
    """The `SlotMarket` of a scenario that `list_uncovered` accepts.

    Its methods raise `NotCoveredError` before any number could overflow.
    """

    bills: Bills
    """Bills of the last settled slot, including their corrections."""
    shared: SharedEnergy | None
    """Totals of the energy shared in the last settled slot; None under firm settlement."""

    def __init__(self, scenario: Scenario, own_prices: MemberPrices | None = None) -> None:
        self._own_prices = own_prices
        self._own_spread = 0 if own_prices is None else 2 * int(np.abs(own_prices.table).max())
        """Bound on the sum of a member's own two prices, without their signs."""
        self._scenario, members = scenario, scenario.members
        listing = MARKETS[scenario.mechanism]
        self._match, self._is_timed = load(listing.match), listing.timed
        self._is_firm = scenario.settlement is Settlement.FIRM
        self._has_community_rules = has_community_rules(scenario)
        pricing = price_as_community if self._has_community_rules else price_by_trades
        self._settle = settle_firm if self._is_firm else partial(settle_metered, pricing=pricing)
        if scenario.rule is not None:
            self._settle = partial(settle_by_rule, rule=scenario.rule)
        self._names = np.array([member.participant_id for member in members], object)
        self._id_rank = self._names.argsort().argsort()
        self._choices: dict[str, SellerChoice] = {}
        if any(member.preference.near or member.preference.green for member in members):
            # Without certificates nobody is a green seller.
            self._choices = {m.participant_id: SellerChoice(m.preference, False) for m in members}
        accounts = [member.account for member in members]
        self._value_nano = 0
        # As on the ledger, only an account with a credit limit reads `limit_micro`.
        fixed_nano = {AccountMode.PREPAID: 0, AccountMode.POSTPAID: Account.DEBT_MAX}
        limits_nano = [fixed_nano.get(item.mode, item.limit_micro * 1000) for item in accounts]
        deposits_nano = [item.deposit_micro * 1000 for item in accounts]
        self.headroom_nano = np.array(deposits_nano, np.int64) + np.array(limits_nano, np.int64)
        """Balance plus credit limit."""
        self._corrections_nano = np.zeros(len(members), np.int64)
        """Corrections for late readings, which reach the balances when the day is final."""
        self.rejected = RejectedOrders()

    def clear(self, slot: Slot, tariff: SlotTariff, quotes: QuoteColumns) -> SlotClearing:
        """Accept the orders that the accounts cover, and match them."""
        if self._is_firm and not leaves_room(tariff):
            raise NotCoveredError("a tariff leaves no price band for firm contracts")
        members, payer = len(self._names), self._scenario.fee_payer
        energy_wh = np.abs(quotes.energy_wh)
        self._check_range(energy_wh, tariff)
        is_offer = quotes.energy_wh > 0
        escrow_nano = self._compute_exposure(is_offer, quotes, tariff) * energy_wh
        is_funded = escrow_nano <= self.headroom_nano[quotes.row]
        for name in self._names[quotes.row[~is_funded]]:
            self.rejected.count(name, Kind.ORDER, Verdict.INSUFFICIENT_FUNDS)
        ordered_wh = np.zeros(members, np.int64)
        ordered_wh[quotes.row] = quotes.energy_wh * is_funded
        bids, offers = (is_funded & ~is_offer).nonzero()[0], (is_funded & is_offer).nonzero()[0]
        trades, reference = _NO_TRADES, None
        traded_wh = np.zeros(members, np.int64)
        if len(bids) and len(offers):
            terms = BookTerms(replace(slot, length_s=self._scenario.slot_length_s), tariff, payer)
            demand, supply = (self._build_side(quotes, rows, terms) for rows in (bids, offers))
            if self._is_timed or self._has_community_rules:
                demand, supply = ranked_by_lot(demand), ranked_by_lot(supply)
            matching = self._match(demand, supply, self._scenario.tie)
            trades, reference = matching.trades, matching.reference_price_micro_per_kwh
            sellers, buyers = quotes.row[offers[trades.offer]], quotes.row[bids[trades.bid]]
            trades = replace(trades, offer=sellers, bid=buyers)
            traded_wh = sum_by_member(sellers, trades.energy_wh, members)
            np.subtract.at(traded_wh, buyers, trades.energy_wh)
        suppliers = None if self._own_prices is None else self._own_prices.get_slot(slot)
        self._contracts = Contracts(
            trades, ordered_wh, tariff, payer, self._id_rank, suppliers, slot.start_s
        )
        state = _build_state(tariff, len(bids) + len(offers), trades, reference)
        return SlotClearing(ordered_wh, traded_wh, trades, state)

    def settle(
        self, cuts: Sequence[TradeCut], in_time: ReadingColumns, actual: ReadingColumns
    ) -> IntArray:
        """Bill the cleared slot, and return each member's amount by the actual readings."""
        contracts = self._contracts
        if cuts:
            energy_wh = contracts.trades.energy_wh.copy()
            energy_wh[[cut.trade for cut in cuts]] -= [cut.curtailed_wh for cut in cuts]
            contracts = contracts._replace(trades=replace(contracts.trades, energy_wh=energy_wh))
        billed_nano = self._bill(contracts, in_time)
        self.headroom_nano += billed_nano
        if actual is not in_time:
            self._corrections_nano += self._bill(contracts, actual) - billed_nano
        return self.bills.total_nano

    def end_day(self) -> None:
        """Post the day's corrections to the balances."""
        self.headroom_nano += self._corrections_nano
        self._corrections_nano.fill(0)

    def _bill(self, contracts: Contracts, readings: ReadingColumns) -> IntArray:
        self._check_range(readings.import_wh + readings.export_wh, contracts.tariff)
        self.bills, self.shared = self._settle(contracts, readings.import_wh, readings.export_wh)
        if self._scenario.rule is not None:  # Its prices may lie outside the tariffs.
            self._add_value(add_up(np.abs(self.bills.sales_nano)))
        return self.bills.total_nano

    def _compute_exposure(
        self, is_offer: BoolArray, quotes: QuoteColumns, tariff: SlotTariff
    ) -> IntArray:
        """Return each order's worst-case cost per kWh, as `Terms.exposure_nano` defines it."""
        payer, limit = self._scenario.fee_payer, quotes.limit_micro_per_kwh
        buying = limit + fee_micro_per_kwh(payer, Side.BID, tariff)
        if not np.count_nonzero(is_offer):
            return buying
        selling = fee_micro_per_kwh(payer, Side.OFFER, tariff) - limit
        selling = selling + tariff.retail_micro_per_kwh if self._is_firm else np.maximum(selling, 0)
        return np.where(is_offer, selling, buying)

    def _build_side(self, quotes: QuoteColumns, rows: IntArray, terms: BookTerms) -> Orders:
        """Return the quotes at `rows` as the bids or offers of the book, as `clear_slot` does."""
        name = book_name(self._scenario.market_id, terms.slot.start_s)
        return ValidOrders(  # Prices are in the band, and `_check_range` has bounded the energy.
            quotes.price_micro_per_kwh[rows],
            np.abs(quotes.energy_wh[rows]),
            quotes.limit_micro_per_kwh[rows],
            np.ones_like(rows) if self._is_timed else quotes.submitted_ms[rows],
            np.arange(len(rows)),
            Senders(name, self._names[quotes.row[rows]].tolist(), self._choices, terms),
        )

    def _check_range(self, energy_wh: IntArray, tariff: SlotTariff) -> None:
        # Below this bound, the product of two energies or of a price sum and an energy fits int64.
        total_wh = add_up(energy_wh)
        if total_wh > QUANTITY_MAX:
            raise NotCoveredError(f"a slot has {total_wh} Wh, more than {QUANTITY_MAX}")
        grid_prices = abs(tariff.retail_micro_per_kwh) + abs(tariff.feed_in_micro_per_kwh)
        grid_prices = max(grid_prices, self._own_spread)
        self._add_value((grid_prices + tariff.network_fee_micro_per_kwh) * total_wh)

    def _add_value(self, value_nano: int) -> None:
        self._value_nano += value_nano
        if self._value_nano > MONEY_MAX_NANO:
            raise NotCoveredError("the amounts of money could exceed 64 bits")


def _build_state(
    tariff: SlotTariff, orders: int, trades: Trades, reference: int | None
) -> SlotState:
    """Return the public totals of a cleared slot."""
    traded_wh = second_stage_wh = turnover_nano = 0
    if len(trades):
        traded_wh, turnover_nano = add_up(trades.energy_wh), add_up(trades.payment_nano)
        second_stage_wh = add_up(trades.energy_wh[trades.stage > 1])
    price = NO_REFERENCE_PRICE if reference is None or not traded_wh else reference
    totals = (orders, len(trades), traded_wh, 0, second_stage_wh, turnover_nano)
    return SlotState(Phase.CLEARED, 0, tariff, *totals, price, 0, 0, b"")
