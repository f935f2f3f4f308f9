"""The check that the ledger will admit the bids of a scenario's microgrids."""

from typing import TYPE_CHECKING

from gridpact.core.errors import Problem
from gridpact.core.units import MICRO_PER_CURRENCY, PICO_PER_NANO, QUANTITY_MAX, UWH_PER_WH
from gridpact.markets.microgrid.exact.window import TERM_MAX
from gridpact.markets.microgrid.io.default_prices import resolve_prices
from gridpact.markets.microgrid.settings import leave_headroom, storage_of
from gridpact.simulation.scenario.price_level import find_highest_price

if TYPE_CHECKING:
    from collections.abc import Iterator

    from gridpact.core.model import Profiles, Scenario


def list_bid_problems(scenario: Scenario, profiles: Profiles) -> Iterator[Problem]:
    """Yield the reasons for which the ledger would reject a microgrid's bids as malformed."""
    price = max(*resolve_prices(scenario), find_highest_price(scenario))
    costed_max_wh = TERM_MAX // (PICO_PER_NANO * price)
    for row, member in enumerate(scenario.members):
        where = f"participant {member.participant_id}"
        storage = storage_of(member, scenario.slot_length_s)
        if scenario.version == 1 and leave_headroom(storage) != storage:
            yield Problem(
                f"{where}: battery.stored_final_wh",
                "in version 1, the ledger rejects the bids of a battery that must end full; write "
                "version = 2, or lower the target by a few Wh",
            )
        peak_wh = max(int(profiles.load_wh[row].max()), int(profiles.pv_wh[row].max()))
        traded_wh = peak_wh + storage.energy_max_wh
        largest_wh = max(traded_wh, -(-storage.content_max_uwh // UWH_PER_WH))
        if traded_wh > QUANTITY_MAX or largest_wh > costed_max_wh:
            yield Problem(
                where,
                f"stores or trades up to {largest_wh} Wh in a slot; allowed in a bid with prices "
                f"up to {price / MICRO_PER_CURRENCY:g} {scenario.currency} per kWh: "
                f"{min(costed_max_wh, QUANTITY_MAX)}; split the microgrid, or lower market.end and "
                "market.price_max",
            )
