"""The table `[orders]`, and orders in a simulated live market.

Unlike a real market, which `trading` serves, a live market does not show a member its orders. An
order is therefore stored before it is sent. If the response is lost, the member's nonce shows
whether the order arrived, so no order is placed twice.
"""

from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from gridpact.apps.client.key_files import MemberKeyFile
from gridpact.apps.client.server import Server
from gridpact.apps.client.signer import Signer
from gridpact.apps.meter.store import MeterStore, StoredOrder
from gridpact.core.model import FeePayer, Phase, Side, SlotState, SlotTariff, Verdict
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.transactions import Kind, OrderPayload, PlaceOrder
from gridpact.node.signer.keyfile import SigningKey
from gridpact.operations.agents import quoting
from gridpact.operations.agents.history import SlotEnergy
from gridpact.operations.agents.instructions import BookInstructions, Cents
from gridpact.operations.agents.scarcity import UNSHARED


class StandingLimits(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The table `[orders]`: the member's key, and price limits and quotes in cents per kWh.

    In a trading community, the member's standing instructions apply if neither limit is set.
    """

    key: str
    """File with the member's private key; anyone who holds it can sign for the member."""
    passphrase_file: str = ""
    """File with the passphrase of that key."""
    sell_above: Cents | None = None
    """Lowest price at which to sell a surplus; without it or a quote, nothing is offered."""
    buy_below: Cents | None = None
    """Highest buying price, before the network fee; without it or a quote, no bid is placed."""
    sell_quote: Cents | None = None
    """Price to ask in a market with an order book, in place of the default quote."""
    buy_quote: Cents | None = None
    """Price to bid in a market with an order book, in place of the default quote."""

    def as_instructions(self) -> dict[str, Any]:
        """Return the standing instructions that replace those on the ledger."""
        quotes = {"sell_quote": self.sell_quote, "buy_quote": self.buy_quote}
        given = {key: cents for key, cents in quotes.items() if cents is not None}
        if self.sell_above is None and self.buy_below is None:
            return given
        limits = {"sell_above": self.sell_above, "buy_below": self.buy_below}
        return (
            given | limits | {"sell": self.has_price(Side.OFFER), "buy": self.has_price(Side.BID)}
        )

    def has_price(self, side: Side) -> bool:
        """Return whether a side has a limit or a quote."""
        if side == Side.OFFER:
            return self.sell_above is not None or self.sell_quote is not None
        return self.buy_below is not None or self.buy_quote is not None

    def locate_key(self, folder: Path) -> MemberKeyFile:
        """Return the file of the member's key."""
        passphrase = folder / self.passphrase_file if self.passphrase_file else None
        return MemberKeyFile(folder / self.key, passphrase)

    def unlock(self, folder: Path) -> SigningKey:
        """Read and decrypt the member's key; raises the errors of `unlock_with`."""
        return self.locate_key(folder).unlock(folder / self.key)


class OrderProposal(NamedTuple):
    """An order before it is signed."""

    side: Side
    price_micro_per_kwh: int
    energy_wh: int


def choose_order(
    limits: StandingLimits, expected: SlotEnergy, tariff: SlotTariff
) -> OrderProposal | None:
    """Choose the order for a slot, or return None if none is needed or the limits allow none.

    The order is priced at the quote or else the limit, clamped to the range that the market
    accepts: no offer below the feed-in tariff, and no bid above the grid's price.
    """
    net_wh = expected.export_wh - expected.import_wh
    side = Side.OFFER if net_wh > 0 else Side.BID
    if not (net_wh and limits.has_price(side)):
        return None
    given = BookInstructions(**limits.as_instructions())
    prices = quoting.price_order(given, FeePayer.BUYER, side, tariff, UNSHARED)
    return OrderProposal(side, prices.price_micro_per_kwh, abs(net_wh)) if prices else None


async def place_orders(
    store: MeterStore,
    server: Server,
    signer: Signer,
    limits: StandingLimits,
    expected: Sequence[SlotEnergy],
    now_ms: int,
) -> list[Verdict]:
    """Send an order for each open slot that has none yet.

    Raises:
        ServerError: there was no response; unconfirmed orders are reconciled on the next call.
        InputError: as `Signer.last_nonce`.
    """
    last_nonce = await signer.last_nonce(server)
    store.clear_up_orders(last_nonce)
    ordered = store.ordered()
    unordered = [slot for slot in expected if slot.start_s not in ordered]
    market = signer.market.market
    states = await server.values(SlotState, [slot_key(market, slot.start_s) for slot in unordered])
    orders = [
        StoredOrder(slot.start_s, proposal.side, proposal.price_micro_per_kwh, proposal.energy_wh)
        for slot, state in zip(unordered, states, strict=True)
        if state is not None
        and state.phase is Phase.OPEN
        and (proposal := choose_order(limits, slot, state.tariff)) is not None
    ]
    if not orders:
        return []
    numbered = [order._replace(nonce=nonce) for nonce, order in enumerate(orders, last_nonce + 1)]
    store.keep_orders(numbered)
    verdicts = await server.submit(list(_sign_orders(signer, numbered, now_ms)))
    store.answer_orders(
        (order.start_s, verdict.name.lower())
        for order, verdict in zip(numbered, verdicts, strict=True)
    )
    return verdicts


def _sign_orders(
    signer: Signer, orders: Iterable[StoredOrder], now_ms: int
) -> Iterable[tuple[bytes, bytes]]:
    for order in orders:
        price = order.price_micro_per_kwh
        payload = OrderPayload(Side(order.side), price, order.energy_wh, price, now_ms)
        body = PlaceOrder(signer.market.market, order.start_s)
        yield signer.sign(order.nonce, Kind.ORDER, body, payload)
