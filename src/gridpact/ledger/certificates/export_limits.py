"""Output above a connection's export limit, which earns no certificates from rules 8."""

from collections.abc import Mapping, Sequence

from gridpact.core.model import Side
from gridpact.core.model.certificates import Device
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.certificates.keys import device_key
from gridpact.ledger.rules.genesis import Market
from gridpact.ledger.rules.grid_limits import (
    GridRules,
    grid_rules_key,
    read_connection_limit_wh,
)
from gridpact.ledger.rules.terms import StateReader

EXPORT_LIMITS_SINCE = 8
"""First version of the rules in which energy above an export limit earns no certificates."""


def has_export_limits(state: StateReader, version: int, market: str) -> bool:
    """Return whether export limits can reduce a market's certificates under these rules."""
    return version >= EXPORT_LIMITS_SINCE and bool(state.get(grid_rules_key(market), GridRules))


def deduct_excess(
    state: StateReader,
    version: int,
    market: Market,
    owner: str,
    starts_s: Sequence[int],
    given_wh: Mapping[str, Sequence[int]],
) -> Mapping[str, Sequence[int]]:
    """Return the output of a member's registers without the energy above its export limit.

    The limit bounds the export of all its meters together, and they share the excess pro rata. The
    submetered devices behind a meter share that meter's excess in the same way. Output that is
    consumed behind the meter is no export, and keeps its certificates.

    Args:
        version: the version of the rules in force.
        given_wh: the output of all the member's registers, in the order of `starts_s`.
    """
    if not has_export_limits(state, version, market.market):
        return given_wh
    allowed_wh = {register: list(given_wh[register]) for register in sorted(given_wh)}
    submeters: dict[str, list[str]] = {name: [] for name in allowed_wh if "/" not in name}
    for register in allowed_wh:
        device = state.get(device_key(owner, register.partition("/")[2]), Device)
        if device is not None and device.terms.meter in submeters:
            submeters[device.terms.meter].append(register)

    def deduct(registers: Sequence[str], index: int, excess_wh: int) -> list[int]:
        outputs_wh = [given_wh[register][index] for register in registers]
        parts_wh = split_by_largest_remainder(min(excess_wh, sum(outputs_wh)), outputs_wh)
        for register, part_wh in zip(registers, parts_wh, strict=True):
            allowed_wh[register][index] -= part_wh
        return parts_wh

    meters = list(submeters)
    for index, start_s in enumerate(starts_s):
        limit_wh = read_connection_limit_wh(state, market, owner, start_s, Side.OFFER)
        export_wh = sum(given_wh[meter][index] for meter in meters)
        if limit_wh is not None and export_wh > limit_wh:
            parts_wh = deduct(meters, index, export_wh - limit_wh)
            for meter, part_wh in zip(meters, parts_wh, strict=True):
                deduct(submeters[meter], index, part_wh)
    return allowed_wh
