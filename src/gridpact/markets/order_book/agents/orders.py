"""Orders of one slot, open or sealed, from quotes to what the clearing made of them."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.codec import encode, sha256
from gridpact.core.model import PlacedOrder, Quoting, Verdict
from gridpact.core.registry import MARKETS
from gridpact.ledger.rules.keys import position_key
from gridpact.ledger.rules.transactions import (
    Kind,
    OrderPayload,
    PlaceOrder,
    RevealOrder,
    SealOrder,
    order_commitment,
)
from gridpact.simulation.agents import first_shade, next_shade, quotes
from gridpact.simulation.runner.standing_limits import quoted_by_limits
from gridpact.simulation.runner.unfunded_orders import DryAccounts

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.model import Profiles, Scenario, SlotPrices
    from gridpact.simulation.runner.outbox import Outbox
    from gridpact.simulation.runner.standing_limits import Standing


MS_PER_S = 1000


class _Sealed(NamedTuple):
    """A sealed order that waits for its reveal."""

    quote: PlacedOrder
    nonce: int
    salt: bytes


class OrderSender:
    """Quotes for all members, sends their orders, and reads what they traded."""

    def __init__(self, scenario: Scenario, profiles: Profiles, outbox: Outbox) -> None:
        self._scenario, self._profiles, self._outbox = scenario, profiles, outbox
        self._rows = {m.participant_id: row for row, m in enumerate(scenario.members)}
        self._shades = {
            member.participant_id: first_shade(member.agent.shade_max_percent)
            for member in scenario.members
            if member.agent.quoting is Quoting.ADAPTIVE
        }
        self._waiting: list[_Sealed] = []
        self.standing: Standing | None = None
        self.dry = DryAccounts()
        self.gates = scenario.gates or MARKETS[scenario.mechanism].gates
        self.sealed = scenario.sealed_deposit_micro > 0
        """Whether orders are sealed until gate closure."""

    async def place(
        self, index: int, wanted_wh: Sequence[int], prices: SlotPrices, gate: int
    ) -> tuple[PlacedOrder, ...]:
        """Let members that have come send an order each; sealed ones are revealed later.

        A member comes at the moment at which it signs its order. Each gate takes an equal part of
        that time; what earlier ones left of an order rests.

        Returns:
            The orders that are in the book, by participant.
        """
        scenario, slot = self._scenario, self._profiles.slots[index]
        shades, payer = self._shades or None, scenario.fee_payer
        made = quotes(scenario.members, wanted_wh, prices, slot, scenario.seed, shades, payer)
        if self.standing is not None:
            made = quoted_by_limits(made, self.standing.at(slot.start_s), prices, payer)
        closes_s = slot.start_s - slot.length_s + slot.length_s * (gate + 1) // self.gates
        made = [one for one in made if one.submitted_ms < closes_s * MS_PER_S]
        resting = await self._resting(slot.start_s) if gate else set()
        new = [one for one in made if one.participant_id not in resting]
        if self.sealed:
            self._waiting = await self._seal(slot.start_s, new)
            taken = {waiting.quote.participant_id for waiting in self._waiting}
        else:
            body = PlaceOrder(scenario.market_id, slot.start_s)
            verdicts = await self._outbox.send(
                self._outbox.by(
                    quote.participant_id, Kind.ORDER, body, _payload(quote), expiry_s=slot.start_s
                )
                for quote in new
            )
            self.dry.count((quote.participant_id for quote in new), verdicts)
            sent = zip(new, verdicts, strict=True)
            taken = {one.participant_id for one, told in sent if told == Verdict.ACCEPTED}
        booked = [one for one in made if one.participant_id in taken | resting]
        if MARKETS[scenario.mechanism].timed:
            booked = [replace(one, submitted_ms=int(one.participant_id in taken)) for one in booked]
        return tuple(booked)

    async def _resting(self, start_s: int) -> set[str]:
        """Return who has an order in an open slot."""
        market, names = self._scenario.market_id, list(self._rows)
        keys = [position_key("orders", name, market, start_s) for name in names]
        held = await self._outbox.engine.values(keys)
        return {name for name, orders in zip(names, held, strict=True) if orders is not None}

    async def _seal(self, start_s: int, made: Sequence[PlacedOrder]) -> list[_Sealed]:
        """Send what each order hashes to."""
        wallet, market = self._outbox.wallet, self._scenario.market_id
        sealed, sent = [], []
        for quote in made:
            sender = quote.participant_id
            nonce = wallet.next_nonce(sender)
            salt = wallet.keys.salt(sender, nonce)
            hashed = sha256(salt + encode(_payload(quote)))
            body = SealOrder(market, start_s, order_commitment(sender, market, start_s, hashed))
            sealed.append(_Sealed(quote, nonce, salt))
            sent.append(self._outbox.by(sender, Kind.SEALED_ORDER, body, expiry_s=start_s))
        verdicts = await self._outbox.send(sent)
        self.dry.count((quote.participant_id for quote in made), verdicts)
        taken = zip(sealed, verdicts, strict=True)
        return [waiting for waiting, verdict in taken if verdict == Verdict.ACCEPTED]

    async def reveal(self, index: int) -> None:
        """Open the slot's sealed orders, after its gate is closed."""
        start_s = self._profiles.slots[index].start_s
        verdicts = await self._outbox.send(
            self._outbox.wallet.write(
                waiting.quote.participant_id,
                Kind.REVEAL,
                RevealOrder(self._scenario.market_id, start_s, waiting.nonce),
                _payload(waiting.quote),
                expiry_s=start_s,
                salt=waiting.salt,
            )
            for waiting in self._waiting
        )
        self.dry.count((waiting.quote.participant_id for waiting in self._waiting), verdicts)
        self._waiting = []

    def learn(self, ordered_wh: Sequence[int], traded_wh: Sequence[int]) -> None:
        """Adaptive members move their shades by what they ordered and traded in a slot."""
        for name, shade in self._shades.items():
            row = self._rows[name]
            most = self._scenario.members[row].agent.shade_max_percent
            ordered, traded = abs(ordered_wh[row]), abs(traded_wh[row])
            self._shades[name] = next_shade(shade, most, ordered, traded)


def _payload(quote: PlacedOrder) -> OrderPayload:
    return OrderPayload(
        quote.side,
        quote.price_micro_per_kwh,
        quote.energy_wh,
        quote.limit_micro_per_kwh,
        quote.submitted_ms,
    )
