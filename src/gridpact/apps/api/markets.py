"""`gridpact.clear`: one clearing of orders, contracts or microgrids, as data frames."""

from __future__ import annotations

import inspect
import reprlib
import warnings
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING, Any

from gridpact.apps.api.bilateral import clear_contracts
from gridpact.apps.api.frame_files import locate_table, use_python_names
from gridpact.apps.api.microgrids import clear_window
from gridpact.apps.api.units import convert_units
from gridpact.core.errors import InputError, Problem, SettingWarning
from gridpact.core.registry import order_books
from gridpact.core.scratch import scratch_folder
from gridpact.markets.order_book.file_clearing import (
    clear_order_file,
    list_prices,
    tabulate_slots,
    tabulate_trades,
)
from gridpact.markets.order_book.io import explain_cents

if TYPE_CHECKING:
    from pathlib import Path

    import polars as pl


def clear(market: str, data: Any, **options: Any) -> dict[str, pl.DataFrame]:
    """Clear orders, contracts or microgrids once, as `gridpact market clear` does.

    Orders, contracts and readings are each a path, or a polars or pandas frame with the file's
    columns. A frame's floats are rounded to whole Wh and millionths. A problem in a frame's
    second row is reported at `orders:3`, because the header counts as line 1.

    Results are in kWh and currency. Money is positive when received, except for costs and payments.

    **An order book** takes orders, and clears each slot separately. Its option `tie` is the rule
    for equal prices: `pro_rata` (the default) or `time`.

    - `trades` has `slot`, `seller`, `buyer`, `seller_order`, `buyer_order`, `stage`,
      `energy_kwh`, `price_per_kwh` and `payment`.
    - `slots` has `slot`, the numbers of `bids`, `offers` and `trades`, `traded_kwh`,
      `second_stage_kwh`, `reference_price_per_kwh`, `remaining_bid_kwh`, `remaining_offer_kwh`
      and `turnover`.

    **`bilateral`** settles contracts against meter readings. It needs the options `readings`,
    `retail` and `feed_in`, with prices per kWh. The options `network_fee`, `split`, `penalties`,
    `contract_minutes` and `time_zone` have the meanings and defaults of the command's.

    - `contracts` has the columns of the command's `--output`, in kWh and currency.
    - `members` has `participant`, `total`, `damages`, `fines`, `fine_shares` and `credit`.
    - `scores` has `day`, `participant`, and the points `credit`, `volume` and `score`.

    **`microgrid`** takes a window (JSON), a scenario (TOML, first day only), the content of either
    as a dictionary, or the name `aeps22` or `rural-quarters`. Its option `weights` has each
    microgrid's bargaining power, equal by default: a list, or a dictionary or series by id.

    - `members` has `participant`, the costs `alone` and `together`, `gain`, `transfer`,
      `sold_kwh` and `bought_kwh`. The cost together includes the transfer.
    - `periods` has `participant`, `period` (from 0), `alone`, `together`, `transfer` and
      `net_sales_kwh`, which is negative for a purchase.

    Args:
        market: `auction`, `uniform`, `pay-as-bid`, `listing`, `muda`, `continuous`, a plugin's
            order book, `bilateral` or `microgrid`.
        data: the orders, contracts or microgrids.
        options: the options of the market.
    Returns:
        the market's tables by name, as polars frames.
    Raises:
        InputError: the market, data or options are invalid; lists all problems.
        SolveError: no solver reaches the tolerances for the microgrids.
    Warns:
        SettingWarning: the prices of orders, or `retail`, look like cents, or no contract is
            delivered at all.

    >>> import gridpact
    >>> gridpact.clear("auction", "orders.csv")["trades"]  # doctest: +SKIP
    """
    functions: dict[str, Callable[..., dict[str, pl.DataFrame]]] = {
        name: partial(_clear_orders, name) for name in order_books()
    }
    functions |= {"bilateral": clear_contracts, "microgrid": clear_window}
    if market not in list(functions):  # The value may have no hash.
        message = f"{reprlib.repr(market)} is not one of: {', '.join(functions)}"
        raise InputError([Problem("market", message)])
    required = _list_options(functions[market])
    problems = [
        Problem(name, f"is not an option of {market}; allowed: {', '.join(required)}")
        for name in options
        if name not in required
    ]
    missing = [
        name for name, is_required in required.items() if is_required and name not in options
    ]
    problems += [Problem(name, f"is missing, and {market} needs it; pass it") for name in missing]
    if missing:
        raise InputError(problems)
    known = {name: value for name, value in options.items() if name in required}
    try:
        with scratch_folder() as folder, use_python_names(*required):
            arguments = [data] if market == "microgrid" else [data, folder]
            tables = functions[market](*arguments, **known)
    except InputError as error:
        raise InputError([*problems, *error.problems]) from None
    if problems:
        raise InputError(problems)
    return {name: convert_units(table) for name, table in tables.items()}


def _list_options(function: Callable[..., object]) -> dict[str, bool]:
    """Return a market's options, which are keyword-only arguments, and whether each is required."""
    return {
        name: parameter.default is parameter.empty
        for name, parameter in inspect.signature(function).parameters.items()
        if parameter.kind is parameter.KEYWORD_ONLY
    }


def _clear_orders(
    market: str, data: Any, folder: Path, *, tie: str = "pro_rata"
) -> dict[str, pl.DataFrame]:
    file = locate_table(data, folder, "orders")
    cleared = clear_order_file(file, market, tie)
    if doubt := explain_cents(file, list_prices(cleared)):
        warnings.warn(doubt, SettingWarning, stacklevel=3)
    return {"trades": tabulate_trades(cleared), "slots": tabulate_slots(cleared)}
