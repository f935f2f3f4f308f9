"""`gridpact.clear`: one clearing of orders, contracts or microgrids, as data frames."""

import reprlib
import warnings
from collections.abc import Callable, Mapping, Sequence
from functools import cache, partial
from numbers import Real
from typing import Any, Literal, overload

import polars as pl

from gridpact.apps.api.bilateral import clear_contracts
from gridpact.apps.api.microgrids import clear_window
from gridpact.apps.api.units import convert_columns
from gridpact.core.errors import InputError, Problem, SettingWarning
from gridpact.core.model import SlotTariff
from gridpact.core.registry import BUILT_IN_ORDER_BOOKS, MARKETS, order_books
from gridpact.core.units import MICRO_PER_CURRENCY, QUANTITY_MAX
from gridpact.core.user_functions import name_market, read_signature, takes_totals, using_rule
from gridpact.markets.order_book import result_tables
from gridpact.markets.order_book.io import explain_cents
from gridpact.markets.order_book.table_clearing import clear_table


@overload
def clear(
    market: Literal["bilateral"],
    data: Any,
    *,
    readings: Any,
    retail: float,
    feed_in: float,
    network_fee: float = ...,
    split: str = ...,
    penalties: str = ...,
    contract_minutes: int | None = ...,
    time_zone: str | None = ...,
) -> dict[str, pl.DataFrame]: ...
@overload
def clear(
    market: Literal["microgrid"],
    data: Any,
    *,
    weights: Sequence[float] | Mapping[Any, float] | None = ...,
) -> dict[str, pl.DataFrame]: ...
@overload
def clear(
    market: str | Callable[..., Any],
    data: Any,
    *,
    tie: Literal["pro_rata", "time"] = ...,
    time_zone: str | None = ...,
    retail: float | None = ...,
    feed_in: float | None = ...,
) -> dict[str, pl.DataFrame]: ...
def clear(market: str | Callable[..., Any], data: Any, **options: Any) -> dict[str, pl.DataFrame]:
    """Clear orders, contracts or microgrids once, as `gridpact market clear` does.

    Orders, contracts and readings are each a path, or a polars or pandas frame with the file's
    columns. A named index counts as columns, and floats are rounded to whole Wh and millionths.

    Results are in kWh and currency. Money is positive when received, except for costs and payments.

    **An order book** takes orders, and clears each slot separately. Its option `tie` is the rule
    for equal prices: `pro_rata` (the default) or `time`. `time_zone` is the zone of slots without
    one, by default UTC. A pricing rule that takes an `OrderBook` also needs the options `retail`
    and `feed_in`, with prices per kWh. Ids and slots come back in their own type.

    - `trades` has `slot`, `seller`, `buyer`, `seller_order`, `buyer_order`, `stage`,
      `energy_kwh`, `price_per_kwh` and `payment`.
    - `slots` has `slot`, the numbers of `bids`, `offers` and `trades`, `traded_kwh`,
      `second_stage_kwh`, `reference_price_per_kwh`, `remaining_bid_kwh`, `remaining_offer_kwh`,
      `turnover` and `empty_orders`, the number of skipped orders without energy.
    - `unmatched` has the orders with their remaining energy, and can be cleared again: `order_id`,
      `participant`, `slot`, `side`, `price_per_kwh`, `energy_kwh`, and `limit_per_kwh` and
      `submitted_ms` if the orders have them.

    **`bilateral`** settles contracts against meter readings. It needs the options `readings`,
    `retail` and `feed_in`, with prices per kWh. The options `network_fee`, `split`, `penalties`,
    `contract_minutes` and `time_zone` have the meanings and defaults of the command's, except that
    the frames' own zone comes before UTC. An order book's `trades` can serve as contracts.

    - `contracts` has the columns of the command's `--output`, in kWh and currency.
    - `members` has `participant`, `total`, `damages`, `fines`, `fine_shares` and `credit`.
    - `scores` has `day`, `participant`, and the points `credit`, `volume` and `score`.
    - `coverage` has the starts of the `first` and `last` reading of each series without a gap.

    **`microgrid`** takes a window (JSON), a scenario (TOML, first day only), the content of either
    as a dictionary, or the name `aeps22` or `rural-quarters`. Its option `weights` has each
    microgrid's bargaining power, equal by default: a list, or a dictionary or series by id.

    - `members` has `participant`, the costs `alone` and `together`, `gain`, `transfer`,
      `sold_kwh` and `bought_kwh`. The cost together includes the transfer.
    - `periods` has `participant`, `period` (from 0), `alone`, `together`, `transfer` and
      `net_sales_kwh`, which is negative for a purchase.

    Args:
        market: `auction`, `uniform`, `pay-as-bid`, `listing`, `muda`, `continuous`, a plugin's
            order book, a pricing rule or matching function, `bilateral` or `microgrid`.
        data: the orders, contracts or microgrids.
        options: the options of the market.
    Returns:
        the market's tables by name, as polars frames.
    Raises:
        InputError: the market, data or options are invalid; lists all problems.
        SolveError: no solver reaches the tolerances for the microgrids.
    Warns:
        SettingWarning: the prices of orders, or `retail`, look like cents, or neither party
            meters any energy for any contract.

    >>> import gridpact
    >>> gridpact.clear("auction", "orders.csv")["trades"]  # doctest: +SKIP
    """
    function = _choose_function(market)
    name = market if isinstance(market, str) else "a market rule"
    required = _list_options(getattr(function, "func", function))
    problems = [
        Problem(option, f"is not an option of {name}; allowed: {', '.join(required)}")
        for option in options
        if option not in required
    ]
    problems += [
        Problem(option, f"is missing, and {name} needs it; pass it")
        for option, is_required in required.items()
        if is_required and option not in options
    ]
    if problems:
        raise InputError(problems)
    return function(data, **options)


def _choose_function(market: str | Callable[..., Any]) -> Callable[..., dict[str, pl.DataFrame]]:
    """Return the function that clears a market's data."""
    if callable(market):
        if takes_totals(market):
            message = "prices metered totals, which orders do not have; pass it to gridpact.run"
            raise InputError([Problem("market", message)])
        return partial(_clear_by_rule, name_market(market), market)
    functions: dict[str, Callable[..., dict[str, pl.DataFrame]]] = {
        name: partial(_clear_by_rule, name, None) for name in order_books()
    }
    functions |= {name: partial(_clear_orders, name, None) for name in BUILT_IN_ORDER_BOOKS}
    functions |= {"bilateral": clear_contracts, "microgrid": clear_window}
    if market not in list(functions):  # The value may have no hash.
        message = f"{reprlib.repr(market)} is not a function or one of: {', '.join(functions)}"
        if market in list(MARKETS):
            message += f'; simulate this market with gridpact.run(market="{market}")'
        raise InputError([Problem("market", message)])
    return functions[market]


@cache
def _list_options(function: Callable[..., object]) -> dict[str, bool]:
    """Return a market's options, which are keyword-only arguments, and whether each is required."""
    return {
        name: parameter.default is parameter.empty
        for name, parameter in read_signature(function).parameters.items()
        if parameter.kind is parameter.KEYWORD_ONLY
    }


def _clear_orders(
    market: str,
    tariff: SlotTariff | None,
    data: Any,
    *,
    tie: str = "pro_rata",
    time_zone: str | None = None,
) -> dict[str, pl.DataFrame]:
    table, matching = clear_table(data, market, tie, time_zone, tariff=tariff)
    if doubt := explain_cents(table.name, table.highest_micro_per_kwh):
        depth = 3 if market in BUILT_IN_ORDER_BOOKS else 4  # the caller of `clear`
        warnings.warn(doubt, SettingWarning, stacklevel=depth)
    return {
        "trades": convert_columns(result_tables.collect_trades(table, matching)),
        "slots": convert_columns(result_tables.collect_slots(table, matching)),
        "unmatched": convert_columns(result_tables.collect_unmatched(table, matching)),
    }


def _clear_by_rule(
    market: str,
    rule: Callable[..., Any] | None,
    data: Any,
    *,
    tie: str = "pro_rata",
    time_zone: str | None = None,
    retail: float | None = None,
    feed_in: float | None = None,
) -> dict[str, pl.DataFrame]:
    """Clear orders by a user's function, or by a plug-in if `rule` is None."""
    tariff = None
    if retail is not None or feed_in is not None:
        prices = _convert_prices(retail=retail, feed_in=feed_in)
        tariff = SlotTariff(prices["retail"], prices["feed_in"], 0, "file", "")
    with using_rule(rule):
        return _clear_orders(market, tariff, data, tie=tie, time_zone=time_zone)


def _convert_prices(**prices: Any) -> dict[str, int]:
    """Convert prices per kWh to millionths."""
    highest = QUANTITY_MAX // MICRO_PER_CURRENCY
    problems = [
        Problem(name, f"{reprlib.repr(price)} is not a price; give up to {highest} per kWh")
        for name, price in prices.items()
        if not (isinstance(price, Real) and abs(float(price)) <= highest)
    ]
    if problems:
        raise InputError(problems)
    return {name: round(price * MICRO_PER_CURRENCY) for name, price in prices.items()}
