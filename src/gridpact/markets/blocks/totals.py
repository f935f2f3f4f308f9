"""The sums of a member's quotes and blocks per slot, for the limits on its orders."""

from collections import Counter
from collections.abc import Iterable, Mapping

from gridpact.core.model import Side, Verdict
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.order_limits import check_total
from gridpact.ledger.rules.terms import StateReader
from gridpact.markets.blocks.terms import BlockPayload, Quote

Totals = Counter[tuple[int, Side]]
"""Energy in Wh by the start of a slot and side."""


def sum_quotes(market: Market, first_s: int, quotes: Iterable[Quote]) -> Totals:
    """Return the energy of quotes for consecutive slots."""
    return Counter(
        {
            (first_s + index * market.slot_length_s, quote.side): quote.energy_wh
            for index, quote in enumerate(quotes)
            if quote.energy_wh
        }
    )


def sum_block(market: Market, first_s: int, block: BlockPayload) -> Totals:
    """Return the most energy that a block can have in each slot, whichever start it gets."""
    energy_wh, delay = block.energy_wh, block.later_slots
    return Counter(
        {
            (first_s + index * market.slot_length_s, block.side): max(
                energy_wh[max(0, index - delay) : index + 1]
            )
            for index in range(len(energy_wh) + delay)
        }
    )


def check_added(
    state: StateReader,
    market: Market,
    member: str,
    added: Totals,
    placed: Mapping[tuple[int, Side], int],
) -> Verdict:
    """Check the slots of a new order, with the orders already placed, against the limits."""
    verdicts = {
        check_total(state, market, member, *key, energy_wh + placed.get(key, 0))
        for key, energy_wh in added.items()
    }
    return min(verdicts - {Verdict.ACCEPTED}, default=Verdict.ACCEPTED)
