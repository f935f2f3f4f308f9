"""Order matching compiled with numba: validate, sort, cross, allocate and pair.

All inputs and outputs are int64 arrays. numba checks neither bounds nor overflow, so `match`
rejects prices and energies of 2^31 or more and side totals of 2^52 or more. Mixing int64 with
uint64 would silently produce floats, so `share`, the only function that needs the 64th bit,
converts explicitly. The caller allocates the large buffers, because numpy requests huge pages and
numba does not: at 500,000 + 500,000 orders that made up 45 of 120 ms.

Known limit: numba's cache detects changes to this file only. After changing a bound that is
imported here, modify this file too.
"""

import numba
import numpy as np

from gridpact.core.jit import jit
from gridpact.core.quantize import IntArray
from gridpact.core.units import QUANTITY_MAX
from gridpact.ledger.orderbook.orders import ENERGY_TOTAL_MAX

type Columns = tuple[IntArray, IntArray, IntArray, IntArray, IntArray]
type Queue = tuple[IntArray, IntArray, IntArray, IntArray]
"""Rows, prices and energies in queue order, and the remaining energy of each order by row."""

REFUSED = -1
"""Returned instead of the number of trades if the book is invalid."""

OFFERS, BIDS, BY_TURN = np.int64(1), np.int64(-1), np.int64(0)
"""Sign of the price sort key per side; 0 keeps the arrival order. They are typed because numba
recompiles a function for every literal.
"""

OFFER, BID, ENERGY, PRICE_SUM = range(4)
"""Rows of the table of trades."""

WORK_FACTOR = 8
"""Workspace size in multiples of the larger side: two for sorting and three for each queue."""

SORT_BITS = 11
"""Width of a digit of the radix sort: 2,048 counters stay in the first-level cache. Measured from
100 to 1,000,000 keys: never more than a fifth slower than the best width, where 16 bits cost 16
times as much on small books."""

SELECT_BITS = 10
"""Width of a digit in the radix selection of the k-th largest remainder."""


@numba.njit(nogil=True)
def within_bounds(orders: Columns, factor: np.int64) -> bool:
    """Return whether one side satisfies the rules of `Orders`, except for unique ranks.

    `orders.check_books` checks the same rules and produces the error messages.
    """
    price, energy, limit, submitted, rank = orders
    valid = True
    total = 0
    for i in range(price.size):
        # QUANTITY_MAX is all ones, so the bitwise OR is in range iff every operand is.
        valid &= 0 <= (price[i] | energy[i] | limit[i] | rank[i]) <= QUANTITY_MAX
        valid &= energy[i] > 0
        valid &= submitted[i] >= 0
        valid &= factor * limit[i] <= factor * price[i]
        total += energy[i] & QUANTITY_MAX
    return valid and total <= ENERGY_TOTAL_MAX


@numba.njit(nogil=True)
def sort_stably(order: IntArray, keys: IntArray, factor: np.int64, space: IntArray) -> None:
    """Stably sort the rows in `order` by ascending factor x key.

    This is an LSD radix sort over only the bits in which the keys differ, so a narrow price band
    needs two passes. Key and row are packed into one word, which avoids gathers within a pass.
    """
    count = order.size
    if count == 0:
        return
    words, spare = space[:count], space[count : 2 * count]
    low = high = last = factor * keys[order[0]]
    ascending = True
    for i in range(count):
        key = factor * keys[order[i]]
        words[i] = key
        ascending &= last <= key
        last = key
        low = min(low, key)
        high = max(high, key)
    if ascending:
        return
    span = high - low
    start = np.empty(1 << SORT_BITS, np.int64)
    shift = 0
    while span >> shift > 0:
        # At most 31 bits of key above 32 bits of row number: the word stays positive.
        bits = 0
        while bits < 31 and span >> (shift + bits) > 0:
            bits += 1
        key_mask = (1 << bits) - 1
        for i in range(count):
            key = words[i] if shift == 0 else factor * keys[order[i]]
            words[i] = ((key - low) >> shift & key_mask) << 32 | order[i]
        passes = (bits + SORT_BITS - 1) // SORT_BITS
        width = (bits + passes - 1) // passes
        mask = (1 << width) - 1
        for step in range(passes):
            position = 32 + step * width
            start[: mask + 1] = 0
            for word in words:
                start[word >> position & mask] += 1
            below = 0
            for digit in range(mask + 1):
                bucket_size = start[digit]
                start[digit] = below
                below += bucket_size
            for word in words:
                digit = word >> position & mask
                spare[start[digit]] = word
                start[digit] += 1
            words, spare = spare, words
        for i in range(count):
            order[i] = words[i] & 0xFFFFFFFF
        shift += bits


@numba.njit(nogil=True)
def sort_by_rank(order: IntArray, rank: IntArray, space: IntArray) -> bool:
    """Fill `order` with all rows by ascending rank, and return whether the ranks are unique.

    Ranks are nearly dense, so pigeonhole sort applies. Radix sort is five times slower on them,
    because equally full buckets a power of two apart share one cache set.
    """
    count = rank.size
    for i in range(count):
        order[i] = i
    if count == 0:
        return True
    low = high = rank[0]
    for number in rank:
        low = min(low, number)
        high = max(high, number)
    if high - low < space.size:
        holes = space[: high - low + 1]
        holes[:] = -1
        for i in range(count):
            holes[rank[i] - low] = i
        filled = 0
        for row in holes:
            if row >= 0:
                order[filled] = row
                filled += 1
        return filled == count
    sort_stably(order, rank, OFFERS, space)
    unique = True
    for i in range(1, count):
        unique &= rank[order[i - 1]] < rank[order[i]]
    return unique


@numba.njit(nogil=True)
def share(volume: int, energy: int, total: int) -> tuple[np.int64, np.int64]:
    """Quotient and remainder of volume x energy / total, where the product has up to 83 bits.

    Long division in base 2^11 over the three digits of `energy` < 2^31. With volume and total
    below 2^52 the running remainder is below 2^52, so remainder x 2^11 + volume x digit is below
    2^64: one unsigned word.
    """
    factor = np.uint64(volume)
    divisor = np.uint64(total)
    base = np.uint64(2048)
    quotient = np.uint64(0)
    remainder = np.uint64(0)
    for shift in (22, 11, 0):
        partial = remainder * base + factor * np.uint64(energy >> shift & 2047)
        quotient = quotient * base + partial // divisor
        remainder = partial % divisor
    return np.int64(quotient), np.int64(remainder)


@numba.njit(nogil=True)
def kth_largest(values: IntArray, k: int) -> tuple[int, int]:
    """Return the k-th largest of non-negative values and how many of the top k equal it.

    Radix selection from the top digit in use down to the last: counting passes and no sort.
    """
    wanted = k
    prefix = 0
    counts = np.empty(1 << SELECT_BITS, np.int64)
    high = 0
    for value in values:
        high = max(high, value)
    shift = 0
    while high >> shift >= counts.size:
        shift += SELECT_BITS
    while shift >= 0:
        counts[:] = 0
        for value in values:
            if value >> (shift + SELECT_BITS) == prefix:
                counts[value >> shift & (counts.size - 1)] += 1
        digit = counts.size - 1
        while counts[digit] < wanted:
            wanted -= counts[digit]
            digit -= 1
        prefix = prefix << SELECT_BITS | digit
        shift -= SELECT_BITS
    return prefix, wanted


@numba.njit(nogil=True)
def split(energy: IntArray, volume: int, total: int, remainders: IntArray) -> None:
    """Scale one price level pro rata from `total`, the sum of `energy`, down to `volume`.

    Each order gets the floor of its exact share, and the leftover Wh go to the largest remainders,
    with ties in queue order. A share with a remainder can take one more Wh because volume < total,
    and there are more such shares than leftover Wh.
    """
    left = volume
    for i in range(energy.size):
        energy[i], remainders[i] = share(volume, energy[i], total)
        left -= energy[i]
    if left == 0:
        return
    threshold, at_threshold = kth_largest(remainders[: energy.size], left)
    for i in range(energy.size):
        if remainders[i] > threshold:
            energy[i] += 1
        elif remainders[i] == threshold and at_threshold > 0:
            energy[i] += 1
            at_threshold -= 1


@numba.njit(nogil=True)
def serve(queue: Queue, volume: int, pro_rata: bool, remainders: IntArray) -> None:
    """Allocate `volume` from the head of a queue, replacing its energies by the filled amounts."""
    rows, price, energy, left = queue
    unserved = volume
    first = 0
    while unserved > 0:
        total = energy[first]
        end = first + 1
        while end < energy.size and price[end] == price[first]:
            total += energy[end]
            end += 1
        if unserved < total and pro_rata:
            split(energy[first:end], unserved, total, remainders)
            unserved = 0
        else:
            for i in range(first, end):
                energy[i] = min(energy[i], unserved)
                unserved -= energy[i]
        first = end
    for i in range(first):
        left[rows[i]] -= energy[i]


@numba.njit(nogil=True)
def crossing_volume(offers: Queue, bids: Queue) -> int:
    """Return the energy that trades while the lowest offer does not exceed the highest bid."""
    _, offer_price, offer_energy, _ = offers
    _, bid_price, bid_energy, _ = bids
    volume = 0
    i = j = 0
    offer_used = bid_used = 0
    while i < offer_price.size and j < bid_price.size and offer_price[i] <= bid_price[j]:
        offer_left = offer_energy[i] - offer_used
        bid_left = bid_energy[j] - bid_used
        traded = min(offer_left, bid_left)
        volume += traded
        offer_used += traded
        bid_used += traded
        if traded == offer_left:
            i += 1
            offer_used = 0
        if traded == bid_left:
            j += 1
            bid_used = 0
    return volume


@numba.njit(nogil=True)
def pair(offers: Queue, bids: Queue, volume: int, table: IntArray) -> int:
    """Pair the filled amounts of both queues in order, and return the number of trades.

    At most one side's last price level is partly filled, since otherwise the heads would still
    cross. Pairing in queue order therefore never matches an offer with a lower bid, however the tie
    rule allocates within a level.
    """
    offer_rows, offer_price, offer_filled, _ = offers
    bid_rows, bid_price, bid_filled, _ = bids
    count = 0
    i = j = 0
    offer_used = bid_used = 0
    while volume > 0:
        offer_left = offer_filled[i] - offer_used
        bid_left = bid_filled[j] - bid_used
        traded = min(offer_left, bid_left)
        if traded > 0:  # pro rata may leave an order of the level with nothing
            table[OFFER, count] = offer_rows[i]
            table[BID, count] = bid_rows[j]
            table[ENERGY, count] = traded
            table[PRICE_SUM, count] = offer_price[i] + bid_price[j]
            count += 1
            volume -= traded
            offer_used += traded
            bid_used += traded
        if traded == offer_left:
            i += 1
            offer_used = 0
        if traded == bid_left:
            j += 1
            bid_used = 0
    return count


@numba.njit(nogil=True)
def line_up(
    orders: Columns,
    left: IntArray,
    factor: np.int64,
    pro_rata: bool,
    space: IntArray,
    queue_space: IntArray,
) -> tuple[bool, Queue]:
    """Sort bids or offers by priority; return (whether their ranks are unique, the queue)."""
    price, energy, _, submitted, rank = orders
    count = rank.size
    rows, quote, offered = (
        queue_space[:count],
        queue_space[count : 2 * count],
        queue_space[2 * count : 3 * count],
    )
    unique = sort_by_rank(rows, rank, space)
    if not pro_rata:
        sort_stably(rows, submitted, OFFERS, space)
    sort_stably(rows, price, factor, space)
    for i in range(count):
        quote[i] = price[rows[i]]
        offered[i] = energy[rows[i]]
        left[i] = energy[i]
    return unique, (rows, quote, offered, left)


@numba.njit(nogil=True)
def take(offers: Queue, bids: Queue) -> int:
    """Let each buyer in turn take the cheapest offers within its price.

    The remaining offers are always the expensive end of their queue, so one pass suffices.

    Returns:
        The total energy taken. The bids' energies are replaced by their filled amounts.
    """
    _, offer_price, offer_energy, _ = offers
    rows, bid_price, bid_energy, left = bids
    volume = i = offer_used = 0
    for j in range(bid_price.size):
        taken = 0
        while taken < bid_energy[j] and i < offer_price.size and offer_price[i] <= bid_price[j]:
            part = min(bid_energy[j] - taken, offer_energy[i] - offer_used)
            taken += part
            offer_used += part
            if offer_used == offer_energy[i]:
                i += 1
                offer_used = 0
        bid_energy[j] = taken
        left[rows[j]] -= taken
        volume += taken
    return volume


# Inputs are declared read-only so that writable and read-only arrays share one compiled version.
@jit(
    "int64(UniTuple(Array(int64, 1, 'C', readonly=True), 5),"
    " UniTuple(Array(int64, 1, 'C', readonly=True), 5), boolean, boolean,"
    " int64[:, ::1], int64[::1], int64[::1], int64[::1])",
    nogil=True,
)
def match(
    bids: Columns,
    offers: Columns,
    by_turn: bool,
    pro_rata: bool,
    table: IntArray,
    bid_left: IntArray,
    offer_left: IntArray,
    work: IntArray,
) -> int:
    """Match a book: find the crossing volume, allocate it, and pair the orders.

    Args:
        by_turn: whether buyers take offers in arrival order; `pro_rata` then applies to offers
            only.
        table: output for the trades, with the rows named above. Every trade exhausts the fill of at
            least one order, so one column per order is enough.
        bid_left, offer_left: outputs for the remaining energy of each order, by row.
        work: scratch space of `WORK_FACTOR` times the length of the larger side.

    Returns:
        The number of trades, or REFUSED if a side is invalid.
    """
    if not (within_bounds(bids, BIDS) and within_bounds(offers, OFFERS)):
        return REFUSED
    longer = max(bid_left.size, offer_left.size)
    space, queue_space = work[: 2 * longer], work[2 * longer :]
    first, bids_pro_rata = (BY_TURN, False) if by_turn else (BIDS, pro_rata)
    bids_unique, bid_queue = line_up(
        bids, bid_left, first, bids_pro_rata, space, queue_space[: 3 * longer]
    )
    offers_unique, offer_queue = line_up(
        offers, offer_left, OFFERS, pro_rata, space, queue_space[3 * longer :]
    )
    if not (bids_unique and offers_unique):
        return REFUSED
    if by_turn:
        volume = take(offer_queue, bid_queue)
    else:
        volume = crossing_volume(offer_queue, bid_queue)
        serve(bid_queue, volume, pro_rata, space)
    serve(offer_queue, volume, pro_rata, space)
    return pair(offer_queue, bid_queue, volume, table)
