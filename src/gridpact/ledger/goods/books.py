"""The stored orders for goods, and the public list of the books that need a matching."""

from collections.abc import Iterable

from msgspec.structs import replace

from gridpact.core.model import Phase, Side
from gridpact.ledger.goods.registry import Register
from gridpact.ledger.goods.types import Books, GoodsOrder, GoodsOrders, GoodsTrades, Turnover
from gridpact.ledger.kernel import Draft, Leg, Privacy, account_key
from gridpact.ledger.rules.interfaces import Rules, rules_version
from gridpact.ledger.rules.keys import Leaf, of_kind, of_slot
from gridpact.ledger.rules.terms import StateReader

BOOKS_SINCE = 7
"""First version of the rules with standing orders, and with trades of goods on bills."""
BOOKS = "goods-books"


def orders_key(owner: str, register: str, good: str) -> str:
    """Return the key of a member's open orders for a good."""
    return f"goods-orders/{owner}/{register}/{good}"


def trades_key(register: str, good: str) -> str:
    """Return the key of a good's last trading result."""
    return f"goods-trades/{register}/{good}"


def books_key(register: str) -> str:
    """Return the key of a registry's `Books`; it is absent until the first order."""
    return f"{BOOKS}/{register}"


def turnover_key(owner: str) -> str:
    """Return the key of a member's `Turnover`."""
    return f"goods-turnover/{owner}"


def _held_nano(orders: GoodsOrders, _: Phase) -> int:
    return orders.held_nano


BOOK_LEAVES = (
    Leaf("goods-orders", GoodsOrders, Privacy.OWNED, of_slot, held_nano=_held_nano),
    Leaf("goods-trades", GoodsTrades, Privacy.PUBLIC),
    Leaf(BOOKS, Books, Privacy.PUBLIC, of_kind),
    Leaf("goods-turnover", Turnover, Privacy.OWNED),
)


def get_books(state: StateReader, register: str) -> Books:
    """Return the public state of a registry's order books."""
    return state.get(books_key(register), Books) or Books([], [], [], [], 0)


def mark_changed(rules: Rules, draft: Draft, register: str, goods: Iterable[str]) -> None:
    """Note that the next round of matchings must look at these goods."""
    if rules_version(rules, draft) < BOOKS_SINCE:
        return
    books = get_books(draft, register)
    changed = sorted({*books.changed, *goods})
    if changed != books.changed:
        draft.put(books_key(register), replace(books, changed=changed))


def write_orders(draft: Draft, key: str, stored: GoodsOrders, orders: list[GoodsOrder]) -> None:
    """Write a member's orders for a good, deleting the entry if there are none."""
    draft.put_or_delete(key, replace(stored, orders=orders) if orders else None)


def release_orders(
    rules: Rules, draft: Draft, register: Register, key: str, orders: GoodsOrders
) -> None:
    """Release the money or units reserved for the given orders."""
    _, owner, _, good = key.split("/", 3)
    if orders.side == Side.OFFER:
        quantity = sum(order.quantity for order in orders.orders)
        register.unlock(rules, draft, owner, good, quantity)
    elif orders.held_nano:
        draft.post(Leg(account_key(owner), orders.held_nano, -orders.held_nano))


def empty_book(rules: Rules, draft: Draft, register: Register, good: str) -> None:
    """Cancel all orders for a good and release their money and units."""
    keys = draft.group(f"goods-orders/{register.name}/{good}")
    for key in keys:
        release_orders(rules, draft, register, key, draft.require(key, GoodsOrders))
        draft.delete(key)
    if keys:
        mark_changed(rules, draft, register.name, [good])


def cut_offers(rules: Rules, draft: Draft, key: str, quantity: int) -> None:
    """Reduce a member's offers to `quantity` units after its holding has shrunk.

    Args:
        key: state key of the member's orders for a good. The newest offers are reduced first.
        quantity: number of units that remain locked for the offers.
    """
    stored = draft.get(key, GoodsOrders)
    if stored is None or stored.side != Side.OFFER:
        return
    left = []
    for order in stored.orders:
        rest = min(order.quantity, quantity)
        quantity -= rest
        if rest:
            left.append(replace(order, quantity=rest))
    if left != stored.orders:
        write_orders(draft, key, stored, left)
        _, _, register, good = key.split("/", 3)
        mark_changed(rules, draft, register, [good])
