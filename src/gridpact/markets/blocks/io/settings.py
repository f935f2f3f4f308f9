"""Rejection of the scenario keys that do not apply to the block auction."""

from typing import TYPE_CHECKING

from gridpact.simulation.scenario.market_settings import SettingsReader

if TYPE_CHECKING:
    from gridpact.energy.tables.toml_table import TableReader


class BlockSettings(SettingsReader):
    """Reader of `[market]` for the block auction, which adds no keys of its own."""

    any_prices = True

    def market(self, market: TableReader, agents: TableReader) -> None:
        """Reject the keys of markets that clear slot by slot."""
        market.refuse(("tie",), "orders with equal prices are filled in proportion to their energy")
        message = "trades are settled by meter readings, without escrow"
        market.refuse(("sealed_deposit_micro", "settlement"), message)
        market.refuse(("fee_payer", "gates"), "buyers pay the network fee, and slots have one gate")
