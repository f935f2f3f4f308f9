# pragma version 0.4.3
# pragma nonreentrancy on
"""
The electricity market of a community: orders, clearing, readings, bills.

One nano of gridpact's currency is one gwei, so one unit of the currency is one ether. Prices are in
micro-currency per kWh, and price times Wh is nano. A slot is named by its start, in seconds since 1970.
"""

import auction

exports: auction.match

struct Quote:
    slot: uint256
    order: auction.Order

event Traded:
    slot: indexed(uint256)
    seller: indexed(uint256)
    buyer: indexed(uint256)
    stage: uint256
    wh: uint256
    price_sum: uint256

event Settled:
    slot: indexed(uint256)

NANO: constant(uint256) = 10**9  # wei
MASK: constant(uint256) = 2**32 - 1
QUOTES: constant(uint256) = 96  # in one transaction
PATIENCE_S: constant(uint256) = 30 * 86400
OPEN: constant(uint256) = 0
CLEARED: constant(uint256) = 1
SETTLED: constant(uint256) = 2

OPERATOR: public(immutable(address))
SLOT_S: public(immutable(uint256))
FEED_IN: public(immutable(uint256))
RETAIL: public(immutable(uint256))
WH_MAX: public(immutable(uint256))  # capacity of a household's connection per slot

members: public(uint256)  # number 0 is the operator, who does not trade
numbers: public(HashMap[address, uint256])
balances: public(HashMap[uint256, int256])  # nano, by number; below 0: owed to the operator
owed: public(int256)  # members' total debt; part of the operator's balance, but not withdrawable
phases: public(HashMap[uint256, uint256])
orders: HashMap[uint256, uint256[auction.MOST]]
# Orders by slot and member, packed in 32-bit fields: buys, Wh, price, limit. After clearing: buys,
# Wh traded and, in the remaining bits, the nano to credit at settlement.


@deploy
def __init__(slot_s: uint256, feed_in: uint256, retail: uint256, wh_max: uint256):
    assert slot_s > 0, "a slot has a length"
    assert feed_in <= retail, "feed-in brings more than the grid takes"
    assert max(retail, wh_max) <= auction.PRICE_MAX, "a number is above 2^31-1"
    OPERATOR = msg.sender
    SLOT_S = slot_s
    FEED_IN = feed_in
    RETAIL = retail
    WH_MAX = wh_max
    self.members = 1


@external
def register(home: address):
    """
    @notice Register a household. Only the operator may, because it manages the meters.
    """
    assert msg.sender == OPERATOR, "only the operator registers"
    assert home != OPERATOR and self.numbers[home] == 0, "registered already"
    assert self.members < auction.MOST, "the market is full"
    self.numbers[home] = self.members
    self.members += 1


@external
@payable
def deposit():
    """
    @notice Add to your balance.
    """
    assert msg.value % NANO == 0, "send whole gwei"
    number: uint256 = self._number()
    before: int256 = self.balances[number]
    after: int256 = before + convert(msg.value // NANO, int256)
    self.balances[number] = after
    self.owed += self._debt(after) - self._debt(before)


@external
def withdraw(nano: uint256):
    """
    @notice Withdraw funds that are not in escrow for an order.
    """
    number: uint256 = self._number()
    reserved: int256 = self.owed if number == 0 else 0
    assert convert(nano, int256) <= self.balances[number] - reserved, "more than you have free"
    self.balances[number] -= convert(nano, int256)
    raw_call(msg.sender, b"", value=nano * NANO)


@external
def place(quotes: DynArray[Quote, QUOTES]):
    """
    @notice Place orders for slots that have not begun. A new order replaces your order for the same
            slot, and an order of 0 Wh cancels it.
    """
    number: uint256 = self._number()
    assert number > 0, "the operator does not trade"
    before: int256 = self.balances[number]
    after: int256 = before
    for quote: Quote in quotes:
        order: auction.Order = quote.order
        assert quote.slot % SLOT_S == 0, "no slot begins then"
        assert block.timestamp < quote.slot, "the gate is closed"
        assert order.wh <= WH_MAX, "more than a connection carries"
        assert max(order.price, order.limit) <= auction.PRICE_MAX, "a price is above 2^31-1"
        if order.buys:
            assert order.limit >= order.price, "the limit is below the bid"
        else:
            assert order.limit <= order.price, "the limit is above the offer"
        after += self._held(self._order(self.orders[quote.slot][number])) - self._held(order)
        self.orders[quote.slot][number] = (
            convert(order.buys, uint256) | order.wh << 32 | order.price << 64 | order.limit << 96
        )
    assert after >= min(before, 0), "deposit more"
    self.balances[number] = after
    self.owed += self._debt(after) - self._debt(before)


@external
def clear(slot: uint256):
    """
    @notice Match the orders of a slot that has begun. Anybody may call this, once per slot.
    """
    assert slot <= block.timestamp, "the gate is open"
    assert self.phases[slot] == OPEN, "cleared already"
    self.phases[slot] = CLEARED
    book: DynArray[auction.Order, auction.MOST] = []
    for number: uint256 in range(self.members, bound=auction.MOST):
        book.append(self._order(self.orders[slot][number]))
    wh: uint256[auction.MOST] = empty(uint256[auction.MOST])
    nano: int256[auction.MOST] = empty(int256[auction.MOST])
    halves: int256 = 0
    trades: DynArray[auction.Trade, 2 * auction.MOST] = auction._match(book)
    for trade: auction.Trade in trades:
        doubled: int256 = convert(trade.wh * trade.price_sum, int256)
        # Half a nano rounds up for the buyer and down for the seller; the operator keeps the rest.
        nano[trade.buyer] -= (doubled + 1) // 2
        nano[trade.seller] += doubled // 2
        halves += doubled % 2
        wh[trade.buyer] += trade.wh
        wh[trade.seller] += trade.wh
        log Traded(
            slot=slot,
            seller=trade.seller,
            buyer=trade.buyer,
            stage=trade.stage,
            wh=trade.wh,
            price_sum=trade.price_sum,
        )
    for number: uint256 in range(len(book), bound=auction.MOST):
        if book[number].wh > 0:
            back: uint256 = convert(self._held(book[number]) + nano[number], uint256)
            self.orders[slot][number] = (
                convert(book[number].buys, uint256) | wh[number] << 32 | back << 64
            )
    self.balances[0] += halves


@external
def settle(slot: uint256, net_wh: DynArray[int256, auction.MOST]):
    """
    @notice Bill a slot that is over.
    @param net_wh Export minus import of each household's meter, by member number from 1.
    """
    assert msg.sender == OPERATOR, "only the operator reads meters"
    assert slot + SLOT_S <= block.timestamp, "the slot is not over"
    assert len(net_wh) == self.members - 1, "give one reading for each home"
    for wh: int256 in net_wh:
        assert abs(wh) <= convert(WH_MAX, int256), "more than a connection carries"
    self._settle(slot, net_wh)


@external
def release(slot: uint256):
    """
    @notice Bill a slot as if all contracts were fulfilled, if the operator submits no readings.
    """
    assert slot + SLOT_S + PATIENCE_S <= block.timestamp, "the operator may still bring readings"
    net_wh: DynArray[int256, auction.MOST] = []
    for number: uint256 in range(1, self.members, bound=auction.MOST):
        net_wh.append(self._contracted(self.orders[slot][number]))
    self._settle(slot, net_wh)


@internal
def _settle(slot: uint256, net_wh: DynArray[int256, auction.MOST]):
    """
    @dev Contracts are paid in full; metered imbalances are settled at the grid's prices.
    """
    assert self.phases[slot] == CLEARED, "not cleared yet, or settled already"
    self.phases[slot] = SETTLED
    operator: int256 = self.balances[0]
    owed: int256 = self.owed
    for number: uint256 in range(1, self.members, bound=auction.MOST):
        word: uint256 = self.orders[slot][number]
        imbalance: int256 = net_wh[number - 1] - self._contracted(word)
        nano: int256 = imbalance * convert(FEED_IN if imbalance > 0 else RETAIL, int256)
        before: int256 = self.balances[number]
        after: int256 = before + convert(word >> 64, int256) + nano
        self.balances[number] = after
        owed += self._debt(after) - self._debt(before)
        operator -= nano
    assert operator >= owed, "the operator's deposit does not cover what homes fed in"
    self.balances[0] = operator
    self.owed = owed
    log Settled(slot=slot)


@internal
@view
def _number() -> uint256:
    """
    @dev Return the sender's member number.
    """
    number: uint256 = self.numbers[msg.sender]
    assert number > 0 or msg.sender == OPERATOR, "ask the operator to register you"
    return number


@internal
@pure
def _debt(balance: int256) -> int256:
    return max(-balance, 0)


@internal
@view
def _held(order: auction.Order) -> int256:
    """
    @dev Return an order's escrow: a bid's limit, or the retail price of an undelivered offer.
    """
    return convert(order.wh * (order.limit if order.buys else RETAIL), int256)


@internal
@pure
def _order(word: uint256) -> auction.Order:
    return auction.Order(
        buys=word & 1 == 1, wh=word >> 32 & MASK, price=word >> 64 & MASK, limit=word >> 96 & MASK
    )


@internal
@pure
def _contracted(word: uint256) -> int256:
    """
    @dev Return a household's net sales in a cleared slot; purchases are negative.
    """
    wh: int256 = convert(word >> 32 & MASK, int256)
    return -wh if word & 1 == 1 else wh
