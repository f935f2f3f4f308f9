"""The limits of a member's plant and connection, applied to the slot that a bid trades.

The clearing dispatches a bid's battery and generator, so every dispatch must fit these limits.
Later periods are only a plan, and are checked when their own bids come.
"""

from typing import NamedTuple

from gridpact.core.model import MicrogridBid, Side, Verdict
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.order_limits import read_connection_limit, read_plant_limit
from gridpact.ledger.rules.terms import StateReader


class FirstPeriod(NamedTuple):
    """The energies of a bid's first period; those of battery and generator are maxima."""

    load_wh: int
    renewable_wh: int
    storage_wh: int
    turbine_wh: int


def fit_period(
    state: StateReader, market: Market, member: str, start_s: int, period: FirstPeriod
) -> FirstPeriod:
    """Reduce a period's energies until they are within the member's limits."""
    load, renewable, storage, turbine = period
    if plant := read_plant_limit(state, market, member, start_s):
        renewable = min(renewable, plant.energy_wh)
        storage = min(storage, plant.energy_wh - renewable)
    if export := read_connection_limit(state, market, member, start_s, Side.OFFER):
        room, generated = export.energy_wh + load, min(turbine, load)
        # A cut in generation hides a surplus from the clearing. What remains must cover the load
        # and the charging, or the member would buy energy that it cannot use.
        storage = min(storage, max(room - renewable - generated, export.energy_wh // 2))
        renewable = min(renewable, room - storage)
        if renewable + storage + generated > room:
            turbine = room - renewable - storage
    if import_ := read_connection_limit(state, market, member, start_s, Side.BID):
        room = import_.energy_wh + renewable
        storage = min(storage, max(0, room - load))
        if load > room:
            # With less load, a larger generator would push the renewable energy into the grid.
            load, turbine = room, min(turbine, import_.energy_wh)
    return FirstPeriod(load, renewable, storage, turbine)


def check_bid(
    state: StateReader, market: Market, member: str, start_s: int, bid: MicrogridBid
) -> Verdict:
    """Check a bid against its sender's limits. Rejections: BEYOND_DEVICES, BEYOND_GRID_LIMIT."""
    period = FirstPeriod(
        bid.load_wh[0], bid.renewable_wh[0], bid.storage.energy_max_wh, bid.turbine.energy_max_wh
    )
    plant = read_plant_limit(state, market, member, start_s)
    if plant and period.renewable_wh + period.storage_wh > plant.energy_wh:
        return Verdict.BEYOND_DEVICES
    fits = fit_period(state, market, member, start_s, period) == period
    return Verdict.ACCEPTED if fits else Verdict.BEYOND_GRID_LIMIT
