"""Selection and aggregation of a slot's effective meter readings."""

from collections.abc import Sequence
from typing import NamedTuple

from gridpact.core.model import Reading


class Registers(NamedTuple):
    """A member's gross export (`surplus_wh`) and import (`need_wh`) in a slot, not netted."""

    surplus_wh: int
    need_wh: int


def choose_readings(readings: Sequence[Reading]) -> list[Reading]:
    """Select the effective reading of each meter, sorted by meter.

    The highest version wins. Ties are broken by better quality and then by smaller sender id, so
    the order of arrival does not matter.
    """
    if len(readings) == 1:
        return list(readings)
    best: dict[str, Reading] = {}
    for reading in readings:
        current = best.get(reading.meter)
        if current is None or _rank(reading) < _rank(current):
            best[reading.meter] = reading
    return [best[meter] for meter in sorted(best)]


def _rank(reading: Reading) -> tuple[int, int, str]:
    return (-reading.version, reading.quality, reading.sender)


def rank_readings(readings: Sequence[Reading], reporter: str | None) -> list[Reading]:
    """Sort one meter's readings from different senders so that the one to bill comes first.

    The better quality wins, so an estimate never outranks a measurement. At equal quality the
    metering operator precedes the device, and the device precedes a stand-in. The version decides
    only after that, because senders count their versions independently.

    Args:
        reporter: the meter's metering operator; None if all metering operators rank equally.
    """

    def rank(reading: Reading) -> tuple[int, int, int, str]:
        if reading.sender == reading.meter:
            source = 1
        else:
            source = 0 if reporter in (None, reading.sender) else 2
        return (reading.quality, source, -reading.version, reading.sender)

    return sorted(readings, key=rank)


def metered_net_wh(readings: Sequence[Reading]) -> int:
    """Return the metered net injection in Wh."""
    return sum(reading.export_wh - reading.import_wh for reading in readings)


def registers_of(readings: Sequence[Reading]) -> Registers:
    """Add up the export and the import registers of one member."""
    surplus_wh = need_wh = 0
    for reading in readings:
        surplus_wh += reading.export_wh
        need_wh += reading.import_wh
    return Registers(surplus_wh, need_wh)


def reading_reference(readings: Sequence[Reading]) -> str:
    """Return the reference of a grid line, which lists each meter with its reading version.

    If that exceeds 200 characters, the reference names the first meter and counts the others.
    """
    named = [f"{reading.meter}/v{reading.version}" for reading in readings]
    text = "+".join(named)
    return text if len(text) <= 200 else f"{named[0]}+{len(named) - 1} meters"
