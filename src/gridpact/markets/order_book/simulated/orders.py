"""Submission of a slot's open or sealed orders."""

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.codec import encode, sha256
from gridpact.core.model import Phase, PlacedOrder, Side, Slot, Verdict
from gridpact.core.registry import MARKETS
from gridpact.core.units import MS_PER_S
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import (
    Kind,
    OrderPayload,
    PlaceOrder,
    RevealOrder,
    SealOrder,
    order_commitment,
)
from gridpact.node.client.submitter import TransactionRequest
from gridpact.operations.agents.quoting import quoted_by_limits
from gridpact.simulation.runner.quoter import Quoter

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices
    from gridpact.simulation.runner.outbox import Outbox
    from gridpact.simulation.runner.standing_limits import LimitSource
    from gridpact.simulation.scenario.own_tariffs import OwnLimits


class _SealedOrder(NamedTuple):
    """A sealed order that has not been revealed yet."""

    quote: PlacedOrder
    nonce: int
    salt: bytes


class OrderSender(Quoter):
    """Submits the members' quotes as orders."""

    def __init__(self, scenario: Scenario, profiles: Profiles, outbox: Outbox) -> None:
        super().__init__(scenario, profiles)
        self._outbox = outbox
        self._rows = {m.participant_id: row for row, m in enumerate(scenario.members)}
        self._pending: list[_SealedOrder] = []
        self.standing: LimitSource | None = None
        self.reprice: Callable[[list[PlacedOrder]], list[PlacedOrder]] = list
        """Replaces the prices of the members with a strategy of their own."""
        self.gates = scenario.gates or MARKETS[scenario.mechanism].gates
        self.sealed = scenario.sealed_deposit_micro > 0
        """Whether orders are sealed until gate closure."""

    async def place(
        self, index: int, wanted_wh: Sequence[int], prices: SlotPrices, gate: int
    ) -> tuple[PlacedOrder, ...]:
        """Submit an order for each member that has arrived, and clear them unless they are sealed.

        A member arrives when it signs its order. The gates divide the trading period equally, and
        the part of an order that earlier gates left unfilled rests in the book.

        Returns:
            The orders in the book, by participant.
        """
        scenario, slot = self._scenario, self._profiles.slots[index]
        arrived, payer = self.quote(index, wanted_wh, prices), scenario.fee_payer
        arrived = self.reprice(arrived)
        if self.standing is not None:
            limits = self.standing.at(slot.start_s)
            followers = {name for name in limits if self.follows_scarcity[self._rows[name]]}
            arrived = quoted_by_limits(arrived, limits, prices, payer, followers)
        if self.own_prices is not None:
            own = self.own_prices.get_slot(slot).compute_limits(payer, prices)
            arrived = [_bind(quote, own, self._rows[quote.participant_id]) for quote in arrived]
        closes_s = slot.start_s - slot.length_s + slot.length_s * (gate + 1) // self.gates
        arrived = [quote for quote in arrived if quote.submitted_ms < closes_s * MS_PER_S]
        resting = await self._read_resting_senders(slot.start_s) if gate else set()
        new = [quote for quote in arrived if quote.participant_id not in resting]
        if self.sealed:
            self._pending = await self._seal(slot, new)
            accepted = {pending.quote.participant_id for pending in self._pending}
        else:
            body = PlaceOrder(scenario.market_id, slot.start_s)
            orders = (
                self._outbox.by(
                    quote.participant_id, Kind.ORDER, body, _payload(quote), expiry_s=slot.start_s
                )
                for quote in new
            )
            outcomes = await self._outbox.submit_before(orders, slot, Phase.CLEARED)
            sent = zip(new, outcomes, strict=True)
            accepted = {
                quote.participant_id for quote, (verdict, _) in sent if verdict == Verdict.ACCEPTED
            }
        if self._outbox.trade_log is not None:
            entered = (quote for quote in new if quote.participant_id in accepted)
            self._outbox.trade_log.add_orders(slot, gate, entered, self._rows)
        booked = [quote for quote in arrived if quote.participant_id in accepted | resting]
        if MARKETS[scenario.mechanism].timed:
            booked = [
                replace(quote, submitted_ms=int(quote.participant_id in accepted))
                for quote in booked
            ]
        return tuple(booked)

    async def _read_resting_senders(self, start_s: int) -> set[str]:
        """Return the members with a resting order in an open slot."""
        market, names = self._scenario.market_id, list(self._rows)
        keys = [position_key("orders", name, market, start_s) for name in names]
        stored = await self._outbox.engine.values(keys)
        return {name for name, orders in zip(names, stored, strict=True) if orders is not None}

    async def _seal(self, slot: Slot, orders: Sequence[PlacedOrder]) -> list[_SealedOrder]:
        """Submit each order's hash commitment and close the gate; return the accepted orders."""
        start_s = slot.start_s
        keys, market = self._outbox.wallet.keys, self._scenario.market_id
        quoted, sent = [], []
        for quote in orders:
            sender = quote.participant_id
            salt = keys.salt(sender, self._outbox.wallet.next_nonce(sender))
            hashed = sha256(salt + encode(_payload(quote)))
            body = SealOrder(market, start_s, order_commitment(sender, market, start_s, hashed))
            quoted.append((quote, salt))
            sent.append(self._outbox.by(sender, Kind.SEALED_ORDER, body, expiry_s=start_s))
        outcomes = await self._outbox.submit_before(sent, slot, Phase.CLOSED)
        return [
            _SealedOrder(quote, nonce, salt)
            for (quote, salt), (verdict, nonce) in zip(quoted, outcomes, strict=True)
            if verdict == Verdict.ACCEPTED
        ]

    async def reveal(self, index: int) -> None:
        """Reveal the slot's sealed orders after gate closure, and clear them."""
        slot = self._profiles.slots[index]
        revelations = (self._revelation(pending, slot.start_s) for pending in self._pending)
        await self._outbox.submit_before(revelations, slot, Phase.CLEARED)
        self._pending = []

    def _revelation(self, order: _SealedOrder, start_s: int) -> TransactionRequest:
        """Return the transaction that reveals an order, with the salt of its commitment."""
        author = replace(self._outbox.author(order.quote.participant_id), salt=lambda _: order.salt)
        body = RevealOrder(self._scenario.market_id, start_s, order.nonce)
        return TransactionRequest(author, Kind.REVEAL, body, _payload(order.quote), start_s)


def _bind(quote: PlacedOrder, own: OwnLimits, row: int) -> PlacedOrder:
    """Keep a price that a strategy or a standing limit has set within the member's own prices."""
    if quote.side == Side.OFFER:
        tighter, bound = max, own.lowest_micro_per_kwh.item(row)
    else:
        tighter, bound = min, own.highest_micro_per_kwh.item(row)
    return replace(
        quote,
        price_micro_per_kwh=tighter(quote.price_micro_per_kwh, bound),
        limit_micro_per_kwh=tighter(quote.limit_micro_per_kwh, bound),
    )


def _payload(quote: PlacedOrder) -> OrderPayload:
    return OrderPayload(
        quote.side,
        quote.price_micro_per_kwh,
        quote.energy_wh,
        quote.limit_micro_per_kwh,
        quote.submitted_ms,
    )
