"""Reading a slot's contracted trades from the ledger."""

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
    """Return the trades of a slot, sorted by trade number.

    `sellers` may omit members that sell nothing.
    """
    keys = [position_key("contracts", name, market, start_s) for name in sellers]
    trades = [
        Trade(
            contract.trade,
            rows[seller],
            rows[contract.counterparty],
            contract.energy_wh,
            contract.price_sum_micro_per_kwh,
        )
        for seller, position in zip(sellers, await engine.values(keys), strict=True)
        if isinstance(position, SlotContracts)
        for contract in position.contracts
        if contract.side == Side.OFFER
    ]
    return sorted(trades, key=lambda trade: trade.number)
