"""A market, a way to quote, a protocol and a format of meter files, for gridpact."""

from dataclasses import replace
from pathlib import Path

import numpy as np
import polars as pl

from gridpact.consensus.pbft.protocol import PbftProtocol
from gridpact.consensus.pbft.replica import PbftReplica
from gridpact.core.model import TieRule
from gridpact.ledger.orderbook.matching import Matching, match_quotes
from gridpact.ledger.orderbook.orders import Orders


def match(bids: Orders, offers: Orders, tie: TieRule) -> Matching:
    """Let each buyer pay what its seller asked."""
    matching = match_quotes(bids, offers, tie)
    trades = matching.trades
    prices = offers.price_micro_per_kwh[trades.offer].astype(np.int64)
    return replace(matching, trades=replace(trades, price_sum_micro_per_kwh=2 * prices))


def keep_in_the_evening(energy_wh: int, start_s: int, chance: int) -> int:
    """Quote the true limit by day, and a third of the room further from 16 to 22 o'clock UTC."""
    return 333_333 if 16 <= start_s // 3600 % 24 < 22 else 0


PATIENT_PBFT = PbftProtocol("patient-pbft", PbftReplica, patience_ms=10_000)
"""PBFT that replaces a silent leader after 10 seconds."""


def read_lines(path: Path) -> pl.DataFrame:
    """Read a file with one JSON object a line, such as `{"time": "...", "huber": 0.25}`."""
    return pl.read_ndjson(path)
