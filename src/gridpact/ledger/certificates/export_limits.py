"""Output above a connection's export limit or the issuer's ceiling, which earns no certificates."""

from collections.abc import Mapping, Sequence
from itertools import count

from gridpact.core.model import Side
from gridpact.core.model.certificates import Device
from gridpact.core.units import split_by_largest_remainder
from gridpact.ledger.certificates.keys import ceilings_key, device_key
from gridpact.ledger.certificates.transactions import Ceilings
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
    day: str,
    starts_s: Sequence[int],
    given_wh: Mapping[str, Sequence[int]],
) -> Mapping[str, Sequence[int]]:
    """Return the output of a member's registers without the energy above its export limit.

    A ceiling counts as such a limit. It bounds the export of all the member's meters together, and
    they share the excess pro rata. The submetered devices behind a meter share that meter's excess
    in the same way. Output that is consumed behind the meter is no export, and keeps its
    certificates.

    Args:
        version: the version of the rules in force.
        given_wh: the output of all the member's registers, in the order of `starts_s`.
    """
    limits_wh = _read_limits_wh(state, version, market, owner, day, starts_s)
    if not limits_wh:
        return given_wh
    allowed_wh = {register: list(given_wh[register]) for register in sorted(given_wh)}
    submeters: dict[str, list[str]] = {name: [] for name in allowed_wh if "/" not in name}
    for register in (name for name in allowed_wh if name not in submeters):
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
        limit_wh = limits_wh.get(start_s)
        export_wh = sum(given_wh[meter][index] for meter in meters)
        if limit_wh is not None and export_wh > limit_wh:
            parts_wh = deduct(meters, index, export_wh - limit_wh)
            for meter, part_wh in zip(meters, parts_wh, strict=True):
                deduct(submeters[meter], index, part_wh)
    return allowed_wh


def _read_limits_wh(
    state: StateReader, version: int, market: Market, owner: str, day: str, starts_s: Sequence[int]
) -> dict[int, int]:
    """Return the lower of a member's ceiling and export limit, by the start of the slot."""
    limits_wh: dict[int, int] = {}
    if ceilings := state.get(ceilings_key(owner, market.market, day), Ceilings):
        stated_s = count(ceilings.first_start_s, market.slot_length_s)
        limits_wh.update(zip(stated_s, ceilings.energy_wh, strict=False))
    for start_s in starts_s if has_export_limits(state, version, market.market) else ():
        limit_wh = read_connection_limit_wh(state, market, owner, start_s, Side.OFFER)
        if limit_wh is not None:
            limits_wh[start_s] = min(limit_wh, limits_wh.get(start_s, limit_wh))
    return limits_wh
