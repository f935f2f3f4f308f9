"""All orders, trades, gates and scores of a run as data frames."""

from operator import attrgetter
from typing import TYPE_CHECKING

import numpy as np
import polars as pl

from gridpact.core.errors import InputError, Problem
from gridpact.core.registry import MARKETS
from gridpact.markets.requests.outcome import GateResult, RequestOutcome
from gridpact.simulation.reports.export.tables import START, Table, fields, time
from gridpact.simulation.runner.trade_log import ORDER_COLUMNS, TRADE_COLUMNS, TradeLog

if TYPE_CHECKING:
    from array import array
    from collections.abc import Sequence

    from gridpact.core.model import RunResult

_PARTS = "credit_micro", "score_micro", "composite_micro", "reputation_micro", "amount_micro"
_SCORES = {**{part: part for part in _PARTS}, "weight": "weights"}
"""The field of `RoundScores` behind each column."""

GATES: Table[GateResult] = Table(
    "gates",
    lambda result: result.own.gates if isinstance(result.own, RequestOutcome) else (),
    (
        time(START, attrgetter("slot_start_s")),
        *fields("requests offers requested_wh offered_wh accepted_wh suggested_micro_per_kwh"),
    ),
)


def build_orders(result: RunResult, log: TradeLog | None) -> pl.DataFrame:
    """Return one row per accepted order.

    Raises:
        InputError: the market has no order book, or the run was not recorded.
    """
    if log is None or not MARKETS[result.scenario.mechanism].match:
        raise _build_error(result, "all_orders", "with an order book")
    return _build_frame(log.orders, ORDER_COLUMNS).with_columns(
        _name_members(result, "participant"),
        pl.col("side").replace_strict({0: "bid", 1: "offer"}, return_dtype=pl.String),
    )


def build_trades(result: RunResult, log: TradeLog | None) -> pl.DataFrame:
    """Return one row per trade.

    Raises:
        InputError: the market does not pair members before delivery, or the run was not recorded.
    """
    if log is None or (not log.trades and _has_unpaired_trades(result)):
        raise _build_error(result, "trades", "that pairs members before delivery")
    return _build_frame(log.trades, TRADE_COLUMNS).select(
        "start_utc",
        "trade",
        _name_members(result, "seller"),
        _name_members(result, "buyer"),
        "energy_wh",
        (pl.col("price_sum_micro_per_kwh") / 2).alias("price_micro_per_kwh"),  # halves are exact
        "curtailed_wh",
    )


def build_scores(result: RunResult) -> pl.DataFrame:
    """Return one row per day and member with a score."""
    rows = [
        (scores.day, name, *(getattr(scores, field).get(name) for field in _SCORES.values()))
        for scores in result.scores
        for name in scores.score_micro
    ]
    schema = {"day": pl.String, "participant": pl.String}
    integers = dict.fromkeys(_SCORES, pl.Int64)
    return pl.DataFrame(rows, schema={**schema, **integers}, orient="row")


def _has_unpaired_trades(result: RunResult) -> bool:
    """Return whether energy was traded without an order book, so that the log may lack trades."""
    has_book = MARKETS[result.scenario.mechanism].match
    return not has_book and any(slot.traded_wh for slot in result.slots)


def _build_frame(values: array[int], columns: Sequence[str]) -> pl.DataFrame:
    table = np.array(values, np.int64).reshape(-1, len(columns))
    start = pl.from_epoch("start_utc").dt.cast_time_unit("us").dt.replace_time_zone("UTC")
    return pl.DataFrame(dict(zip(columns, table.T, strict=True))).with_columns(start)


def _name_members(result: RunResult, column: str) -> pl.Expr:
    names = dict(enumerate(member.participant_id for member in result.scenario.members))
    return pl.col(column).replace_strict(names, return_dtype=pl.String)


def _build_error(result: RunResult, table: str, markets: str) -> InputError:
    message = (
        f"is available only after gridpact.run in a market {markets}, but this run used "
        f"{result.scenario.mechanism}; bill_lines has every member's purchases and sales"
    )
    return InputError([Problem(table, message)])
