"""A real member's bid within the limits of its plant and its connection."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from msgspec.structs import replace

from gridpact.core.units import W_PER_KW
from gridpact.ledger.rules.device_limits import get_rating
from gridpact.markets.microgrid.agents.bids import build_bid
from gridpact.markets.microgrid.bid_limits import FirstPeriod, fit_period
from gridpact.operations.duty import OverdueWork

if TYPE_CHECKING:
    from gridpact.core.model import MicrogridBid, Storage
    from gridpact.markets.microgrid.agents.instructions import MicrogridInstructions
    from gridpact.markets.microgrid.settings import Site
    from gridpact.operations.agents.contract import AgentContext


def build_limited_bid(
    context: AgentContext[MicrogridInstructions],
    start_s: int,
    site: Site,
    storage: Storage,
    forecast_wh: tuple[list[int], list[int]],
) -> MicrogridBid:
    """Return the bid for a forecast of load and generation, reduced to the member's limits."""
    (load_wh, *later_load_wh), (renewable_wh, *later_renewable_wh) = forecast_wh
    wanted = FirstPeriod(load_wh, renewable_wh, storage.energy_max_wh, site.turbine.energy_max_wh)
    first = fit_period(context.view, context.market, context.member, start_s, wanted)
    bid = build_bid(
        site,
        replace(storage, energy_max_wh=first.storage_wh),
        [first.load_wh, *later_load_wh],
        [first.renewable_wh, *later_renewable_wh],
    )
    return replace(bid, turbine=replace(site.turbine, energy_max_wh=first.turbine_wh))


def report_unregistered_battery(
    context: AgentContext[MicrogridInstructions],
) -> Iterator[OverdueWork]:
    """Report a battery that is stronger than the registered one, which can restrict its use."""
    battery, rating = context.instructions.battery, get_rating(context.view, context.member)
    if battery is None or rating.output_w is None:
        return
    if round(battery.power_kw * W_PER_KW) > (registered_w := rating.battery_w or 0):
        what = (
            f"bid the battery's full {battery.power_kw:g} kW: the office has registered "
            f"{registered_w / W_PER_KW:g} kW; correct the column 'battery kW' or the instructions"
        )
        yield OverdueWork(what, context.now_s, context.member)
