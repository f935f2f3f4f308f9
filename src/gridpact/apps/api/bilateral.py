"""`gridpact.clear("bilateral")`: settlement of contracts against meter readings, as tables."""

import warnings

import numpy as np
import polars as pl

from gridpact.apps.api.units import convert_columns, convert_units
from gridpact.core.arguments import PATH
from gridpact.core.errors import InputError, Problem, SettingWarning
from gridpact.core.text.amounts import HIGHEST_PRICES
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.energy.tables.column_values import rank_ids
from gridpact.energy.tables.data_frames import is_frame
from gridpact.markets.bilateral.io.inputs import read_inputs
from gridpact.markets.bilateral.io.options import parse_options
from gridpact.markets.bilateral.io.results import list_scores, sum_by_member, tabulate_contracts
from gridpact.markets.bilateral.io.settlement import settle


def clear_contracts(  # noqa: PLR0913 - the options of the command
    data: object,
    *,
    readings: object,
    retail: float,
    feed_in: float,
    network_fee: float = 0.0,
    split: str = "first",
    penalties: str = "ours",
    contract_minutes: int | None = None,
    time_zone: str | None = None,
) -> dict[str, pl.DataFrame]:
    """Settle contracts, and return the tables of `clear`.

    `clear` documents the options.

    Raises:
        InputError: all problems of the arguments, or else those of both tables.
    """
    try:
        options = parse_options(
            str,
            retail=retail,
            feed_in=feed_in,
            network_fee=network_fee,
            split=split,
            penalties=penalties,
            contract_minutes=contract_minutes,
            time_zone=time_zone,
        )
    except InputError as error:
        problems = [
            Problem(name, "is not a table; pass a path, or a polars or pandas DataFrame")
            for name, table in (("contracts", data), ("readings", readings))
            if not (isinstance(table, PATH) or is_frame(table))
        ]
        raise InputError([*problems, *error.problems]) from None
    # Warn first, because a tariff in cents makes the reader reject contracts in currency.
    _warn_of_cents(options.tariff.retail_micro_per_kwh / MICRO_PER_CURRENCY)
    inputs = read_inputs(data, readings, options)
    settlement = settle(inputs, options)
    members = [{"participant": name, **sums} for name, sums in sum_by_member(settlement).items()]
    contracts = tabulate_contracts(settlement, inputs.table)
    if not (contracts["given_wh"] + contracts["taken_wh"]).sum():
        message = (
            "no seller exports and no buyer imports any contracted energy; check that import and "
            "export, or seller and buyer, are not swapped"
        )
        warnings.warn(message, SettingWarning, stacklevel=3)  # the caller of `clear`
    ids = inputs.metered.ids
    order = np.argsort(rank_ids(ids))
    return {
        "contracts": convert_units(contracts),
        "members": _restore_ids(pl.DataFrame(members), ids, order),
        "scores": _restore_ids(pl.DataFrame(list_scores(settlement)), ids, order),
        "coverage": pl.DataFrame(inputs.coverage),
    }


def _restore_ids(table: pl.DataFrame, ids: pl.Series, order: np.ndarray) -> pl.DataFrame:
    """Convert a table whose rows repeat `ids`, and give these their own type and `order`."""
    rows = np.arange(table.height).reshape(-1, len(ids))[:, order].ravel()
    return convert_columns(table[rows].to_dict() | {"participant": ids[rows % len(ids)]})


def _warn_of_cents(retail: float) -> None:
    """Warn if the retail price, which is above all other prices, suggests cents.

    This is only a warning, because no currency is named and 30 JPY is a normal price.
    """
    if retail > HIGHEST_PRICES["EUR"]:
        message = (
            f"retail is {retail:g} per kWh. Did you mean cents? Then pass {retail / 100:g}, and "
            "give the other tariffs and the contracts' prices in currency too"
        )
        warnings.warn(message, SettingWarning, stacklevel=4)  # the caller of `clear`
