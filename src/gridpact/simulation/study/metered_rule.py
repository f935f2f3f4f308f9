"""Settlement by a researcher's function of a slot's metered totals. No ledger can execute it.

The function returns a buying and a selling price for all of each member's import and export, as in
[LIU17] and [LONG17]. Ours: in place of the two tariffs it gets the ends of the price band, which
makes shared energy bear the network fee as in every market.
"""

from numbers import Real
from typing import TYPE_CHECKING, Any

import numpy as np

from gridpact.core.errors import InputError, Problem
from gridpact.core.model import SharedEnergy
from gridpact.core.units import QUANTITY_MAX, split_by_largest_remainder
from gridpact.core.user_functions import (
    call_user_function,
    describe_slot,
    name_function,
    show_value,
)
from gridpact.ledger.settlement.network_fees import price_limits
from gridpact.simulation.agents.quote_strategies import QuoteColumns
from gridpact.simulation.runner.quoter import Quoter
from gridpact.simulation.study.settlement import Exchange, add_up, build_bills, split_in_proportion

if TYPE_CHECKING:
    from collections.abc import Callable

    from gridpact.core.model import SlotPrices
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.runner.population import Energies
    from gridpact.simulation.study.settlement import Bills, Contracts

ROUNDING_MICRO_PER_KWH = 2
"""Allowed error of each price: a rule may round one price, and round the other that it derives."""


class NoQuotes(Quoter):
    """Members who place no orders."""

    def quote_columns(self, index: int, wanted_wh: Energies, prices: SlotPrices) -> QuoteColumns:
        """Return no quotes."""
        return QuoteColumns(*np.empty((5, 0), np.int64))


def settle_by_rule(
    contracts: Contracts, import_wh: IntArray, export_wh: IntArray, rule: Callable[..., Any]
) -> tuple[Bills, SharedEnergy | None]:
    """Share the smaller of total import and export pro rata, and bill at the rule's prices.

    Raises:
        InputError: the rule returned no prices, or prices that do not balance.
        UserFunctionError: the rule raised an exception.
    """
    demand_wh, supply_wh = add_up(import_wh), add_up(export_wh)
    lowest, highest = price_limits(contracts.payer, contracts.tariff)
    shared_wh = min(demand_wh, supply_wh)
    if not shared_wh or highest <= lowest:
        bills = build_bills(contracts, None, import_wh, export_wh)
        return bills, SharedEnergy(supply_wh, demand_wh, 0, 0, 0, None)
    turnover_nano = _request_turnover_nano(
        rule, contracts.start_s, demand_wh, supply_wh, highest, lowest
    )

    def share(metered_wh: IntArray, grid_price: int) -> tuple[IntArray, IntArray]:
        """Return the local energy and money of the members on one side."""
        local_wh = split_in_proportion(shared_wh, metered_wh, contracts.id_rank)
        grid_wh = metered_wh - local_wh
        # Split the side's whole amount, so that whole Wh of local energy change nobody's price.
        total_nano = turnover_nano + grid_price * add_up(grid_wh)
        by_id = contracts.id_rank.argsort()
        parts_nano = split_by_largest_remainder(abs(total_nano), metered_wh[by_id].tolist())
        amounts_nano = np.sign(total_nano) * np.array(parts_nano, np.int64)[contracts.id_rank]
        return local_wh, amounts_nano - grid_price * grid_wh

    bought_wh, paid_nano = share(import_wh, highest)
    sold_wh, received_nano = share(export_wh, lowest)
    exchange = Exchange(bought_wh, sold_wh, paid_nano, received_nano)
    bills = build_bills(contracts, exchange, import_wh - bought_wh, export_wh - sold_wh)
    price = turnover_nano // shared_wh
    return bills, SharedEnergy(supply_wh, demand_wh, shared_wh, 0, turnover_nano, price)


def _request_turnover_nano(
    rule: Callable[..., Any], start_s: int, demand_wh: int, supply_wh: int, high: int, low: int
) -> int:
    """Call the rule, and return the money that passes from buyers to sellers at its prices."""

    def describe() -> str:
        return f"the market rule {name_function(rule)} in {describe_slot(start_s)}"

    result = call_user_function(rule, describe, demand_wh, supply_wh, high, low)
    prices = list(result) if isinstance(result, tuple | list) else []
    if len(prices) != 2 or not all(map(_is_price, prices)):
        message = (
            f"returned {show_value(result)}; return a buying and a selling price, as two numbers "
            f"in micro-currency per kWh, each within ±{QUANTITY_MAX}"
        )
        raise InputError([Problem(describe(), message)])
    buying, selling = map(float, prices)
    shared_wh = min(demand_wh, supply_wh)
    paid_nano = round(buying * demand_wh) - high * (demand_wh - shared_wh)
    received_nano = round(selling * supply_wh) - low * (supply_wh - shared_wh)
    if abs(paid_nano - received_nano) > ROUNDING_MICRO_PER_KWH * (demand_wh + supply_wh):
        message = (
            f"returned the prices {buying:.10g} and {selling:.10g} for the arguments {demand_wh}, "
            f"{supply_wh}, {high}, {low}, which do not balance: besides the grid's part, buyers "
            f"pay {paid_nano:,} and sellers receive {received_nano:,} nano-currency; return the "
            "buying price and then the selling price, in the unit of the last two arguments, and "
            "include any difference in one of them"
        )
        raise InputError([Problem(describe(), message)])
    # The side that trades only locally gets exactly its price; the other bears the rounding.
    return received_nano if supply_wh <= demand_wh else paid_nano


def _is_price(value: object) -> bool:
    is_number = isinstance(value, Real) and not isinstance(value, bool)
    return is_number and abs(value) <= QUANTITY_MAX  # type: ignore[arg-type]  # false for NaN
