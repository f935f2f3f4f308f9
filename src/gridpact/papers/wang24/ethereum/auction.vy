# pragma version 0.4.3
"""
The two-stage double auction of [WANG24], section 3.2.2, in the integers of gridpact.

Each row of a book is one order. Between equal prices, the lower row has priority.
"""

MOST: constant(uint256) = 128  # maximum number of bids and offers together
PRICE_MAX: constant(uint256) = 2**31 - 1

struct Order:
    buys: bool
    wh: uint256  # 0: no order
    price: uint256  # micro-currency per kWh
    limit: uint256  # a buyer's maximum or a seller's minimum price in the second stage

struct Trade:
    stage: uint256
    seller: uint256  # row
    buyer: uint256  # row
    wh: uint256
    price_sum: uint256  # twice the price, so that the midpoint of two quotes is exact


@external
@pure
def match(book: DynArray[Order, MOST]) -> DynArray[Trade, 2 * MOST]:
    """
    @notice Match any book. An off-chain call costs no gas, so it can be used to test an order.
    """
    for order: Order in book:
        assert max(order.wh, max(order.price, order.limit)) <= PRICE_MAX, "a number is above 2^31-1"
    return self._match(book)


@internal
@pure
def _match(book: DynArray[Order, MOST]) -> DynArray[Trade, 2 * MOST]:
    """
    @dev Energy left after the first stage is matched at that stage's mean price, within the limits.
    """
    trades: DynArray[Trade, 2 * MOST] = self._stage(1, book)
    if len(trades) == 0:
        return trades
    orders: DynArray[Order, MOST] = book
    price_sums: uint256 = 0
    for trade: Trade in trades:
        price_sums += trade.price_sum
        orders[trade.seller].wh -= trade.wh
        orders[trade.buyer].wh -= trade.wh
    mean: uint256 = price_sums // (2 * len(trades))
    for row: uint256 in range(len(orders), bound=MOST):
        limit: uint256 = orders[row].limit
        if (limit < mean) if orders[row].buys else (limit > mean):
            orders[row].wh = 0
        orders[row].price = mean
    more: DynArray[Trade, MOST] = self._stage(2, orders)
    for trade: Trade in more:
        trades.append(trade)
    return trades


@internal
@pure
def _stage(stage: uint256, orders: DynArray[Order, MOST]) -> DynArray[Trade, MOST]:
    """
    @dev Match the cheapest offers with the highest bids, each pair at the midpoint of its prices.
    """
    sellers: DynArray[uint256, MOST] = self._queue(orders, False)
    buyers: DynArray[uint256, MOST] = self._queue(orders, True)
    volume: uint256 = self._volume(orders, sellers, buyers)
    trades: DynArray[Trade, MOST] = []
    if volume == 0:
        return trades
    sold: DynArray[uint256, MOST] = self._filled(orders, sellers, volume)
    bought: DynArray[uint256, MOST] = self._filled(orders, buyers, volume)
    i: uint256 = 0
    j: uint256 = 0
    for _: uint256 in range(MOST):
        if i == len(sold) or j == len(bought):
            break
        wh: uint256 = min(sold[i], bought[j])
        if wh > 0:
            price_sum: uint256 = orders[sellers[i]].price + orders[buyers[j]].price
            trades.append(
                Trade(stage=stage, seller=sellers[i], buyer=buyers[j], wh=wh, price_sum=price_sum)
            )
        sold[i] -= wh
        bought[j] -= wh
        if sold[i] == 0:
            i += 1
        if bought[j] == 0:
            j += 1
    return trades


@internal
@pure
def _queue(orders: DynArray[Order, MOST], buys: bool) -> DynArray[uint256, MOST]:
    """
    @dev Return the rows of one side in price priority.
    """
    keys: DynArray[uint256, MOST] = []
    for row: uint256 in range(len(orders), bound=MOST):
        if orders[row].buys == buys and orders[row].wh > 0:
            price: uint256 = orders[row].price
            keys.append((PRICE_MAX - price if buys else price) * MOST + row)
    return self._rows_by_key(keys)


@internal
@pure
def _volume(
    orders: DynArray[Order, MOST], sellers: DynArray[uint256, MOST], buyers: DynArray[uint256, MOST]
) -> uint256:
    """
    @dev Return the largest volume at which supply and demand cross.
    """
    volume: uint256 = 0
    supply: uint256 = 0
    demand: uint256 = 0
    i: uint256 = 0
    j: uint256 = 0
    for _: uint256 in range(MOST):
        if i == len(sellers) or j == len(buyers):
            break
        if orders[sellers[i]].price > orders[buyers[j]].price:
            break
        more_supply: uint256 = supply + orders[sellers[i]].wh
        more_demand: uint256 = demand + orders[buyers[j]].wh
        volume = min(more_supply, more_demand)
        if more_supply == volume:
            supply = volume
            i += 1
        if more_demand == volume:
            demand = volume
            j += 1
    return volume


@internal
@pure
def _filled(
    orders: DynArray[Order, MOST], queue: DynArray[uint256, MOST], volume: uint256
) -> DynArray[uint256, MOST]:
    """
    @dev Allocate the volume to a queue. Orders at the marginal price share the rest pro rata, with
         largest-remainder rounding.
    """
    before: uint256 = 0  # energy at prices better than the marginal price
    level: uint256 = 0  # energy at the marginal price
    last: uint256 = max_value(uint256)
    for row: uint256 in queue:
        if orders[row].price != last:
            if before + level >= volume:
                break
            before += level
            level = 0
            last = orders[row].price
        level += orders[row].wh
    parts: DynArray[uint256, MOST] = []
    keys: DynArray[uint256, MOST] = []
    left: uint256 = volume
    for row: uint256 in queue:
        part: uint256 = orders[row].wh
        if orders[row].price == last:
            share: uint256 = (volume - before) * part
            keys.append((level - share % level) * MOST + len(parts))
            part = share // level
        elif len(keys) > 0:
            break
        left -= part
        parts.append(part)
    if left > 0:
        places: DynArray[uint256, MOST] = self._rows_by_key(keys)
        for i: uint256 in range(left, bound=MOST):
            parts[places[i]] += 1
    return parts


@internal
@pure
def _rows_by_key(keys: DynArray[uint256, MOST]) -> DynArray[uint256, MOST]:
    """
    @dev Insertion-sort the keys and return the row encoded in each (key % MOST).
    """
    rows: DynArray[uint256, MOST] = keys
    for i: uint256 in range(len(rows), bound=MOST):
        key: uint256 = rows[i]
        place: uint256 = i
        for _: uint256 in range(MOST):
            if place == 0:
                break
            if rows[place - 1] < key:
                break
            rows[place] = rows[place - 1]
            place -= 1
        rows[place] = key
    for i: uint256 in range(len(rows), bound=MOST):
        rows[i] %= MOST
    return rows
