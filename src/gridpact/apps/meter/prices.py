"""Energy prices per slot, from the market's public values or the household's settings."""

from typing import TYPE_CHECKING, Annotated, NamedTuple

import msgspec
from msgspec import Meta

from gridpact.core.model import SharedEnergy, SlotState
from gridpact.ledger.rules.keys import shared_key, slot_key

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.apps.client.server import Market, Server
    from gridpact.ledger.rules.terms import TermsHistory

Cents = Annotated[float, Meta(ge=-100, le=200)]
"""A price in cents per kWh."""


class OwnPrices(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The table `[prices]`: fallback prices for slots without market prices."""

    retail: Cents = 0.0
    """The supplier's retail price, including taxes and fees."""
    feed_in: Cents = 0.0
    """The feed-in tariff."""

    def for_slot(self, start_s: int) -> SlotPrice:
        """Return the prices of a slot in which no energy is shared."""
        return SlotPrice(start_s, round(self.retail * 10_000), round(self.feed_in * 10_000))


class SlotPrice(NamedTuple):
    """Prices of a slot in micro-currency per kWh, and the energy that members shared in it."""

    start_s: int
    retail: int
    feed_in: int
    network_fee: int = 0
    shared_price: int = 0
    need_wh: int = 0
    surplus_wh: int = 0
    shared_wh: int = 0

    @property
    def is_settled(self) -> bool:
        """Whether the members' energy is known, and not only the tariff."""
        return bool(self.need_wh or self.surplus_wh)

    def shared_import(self, import_wh: int) -> float:
        """Return the part of a meter's import that came from members."""
        return import_wh * self.shared_wh / self.need_wh if self.need_wh else 0.0

    def shared_export(self, export_wh: int) -> float:
        """Return the part of a meter's export that went to members."""
        return export_wh * self.shared_wh / self.surplus_wh if self.surplus_wh else 0.0


async def fetch_market_prices(
    server: Server, market: Market, starts: Sequence[int]
) -> list[SlotPrice]:
    """Fetch the prices of settled slots, skipping those that the market does not publish."""
    keys = [shared_key(market.market, start) for start in starts]
    values = await server.values(SharedEnergy, keys)
    shares = {start_s: shared for start_s, shared in zip(starts, values, strict=True) if shared}
    states = await server.values(SlotState, [slot_key(market.market, start) for start in shares])
    prices = []
    for (start_s, shared), state in zip(shares.items(), states, strict=True):
        if state is not None:
            # Money is nano, energy Wh: their quotient is micro-currency per kWh.
            price = shared.turnover_nano // shared.shared_wh if shared.shared_wh else 0
            tariff = state.tariff
            prices.append(
                SlotPrice(
                    start_s,
                    tariff.retail_micro_per_kwh,
                    tariff.feed_in_micro_per_kwh,
                    tariff.network_fee_micro_per_kwh,
                    price,
                    shared.need_wh,
                    shared.surplus_wh,
                    shared.shared_wh,
                )
            )
    return prices


def list_window_prices(history: TermsHistory | None, starts: Sequence[int]) -> list[SlotPrice]:
    """Return the tariffs of coming slots, if the market's terms have prices by time of day."""
    if history is None or not any(terms.time_of_day for terms in history.terms):
        return []
    tariffs = [history.at(start_s).build_slot_tariff("-", start_s) for start_s in starts]
    return [
        SlotPrice(
            start_s,
            tariff.retail_micro_per_kwh,
            tariff.feed_in_micro_per_kwh,
            tariff.network_fee_micro_per_kwh,
        )
        for start_s, tariff in zip(starts, tariffs, strict=True)
    ]
