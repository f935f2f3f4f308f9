"""Read what members have contracted in a slot, as the ledger has it."""

from __future__ import annotations

from typing import TYPE_CHECKING

from gridpact.core.model import Side, SlotContracts
from gridpact.ledger.rules.keys import position_key
from gridpact.simulation.runner.market_agents import Trade

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from gridpact.node import EnginePort


async def contracted_trades(
    engine: EnginePort, market: str, start_s: int, rows: Mapping[str, int], sellers: Sequence[str]
) -> list[Trade]:
    """Return the trades of a slot in the order of their numbers.

    Members who sell nothing may be left out of `sellers`.
    """
    keys = [position_key("contracts", name, market, start_s) for name in sellers]
    trades = [
        Trade(one.trade, rows[seller], rows[one.counterparty], one.energy_wh)
        for seller, held in zip(sellers, await engine.values(keys), strict=True)
        if isinstance(held, SlotContracts)
        for one in held.contracts
        if one.side == Side.OFFER
    ]
    return sorted(trades, key=lambda trade: trade.number)
