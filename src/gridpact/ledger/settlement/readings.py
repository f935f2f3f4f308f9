"""Which readings of a slot count, and what they add up to."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from gridpact.core.model import Reading


class Registers(NamedTuple):
    """What a member's metering points gave and took in a slot, never their difference."""

    surplus_wh: int
    need_wh: int


def choose_readings(readings: Sequence[Reading]) -> list[Reading]:
    """Choose the reading that counts for each meter, by meter.

    The highest version wins; among equal versions of two senders the better quality, then the
    smaller sender id, so the order of arrival does not matter.
    """
    if len(readings) == 1:
        return list(readings)
    best: dict[str, Reading] = {}
    for reading in readings:
        held = best.get(reading.meter)
        if held is None or _rank(reading) < _rank(held):
            best[reading.meter] = reading
    return [best[meter] for meter in sorted(best)]


def _rank(reading: Reading) -> tuple[int, int, str]:
    return (-reading.version, reading.quality, reading.sender)


def metered_net_wh(readings: Sequence[Reading]) -> int:
    """Net injection that the meters saw, Wh."""
    return sum(reading.export_wh - reading.import_wh for reading in readings)


def registers_of(readings: Sequence[Reading]) -> Registers:
    """Add up the export and the import registers of one member."""
    surplus_wh = need_wh = 0
    for reading in readings:
        surplus_wh += reading.export_wh
        need_wh += reading.import_wh
    return Registers(surplus_wh, need_wh)


def reading_reference(readings: Sequence[Reading]) -> str:
    """Name the source of a grid line: each meter with the version that was used.

    Meters are listed as far as 200 characters reach; otherwise the first is named and the others
    are counted.
    """
    named = [f"{reading.meter}/v{reading.version}" for reading in readings]
    text = "+".join(named)
    return text if len(text) <= 200 else f"{named[0]}+{len(named) - 1} meters"
