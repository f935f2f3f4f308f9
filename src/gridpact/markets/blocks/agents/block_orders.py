"""The block order of a load or generator with constant power; for simulated and real members."""

from collections.abc import Sequence

from gridpact.core.model import Side
from gridpact.core.units import SECONDS_PER_HOUR
from gridpact.markets.blocks.terms import NO_PARENT, BlockPayload


def build_block(
    side: Side,
    power_w: int,
    energy_wh: int,
    slot_length_s: int,
    bands: Sequence[range],
    limit_micro_per_kwh: int | None = None,
) -> BlockPayload | None:
    """Return a block that may run anywhere in a window, or None if it cannot be placed there.

    The grid tariff bounds the limit price. The block's limit is one unit inside that bound, so that
    inflexible orders, which are quoted at the bound, are served first.

    Args:
        bands: the allowed prices of each slot of the window.
    """
    full_wh = power_w * slot_length_s // SECONDS_PER_HOUR
    full_slots, rest_wh = divmod(energy_wh, full_wh)
    profile_wh = [full_wh] * full_slots + ([rest_wh] if rest_wh else [])
    if len(bands) < len(profile_wh) or not all(bands):
        return None
    limits = [] if limit_micro_per_kwh is None else [limit_micro_per_kwh]
    if side == Side.BID:
        price = min([*limits, *(band[-1] - 1 for band in bands)])
    else:
        price = max([*limits, *(band[0] + 1 for band in bands)])
    if not min(band[0] for band in bands) <= price <= max(band[-1] for band in bands):
        return None
    return BlockPayload(side, price, profile_wh, len(bands) - len(profile_wh), NO_PARENT)
