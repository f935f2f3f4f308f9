"""`gridpact.clear("bilateral")`: settlement of contracts against meter readings, as tables."""

from __future__ import annotations

import warnings
from pathlib import Path

import polars as pl

from gridpact.apps.api.frame_files import locate_table
from gridpact.core.errors import InputError, Problem, SettingWarning
from gridpact.core.text.amounts import HIGHEST_PRICES
from gridpact.core.units import MICRO_PER_CURRENCY
from gridpact.markets.bilateral.io.options import parse_options
from gridpact.markets.bilateral.io.results import list_contracts, list_scores, sum_by_member
from gridpact.markets.bilateral.io.settlement import settle_files


def clear_contracts(  # noqa: PLR0913 - the options of the command
    data: object,
    folder: Path,
    *,
    readings: object,
    retail: float,
    feed_in: float,
    network_fee: float = 0.0,
    split: str = "first",
    penalties: str = "ours",
    contract_minutes: int | None = None,
    time_zone: str = "UTC",
) -> dict[str, pl.DataFrame]:
    """Settle contracts, and return the tables `contracts`, `members` and `scores` in exact units.

    `clear` documents the options. Frames are written as files to the scratch folder `folder`.

    Raises:
        InputError: all problems of the arguments, or else those of both tables. `clear` gives
            the options their Python names.
    """
    problems: list[Problem] = []
    paths = []
    for name, table in (("contracts", data), ("readings", readings)):
        try:
            paths.append(locate_table(table, folder, name))
        except InputError as error:
            problems += error.problems
    try:
        options = parse_options(
            retail=retail,
            feed_in=feed_in,
            network_fee=network_fee,
            split=split,
            penalties=penalties,
            contract_minutes=contract_minutes,
            time_zone=time_zone,
        )
    except InputError as error:
        raise InputError([*problems, *error.problems]) from None
    if problems:
        raise InputError(problems)
    # Warn first, because a tariff in cents makes the reader reject contracts in currency.
    _warn_of_cents(options.tariff.retail_micro_per_kwh / MICRO_PER_CURRENCY)
    settlement, _ = settle_files(paths[0], paths[1], options)
    members = [{"participant": name, **sums} for name, sums in sum_by_member(settlement).items()]
    contracts = pl.DataFrame(list_contracts(settlement))
    if contracts.height and not (contracts["given_wh"] + contracts["taken_wh"]).sum():
        message = (
            "no seller exports and no buyer imports any contracted energy; check that import and "
            "export, or seller and buyer, are not swapped"
        )
        warnings.warn(message, SettingWarning, stacklevel=3)  # the caller of `clear`
    return {
        "contracts": contracts,
        "members": pl.DataFrame(members),
        "scores": pl.DataFrame(list_scores(settlement)),
    }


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
