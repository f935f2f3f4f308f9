"""Household agents that request their deficit and offer their surplus when others request."""

from random import Random
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.model import Phase, Verdict
from gridpact.core.registry import MARKETS
from gridpact.core.units import MS_PER_S, PERMILLE
from gridpact.ledger.rules.transactions import Kind
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.markets.requests.agents.pricing import choose_offer_price
from gridpact.markets.requests.outcome import GateResult, RequestOutcome
from gridpact.markets.requests.rules import request_market
from gridpact.markets.requests.settings import get_request_config, get_spread_permille
from gridpact.markets.requests.simulated.price_expectation import ExpectedPrices
from gridpact.markets.requests.simulated.request_times import RequestSchedule
from gridpact.markets.requests.simulated.side_prices import BuyingPrices, compute_selling_price
from gridpact.markets.requests.suggested_price import band_of
from gridpact.markets.requests.terms import RequestBody, RequestPayload, SupplyCall, call_key
from gridpact.simulation.runner.baseline import simulate_baseline
from gridpact.simulation.runner.contract_totals import contracted_trades
from gridpact.simulation.runner.household_agents import HouseholdAgents
from gridpact.simulation.runner.market_agents import (
    AgentResults,
    AgreedTrades,
    PairedEnergy,
    PhysicalFlows,
    Trade,
)
from gridpact.simulation.runner.population import Positions

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices, TradeCut
    from gridpact.ledger.rules.genesis import Market
    from gridpact.simulation.runner.outbox import Outbox


class RequestAgents(HouseholdAgents):
    """Agents that forecast and schedule their households, then request or offer energy."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        self._expected = ExpectedPrices(scenario, profiles, prices)
        super().__init__(scenario, profiles, self._expected.prices, outbox)
        self._tariffs = prices
        self._config = get_request_config(scenario)
        self._gates_per_slot = scenario.gates or MARKETS[scenario.mechanism].gates
        self._schedules = [
            RequestSchedule(scenario.seed, member.participant_id, self._gates_per_slot)
            for member in scenario.members
        ]
        self._payer = scenario.fee_payer
        self._buying = BuyingPrices(
            self._config.energy_weight_percent, self._config.rules.recent_gates
        )
        self._sold_wh: list[int] = []
        """Energy that each member sold in the current slot."""
        self._gates: list[GateResult] = []

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Return the market definition for the genesis file."""
        return request_market(
            scenario.market_id,
            scenario.slot_length_s,
            msgspec.structs.replace(
                get_request_config(scenario).rules, tie=scenario.tie, fee_payer=scenario.fee_payer
            ),
        )

    def begin_day(self, first: int, end: int) -> None:
        """Update the expected prices, then let every household schedule the day."""
        suggested = self._gates[-1].suggested_micro_per_kwh if self._gates else None
        self._expected.look_ahead(first, suggested)
        super().begin_day(first, end)

    async def trade(self, index: int) -> AgreedTrades:
        """Run each gate of a slot: requests, call for offers, offers and clearing."""
        slot, start_s = self._slots[index], self._slots[index].start_s
        self._expected_wh = self._population.orders_wh(index)
        trades: list[Trade] = []
        for gate in range(self._gates_per_slot):
            if gate:
                await self._outbox.move([slot], Phase.OPEN)
            requests = self._price_requests(index, gate)
            requested = await self._send(Kind.REQUEST, index, gate, requests)
            (call,) = await self._outbox.engine.values(
                [call_key(self._scenario.market_id, start_s)]
            )
            offered = {}
            if isinstance(call, SupplyCall):
                offered = await self._offer(index, gate, call, requested, trades)
            else:
                await self._outbox.advance(slot, Phase.CLEARED)
            before_wh = sum(trade.energy_wh for trade in trades)
            if offered:
                trades = await self._trades(index)
            if isinstance(call, SupplyCall):
                accepted_wh = sum(trade.energy_wh for trade in trades) - before_wh
                self._buying.record_gate(requests, accepted_wh)
                self._gates.append(
                    GateResult(
                        start_s,
                        len(requested),
                        len(offered),
                        call.requested_wh,
                        sum(offered.values()),
                        accepted_wh,
                        call.suggested_micro_per_kwh,
                    )
                )
        self._sold_wh = [0] * len(self._members)
        for trade in trades:
            self._sold_wh[trade.seller] += trade.energy_wh
        return AgreedTrades(self._expected_wh, trades)

    def _price_requests(self, index: int, gate: int) -> dict[int, tuple[int, int]]:
        """Return (Wh, price) by member row. No price exceeds the member's limit after all fees."""
        band = band_of(self._tariffs[index], self._payer)
        parts_wh = {
            row: turns.part_wh(gate, max(0, -expected))
            for row, (turns, expected) in enumerate(
                zip(self._schedules, self._overstate_demand(self._expected_wh), strict=True)
            )
        }
        if not band:
            return {}
        highest = self._compute_own_limits(index, self._payer).highest_micro_per_kwh
        limits = (highest - self._population.shares.fees_micro_per_kwh).clip(max=band[-1]).tolist()
        wanted = {
            row: (wh, limits[row]) for row, wh in parts_wh.items() if wh and limits[row] in band
        }
        if not self._config.energy_weight_percent:
            return wanted
        return {
            row: (wh, min(limit, self._buying.compute_price(band, wh)))
            for row, (wh, limit) in wanted.items()
        }

    async def _offer(
        self,
        index: int,
        gate: int,
        call: SupplyCall,
        requested: Mapping[int, int],
        trades: Sequence[Trade],
    ) -> dict[int, int]:
        """Answer a call with each member's unsold surplus, priced around the suggested price.

        Source: [CESDT23], section 2, step 5. Ours: the normal distribution.
        """
        left_wh = list(self._expected_wh)
        for trade in trades:
            left_wh[trade.seller] -= trade.energy_wh
        band = band_of(self._tariffs[index], self._payer)
        lowest = self._compute_own_limits(index, self._payer).lowest_micro_per_kwh.tolist()
        offered = {
            row: (wh, max(lowest[row], self._price(index, gate, row, call, wh)))
            for row, wh in enumerate(left_wh)
            if wh > 0 and row not in requested and lowest[row] < band.stop
        }
        return await self._send(Kind.SUPPLY_OFFER, index, gate, offered)

    def _price(self, index: int, gate: int, row: int, call: SupplyCall, surplus_wh: int) -> int:
        """Draw an offer price that is at least the owner's reserve price.

        The reserve price is the feed-in tariff or, for a household that sells from its battery, the
        price that it planned with. A member's draw does not depend on the other participants.
        """
        name, start_s = self._members[row].participant_id, self._slots[index].start_s
        rng = Random(f"{self._scenario.seed}/{name}/{start_s}/{gate}")
        factor = 1 + rng.gauss(0, get_spread_permille(self._scenario) / PERMILLE)
        band = band_of(self._tariffs[index], self._payer)
        home = self._members[row].home
        plans = home is not None and home.planning.plans_storage
        prices = self._prices if plans else self._tariffs
        reserve, _ = price_limits(self._payer, prices[index])
        price = compute_selling_price(
            call.suggested_micro_per_kwh,
            band,
            self._config.energy_weight_percent,
            surplus_wh,
            call.requested_wh,
        )
        return choose_offer_price(price, factor, reserve, band)

    async def _send(
        self, kind: Kind, index: int, gate: int, orders: Mapping[int, tuple[int, int]]
    ) -> dict[int, int]:
        """Submit (Wh, price) by member row and end that stage; return the accepted Wh by row."""
        slot, start_s = self._slots[index], self._slots[index].start_s
        body = RequestBody(self._scenario.market_id, start_s)
        transactions = (
            self._outbox.by(
                self._members[row].participant_id,
                kind,
                body,
                RequestPayload(wh, price, start_s * MS_PER_S + gate),
                expiry_s=start_s,
            )
            for row, (wh, price) in orders.items()
        )
        phase = Phase.CLOSED if kind == Kind.REQUEST else Phase.CLEARED
        outcomes = await self._outbox.submit_before(transactions, slot, phase)
        return {
            row: wh
            for (row, (wh, _)), (verdict, _) in zip(orders.items(), outcomes, strict=True)
            if verdict == Verdict.ACCEPTED
        }

    async def _trades(self, index: int) -> list[Trade]:
        """Return the contracts of a slot so far."""
        sellers = [name for name, row in self._rows.items() if self._expected_wh[row] > 0]
        market, start_s = self._scenario.market_id, self._slots[index].start_s
        return await contracted_trades(self._outbox.engine, market, start_s, self._rows, sellers)

    def deliver_offline(self, index: int) -> PhysicalFlows:
        """Let the slot's gates pass, so that later requests keep their random times."""
        for schedule in self._schedules:
            for gate in range(self._gates_per_slot):
                schedule.part_wh(gate, 0)
        return super().deliver_offline(index)

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> PhysicalFlows:
        """Execute the households' schedules, as far as the line limits allow."""
        matched_wh, lost_wh = list(self._expected_wh), self._cut_wh(cuts)
        for row, (expected, sold) in enumerate(zip(self._expected_wh, self._sold_wh, strict=True)):
            if expected > 0 and self._config.spill:
                lost_wh[row] += expected - sold
            elif expected > 0:  # Unsold energy stays in the battery, up to its capacity.
                matched_wh[row] = sold
        positions = Positions(self._expected_wh, matched_wh, lost_wh)
        caps_wh = self._cap_deliveries(self._sold_wh)
        return self._population.deliver(index, self._expected_wh, positions, caps_wh)

    def outcome(self) -> AgentResults:
        """Return the gate results, the households' results and the forecast accuracy."""
        return self._outcome(RequestOutcome(tuple(self._gates)))

    def _simulate_baseline(self) -> PairedEnergy:
        # The homes planned by expected prices, which do not exist without the market.
        self._population.mark_all_influenced()
        return simulate_baseline(self._scenario, self._profiles, self._tariffs, self._population)
