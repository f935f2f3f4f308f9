"""Settlement of one slot of an order book on arrays, with one entry per member.

These functions compute the sums of the bill lines that `markets/order_book/ledger` writes. A member
has at most one order in a slot, so it never resells.
"""

from dataclasses import replace
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from gridpact.core.model import SharedEnergy, Side
from gridpact.ledger.rules.tariffs import leaves_room
from gridpact.ledger.settlement.network_fees import fee_micro_per_kwh, price_limits
from gridpact.ledger.settlement.remainder import price_remainder

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.core.model import FeePayer, SlotTariff
    from gridpact.core.quantize import IntArray
    from gridpact.ledger.orderbook.matching import Trades
    from gridpact.simulation.scenario.own_tariffs import SupplierPrices


class Contracts(NamedTuple):
    """The contracts of a slot and their terms."""

    trades: Trades
    """Trades net of curtailment; `offer` and `bid` are the members' rows."""
    ordered_wh: IntArray
    """Energy of each member's order; positive is offered."""
    tariff: SlotTariff
    payer: FeePayer
    id_rank: IntArray
    """Position of each member in id order, which breaks ties."""
    suppliers: SupplierPrices | None = None
    """The members' own prices; None if all have those of `tariff`."""
    start_s: int = 0
    """Start of the slot, for messages."""


class Bills(NamedTuple):
    """The members' bills for a slot. Amounts are positive if the member receives them."""

    bought_wh: IntArray
    sold_wh: IntArray
    grid_import_wh: IntArray
    grid_export_wh: IntArray
    purchases_nano: IntArray
    sales_nano: IntArray
    fees_nano: IntArray
    grid_import_nano: IntArray
    grid_export_nano: IntArray
    total_nano: IntArray


class Exchange(NamedTuple):
    """The energy and money that pass between members."""

    bought_wh: IntArray
    sold_wh: IntArray
    paid_nano: IntArray
    received_nano: IntArray


def settle_firm(
    contracts: Contracts, import_wh: IntArray, export_wh: IntArray
) -> tuple[Bills, SharedEnergy | None]:
    """Pay contracts in full and settle the imbalances with the grid, as `FirmMarket` does."""
    exchange = _sum_trades(contracts.trades, len(import_wh))
    imbalance_wh = export_wh - import_wh - exchange.sold_wh + exchange.bought_wh
    shortage_wh, surplus_wh = np.maximum(-imbalance_wh, 0), np.maximum(imbalance_wh, 0)
    return build_bills(contracts, exchange, shortage_wh, surplus_wh), None


def price_by_trades(band: tuple[int, int], trades: Trades, traded_wh: int, _: int) -> int:
    """Return the remainder's price in version 1: the mean of the trades, or the band's middle."""
    if not traded_wh:
        return sum(band) // 2
    return int(trades.price_sum_micro_per_kwh @ trades.energy_wh) // (2 * traded_wh)


def price_as_community(band: tuple[int, int], trades: Trades, traded_wh: int, rest_wh: int) -> int:
    """Return the price at which a real market shares the remainder of confirmed trades."""
    paid_nano = add_up(trades.payment_nano) if traded_wh else 0
    return price_remainder(band, traded_wh, paid_nano, rest_wh)


def settle_metered(
    contracts: Contracts,
    import_wh: IntArray,
    export_wh: IntArray,
    pricing: Callable[[tuple[int, int], Trades, int, int], int],
) -> tuple[Bills, SharedEnergy | None]:
    """Settle contracts as far as both meters confirm them, and share the rest at one price."""
    trades = contracts.trades

    def confirm(rows: IntArray, metered_wh: IntArray) -> IntArray:
        due_wh = np.abs(contracts.ordered_wh[rows])
        return trades.energy_wh * np.minimum(metered_wh[rows], due_wh) // due_wh

    contracted_wh, need_wh, surplus_wh = 0, add_up(import_wh), add_up(export_wh)
    if len(trades):
        counted_wh = np.minimum(confirm(trades.offer, export_wh), confirm(trades.bid, import_wh))
        trades, contracted_wh = replace(trades, energy_wh=counted_wh), add_up(counted_wh)
    shared_wh, price = 0, None
    if leaves_room(contracts.tariff):
        shared_wh = min(need_wh, surplus_wh)
        band = price_limits(contracts.payer, contracts.tariff)
        price = pricing(band, trades, contracted_wh, shared_wh - contracted_wh)
    if shared_wh or contracted_wh:
        exchange = _sum_trades(trades, len(import_wh))
        if price is not None and (rest_wh := shared_wh - contracted_wh):
            demand_wh, supply_wh = import_wh - exchange.bought_wh, export_wh - exchange.sold_wh
            if contracts.suppliers is not None:
                # Own prices decide only who takes part; the price was computed with everybody.
                limits = contracts.suppliers.compute_limits(contracts.payer, contracts.tariff)
                demand_wh *= price <= limits.highest_micro_per_kwh
                supply_wh *= price >= limits.lowest_micro_per_kwh
                rest_wh = min(add_up(demand_wh), add_up(supply_wh))
                shared_wh = contracted_wh + rest_wh
            bought_wh = split_in_proportion(rest_wh, demand_wh, contracts.id_rank)
            sold_wh = split_in_proportion(rest_wh, supply_wh, contracts.id_rank)
            shares = (bought_wh, sold_wh, price * bought_wh, price * sold_wh)
            exchange = Exchange(*map(np.add, exchange, shares, strict=True))
        turnover_nano = add_up(exchange.paid_nano)
        shortage_wh, excess_wh = import_wh - exchange.bought_wh, export_wh - exchange.sold_wh
        bills = build_bills(contracts, exchange, shortage_wh, excess_wh)
    else:  # as in every night
        turnover_nano, bills = 0, build_bills(contracts, None, import_wh, export_wh)
    return bills, SharedEnergy(surplus_wh, need_wh, shared_wh, contracted_wh, turnover_nano, price)


def split_in_proportion(total: int, weights: IntArray, rank: IntArray) -> IntArray:
    """Split like `split_by_largest_remainder`, but on an array and with ties broken by `rank`.

    >>> split_in_proportion(10, np.array([4, 4, 4]), np.array([2, 0, 1]))
    array([3, 4, 3])
    """
    weight_sum = add_up(weights)
    if total == weight_sum:
        return weights
    parts, remainders = np.divmod(total * weights, weight_sum)
    parts[np.lexsort((rank, -remainders))[: total - add_up(parts)]] += 1
    return parts


def add_up(values: IntArray) -> int:
    """Return the sum of an array, in half the time that its method `sum` takes on a short one."""
    return int(values.dot(_get_ones(len(values))))


@lru_cache(256)
def _get_ones(count: int) -> IntArray:
    return np.ones(count, np.int64)


def sum_by_member(rows: IntArray, values: IntArray, members: int) -> IntArray:
    """Add up values by row. `np.bincount` would do so in floats."""
    sums = np.zeros(members, np.int64)
    np.add.at(sums, rows, values)
    return sums


def _sum_trades(trades: Trades, members: int) -> Exchange:
    if not len(trades):
        zeros = np.zeros(members, np.int64)
        return Exchange(zeros, zeros, zeros, zeros)
    return Exchange(
        sum_by_member(trades.bid, trades.energy_wh, members),
        sum_by_member(trades.offer, trades.energy_wh, members),
        sum_by_member(trades.bid, trades.payment_nano, members),
        sum_by_member(trades.offer, trades.income_nano, members),
    )


def build_bills(
    contracts: Contracts,
    exchange: Exchange | None,
    grid_import_wh: IntArray,
    grid_export_wh: IntArray,
) -> Bills:
    """Add the network fees and the suppliers' amounts to an exchange between members."""
    tariff = contracts.tariff
    supplier = contracts.suppliers or tariff
    import_nano = -supplier.retail_micro_per_kwh * grid_import_wh
    export_nano = supplier.feed_in_micro_per_kwh * grid_export_wh
    if exchange is None:
        none, total_nano = np.zeros(len(import_nano), np.int64), import_nano + export_nano
        amounts_nano = (none, none, none, import_nano, export_nano, total_nano)
        return Bills(none, none, grid_import_wh, grid_export_wh, *amounts_nano)
    bought_wh, sold_wh, paid_nano, sales_nano = exchange
    buyer_fee = fee_micro_per_kwh(contracts.payer, Side.BID, tariff)
    seller_fee = fee_micro_per_kwh(contracts.payer, Side.OFFER, tariff)
    fees_nano = -buyer_fee * bought_wh - seller_fee * sold_wh
    total_nano = sales_nano - paid_nano + fees_nano + import_nano + export_nano
    energies_wh = (bought_wh, sold_wh, grid_import_wh, grid_export_wh)
    amounts_nano = (-paid_nano, sales_nano, fees_nano, import_nano, export_nano, total_nano)
    return Bills(*energies_wh, *amounts_nano)
