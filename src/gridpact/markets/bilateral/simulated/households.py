"""Household agents that sign day-ahead bilateral contracts."""

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model import Phase, Side
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.energy.metering.import_warnings import number_of
from gridpact.ledger.kernel.envelope import countersign
from gridpact.ledger.rules.device_limits import PowerRange, SetUnitLimits, compute_output_range
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.bilateral.acceptance import draw_lot
from gridpact.markets.bilateral.agents.pricing import intersect_bands, quote_day
from gridpact.markets.bilateral.offers import OFFERS, ContractOffer, OpenOffers
from gridpact.markets.bilateral.outcome import BilateralOutcome, PublishedOffer, SignedContract
from gridpact.markets.bilateral.rules import bilateral_market, price_band
from gridpact.markets.bilateral.settings import (
    get_bilateral_config,
    get_contract_percent,
    negotiates,
)
from gridpact.markets.bilateral.simulated import negotiation
from gridpact.markets.bilateral.simulated.binding_offers import OfferBook, accept_offers
from gridpact.markets.bilateral.terms import (
    ContractBody,
    ContractTerms,
    SignedTerms,
    SlotDeals,
    contract_id,
)
from gridpact.markets.order_book.simulated.units import list_unit_limits
from gridpact.simulation.runner.contract_totals import contracted_trades
from gridpact.simulation.runner.genesis import billing_day
from gridpact.simulation.runner.household_agents import HouseholdAgents
from gridpact.simulation.runner.market_agents import AgentResults, AgreedTrades, PhysicalFlows
from gridpact.simulation.runner.outbox import require_accepted
from gridpact.simulation.runner.population import Positions
from gridpact.simulation.runner.rejected_orders import LATE

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, Slot, SlotPrices, TradeCut
    from gridpact.core.quantize import IntArray
    from gridpact.node.client.submitter import TransactionRequest
    from gridpact.simulation.runner.outbox import Outbox
    from gridpact.simulation.scenario.own_tariffs import SupplierPrices


class _Run(NamedTuple):
    """Consecutive slots with the same tariff, which members negotiate together."""

    prices: SlotPrices
    first: Slot
    target_wh: IntArray
    """Energy that each member is willing to contract, shape (members, slots); + is to sell."""
    min_wh: IntArray
    """Least energy that each member's unit must sell in a slot, if any; shape (members, slots)."""
    suppliers: SupplierPrices | None
    """The members' own prices, which are the same in all these slots too."""


class BilateralAgents(HouseholdAgents):
    """Agents that forecast, schedule their households and conclude contracts."""

    day_ahead = True

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        super().__init__(scenario, profiles, prices, outbox)
        self._names = sorted(self._rows)
        self._contract_percent = get_contract_percent(scenario)
        self._limits = list_unit_limits(scenario, profiles)
        self._ranges = [compute_output_range(unit) or PowerRange(0, 0) for unit in self._limits]
        self._sent: dict[bytes, SignedContract] = {}
        """Submitted contracts by id, until it is known whether they took effect."""
        self._numbers = self._rejected_count = 0
        self._contracted_wh: list[int] = []
        """Each member's sales minus its purchases in the slot being traded."""
        self._signed: list[SignedContract] = []
        self._offers: list[PublishedOffer] = []

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Return the market definition for the genesis file."""
        return bilateral_market(
            scenario.market_id,
            scenario.slot_length_s,
            get_bilateral_config(scenario).rules,
        )

    def list_registrations(self) -> list[TransactionRequest]:
        """Return the operator's registrations of the members' unit limits."""
        return [
            self._outbox.by_operator(
                Kind.UNIT_LIMITS, SetUnitLimits(member.participant_id, 0), unit
            )
            for member, unit in zip(self._members, self._limits, strict=True)
        ]

    async def trade(self, index: int) -> AgreedTrades:
        """Return a slot's trades; the first slot of a day signs and clears the whole day."""
        if index == self._today.start:
            await self._sign()
            await self._record_signed()
        self._expected_wh = self._population.orders_wh(index)
        market, start_s = self._scenario.market_id, self._slots[index].start_s
        engine, rows, names = self._outbox.engine, self._rows, self._names
        trades = await contracted_trades(engine, market, start_s, rows, names)
        self._contracted_wh = [0] * len(names)
        for trade in trades:
            self._contracted_wh[trade.seller] += trade.energy_wh
            self._contracted_wh[trade.buyer] -= trade.energy_wh
        return AgreedTrades(self._expected_wh, trades)

    async def _sign(self) -> None:
        """Publish the day's offers, and submit the contracts that they lead to for clearing."""
        expected_wh = self._population.planned_wh(self._today.start, self._today.stop)
        for row in self._defaulters:
            # Members contract only a share of their forecast, which a defaulting buyer must undo.
            doubled_wh = expected_wh[row] * 200 // self._contract_percent
            expected_wh[row] = np.where(doubled_wh < 0, doubled_wh, expected_wh[row])
        conclude = self._negotiate if negotiates(self._scenario) else self._offer_and_accept
        contracts, first = await conclude(expected_wh), self._slots[self._today.start]
        outcomes = await self._outbox.submit_before(contracts, first, Phase.CLEARED)
        for contract, (verdict, _) in zip(list(self._sent), outcomes, strict=True):
            if verdict in LATE:
                del self._sent[contract]
            else:
                require_accepted(verdict)

    async def _offer_and_accept(self, expected_wh: IntArray) -> list[TransactionRequest]:
        """Return the contracts of members who decide as real members' agents do."""
        scenario, today = self._scenario, self._today
        for row, index in np.argwhere(expected_wh > 0).tolist():
            length_s = self._slots[today[index]].length_s
            expected_wh[row, index] = self._ranges[row].cap_wh(expected_wh[row, index], length_s)
        target_wh = self._compute_targets_wh(expected_wh)
        bands = [price_band(self._prices[index]) for index in today]
        band, own_bands = intersect_bands(bands), self._list_own_bands(bands)
        quotes = {
            row: quote
            for row, surplus_wh in enumerate(np.maximum(target_wh, 0).tolist())
            if (quote := quote_day(surplus_wh, band, own_bands[row]))
        }
        names, start_s = list(self._rows), self._slots[today.start].start_s
        await self._publish(
            [
                PublishedOffer(names[row], start_s, len(today), sum(energy_wh), price)
                for row, (price, energy_wh) in quotes.items()
            ]
        )
        rules = get_bilateral_config(scenario).rules
        book = OfferBook(quotes, self._compute_min_wh(today), rules.contracts_per_slot)
        day = billing_day(scenario, self._profiles.days.index((today.start, today.stop)))
        body = ContractBody(scenario.market_id, start_s, 0)
        agreements = accept_offers(book, names, np.maximum(-target_wh, 0), own_bands, day, body)
        return [self._contract(agreement, start_s) for agreement in agreements]

    def _list_own_bands(self, bands: list[range]) -> list[list[range]]:
        """Return each member's band in today's slots, at its own prices and fees by location."""
        own_bands = [bands] * len(self._members)
        if (own := self._population.own_prices) is not None:
            for row in own.rows:
                own_bands[row] = [price_band(own.get_prices(row, index)) for index in self._today]
        fees = self._population.shares.fees_micro_per_kwh
        for row in np.flatnonzero(fees).tolist():
            own_bands[row] = [range(band.start, band.stop - fees[row]) for band in own_bands[row]]
        return own_bands

    async def _negotiate(self, expected_wh: IntArray) -> list[TransactionRequest]:
        """Return the contracts of members who negotiate each run of equal tariffs."""
        target_wh = self._compute_targets_wh(expected_wh)
        runs = []
        for (prices, _), group in groupby(self._today, key=self._get_all_prices):
            indexes = list(group)
            offset = indexes[0] - self._today.start
            run_wh = target_wh[:, offset : offset + len(indexes)]
            min_wh = self._compute_min_wh(indexes)
            suppliers = self._get_suppliers(indexes[0])
            runs.append(_Run(prices, self._slots[indexes[0]], run_wh, min_wh, suppliers))
        await self._publish(self._quote_runs(runs))
        sent, fees = [], self._population.shares.fees_micro_per_kwh
        for run, offers in zip(runs, await self._read_offers(runs), strict=True):
            arguments = (run.prices, run.first, self._scenario.seed, run.min_wh, fees)
            body = ContractBody(self._scenario.market_id, run.first.start_s, 0)
            has_lots = self._scenario.version > 1
            lots = [draw_lot(name, body) for name in self._rows] if has_lots else None
            sent += [
                self._contract(agreement, run.first.start_s)
                for agreement in negotiation.negotiate(
                    self._members,
                    run.target_wh,
                    offers,
                    *arguments,
                    suppliers=run.suppliers,
                    lots=lots,
                )
            ]
        return sent

    def _get_all_prices(self, index: int) -> tuple[SlotPrices, list[list[int]]]:
        """Return a slot's tariff and the members' own prices, in a form that can be compared."""
        return self._prices[index], [prices.tolist() for prices in self._get_suppliers(index) or ()]

    def _quote_runs(self, runs: Sequence[_Run]) -> list[PublishedOffer]:
        """Return an offer for each run and member with energy to sell."""
        return [
            PublishedOffer(
                self._members[row].participant_id,
                run.first.start_s,
                run.target_wh.shape[1],
                int(np.maximum(run.target_wh[row], 0).sum()),
                price,
            )
            for run in runs
            for row, price in negotiation.quote_asking_prices(
                self._members,
                run.target_wh,
                run.prices,
                run.first,
                self._scenario.seed,
                run.suppliers,
            ).items()
        ]

    async def _publish(self, offers: Sequence[PublishedOffer]) -> None:
        """Submit the sellers' offers, and record them for the report."""
        market = self._scenario.market_id
        await self._outbox.submit_checked(
            self._outbox.by(
                offer.seller,
                Kind.CONTRACT_OFFER,
                ContractOffer(
                    market,
                    offer.first_start_s,
                    offer.slots,
                    Side.OFFER,
                    offer.price_micro_per_kwh,
                    offer.energy_wh,
                ),
                expiry_s=offer.first_start_s,
            )
            for offer in offers
        )
        self._offers += offers

    async def _read_offers(self, runs: Sequence[_Run]) -> list[dict[int, int]]:
        """Read the sellers' asking prices by member row, for each run of slots."""
        market, names = self._scenario.market_id, self._names
        prices = []
        for run in runs:
            keys = [position_key(OFFERS, name, market, run.first.start_s) for name in names]
            stored = zip(names, await self._outbox.engine.values(keys), strict=True)
            prices.append(
                {
                    self._rows[name]: entry.offers[-1].price_micro_per_kwh
                    for name, entry in stored
                    if isinstance(entry, OpenOffers)
                }
            )
        return prices

    def _compute_targets_wh(self, expected_wh: IntArray) -> IntArray:
        """Return the share of today's forecast to contract, within the members' unit limits."""
        target_wh: IntArray = np.sign(expected_wh) * (
            abs(expected_wh) * self._contract_percent // 100
        )
        lengths_s = [slot.length_s for slot in self._slots[self._today.start : self._today.stop]]
        for row, index in np.argwhere(target_wh > 0).tolist():
            energy_wh = int(target_wh[row, index])
            target_wh[row, index] = self._ranges[row].fit_wh(energy_wh, lengths_s[index])
        return target_wh

    def _compute_min_wh(self, indexes: Sequence[int]) -> IntArray:
        """Return the least energy that each member's unit may sell, shape (members, slots)."""
        lengths_s = [self._slots[index].length_s for index in indexes]
        return np.outer([unit.min_w for unit in self._ranges], lengths_s) // SECONDS_PER_HOUR

    def _contract(self, agreement: negotiation.Agreement, offer_start_s: int) -> TransactionRequest:
        """Build the seller's transaction for a contract that the buyer has countersigned."""
        first_start_s = offer_start_s + agreement.first * self._scenario.slot_length_s
        seller, buyer = (
            self._members[row].participant_id for row in (agreement.seller, agreement.buyer)
        )
        self._numbers += 1
        terms = ContractTerms(
            self._numbers, seller, buyer, agreement.price_micro_per_kwh, list(agreement.energy_wh)
        )
        market, wallet = self._scenario.market_id, self._outbox.wallet
        contract = contract_id(market, first_start_s, terms)
        signature = countersign(wallet.genesis_hash, wallet.keys.pair(buyer)[1], contract)
        self._sent[contract] = SignedContract(
            seller,
            buyer,
            first_start_s,
            sum(wh > 0 for wh in agreement.energy_wh),
            sum(agreement.energy_wh),
            agreement.price_micro_per_kwh,
            offer_start_s,
        )
        return self._outbox.by(
            seller,
            Kind.CONTRACT,
            ContractBody(market, first_start_s, self._numbers),
            SignedTerms(terms, signature),
            expiry_s=first_start_s,
        )

    async def _record_signed(self) -> None:
        """Record the contracts that took effect; the barrier rejects those without funds."""
        market = self._scenario.market_id
        keys = {
            position_key("deals", signed.seller, market, signed.first_start_s)
            for signed in self._sent.values()
        }
        in_force = {
            deal.contract
            for stored in await self._outbox.engine.values(sorted(keys))
            if isinstance(stored, SlotDeals)
            for deal in stored.deals
        }
        self._rejected_count += len(self._sent.keys() - in_force)
        self._signed += [signed for contract, signed in self._sent.items() if contract in in_force]
        self._sent = {}

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> PhysicalFlows:
        """Execute the households' schedules, as far as the line limits allow."""
        expected_wh = self._expected_wh
        positions = Positions(expected_wh, expected_wh, self._cut_wh(cuts), self._contracted_wh)
        caps_wh = self._cap_deliveries(self._contracted_wh)
        return self._population.deliver(index, self._expected_wh, positions, caps_wh)

    def outcome(self) -> AgentResults:
        """Return the contracts, the households' results and the forecast accuracy."""
        warnings = []
        if self._rejected_count:
            rejected = number_of(self._rejected_count, "contract was", "contracts were")
            warnings.append(
                f"{rejected} rejected because an account could not cover the worst case; "
                'raise deposit in [accounts], or set mode = "postpaid"'
            )
        return self._outcome(BilateralOutcome(tuple(self._signed), tuple(self._offers)), warnings)
