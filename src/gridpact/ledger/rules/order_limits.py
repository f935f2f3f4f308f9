"""The most energy that a member may sell or buy in a slot, in every market design.

Each market adds up a member's orders and contracts of a slot and compares the sum with
`read_limit`. Agents call it too, since it reads only entries that the member may see. These entries
exist only from rules 7, and change only at a barrier, so the order of transactions within a phase
decides no verdict.
"""

from typing import NamedTuple

from gridpact.core.model import Side, Verdict
from gridpact.core.units import SECONDS_PER_HOUR, ceil_divide
from gridpact.ledger.rules.calendar import end_of_slot_s
from gridpact.ledger.rules.device_limits import get_rating
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.grid_limits import read_connection_limit_wh
from gridpact.ledger.rules.terms import StateReader


class EnergyLimit(NamedTuple):
    """The maximum sum of a member's orders and contracts on one side of a slot."""

    energy_wh: int
    verdict: Verdict
    """The rejection of a larger sum, which also says where the limit comes from."""


def read_plant_limit(
    state: StateReader, market: Market, member: str, start_s: int
) -> EnergyLimit | None:
    """Return the energy that a member's plant and battery can deliver in a slot, or None."""
    output_w = get_rating(state, member).output_w
    if output_w is None:
        return None
    length_s = end_of_slot_s(state, market, start_s) - start_s
    return EnergyLimit(ceil_divide(output_w * length_s, SECONDS_PER_HOUR), Verdict.BEYOND_DEVICES)


def read_connection_limit(
    state: StateReader, market: Market, member: str, start_s: int, side: Side
) -> EnergyLimit | None:
    """Return the grid operator's limit on a member's export or import in a slot, if any."""
    energy_wh = read_connection_limit_wh(state, market, member, start_s, side)
    return None if energy_wh is None else EnergyLimit(energy_wh, Verdict.BEYOND_GRID_LIMIT)


def read_limit(
    state: StateReader, market: Market, member: str, start_s: int, side: Side
) -> EnergyLimit | None:
    """Return the tightest limit of a member on one side of a slot, or None if it has none."""
    plant = read_plant_limit(state, market, member, start_s) if side == Side.OFFER else None
    connection = read_connection_limit(state, market, member, start_s, side)
    return min(plant, connection) if plant and connection else plant or connection


def check_total(
    state: StateReader, market: Market, member: str, start_s: int, side: Side, total_wh: int
) -> Verdict:
    """Check the sum of a member's orders and contracts on one side of a slot against its limits."""
    limit = read_limit(state, market, member, start_s, side)
    return limit.verdict if limit and total_wh > limit.energy_wh else Verdict.ACCEPTED


def cap_total_wh(
    state: StateReader, market: Market, member: str, start_s: int, side: Side, total_wh: int
) -> int:
    """Reduce such a sum to the most that `check_total` accepts."""
    limit = read_limit(state, market, member, start_s, side)
    return min(total_wh, limit.energy_wh) if limit else total_wh
