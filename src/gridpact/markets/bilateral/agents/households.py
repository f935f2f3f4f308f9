"""Homes that sign contracts with each other for the next day."""

from __future__ import annotations

from itertools import groupby
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model import Phase, Side
from gridpact.core.model.certificates import PowerLimits
from gridpact.energy.metering.import_warnings import number_of
from gridpact.ledger.kernel.envelope import countersign
from gridpact.ledger.rules.device_limits import most_wh
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.keys import position_key, power_key
from gridpact.ledger.rules.transactions import Kind
from gridpact.markets.bilateral.agents import negotiation
from gridpact.markets.bilateral.offers import OFFERS, ContractOffer, OpenOffers
from gridpact.markets.bilateral.outcome import BilateralOutcome, Published, Signed
from gridpact.markets.bilateral.rules import bilateral_market
from gridpact.markets.bilateral.settings import dealing_of
from gridpact.markets.bilateral.terms import (
    ContractBody,
    ContractTerms,
    SignedTerms,
    SlotDeals,
    contract_id,
)
from gridpact.simulation.runner.contract_totals import contracted_trades
from gridpact.simulation.runner.household_agents import HomePlayers
from gridpact.simulation.runner.market_agents import Agreed, Delivered, Outcome
from gridpact.simulation.runner.population import Position

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, Slot, SlotPrices, TradeCut
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.runner.outbox import Outbox


class _Run(NamedTuple):
    """Slots in a row with the same prices, for which members agree together."""

    prices: SlotPrices
    first: Slot
    dared_wh: IntArray
    """Shape (members, slots): what each would contract, + to sell."""


class BilateralPlayers(HomePlayers):
    """Members that forecast, plan their homes and agree."""

    def __init__(
        self, scenario: Scenario, profiles: Profiles, prices: Sequence[SlotPrices], outbox: Outbox
    ) -> None:
        super().__init__(scenario, profiles, prices, outbox)
        self._names = sorted(self._rows)
        self._dares_percent = dealing_of(scenario).contract_percent
        self._sent: dict[bytes, Signed] = {}
        """By contract, until it is known whether they took effect."""
        self._numbers = self._refused = 0
        self._signed: list[Signed] = []
        self._offers: list[Published] = []

    @staticmethod
    def market(scenario: Scenario) -> Market:
        """Write the market's rules for the genesis file."""
        return bilateral_market(
            scenario.market_id,
            scenario.slot_length_s,
            dealing_of(scenario).rules,
        )

    async def trade(self, index: int) -> Agreed:
        """With the first slot of a day sign contracts for all of it, and close all its gates."""
        if index == self._today.start:
            await self._sign()
            slots = self._slots[self._today.start : self._today.stop]
            await self._outbox.move(slots, Phase.CLOSED, Phase.CLEARED)
            await self._note_signed()
        self._expected_wh = self._population.orders_wh(index)
        market, start_s = self._scenario.market_id, self._slots[index].start_s
        engine, rows, names = self._outbox.engine, self._rows, self._names
        trades = await contracted_trades(engine, market, start_s, rows, names)
        return Agreed(self._expected_wh, trades)

    async def _sign(self) -> None:
        """Let members find each other by offers, agree, and send what they signed."""
        expected_wh = self._population.planned_wh(self._today.start, self._today.stop)
        dared_wh = np.sign(expected_wh) * (np.abs(expected_wh) * self._dares_percent // 100)
        await self._keep_within_limits(dared_wh)
        runs = []
        for prices, alike in groupby(self._today, key=self._prices.__getitem__):
            places = list(alike)
            offset = places[0] - self._today.start
            mine_wh = dared_wh[:, offset : offset + len(places)]
            runs.append(_Run(prices, self._slots[places[0]], mine_wh))
        await self._publish(runs)
        sent = []
        for run, offers in zip(runs, await self._published(runs), strict=True):
            arguments = (run.prices, run.first, self._scenario.seed)
            sent += [
                self._contract(agreed, run)
                for agreed in negotiation.negotiate(self._members, run.dared_wh, offers, *arguments)
            ]
        await self._outbox.send_sound(sent)

    async def _publish(self, runs: Sequence[_Run]) -> None:
        """Let members with energy to sell tell everybody."""
        offers = [
            Published(
                self._members[row].participant_id,
                run.first.start_s,
                run.dared_wh.shape[1],
                int(np.maximum(run.dared_wh[row], 0).sum()),
                price,
            )
            for run in runs
            for row, price in negotiation.asked_prices(
                self._members, run.dared_wh, run.prices, run.first, self._scenario.seed
            ).items()
        ]
        market = self._scenario.market_id
        await self._outbox.send_sound(
            self._outbox.by(
                one.seller,
                Kind.CONTRACT_OFFER,
                ContractOffer(
                    market,
                    one.first_start_s,
                    one.slots,
                    Side.OFFER,
                    one.price_micro_per_kwh,
                    one.energy_wh,
                ),
                expiry_s=one.first_start_s,
            )
            for one in offers
        )
        self._offers += offers

    async def _published(self, runs: Sequence[_Run]) -> list[dict[int, int]]:
        """Read what sellers ask, by row, for each run of slots."""
        market, names = self._scenario.market_id, self._names
        found = []
        for run in runs:
            keys = [position_key(OFFERS, name, market, run.first.start_s) for name in names]
            held = zip(names, await self._outbox.engine.values(keys), strict=True)
            found.append(
                {
                    self._rows[name]: each.offers[-1].price_micro_per_kwh
                    for name, each in held
                    if isinstance(each, OpenOffers)
                }
            )
        return found

    async def _keep_within_limits(self, dared_wh: IntArray) -> None:
        """Lower what members would contract to what their registered devices can do."""
        names = [member.participant_id for member in self._members]
        known = await self._outbox.engine.values([power_key(name) for name in names])
        lengths_s = [slot.length_s for slot in self._slots[self._today.start : self._today.stop]]
        for mine_wh, limits in zip(dared_wh, known, strict=True):
            if not isinstance(limits, PowerLimits):
                continue
            for place, length_s in enumerate(lengths_s):
                side = Side.OFFER if mine_wh[place] > 0 else Side.BID
                most = most_wh(limits, side, length_s)
                if most is not None:
                    mine_wh[place] = min(max(mine_wh[place], -most), most)

    def _contract(self, agreed: negotiation.Agreed, run: _Run) -> tuple[bytes, bytes]:
        """Write a contract that the buyer has signed, as its seller sends it."""
        first_start_s = run.first.start_s + agreed.first * self._scenario.slot_length_s
        seller, buyer = (self._members[row].participant_id for row in (agreed.seller, agreed.buyer))
        self._numbers += 1
        terms = ContractTerms(
            self._numbers, seller, buyer, agreed.price_micro_per_kwh, list(agreed.energy_wh)
        )
        market, wallet = self._scenario.market_id, self._outbox.wallet
        contract = contract_id(market, first_start_s, terms)
        signature = countersign(wallet.genesis_hash, wallet.keys.pair(buyer)[1], contract)
        self._sent[contract] = Signed(
            seller,
            buyer,
            first_start_s,
            sum(wh > 0 for wh in agreed.energy_wh),
            sum(agreed.energy_wh),
            agreed.price_micro_per_kwh,
            run.first.start_s,
        )
        return self._outbox.by(
            seller,
            Kind.CONTRACT,
            ContractBody(market, first_start_s, self._numbers),
            SignedTerms(terms, signature),
            expiry_s=first_start_s,
        )

    async def _note_signed(self) -> None:
        """Keep the contracts that took effect; accounts that ran dry refuse some at the barrier."""
        market = self._scenario.market_id
        keys = {
            position_key("deals", one.seller, market, one.first_start_s)
            for one in self._sent.values()
        }
        in_force = {
            deal.contract
            for held in await self._outbox.engine.values(sorted(keys))
            if isinstance(held, SlotDeals)
            for deal in held.deals
        }
        self._refused += len(self._sent.keys() - in_force)
        self._signed += [one for contract, one in self._sent.items() if contract in in_force]
        self._sent = {}

    def deliver(self, index: int, cuts: Sequence[TradeCut]) -> Delivered:
        """Let homes do what they planned, as far as lines allow."""
        positions = [
            Position(expected, expected, cut_wh)
            for expected, cut_wh in zip(self._expected_wh, self._cut_wh(cuts), strict=True)
        ]
        return self._population.deliver(index, self._expected_wh, positions)

    def outcome(self) -> Outcome:
        """Give the contracts, what homes did, and how good forecasts were."""
        remarks = []
        if self._refused:
            refused = number_of(self._refused, "contract was", "contracts were")
            remarks.append(
                f"{refused} refused because an account could not hold the worst case; "
                'raise deposit in [accounts], or set mode = "postpaid"'
            )
        return self._outcome(BilateralOutcome(tuple(self._signed), tuple(self._offers)), remarks)
