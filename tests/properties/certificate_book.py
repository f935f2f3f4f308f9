"""Reference model of the certificate order book: a list, matched order by order."""

from dataclasses import dataclass, field

from gridpact.core.model import Side


@dataclass
class Order:
    """One order in the book."""

    member: str
    nonce: int
    side: Side
    price: int
    left: int


@dataclass
class Book:
    """Orders for the certificates of one slot."""

    orders: list[Order] = field(default_factory=list)

    def side_of(self, member: str) -> Side | None:
        """Return the side of a member's orders; a member is never on both sides."""
        return next((order.side for order in self.orders if order.member == member), None)

    def on_offer(self, member: str) -> int:
        return sum(o.left for o in self.orders if o.member == member and o.side == Side.OFFER)

    def cut(self, member: str, quantity: int) -> None:
        """Reduce a member's offers to at most `quantity`, starting with the newest."""
        for order in reversed(self.orders):
            if order.member == member and order.side == Side.OFFER:
                order.left -= min(order.left, max(0, self.on_offer(member) - quantity))
        self._tidy()

    def match(self) -> list[tuple[str, str, int]]:
        """Match the highest bids with the lowest offers while they cross.

        Returns:
            (seller, buyer, certificates)
        """
        bids = [order for order in self.orders if order.side == Side.BID]
        offers = [order for order in self.orders if order.side == Side.OFFER]
        bids.sort(key=lambda order: (-order.price, order.member, order.nonce))
        offers.sort(key=lambda order: (order.price, order.member, order.nonce))
        sold = []
        for bid in bids:
            for offer in offers:
                count = min(bid.left, offer.left) if offer.price <= bid.price else 0
                bid.left, offer.left = bid.left - count, offer.left - count
                sold += [(offer.member, bid.member, count)] if count else []
        self._tidy()
        return sold

    def _tidy(self) -> None:
        self.orders = [order for order in self.orders if order.left]
