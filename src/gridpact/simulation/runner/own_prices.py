"""The transactions by which simulated members state the prices of their own suppliers."""

from itertools import groupby
from typing import TYPE_CHECKING

from gridpact.ledger.rules.own_prices import OwnPriceRun, OwnPrices
from gridpact.simulation.scenario.tariffs import OWN_PRICES

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.core.model import Scenario, Slot
    from gridpact.simulation.scenario.own_tariffs import MemberPrices


def list_own_prices(
    scenario: Scenario, prices: MemberPrices | None, first: int, slots: Sequence[Slot]
) -> Iterator[tuple[int, OwnPrices]]:
    """Yield the row and the record of each member with a tariff, for the day from slot `first`.

    A record lists the day's prices, because a real member's windows cannot express a series.
    """
    if prices is None:
        return
    for row, member in enumerate(scenario.members):
        if member.tariff is None:
            continue
        stated = prices.table[:, row, first : first + len(slots)].tolist()
        columns = (
            [None] * len(slots) if name in member.tariff.inherited else values
            for name, values in zip(OWN_PRICES, stated, strict=True)
        )
        runs = []
        for own, group in groupby(zip(slots, *columns, strict=True), key=lambda item: item[1:]):
            starts_s = [item[0].start_s for item in group]
            runs.append(OwnPriceRun(starts_s[0], starts_s[-1], *own))
        yield row, OwnPrices(None, None, None, tuple(runs), 0)
